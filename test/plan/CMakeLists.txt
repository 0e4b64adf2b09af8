# The plans of a local and an installed cluster, against the manual and the packaged units.
if(TARGET kvs_cluster_plan AND NOT CMAKE_CROSSCOMPILING AND NOT KVS_FUZZ)
  add_executable(print_plans print_plans.c)
  set_target_properties(print_plans PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/test)
  target_link_libraries(print_plans PRIVATE kvs_options kvs_cluster_plan)
  kvs_suite(keelson.plan COMMAND check ${CMAKE_BINARY_DIR} QUICK)
endif()
