pkg_check_modules(LIBURING REQUIRED IMPORTED_TARGET liburing)

lockstep_room(kernel/device
  SOURCES device_holders.cpp device_node.cpp front_ends.cpp fuse_channel.cpp fuse_mount.cpp
          fuse_session.cpp keeper_jobs.cpp loop_device.cpp loop_label.cpp nbd_connection.cpp
          nbd_export.cpp nbd_listen.cpp nbd_negotiation.cpp nbd_server.cpp nbd_session.cpp
          volume_device.cpp block_front.cpp loop_front.cpp mapped_device.cpp ublk_control.cpp
          ublk_front.cpp ublk_jobs.cpp ublk_queue.cpp disk_topology.cpp open_probe.cpp placeholder.cpp read_copies.cpp
  DEPENDS kernel/base kernel/replica kernel/host
  LIBRARIES tl::expected
  PRIVATE PkgConfig::LIBURING)
