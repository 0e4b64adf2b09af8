if(TARGET keelson)
  kvs_suite(preview.command COMMAND run ${bin} TIMEOUT 900 COST 30)
endif()
