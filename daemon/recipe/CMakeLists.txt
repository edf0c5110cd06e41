lockstep_room(daemon/recipe
  SOURCES recipe.cpp recipe_check.cpp recipe_reader.cpp service_texts.cpp
  DEPENDS kernel/base daemon/lint daemon/process daemon/settings daemon/promoter
  PRIVATE fmt::fmt)
