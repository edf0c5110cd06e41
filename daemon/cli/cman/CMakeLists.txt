lockstep_room(daemon/cli/cman
  SOURCES agent_calls.cpp agents.cpp conversion.cpp corosync_text.cpp crm_text.cpp crm_words.cpp fence_text.cpp
          leftovers.cpp placement_text.cpp rings.cpp services.cpp start_order.cpp
  DEPENDS kernel/base daemon/fencing daemon/base/xml
  LIBRARIES tl::expected
  PRIVATE fmt::fmt)
