# Container images that every node of a local cluster starts with (server/local-node).
if(TARGET kube-dns AND NOT KVS_FUZZ)
  set(pause ${CMAKE_CURRENT_BINARY_DIR}/pause)
  set(images ${CMAKE_BINARY_DIR}/share/keelson/images.tar)
  # Alone in its image, so without libraries or sanitizers. At the entry, the stack is not aligned for vector registers.
  if(CMAKE_SYSTEM_PROCESSOR MATCHES "^(x86_64|aarch64)$")
    set(bare -nostdlib -ffreestanding -fno-stack-protector -mgeneral-regs-only -Wl,--entry=main)
  endif()
  add_custom_command(
    OUTPUT ${pause}
    COMMAND ${CMAKE_C_COMPILER} -std=c11 -D_GNU_SOURCE -O2 -static -s ${bare} -I${PROJECT_SOURCE_DIR}/lib -o ${pause}
            ${CMAKE_CURRENT_SOURCE_DIR}/pause.c
    DEPENDS pause.c ${PROJECT_SOURCE_DIR}/lib/base/system_call.h)
  # No other process shares the libraries of an image, so they are linked in, and only the parts that it uses.
  add_executable(image-dns $<TARGET_OBJECTS:kube-dns>)
  target_link_libraries(image-dns PRIVATE kvs_kube_dns_driver kvs_server_shared kvs_server_files kvs_flags)
  set_target_properties(image-dns PROPERTIES OUTPUT_NAME kube-dns RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR}
    LINKER_LANGUAGE C KVS_STATIC_LIBRARIES "OPENSSL;NGHTTP2;UV;YAML;XXHASH")
  if(KVS_HARDEN)
    target_link_options(image-dns PRIVATE ${KVS_PACKED_RELOCATIONS})
    kvs_layout(image-dns kube-dns dns)
  endif()
  if(KVS_HARDEN AND YYJSON_SOURCE AND KVS_ARCHIVES MATCHES "libssl.*libnghttp2.*libuv.*libyaml.*libxxhash")
    # The static C library makes the linker warn that lookups may load its plugins. The image has no plugins, and names none.
    execute_process(COMMAND ${CMAKE_C_COMPILER} --sysroot=${CMAKE_SYSROOT}/ -print-file-name=libc.a
      OUTPUT_VARIABLE libc OUTPUT_STRIP_TRAILING_WHITESPACE)
    add_custom_command(OUTPUT libc.a COMMAND ${CMAKE_OBJCOPY} --remove-section=.gnu.warning.* ${libc} libc.a
      DEPENDS ${libc} VERBATIM)
    target_sources(image-dns PRIVATE libc.a)
    # Our modules also name shared libraries that kube-dns does not call. tools/program-images fails if one is needed after all.
    target_link_options(image-dns PRIVATE -static-pie -L${CMAKE_CURRENT_BINARY_DIR} -Wl,-Bdynamic,--as-needed)
    set_target_properties(image-dns PROPERTIES LINK_SEARCH_END_STATIC ON)
    set_property(TARGET image-dns APPEND PROPERTY LINK_DEPENDS ${CMAKE_CURRENT_BINARY_DIR}/libc.a)
  endif()
  set_property(TARGET image-dns APPEND PROPERTY LINK_DEPENDS ${KVS_ARCHIVE_STAMP})
  add_custom_command(
    OUTPUT ${images}
    COMMAND ${CMAKE_COMMAND} -E make_directory ${CMAKE_BINARY_DIR}/share/keelson
    COMMAND ${CMAKE_COMMAND} -E env SYSROOT=${CMAKE_SYSROOT} ${PROJECT_SOURCE_DIR}/tools/program-images ${images}
            keelson/pause:1=${pause} keelson/kube-dns:1=$<TARGET_FILE:image-dns>
    DEPENDS ${pause} image-dns ${PROJECT_SOURCE_DIR}/tools/program-images ${PROJECT_SOURCE_DIR}/tools/oci_archive.py
            ${PROJECT_SOURCE_DIR}/tools/elf.py)
  add_custom_target(images ALL DEPENDS ${images})
  set_property(GLOBAL APPEND PROPERTY KVS_PROGRAMS images)
  install(FILES ${images} DESTINATION ${CMAKE_INSTALL_DATADIR}/keelson)
endif()
