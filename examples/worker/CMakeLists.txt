cmake_minimum_required(VERSION 3.25)
project(worker CXX)

find_package(mainstay 0.2 REQUIRED COMPONENTS elector)
add_executable(worker main.cc)
target_link_libraries(worker PRIVATE mainstay::elector)
