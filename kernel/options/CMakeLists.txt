lockstep_room(kernel/options
              SOURCES rows.cpp table.cpp convert.cpp digests.cpp legacy.cpp xml_help.cpp topology.cpp
              DEPENDS kernel/base
              PRIVATE fmt::fmt)
