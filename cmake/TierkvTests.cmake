# Registers tests, and decides which levels of tests/run have them: quick, gate and all.
# A test has the label of each such level. The target LEVEL_tests builds what those tests need.

# Reads tests/levels: `listed_tests` has the names in order, and each has its `level_of_NAME` and `marks_of_NAME`.
set(file ${PROJECT_SOURCE_DIR}/tests/levels)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${file})
file(STRINGS ${file} lines REGEX "^[^#]")
set(listed_tests "")
foreach(line IN LISTS lines)
  if(NOT line MATCHES "^(quick|gate|all) +([^ ]+)(( +(timed|sanitized|as_quick))*)$")
    message(FATAL_ERROR "tests/levels: '${line}' is not of the form quick|gate|all NAME [timed] [sanitized] [as_quick]")
  endif()
  set(name ${CMAKE_MATCH_2})
  if(name IN_LIST listed_tests)
    message(FATAL_ERROR "tests/levels: '${name}' has two lines")
  endif()
  list(APPEND listed_tests ${name})
  set(level_of_${name} ${CMAKE_MATCH_1})
  separate_arguments(marks_of_${name} UNIX_COMMAND "${CMAKE_MATCH_3}")
endforeach()

foreach(level quick gate all)
  add_custom_target(${level}_tests)
endforeach()

set(test_environment "")
if(TIERKV_SANITIZE MATCHES thread)
  # ThreadSanitizer leaves too little address space for a map of the default size. What it is to overlook is the
  # libraries' own.
  set(test_environment TIERKV_WARM_MAP_BYTES=8GiB
      TSAN_OPTIONS=suppressions=${PROJECT_SOURCE_DIR}/tests/lib/sanitizer/tsan.supp:allocator_may_return_null=1)
endif()

# A cross build has the unit tests alone, and runs them under QEMU. Those of code that maps memory or files run twice.
set(emulator ${PROJECT_SOURCE_DIR}/tests/system/arm64/emulated)
set(large_page_tests "^unit/(log/|tiers/(cold|heat|hot|recover|uring|warm)/|tiers/engine/engine_test)")
if(CMAKE_CROSSCOMPILING)
  set(file ${PROJECT_SOURCE_DIR}/tests/system/arm64/left_out)
  file(STRINGS ${file} left_out_tests REGEX "^[^#]")
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${file})
endif()

# Sets `levels` to those that run a test in this build.
function(tierkv_test_levels name labels)
  if(level_of_${name} STREQUAL "all")
    set(levels all)
  elseif(level_of_${name} STREQUAL "gate" AND NOT as_quick IN_LIST marks_of_${name})
    set(levels gate all)
  else()
    set(levels quick gate all)
  endif()
  if(CMAKE_CROSSCOMPILING)
    # QEMU has no io_uring, so each test runs without it anyway.
    if(quick IN_LIST levels AND name MATCHES "^unit/" AND NOT name MATCHES "_without_io_uring$"
       AND NOT name IN_LIST left_out_tests)
      set(levels all)
    else()
      set(levels "")
    endif()
  elseif(TIERKV_FUZZ)
    set(levels "")
    if(fuzz IN_LIST labels)
      set(levels all)
    endif()
  elseif(TIERKV_SANITIZE MATCHES thread)
    set(levels "")
    if(concurrent IN_LIST labels)
      set(levels all)
    endif()
  elseif(TIERKV_SANITIZE)
    if(NOT labels MATCHES "unit|integration")
      set(levels "")
    elseif(NOT quick IN_LIST levels AND NOT sanitized IN_LIST marks_of_${name})
      set(levels all)
    endif()
  elseif(quick IN_LIST levels AND labels MATCHES "unit|integration" AND NOT labels MATCHES "unsanitized")
    list(REMOVE_ITEM levels gate) # It runs them under AddressSanitizer
  endif()
  if(as_quick IN_LIST marks_of_${name})
    list(REMOVE_ITEM levels quick)
  endif()
  return(PROPAGATE levels)
endfunction()

# A name must lead to the test's files. A system test may need packages that the quick level does not install, so
# it is never quick by default.
function(tierkv_test_name_check name)
  string(REGEX MATCH "^system/[^/]+|^.+/|^.+" folder ${name})
  if(NOT IS_DIRECTORY ${PROJECT_SOURCE_DIR}/tests/${folder})
    message(SEND_ERROR "The test '${name}' must be named by its path: there is no folder tests/${folder}")
  elseif(name MATCHES "^system/" AND NOT name IN_LIST listed_tests)
    message(SEND_ERROR "tests/levels: the system test '${name}' needs a line")
  endif()
endfunction()

# tierkv_test(NAME LABELS PROCESSORS COMMAND...)
# NAME is the test's path below tests/, with a part at its end where one file or folder has several tests.
# PROCESSORS counts in halves: 2 for a test that computes, 1 for a test that mostly waits. The command names our
# programs by $<TARGET_FILE:...>. A test with the label unsanitized exists only in builds without a sanitizer.
# One with partly_unsanitized skips cases under a sanitizer, so the gate runs it in the release build too.
function(tierkv_test name labels processors)
  if(TIERKV_SANITIZE AND unsanitized IN_LIST labels)
    return()
  endif()
  tierkv_test_name_check(${name})
  tierkv_test_levels(${name} "${labels}")
  string(REGEX MATCHALL "TARGET_FILE:[^>]+" programs "${ARGN}")
  list(TRANSFORM programs REPLACE "TARGET_FILE:" "")
  foreach(level ${levels})
    if(programs)
      add_dependencies(${level}_tests ${programs})
    endif()
  endforeach()

  # The longest start first, so that none runs alone at the end.
  list(FIND listed_tests ${name} place)
  if(place GREATER_EQUAL 0)
    math(EXPR cost "10000 - ${place}")
  elseif(unit IN_LIST labels)
    set(cost 0)
  else()
    set(cost 1000)
  endif()
  list(APPEND labels ${levels})
  if(NOT quick IN_LIST levels)
    list(APPEND labels slow)
  endif()
  if(timed IN_LIST marks_of_${name})
    list(APPEND labels timed)
  endif()

  set_property(GLOBAL APPEND PROPERTY tierkv_tests ${name})
  if(NOT CMAKE_CROSSCOMPILING)
    tierkv_test_add(${name} ${ARGN})
    return()
  endif()
  tierkv_test_add(${name} ${emulator} 4096 ${ARGN})
  if(name MATCHES "${large_page_tests}" AND NOT ${name}_large_pages IN_LIST left_out_tests)
    tierkv_test_add(${name}_large_pages ${emulator} 65536 ${ARGN})
    set_property(TEST ${name}_large_pages PROPERTY SKIP_RETURN_CODE 77)
  endif()
endfunction()

# tierkv_test_add(NAME COMMAND...): the end of tierkv_test, whose `labels`, `processors` and `cost` it reads.
function(tierkv_test_add name)
  add_test(NAME ${name} COMMAND ${PROJECT_SOURCE_DIR}/tests/lib/launch/measured ${name} ${ARGN} COMMAND_EXPAND_LISTS)
  # The timeout is against tests that hang: the longest take minutes of processor time, on a busy machine.
  set_tests_properties(${name} PROPERTIES LABELS "${labels}" PROCESSORS ${processors} COST ${cost} TIMEOUT 1800
                       ENVIRONMENT "${test_environment}")
endfunction()

# A typo in tests/levels would silently change a test's level. Only a build without a sanitizer knows all names.
function(tierkv_test_levels_check)
  get_property(known GLOBAL PROPERTY tierkv_tests)
  foreach(name IN LISTS listed_tests)
    if(NOT name IN_LIST known)
      message(SEND_ERROR "tests/levels: there is no test '${name}'")
    endif()
  endforeach()
endfunction()
if(TIERKV_TESTS AND NOT TIERKV_SANITIZE)
  cmake_language(DEFER CALL tierkv_test_levels_check)
endif()
