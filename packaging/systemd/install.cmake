foreach(unit IN LISTS units)
  # Not through the build directory: installations with different prefixes may run at the same time.
  set(path ${CMAKE_INSTALL_PREFIX}/lib/systemd/system/${unit}.service)
  configure_file(${from}/${unit}.service.in $ENV{DESTDIR}${path} @ONLY NO_SOURCE_PERMISSIONS)
  list(APPEND CMAKE_INSTALL_MANIFEST_FILES ${path})
endforeach()
