add_test(NAME tidy.rules
  COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/check --build ${CMAKE_BINARY_DIR})
add_test(NAME tidy.self COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/check_the_check)
kvs_label_tests("tidy;quick" 600 tidy.rules tidy.self)
add_test(NAME tidy.absent COMMAND /usr/bin/python3 ${CMAKE_CURRENT_SOURCE_DIR}/absent ${CMAKE_BINARY_DIR})
kvs_label_tests(tidy 900 tidy.absent)
set_tests_properties(tidy.absent PROPERTIES SKIP_RETURN_CODE 77)

add_library(typed_fields OBJECT typed_fields.c)
target_link_libraries(typed_fields PRIVATE kvs_options kvs_kube)
function(kvs_field_mistake name number complaint)
  add_test(NAME tidy.${name} COMMAND_EXPAND_LISTS COMMAND env LC_ALL=C ${CMAKE_C_COMPILER} -fsyntax-only -D_GNU_SOURCE
    -DMISTAKE=${number} "-I$<JOIN:$<TARGET_PROPERTY:typed_fields,INCLUDE_DIRECTORIES>,;-I>" ${CMAKE_CURRENT_SOURCE_DIR}/typed_fields.c)
  kvs_label_tests("tidy;quick" 60 tidy.${name})
  set_tests_properties(tidy.${name} PROPERTIES PASS_REGULAR_EXPRESSION "error: [^\n]*${complaint}")
endfunction()
kvs_field_mistake(misspelt_field 1 "no member named 'priviledged'")
kvs_field_mistake(wrong_parent 2 "no member named 'privileged'")
kvs_field_mistake(wrong_type 3 "incompatible type")
