file(GLOB sources CONFIGURE_DEPENDS *.c admission/*.c images/*.c node/*.c pod/*.c resources/*.c worker/*.c)
kvs_module(kube_kubelet SRCS ${sources} DEPS kube)
target_link_libraries(kvs_kube_kubelet PUBLIC kvs_kube_auth kvs_kube_volume)
add_library(kvs_kubelet ALIAS kvs_kube_kubelet) # the name that test_kubelet_* go by
add_subdirectory(cri)
add_subdirectory(csi)
add_subdirectory(devices)
add_subdirectory(driver)
