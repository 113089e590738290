cmake_minimum_required(VERSION 4.4)
project(consumer-cpp LANGUAGES CXX)
find_package(raftcore 0.1 REQUIRED CONFIG)

# The package must select C++23 by itself.
add_executable(shared main.cpp)
add_executable(static main.cpp)
target_link_libraries(shared PRIVATE raftcore::raftcore)
target_link_libraries(static PRIVATE raftcore::raftcore-static)
