if(TARGET kvs_kube_client AND TARGET kvs_server_shared)
  kvs_program(hollow-nodes DEPS flags kube_client kube_kubelet SRCS
    main.c hollow.c calls.c nodes.c node_object.c pods.c pod_watch.c pod.c pod_read.c runtime.c faults.c
    events.c recent.c needs.c static.c kubelet_config.c links.c control.c text.c)
  target_link_libraries(hollow-nodes PRIVATE kvs_server_shared kvs_server_files)
  install(TARGETS hollow-nodes)
  install(FILES ${PROJECT_SOURCE_DIR}/man/hollow-nodes.8 DESTINATION ${CMAKE_INSTALL_MANDIR}/man8)
endif()
