# Python and cc lack the runtimes of these builds.
if(TARGET kvstore AND NOT KVS_FUZZ AND NOT KVS_COVERAGE AND NOT KVS_TSAN)
  kvs_suite(embed.python COMMAND python --build ${CMAKE_BINARY_DIR} QUICK LOAD 2)
  kvs_suite(embed.programs COMMAND programs --build ${CMAKE_BINARY_DIR} LOAD 2 COST 20)
endif()
