# The short form of `make cluster`, on packages made from this build.
if(TARGET images AND NOT KVS_TSAN)
  if(KVS_COVERAGE)
    set(profiles KEELSON_PROFILES=${PROJECT_BINARY_DIR}/profiles)
  endif()
  kvs_suite(cluster.short COMMAND run --short --build ${CMAKE_BINARY_DIR} --logs ${CMAKE_BINARY_DIR}/cluster-logs
    OPTIONAL TIMEOUT 1800 COST 500)
  kvs_suite(cluster.addons COMMAND addons ${CMAKE_BINARY_DIR} OPTIONAL TIMEOUT 900 COST 120)
  kvs_suite(cluster.settings COMMAND settings --build ${CMAKE_BINARY_DIR} OPTIONAL TIMEOUT 900 LOAD 3 COST 140)
  kvs_suite(cluster.situations COMMAND situations --short --logs ${CMAKE_BINARY_DIR}/cluster-logs ${CMAKE_BINARY_DIR}
    TIMEOUT 900 LOAD 3 COST 80 CASES ENVIRONMENT ${profiles})
  set_property(TEST cluster.short cluster.addons cluster.settings APPEND PROPERTY ENVIRONMENT ${profiles})
endif()
