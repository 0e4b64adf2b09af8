if(NOT CMOCKA_FOUND)
  return()
endif()
set(here ${CMAKE_CURRENT_SOURCE_DIR})
set(server ${PROJECT_SOURCE_DIR}/server)
set(client ${PROJECT_SOURCE_DIR}/client)
kvs_cmocka_tests(unit)
add_library(kvs_tests_run STATIC tests_run.c)
target_link_libraries(kvs_tests_run PRIVATE kvs_options kvs_base PkgConfig::CMOCKA)
kvs_tests_need(.* DEPS tests_run)
set_tests_properties(unit.loop_stream unit.loop_tls unit.rpc_limits PROPERTIES PROCESSORS 2 COST 20) # these wait for timeouts
set_tests_properties(unit.loop_stream unit.replica_chaos PROPERTIES LABELS unit) # too slow for `make test`

# The store.
kvs_tests_need(apply_random DEPS rpc)
kvs_tests_need(base_file WRAP write fsync)
kvs_tests_need(base_spares DEPS loop WRAP free)
kvs_tests_need(client_earlier DEFINE LIBRARY="$<TARGET_FILE:kvstore>")
add_dependencies(test_client_earlier kvstore)
kvs_tests_need(loop_tls WRAP SSL_CTX_set_default_verify_paths)
kvs_tests_need(mvcc_host WRAP mdb_env_set_mapsize mdb_env_open mdb_cursor_put mmap)
kvs_tests_need("etcd_(import|export)" DEFINE ETCD_FILES="${here}/etcd")
kvs_tests_need("node_(write|requests|close|metrics|peers|compactor)" DEPS sim_disk) # node_drive.h
kvs_tests_need(server_flags DEPS kvstored_config)
kvs_tests_need(kvctl_replay SRCS ${client}/kvctl/replay.c ${client}/kvctl/large_revision.c INCLUDE ${client} DEPS base)
kvs_tests_need("(kube_)?cel_cases" DEFINE CEL_CASES="${here}/cel")
kvs_tests_need("(kube_)?cel_conformance" OPTIONAL)
if(NOT TARGET kvs_kube)
  return()
endif()

kvs_tests_need(kube_sanitizers DEPS kube rpc)

# The API server.
kvs_tests_need("kube_admit_(plugins|limits|quota|address)" DEPS kube_admission)
kvs_tests_need("kube_(selectable|scan|page)" DEPS kube_registry)
kvs_tests_need(kube_gzip DEPS kube_api gzip)
kvs_tests_need(kube_gzip_zlib SRCS test_kube_gzip.c ${PROJECT_SOURCE_DIR}/lib/kube/api/gzip.c DEPS gzip)
kvs_tests_need(kube_conversion DEPS kube_webhook)
kvs_tests_need(kube_client_store DEPS node)
kvs_tests_need(kube_client_token WRAP loop_timer_start_repeat)
kvs_tests_need(kube_registry_load DEPS node WRAP mvcc_iter_next iter_count loop_has_connection_burst)

# Controllers run against an API server in memory (kube_world.h), or from scripts (controller_script.h).
add_library(kvs_kube_world STATIC EXCLUDE_FROM_ALL kube_world.c)
target_link_libraries(kvs_kube_world PUBLIC kvs_kube_runner PkgConfig::CMOCKA PRIVATE kvs_options)
kvs_tests_need("kube_(runner.*|controllers.*|cloud)" DEPS kube_world)
kvs_tests_need("kube_(controllers_(cluster|workloads|autoscale|balancer|latest|signers)|cloud)"
  SRCS controller_script.c DEFINE CONTROLLER_SCRIPTS="${here}/controllers")
kvs_tests_need("kube_controllers_(trouble|shortage|start)" DEPS kube_scheduler_driver)
kvs_tests_need(kube_controllers_fixes SRCS controller_script.c DEFINE CONTROLLER_SCRIPTS="${here}/controllers")
kvs_tests_need(kube_controllers_cost WRAP kube_json_read_into kube_item_label kube_label_selector_matches_labels)
kvs_tests_need("kube_scheduler(_queue|_model)?" DEFINE SCHEDULER_CASES="${here}/scheduler")
kvs_tests_need("(kube_controllers|kube_scheduler|kubelet)_extremes" SRCS extremes.c DEFINE EXTREME_SCENES="${here}/extremes")
kvs_tests_need(preview_engine DEFINE PREVIEW_CASES="${here}/preview")

# Nodes.
kvs_tests_need(kubelet_atomic_dir WRAP mkdirat symlinkat renameat unlinkat fchmod write) # killed before each change on disk
kvs_tests_need("kubelet_(disk_paths|folder)" DEPS kube_kubelet_driver)
kvs_tests_need(kubelet_subpath DEPS kube_kubelet_driver WRAP mount mkdirat)
kvs_tests_need("kube_proxy_(scripts|policy)" DEFINE PROXY_SCRIPTS="${here}/proxy")
kvs_tests_need(kube_proxy_policy SRCS nft_model.c DEPS kube_proxy_policy)
kvs_tests_need(kube_proxy_conf_file DEPS kube_proxy_driver)

# Parts of programs.
kvs_tests_need(kubelet_config DEPS server_shared process_flags
  SRCS ${server}/kubelet/config.c ${server}/kubelet/config_files.c ${server}/kubelet/field_flags.c ${server}/kubelet/placement.c
    ${server}/kubelet/settings.c ${PROJECT_SOURCE_DIR}/lib/kube/node/kubelet/driver/listing.c)
kvs_tests_need(server_scheduler_config SRCS ${server}/scheduler/config.c DEPS server_config kube_scheduler)
kvs_tests_need(server_proxy_config SRCS ${server}/proxy/config.c DEPS server_config)
kvs_tests_need(server_selection DEPS server_shared kube_controllers)
kvs_tests_need(server_cloud SRCS ${server}/cloud-controller-manager/config.c ${server}/cloud-controller-manager/selection.c
  DEPS server_config kube_cloud)
kvs_tests_need(hollow_pod SRCS ${server}/hollow-nodes/pod.c ${server}/hollow-nodes/pod_read.c ${server}/hollow-nodes/runtime.c
  ${server}/hollow-nodes/faults.c DEPS kube_kubelet)
kvs_tests_need(cluster_api DEPS cluster_installed WRAP loop_turn)
kvs_tests_need(cluster_network DEPS cluster_installed)
kvs_tests_need(agent_tunnel SRCS ${server}/agent/tunnel_nodes.c ${server}/agent/tunnel_wire.c INCLUDE ${server} DEPS cluster_script)
kvs_tests_need(hollow_recent SRCS ${server}/hollow-nodes/recent.c DEPS base)
kvs_tests_need(cluster_backup DEPS cluster_installed)
kvs_tests_need(cluster_migrate DEPS cluster_migrate)
kvs_tests_need(keelson_logs SRCS ${client}/keelson/log_file.c ${client}/keelson/log_line.c INCLUDE ${client} DEPS kube)
