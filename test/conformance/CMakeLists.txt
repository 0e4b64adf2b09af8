kvs_suite(conformance.verdicts COMMAND verdicts QUICK)
