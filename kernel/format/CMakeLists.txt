lockstep_room(kernel/format
  SOURCES geometry.cpp superblock.cpp superblock_v09.cpp attach_check.cpp bitmap.cpp
          pair_superblock.cpp peer_bitmaps.cpp activity_log.cpp al_replay.cpp undo_file.cpp roll_back.cpp
          checkpoint_block.cpp
  DEPENDS kernel/base
  PRIVATE fmt::fmt)
