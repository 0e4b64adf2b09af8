# See README.md.
if(TARGET kvs_kube_kubelet_driver)
  kvs_module(shim SRCS calls.c cgroup.c cgroup_metrics.c children.c commands.c copy.c files.c lifecycle.c link.c logger.c mount_plan.c
    mounts.c poller.c processes.c publisher.c runc.c service.c streams.c wire.c DEPS base LIBS PkgConfig::YYJSON)
  kvs_program(containerd-shim-keelson-v1 SRCS main.c DEPS shim LIBS PkgConfig::SODIUM)
  target_compile_definitions(containerd-shim-keelson-v1 PRIVATE KEELSON_VERSION="${PROJECT_VERSION}")
  target_link_options(containerd-shim-keelson-v1 PRIVATE -Wl,--as-needed,--gc-sections)
  # One runs for each pod, and a loader with a shared C library would double the memory of each. Sanitizers need the loader.
  if(KVS_HARDEN AND YYJSON_SOURCE AND KVS_ARCHIVES MATCHES "libxxhash.*libsodium")
    target_link_options(containerd-shim-keelson-v1 PRIVATE -static-pie)
  endif()
  set_target_properties(containerd-shim-keelson-v1 PROPERTIES KVS_STATIC_LIBRARIES "SODIUM;XXHASH")
  install(TARGETS containerd-shim-keelson-v1 DESTINATION libexec/keelson)
  install(FILES ${PROJECT_SOURCE_DIR}/man/containerd-shim-keelson-v1.8 DESTINATION ${CMAKE_INSTALL_MANDIR}/man8)
endif()
