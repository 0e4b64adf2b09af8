# Linked into the program keelson.
if(TARGET kvs_cluster_plan)
  file(GLOB sources CONFIGURE_DEPENDS *.c)
  kvs_module(server_local_node SRCS ${sources} DEPS cluster_installed cluster_local kube_kubelet server_shared)
endif()
