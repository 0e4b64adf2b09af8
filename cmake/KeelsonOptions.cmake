# Compiler settings shared by every target of ours; generated code is built without them.
option(KVS_ASAN "AddressSanitizer and UndefinedBehaviorSanitizer" OFF)
option(KVS_UBSAN_MESSAGES "With KVS_ASAN: say what is undefined, besides where" OFF)
option(KVS_TSAN "ThreadSanitizer" OFF)
option(KVS_VALGRIND "To be run under valgrind: a smaller address space" OFF)
option(KVS_FUZZ "libFuzzer targets (clang)" OFF)
option(KVS_COVERAGE "Programs count the lines that they run, for tools/coverage (clang)" OFF)
option(KVS_STEPS "Programs count their basic blocks, for test/growth" OFF)
option(KVS_QUICK "The shortest build: no warnings, and little optimisation of yyjson" OFF)
option(KVS_LIBRARY_ONLY "Only libkvstore: no programs, no tests, and none of their packages" OFF)
option(KVS_WERROR "Warnings are errors" OFF)
option(KVS_HARDEN "Stack protection, control flow protection, zeroed variables, fortify, RELRO" OFF)

# A project that includes ours often names no build type, and CMake then does not optimise.
if(NOT PROJECT_IS_TOP_LEVEL AND NOT CMAKE_BUILD_TYPE AND NOT CMAKE_CONFIGURATION_TYPES AND NOT CMAKE_C_FLAGS MATCHES "(^| )-O")
  add_compile_options(-O2)
endif()

add_library(kvs_options INTERFACE)
target_compile_definitions(kvs_options INTERFACE _GNU_SOURCE $<$<CONFIG:Debug>:KVS_DEBUG>)
if(KVS_QUICK)
  target_compile_options(kvs_options INTERFACE -w -fno-common)
else()
  target_compile_options(kvs_options INTERFACE
    -Wall -Wextra -Wshadow -Wconversion -Wstrict-prototypes -Wmissing-prototypes -Wvla -Wundef
    -Wformat=2 -Wimplicit-fallthrough -Wswitch-enum -fno-common)
endif()
target_include_directories(kvs_options INTERFACE ${PROJECT_SOURCE_DIR}/lib ${PROJECT_SOURCE_DIR}/lib/include)
if(KVS_WERROR)
  target_compile_options(kvs_options INTERFACE -Werror)
endif()
if(KVS_HARDEN) # also for generated code, and for other projects' parsers
  include(CheckCCompilerFlag)
  set(KVS_HARDENING -fstack-protector-strong)
  # Two of these are for one architecture each, and the last needs GCC 12. docs/internals/confinement.md has their cost.
  foreach(flag -fstack-clash-protection -fcf-protection=full -mbranch-protection=standard -ftrivial-auto-var-init=zero)
    string(MAKE_C_IDENTIFIER KVS_HAS${flag} has_flag)
    check_c_compiler_flag("-Werror ${flag}" ${has_flag})
    if(${has_flag})
      list(APPEND KVS_HARDENING ${flag})
    endif()
  endforeach()
  # The C library warns about a level that it or the compiler lacks.
  set(CMAKE_REQUIRED_FLAGS "-O2 -Werror -U_FORTIFY_SOURCE -D_FORTIFY_SOURCE=3")
  check_c_source_compiles("#include <string.h>\nint main(void) { return 0; }" KVS_HAS_FORTIFY_3)
  unset(CMAKE_REQUIRED_FLAGS)
  set(fortify_level $<IF:$<BOOL:${KVS_HAS_FORTIFY_3}>,3,2>)
  set(optimised $<NOT:$<CONFIG:Debug>>)
  list(APPEND KVS_HARDENING $<${optimised}:-U_FORTIFY_SOURCE> $<${optimised}:-D_FORTIFY_SOURCE=${fortify_level}>)
  add_compile_options(${KVS_HARDENING})
  add_link_options(-Wl,-z,relro,-z,now)
endif()

macro(kvs_link_into_programs name)
  add_library(kvs_${name} OBJECT ${PROJECT_SOURCE_DIR}/test/harness/${name}.c)
  target_compile_definitions(kvs_${name} PRIVATE _GNU_SOURCE)
  link_libraries($<BUILD_INTERFACE:$<$<STREQUAL:$<TARGET_PROPERTY:TYPE>,EXECUTABLE>:$<TARGET_OBJECTS:kvs_${name}>>>)
endmacro()

# Visibility and sanitizers apply to generated code, too: they change the binary as a whole.
add_compile_options(-fvisibility=hidden -fno-omit-frame-pointer)
if(KVS_ASAN)
  kvs_link_into_programs(asan_options)
  # The tables behind UBSan's messages are half of each program, and the leak check reads them at every exit.
  set(on_error $<IF:$<BOOL:${KVS_UBSAN_MESSAGES}>,-fno-sanitize-recover=all,-fsanitize-undefined-trap-on-error>)
  # GCC's `undefined` leaves out the conversion of a floating-point number that does not fit its integer type.
  add_compile_options(-fsanitize=address,undefined,float-cast-overflow ${on_error})
  add_link_options(-fsanitize=address,undefined,float-cast-overflow ${on_error})
  # Each process of a test would otherwise have to relocate the addresses in the sanitizers' tables.
  string(APPEND CMAKE_EXE_LINKER_FLAGS " -no-pie")
endif()
if(KVS_TSAN)
  kvs_link_into_programs(tsan_close)
  kvs_link_into_programs(tsan_signals)
  add_compile_options(-fsanitize=thread)
  add_link_options(-fsanitize=thread)
endif()
if(KVS_FUZZ AND NOT KVS_COVERAGE)
  # An empty view may have no address, and clang reports even adding 0 to that, which C2y allows. Real overflows of pointers
  # are the address sanitizer's.
  add_compile_options(-fsanitize=fuzzer-no-link,address,undefined -fno-sanitize=pointer-overflow -fno-sanitize-recover=undefined)
  add_link_options(-fsanitize=address,undefined)
endif()
if(KVS_STEPS)
  add_library(kvs_steps STATIC ${PROJECT_SOURCE_DIR}/test/growth/steps.c)
  target_compile_options(kvs_steps PRIVATE -O2)
  add_compile_options(-fsanitize-coverage=trace-pc)
  link_libraries(kvs_steps)
  add_link_options(-Wl,--wrap=memmem,--wrap=memchr,--wrap=memmove,--wrap=memcpy,--wrap=strlen)
endif()
if(KVS_COVERAGE)
  # The counters are in a file that all processes of a program map, so a process that a test kills loses none.
  add_compile_options(-fprofile-instr-generate=${PROJECT_BINARY_DIR}/profiles/%m%c.profraw -fcoverage-mapping
    "SHELL:-mllvm -runtime-counter-relocation")
  add_link_options(-fprofile-instr-generate)
endif()

# For the hundreds of test programs. lld takes less than half the time, but cannot read the objects of GCC's LTO.
find_program(LLD ld.lld)
if(LLD AND NOT CMAKE_INTERPROCEDURAL_OPTIMIZATION AND NOT CMAKE_CROSSCOMPILING)
  set(KVS_QUICK_LINKER -fuse-ld=lld)
endif()

# A build directory keeps its first choice: if ccache were taken up when it is installed, every command would change and run again.
# In depend mode, a file that is not in the cache is preprocessed once instead of twice.
if(NOT DEFINED CACHE{CCACHE})
  find_program(CCACHE ccache)
endif()
if(CCACHE)
  set(CMAKE_C_COMPILER_LAUNCHER env CCACHE_DEPEND=1 ${CCACHE})
endif()
