cmake_minimum_required(VERSION 4.4)
project(consumer LANGUAGES C)
set(WANTED 0.1 CACHE STRING "the version of raftcore that is asked for")
find_package(raftcore ${WANTED} REQUIRED CONFIG)

add_executable(shared main.c)
target_link_libraries(shared PRIVATE raftcore::raftcore)

add_executable(static main.c)
target_link_libraries(static PRIVATE raftcore::raftcore-static)

if(HAS_CPP_PART)
    add_subdirectory(dependency)
endif()
