# The servers of a machine in one shared library, for packages. See README.md.
if(NOT TARGET kube-proxy OR NOT TARGET kubelet OR KVS_FUZZ OR KVS_STEPS)
  return()
endif()
set(here ${CMAKE_CURRENT_SOURCE_DIR})
set(to ${PROJECT_BINARY_DIR}/combined)

# The files are packaged as they are built.
set(CMAKE_BUILD_WITH_INSTALL_RPATH ON)
add_library(keelson-servers SHARED on_demand.c)
set_source_files_properties(on_demand.c PROPERTIES COMPILE_DEFINITIONS GZIP_WITH_${KVS_GZIP})
set_target_properties(keelson-servers PROPERTIES LIBRARY_OUTPUT_DIRECTORY ${to}/lib/keelson INSTALL_RPATH "$ORIGIN"
  KVS_STATIC_LIBRARIES "OPENSSL;YAML;XXHASH;SODIUM;PCRE2;ZLIB;PROTOBUFC")
target_link_options(keelson-servers PRIVATE -Wl,--version-script=${here}/exports.map,-z,defs,--as-needed,--disable-new-dtags
  ${KVS_PACKED_RELOCATIONS})
set_property(TARGET keelson-servers PROPERTY LINK_DEPENDS ${here}/exports.map ${KVS_ARCHIVE_STAMP})
kvs_layout(keelson-servers servers both worker server cluster)

add_custom_target(combined)
foreach(program keelson kubelet kube-proxy kvstored kube-apiserver kube-controller-manager kube-scheduler)
  string(MAKE_C_IDENTIFIER keelson_start_${program} entry)
  get_target_property(folder ${program} SOURCE_DIR)
  get_target_property(libraries ${program} LINK_LIBRARIES)
  target_compile_options(${program} PRIVATE -fPIC)
  target_sources(keelson-servers PRIVATE ${folder}/main.c "$<FILTER:$<TARGET_OBJECTS:${program}>,EXCLUDE,/main.c.o$>")
  set_source_files_properties(${folder}/main.c PROPERTIES COMPILE_DEFINITIONS "ENTRY=${entry};main=${entry}"
    COMPILE_OPTIONS "-include;${here}/entry.h")
  target_link_libraries(keelson-servers PRIVATE ${libraries})

  add_executable(start-${program} start.c)
  set_target_properties(start-${program} PROPERTIES OUTPUT_NAME ${program} RUNTIME_OUTPUT_DIRECTORY ${to}/bin
    INSTALL_RPATH "$ORIGIN/../lib/keelson")
  target_compile_definitions(start-${program} PRIVATE ENTRY=${entry})
  target_link_libraries(start-${program} PRIVATE kvs_options keelson-servers)
  add_dependencies(combined start-${program})
endforeach()

# bin/kvstored belongs to the store's own package. The units of `keelson init` prefer this one.
set_target_properties(start-kvstored PROPERTIES RUNTIME_OUTPUT_DIRECTORY ${to}/libexec/keelson
  INSTALL_RPATH "$ORIGIN/../../lib/keelson")
