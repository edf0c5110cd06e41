lockstep_program_test(forecast
  COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/forecast_test.py $<TARGET_FILE:lockstep-forecast>)
