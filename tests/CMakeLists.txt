# tests/unit/PATH/x_test.c tests PATH/x.c; each is one program. docs/testing.md explains the labels.
# PROCESSORS counts in halves: 2 for a test that computes, 1 for a test that mostly waits.
include_directories(${PROJECT_SOURCE_DIR}/src ${PROJECT_SOURCE_DIR}/include
                    ${PROJECT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/tiers ${CMAKE_CURRENT_SOURCE_DIR})

# For the tests' own code: most of them spend their time in the libraries, and compile four times as fast.
set(test_code_options -O0 -g1)

# Hundreds of programs are linked here, which gold does three times as fast.
include(CheckLinkerFlag)
check_linker_flag(C -fuse-ld=gold TIERKV_HAS_GOLD)
if(TIERKV_HAS_GOLD)
  add_link_options(-fuse-ld=gold)
endif()

# For tests that measure memory: gcc and clang tell of their sanitizers in different ways.
if(TIERKV_SANITIZE)
  add_compile_definitions(TESTS_SANITIZED)
endif()

# Tests and stand-ins implement interfaces of which they need few parameters.
add_compile_options(-Wno-unused-parameter)

file(GLOB lib_sources CONFIGURE_DEPENDS lib/*.c)
if(lib_sources)
  add_library(testlib STATIC ${lib_sources})
  # The cluster harness starts it; a text, since the library comes before the program.
  target_compile_definitions(testlib PRIVATE TIERKVD_PATH="${PROJECT_BINARY_DIR}/src/tierkvd")
  target_include_directories(testlib PUBLIC ${PROJECT_SOURCE_DIR}/src)
  target_link_libraries(testlib PUBLIC tierkv_client PkgConfig::TIERKV_CMOCKA PkgConfig::TIERKV_CURL
                        PkgConfig::TIERKV_JANSSON PkgConfig::TIERKV_NGHTTP2 PkgConfig::TIERKV_OPENSSL Threads::Threads resolv)
else()
  add_library(testlib INTERFACE)
  target_link_libraries(testlib INTERFACE PkgConfig::TIERKV_CMOCKA PkgConfig::TIERKV_CURL
                        PkgConfig::TIERKV_JANSSON)
endif()

# It takes the place of the C library's file operations, so that only those link it who ask for it.
file(GLOB fault_sources CONFIGURE_DEPENDS lib/faults/*.c)
add_library(faultlib STATIC ${fault_sources})

# The libraries that the tests of each folder link.
set(libs_tiers tierkv_tiers m PkgConfig::TIERKV_LMDB PkgConfig::TIERKV_XXHASH PkgConfig::TIERKV_ZSTD
               PkgConfig::TIERKV_URING)
set(libs_command tierkv_command tierkv_tiers)
set(libs_state tierkv_state tierkv_command tierkv_tiers)
set(libs_naming tierkv_naming)
set(libs_grants tierkv_grants)
set(libs_security tierkv_security)
set(libs_access_trace tierkv_access_trace tierkv_tiers)
set(libs_log tierkv_log)
set(libs_history tierkv_history)
set(libs_replica tierkv_replica)
set(libs_raft ${libs_replica})
set(libs_peer ${libs_replica})
set(libs_watch tierkv_watch tierkv_tiers)
set(libs_dns tierkv_dns)
# A fake stands in for the replica: its symbols are found before the library's.
set(libs_http tierkv_api tierkv_server tierkv_replica)
set(libs_formats tierkv_formats)
set(libs_json tierkv_json)
set(libs_checks tierkv_checks)
set(libs_monitor tierkv_monitor)
set(libs_kv tierkv_kv)
set(libs_api ${libs_http})
# Its tests talk to small servers on libh2o.
set(libs_client tierkv_client PkgConfig::TIERKV_H2O PkgConfig::TIERKV_JANSSON)
set(libs_bench benchlib PkgConfig::TIERKV_ZSTD PkgConfig::TIERKV_ZLIB PkgConfig::TIERKV_LZMA)
# State transfer's end is seen with the engine.
set(libs_node tierkv_node tierkv_replica ${libs_tiers})
set(libs_common tierkv_common)
set(libs_base tierkv_base)
set(libs_backup tierkv_backup)
set(libs_storage tierkv_storage)
set(libs_faults faultlib PkgConfig::TIERKV_LMDB)

# Several drivers of Raft over a simulated network and the log's disk in memory. Its objects are named before
# the libraries, so that they take the place of the real disk.
add_library(simulation_of_drivers OBJECT unit/raft/simulation.c sim/sim_network.c lib/log_disk/log_disk.c)
target_link_libraries(simulation_of_drivers PUBLIC testlib ${libs_raft})
target_link_options(simulation_of_drivers INTERFACE LINKER:--wrap=state_cluster_id)

# The same holds for the fake replica behind the tests of the server.
add_library(server_fixture OBJECT unit/http/fake_replica.c unit/http/raw_client.c)
target_link_libraries(server_fixture PUBLIC testlib ${libs_http})

# For each program; against those that hang. The longest take a minute of processor time, of which a busy
# machine gives them a tenth.
set(time_max_s 1800)

set(environment "")
if(TIERKV_SANITIZE MATCHES thread)
  # ThreadSanitizer leaves too little address space for a map of the default size. What it is to overlook is the
  # libraries' own.
  list(APPEND environment "TIERKV_WARM_MAP_BYTES=8GiB"
       "TSAN_OPTIONS=suppressions=${CMAKE_CURRENT_SOURCE_DIR}/tsan.supp:allocator_may_return_null=1")
endif()

set(TIERKV_TRACES "" CACHE PATH "Folder of recorded traces and their reference.tsv, for tests; or empty")
set(traces_folder "${TIERKV_TRACES}")
if(traces_folder)
  get_filename_component(traces_folder "${traces_folder}" ABSOLUTE BASE_DIR "${PROJECT_SOURCE_DIR}")
endif()

# Modules whose code several threads run.
set(concurrent_modules access_trace api base dns http log naming peer raft replica security tiers)
# Tests among theirs that run one thread, at length.
set(single_threaded_tests log_log_test tiers_cold_scan_test tiers_hot_table_test
                          tiers_mover_copies_test tiers_mover_gather_test tiers_mover_mover_test
                          tiers_profiler_cache_model_test tiers_profiler_profiler_test tiers_scan_test
                          tiers_warm_scrub_test)
add_custom_target(concurrent_tests)

# These run a second time as in a container, where the kernel refuses io_uring.
set(tests_without_io_uring
    base_uring_model base_uring cold_cold cold_delay cold_reader_damage cold_reader_race cold_reader cold_scan
    cold_write crash_points delay engine faults log_disk mover_cold mover_compact mover_demote reader_reader)
add_executable(without_io_uring launch/without_io_uring.c)
target_link_libraries(without_io_uring PRIVATE testlib)

file(GLOB_RECURSE unit_sources CONFIGURE_DEPENDS unit/*_test.c)
foreach(source ${unit_sources})
  get_filename_component(name ${source} NAME_WE)
  get_filename_component(folder ${source} DIRECTORY)
  file(RELATIVE_PATH folder ${CMAKE_CURRENT_SOURCE_DIR}/unit ${folder})
  string(REGEX REPLACE "/.*" "" module ${folder})
  string(REPLACE "/" "_" program ${folder}_${name})
  # They calculate, at length, and have little to do with memory.
  if(TIERKV_SANITIZE AND program MATCHES "(profiler_(cache_model|profiler)|simulate_simulator)_test$")
    continue()
  endif()
  add_executable(${program} ${source})
  file(STRINGS ${source} stubs REGEX "include \"unit/client/(stub|story)")
  if(stubs)
    target_sources(${program} PRIVATE unit/client/stub.c)
    target_link_libraries(${program} PRIVATE PkgConfig::TIERKV_H2O)
  endif()
  if(module STREQUAL "cli") # The command line is no library
    string(REGEX REPLACE "_test$" ".c" tested ${name})
    target_sources(${program} PRIVATE ${PROJECT_SOURCE_DIR}/src/${folder}/${tested})
  endif()
  if(module STREQUAL "history")
    target_sources(${program} PRIVATE unit/history/story.c)
  endif()
  if(module MATCHES "^(api|http)$")
    target_link_libraries(${program} PRIVATE server_fixture)
  endif()
  if(program STREQUAL "kv_call_test")
    target_link_options(${program} PRIVATE LINKER:--wrap=account_reserve
                        LINKER:--wrap=arena_take,--wrap=arena_take_zeros,--wrap=arena_copy,--wrap=arena_reserve)
  endif()
  if(name STREQUAL "answer_fields_test")
    # It sees libh2o's connections, as src/http/h2o/answer_fields.c does.
    target_include_directories(${program} PRIVATE ${PROJECT_SOURCE_DIR}/src/http/h2o/internal)
    target_link_libraries(${program} PRIVATE PkgConfig::TIERKV_NGHTTP2)
  endif()
  file(STRINGS ${source} faults REGEX "include \"lib/faults/|include \"crash_scenario")
  if(faults)
    target_link_libraries(${program} PRIVATE faultlib)
  endif()
  file(STRINGS ${source} log_disk REGEX "include \"lib/log_disk/")
  if(log_disk)
    target_sources(${program} PRIVATE lib/log_disk/log_disk.c)
  endif()
  file(STRINGS ${source} simulated REGEX "include \"unit/raft/simulation.h")
  if(simulated)
    target_link_libraries(${program} PRIVATE simulation_of_drivers)
  endif()
  file(STRINGS ${source} starts_tierbench REGEX "TIERBENCH_PATH")
  if(starts_tierbench)
    target_compile_definitions(${program} PRIVATE
                               TIERBENCH_PATH="$<TARGET_FILE:tierbench>")
    add_dependencies(${program} tierbench)
  endif()
  if(name STREQUAL "simulator_test")
    target_compile_definitions(${program} PRIVATE TRACES_FOLDER="${traces_folder}")
  endif()
  target_link_libraries(${program} PRIVATE testlib ${libs_${module}} Threads::Threads)
  target_compile_options(${program} PRIVATE ${test_code_options})
  add_test(NAME unit/${folder}/${name} COMMAND ${program})
  set_tests_properties(unit/${folder}/${name} PROPERTIES LABELS unit TIMEOUT ${time_max_s} PROCESSORS 2
                       ENVIRONMENT "${environment}")
  # Under a sanitizer every ninth point, others in each run. The release build tries them all.
  if(TIERKV_SANITIZE AND name MATCHES "^(crash_points|faults|takeover)_test$")
    set_property(TEST unit/${folder}/${name} APPEND PROPERTY ENVIRONMENT TIERKV_POINTS_STRIDE=9)
  endif()
  # Those on faults and simulations run on one thread.
  if(module IN_LIST concurrent_modules AND NOT faults AND NOT simulated AND NOT program IN_LIST single_threaded_tests
     AND NOT folder MATCHES "^tiers/policy$" AND NOT program MATCHES "^base_(config|utf8|nearest|memory)")
    set_property(TEST unit/${folder}/${name} APPEND PROPERTY LABELS concurrent)
    add_dependencies(concurrent_tests ${program})
  endif()
  string(REGEX REPLACE "^tiers_|_test$" "" subject ${program})
  # A sanitizer sees those that use the fallback directly. The others reach it through them.
  if(subject IN_LIST tests_without_io_uring
     AND (NOT TIERKV_SANITIZE OR subject MATCHES "^(base_uring|cold_reader|cold_write|log_disk)$"))
    set(second unit/${folder}/${name}_without_io_uring)
    add_test(NAME ${second} COMMAND without_io_uring $<TARGET_FILE:${program}>)
    get_test_property(unit/${folder}/${name} LABELS labels)
    set_tests_properties(${second} PROPERTIES LABELS "${labels}" TIMEOUT ${time_max_s} PROCESSORS 2
                         ENVIRONMENT "${environment}")
  endif()
endforeach()
add_dependencies(concurrent_tests without_io_uring)

# Integration tests start real tierkvd processes; the programs' paths come in by definition.
file(GLOB integration_sources CONFIGURE_DEPENDS integration/*_test.c)
if(TARGET tierkvd)
# The server with defects that tests must find; never installed.
get_target_property(tierkvd_libraries tierkvd LINK_LIBRARIES)
add_executable(tierkvd_broken ${PROJECT_SOURCE_DIR}/src/main.c broken/defects.c)
target_link_libraries(tierkvd_broken PRIVATE ${tierkvd_libraries})
target_link_options(tierkvd_broken PRIVATE LINKER:--wrap=driver_read_witnessed,--wrap=driver_submit
                    LINKER:--wrap=requests_find,--wrap=command_view_next,--wrap=watcher_add)
foreach(source ${integration_sources})
  get_filename_component(name ${source} NAME_WE)
  # A sanitizer needs many times the memory that the test allows a node.
  if(name MATCHES "^memory(_mix)?_test$" AND TIERKV_SANITIZE)
    continue()
  endif()
  add_executable(integration_${name} ${source})
  target_link_libraries(integration_${name} PRIVATE testlib tierkv_client)
  if(name MATCHES "(rights|valid_requests)_test$") # They compare their requests with the tables of the APIs
    target_link_libraries(integration_${name} PRIVATE ${libs_api})
  endif()
  if(name STREQUAL "removed_test") # It runs a node's joiner, to hold it at one step
    target_link_libraries(integration_${name} PRIVATE ${libs_node})
  endif()
  if(name STREQUAL "valid_requests_test")
    file(GLOB generators CONFIGURE_DEPENDS integration/valid_requests/*.c)
    target_sources(integration_${name} PRIVATE ${generators})
    target_compile_options(integration_${name} PRIVATE -Wno-missing-field-initializers) # In its tables
  endif()
  target_compile_options(integration_${name} PRIVATE ${test_code_options})
  target_compile_definitions(integration_${name} PRIVATE TIERKVD_PATH="$<TARGET_FILE:tierkvd>"
                             TIERKV_PATH="$<TARGET_FILE:tierkv>"
                             COMPLETION_PATH="${PROJECT_SOURCE_DIR}/deploy/completion/tierkv"
                             TIERBENCH_PATH="$<TARGET_FILE:tierbench>"
                             BROKEN_PATH="$<TARGET_FILE:tierkvd_broken>")
  add_dependencies(integration_${name} tierkvd tierkvd_broken tierkv tierbench)
  add_test(NAME integration/${name} COMMAND integration_${name})
  set_tests_properties(integration/${name} PROPERTIES LABELS integration TIMEOUT ${time_max_s}
                       ENVIRONMENT "${environment}")
  # They keep their nodes under load.
  if(name MATCHES "^(backup.*|crash|full_disk|history|hosts|memory.*|peers_tls|tiers|vanish|versions|watch)_test$")
    set_property(TEST integration/${name} PROPERTY PROCESSORS 2)
  endif()
  if(name MATCHES "crash")
    set_property(TEST integration/${name} APPEND PROPERTY LABELS crash)
  elseif(name MATCHES "^(api|buffers|cluster|patch|tiers|vanish)_")
    set_property(TEST integration/${name} APPEND PROPERTY LABELS concurrent)
    add_dependencies(concurrent_tests integration_${name})
  endif()
endforeach()
endif()

# The program behind tests/chaos.
if(TARGET tierkvd)
  file(GLOB disturbance_sources CONFIGURE_DEPENDS disturbance/*.c)
  add_executable(chaos ${disturbance_sources})
  target_link_libraries(chaos PRIVATE testlib tierkv_backup PkgConfig::TIERKV_XXHASH)
  target_compile_options(chaos PRIVATE ${test_code_options})
  add_dependencies(chaos tierkvd)
  add_test(NAME chaos COMMAND chaos 2)
  set_tests_properties(chaos PROPERTIES LABELS chaos TIMEOUT ${time_max_s} SKIP_RETURN_CODE 77
                       ENVIRONMENT "${environment}")
endif()

# The simulation: real nodes over simulated clocks, disks and networks. Its objects are named before the
# libraries, so that they take the place of libuv, of the wire and of the log's disk.
file(GLOB sim_sources CONFIGURE_DEPENDS sim/sim_*.c)
list(FILTER sim_sources EXCLUDE REGEX "sim_(main|test)\\.c$")
add_library(simulation_of_nodes OBJECT ${sim_sources} lib/log_disk/log_disk.c
            ${PROJECT_SOURCE_DIR}/src/api/consul/txn_plan.c)
target_link_libraries(simulation_of_nodes PUBLIC testlib faultlib tierkv_node tierkv_kv tierkv_watch tierkv_replica
                      tierkv_state tierkv_command ${libs_tiers} tierkv_base)
target_link_options(simulation_of_nodes INTERFACE
                    LINKER:--wrap=driver_init,--wrap=driver_read_witnessed,--wrap=driver_submit
                    LINKER:--wrap=state_apply_entry,--wrap=state_apply_empty
                    LINKER:--wrap=command_view_next,--wrap=requests_find,--wrap=store_look,--wrap=store_delete
                    LINKER:--wrap=cluster_version_check,--wrap=warm_resident,--wrap=reader_pool_submit
                    LINKER:--wrap=history_feed_take,--wrap=history_feed_status
                    LINKER:--wrap=kv_next,--wrap=kv_txn_guard_read,--wrap=rebase_begin
                    LINKER:--wrap=pthread_create,--wrap=pthread_join
                    LINKER:--wrap=pthread_cond_wait,--wrap=pthread_cond_timedwait
                    LINKER:--wrap=nanosleep,--wrap=log_write
                    LINKER:--wrap=log_open,--wrap=log_close,--wrap=log_trim)
# Records are charged by the size of their blocks. With glibc that depends on earlier stories of the process.
if(TIERKV_JEMALLOC AND TIERKV_JEMALLOC_FOUND)
  target_link_libraries(simulation_of_nodes PUBLIC PkgConfig::TIERKV_JEMALLOC)
endif()
add_executable(sim sim/sim_main.c)
target_link_libraries(sim PRIVATE simulation_of_nodes)
# Sanitizers take their time; so many seeds reach everything that is counted.
if(TIERKV_SANITIZE)
  add_test(NAME sim/stories COMMAND sim --seeds 40)
else()
  add_test(NAME sim/stories COMMAND sim --seeds 100 --covers)
  add_test(NAME sim/few_stories COMMAND sim --seeds 25 --first 101)
  add_executable(sim_test sim/sim_test.c)
  target_link_libraries(sim_test PRIVATE simulation_of_nodes)
  add_test(NAME sim/sim_test COMMAND sim_test)
  set_tests_properties(sim/few_stories sim/sim_test PROPERTIES LABELS unit TIMEOUT ${time_max_s} PROCESSORS 2)
endif()
set_tests_properties(sim/stories PROPERTIES LABELS unit TIMEOUT ${time_max_s} PROCESSORS 4 ENVIRONMENT "${environment}")

add_test(NAME static/include_rules COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/include_rules)
add_test(NAME static/include_rules_self_test
         COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/include_rules --self-test)
add_test(NAME static/documents COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/documents)
set_tests_properties(static/include_rules static/include_rules_self_test static/documents
                     PROPERTIES LABELS static TIMEOUT ${time_max_s})

# docs/settings.md is made from the table of settings.
add_executable(settings_page pages/settings_page.c)
target_link_libraries(settings_page PRIVATE tierkv_base)
add_test(NAME static/settings_page
         COMMAND settings_page --check ${PROJECT_SOURCE_DIR}/docs/settings.md)
set_tests_properties(static/settings_page PROPERTIES LABELS static TIMEOUT ${time_max_s})

# What a stranger does with the libraries that this build installs.
if(NOT TIERKV_SANITIZE)
  add_test(NAME install/libraries COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/install_test ${PROJECT_BINARY_DIR})
  set_tests_properties(install/libraries PROPERTIES LABELS install TIMEOUT 1200 PROCESSORS 3)
endif()

# Real clients of etcd and Consul, in their short form.
if(TARGET tierkvd AND NOT TIERKV_SANITIZE)
  file(GLOB stories CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR}/clients clients/*/story*)
  foreach(story ${stories})
    get_filename_component(name ${story} DIRECTORY)
    add_test(NAME clients/${name}
             COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/clients/run --short --server $<TARGET_FILE:tierkvd> ${name})
    set_tests_properties(clients/${name} PROPERTIES LABELS clients TIMEOUT ${time_max_s})
  endforeach()
endif()

# docs/configuration.md and its examples, with a real nginx; docs/openapi.json.
if(TARGET tierkvd AND NOT TIERKV_SANITIZE)
  add_test(NAME clients/guide
           COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/guide/run $<TARGET_FILE:tierkv> $<TARGET_FILE:tierkvd>)
  add_test(NAME clients/openapi COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/openapi/run $<TARGET_FILE:tierkvd>)
  set_tests_properties(clients/guide clients/openapi PROPERTIES LABELS clients TIMEOUT ${time_max_s})
endif()

# The console and the page of `tierbench --report`, in Chromium.
if(TARGET tierkvd AND NOT TIERKV_SANITIZE)
  add_test(NAME browser/report
           COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/browser/run $<TARGET_FILE:tierbench> $<TARGET_FILE:tierkvd>)
  set_tests_properties(browser/report PROPERTIES LABELS browser TIMEOUT ${time_max_s})
  foreach(part keys ops)
    add_test(NAME browser/console_${part}
             COMMAND ${CMAKE_CURRENT_SOURCE_DIR}/browser/run --console ${part} $<TARGET_FILE:tierkvd>)
    set_tests_properties(browser/console_${part} PROPERTIES LABELS browser TIMEOUT ${time_max_s})
  endforeach()
endif()

if(TIERKV_FUZZ)
  add_custom_target(fuzzers)
  file(GLOB fuzz_sources CONFIGURE_DEPENDS fuzz/*_fuzz.c)
  foreach(source ${fuzz_sources})
    get_filename_component(name ${source} NAME_WE)
    add_executable(${name} ${source})
    target_compile_options(${name} PRIVATE -fsanitize=fuzzer)
    target_link_options(${name} PRIVATE -fsanitize=fuzzer)
    target_link_libraries(${name} PRIVATE tierkv_formats tierkv_api tierkv_server tierkv_dns tierkv_replica tierkv_state tierkv_command tierkv_tiers
                          tierkv_base)
    add_dependencies(fuzzers ${name})
  endforeach()
  target_link_libraries(trace_fuzz PRIVATE benchlib)
  target_link_options(front_fuzz PRIVATE LINKER:--wrap=loop_view_renew)
  # It sees the states of libh2o's streams, as src/front/buffers.c does.
  target_include_directories(front_fuzz PRIVATE ${PROJECT_SOURCE_DIR}/src/http/h2o/internal)
endif()

add_subdirectory(unit/bench/tierbench/plugin)
add_dependencies(quick_tests sim without_io_uring)
tierkv_tests_mark_slow()
