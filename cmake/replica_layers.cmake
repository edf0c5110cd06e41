# Fails the build if a folder of kernel/replica reaches past control_plane.hpp. Run with -P in that directory.
function(forbid folders pattern rule)
  foreach(folder IN LISTS folders)
    file(GLOB_RECURSE paths ${folder}/*.cpp ${folder}/*.hpp)
    foreach(path IN LISTS paths)
      file(STRINGS ${path} lines REGEX "${pattern}")
      # The peer and its volumes store the state of the control planes.
      list(FILTER lines EXCLUDE REGEX "^ *//|/facts\\.hpp|::[a-z_]+_facts[ >]")
      if(lines)
        message(SEND_ERROR "${path}: ${rule} (doc/architecture.md):\n${lines}")
      endif()
    endforeach()
  endforeach()
endfunction()

set(data_path application disk peer scrub)
forbid("${data_path};mesh" "replica/pair/|[.>]pair->" "only pair/ may use the pair's control plane")
forbid("${data_path};pair" "replica/mesh/|[.>]mesh[^_a-z]|mesh::|mixed::|is_mixed\\("
       "only mesh/ may use the mesh's control plane")
forbid("${data_path}" "[^_a-z](at_peer|only_peer)[^_a-z]|(all_?\\.|owner->)peer[^_a-z]"
       "the data path must not name the first peer")
forbid("${data_path}" "replica/(machinery|command_target)\\.hpp"
       "a class of the data path takes the parts that it needs in its constructor")
