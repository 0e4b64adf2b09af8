file(GLOB sources CONFIGURE_DEPENDS *.c)
kvs_module(kube_schema SRCS ${sources}
  ${PROJECT_SOURCE_DIR}/proto/kube/schema_docs.c
  ${PROJECT_SOURCE_DIR}/proto/kube/schema_table.c
  DEPS base)
# What /version says that it was built from; a source archive does not know its commit.
set(commit "0000000000000000000000000000000000000000")
if(EXISTS ${PROJECT_SOURCE_DIR}/.git)
  execute_process(COMMAND git rev-parse HEAD WORKING_DIRECTORY ${PROJECT_SOURCE_DIR}
    RESULT_VARIABLE failed OUTPUT_VARIABLE head OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
  if(NOT failed)
    set(commit ${head})
  endif()
endif()
set_source_files_properties(version.c PROPERTIES COMPILE_DEFINITIONS KUBE_GIT_COMMIT=\"${commit}\")
# schema_sizes.h is generated with the tables.
target_include_directories(kvs_kube_schema PUBLIC ${PROJECT_SOURCE_DIR}/proto)
