# What any release has stored still opens, and scripts that follow today's manual work. A folder for each release has
# its data and backups; `gather` makes them with the release's own programs.
foreach(test data workflow)
  add_executable(release_${test}_test ${test}_test.c)
  target_include_directories(release_${test}_test PRIVATE ${PROJECT_SOURCE_DIR}/tests)
  target_compile_definitions(release_${test}_test PRIVATE RELEASES_FOLDER="${CMAKE_CURRENT_SOURCE_DIR}")
  target_compile_options(release_${test}_test PRIVATE -Wno-unused-parameter)
  target_link_libraries(release_${test}_test PRIVATE testlib)
  add_dependencies(release_${test}_test tierkvd)
endforeach()

target_link_libraries(release_data_test PRIVATE tierkv_tiers)
tierkv_test(release/data_test integration 1 $<TARGET_FILE:release_data_test>)

target_compile_definitions(release_workflow_test PRIVATE TIERKVD_PATH="$<TARGET_FILE:tierkvd>"
                           TIERKV_PATH="$<TARGET_FILE:tierkv>" TIERBENCH_PATH="$<TARGET_FILE:tierbench>")
add_dependencies(release_workflow_test tierkv tierbench)
foreach(folder manual stored)
  tierkv_test(release/${folder} integration 1 $<TARGET_FILE:release_workflow_test> ${folder})
endforeach()

# Only tests/release/upgrade starts it, with the program of a former release.
add_executable(release_upgrade upgrade.c)
target_include_directories(release_upgrade PRIVATE ${PROJECT_SOURCE_DIR}/tests ${PROJECT_SOURCE_DIR}/include)
target_compile_definitions(release_upgrade PRIVATE TIERKV_PATH="$<TARGET_FILE:tierkv>")
target_compile_options(release_upgrade PRIVATE -Wno-unused-parameter)
target_link_libraries(release_upgrade PRIVATE testlib)
add_dependencies(release_upgrade tierkvd tierkv)
