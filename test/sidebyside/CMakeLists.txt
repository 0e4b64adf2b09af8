# Our controllers and scheduler against the recording of Kubernetes' own.
if(TARGET kube-controller-manager)
  kvs_suite(kube.sidebyside COMMAND run --bin ${bin} QUICK TIMEOUT 900 LOAD 3 COST 60)
endif()
