# What a release offers keeps working. A folder for each release; `gather` makes most of it from the release's
# own programs.
set(releases 0.1.0 0.2.0 0.3.0 0.4.0 0.5.0)

foreach(test data exposure offer workflow)
  add_executable(release_${test}_test ${test}_test.c)
  target_include_directories(release_${test}_test PRIVATE ${PROJECT_SOURCE_DIR}/tests)
  target_compile_definitions(release_${test}_test PRIVATE RELEASES_FOLDER="${CMAKE_CURRENT_SOURCE_DIR}"
                             TIERKVD_PATH="$<TARGET_FILE:tierkvd>" TIERKV_PATH="$<TARGET_FILE:tierkv>")
  target_compile_options(release_${test}_test PRIVATE -Wno-unused-parameter)
  target_link_libraries(release_${test}_test PRIVATE testlib)
  add_dependencies(release_${test}_test tierkvd tierkv)
endforeach()
foreach(test data exposure)
  tierkv_test(release/${test} integration 1 $<TARGET_FILE:release_${test}_test>)
endforeach()
foreach(release ${releases})
  foreach(test offer workflow)
    tierkv_test(release/${test}/${release} integration 1 $<TARGET_FILE:release_${test}_test> ${release})
  endforeach()
endforeach()
target_compile_definitions(release_offer_test PRIVATE BUILD_TREE="${PROJECT_BINARY_DIR}")
add_dependencies(release_offer_test tierbench)

# Only tests/release/upgrade starts it, with the program of a former release.
add_executable(release_upgrade upgrade.c)
target_include_directories(release_upgrade PRIVATE ${PROJECT_SOURCE_DIR}/tests ${PROJECT_SOURCE_DIR}/include)
target_link_libraries(release_upgrade PRIVATE testlib)
add_dependencies(release_upgrade tierkvd)

# Programs written against a release's headers see of this project what an installed copy shows, and they link
# the libraries that others link. Sanitizers know only the libraries' parts.
if(NOT TIERKV_SANITIZE)
  foreach(release ${releases})
    file(GLOB sources CONFIGURE_DEPENDS ${release}/*.c)
    foreach(source ${sources})
      get_filename_component(name ${source} NAME_WE)
      set(program release_${release}_${name})
      add_executable(${program} ${source})
      target_compile_options(${program} PRIVATE -Wall -Wextra -Werror)
      if(name STREQUAL "client")
        target_link_libraries(${program} PRIVATE tierkv::client)
      else()
        target_link_libraries(${program} PRIVATE tierkv::tiers)
      endif()
      tierkv_test(release/${release}/${name} "integration;unsanitized" 1 $<TARGET_FILE:release_program_test>
                  $<TARGET_FILE:${program}>)
    endforeach()
  endforeach()
  add_executable(release_program_test program_test.c)
  target_include_directories(release_program_test PRIVATE ${PROJECT_SOURCE_DIR}/tests)
  target_link_libraries(release_program_test PRIVATE testlib)
  add_dependencies(release_program_test tierkvd)
endif()
