# The areas of `tests/run --area=NAME`, which docs/internals/testing.md describes. Include this file after the last test.
#
# tally_area(NAME [TESTS pattern...] [PROGRAMS target...]) gives the label area:NAME to the tests in the folder process/NAME
# and to each test that a pattern matches, and makes the target area_NAME, which builds what they run. A pattern is a regular
# expression for a test's whole name, or TIER/FOLDER/ for the tests of one folder. PROGRAMS lists what the area's scripts run
# besides tally and tallyd.
get_directory_property(all_tests TESTS)
set(tests_without_area ${all_tests})
get_property(campaign_tests GLOBAL PROPERTY campaigns)
list(REMOVE_ITEM tests_without_area ${campaign_tests}) # no area runs them

function(tally_area area)
  cmake_parse_arguments(PARSE_ARGV 1 area "" "" "TESTS;PROGRAMS")
  if(IS_DIRECTORY ${CMAKE_CURRENT_SOURCE_DIR}/process/${area})
    list(APPEND area_TESTS process/${area}/)
  endif()

  set(tests)
  foreach(pattern ${area_TESTS})
    if(pattern MATCHES "/$")
      file(GLOB matched RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} ${pattern}test_*.c ${pattern}test_*.py ${pattern}test_*.sh)
      list(TRANSFORM matched REPLACE "/.*/(.*)\\.[a-z]+$" "/\\1")
    else()
      set(matched ${all_tests})
      list(FILTER matched INCLUDE REGEX "^(${pattern})$")
    endif()
    if(NOT matched)
      message(FATAL_ERROR "tests/areas.cmake: in the area ${area}, no test matches '${pattern}'")
    endif()
    list(APPEND tests ${matched})
  endforeach()

  add_custom_target(area_${area})
  foreach(test ${tests})
    set_property(TEST ${test} APPEND PROPERTY LABELS area:${area})
    get_property(targets GLOBAL PROPERTY targets_of_${test})
    list(APPEND area_PROGRAMS ${targets})
  endforeach()
  add_dependencies(area_${area} ${area_PROGRAMS})
  list(REMOVE_ITEM tests_without_area ${tests})
  set(tests_without_area ${tests_without_area} PARENT_SCOPE)
endfunction()

tally_area(formats
  TESTS unit/base/ unit/crypto/ unit/event/ unit/merkle/ unit/note/ unit/receipt/ unit/record/ unit/state_tree/
    "fuzz/(block|canon|checkpoint|event|fork|genesis|ledger_config|note|receipt|tlogproof|trust)" unit/run_test)
tally_area(artifacts
  TESTS unit/artifact/ "unit/test_cli_(adapters|attest|folder|metrics|register)" "unit/.*_public"
    "fuzz/(adapter|attest|results|safetensors|weights)")
tally_area(rules
  TESTS unit/rules/ unit/policy/ unit/proof/ "unit/[a-z]+_policy(_persons|_one_away|_rules)?" "eligibility/.*"
    "decisions/.*" "explorer/.*" "limits/.*"
    "fuzz/(apply|policy|policy_yaml|status)"
  PROGRAMS ageing eligibility_driver replica)

tally_area(ageing
  TESTS "ageing/.*"
  PROGRAMS ageing)

tally_area(consensus
  TESTS unit/raft/ unit/core/ unit/net/ "scenario/.*" "sim/(sample|more_seeds|test_.*)" "fuzz/(peer|raft)"
  PROGRAMS steady)
tally_area(storage
  TESTS unit/ledger/ "store/.*" fuzz/files)
tally_area(disks
  PROGRAMS steady tallyd_faults)
tally_area(node
  TESTS unit/run/ unit/config/ unit/fastpath/ "fuzz/(config|edwards)"
  PROGRAMS impostor record_event tallyd_faults)
tally_area(cluster
  TESTS "unit/test_(cli_members|cli_recover|cli_setup|health)"
  PROGRAMS parity member signed_logs steady tally_killed)
tally_area(operations)
tally_area(chaos
  TESTS process/chaos_runs/ # process/chaos is the runner
  PROGRAMS network_faults steady tallyd_faults watchers)

tally_area(client
  TESTS unit/client/ unit/recorder/ unit/wire/ unit/workflow/ fuzz/rpc "conformance/.*"
  PROGRAMS watchers follow_log gate_loader offline_draft record_command record_event recorder tally_archive tally_shared tally-signer-pkcs11)
tally_area(verification)
tally_area(everything)
tally_area(python
  TESTS process/python_rest
  PROGRAMS record_command tally_archive tally-signer-pkcs11)
tally_area(go
  TESTS "process/go_.*"
  PROGRAMS scrambled)
tally_area(cli
  TESTS unit/cli/
  PROGRAMS tally-signer-pkcs11)
tally_area(exec
  PROGRAMS supervise)
if(TARGET tally-static) # a sanitized program cannot be static
  set(static_program tally-static)
endif()
tally_area(static
  PROGRAMS ${static_program})
tally_area(audit
  TESTS unit/report/ fuzz/export
  PROGRAMS parity)

tally_area(gateway
  TESTS unit/gateway/ fuzz/gateway_write process/test_gateway_guide
  PROGRAMS http_peer)
tally_area(console
  TESTS "unit/test_(cli_console|console_link)"
  PROGRAMS parity scrambled)
tally_area(approvals
  PROGRAMS parity)
tally_area(verifier
  TESTS unit/verifier/ "conformance/verifiers_.*"
  PROGRAMS parity chain_vectors client_data_forms)
tally_area(notify
  TESTS unit/delivery/ unit/notify/
  PROGRAMS grow)
tally_area(witness
  TESTS unit/tiles/ "fuzz/(add_checkpoint|status_query|tile_path)" process/test_witness_guide
  PROGRAMS signed_logs steady tally_killed)

tally_area(docs
  TESTS "unit/(tables|test_docs)" process/test_story)
tally_area(released
  TESTS "released/.*"
  PROGRAMS parity scrambled tally_shared)

# Only `tests/run --thorough` has the static checks, the thread sanitizer, the comparison of builds and the peers.
list(FILTER tests_without_area EXCLUDE REGEX "^(gate|threads/|mutation/|peers/|sim/replay$)")
tally_test(gate/areas 60 ONCE
  COMMAND sh -c "[ $# = 0 ] || ! echo \"these tests have no area (see tests/areas.cmake): $*\"" sh ${tests_without_area})
