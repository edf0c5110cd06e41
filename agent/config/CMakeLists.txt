lockstep_room(agent/config
              SOURCES diagnostics.cpp lexer.cpp words.cpp tree.cpp unique.cpp reader.cpp parser.cpp
                      parse_options.cpp parse_host.cpp parse_volume.cpp parse_resource.cpp
                      parse_nine.cpp local_address.cpp resolve.cpp expand.cpp validate.cpp
                      escape.cpp writer.cpp dump.cpp dump_xml.cpp dump_83.cpp nearest.cpp option_advice.cpp
                      values_of_9.cpp unsupported.cpp file_snapshot.cpp sites.cpp
              DEPENDS kernel/base kernel/options
              PRIVATE fmt::fmt)
