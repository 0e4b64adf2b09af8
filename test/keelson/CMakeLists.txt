# The program that starts clusters.
if(TARGET keelson)
  kvs_preload_library(attempts)
  kvs_suite(keelson.cases COMMAND run ${bin} LOAD 2 CASES QUICK_CASES nothing_is_left WAITING_CASES outage_.*)
  kvs_suite(keelson.full COMMAND ../../bench/full --nodes 2 --rate 1 --seconds 0 --signal TERM --untimed ${bin}
    TIMEOUT 600 LOAD 2 COST 40)
endif()
# Skipped where there is no root or no container runtime.
if(TARGET images AND NOT KVS_TSAN)
  kvs_suite(keelson.machines COMMAND machines --bin ${bin} OPTIONAL TIMEOUT 900 LOAD 2 COST 170)
  kvs_suite(keelson.crowd COMMAND crowd --bin ${bin} --simulated 12 --containers 3 OPTIONAL TIMEOUT 900 LOAD 10 COST 60)
  kvs_suite(keelson.surroundings COMMAND surroundings --bin ${bin} OPTIONAL TIMEOUT 600 LOAD 2 COST 50)
  kvs_suite(keelson.inner_loop COMMAND inner_loop --bin ${bin} OPTIONAL TIMEOUT 900 LOAD 2 COST 110)
  set_property(TEST keelson.machines keelson.crowd keelson.surroundings keelson.inner_loop PROPERTY LABELS node)
endif()
