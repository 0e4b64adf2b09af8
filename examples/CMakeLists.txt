# Against the installed package: cmake -S examples -B build/examples -DCMAKE_PREFIX_PATH=PREFIX
# In the source tree they are built by test/install, the same way.
cmake_minimum_required(VERSION 3.16)
if(NOT CMAKE_SOURCE_DIR STREQUAL CMAKE_CURRENT_SOURCE_DIR)
  return()
endif()
project(kvstore-examples LANGUAGES C)
set(CMAKE_C_STANDARD 11)
find_package(kvstore 0.1 REQUIRED)

add_executable(embedded embedded.c)
add_executable(watcher watcher.c)
add_executable(election election.c)
foreach(name embedded watcher election)
  target_link_libraries(${name} PRIVATE kvstore::kvstore)
endforeach()

add_executable(embedded-static embedded.c)
target_link_libraries(embedded-static PRIVATE kvstore::static)
