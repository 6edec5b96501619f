# Programs of the benchmark suite. They link libtiers or nothing of ours.

# All of tierbench but its main(): the other programs and the tests use parts of it.
file(GLOB_RECURSE sources CONFIGURE_DEPENDS tierbench/*.c)
list(FILTER sources EXCLUDE REGEX "/tierbench\\.c$")
# The style sheet and the script of --report.
foreach(kind css js)
  set(input ${CMAKE_CURRENT_SOURCE_DIR}/tierbench/page/page.${kind})
  add_custom_command(OUTPUT page_${kind}.c DEPENDS ${input} ${PROJECT_SOURCE_DIR}/cmake/embed.cmake VERBATIM
                     COMMAND ${CMAKE_COMMAND} -DINPUT=${input} -DNAME=page_${kind} -DOUTPUT=page_${kind}.c
                             -P ${PROJECT_SOURCE_DIR}/cmake/embed.cmake)
  list(APPEND sources ${CMAKE_CURRENT_BINARY_DIR}/page_${kind}.c)
endforeach()
add_library(benchlib STATIC ${sources})
target_include_directories(benchlib PUBLIC ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(benchlib PUBLIC tierkv_tiers Threads::Threads m PkgConfig::TIERKV_JANSSON
                      PRIVATE ${CMAKE_DL_LIBS} PkgConfig::TIERKV_NGHTTP2
                              PkgConfig::TIERKV_XXHASH PkgConfig::TIERKV_ZSTD
                              PkgConfig::TIERKV_ZLIB PkgConfig::TIERKV_LZMA)
add_executable(tierbench tierbench/tierbench.c)
target_link_libraries(tierbench PRIVATE benchlib)
# The library of an eviction or placement policy may call the functions of its header.
target_link_options(tierbench PRIVATE "LINKER:--export-dynamic-symbol=tiers_policy_*"
                    "LINKER:--export-dynamic-symbol=tiers_rule_find")
if(TIERKV_INSTALL)
  install(TARGETS tierbench)
endif()

# The baseline programs, and `fill`, which writes the same data to TierKV or etcd.
add_executable(bare baselines/bare.c)
target_link_libraries(bare PRIVATE PkgConfig::TIERKV_H2O PkgConfig::TIERKV_OPENSSL Threads::Threads)
add_executable(fill baselines/fill.c)
target_link_libraries(fill PRIVATE PkgConfig::TIERKV_CURL)
add_executable(lmdb_alone baselines/lmdb_alone.c)
target_link_libraries(lmdb_alone PRIVATE benchlib PkgConfig::TIERKV_LMDB)
add_executable(plain_copy baselines/plain_copy.c baselines/loopback.c)
target_link_libraries(plain_copy PRIVATE benchlib)
add_executable(bare_quorum baselines/bare_quorum.c baselines/loopback.c)
target_link_libraries(bare_quorum PRIVATE benchlib)
add_executable(redis_commands baselines/redis_commands.c compare/documents.c)
target_link_libraries(redis_commands PRIVATE benchlib)

# The load generators that the benchmark scripts run.
add_executable(write_load compare/write_load.c compare/writes.c compare/documents.c compare/tls_transport.c)
target_link_libraries(write_load PRIVATE benchlib PkgConfig::TIERKV_OPENSSL)
add_executable(watch_load compare/watch_load.c compare/writes.c)
target_link_libraries(watch_load PRIVATE benchlib)
add_executable(folder_load compare/folder_load.c compare/folder_data.c compare/folder_watch.c compare/crowd_connections.c
                           compare/writes.c compare/documents.c compare/tls_transport.c)
target_link_libraries(folder_load PRIVATE benchlib PkgConfig::TIERKV_OPENSSL)
add_executable(tenants_load compare/tenants_load.c compare/crowd_connections.c compare/writes.c compare/tls_transport.c)
target_link_libraries(tenants_load PRIVATE benchlib PkgConfig::TIERKV_OPENSSL)
add_executable(large_load compare/large_load.c compare/small_keys.c)
target_link_libraries(large_load PRIVATE benchlib PkgConfig::TIERKV_CURL)
file(GLOB tiers_load_sources CONFIGURE_DEPENDS compare/tiers_load/*.c)
add_executable(tiers_load ${tiers_load_sources} compare/documents.c)
target_link_libraries(tiers_load PRIVATE benchlib)

# The model of a hard disk.
add_executable(hard_disk disk/hard_disk.c)
target_include_directories(hard_disk PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
if(TIERKV_TESTS)
  target_compile_definitions(chaoslib PRIVATE HARD_DISK_PATH="$<TARGET_FILE:hard_disk>")
  target_include_directories(chaoslib PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
  add_dependencies(chaos hard_disk)
endif()

# If RocksDB is missing, the target does not build the program but removes an old one, so that
# bench/tiers can name the target anyway.
if(TIERKV_ROCKSDB)
  find_path(TIERKV_ROCKSDB_INCLUDE rocksdb/c.h)
  find_library(TIERKV_ROCKSDB_LIBRARY rocksdb)
endif()
if(TIERKV_ROCKSDB AND EXISTS "${TIERKV_ROCKSDB_INCLUDE}/rocksdb/c.h" AND TIERKV_ROCKSDB_LIBRARY)
  add_executable(rocksdb_alone baselines/rocksdb_alone.c compare/documents.c compare/small_keys.c)
  target_include_directories(rocksdb_alone SYSTEM PRIVATE ${TIERKV_ROCKSDB_INCLUDE})
  target_link_libraries(rocksdb_alone PRIVATE benchlib ${TIERKV_ROCKSDB_LIBRARY})
else()
  add_custom_target(rocksdb_alone
                    COMMAND ${CMAKE_COMMAND} -E rm -f ${CMAKE_CURRENT_BINARY_DIR}/rocksdb_alone)
endif()

# These microbenchmarks use private headers of libtiers. Their sources are in tests/, because programs in
# this folder use only public headers.
foreach(program hot_bench cold_bench sampling_bench)
  add_executable(${program} ${PROJECT_SOURCE_DIR}/tests/unit/microbench/${program}.c)
  target_include_directories(${program} PRIVATE ${PROJECT_SOURCE_DIR}/tiers ${PROJECT_SOURCE_DIR}/src)
  target_link_libraries(${program} PRIVATE benchlib)
endforeach()

foreach(module log history)
  add_executable(${module}_bench ${PROJECT_SOURCE_DIR}/tests/unit/microbench/${module}_bench.c)
  target_include_directories(${module}_bench PRIVATE ${PROJECT_SOURCE_DIR}/src)
  target_link_libraries(${module}_bench PRIVATE benchlib tierkv_${module})
endforeach()

if(TIERKV_JEMALLOC AND TIERKV_JEMALLOC_FOUND)
  foreach(program tierbench tiers_load write_load hot_bench sampling_bench)
    target_link_libraries(${program} PRIVATE PkgConfig::TIERKV_JEMALLOC)
  endforeach()
endif()

# The gate runs no benchmark, but each must build.
if(NOT TIERKV_SANITIZE)
  get_directory_property(programs BUILDSYSTEM_TARGETS)
  add_dependencies(gate_tests ${programs})
endif()
