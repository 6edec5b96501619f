# The system tests. Each is named system/FOLDER, or system/FOLDER/PART, and has its level in tests/levels.
set(system ${CMAKE_CURRENT_SOURCE_DIR})
set(server $<TARGET_FILE:tierkvd>)
tierkv_test(system/deployment install 1 ${system}/deployment/run ${server})
if(NOT TIERKV_SANITIZE)
  tierkv_test(system/up install 1 ${system}/up/run) # deploy/up builds and starts the preset release
  tierkv_test(system/deployment/systems install 1 ${system}/deployment/systems)
  tierkv_test(system/tarball/optimise install 2 ${PROJECT_SOURCE_DIR}/deploy/packaging/optimise ${PROJECT_BINARY_DIR})
  tierkv_test(system/tarball install 2 ${system}/tarball/run ${PROJECT_BINARY_DIR}/optimised/programs/tierkvd
              $<TARGET_FILE:tierbench>)
  set_tests_properties(system/tarball/optimise PROPERTIES FIXTURES_SETUP optimised RUN_SERIAL ON SKIP_RETURN_CODE 77)
  set_tests_properties(system/tarball PROPERTIES FIXTURES_REQUIRED optimised)
  tierkv_test(system/deployment/machines install 1 ${system}/deployment/machines ${server})
  tierkv_test(system/deployment/recovery install 1 ${system}/deployment/recovery ${server})
  set_property(TEST system/deployment/machines system/deployment/recovery system/tarball
               PROPERTY SKIP_RETURN_CODE 77)
  tierkv_test(system/install install 3 ${system}/install/run ${PROJECT_BINARY_DIR})
  file(GLOB stories CONFIGURE_DEPENDS RELATIVE ${system}/clients ${system}/clients/*/story*)
  list(TRANSFORM stories REPLACE "/.*" "")
  foreach(story ${stories})
    tierkv_test(system/clients/${story} clients 1 ${system}/clients/run --short --server ${server} ${story})
  endforeach()
  tierkv_test(system/guide clients 1 ${system}/guide/run $<TARGET_FILE:tierkv> ${server} -k page)
  tierkv_test(system/guide/examples clients 1 ${system}/guide/run $<TARGET_FILE:tierkv> ${server} -k edit -k units)
  tierkv_test(system/caches clients 1 ${system}/caches/run $<TARGET_FILE:tierkv> ${server})
  tierkv_test(system/recipes clients 1 ${system}/recipes/run ${server})
  tierkv_test(system/tenants clients 1 ${system}/tenants/run ${server})
  tierkv_test(system/rollout clients 1 ${system}/rollout/run $<TARGET_FILE:tierkv> ${server} Rollouts)
  tierkv_test(system/rollout/return clients 1 ${system}/rollout/run $<TARGET_FILE:tierkv> ${server} Returns)
  tierkv_test(system/rollout/rivals clients 1 ${system}/rollout/run $<TARGET_FILE:tierkv> ${server} Rivals)
  tierkv_test(system/rollout/urls clients 1 ${system}/rollout/run $<TARGET_FILE:tierkv> ${server} Urls)
  tierkv_test(system/tutorial clients 1 ${system}/tutorial/run $<TARGET_FILE:tierkv> ${server})
  tierkv_test(system/secrets clients 1 ${system}/secrets/run $<TARGET_FILE:tierkv> ${server})
  tierkv_test(system/undo clients 1 ${system}/undo/run $<TARGET_FILE:tierkv> ${server})
  tierkv_test(system/sites clients 1 ${system}/sites/run $<TARGET_FILE:tierkv> ${server})
  set_tests_properties(system/sites PROPERTIES SKIP_RETURN_CODE 77)
  tierkv_test(system/sign_in clients 1 ${system}/sign_in/run $<TARGET_FILE:tierkv> ${server})
  tierkv_test(system/prediction clients 1 ${system}/prediction/run $<TARGET_FILE:tierkv> ${server}
              $<TARGET_FILE:tierbench>)
  tierkv_test(system/prediction/folders clients 1 ${system}/prediction/run $<TARGET_FILE:tierkv> ${server}
              $<TARGET_FILE:tierbench> folders)
  tierkv_test(system/references clients 1 ${system}/references/run --check $<TARGET_FILE:tierkv> ${server}
              $<TARGET_FILE:settings_page>)
  tierkv_test(system/round_trip clients 1 ${system}/round_trip/run $<TARGET_FILE:tierkv> ${server})
  tierkv_test(system/dumps clients 1 ${system}/dumps/run $<TARGET_FILE:tierkv> ${server})
  tierkv_test(system/http2 clients 1 ${system}/http2/run ${server})
  tierkv_test(system/readers clients 1 ${system}/readers/run ${server})
  tierkv_test(system/proxy clients 1 ${system}/proxy/run $<TARGET_FILE:tierkv> ${server})
  tierkv_test(system/openapi clients 1 ${system}/openapi/run ${server})
  tierkv_test(system/year year 4 ${system}/year/run --programs $<TARGET_FILE_DIR:tierkvd>)
  set_tests_properties(system/year PROPERTIES RUN_SERIAL ON SKIP_RETURN_CODE 77)
  add_dependencies(all_tests tierkvd tierkv)
  tierkv_test(system/browser/report browser 1 ${system}/browser/run $<TARGET_FILE:tierbench> ${server})
  foreach(part keys editor access screens ops rules fleet undo health sign_in)
    tierkv_test(system/browser/console_${part} browser 1 ${system}/browser/run --console ${part} ${server})
  endforeach()
  tierkv_test(system/browser/console_sample browser 1 ${system}/browser/run --console keys ${server}
              -k two_drafts -k second_writer -k odd_names -k reader_of_one_prefix)
endif()

tierkv_test(system/bench/report bench 1 ${system}/bench/report)
tierkv_test(system/bench/league_traces_test "integration;unsanitized" 1 ${system}/bench/league_traces_test.py)

# Short smoke tests for the parts of bench/server that have the most baselines.
foreach(part random folder tenants fleet steady growth reads cost hard-disk past delete large)
  tierkv_test(system/bench/server_${part} bench 4 ${system}/bench/server_smoke ${PROJECT_BINARY_DIR} ${part})
endforeach()
# This test mostly waits, so it reserves only one processor.
set_tests_properties(system/bench/server_hard-disk PROPERTIES PROCESSORS 1 SKIP_RETURN_CODE 77)

# A short smoke test for each part of bench/tiers. It checks that the figures are printed, not their values.
foreach(part hot range warm cold stream space memory curve simulate)
  tierkv_test(system/bench/tiers_${part} bench 2 ${system}/bench/tiers_smoke ${PROJECT_BINARY_DIR} ${part})
endforeach()

# Checks the answers of each load of bench/scaling, and no time.
tierkv_test(system/bench/scaling bench 1 ${PROJECT_SOURCE_DIR}/bench/scaling --tiny --build ${PROJECT_BINARY_DIR})
