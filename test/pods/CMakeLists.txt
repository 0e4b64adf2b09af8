# Skipped where there is no root or no container runtime.
if(TARGET images AND NOT KVS_TSAN)
  kvs_suite(node.pods COMMAND run --bin ${bin} OPTIONAL TIMEOUT 1500 LOAD 3 COST 400)
  kvs_suite(node.socket COMMAND socket-test ${bin} confinement.supplemental_groups lifecycle.static_pod
    OPTIONAL TIMEOUT 600 LOAD 2)
endif()
