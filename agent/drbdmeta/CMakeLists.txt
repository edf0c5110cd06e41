pkg_check_modules(BLKID REQUIRED IMPORTED_TARGET blkid)

lockstep_room(agent/drbdmeta
  SOURCES al_listing.cpp command_apply_al.cpp command_convert.cpp command_create.cpp
          command_max_peers.cpp
          command_dump.cpp command_edit.cpp command_forget.cpp command_line.cpp command_resize.cpp
          command_repair.cpp command_roll_back.cpp command_restore.cpp command_show.cpp command_superblock.cpp commands.cpp
          console.cpp device_user.cpp dump_lexer.cpp dump_parser.cpp dump_writer.cpp
          existing_data.cpp generation_text.cpp last_disks.cpp last_known.cpp md_device.cpp
          metadata.cpp minor.cpp state_file.cpp
          version_probe.cpp
  DEPENDS kernel/base kernel/format
  PRIVATE fmt::fmt nlohmann_json::nlohmann_json PkgConfig::BLKID)

add_executable(drbdmeta main.cpp)
target_link_libraries(drbdmeta PRIVATE agent_drbdmeta)
install(TARGETS drbdmeta RUNTIME DESTINATION ${CMAKE_INSTALL_SBINDIR})
