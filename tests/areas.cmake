# The areas of `tests/run --area=NAME`, which docs/internals/testing.md describes. Include this file after the last test.
#
# tally_area(NAME TESTS pattern... [PROGRAMS target...]) gives the label area:NAME to each test that a pattern matches, and
# makes the target area_NAME, which builds what they run. A pattern is a regular expression for a test's whole name, or
# unit/FOLDER/ for the tests of one folder. PROGRAMS lists what the area's scripts run besides tally and tallyd.
get_directory_property(all_tests TESTS)
set(tests_without_area ${all_tests})

function(tally_area area)
  cmake_parse_arguments(PARSE_ARGV 1 area "" "" "TESTS;PROGRAMS")
  set(tests)
  foreach(pattern ${area_TESTS})
    if(pattern MATCHES "/$")
      file(GLOB matched RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} ${pattern}test_*.c)
      list(TRANSFORM matched REPLACE "/.*/(.*)\\.c$" "/\\1")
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
    "fuzz/(block|canon|checkpoint|event|fork|genesis|ledger_config|note|receipt|tlogproof|trust)" process/test_offline)
tally_area(artifacts
  TESTS unit/artifact/ process/test_behaviour_digest "unit/test_cli_(adapters|attest|folder|metrics|register)"
    "fuzz/(adapter|attest|results|safetensors|weights)" process/test_result_files
    process/test_tool_runs process/test_result_tools)
tally_area(rules
  TESTS unit/rules/ unit/policy/ unit/proof/ "unit/[a-z]+_policy(_persons|_one_away|_rules)?" eligibility/sample
    eligibility/many_versions "explorer/(sample|itself)" "limits/.*"
    "fuzz/(apply|policy|policy_yaml|status)" "process/test_(delegation|events|forged_policy|hosted|hosted_questions|odd_events|p256|policy_report|prompts|replicas|root|workflow)"
  PROGRAMS eligibility_driver replica)

tally_area(ageing
  TESTS "ageing/.*")

tally_area(consensus
  TESTS unit/raft/ unit/core/ unit/net/ "scenario/.*" "sim/(sample|test_.*)" "fuzz/(peer|raft)"
    "process/test_(bench_report|catch_up|follower|kill9|restored|single)"
  PROGRAMS steady)
tally_area(storage
  TESTS unit/ledger/ "store/.*" fuzz/files "process/test_(check|recover)")
tally_area(disks
  TESTS "process/test_(damage|damage_running|disk_fault|power_cut|trial)"
  PROGRAMS steady tallyd_faults)
tally_area(node
  TESTS unit/run/ unit/config/ unit/fastpath/ "fuzz/(config|edwards)"
    "process/test_(alerts|bad_input|denial_limit|halt|hostile|keys|readers|renewal|stop|stuck|watch)"
  PROGRAMS impostor record_event tallyd_faults)
tally_area(cluster
  TESTS "unit/test_(cli_members|cli_recover|cli_setup|health)"
    "process/test_(five_voters|fork|gates|health|local_cluster|log_key_change|lost|members|missing_links|sites)"
    "process/test_(move|new_member|partitioned|recover_copies|setup|snapshot|trust|trust_require|unit)"
  PROGRAMS parity member signed_logs steady tally_killed)
tally_area(operations
  TESTS process/test_routine_operations)
tally_area(chaos
  TESTS "process/test_(chaos.*|site_loss)"
  PROGRAMS network_faults steady tallyd_faults watchers)

tally_area(client
  TESTS unit/client/ unit/recorder/ unit/wire/ unit/workflow/ fuzz/rpc "conformance/.*" "process/test_(client_model|gate_files|library|recorder|refused_stops|watchers)"
  PROGRAMS watchers follow_log gate_loader record_command record_event recorder tally_archive tally_shared tally-signer-pkcs11)
tally_area(verification
  TESTS "process/test_(busy_checks|gate_compatibility|known_links|large_proofs|lying_node)")
tally_area(everything
  TESTS process/test_everything)
tally_area(python
  TESTS process/test_python process/test_wheel
  PROGRAMS record_command tally_archive tally-signer-pkcs11)
tally_area(cli
  TESTS unit/cli/ "process/test_(bare_seed|class_inputs|documents.*|mistakes|review|sandbox|short_commands|signers|stops|version_list)"
  PROGRAMS tally-signer-pkcs11)
tally_area(exec
  TESTS "process/test_(exec|observer|supervisor)"
  PROGRAMS supervise)
if(TARGET tally-static) # a sanitized program cannot be static
  set(static_program tally-static)
endif()
tally_area(static
  TESTS process/test_static
  PROGRAMS ${static_program})
tally_area(audit
  TESTS unit/report/ fuzz/export "process/test_(export|pack|pack_reader|remote_log|report)"
  PROGRAMS parity)

tally_area(gateway
  TESTS unit/gateway/ fuzz/gateway_write "process/test_(curl_example|followers|gateway.*|http.*|install_llhttp|passkey_api|serve.*)"
  PROGRAMS http_peer)
tally_area(console
  TESTS "unit/test_(cli_console|console_link)" "process/test_(console|console_(demo|https|models)|witnessed_console)"
  PROGRAMS parity)
tally_area(approvals
  TESTS "process/test_(console_review|console_votes|retract|review_history|long_history|decide|incident_page|officer_week|passkeys)"
  PROGRAMS parity)
tally_area(verifier
  TESTS "conformance/verifiers_.*" "process/test_(console_changes|verifier)"
  PROGRAMS parity chain_vectors client_data_forms)
tally_area(notify
  TESTS unit/delivery/ unit/notify/ process/test_notify)
tally_area(witness
  TESTS unit/tiles/ "fuzz/(add_checkpoint|status_query|tile_path)"
    "process/test_(status_witnessed|submit|tile_server|witness|witness_.*|witnessed_receipts)"
  PROGRAMS signed_logs steady tally_killed)

tally_area(docs
  TESTS "unit/(tables|test_docs)" "process/test_(.*_guide|demo|guides|path|story)")
tally_area(released
  TESTS "released/.*" process/test_build_id
  PROGRAMS parity tally_shared)

# Only `tests/run --thorough` has the static checks, the thread sanitizer, the long simulations and the peers.
list(FILTER tests_without_area EXCLUDE
  REGEX "^(gate|threads/|mutation/|peers/|(sim/seeds|sim/replay|eligibility/histories|explorer/searches|process/python_sdist)$)")
tally_test(gate/areas 60 ONCE
  COMMAND sh -c "[ $# = 0 ] || ! echo \"add these tests to an area in tests/areas.cmake: $*\"" sh ${tests_without_area})
