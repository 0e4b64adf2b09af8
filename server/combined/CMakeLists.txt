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
target_link_options(keelson-servers PRIVATE
  -Wl,--version-script=${here}/exports.map,-T,${KVS_RARE_SCRIPT},-z,defs,--as-needed,--gc-sections,--disable-new-dtags
  ${KVS_PACKED_RELOCATIONS})

# Code is laid out in the order in which the linker takes it from archives. What a worker does not run is in an archive after
# all others, so it and the modules that only it needs follow the worker's code.
add_library(later STATIC)
target_link_libraries(later PRIVATE kvs_options)
add_dependencies(keelson-servers later)
set_property(TARGET keelson-servers PROPERTY LINK_DEPENDS
  $<TARGET_FILE:later> ${here}/exports.map ${KVS_RARE_SCRIPT} ${KVS_ARCHIVE_STAMP})
string(REPLACE <LINK_LIBRARIES> "-Wl,--start-group <LINK_LIBRARIES> server/combined/liblater.a -Wl,--end-group"
  CMAKE_C_CREATE_SHARED_LIBRARY "${CMAKE_C_CREATE_SHARED_LIBRARY}")
target_link_options(keelson-servers PRIVATE -Wl,-u,agent_run) # the part of keelson that a worker runs

add_custom_target(combined)
foreach(program keelson kubelet kube-proxy kvstored kube-apiserver kube-controller-manager kube-scheduler)
  string(MAKE_C_IDENTIFIER keelson_start_${program} entry)
  get_target_property(folder ${program} SOURCE_DIR)
  get_target_property(libraries ${program} LINK_LIBRARIES)
  target_compile_options(${program} PRIVATE -fPIC)
  set(objects "$<FILTER:$<TARGET_OBJECTS:${program}>,EXCLUDE,/main.c.o$>")
  if(program MATCHES "kubelet|proxy")
    target_sources(keelson-servers PRIVATE ${folder}/main.c ${objects})
  else()
    target_sources(later PRIVATE ${folder}/main.c ${objects})
  endif()
  set_source_files_properties(${folder}/main.c PROPERTIES COMPILE_DEFINITIONS "ENTRY=${entry};main=${entry}"
    COMPILE_OPTIONS "-include;${here}/entry.h")
  target_link_libraries(later PRIVATE ${libraries})
  target_link_libraries(keelson-servers PRIVATE ${libraries})
  target_link_options(keelson-servers PRIVATE -Wl,-u,${entry})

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
