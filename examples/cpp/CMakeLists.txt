cmake_minimum_required(VERSION 4.4)
project(framework CXX)

find_package(nlohmann_json 3 REQUIRED)
find_package(PkgConfig REQUIRED)
pkg_check_modules(nats REQUIRED IMPORTED_TARGET libnats)

add_executable(framework framework.cpp)
target_compile_features(framework PRIVATE cxx_std_23)
target_compile_options(framework PRIVATE -Wall -Wextra)
target_link_libraries(framework PRIVATE PkgConfig::nats nlohmann_json::nlohmann_json)
