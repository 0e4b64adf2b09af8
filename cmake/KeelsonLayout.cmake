# The kernel maps files in blocks of 64 kB, so unused code between used code costs memory. KVS_LAYOUT_OPTIONS make the linker put
# what running servers use first. `make layout` writes that list. A name that no longer exists is harmless.
set(names ${PROJECT_SOURCE_DIR}/server/combined/layout.txt)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${names})
set(text "")
set(rodata "")
foreach(group both worker server cluster)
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
set(KVS_LAYOUT_SCRIPT ${PROJECT_BINARY_DIR}/layout.ld)
file(CONFIGURE OUTPUT ${KVS_LAYOUT_SCRIPT} CONTENT "SECTIONS { .text.used : {\n${text}} } INSERT BEFORE .text;
SECTIONS { .rodata.used : {\n${rodata}} .rodata.other_strings : { *(.rodata.*.str1.*) } } INSERT BEFORE .rodata;\n")
# With link-time optimisation, the linker's command line decides about the sections.
set(KVS_LAYOUT_OPTIONS -ffunction-sections -fdata-sections -Wl,-T,${KVS_LAYOUT_SCRIPT},--gc-sections)

# KVS_PACKED_RELOCATIONS: the linker's option that shrinks the table of relocations, all of which is read at the start.
check_linker_flag(C -Wl,--fatal-warnings,-z,pack-relative-relocs KVS_PACKS_RELOCATIONS)
include(CheckSymbolExists)
check_symbol_exists(DT_RELR elf.h KVS_LOADS_PACKED_RELOCATIONS) # since glibc 2.36
if(KVS_PACKS_RELOCATIONS AND KVS_LOADS_PACKED_RELOCATIONS)
  set(KVS_PACKED_RELOCATIONS -Wl,-z,pack-relative-relocs)
endif()
