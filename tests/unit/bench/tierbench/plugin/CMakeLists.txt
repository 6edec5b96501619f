# Libraries of policies for the tests of this folder. Like a user's, they have no sanitizer.
set(variants broken unexported undefined)
foreach(variant ${variants})
  string(TOUPPER ${variant} switch)
  add_library(policy_${variant} MODULE broken_policy.c)
  set_target_properties(policy_${variant} PROPERTIES PREFIX "" OUTPUT_NAME ${variant})
  target_compile_definitions(policy_${variant} PRIVATE ${switch})
  target_compile_options(policy_${variant} PRIVATE -O0 -fno-sanitize=all)
endforeach()
list(TRANSFORM variants PREPEND policy_)

foreach(name example guard plugin rule variant watch)
  set(program bench_tierbench_plugin_${name}_test)
  target_compile_definitions(${program} PRIVATE POLICIES_FOLDER="${CMAKE_CURRENT_BINARY_DIR}"
                             SOURCE_FOLDER="${PROJECT_SOURCE_DIR}" TIERBENCH_PATH="$<TARGET_FILE:tierbench>")
  add_dependencies(${program} tierbench ${variants})
endforeach()
