lockstep_test(recipe_test SOURCES recipe_test.cpp DEPENDS daemon/cli/recipe)
target_compile_definitions(recipe_test PRIVATE RECIPES="${CMAKE_SOURCE_DIR}/conf/recipes")
lockstep_define_path(recipe_test RELEASED_RECIPES tests/fixtures/released)
