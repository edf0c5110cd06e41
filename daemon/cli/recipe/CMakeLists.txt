lockstep_room(daemon/cli/recipe
  SOURCES address_choice.cpp needs.cpp recipe.cpp recipe_check.cpp recipe_reader.cpp service_texts.cpp
  DEPENDS kernel/base daemon/cli/editing daemon/cli/lint daemon/base/process daemon/config daemon/services/steps
  PRIVATE fmt::fmt)
