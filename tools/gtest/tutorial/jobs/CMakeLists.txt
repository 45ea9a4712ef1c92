cmake_minimum_required(VERSION 4.4)
project(jobs LANGUAGES CXX)
set(CMAKE_CXX_FLAGS "-O1 ${CMAKE_CXX_FLAGS}")  # Unoptimised templates would slow Keelson's libraries too.
find_package(keelson REQUIRED)
find_package(GTest REQUIRED)
find_package(AWSSDK REQUIRED COMPONENTS s3 sqs)
add_executable(jobs_test jobs_test.cc)
target_link_libraries(jobs_test PRIVATE keelson::gtest keelson::cluster GTest::gtest_main ${AWSSDK_LINK_LIBRARIES})
