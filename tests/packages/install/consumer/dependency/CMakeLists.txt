# A project in C may have a part in C++, such as a test framework, without enabling C++ itself.
project(dependency LANGUAGES CXX)
