lockstep_room(kernel/base
  SOURCES check.cpp error.cpp crc32c.cpp crc_t10dif.cpp lookalike.cpp process_protection.cpp text_file.cpp
          drbd_mode.cpp file_replacement.cpp private_lock.cpp program.cpp
  LIBRARIES tl::expected)
