# The library with Debian's paths, as two components that only tools/package installs.
if(NOT PROJECT_IS_TOP_LEVEL OR NOT TARGET kvstore OR NOT CMAKE_LIBRARY_ARCHITECTURE)
  return()
endif()
set(libdir lib/${CMAKE_LIBRARY_ARCHITECTURE})
install(TARGETS kvstore LIBRARY DESTINATION ${libdir} COMPONENT libkvstore0 NAMELINK_COMPONENT libkvstore-dev
        EXCLUDE_FROM_ALL)
install(FILES ${PROJECT_BINARY_DIR}/lib/libkvstore.a DESTINATION ${libdir} COMPONENT libkvstore-dev EXCLUDE_FROM_ALL)
install(DIRECTORY ${PROJECT_SOURCE_DIR}/lib/include/kvstore DESTINATION include COMPONENT libkvstore-dev EXCLUDE_FROM_ALL)
install(FILES ${PROJECT_SOURCE_DIR}/man/libkvstore.3 DESTINATION share/man/man3 COMPONENT libkvstore-dev EXCLUDE_FROM_ALL)
set(libdir_to_prefix ../..)
set(CMAKE_INSTALL_INCLUDEDIR include)
get_directory_property(requires DIRECTORY ${PROJECT_SOURCE_DIR}/lib DEFINITION requires)
get_directory_property(static_requires DIRECTORY ${PROJECT_SOURCE_DIR}/lib DEFINITION static_requires)
configure_file(${PROJECT_SOURCE_DIR}/lib/kvstore.pc.in kvstore.pc @ONLY)
configure_file(${PROJECT_SOURCE_DIR}/lib/kvstore-config.cmake.in kvstore-config.cmake @ONLY)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/kvstore.pc DESTINATION ${libdir}/pkgconfig
        COMPONENT libkvstore-dev EXCLUDE_FROM_ALL)
install(FILES ${CMAKE_CURRENT_BINARY_DIR}/kvstore-config.cmake
        ${PROJECT_BINARY_DIR}/lib/kvstore-config-version.cmake DESTINATION ${libdir}/cmake/kvstore
        COMPONENT libkvstore-dev EXCLUDE_FROM_ALL)
