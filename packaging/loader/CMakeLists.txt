# enter.bin, which tools/package adds to each program. It is built without sanitizers or counters in every preset.
if(NOT TARGET combined OR NOT CMAKE_SYSTEM_PROCESSOR MATCHES "^(x86_64|aarch64)$")
  return()
endif()
add_library(enter OBJECT enter.c)
target_include_directories(enter PRIVATE ${PROJECT_SOURCE_DIR}/lib)
set_target_properties(enter PROPERTIES INTERPROCEDURAL_OPTIMIZATION OFF COMPILE_DEFINITIONS _GNU_SOURCE
  COMPILE_OPTIONS "-O1;-ffreestanding;-fno-stack-protector;-fvisibility=hidden;-Wall;-Wextra;-Wconversion")
add_custom_command(OUTPUT enter.bin DEPENDS enter $<TARGET_OBJECTS:enter> enter.ld
  COMMAND ${CMAKE_LINKER} --no-relax -e 0 -T ${CMAKE_CURRENT_SOURCE_DIR}/enter.ld -o enter.elf $<TARGET_OBJECTS:enter>
  COMMAND ${CMAKE_OBJCOPY} -O binary -j .text enter.elf enter.bin)
add_custom_target(enter-code ALL DEPENDS enter.bin)
add_dependencies(combined enter-code)
