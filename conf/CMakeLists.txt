install(FILES drbd.conf.example drbd.conf drbd.d/global_common.conf drbdlinks.conf
        DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples)

install(DIRECTORY corosync monitoring pacemaker DESTINATION ${CMAKE_INSTALL_DOCDIR}/examples
        USE_SOURCE_PERMISSIONS)

install(DIRECTORY ansible recipes DESTINATION ${CMAKE_INSTALL_DATADIR}/lockstep)
install(DIRECTORY DESTINATION /etc/lockstep/recipes) # for the administrator's own
install(FILES not-rehearsed DESTINATION ${CMAKE_INSTALL_DATADIR}/lockstep)
install(DIRECTORY recipe-helpers/ DESTINATION lib/lockstep/recipes USE_SOURCE_PERMISSIONS)
install(CODE "
  set(recipes \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/lib/lockstep/recipes\")
  file(CREATE_LINK ../lockstep-compose \"\${recipes}/compose\" SYMBOLIC)
  file(CREATE_LINK ../lockstep-guest \"\${recipes}/libvirt\" SYMBOLIC)")
install(DIRECTORY systemd/ DESTINATION lib/systemd/system)
install(DIRECTORY scripts/ DESTINATION lib/drbd/scripts USE_SOURCE_PERMISSIONS)
install(PROGRAMS linstor/cat DESTINATION lib/drbd/linstor)
install(FILES ganeti/lockstep_ganeti.pth ganeti/lockstep_ganeti.py DESTINATION lib/drbd/ganeti)
install(DIRECTORY handlers/ DESTINATION lib/drbd USE_SOURCE_PERMISSIONS)
install(CODE "file(CREATE_LINK snapshot-resync-target-lvm.sh
  \"\$ENV{DESTDIR}\${CMAKE_INSTALL_PREFIX}/lib/drbd/unsnapshot-resync-target-lvm.sh\" SYMBOLIC)")
install(FILES udev/59-drbd.rules udev/65-drbd.rules udev/70-drbd.rules DESTINATION lib/udev/rules.d)
install(FILES firewalld/lockstep.xml DESTINATION lib/firewalld/services)
install(FILES tmpfiles/lockstep.conf DESTINATION lib/tmpfiles.d)
install(DIRECTORY completion/ DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions)
install(PROGRAMS cman/drbd.sh DESTINATION ${CMAKE_INSTALL_DATADIR}/cluster)

# Configuration that is already there is the administrator's: it is never replaced.
# PERMISSIONS ...: of the file, else the usual ones.
function(install_once file directory type)
  get_filename_component(name ${file} NAME)
  install(CODE "
    set(target \"${directory}/${name}\")
    if(NOT EXISTS \"\$ENV{DESTDIR}\${target}\")
      file(INSTALL DESTINATION \"${directory}\" TYPE ${type}
           FILES \"${CMAKE_CURRENT_SOURCE_DIR}/${file}\" ${ARGN})
    endif()")
endfunction()
install_once(drbd.conf /etc FILE)
install_once(lockstep.conf /etc FILE PERMISSIONS OWNER_READ OWNER_WRITE) # it may hold passwords
install_once(drbd.d/global_common.conf /etc/drbd.d FILE)
install_once(init.d/drbd /etc/init.d PROGRAM)
install_once(cman/drbddisk /etc/ha.d/resource.d PROGRAM)
install_once(drbdlinks.conf /etc FILE)
install_once(needrestart/lockstep.conf /etc/needrestart/conf.d FILE)
