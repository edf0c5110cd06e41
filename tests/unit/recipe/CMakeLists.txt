lockstep_test(recipe_test SOURCES recipe_test.cpp DEPENDS daemon/recipe)
target_compile_definitions(recipe_test PRIVATE RECIPES="${CMAKE_SOURCE_DIR}/conf/recipes")
