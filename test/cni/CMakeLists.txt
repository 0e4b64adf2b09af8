# The network plugin, called as runtimes do, in network namespaces of its own. Skipped where there are none.
if(TARGET keelson-cni)
  kvs_suite(cni.plugin COMMAND run --plugin ${bin}/keelson-cni OPTIONAL LOAD 2 COST 25)
endif()
