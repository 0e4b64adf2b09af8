# Every field and flag has a test of its effect, or is known to be unsupported.
if(TARGET kubelet)
  kvs_suite(ledger.check COMMAND check --bin ${bin} QUICK COST 20)
  kvs_suite(ledger.self COMMAND check_the_check QUICK)
  kvs_suite(ledger.origins COMMAND origins QUICK)
endif()
