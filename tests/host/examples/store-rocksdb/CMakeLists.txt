# Builds examples/host/store-rocksdb with all warnings as errors, and links its program with
# hold.cpp.
cmake_minimum_required(VERSION 4.4)
project(store-rocksdb-test LANGUAGES CXX)

enable_testing()
add_compile_options(-Wall -Wextra -Wpedantic -Wshadow -Werror)
add_subdirectory(../../../../examples/host/store-rocksdb example)
target_sources(store PRIVATE ${CMAKE_CURRENT_SOURCE_DIR}/hold.cpp)
target_link_options(store PRIVATE
    LINKER:--wrap=raftcore_group_open,--wrap=raftcore_output_write,--wrap=raftcore_input_read)
