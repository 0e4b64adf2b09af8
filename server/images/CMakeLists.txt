# Container images that every node of a local cluster starts with (client/keelson).
if(TARGET kube-dns AND NOT KVS_FUZZ)
  set(pause ${CMAKE_CURRENT_BINARY_DIR}/pause)
  set(images ${CMAKE_BINARY_DIR}/share/keelson/images.tar)
  # Alone in its image, so without libraries or sanitizers.
  add_custom_command(
    OUTPUT ${pause}
    COMMAND ${CMAKE_C_COMPILER} -std=c11 -D_GNU_SOURCE -Os -static -s -o ${pause} ${CMAKE_CURRENT_SOURCE_DIR}/pause.c
    DEPENDS pause.c)
  add_custom_command(
    OUTPUT ${images}
    COMMAND ${CMAKE_COMMAND} -E make_directory ${CMAKE_BINARY_DIR}/share/keelson
    COMMAND ${CMAKE_COMMAND} -E env SYSROOT=${CMAKE_SYSROOT} ${PROJECT_SOURCE_DIR}/tools/program-images ${images}
            keelson/pause:1=${pause} keelson/kube-dns:1=$<TARGET_FILE:kube-dns>
    DEPENDS ${pause} kube-dns ${PROJECT_SOURCE_DIR}/tools/program-images ${PROJECT_SOURCE_DIR}/tools/oci_archive.py
            ${PROJECT_SOURCE_DIR}/tools/elf.py)
  add_custom_target(images ALL DEPENDS ${images})
  set_property(GLOBAL APPEND PROPERTY KVS_PROGRAMS images)
  install(FILES ${images} DESTINATION ${CMAKE_INSTALL_DATADIR}/keelson)
endif()
