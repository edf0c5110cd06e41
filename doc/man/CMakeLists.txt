# A page is written from its template and from the tables of the options and messages.
add_executable(write_options write_options.cpp)
target_link_libraries(write_options PRIVATE kernel_options kernel_state agent_drbdsetup ocf
                                            fmt::fmt)

set(pages)
foreach(name drbdadm.8 drbdlinks.8 drbdsetup.8 drbdmeta.8 drbd.conf.5 lockstep-engine.8 lockstepd.8
        lockstep.8 lockstep.conf.5 ocf_lockstep_drbd.7 ocf_lockstep_service.7 lockstep-fence-handler.8 drbd.service.8
        lockstep-recipe.5 drbddisk.8 drbdmon.8 lockstep-exporter.8)
  set(page ${CMAKE_CURRENT_BINARY_DIR}/${name})
  add_custom_command(OUTPUT ${page}
                     COMMAND write_options ${CMAKE_CURRENT_SOURCE_DIR}/${name}.in ${page}
                             ${PROJECT_VERSION}
                     DEPENDS write_options ${CMAKE_CURRENT_SOURCE_DIR}/${name}.in
                             ${CMAKE_SOURCE_DIR}/conf/pacemaker/three-nodes.crm
                     VERBATIM)
  list(APPEND pages ${page})
  string(REGEX REPLACE ".*\\." "" section ${name})
  install(FILES ${page} DESTINATION ${CMAKE_INSTALL_MANDIR}/man${section})
endforeach()

# Whatever is installed has a page under its own name: these share one.
function(also_named page)
  string(REGEX REPLACE ".*\\." "" section ${page})
  foreach(name IN LISTS ARGN)
    string(REGEX REPLACE ".*\\." "" its_section ${name})
    file(WRITE ${CMAKE_CURRENT_BINARY_DIR}/${name} ".so man${section}/${page}\n")
    install(FILES ${CMAKE_CURRENT_BINARY_DIR}/${name}
            DESTINATION ${CMAKE_INSTALL_MANDIR}/man${its_section})
  endforeach()
endfunction()
also_named(lockstep-fence-handler.8 crm-fence-peer.sh.8 crm-fence-peer.9.sh.8 crm-unfence-peer.sh.8
           crm-unfence-peer.9.sh.8 stonith_admin-fence-peer.sh.8 outdate-peer.sh.8 rhcs_fence.8
           tnf-drbd-fence.py.8)
also_named(drbd.service.8 drbd@.service.8 drbd@.target.8 drbd-configured.target.8
           drbd-demote-or-escalate@.service.8 drbd-graceful-shutdown.service.8
           drbd-late-disk@.service.8 drbd-lvchange@.service.8 drbd-promote@.service.8
           drbd-reconfigure-suspend-or-error@.service.8 drbd-services@.target.8
           drbd-wait-promotable@.service.8 drbdlinksclean.service.8 lockstep-leave.service.8
           lockstepd.service.8 ocf.ra@.service.8 drbd-service-shim.sh.8 drbd-wait-promotable.sh.8
           ocf.ra.wrapper.sh.8 drbd-device-names.sh.8)
also_named(lockstep.8 lockstep-compose.8 lockstep-guest.8 lockstep-compose@.service.8 lockstep-guest@.service.8)
also_named(drbddisk.8 drbd.sh.8)
also_named(lockstep-exporter.8 check_drbd.8 lockstep-exporter.service.8)
also_named(drbdlinks.8 drbdlinks.conf.5 ocf_lockstep_drbdlinks.7 ocf_tummy_drbdlinks.7)
also_named(ocf_lockstep_service.7 ocf_lockstep_tickle.7 lockstep-connections.8)
also_named(ocf_lockstep_drbd.7 ocf_linbit_drbd.7)
also_named(lockstep.8 lockstep-rehearse.8 lockstep-snapshot.8 lockstep-divergence.8 lockstep-takeover.8 lockstep-scrub.8 lockstep-scrub.service.8 lockstep-scrub.timer.8)
also_named(lockstep.8 lockstep-setup.8 lockstep-notify.8 notify.sh.8 notify-split-brain.sh.8
           notify-out-of-sync.sh.8 notify-io-error.sh.8 notify-pri-lost.sh.8
           notify-pri-lost-after-sb.sh.8 notify-pri-on-incon-degr.sh.8 notify-emergency-reboot.sh.8
           notify-emergency-shutdown.sh.8 snapshot-resync-target-lvm.sh.8
           unsnapshot-resync-target-lvm.sh.8)
also_named(lockstep-engine.8 lockstep-scope.8)
also_named(drbdsetup.8 drbdsetup-84.8)
also_named(lockstepd.8 lockstep-address.8 lockstep-facts.8 lockstep-forecast.8 lockstep-promotion-scores.8 lockstep-stonith.8 lockstep-unmount.8)

add_custom_target(manual ALL DEPENDS ${pages})
