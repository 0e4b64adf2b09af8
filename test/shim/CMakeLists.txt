# Our shim under the included containerd. Skipped where there is no root.
if(TARGET containerd-shim-keelson-v1 AND NOT KVS_TSAN)
  kvs_suite(node.shim COMMAND run --shim ${bin}/containerd-shim-keelson-v1 OPTIONAL LOAD 3 COST 30)
endif()
