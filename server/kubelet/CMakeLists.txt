if(TARGET kvs_kube_cri AND TARGET kvs_server_shared)
  kvs_program(kubelet DEPS flags kube_client kube_runner kube_kubelet kube_cri kube_csi kube_pki kube_relay SRCS
    main.c field_flags.c util_chains.c unsupported.c settings.c kubelet.c api.c machine.c node.c pods.c pod.c static.c supervised.c carry.c runtime.c volumes.c cgroups.c
    mounts.c subpath.c folder.c supplies.c services.c describe.c probes.c handlers.c serve.c access.c figures.c logs.c streams.c
    handler_http.c retries.c node_logs.c measures.c volume_metrics.c
    host.c certificate.c identity.c join.c
    rotation.c images.c capacity.c admit.c message.c disks.c claims.c directories.c ownership.c eviction.c shutdown.c logind.c log_parts.c log_links.c pipes.c
    support.c registries.c
    own_volume.c teardown.c local_mount.c cgroup_tree.c slices.c static_uid.c
    plugins.c csi_node.c csi_places.c csi_turn.c csi_mount.c csi_release.c csi_usage.c csi_grow.c)
  target_link_libraries(kubelet PRIVATE kvs_process_flags kvs_server_shared PkgConfig::ZLIB)
  install(TARGETS kubelet)
  install(FILES ${PROJECT_SOURCE_DIR}/man/kubelet.8 DESTINATION ${CMAKE_INSTALL_MANDIR}/man8)
endif()
