lockstep_room(daemon/probes
  SOURCES crash_loop.cpp directory_probe.cpp echo_probe.cpp engine_probe.cpp network_probe.cpp network_watch.cpp
          resource_watch.cpp scheduling_probe.cpp watchdog.cpp
  DEPENDS kernel/base agent/drbdsetup daemon/loop daemon/promoter daemon/resources daemon/supervision
  PRIVATE fmt::fmt)
