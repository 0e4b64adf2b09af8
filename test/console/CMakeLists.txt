# Skipped without root, a container runtime, Chromium or the page.
if(TARGET images AND NOT KVS_TSAN)
  kvs_suite(node.console COMMAND run --bin ${bin} OPTIONAL TIMEOUT 1500 COST 210)
endif()
