// A folder for the files of a test.
#pragma once

#include "check.hpp"

#include <filesystem>
#include <random>

/// A new temporary folder, which the destructor removes.
struct temporary {
    const std::filesystem::path path = std::filesystem::temp_directory_path() /
                                       ("raftcore-cpp-" + std::to_string(std::random_device()()));

    temporary() { CHECK(std::filesystem::create_directory(path)); }
    ~temporary() { std::filesystem::remove_all(path); }
    std::string operator/(const char *name) const { return (path / name).string(); }
};
