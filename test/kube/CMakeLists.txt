# The control plane's programs as processes.
kvs_suite(kube.advisories COMMAND advisories QUICK)
kvs_suite(kube.fixes COMMAND fixes QUICK)
if(NOT TARGET kube-apiserver)
  return()
endif()
kvs_preload_library(rebind)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS slow-cases.txt)
file(STRINGS slow-cases.txt slow REGEX "^[a-z]")
# The serial cases need the processor to make the server busy.
kvs_suite(kube.apiserver COMMAND run --apiserver ${bin}/kube-apiserver QUICK LOAD 2
  CASES QUICK_CASES upstream134_replay_finalizers SLOW_CASES ${slow}
  WAITING_CASES a_bookmark_by_the_clock_.* "seal_(reload|kms|rotation)" hollow_pods_need_their_config login_key_rotation
    "(decide|login)_with_configuration" deleted_objects_of_the_server_return users_of_other_servers_are_described
    what_other_servers_trust_stays seal_kms_reload installer_audit_webhook_is_silent forgetting_by_controllers_.*
  SERIAL_CASES parallel_requests drafts_are_finished_in_parallel parallel_admission parallel_policies parallel_policies_of_custom_objects)
kvs_suite(kube.settings COMMAND settings ${bin} LOAD 2 CASES QUICK_CASES managers_collect_pods
  WAITING_CASES soft_eviction minimum_reclaim_and_transition_flags without_registration)
kvs_suite(kube.scheduler COMMAND scheduler --apiserver ${bin}/kube-apiserver --scheduler ${bin}/kube-scheduler
  TIMEOUT 900 LOAD 3 CASES QUICK_CASES a_pod_waits_for_a_label)
kvs_suite(kube.placement COMMAND placement --bin ${bin} LOAD 2 CASES QUICK_CASES extension_points)
kvs_suite(kube.whole COMMAND whole ${bin} TIMEOUT 600 CASES QUICK_CASES sequence WAITING_CASES metrics)
kvs_suite(kube.dns COMMAND dns ${bin} LOAD 2 CASES QUICK_CASES services_have_names WAITING_CASES silent_servers_and_clients)
kvs_suite(kube.flag_names COMMAND flag_names --bin ${bin})
kvs_suite(kube.operator COMMAND operator ${bin} OPTIONAL TIMEOUT 900 LOAD 3 COST 80)
kvs_suite(kube.cloud COMMAND cloud ${bin} QUICK TIMEOUT 600 LOAD 1 COST 20)
kvs_suite(kube.kubeadm COMMAND kubeadm ${bin} OPTIONAL)
kvs_suite(kube.walkthrough COMMAND walkthrough ${bin} OPTIONAL COST 25)
kvs_suite(kube.backup COMMAND backup ${bin} OPTIONAL)
