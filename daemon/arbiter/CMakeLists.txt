lockstep_room(daemon/arbiter
  SOURCES arbiter.cpp change.cpp codec.cpp fence_questions.cpp ledger.cpp lost_peer.cpp peer_link.cpp
          mesh_arbiter.cpp pair_arbiter.cpp pair_promotion.cpp quorum_device.cpp restored_state.cpp
          role_change.cpp sole_voter.cpp state_exchange.cpp trouble.cpp votes.cpp
  DEPENDS kernel/base
  LIBRARIES fmt::fmt)
