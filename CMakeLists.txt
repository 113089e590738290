# Builds the C library with cargo, for CMake projects. To link it, call add_subdirectory or
# FetchContent_MakeAvailable in your project, and then:
#
#   target_link_libraries(main PRIVATE raftcore::raftcore)      # or raftcore::raftcore-static
#
# To build and install the library on its own:
#
#   cmake -B build && cmake --build build && cmake --install build
#
# Settings:
#
#   CARGO_TARGET_DIR       in the environment: where cargo compiles, instead of the build folder
#   RAFTCORE_RUST_TARGET   the target for cross-compiling, from `rustc --print target-list`
#   RAFTCORE_INSTALL       whether `cmake --install` installs raftcore; a subproject defaults to off
cmake_minimum_required(VERSION 4.4)
foreach(_name version repository)
    file(STRINGS Cargo.toml _${_name} REGEX "^${_name} = " LIMIT_COUNT 1)
    string(REGEX REPLACE ".*\"(.*)\"" "\\1" _${_name} "${_${_name}}")
endforeach()
project(raftcore VERSION ${_version} HOMEPAGE_URL "${_repository}" LANGUAGES C)

set(_is_alone OFF)
if(CMAKE_SOURCE_DIR STREQUAL PROJECT_SOURCE_DIR)
    set(_is_alone ON)
endif()
option(RAFTCORE_INSTALL "Install raftcore" ${_is_alone})
set(RAFTCORE_RUST_TARGET "" CACHE STRING "The Rust target triple to build for")
find_program(RAFTCORE_CARGO cargo DOC "Rust's build tool"
    HINTS ENV CARGO_HOME "$ENV{HOME}/.cargo" "$ENV{USERPROFILE}/.cargo" PATH_SUFFIXES bin)
if(NOT RAFTCORE_CARGO)
    message(FATAL_ERROR "raftcore is compiled with Rust, and there is no cargo. Install Rust from "
        "https://rustup.rs; or install raftcore itself, and use find_package(raftcore).")
endif()

# ---- The cargo command

set(_target "${RAFTCORE_RUST_TARGET}")
set(_host "${_target}")
if(NOT _target)
    execute_process(COMMAND "${RAFTCORE_CARGO}" -vV OUTPUT_VARIABLE _host)
    string(REGEX REPLACE ".*host: ([^\r\n]+).*" "\\1" _host "${_host}")
endif()
if(WIN32 AND NOT _target)
    # Rust has MSVC and GNU targets for Windows: choose the one that matches the C compiler.
    if(MSVC)
        string(REPLACE -gnu -msvc _target "${_host}")
    else()
        string(REPLACE -msvc -gnu _target "${_host}")
    endif()
endif()
set(_environment "")
if(_host MATCHES musl)
    # Link the C runtime dynamically on musl. With a static C runtime, cargo would not build the
    # shared library.
    set(_environment "${CMAKE_COMMAND}" -E env
        "RUSTFLAGS=$ENV{RUSTFLAGS} -Ctarget-feature=-crt-static")
endif()
set(_cargo_dir "${PROJECT_BINARY_DIR}/cargo")
if(DEFINED ENV{CARGO_TARGET_DIR})
    get_filename_component(_cargo_dir "$ENV{CARGO_TARGET_DIR}" ABSOLUTE)
endif()
set(_cargo ${_environment} "${RAFTCORE_CARGO}" build --release --locked --package raftcore-ffi
    --package raftcore-log --target-dir "${_cargo_dir}")
set(_built "${_cargo_dir}/release")
if(_target)
    list(APPEND _cargo --target "${_target}")
    set(_built "${_cargo_dir}/${_target}/release")
endif()

# ---- The files, as they are installed

set(_stage "${PROJECT_BINARY_DIR}/installed")
set(_sources "")
set(_files "")

# Copies `source`, a file that cargo built, to `path` in the staging folder for installation. Any
# further arguments are a command to run instead of the copy command.
macro(raftcore_file source path)
    set(_command ${ARGN})
    set(_strip "")
    if(NOT _command)
        set(_command "${CMAKE_COMMAND}" -E copy)
        if(CMAKE_STRIP AND NOT APPLE AND NOT WIN32)
            set(_strip COMMAND "${CMAKE_STRIP}" -S "${_stage}/${path}")
        endif()
    endif()
    add_custom_command(OUTPUT "${_stage}/${path}"
        COMMAND ${_command} "${_built}/${source}" "${_stage}/${path}" ${_strip}
        DEPENDS raftcore-cargo "${_built}/${source}" VERBATIM)
    list(APPEND _sources "${_built}/${source}")
    list(APPEND _files "${_stage}/${path}")
endmacro()

file(MAKE_DIRECTORY "${_stage}/bin" "${_stage}/lib")
raftcore_file(raftcore-log${CMAKE_EXECUTABLE_SUFFIX} bin/raftcore-log${CMAKE_EXECUTABLE_SUFFIX})
if(WIN32)
    raftcore_file(raftcore.dll bin/raftcore.dll)
    if(MSVC)
        raftcore_file(raftcore.dll.lib lib/raftcore.dll.lib)
        raftcore_file(raftcore.lib lib/raftcore.lib)
    else()
        raftcore_file(libraftcore.dll.a lib/libraftcore.dll.a)
        raftcore_file(libraftcore.a lib/libraftcore.a)
    endif()
    set(NEEDS "-lws2_32 -luserenv -lntdll -lbcrypt")
else()
    if(APPLE)
        set(_names libraftcore.${PROJECT_VERSION}.dylib libraftcore.${PROJECT_VERSION_MAJOR}.dylib
            libraftcore.dylib)
        set(LINK_OPTIONS " -Wl,-rpath,\${libdir}")
    else()
        set(_names libraftcore.so.${PROJECT_VERSION} libraftcore.so.${PROJECT_VERSION_MAJOR}
            libraftcore.so)
    endif()
    list(GET _names 0 _shared)
    list(GET _names 1 _soname)
    list(GET _names 2 _plain)
    raftcore_file(${_plain} lib/${_shared})
    file(CREATE_LINK ${_shared} "${_stage}/lib/${_soname}" SYMBOLIC)
    file(CREATE_LINK ${_soname} "${_stage}/lib/${_plain}" SYMBOLIC)
    raftcore_file(libraftcore.a lib/libraftcore.a "${CMAKE_COMMAND}" -E env "LD=${CMAKE_LINKER}"
        "OBJCOPY=${CMAKE_OBJCOPY}" "AR=${CMAKE_AR}" sh "${PROJECT_SOURCE_DIR}/tools/localise")
    set(NEEDS "-lpthread -ldl -lm")
endif()

# Run cargo on every build, because only cargo knows what is out of date.
add_custom_target(raftcore-cargo COMMAND ${_cargo} BYPRODUCTS ${_sources}
    WORKING_DIRECTORY "${PROJECT_SOURCE_DIR}" COMMENT "Building raftcore with cargo"
    USES_TERMINAL VERBATIM)
add_custom_target(raftcore-files ALL DEPENDS ${_files})

# ---- The same imported targets that find_package creates for an installation

set(VERSION ${PROJECT_VERSION})
set(MAJOR ${PROJECT_VERSION_MAJOR})
set(POINTER_SIZE ${CMAKE_SIZEOF_VOID_P})
set(URL "${PROJECT_HOMEPAGE_URL}")
set(PREFIX "\${pcfiledir}/../..")
set(PC_LIBDIR "\${prefix}/lib")
set(INCLUDE ../include)
foreach(_name raftcoreConfig.cmake raftcoreConfigVersion.cmake)
    configure_file(raft-ffi/packaging/${_name}.in "${_stage}/lib/cmake/raftcore/${_name}" @ONLY)
endforeach()
foreach(_name raftcore.pc raftcore-static.pc)
    configure_file(raft-ffi/packaging/${_name}.in "${_stage}/lib/pkgconfig/${_name}" @ONLY)
endforeach()
include("${_stage}/lib/cmake/raftcore/raftcoreConfig.cmake")
foreach(_name raftcore::raftcore raftcore::raftcore-static)
    set_target_properties(${_name} PROPERTIES IMPORTED_GLOBAL TRUE
        INTERFACE_INCLUDE_DIRECTORIES "${PROJECT_SOURCE_DIR}/include")
    add_dependencies(${_name} raftcore-files)
endforeach()

if(RAFTCORE_INSTALL)
    install(DIRECTORY include DESTINATION .)
    install(DIRECTORY "${_stage}/" DESTINATION . USE_SOURCE_PERMISSIONS)
endif()
