# The kernel maps files in blocks of 64 kB, so unused code between used code costs memory. `make layout` lists the code that is used.
# A name that no longer exists is harmless.

# Makes the linker put the code of these groups first in the target. Its map is written to NAME.map, which `make layout` reads.
function(kvs_layout target name)
  set(names ${PROJECT_SOURCE_DIR}/server/combined/layout.txt)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${names})
  set(text "")
  set(rodata "")
  foreach(group ${ARGN})
    file(STRINGS ${names} lines REGEX "^${group} ")
    string(REGEX REPLACE "(^|;)${group} | " ";" words "${lines}")
    set(members ${words})
    list(FILTER members INCLUDE REGEX ":")
    list(FILTER words INCLUDE REGEX "^[^:]+$")
    # GCC appends suffixes to the names of a function's copies.
    list(TRANSFORM words REPLACE ".+" ".text.\\0 .text.\\0.*")
    list(JOIN words "\n" functions)
    string(APPEND text "*(${functions})\n")
    if(group STREQUAL server) # with a profile, the busiest functions have sections of another name
      string(APPEND text "*(.text.hot .text.hot.* .text.startup .text.startup.*)\n")
    endif()
    string(REPLACE .text. .rodata. constants "${functions}")
    string(APPEND rodata "*(${constants})\n")
    foreach(member ${members})
      string(APPEND text "*/${member}(.text*)\n")
      string(APPEND rodata "*/${member}(.rodata*)\n")
    endforeach()
  endforeach()
  set(script ${CMAKE_CURRENT_BINARY_DIR}/${name}.ld)
  file(CONFIGURE OUTPUT ${script} CONTENT "SECTIONS { .text.used : {\n${text}} } INSERT BEFORE .text;
SECTIONS { .rodata.used : {\n${rodata}} .rodata.other_strings : { *(.rodata.*.str1.*) } } INSERT BEFORE .rodata;\n")
  # With link-time optimisation, the linker's command line decides about the sections.
  target_link_options(${target} PRIVATE -ffunction-sections -fdata-sections
    -Wl,-T,${script},--gc-sections,-Map,${CMAKE_CURRENT_BINARY_DIR}/${name}.map)
  set_property(TARGET ${target} APPEND PROPERTY LINK_DEPENDS ${script})
endfunction()

# KVS_PACKED_RELOCATIONS: the linker's option that shrinks the table of relocations, all of which is read at the start.
check_linker_flag(C -Wl,--fatal-warnings,-z,pack-relative-relocs KVS_PACKS_RELOCATIONS)
include(CheckSymbolExists)
check_symbol_exists(DT_RELR elf.h KVS_LOADS_PACKED_RELOCATIONS) # since glibc 2.36
if(KVS_PACKS_RELOCATIONS AND KVS_LOADS_PACKED_RELOCATIONS)
  set(KVS_PACKED_RELOCATIONS -Wl,-z,pack-relative-relocs)
endif()
