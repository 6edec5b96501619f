# The program tierbench, which users install. It links only libtiers of our libraries.

# All of tierbench but its main(): the suite and the tests use parts of it.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS *.c)
list(FILTER sources EXCLUDE REGEX "/tierbench\\.c$")
# The style sheet and the script of --report.
foreach(kind css js)
  set(input ${CMAKE_CURRENT_SOURCE_DIR}/page/page.${kind})
  add_custom_command(OUTPUT page_${kind}.c DEPENDS ${input} ${PROJECT_SOURCE_DIR}/cmake/embed.cmake VERBATIM
                     COMMAND ${CMAKE_COMMAND} -DINPUT=${input} -DNAME=page_${kind} -DOUTPUT=page_${kind}.c
                             -P ${PROJECT_SOURCE_DIR}/cmake/embed.cmake)
  list(APPEND sources ${CMAKE_CURRENT_BINARY_DIR}/page_${kind}.c)
endforeach()
add_library(benchlib STATIC ${sources})
target_include_directories(benchlib PUBLIC ${PROJECT_SOURCE_DIR}/bench)
target_link_libraries(benchlib PUBLIC tierkv_tiers Threads::Threads m PkgConfig::TIERKV_JANSSON
                      PRIVATE ${CMAKE_DL_LIBS} PkgConfig::TIERKV_NGHTTP2
                              PkgConfig::TIERKV_XXHASH PkgConfig::TIERKV_ZSTD
                              PkgConfig::TIERKV_ZLIB PkgConfig::TIERKV_LZMA)
add_executable(tierbench tierbench.c)
target_link_libraries(tierbench PRIVATE benchlib)
# The library of an eviction or placement policy may call the functions of its header.
target_link_options(tierbench PRIVATE "LINKER:--export-dynamic-symbol=tiers_policy_*"
                    "LINKER:--export-dynamic-symbol=tiers_rule_find")
if(TIERKV_JEMALLOC AND TIERKV_JEMALLOC_FOUND)
  target_link_libraries(tierbench PRIVATE PkgConfig::TIERKV_JEMALLOC)
endif()
if(TIERKV_INSTALL)
  install(TARGETS tierbench)
endif()
