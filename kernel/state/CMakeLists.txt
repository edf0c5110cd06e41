lockstep_room(kernel/state
  SOURCES types.cpp copy_state.cpp generation.cpp handshake_compare.cpp handshake.cpp handshake_text.cpp
  sanitize.cpp transition.cpp transition_change.cpp attach_state.cpp size_agreement.cpp
  peer_state.cpp numbered_handshake.cpp lineage.cpp presentation.cpp quorum.cpp split_brain_policy.cpp
  DEPENDS kernel/base kernel/options)
