# tests/unit/PATH/x_test.c tests PATH/x.c; each is one program. docs/internals/testing.md explains the labels.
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
add_library(testlib STATIC ${lib_sources})
# It makes every value of the tests.
set_source_files_properties(lib/random.c PROPERTIES COMPILE_OPTIONS -O2)
# The cluster harness starts it; a text, since the library comes before the program.
target_compile_definitions(testlib PRIVATE TIERKVD_PATH="${PROJECT_BINARY_DIR}/src/tierkvd")
target_include_directories(testlib PUBLIC ${PROJECT_SOURCE_DIR}/src)
target_link_libraries(testlib PUBLIC tierkv_client PkgConfig::TIERKV_CMOCKA PkgConfig::TIERKV_CURL
                      PkgConfig::TIERKV_JANSSON PkgConfig::TIERKV_NGHTTP2 PkgConfig::TIERKV_OPENSSL PkgConfig::TIERKV_ZSTD
                      Threads::Threads resolv)

# It takes the place of the C library's file operations, so that only those link it who ask for it.
file(GLOB fault_sources CONFIGURE_DEPENDS lib/faults/*.c)
add_library(faultlib STATIC ${fault_sources})

# The libraries that the tests of each folder link.
set(libs_tiers tierkv_tiers m PkgConfig::TIERKV_LMDB PkgConfig::TIERKV_XXHASH PkgConfig::TIERKV_ZSTD
               PkgConfig::TIERKV_URING)
set(libs_base tierkv_base)
set(libs_document tierkv_schema)
set(libs_runtime tierkv_access_trace tierkv_tiers)
set(libs_state tierkv_state tierkv_backup tierkv_damage)
set(libs_security tierkv_security)
set(libs_log tierkv_log)
set(libs_history tierkv_replica)
set(libs_cluster tierkv_replica)
set(libs_core tierkv_checks tierkv_monitor tierkv_storage)
# A fake stands in for the replica: its symbols are found before the library's.
set(libs_front tierkv_api tierkv_server tierkv_dns tierkv_replica)
set(libs_api ${libs_front})
# State transfer's end is seen with the engine.
set(libs_node tierkv_node tierkv_replica ${libs_tiers})
# Its tests talk to small servers on libh2o.
set(libs_client tierkv_client tierkv_overlays PkgConfig::TIERKV_H2O PkgConfig::TIERKV_JANSSON)
set(libs_bench benchlib PkgConfig::TIERKV_ZSTD PkgConfig::TIERKV_ZLIB PkgConfig::TIERKV_LZMA)
set(libs_faults faultlib PkgConfig::TIERKV_LMDB)

# Several drivers of Raft over a simulated network and the log's disk in memory. Its objects are named before
# the libraries, so that they take the place of the real disk.
add_library(simulation_of_drivers OBJECT unit/cluster/raft/simulation.c sim/sim_network.c lib/log_disk/log_disk.c)
target_link_libraries(simulation_of_drivers PUBLIC testlib ${libs_cluster})

# The same holds for the fake replica behind the tests of the server.
add_library(server_fixture OBJECT unit/front/fake_replica.c unit/front/raw_client.c)
target_link_libraries(server_fixture PUBLIC testlib ${libs_front})

# What the tests of one module share.
add_library(client_stub OBJECT unit/client/library/stub.c)
target_link_libraries(client_stub PUBLIC testlib ${libs_client})
add_library(history_stories OBJECT unit/history/story.c unit/history/keeper.c)
target_link_libraries(history_stories PUBLIC testlib ${libs_cluster})
add_library(old_formats OBJECT unit/tiers/old_formats.c)
target_link_libraries(old_formats PUBLIC ${libs_tiers})
target_link_options(old_formats INTERFACE LINKER:--wrap=warm_column_builder_begin,--wrap=warm_column_builder_add
                    LINKER:--wrap=warm_column_builder_fill,--wrap=warm_column_builder_write,--wrap=warm_frame_strip
                    LINKER:--wrap=warm_format_put,--wrap=warm_convert_due,--wrap=cold_append_packing)

set(TIERKV_TRACES "" CACHE PATH "Folder of recorded traces and their reference.tsv, for tests; or empty")
set(traces_folder "${TIERKV_TRACES}")
if(traces_folder)
  get_filename_component(traces_folder "${traces_folder}" ABSOLUTE BASE_DIR "${PROJECT_SOURCE_DIR}")
endif()

# Modules whose code several threads run.
set(concurrent_folders "^(api|base|cluster/(peer|raft|replica)|front|log|runtime|security|state/catalog|tiers)(/|$)")
# Tests among theirs that run one thread, at length.
set(single_threaded_tests log_log_test tiers_cold_scan_test tiers_hot_table_test
                          tiers_mover_cold_copies_test tiers_mover_mover_test
                          tiers_profiler_cache_model_test tiers_profiler_profiler_test tiers_engine_scan_test
                          tiers_warm_lmdb_scrub_test)

# These run a second time as in a container, where the kernel refuses io_uring.
set(tests_without_io_uring
    uring_uring_model uring_uring cold_cold cold_delay cold_reader_damage cold_reader_race cold_reader cold_scan
    cold_write crash_points delay engine_engine faults log_disk mover_cold mover_compact mover_demote reader_reader)
add_executable(without_io_uring lib/launch/without_io_uring.c)
target_link_libraries(without_io_uring PRIVATE testlib)

# These crash or fail at one point after the other. Each has a sample, which tries every n-th point.
# A sanitizer sees only the sample.
set(stride_crash_points_test 9)
set(stride_faults_test 9)
set(stride_takeover_test 9)
set(stride_state_switch_test 4)

file(GLOB_RECURSE unit_sources CONFIGURE_DEPENDS unit/*_test.c)
foreach(source ${unit_sources})
  get_filename_component(name ${source} NAME_WE)
  get_filename_component(folder ${source} DIRECTORY)
  file(RELATIVE_PATH folder ${CMAKE_CURRENT_SOURCE_DIR}/unit ${folder})
  string(REGEX REPLACE "/.*" "" layer ${folder})
  string(REPLACE "/" "_" program ${folder}_${name})
  add_executable(${program} ${source})
  file(STRINGS ${source} stubs REGEX "include \"unit/client/library/(stub|story)")
  if(stubs)
    target_link_libraries(${program} PRIVATE client_stub)
  endif()
  if(folder MATCHES "^client/cli" AND NOT folder MATCHES "/overlays$") # The command line is no library
    string(REGEX REPLACE "_test$" ".c" tested ${name})
    target_sources(${program} PRIVATE ${PROJECT_SOURCE_DIR}/src/${folder}/${tested}
                                      ${PROJECT_SOURCE_DIR}/src/client/cli/output_filter.c)
  endif()
  if(layer STREQUAL "history")
    target_link_libraries(${program} PRIVATE history_stories)
  endif()
  if(layer MATCHES "^(api|front)$" AND NOT folder STREQUAL "front/dns")
    target_link_libraries(${program} PRIVATE server_fixture)
  endif()
  file(STRINGS ${source} faults REGEX "include \"lib/faults/|include \"(unit/tiers/)?crash_scenario")
  if(faults)
    target_link_libraries(${program} PRIVATE faultlib)
  endif()
  file(STRINGS ${source} writes_old_formats REGEX "include \"(unit/tiers/)?(old_formats|crash_scenario|crash_damage)")
  if(writes_old_formats)
    target_link_libraries(${program} PRIVATE old_formats)
  endif()
  file(STRINGS ${source} log_disk REGEX "include \"lib/log_disk/")
  if(log_disk)
    target_sources(${program} PRIVATE lib/log_disk/log_disk.c)
  endif()
  file(STRINGS ${source} simulated REGEX "include \"unit/cluster/raft/simulation.h")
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
  target_link_libraries(${program} PRIVATE testlib ${libs_${layer}} Threads::Threads)
  target_compile_options(${program} PRIVATE ${test_code_options})
  # Copying the libraries' debug information is up to half of the time of a link.
  target_link_options(${program} PRIVATE $<$<NOT:$<CONFIG:Debug>>:LINKER:-S>)
  set(labels unit)
  # They calculate, at length, and have little to do with memory.
  if(program MATCHES "(profiler_(cache_model|profiler)|simulate_simulator)_test$")
    list(APPEND labels unsanitized)
  endif()
  file(STRINGS ${source} skips REGEX "TESTS_SANITIZED")
  if(skips)
    list(APPEND labels partly_unsanitized)
  endif()
  # Those on faults and simulations run on one thread.
  if(folder MATCHES "${concurrent_folders}" AND NOT faults AND NOT simulated AND NOT program IN_LIST single_threaded_tests
     AND NOT folder MATCHES "^(tiers/policy|runtime/settings)$"
     AND NOT program MATCHES "^(base_(base64|duration|utf8|nearest)|runtime_memory)")
    list(APPEND labels concurrent)
  endif()
  set(test unit/${folder}/${name})
  set(command $<TARGET_FILE:${program}>)
  if(DEFINED stride_${name})
    tierkv_test(${test}_sample "${labels}" 2 env TIERKV_POINTS_STRIDE=${stride_${name}} ${command})
    list(APPEND labels unsanitized)
  endif()
  tierkv_test(${test} "${labels}" 2 ${command})
  string(REGEX REPLACE "^tiers_|_test$" "" subject ${program})
  if(subject IN_LIST tests_without_io_uring)
    # A sanitizer sees those that use the fallback directly. The others reach it through them.
    if(NOT subject MATCHES "^(uring_uring|cold_reader|cold_write|log_disk)$")
      list(APPEND labels unsanitized)
    endif()
    tierkv_test(${test}_without_io_uring "${labels}" 2 $<TARGET_FILE:without_io_uring> ${command})
  endif()
endforeach()

target_link_options(cluster_replica_messages_forward_client_test PRIVATE LINKER:--wrap=deduplication_check,--wrap=forward_response_encode)
target_link_options(cluster_replica_health_agreement_test PRIVATE
                    LINKER:--wrap=replica_loop_wake,--wrap=tiers_position_applied)
target_link_options(client_cli_overlays_layers_test PRIVATE LINKER:--wrap=settings_find)
foreach(name api_etcd_range_cost core_kv_call core_kv_fetch_fetch core_kv_lease_lease_permit core_kv_rebase core_kv_scan
             core_kv_secret core_kv_view core_kv_write)
    target_link_options(${name}_test PRIVATE LINKER:--wrap=replica_status)
endforeach()
target_link_options(tiers_mover_look_ups_test PRIVATE LINKER:--wrap=warm_find_entry)
set(fake_replica_of_joiner LINKER:--wrap=replica_status,--wrap=replica_name,--wrap=replica_raft_id
    LINKER:--wrap=replica_incarnation,--wrap=replica_was_member,--wrap=replica_join_refused
    LINKER:--wrap=replica_removed,--wrap=replica_wrong_data_found)
target_link_options(node_joining_membership_probe_test PRIVATE ${fake_replica_of_joiner})
target_link_options(node_joining_joiner_test PRIVATE ${fake_replica_of_joiner} LINKER:--wrap=client_join)
target_link_options(node_dns_catalog_test PRIVATE LINKER:--wrap=strcasecmp)
target_link_options(state_grants_token_table_test PRIVATE LINKER:--wrap=memcmp,--wrap=strcmp)
# A compiler may put its own code in place of a short memcmp, which the test could not count.
target_sources(state_grants_token_table_test PRIVATE ${PROJECT_SOURCE_DIR}/src/state/grants/token_table.c)
target_compile_options(state_grants_token_table_test PRIVATE -fno-builtin)
target_link_options(tiers_warm_moves_test PRIVATE LINKER:--wrap=mdb_txn_id)
target_link_options(cluster_replica_preload_test PRIVATE LINKER:--wrap=LZ4_decompress_safe)
target_link_options(history_query_page_test PRIVATE LINKER:--wrap=tiers_kept_read)
target_link_options(history_query_previous_test PRIVATE LINKER:--wrap=block_read)
target_link_options(history_journal_split_entry_test PRIVATE LINKER:--wrap=file_read)
target_link_options(history_scheduler_test PRIVATE LINKER:--wrap=kept_fetch_step)
target_link_options(cluster_replica_limit_test PRIVATE LINKER:--wrap=quota_counter_turn)
target_link_options(cluster_replica_history_sharing_test PRIVATE LINKER:--wrap=driver_post,--wrap=replica_loop_wake
                    LINKER:--wrap=tiers_position_applied,--wrap=history_status,--wrap=history_submit)
target_link_options(front_rules_write_gate_test PRIVATE LINKER:--wrap=document_rule_check,--wrap=document_schema_new
                    LINKER:--wrap=document_schema_bytes,--wrap=document_schema_free,--wrap=write_gate_submit)
target_link_options(core_kv_call_test PRIVATE LINKER:--wrap=budget_account_reserve
                    LINKER:--wrap=arena_take,--wrap=arena_take_zeros,--wrap=arena_copy,--wrap=arena_reserve)
# It sees libh2o's connections, as src/front/http/h2o/hpack_encoder.c does.
target_include_directories(front_http_h2o_hpack_encoder_test PRIVATE ${PROJECT_SOURCE_DIR}/src/front/http/h2o/internal)
target_link_libraries(front_http_h2o_hpack_encoder_test PRIVATE PkgConfig::TIERKV_NGHTTP2)

# Integration tests start real tierkvd processes; the programs' paths come in by definition.
# Each lies in the folder of its subject, and its file name is unique among them.
file(GLOB integration_sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} integration/*/*_test.c)
# The server with defects that tests must find; never installed.
get_target_property(tierkvd_libraries tierkvd LINK_LIBRARIES)
add_executable(tierkvd_broken ${PROJECT_SOURCE_DIR}/src/main.c lib/broken/defects.c lib/broken/disk.c)
target_link_libraries(tierkvd_broken PRIVATE ${tierkvd_libraries})
target_link_options(tierkvd_broken PRIVATE LINKER:--wrap=driver_read_witnessed,--wrap=driver_submit
                    LINKER:--wrap=mdb_version,--wrap=saved_results_find,--wrap=command_view_next,--wrap=watcher_add_set
                    LINKER:--wrap=clock_gettime,--wrap=tiers_apply_ready,--wrap=peer_probe_is_admitted,--wrap=damage_finding_of)
# The server with clocks that tests set.
add_executable(tierkvd_clocks ${PROJECT_SOURCE_DIR}/src/main.c lib/broken/clocks.c)
target_link_libraries(tierkvd_clocks PRIVATE ${tierkvd_libraries})
target_link_options(tierkvd_clocks PRIVATE LINKER:--wrap=clock_gettime,--wrap=boot_id_read)
foreach(source ${integration_sources})
  get_filename_component(name ${source} NAME_WE)
  get_filename_component(folder ${source} DIRECTORY)
  add_executable(integration_${name} ${source})
  target_link_libraries(integration_${name} PRIVATE testlib tierkv_client)
  if(name MATCHES "(rights|(valid|repeated)_requests)_test$") # They compare their requests with the tables of the APIs
    target_link_libraries(integration_${name} PRIVATE ${libs_api})
  endif()
  if(name MATCHES "^(slow_steps|cli_revert)_test$")
    target_link_libraries(integration_${name} PRIVATE client_stub)
  endif()
  target_compile_options(integration_${name} PRIVATE ${test_code_options})
  target_compile_definitions(integration_${name} PRIVATE TIERKVD_PATH="$<TARGET_FILE:tierkvd>"
                             TIERKV_PATH="$<TARGET_FILE:tierkv>"
                             COMPLETION_PATH="${PROJECT_SOURCE_DIR}/deploy/completion/tierkv"
                             TIERBENCH_PATH="$<TARGET_FILE:tierbench>"
                             BROKEN_PATH="$<TARGET_FILE:tierkvd_broken>")
  add_dependencies(integration_${name} tierkvd tierkvd_broken tierkv tierbench)
  set(labels integration)
  if(name MATCHES "crash")
    list(APPEND labels crash)
  elseif(name MATCHES "^(api|buffers|cluster|patch|repair|tiers|vanish)_")
    list(APPEND labels concurrent)
  elseif(name MATCHES "^memory(_.*)?_test$") # A sanitizer needs many times the memory that they allow a node
    list(APPEND labels unsanitized)
  endif()
  set(processors 1)
  # They keep their nodes under load.
  if(name MATCHES "^(backup.*|crash|full_disk|linearizable|memory.*|network_faults|peers_tls|rebuild|rot|tiers|vanish|versions|watch)_test$")
    set(processors 2)
  endif()
  tierkv_test(${folder}/${name} "${labels}" ${processors} $<TARGET_FILE:integration_${name}>)
endforeach()
tierkv_test(integration/damage/rot_test_sample "integration;unsanitized" 2 env TIERKV_ROUNDS=4 $<TARGET_FILE:integration_rot_test>)
target_link_libraries(integration_removed_test PRIVATE ${libs_node}) # It runs a node's joiner, to hold it at one step
target_link_options(integration_removed_test PRIVATE ${fake_replica_of_joiner} LINKER:--wrap=client_join)
target_link_libraries(integration_snapshots_test PRIVATE ${libs_node}) # It sets files aside itself, to interrupt that
target_link_libraries(integration_backup_damage_test PRIVATE tierkv_backup)
target_link_libraries(integration_rebuild_test PRIVATE tierkv_tiers)
target_link_libraries(integration_placement_setting_test PRIVATE tierkv_tiers)
foreach(test placement_setting hanging_policy)
  target_compile_definitions(integration_${test}_test PRIVATE COMPILER_PATH="${CMAKE_C_COMPILER}"
                             INCLUDE_PATH="${PROJECT_SOURCE_DIR}/include")
endforeach()
target_link_libraries(integration_gzip_test PRIVATE PkgConfig::TIERKV_ZLIB)
target_compile_definitions(integration_clocks_test PRIVATE CLOCKS_PATH="$<TARGET_FILE:tierkvd_clocks>")
add_dependencies(integration_clocks_test tierkvd_clocks)
file(GLOB generators CONFIGURE_DEPENDS integration/api/valid_requests/*.c)
target_sources(integration_valid_requests_test PRIVATE ${generators})
target_compile_options(integration_valid_requests_test PRIVATE -Wno-missing-field-initializers) # In its tables

# This test is small enough for every test run, but large enough to move values between all three tiers.
set(tierbench $<TARGET_FILE:tierbench>)
tierkv_test(integration/tierbench/run "integration;concurrent" 1
            ${tierbench} run --keys 20000 --value-bytes 512 --hot-bytes 1MiB --warm-bytes 4MiB
            --threads 2 --warmup 0.2 --seconds 1)
# This test covers two policies, a trace, a modelled disk, and machine-readable output.
tierkv_test(integration/tierbench/run_trace "integration;concurrent" 1
            ${tierbench} run --generate scan:requests=20000,keys=2000,period=4000,scan=1000
            --requests 20000 --value-bytes 64-4KiB --policy lru,s3fifo --threads 2
            --hot-bytes 1MiB --warm-bytes 1MiB --interval 0.1 --target-us 100
            --cold-model seek_ms=0.05,mb_per_s=500 --series series.csv)
tierkv_test(integration/tierbench/run_json "integration;concurrent" 1
            ${tierbench} run --keys 2000 --warmup 0 --seconds 0.3 --interval 0.1 --format json)
# Simulates every policy, on two threads.
tierkv_test(integration/tierbench/simulate "integration;concurrent" 1
            ${tierbench} simulate --generate scan:requests=50000,keys=2000,period=10000,scan=4000 --threads 2)

# The program behind tests/chaos/run. Some integration tests run its workloads, too.
file(GLOB chaos_sources CONFIGURE_DEPENDS chaos/*.c)
list(FILTER chaos_sources EXCLUDE REGEX "/main\\.c$")
add_library(chaoslib STATIC ${chaos_sources})
target_link_libraries(chaoslib PUBLIC testlib tierkv_backup tierkv_log PkgConfig::TIERKV_XXHASH)
target_compile_options(chaoslib PUBLIC ${test_code_options})
add_executable(chaos chaos/main.c)
foreach(program chaos integration_linearizable_test integration_network_faults_test integration_partition_test)
  target_link_libraries(${program} PRIVATE chaoslib)
endforeach()
add_library(chaos_clock_shift MODULE chaos/preload/clock_shift.c)
target_compile_definitions(chaos_clock_shift PRIVATE _GNU_SOURCE)
# The shell and other programs load it, too.
target_compile_options(chaos_clock_shift PRIVATE -Wall -Wextra -Werror -fno-sanitize=all)
target_link_options(chaos_clock_shift PRIVATE -fno-sanitize=all)
set_target_properties(chaos_clock_shift PROPERTIES LINK_LIBRARIES "")
target_compile_definitions(chaoslib PRIVATE CLOCK_SHIFT_PATH="$<TARGET_FILE:chaos_clock_shift>")
add_dependencies(chaos tierkvd chaos_clock_shift)
tierkv_test(chaos chaos 1 $<TARGET_FILE:chaos> 2)
set_property(TEST chaos PROPERTY SKIP_RETURN_CODE 77)

# The simulation: real nodes over simulated clocks, disks and networks. Its objects are named before the
# libraries, so that they take the place of libuv, of the wire and of the log's disk.
file(GLOB sim_sources CONFIGURE_DEPENDS sim/sim_*.c)
list(FILTER sim_sources EXCLUDE REGEX "sim_(main|test)\\.c$")
add_library(simulation_of_nodes OBJECT ${sim_sources} lib/log_disk/log_disk.c
            ${PROJECT_SOURCE_DIR}/src/api/consul/txn_plan.c)
target_link_libraries(simulation_of_nodes PUBLIC testlib faultlib tierkv_node tierkv_kv tierkv_watch tierkv_replica
                      tierkv_state tierkv_command ${libs_tiers} tierkv_runtime)
target_link_options(simulation_of_nodes INTERFACE
                    LINKER:--wrap=driver_init,--wrap=driver_read_witnessed,--wrap=driver_submit,--wrap=driver_confirm
                    LINKER:--wrap=state_apply_entry,--wrap=state_apply_empty
                    LINKER:--wrap=command_view_next,--wrap=saved_results_find,--wrap=store_look,--wrap=store_delete
                    LINKER:--wrap=command_cluster_version,--wrap=warm_resident,--wrap=reader_pool_submit
                    LINKER:--wrap=history_operation_take,--wrap=history_feed_status
                    LINKER:--wrap=tiers_reader_peek,--wrap=tiers_repair_put,--wrap=record_checked_new
                    LINKER:--wrap=kv_next,--wrap=kv_txn_guard_read,--wrap=rebase_begin
                    LINKER:--wrap=verdict_find,--wrap=erased_touches,--wrap=tiers_purge_at,--wrap=leases_turn
                    LINKER:--wrap=download_begin,--wrap=damage_finding_of,--wrap=driver_may_elect
                    LINKER:--wrap=driver_dissents,--wrap=agreement_allows_read,--wrap=last_copies_note
                    LINKER:--wrap=pthread_create,--wrap=pthread_join
                    LINKER:--wrap=pthread_cond_wait,--wrap=pthread_cond_timedwait,--wrap=pthread_cond_clockwait
                    LINKER:--wrap=nanosleep,--wrap=log_write
                    LINKER:--wrap=log_open,--wrap=log_close,--wrap=log_trim)
# Records are charged by the size of their blocks. With glibc that depends on earlier stories of the process.
if(TIERKV_JEMALLOC AND TIERKV_JEMALLOC_FOUND)
  target_link_libraries(simulation_of_nodes PUBLIC PkgConfig::TIERKV_JEMALLOC)
  target_link_libraries(node_memory_allocator_test PRIVATE PkgConfig::TIERKV_JEMALLOC)
endif()
add_executable(sim sim/sim_main.c)
target_link_libraries(sim PRIVATE simulation_of_nodes)
# Sanitizers take their time; so many seeds reach everything that is counted.
if(TIERKV_SANITIZE)
  tierkv_test(sim/stories unit 4 $<TARGET_FILE:sim> --seeds 40)
else()
  tierkv_test(sim/stories unit 4 $<TARGET_FILE:sim> --seeds 100 --covers)
  tierkv_test(sim/few_stories "unit;unsanitized" 2 $<TARGET_FILE:sim> --seeds 10 --first 101)
  tierkv_test(sim/more_stories unit 4 $<TARGET_FILE:sim> --seeds 40 --first 111)
  add_executable(sim_test sim/sim_test.c)
  target_link_libraries(sim_test PRIVATE simulation_of_nodes)
  tierkv_test(sim/sim_test unit 2 $<TARGET_FILE:sim_test>)
endif()

tierkv_test(lint/documents static 1 ${CMAKE_CURRENT_SOURCE_DIR}/lint/documents)
tierkv_test(lint/comment_paths static 1 ${CMAKE_CURRENT_SOURCE_DIR}/lint/comment_paths.py)
tierkv_test(lint/error_chains static 1 ${CMAKE_CURRENT_SOURCE_DIR}/lint/error_chains.py)
tierkv_test(lint/folder_sizes static 1 ${CMAKE_CURRENT_SOURCE_DIR}/lint/folder_sizes)
tierkv_test(lint/test_mains static 1 ${CMAKE_CURRENT_SOURCE_DIR}/lint/test_mains)
tierkv_test(lint/module_names static 1 ${CMAKE_CURRENT_SOURCE_DIR}/lint/module_names.py)
tierkv_test(lint/module_names_test static 1 ${CMAKE_CURRENT_SOURCE_DIR}/lint/module_names_test.py)
tierkv_test(lint/call_circles_engine static 1 ${CMAKE_CURRENT_SOURCE_DIR}/lint/call_circles.py 43 $<TARGET_OBJECTS:tierkv_tiers>)
tierkv_test(lint/call_circles_history static 1 ${CMAKE_CURRENT_SOURCE_DIR}/lint/call_circles.py 3 $<TARGET_OBJECTS:tierkv_history>)
tierkv_test(lint/call_circles_replica static 1 ${CMAKE_CURRENT_SOURCE_DIR}/lint/call_circles.py 10 $<TARGET_OBJECTS:tierkv_replica>)
tierkv_test(lint/call_circles_cli static 1 ${CMAKE_CURRENT_SOURCE_DIR}/lint/call_circles.py 3 $<TARGET_OBJECTS:tierkv>)
# docs/reference/settings.md is made from the table of settings.
add_executable(settings_page lint/settings_page.c)
target_link_libraries(settings_page PRIVATE tierkv_runtime)

add_subdirectory(system)

# system/arm64/emulated preloads it.
add_library(growing_maps MODULE EXCLUDE_FROM_ALL system/arm64/growing_maps.c)
if(CMAKE_CROSSCOMPILING)
  add_dependencies(all_tests growing_maps)
endif()

if(TIERKV_FUZZ)
  add_custom_target(fuzzers)
  # These need only a few modules, and the others most of the server.
  set(libs_dns_fuzz tierkv_dns)
  set(libs_schema_fuzz tierkv_schema)
  set(libs_overlay_format_fuzz tierkv_overlays)
  set(libs_packed_entry_fuzz tierkv_history)
  set(libs_split_entry_fuzz tierkv_history PkgConfig::TIERKV_LZ4 PkgConfig::TIERKV_XXHASH)
  set(libs_warm_block_fuzz tierkv_tiers)
  # This one is compiled from its two files of the module security.
  set(libs_id_token_fuzz tierkv_grants PkgConfig::TIERKV_CJOSE PkgConfig::TIERKV_OPENSSL)
  file(GLOB fuzz_sources CONFIGURE_DEPENDS fuzz/*_fuzz.c)
  foreach(source ${fuzz_sources})
    get_filename_component(name ${source} NAME_WE)
    add_executable(${name} ${source})
    target_compile_options(${name} PRIVATE -fsanitize=fuzzer)
    target_link_options(${name} PRIVATE -fsanitize=fuzzer)
    if(DEFINED libs_${name})
      target_link_libraries(${name} PRIVATE ${libs_${name}})
    else()
      target_link_libraries(${name} PRIVATE ${libs_front})
    endif()
    tierkv_test(fuzz/${name} fuzz 1 ${CMAKE_CURRENT_SOURCE_DIR}/fuzz/run $<TARGET_FILE:${name}>)
    add_dependencies(fuzzers ${name})
  endforeach()
  target_sources(id_token_fuzz PRIVATE ${PROJECT_SOURCE_DIR}/src/security/sign_in/id_token.c
                                       ${PROJECT_SOURCE_DIR}/src/security/audit_claims.c)
  target_link_libraries(trace_fuzz PRIVATE benchlib)
  target_link_options(front_fuzz PRIVATE LINKER:--wrap=loop_view_renew)
  # It sees the states of libh2o's streams, as src/front/loop/buffers.c does.
  target_include_directories(front_fuzz PRIVATE ${PROJECT_SOURCE_DIR}/src/front/http/h2o/internal)
endif()

# clang-tidy sees only the files of a target. These are otherwise compiled by other presets, or by scripts.
if(NOT TIERKV_SANITIZE)
  file(GLOB sources CONFIGURE_DEPENDS fuzz/*.c lib/sanitizer/*.c system/install/*.c ../deploy/packaging/*.c)
  add_library(only_linted OBJECT EXCLUDE_FROM_ALL ${sources})
  target_link_libraries(only_linted PRIVATE ${libs_front} benchlib)
  target_compile_definitions(only_linted PRIVATE PROGRAM="tierkv") # For the tarball's launcher
  target_include_directories(only_linted PRIVATE ${PROJECT_SOURCE_DIR}/src/front/http/h2o/internal)
endif()

add_subdirectory(unit/bench/tierbench/plugin)
