# What every server shares: limits of the process.
add_library(kvs_server_shared STATIC limits.c sockets.c)
target_link_libraries(kvs_server_shared PRIVATE kvs_options PUBLIC kvs_base kvs_loop)
target_include_directories(kvs_server_shared PUBLIC ${PROJECT_SOURCE_DIR}/server)

# Log files that are full.
add_library(kvs_server_rotation STATIC log_rotation.c)
target_link_libraries(kvs_server_rotation PRIVATE kvs_options PUBLIC kvs_flags kvs_gzip kvs_yaml kvs_server_shared)

# Files of --config, for programs that know the objects anyway.
if(TARGET kvs_kube)
  add_library(kvs_server_config STATIC config_file.c)
  target_link_libraries(kvs_server_config PRIVATE kvs_options PUBLIC kvs_flags kvs_kube kvs_server_shared)
endif()

# The check of the files that flags name.
if(TARGET kvs_kube_client)
  add_library(kvs_server_files STATIC named_files.c)
  target_link_libraries(kvs_server_files PRIVATE kvs_options PUBLIC kvs_kube_client kvs_kube_pki kvs_server_shared)
endif()

# The flags and the frame of main() for the scheduler and both controller managers.
if(TARGET kvs_kube_component)
  add_library(kvs_server_component STATIC component_flags.c)
  target_link_libraries(kvs_server_component PRIVATE kvs_options PUBLIC kvs_process_flags kvs_server_files kvs_kube_component
    kvs_server_version)
endif()

# The children of the kubelet and kube-proxy.
add_library(kvs_server_unprivileged STATIC unprivileged.c)
target_include_directories(kvs_server_unprivileged PUBLIC ${PROJECT_SOURCE_DIR}/server)
target_link_libraries(kvs_server_unprivileged PUBLIC kvs_options kvs_process_flags kvs_rpc)

# The output of --version.
if(TARGET kvs_kube_schema)
  get_directory_property(commit DIRECTORY ${PROJECT_SOURCE_DIR}/lib/kube/object/schema DEFINITION commit)
  add_library(kvs_server_version STATIC version_flag.c)
  target_compile_definitions(kvs_server_version PRIVATE KUBE_GIT_COMMIT="${commit}")
  target_link_libraries(kvs_server_version PRIVATE kvs_options PUBLIC kvs_flags kvs_server_shared)
endif()
