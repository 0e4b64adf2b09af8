# kvs_proto_library(kvs_cri_proto proto/plugins cri): a static target of what protobuf-c generates
# from the named files of a folder. The headers are included as <cri.pb-c.h>.
function(kvs_proto_library target folder)
  set(from ${PROJECT_SOURCE_DIR}/${folder})
  set(to ${PROJECT_BINARY_DIR}/proto)
  file(MAKE_DIRECTORY ${to})
  list(TRANSFORM ARGN REPLACE "(.+)" "${from}/\\1.proto" OUTPUT_VARIABLE inputs)
  list(TRANSFORM ARGN REPLACE "(.+)" "${to}/\\1.pb-c.c" OUTPUT_VARIABLE sources)
  list(TRANSFORM ARGN REPLACE "(.+)" "${to}/\\1.pb-c.h" OUTPUT_VARIABLE headers)
  add_custom_command(
    OUTPUT ${sources} ${headers}
    COMMAND ${PROTOC_C} -I ${from} -I ${PROTOBUFC_INCLUDEDIR} --c_out=${to} ${inputs}
    DEPENDS ${inputs}
    VERBATIM)
  add_library(${target} STATIC EXCLUDE_FROM_ALL ${sources})
  target_include_directories(${target} SYSTEM PUBLIC ${to})
  target_link_libraries(${target} PUBLIC PkgConfig::PROTOBUFC)
endfunction()
