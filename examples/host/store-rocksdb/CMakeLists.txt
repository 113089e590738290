cmake_minimum_required(VERSION 4.4)
project(store-rocksdb LANGUAGES CXX)

find_package(raftcore 0.1.5 REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(rocksdb REQUIRED IMPORTED_TARGET rocksdb) # in Debian: librocksdb-dev

add_library(state_machine STATIC store.cpp)
target_compile_features(state_machine PUBLIC cxx_std_23)
target_link_libraries(state_machine PUBLIC raftcore::raftcore PkgConfig::rocksdb)

add_executable(store main.cpp)
target_link_libraries(store PRIVATE state_machine)

enable_testing()
add_executable(store_test store_test.cpp)
target_link_libraries(store_test PRIVATE state_machine)
add_test(NAME store_test COMMAND store_test)
