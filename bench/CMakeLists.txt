# The load generator of `make bench`: drives any server of etcd's API.
if(TARGET kvs_rpc)
  kvs_program(kvsbench DEPS rpc SRCS
    load.c load_options.c load_unary.c load_watch.c load_lease.c load_report.c hist.c procs.c)
endif()

# The load generator of bench/kube.
kvs_program(kubebench DEPS rpc kube_codec SRCS kube_load.c kube_http.c kube_protobuf.c hist.c procs.c)
set_target_properties(kubebench PROPERTIES EXCLUDE_FROM_ALL ON)

# Measurements of one module each, left out of `make build`: a release build links each with LTO. Where all is built they
# are, so that they still compile.
function(kvs_measurement name)
  cmake_parse_arguments(M "" "" "SRCS;DEPS" ${ARGN})
  add_executable(${name} ${M_SRCS})
  target_link_libraries(${name} PRIVATE kvs_options)
  foreach(dep ${M_DEPS})
    target_link_libraries(${name} PRIVATE kvs_${dep})
  endforeach()
endfunction()
kvs_measurement(wal_bench SRCS wal_bench.c DEPS replica)
kvs_measurement(watch_bench SRCS watch_bench.c DEPS watch)
kvs_measurement(mvcc_bench SRCS mvcc_bench.c DEPS mvcc)
kvs_measurement(cel_bench SRCS cel_bench.c DEPS cel)
kvs_measurement(scheduler_bench SRCS scheduler_bench.c DEPS kube_scheduler)
if(TARGET kvs_kube_proxy_driver)
  kvs_measurement(proxy_bench SRCS proxy_bench.c DEPS kube_proxy_driver)
endif()
if(CMOCKA_FOUND)
  kvs_measurement(endpoints_bench SRCS endpoints_bench.c DEPS kube_controllers kube_world)
  target_include_directories(endpoints_bench PRIVATE ${CMAKE_SOURCE_DIR}/test)
endif()
