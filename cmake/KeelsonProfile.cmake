# Profile-guided builds, with GCC. docs/internals/packaging.md describes them.
option(KVS_TRAINING "Programs write a profile to counts/ in the build directory when they exit" OFF)
set(KVS_PROFILE "" CACHE FILEPATH "An archive from test/training/run, which guides the optimiser")
if(NOT KVS_TRAINING AND NOT KVS_PROFILE)
  return()
endif()
if(NOT CMAKE_C_COMPILER_ID STREQUAL "GNU")
  message(FATAL_ERROR "a profile-guided build needs GCC")
endif()

# GCC identifies a static function by the path of its source, which ccache would rewrite. ccache also does not find these profiles.
unset(CMAKE_C_COMPILER_LAUNCHER)
# The counts of a file are named after its object, without the build directory.
add_compile_options(-fprofile-prefix-path=${PROJECT_BINARY_DIR})
if(KVS_TRAINING)
  # Atomic counters would make the programs several times slower. -fprofile-correction makes up for lost counts.
  add_compile_options(-fprofile-generate=${PROJECT_BINARY_DIR}/counts -fprofile-update=single)
  add_link_options(-fprofile-generate)
  return()
endif()

# With the checksum in the folder's name, another profile changes every command, and so rebuilds everything.
file(SHA256 ${KVS_PROFILE} sum)
set(counts ${PROJECT_BINARY_DIR}/counts/${sum})
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${KVS_PROFILE})
file(REMOVE_RECURSE ${PROJECT_BINARY_DIR}/counts)
file(ARCHIVE_EXTRACT INPUT ${KVS_PROFILE} DESTINATION ${counts})
# Code that the training did not reach is optimised as usual, not for size. A profile of other sources is an error.
set(use -fprofile-use=${counts} -fprofile-correction -fprofile-partial-training --param=hot-bb-count-ws-permille=999)
add_compile_options(${use} -Wno-missing-profile -Werror=coverage-mismatch)
add_link_options(${use})
