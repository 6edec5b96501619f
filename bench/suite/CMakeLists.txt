# The programs of our own benchmarks. None is installed.

# The baseline programs, and `fill`, which writes the same data to TierKV or etcd.
add_executable(bare baselines/bare.c)
target_link_libraries(bare PRIVATE PkgConfig::TIERKV_H2O PkgConfig::TIERKV_OPENSSL Threads::Threads)
add_executable(fill baselines/fill.c)
target_link_libraries(fill PRIVATE PkgConfig::TIERKV_CURL)
add_executable(lmdb_alone baselines/lmdb_alone.c compare/assignments.c)
target_link_libraries(lmdb_alone PRIVATE benchlib PkgConfig::TIERKV_LMDB)
add_executable(plain_copy baselines/plain_copy.c baselines/loopback.c)
target_link_libraries(plain_copy PRIVATE benchlib)
add_executable(bare_quorum baselines/bare_quorum.c baselines/loopback.c)
target_link_libraries(bare_quorum PRIVATE benchlib)
add_executable(redis_commands baselines/redis_commands.c compare/documents.c)
target_link_libraries(redis_commands PRIVATE benchlib)

# The load generators that the benchmark scripts run.
add_executable(write_load compare/write_load.c compare/writes.c compare/corpus.c compare/documents.c
               compare/tls_transport.c)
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
add_executable(tiers_load ${tiers_load_sources} compare/assignments.c compare/documents.c)
target_link_libraries(tiers_load PRIVATE benchlib)

# The model of a hard disk.
add_executable(hard_disk disk/hard_disk.c)
target_include_directories(hard_disk PRIVATE ${PROJECT_SOURCE_DIR}/bench)
if(TIERKV_TESTS)
  target_compile_definitions(chaoslib PRIVATE HARD_DISK_PATH="$<TARGET_FILE:hard_disk>")
  target_include_directories(chaoslib PRIVATE ${PROJECT_SOURCE_DIR}/bench)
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
                    COMMAND ${CMAKE_COMMAND} -E rm -f ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/rocksdb_alone)
endif()

# The benchmarks of single modules. Only they use private headers.
foreach(program hot_bench cold_bench sampling_bench)
  add_executable(${program} modules/${program}.c)
  target_include_directories(${program} PRIVATE ${PROJECT_SOURCE_DIR}/tiers ${PROJECT_SOURCE_DIR}/src)
  target_link_libraries(${program} PRIVATE benchlib)
endforeach()

foreach(module log history)
  add_executable(${module}_bench modules/${module}_bench.c)
  target_include_directories(${module}_bench PRIVATE ${PROJECT_SOURCE_DIR}/src)
  target_link_libraries(${module}_bench PRIVATE benchlib tierkv_${module})
endforeach()

if(TIERKV_JEMALLOC AND TIERKV_JEMALLOC_FOUND)
  foreach(program tiers_load write_load hot_bench sampling_bench)
    target_link_libraries(${program} PRIVATE PkgConfig::TIERKV_JEMALLOC)
  endforeach()
endif()

# The gate runs no benchmark, but each must build.
if(NOT TIERKV_SANITIZE)
  get_directory_property(programs BUILDSYSTEM_TARGETS)
  add_dependencies(gate_tests ${programs})
endif()
