lockstep_room(daemon/recipe
  SOURCES recipe.cpp service_texts.cpp
  DEPENDS kernel/base daemon/settings daemon/promoter
  PRIVATE fmt::fmt)
