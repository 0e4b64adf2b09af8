# A seeded minute of `make nemesis`, and the tests of its checker.
kvs_preload_library(skew)

kvs_suite(nemesis.checker COMMAND check_the_check QUICK)
# skew.c replaces a call that ThreadSanitizer has to see.
if(NOT KVS_TSAN)
  kvs_suite(nemesis.minute COMMAND run --server ${bin}/kvstored --skew $<TARGET_FILE:skew> --seconds 60 --seed 1
    --report ${PROJECT_BINARY_DIR}/nemesis OPTIONAL COST 80 TIMEOUT 1200) # the first run builds etcd's Go client
endif()
