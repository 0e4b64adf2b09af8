if(TARGET kvs_client)
  file(GLOB sources CONFIGURE_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/*.c)
  add_executable(kvctl ${sources})
  target_link_libraries(kvctl PRIVATE kvs_options kvs_flags kvs_client PkgConfig::OPENSSL m)
  install(TARGETS kvctl)
  install(FILES kvctl.bash DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions
          RENAME kvctl)
  install(FILES ${PROJECT_SOURCE_DIR}/man/kvctl.1 DESTINATION ${CMAKE_INSTALL_MANDIR}/man1)
endif()
