if(TARGET kvs_kube_kubelet_driver)
  kvs_program(kubelet SRCS main.c config.c config_files.c field_flags.c host.c placement.c provider_files.c settings.c
    unsupported.c DEPS flags kube_kubelet_driver)
  target_link_libraries(kubelet PRIVATE kvs_server_shared kvs_server_files kvs_server_unprivileged kvs_server_version)
  install(TARGETS kubelet)
  install(FILES ${PROJECT_SOURCE_DIR}/man/kubelet.8 DESTINATION ${CMAKE_INSTALL_MANDIR}/man8)
endif()
