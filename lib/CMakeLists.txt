# libkvstore as others link it: all modules in one shared and one static library that export kvs_*
# and nothing else, with pkg-config and CMake package files. The modules stay what our own
# programs and tests link.
set(modules)
foreach(module ${KVS_LIBRARY_MODULES})
  if(NOT TARGET kvs_${module})
    message(STATUS "libkvstore is left out: lib/${module} is missing")
    return()
  endif()
  list(APPEND modules kvs_${module})
endforeach()
if(NOT LLHTTP_LIBRARY)
  list(APPEND modules llhttp) # compiled here, so it goes into the library
endif()
if(YYJSON_SOURCE)
  list(APPEND modules yyjson)
endif()

set(archives)
foreach(module ${modules})
  list(APPEND archives $<TARGET_FILE:${module}>)
endforeach()
set(packages PkgConfig::UV PkgConfig::NGHTTP2 PkgConfig::OPENSSL PkgConfig::XXHASH PkgConfig::YYJSON PkgConfig::CRYPT
  ${LMDB_LIBRARY} Threads::Threads)
if(LLHTTP_LIBRARY)
  list(APPEND packages ${LLHTTP_LIBRARY})
endif()
if(KVS_RAFT_CORE STREQUAL "libraft")
  list(APPEND packages PkgConfig::RAFT)
endif()

# ---- shared ----

add_library(kvstore SHARED earlier_releases.c)
set_source_files_properties(earlier_releases.c PROPERTIES COMPILE_OPTIONS -fno-lto) # which does not see .symver
add_dependencies(kvstore ${modules})
set_target_properties(kvstore PROPERTIES
  VERSION ${PROJECT_VERSION} SOVERSION ${PROJECT_VERSION_MAJOR}
  LINK_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/libkvstore.map)
target_include_directories(kvstore INTERFACE ${CMAKE_CURRENT_SOURCE_DIR}/include)
add_library(kvstore::kvstore ALIAS kvstore)
target_link_options(kvstore PRIVATE
  -Wl,--version-script=${CMAKE_CURRENT_SOURCE_DIR}/libkvstore.map -Wl,-z,defs)
target_link_libraries(kvstore PRIVATE kvs_options
  -Wl,--whole-archive ${archives} -Wl,--no-whole-archive -Wl,--as-needed ${packages})
if(KVS_ASAN OR KVS_TSAN OR KVS_FUZZ)
  # The sanitizers' runtime comes with the program.
  target_link_options(kvstore PRIVATE -Wl,-z,undefs)
endif()

# ---- static: one object in which everything but kvs_* is local ----

set(object ${CMAKE_CURRENT_BINARY_DIR}/libkvstore.o)
set(archive ${CMAKE_CURRENT_BINARY_DIR}/libkvstore.a)
set(lto)
if(CMAKE_INTERPROCEDURAL_OPTIMIZATION AND CMAKE_C_COMPILER_ID STREQUAL GNU)
  set(lto -flto=auto -flinker-output=nolto-rel ${CMAKE_C_FLAGS_RELEASE})
  separate_arguments(lto)
endif()
add_custom_command(OUTPUT ${archive}
  COMMAND ${CMAKE_C_COMPILER} -r -nostdlib ${lto} -Wl,--whole-archive ${archives} -o ${object}
  COMMAND ${CMAKE_OBJCOPY} --localize-hidden ${object}
  COMMAND ${CMAKE_COMMAND} -E rm -f ${archive}
  COMMAND ${CMAKE_AR} rcs ${archive} ${object}
  DEPENDS ${modules} ${archives}
  VERBATIM)
add_custom_target(kvstore_static ALL DEPENDS ${archive})
# For a project that has this one inside; the installed package defines both anew.
add_library(kvstore::static STATIC IMPORTED GLOBAL)
add_dependencies(kvstore::static kvstore_static)
set_target_properties(kvstore::static PROPERTIES IMPORTED_LOCATION ${archive})
target_include_directories(kvstore::static INTERFACE ${CMAKE_CURRENT_SOURCE_DIR}/include)
# By their paths: the packages' targets are known in this project alone.
target_link_libraries(kvstore::static INTERFACE ${UV_LINK_LIBRARIES} ${NGHTTP2_LINK_LIBRARIES}
  ${OPENSSL_LINK_LIBRARIES} ${XXHASH_LINK_LIBRARIES} ${YYJSON_LINK_LIBRARIES} ${CRYPT_LINK_LIBRARIES} ${LMDB_LIBRARY}
  ${LLHTTP_LINK_LIBRARIES} ${CMAKE_THREAD_LIBS_INIT})

# ---- what is installed ----

include(CMakePackageConfigHelpers)
# From the folder that holds pkgconfig/ and cmake/ back to the prefix: the package may be moved.
file(RELATIVE_PATH libdir_to_prefix ${CMAKE_INSTALL_FULL_LIBDIR} ${CMAKE_INSTALL_PREFIX})
set(requires "libuv libnghttp2 openssl libxxhash libcrypt lmdb")
if(NOT YYJSON_SOURCE)
  string(APPEND requires " yyjson")
endif()
if(LLHTTP_LIBRARY)
  string(APPEND requires " libllhttp")
endif()
if(KVS_RAFT_CORE STREQUAL "libraft")
  string(APPEND requires " raft")
endif()
# libuv's archive may have another name than its shared library, and then has its own package.
set(static_requires "${requires}")
pkg_check_modules(UV_ARCHIVE QUIET libuv-static)
if(UV_ARCHIVE_FOUND)
  string(REPLACE libuv libuv-static static_requires "${requires}")
endif()
configure_file(kvstore.pc.in kvstore.pc @ONLY)
configure_file(kvstore-config.cmake.in kvstore-config.cmake @ONLY)
write_basic_package_version_file(${CMAKE_CURRENT_BINARY_DIR}/kvstore-config-version.cmake
  COMPATIBILITY SameMajorVersion)
install(TARGETS kvstore COMPONENT library)
# The programs of a project that includes ours need only the shared library.
if(NOT PROJECT_IS_TOP_LEVEL)
  return()
endif()
install(FILES ${archive} DESTINATION ${CMAKE_INSTALL_LIBDIR} COMPONENT library)
install(FILES ${PROJECT_SOURCE_DIR}/man/libkvstore.3
  DESTINATION ${CMAKE_INSTALL_MANDIR}/man3 COMPONENT library)
install(DIRECTORY include/kvstore DESTINATION ${CMAKE_INSTALL_INCLUDEDIR} COMPONENT library)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/kvstore.pc
  DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig COMPONENT library)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/kvstore-config.cmake
  ${CMAKE_CURRENT_BINARY_DIR}/kvstore-config-version.cmake
  DESTINATION ${CMAKE_INSTALL_LIBDIR}/cmake/kvstore COMPONENT library)
