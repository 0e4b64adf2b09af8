# Keelson: a Kubernetes control plane in C on libkvstore, its own replicated store.
# One static target per module; a module names what it may see, and nothing else is linked.
cmake_minimum_required(VERSION 3.25)
project(keelson VERSION 0.5.0 LANGUAGES C)

set(CMAKE_C_STANDARD 11)
set(CMAKE_C_STANDARD_REQUIRED ON)
set(CMAKE_C_EXTENSIONS OFF)
set(CMAKE_POSITION_INDEPENDENT_CODE ON)
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${PROJECT_BINARY_DIR}/bin)
list(APPEND CMAKE_MODULE_PATH ${PROJECT_SOURCE_DIR}/cmake)

include(GNUInstallDirs)
include(CheckLinkerFlag)
include(KeelsonOptions)  # warnings, sanitizers, hardening
include(KeelsonProfile)  # profile-guided builds
include(KeelsonDeps)     # packages, found by name
include(KeelsonModule)   # kvs_module(), kvs_program(), kvs_unit_tests()
include(KeelsonProto)    # kvs_proto_library()

set(KVS_LIBRARY_MODULES base loop backend mvcc lease jws auth watch apply replica rpc etcd node client)
if(KVS_LIBRARY_ONLY)
  foreach(module ${KVS_LIBRARY_MODULES})
    add_subdirectory(lib/${module})
  endforeach()
  add_subdirectory(lib)
  return()
endif()

if(PROJECT_IS_TOP_LEVEL)
  include(KeelsonStatic) # the target property KVS_STATIC_LIBRARIES
  include(KeelsonLayout) # kvs_layout
  include(KeelsonRuntime)
  enable_testing()
endif()

# In dependency order: imports only go down this list.
foreach(module base flags regex cel yaml gzip loop backend mvcc lease jws auth watch apply replica rpc grpcproxy etcd node client kube preview_engine cluster)
  if(module STREQUAL "kube" AND NOT PROTOC_C)
    message(STATUS "Kubernetes' programs are left out: protoc-c is not installed")
  elseif(module STREQUAL "kube" AND NOT SODIUM_FOUND)
    message(NOTICE "Kubernetes' programs are left out: libsodium is not installed")
  elseif(module STREQUAL "kube" AND NOT SQLITE_FOUND)
    message(NOTICE "Kubernetes' programs are left out: SQLite is not installed")
  elseif(EXISTS ${PROJECT_SOURCE_DIR}/lib/${module}/CMakeLists.txt)
    add_subdirectory(lib/${module})
  endif()
endforeach()

foreach(folder lib server client)
  if(EXISTS ${PROJECT_SOURCE_DIR}/${folder}/CMakeLists.txt)
    add_subdirectory(${folder})
  endif()
endforeach()

# Within another project there are the libraries and the programs.
if(NOT PROJECT_IS_TOP_LEVEL)
  return()
endif()
add_subdirectory(server/combined)
add_subdirectory(packaging/loader)
add_subdirectory(packaging/systemd)
add_subdirectory(packaging/deb)
add_subdirectory(examples)
add_subdirectory(test)
add_subdirectory(bench)

# `make build`: what is installed and what the benchmarks run, without the tests.
add_custom_target(programs)
get_property(programs GLOBAL PROPERTY KVS_PROGRAMS)
foreach(target ${programs} kvstored kvctl kvstore kvstore_static kvsbench)
  if(TARGET ${target})
    add_dependencies(programs ${target})
  endif()
endforeach()

# `make run`: what `keelson start` can run, and the two commands.
list(FILTER programs EXCLUDE REGEX "bench$|^cloud-")
add_custom_target(cluster-programs)
add_dependencies(cluster-programs ${programs} kvstored kvctl)
