# The codec's tables against an independent implementation.
kvs_proto_library(kvs_proto proto auth kv rpc health limits)
if(TARGET kvs_rpc AND CMOCKA_FOUND)
  add_executable(test_codec_oracle test_codec_oracle.c random_message.c)
  target_link_libraries(test_codec_oracle PRIVATE kvs_options kvs_rpc kvs_proto PkgConfig::CMOCKA)
  set_target_properties(test_codec_oracle PROPERTIES
    RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/test)
  add_test(NAME unit.codec_oracle COMMAND test_codec_oracle)
  kvs_label_tests("unit;quick" 120 unit.codec_oracle)
endif()
# Kubernetes' codec against upstream's golden objects, and its tables against their generator.
if(TARGET kvs_kube)
  add_executable(test_kube_golden test_kube_golden.c)
  target_link_libraries(test_kube_golden PRIVATE kvs_options kvs_kube)
  set_target_properties(test_kube_golden PROPERTIES
    RUNTIME_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/test)
  add_test(NAME unit.kube_golden COMMAND test_kube_golden)
  add_test(NAME unit.kube_schema_current
    COMMAND /usr/bin/python3 ${CMAKE_SOURCE_DIR}/tools/kube-schema --check)
  kvs_label_tests("unit;quick" 120 unit.kube_golden unit.kube_schema_current)
  set_tests_properties(unit.kube_golden unit.kube_schema_current PROPERTIES SKIP_RETURN_CODE 77)
endif()
