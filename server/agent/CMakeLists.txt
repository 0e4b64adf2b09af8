# Linked into the program keelson.
if(TARGET kvs_cluster_plan)
  file(GLOB sources CONFIGURE_DEPENDS *.c)
  kvs_module(server_agent SRCS ${sources} DEPS cluster_installed kube_auth server_shared)
endif()
