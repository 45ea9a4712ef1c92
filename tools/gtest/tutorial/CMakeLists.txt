cmake_minimum_required(VERSION 4.4)
project(election LANGUAGES CXX)

# Seeds take twice as long without optimisation. These flags keep assert() on.
if(NOT CMAKE_BUILD_TYPE)
  set(CMAKE_BUILD_TYPE Release)
  set(CMAKE_CXX_FLAGS_RELEASE "-O1 -g1")
endif()

if(KEELSON_URL)
  set(KEELSON_COMMIT main CACHE STRING "The commit, tag or branch of Keelson")
  include(FetchContent)
  FetchContent_Declare(keelson GIT_REPOSITORY ${KEELSON_URL} GIT_TAG ${KEELSON_COMMIT})
  FetchContent_MakeAvailable(keelson)
else()
  find_package(keelson REQUIRED)
endif()
find_package(GTest REQUIRED)
include(GoogleTest)
enable_testing()

add_executable(election_test election_test.cc)
target_link_libraries(election_test PRIVATE keelson::gtest GTest::gtest_main)
gtest_discover_tests(election_test)

add_executable(election main.cc)
target_link_libraries(election PRIVATE keelson::net)

option(CLUSTER "Test a cluster of Keelson's own nodes too, which needs all of their libraries")
if(CLUSTER)
  add_executable(cluster_test calls_test.cc claim_test.cc cluster_test.cc fixed_counter_test.cc lease_test.cc
                 lock_test.cc model_test.cc outbox_test.cc replacement_test.cc route_test.cc service_test.cc)
  target_link_libraries(cluster_test PRIVATE keelson::gtest keelson::cluster GTest::gtest_main)
  gtest_discover_tests(cluster_test)

  # This one has a bug on purpose.
  add_executable(counter_test counter_test.cc)
  target_link_libraries(counter_test PRIVATE keelson::gtest keelson::cluster GTest::gtest_main)
endif()
