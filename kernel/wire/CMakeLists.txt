lockstep_room(kernel/wire
  SOURCES protocol.cpp header.cpp packet.cpp payload.cpp io_payloads.cpp
          handshake_payloads.cpp state_payloads.cpp run_length.cpp bitmap_transfer.cpp stream.cpp
          numbered_payloads.cpp mesh_payloads.cpp
          earlier_form.cpp integrity_payloads.cpp
  DEPENDS kernel/base
  LIBRARIES tl::expected
  PRIVATE fmt::fmt)
