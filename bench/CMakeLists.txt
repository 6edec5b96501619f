# The programs of both folders are built side by side, as bench/NAME in the build tree.
set(CMAKE_RUNTIME_OUTPUT_DIRECTORY ${CMAKE_CURRENT_BINARY_DIR})
add_subdirectory(tierbench tierbench_objects) # The program has the name of its folder
add_subdirectory(suite)
