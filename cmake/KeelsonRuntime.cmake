# Puts the container runtime that tools/deps has unpacked where `keelson start` and `keelson init` look for it.
# Without it they use the machine's. The builds for tests do, so that other runtimes can be tested.
option(KVS_RUNTIME "The programs use the container runtime that packages include" OFF)
set(unpacked /usr/local/share/keelson/runtime)
set(runtime ${unpacked}/programs)
if(KVS_RUNTIME AND NOT CMAKE_CROSSCOMPILING)
  file(MAKE_DIRECTORY ${PROJECT_BINARY_DIR}/libexec)
  file(CREATE_LINK ${runtime} ${PROJECT_BINARY_DIR}/libexec/keelson SYMBOLIC)
  install(CODE "
    if(EXISTS ${runtime})
      execute_process(COMMAND \"${PROJECT_SOURCE_DIR}/tools/runtime\" --check ${unpacked} COMMAND_ERROR_IS_FATAL ANY)
    endif()" COMPONENT runtime EXCLUDE_FROM_ALL)
  install(DIRECTORY ${runtime}/ DESTINATION libexec/keelson USE_SOURCE_PERMISSIONS OPTIONAL COMPONENT runtime EXCLUDE_FROM_ALL)
endif()
