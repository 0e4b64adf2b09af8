if(TARGET kvs_kube_api)
  kvs_program(kube-apiserver SRCS main.c arguments.c audit_log.c egress.c flag_tables.c given_files.c runtime_config.c tracing_file.c unserved_versions.c unsupported.c DEPS flags kube_api)
  target_link_libraries(kube-apiserver PRIVATE kvs_server_shared kvs_server_files kvs_server_config kvs_process_flags kvs_server_rotation
    kvs_server_version)
  install(TARGETS kube-apiserver)
  install(FILES ${PROJECT_SOURCE_DIR}/man/kube-apiserver.8 DESTINATION ${CMAKE_INSTALL_MANDIR}/man8)
endif()
