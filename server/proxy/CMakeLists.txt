if(TARGET kvs_kube_proxy_driver)
  kvs_program(kube-proxy SRCS main.c config.c confinement.c DEPS flags kube_proxy_driver)
  target_link_libraries(kube-proxy PRIVATE kvs_server_config kvs_process_flags kvs_server_shared kvs_server_files kvs_server_unprivileged
    kvs_server_version)
  install(TARGETS kube-proxy)
  install(FILES ${PROJECT_SOURCE_DIR}/man/kube-proxy.8 DESTINATION ${CMAKE_INSTALL_MANDIR}/man8)
endif()
