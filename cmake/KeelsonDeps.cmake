# Third-party libraries, all from packages (tools/deps names them). Nothing is copied in.
find_package(Threads REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(UV REQUIRED IMPORTED_TARGET libuv)
pkg_check_modules(NGHTTP2 REQUIRED IMPORTED_TARGET libnghttp2)
pkg_check_modules(OPENSSL REQUIRED IMPORTED_TARGET openssl)
pkg_check_modules(XXHASH REQUIRED IMPORTED_TARGET libxxhash)
# Passwords of the store's users.
pkg_check_modules(CRYPT REQUIRED IMPORTED_TARGET libcrypt)

find_library(LMDB_LIBRARY lmdb REQUIRED)
find_path(LMDB_INCLUDE lmdb.h REQUIRED)
add_library(lmdb INTERFACE)
target_link_libraries(lmdb INTERFACE ${LMDB_LIBRARY})
target_include_directories(lmdb SYSTEM INTERFACE ${LMDB_INCLUDE})

# JSON of the objects. Debian 12 has no package of it, so tools/deps unpacks Debian 13's source, and it is linked statically.
find_path(YYJSON_SOURCE yyjson.c PATHS /usr/local/share/keelson/yyjson/src NO_DEFAULT_PATH NO_CMAKE_FIND_ROOT_PATH)
if(YYJSON_SOURCE)
  add_library(yyjson STATIC ${YYJSON_SOURCE}/yyjson.c)
  add_library(PkgConfig::YYJSON ALIAS yyjson)
  # Built like a system library in every preset: optimised, without sanitizers or LTO.
  set_target_properties(yyjson PROPERTIES INTERPROCEDURAL_OPTIMIZATION OFF COMPILE_DEFINITIONS "yyjson_api="
    COMPILE_OPTIONS "-O2;-g1;-w;-fvisibility=hidden;-fstack-protector-strong;-ffunction-sections;${KVS_HARDENING}")
  if(KVS_QUICK) # its forced inlining takes half a minute to compile
    target_compile_definitions(yyjson PUBLIC yyjson_inline=inline)
    target_compile_options(yyjson PRIVATE -O1)
  endif()
  target_link_options(yyjson INTERFACE -Wl,--gc-sections)
  set(YYJSON_LINK_LIBRARIES "")
  target_include_directories(yyjson SYSTEM INTERFACE ${YYJSON_SOURCE})
else()
  pkg_check_modules(YYJSON REQUIRED IMPORTED_TARGET yyjson)
endif()

# The engine of the Raft core: our own, or libraft, which has to be asked for (docs/internals/decisions/011).
# With our own, libraft is only built into a second simulator, if it is there.
set(KVS_RAFT_CORE own CACHE STRING "engine of the Raft core: own or libraft")
set_property(CACHE KVS_RAFT_CORE PROPERTY STRINGS own libraft)
if(NOT KVS_RAFT_CORE MATCHES "^(own|libraft)$")
  message(FATAL_ERROR "KVS_RAFT_CORE is own or libraft, not ${KVS_RAFT_CORE}")
endif()
pkg_check_modules(RAFT IMPORTED_TARGET raft)
if(KVS_RAFT_CORE STREQUAL "libraft" AND NOT RAFT_FOUND)
  message(FATAL_ERROR "KVS_RAFT_CORE=libraft needs libraft-dev")
endif()

if(KVS_LIBRARY_ONLY)
  return()
endif()
pkg_check_modules(PROTOBUFC REQUIRED IMPORTED_TARGET libprotobuf-c)
pkg_check_modules(CMOCKA IMPORTED_TARGET cmocka)
if(PROJECT_IS_TOP_LEVEL)
  find_program(PROTOC_C protoc-c REQUIRED)
else()
  find_program(PROTOC_C protoc-c) # who embeds the store does not need Kubernetes' part
endif()
# Patterns in schemas and expressions; GLib needs it anyway.
pkg_check_modules(PCRE2 REQUIRED IMPORTED_TARGET libpcre2-8)
# Time zones of cron schedules.
pkg_check_modules(GLIB REQUIRED IMPORTED_TARGET glib-2.0)
# YAML of applied objects.
pkg_check_modules(YAML REQUIRED IMPORTED_TARGET yaml-0.1)
# Large answers of the API server, compressed.
pkg_check_modules(ZLIB REQUIRED IMPORTED_TARGET zlib)
# The same, faster. Debian 12's library for arm64 patches its code when it is loaded, which confined servers may not do.
pkg_check_modules(ISAL IMPORTED_TARGET libisal)
set(KVS_GZIP ZLIB)
if(ISAL_FOUND)
  execute_process(COMMAND ${CMAKE_READELF} -d ${ISAL_LINK_LIBRARIES} OUTPUT_VARIABLE isal_tags)
  if(isal_tags MATCHES "SONAME" AND NOT isal_tags MATCHES "TEXTREL")
    set(KVS_GZIP ISAL)
  endif()
endif()
message(STATUS "The API server compresses with ${KVS_GZIP}")
# The secretbox cipher of encryption at rest. Without it only the store is built.
pkg_check_modules(SODIUM IMPORTED_TARGET libsodium)
# The database of k3s, for keelson migrate. Without it only the store is built.
pkg_check_modules(SQLITE IMPORTED_TARGET sqlite3)
# Rules of services. Without it there is no kube-proxy.
pkg_check_modules(NFTABLES IMPORTED_TARGET libnftables)
pkg_check_modules(MNL IMPORTED_TARGET libmnl)
