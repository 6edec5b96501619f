# One static library for each module, from the lowest layer up, so that the link lines show who needs whom.
include_directories(${PROJECT_SOURCE_DIR}/src ${PROJECT_SOURCE_DIR}/include)

# tierkv_module(FOLDER LIBRARY...): builds the folder's sources, except nested modules, as the library tierkv_NAME.
# NAME is the last part of FOLDER, unless a name_of_ variable replaces it.
set(name_of_library client)
set(name_of_loop front)
set(name_of_machine state)
set(name_of_flat flat_documents)
set(name_of_tree document_tree)
function(tierkv_module folder)
  cmake_path(GET folder FILENAME name)
  file(GLOB_RECURSE sources CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} ${folder}/*.c)
  if(DEFINED name_of_${name})
    set(name ${name_of_${name}})
  endif()
  list(FILTER sources EXCLUDE REGEX "^${folder}/(access_trace|console)/")
  add_library(tierkv_${name} STATIC ${sources})
  target_link_libraries(tierkv_${name} PUBLIC ${ARGN})
endfunction()

set(client_packages PkgConfig::TIERKV_CURL PkgConfig::TIERKV_JANSSON PkgConfig::TIERKV_OPENSSL)
tierkv_module(base Threads::Threads)
tierkv_module(client/library tierkv_base PRIVATE ${client_packages})
tierkv_public_library(client "tierkv_client;tierkv_base" tierkv Threads::Threads ${client_packages})
if(NOT TIERKV_PROGRAMS)
  return()
endif()

tierkv_module(document/json tierkv_base PkgConfig::TIERKV_JANSSON)
tierkv_module(document/flat tierkv_base PkgConfig::TIERKV_YAML)
tierkv_module(document/tree tierkv_json tierkv_flat_documents)
tierkv_module(document/schema tierkv_document_tree PkgConfig::TIERKV_PCRE2)

tierkv_module(runtime tierkv_base PRIVATE tierkv_flat_documents)
tierkv_module(runtime/access_trace tierkv_runtime PkgConfig::TIERKV_OPENSSL)

tierkv_module(state/command tierkv_tiers PkgConfig::TIERKV_JANSSON PkgConfig::TIERKV_ZSTD PkgConfig::TIERKV_LZ4)
tierkv_module(state/catalog tierkv_base PkgConfig::TIERKV_XXHASH)
tierkv_module(state/grants tierkv_base PkgConfig::TIERKV_JANSSON)
tierkv_module(state/rules tierkv_schema)
tierkv_module(state/machine tierkv_grants tierkv_rules tierkv_catalog tierkv_command tierkv_tiers)
tierkv_module(state/damage tierkv_state)
tierkv_module(state/backup tierkv_base PkgConfig::TIERKV_XXHASH PkgConfig::TIERKV_ZSTD)

tierkv_module(security tierkv_runtime tierkv_grants tierkv_rules tierkv_catalog tierkv_command
              PkgConfig::TIERKV_OPENSSL PkgConfig::TIERKV_ARGON2 PkgConfig::TIERKV_CJOSE PkgConfig::TIERKV_CURL
              PkgConfig::TIERKV_XXHASH)

tierkv_module(log tierkv_runtime PkgConfig::TIERKV_XXHASH PkgConfig::TIERKV_URING)
tierkv_module(history tierkv_log tierkv_state PkgConfig::TIERKV_XXHASH PkgConfig::TIERKV_LZ4)

tierkv_module(cluster/peer tierkv_security PkgConfig::TIERKV_XXHASH PkgConfig::TIERKV_RAFT PkgConfig::TIERKV_UV)
tierkv_module(cluster/raft tierkv_peer tierkv_log tierkv_state PkgConfig::TIERKV_XXHASH PkgConfig::TIERKV_RAFT)
tierkv_module(cluster/replica tierkv_raft tierkv_peer tierkv_access_trace tierkv_history tierkv_state
              PkgConfig::TIERKV_JANSSON PkgConfig::TIERKV_XXHASH)

tierkv_module(core/watch tierkv_runtime tierkv_tiers PkgConfig::TIERKV_XXHASH)
tierkv_module(core/kv tierkv_replica tierkv_watch PkgConfig::TIERKV_XXHASH)
tierkv_module(core/checks tierkv_kv ${client_packages} PkgConfig::TIERKV_XXHASH)
tierkv_module(core/monitor tierkv_replica PkgConfig::TIERKV_XXHASH)
tierkv_module(core/storage tierkv_backup tierkv_damage tierkv_replica)

tierkv_module(front/dns tierkv_runtime resolv)
tierkv_module(front/loop tierkv_schema tierkv_kv tierkv_damage tierkv_replica tierkv_watch PkgConfig::TIERKV_H2O PkgConfig::TIERKV_OPENSSL)
# The loop, its checks of rules and its watches call each other, and so form one library.
file(GLOB loop_parts CONFIGURE_DEPENDS front/rules/*.c front/watch/*.c)
target_sources(tierkv_front PRIVATE ${loop_parts})
tierkv_module(front/http tierkv_front tierkv_json PkgConfig::TIERKV_H2O PkgConfig::TIERKV_OPENSSL
              ${TIERKV_WSLAY_LIBRARY} PkgConfig::TIERKV_JANSSON PkgConfig::TIERKV_XXHASH PkgConfig::TIERKV_ZLIB)
tierkv_module(front/grpc tierkv_front PkgConfig::TIERKV_NGHTTP2 PkgConfig::TIERKV_ZLIB)
tierkv_module(front/server tierkv_monitor tierkv_http tierkv_grpc)
# libh2o's header of HTTP/2 connections includes one that its package lacks.
set_source_files_properties(
  front/http/h2o/hpack_encoder.c front/http/h2o/guard.c front/http/h2o/guard_body.c front/http/h2o/guard_headers.c
  front/http/h2o/guard_streams.c front/server/connection_monitor.c
  PROPERTIES INCLUDE_DIRECTORIES ${CMAKE_CURRENT_SOURCE_DIR}/front/http/h2o/internal)

tierkv_module(api/console tierkv_base PkgConfig::TIERKV_ZLIB)
set(npm_folders /usr/lib/node_modules /usr/local/lib/node_modules)
find_path(TIERKV_CODEMIRROR lib/codemirror.js PATHS /usr/share/javascript ${npm_folders} PATH_SUFFIXES codemirror REQUIRED)
find_file(TIERKV_JSDIFF diff/lib/index.mjs PATHS /usr/share/nodejs ${npm_folders} REQUIRED)
set(page ${CMAKE_CURRENT_SOURCE_DIR}/api/console/page)
set(embed ${PROJECT_SOURCE_DIR}/cmake/embed_console.cmake)
set(libraries lib/diff.js=${TIERKV_JSDIFF})
foreach(file lib/codemirror.js lib/codemirror.css mode/javascript/javascript.js mode/properties/properties.js mode/yaml/yaml.js)
  cmake_path(GET file FILENAME name)
  list(APPEND libraries lib/${name}=${TIERKV_CODEMIRROR}/${file})
endforeach()
file(GLOB_RECURSE own CONFIGURE_DEPENDS RELATIVE ${page} ${page}/*.js ${page}/*.css ${page}/*.svg ${page}/*.html)
list(TRANSFORM own PREPEND ${page}/ OUTPUT_VARIABLE own_files)
list(TRANSFORM libraries REPLACE "^lib/[a-z.]*=" "" OUTPUT_VARIABLE library_files)
add_custom_command(OUTPUT console_files.c DEPENDS ${own_files} ${library_files} ${embed} VERBATIM
                   COMMAND ${CMAKE_COMMAND} -DPAGE=${page} "-DOWN=${own}" "-DLIBRARIES=${libraries}"
                           -DOUTPUT=console_files.c -P ${embed})
target_sources(tierkv_console PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/console_files.c)

tierkv_module(api tierkv_console tierkv_json tierkv_monitor tierkv_checks tierkv_http tierkv_grpc tierkv_storage)
set(description ${PROJECT_SOURCE_DIR}/docs/openapi.json)
add_custom_command(OUTPUT openapi_json.c DEPENDS ${description} ${PROJECT_SOURCE_DIR}/cmake/embed.cmake VERBATIM
                   COMMAND ${CMAKE_COMMAND} -DINPUT=${description} -DNAME=openapi_json -DOUTPUT=openapi_json.c
                           -P ${PROJECT_SOURCE_DIR}/cmake/embed.cmake)
target_sources(tierkv_api PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/openapi_json.c)

tierkv_module(node tierkv_damage tierkv_dns tierkv_storage tierkv_client PkgConfig::TIERKV_JANSSON)

set(allocator)
if(TIERKV_JEMALLOC AND TIERKV_JEMALLOC_FOUND)
  set(allocator PkgConfig::TIERKV_JEMALLOC)
endif()

add_executable(tierkvd main.c)
target_link_libraries(tierkvd PRIVATE tierkv_node tierkv_storage tierkv_api tierkv_server tierkv_replica ${allocator})
# The library of a placement policy may call the same functions as in tierbench.
target_link_options(tierkvd PRIVATE "LINKER:--export-dynamic-symbol=tiers_policy_*"
                    "LINKER:--export-dynamic-symbol=tiers_rule_find")

tierkv_module(client/cli/overlays tierkv_schema)
file(GLOB_RECURSE cli_sources CONFIGURE_DEPENDS client/cli/*.c)
list(FILTER cli_sources EXCLUDE REGEX "/client/cli/overlays/")
add_executable(tierkv ${cli_sources})
target_link_libraries(tierkv PRIVATE tierkv_client tierkv_json tierkv_schema tierkv_overlays tierkv_backup tierkv_tiers
                      ${client_packages} PkgConfig::TIERKV_XXHASH)

# Optimizing doubles the time of a build with sanitizers, and the tests of these layers mostly wait.
if(TIERKV_SANITIZE MATCHES address AND NOT TIERKV_FUZZ)
  foreach(target tierkv_api tierkv_client tierkv_overlays tierkv tierkv_node tierkv_security)
    target_compile_options(${target} PRIVATE -O0)
  endforeach()
endif()

if(TIERKV_INSTALL)
  install(TARGETS tierkvd tierkv)
  install(FILES ${PROJECT_SOURCE_DIR}/deploy/completion/tierkv
          DESTINATION ${CMAKE_INSTALL_DATADIR}/bash-completion/completions)
endif()
