lockstep_fuzz(recipe_fuzz SOURCES recipe_fuzz.cpp DEPENDS daemon/cli/recipe)
