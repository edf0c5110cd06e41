lockstep_fuzz(change_fuzz SOURCES change_fuzz.cpp
              DEPENDS daemon/cli/change daemon/cli/editing daemon/cli/invitation)
