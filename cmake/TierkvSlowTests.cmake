# Tells slow tests from quick ones. tests/run runs the quick ones, and builds only the target quick_tests for them.

set(slow_tests_file ${PROJECT_SOURCE_DIR}/tests/lib/slow)
file(STRINGS ${slow_tests_file} slow_tests REGEX "^[^#]")
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${slow_tests_file})
add_custom_target(quick_tests)

# Call it at the end of each folder with tests. Slow are those in tests/lib/slow, and those that need other
# people's programs. They start in the order of that file, so that no long one runs alone at the end.
function(tierkv_tests_mark_slow)
  get_directory_property(tests TESTS)
  foreach(test ${tests})
    get_test_property(${test} LABELS labels)
    list(FIND slow_tests ${test} place)
    if(place GREATER_EQUAL 0)
      math(EXPR cost "10000 - ${place}")
      set_property(TEST ${test} PROPERTY COST ${cost})
    elseif(NOT labels MATCHES unit) # They take longer than most unit tests
      set_property(TEST ${test} PROPERTY COST 1000)
    endif()
    if(place GREATER_EQUAL 0 OR labels MATCHES "bench|browser|clients|install")
      set_property(TEST ${test} APPEND PROPERTY LABELS slow)
      continue()
    endif()
    # A program is named after its test.
    string(REGEX REPLACE "^(unit|static)/|_without_io_uring$" "" program ${test})
    string(REPLACE "/" "_" program ${program})
    foreach(target ${program} ${program}_test)
      if(TARGET ${target})
        add_dependencies(quick_tests ${target})
      endif()
    endforeach()
  endforeach()
endfunction()
