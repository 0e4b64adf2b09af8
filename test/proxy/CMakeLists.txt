# kube-proxy and an API server in network namespaces of their own. Skipped where there are none.
if(TARGET kube-proxy AND TARGET kube-apiserver AND EXISTS /usr/bin/python3)
  foreach(mode nftables iptables userspace)
    add_test(NAME proxy.${mode} COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/run --mode ${mode}
      --apiserver $<TARGET_FILE:kube-apiserver> --proxy $<TARGET_FILE:kube-proxy>)
    kvs_label_tests(proxy 300 proxy.${mode})
    set_tests_properties(proxy.${mode} PROPERTIES SKIP_RETURN_CODE 77)
  endforeach()
  foreach(script ${CMAKE_CURRENT_SOURCE_DIR}/network ${CMAKE_CURRENT_SOURCE_DIR}/policies)
    get_filename_component(test ${script} NAME)
    add_test(NAME proxy.${test} COMMAND /usr/bin/python3 ${script}
      --apiserver $<TARGET_FILE:kube-apiserver> --proxy $<TARGET_FILE:kube-proxy>)
    kvs_label_tests(proxy 300 proxy.${test})
    set_tests_properties(proxy.${test} PROPERTIES SKIP_RETURN_CODE 77)
  endforeach()
  add_test(NAME proxy.tunnels COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/tunnels
    --apiserver $<TARGET_FILE:kube-apiserver> --proxy $<TARGET_FILE:kube-proxy>
    --plugin $<TARGET_FILE:keelson-cni> --manager $<TARGET_FILE:kube-controller-manager>)
  kvs_label_tests(proxy 300 proxy.tunnels)
  set_tests_properties(proxy.tunnels PROPERTIES SKIP_RETURN_CODE 77)
endif()
