# Every test is a ctest test with a TIMEOUT and a label, which is its tier; docs/internals/testing.md explains the tiers.
#
# `tests/run` runs the tests of build/release that have neither the label `thorough` nor `campaign`. `tests/run --thorough` and
# `tests/run --campaigns` run those of build/asan that have their label. That build sets TALLY_OTHER_BUILDS, so its tests also use
# the release and a thread-sanitized build.
option(TALLY_OTHER_BUILDS "also test the programs of build/release and of a thread-sanitized build" OFF)
set(release ${PROJECT_SOURCE_DIR}/build/release)
set(threads ${CMAKE_BINARY_DIR}/threads) # by clang, with the thread sanitizer
include(ProcessorCount)
ProcessorCount(processors)
include(programs.cmake)

set(reports ${CMAKE_CURRENT_BINARY_DIR}/reports) # for tests/summary
file(MAKE_DIRECTORY ${reports})
set(environment CK_DEFAULT_TIMEOUT=150 "TALLY_BIN_DIR=${CMAKE_BINARY_DIR}/bin"
  "TALLY_SOURCE_DIR=${PROJECT_SOURCE_DIR}" "TALLY_BUILD_DIR=${CMAKE_BINARY_DIR}"
  "XDG_DATA_HOME=${CMAKE_BINARY_DIR}/data" TALLY_DOCUMENTS= TALLY_DIGESTS= # no test writes to the home folder
  TALLY_CONTEXT=none # nor uses the ledger of whoever runs it
  TALLY_CHECK_CACHES=1 # each use of a cache of derived results is computed again
  TALLY_ASSERTIONS=abort # a node must not hide a failed assertion from a test
  PYTHONDONTWRITEBYTECODE= # or each process would compile MLflow, LiteLLM and pytest again
  "TSAN_OPTIONS=ignore_noninstrumented_modules=1 halt_on_error=1"
  "UBSAN_OPTIONS=print_stacktrace=1" ASAN_OPTIONS=handle_abort=1)
if(NOT TALLY_SANITIZE AND NOT TALLY_COVERAGE) # Python cannot load an instrumented library, so pip then compiles one
  list(APPEND environment TALLY_ARCHIVE=${CMAKE_BINARY_DIR}/lib/libtally.a)
endif()

# tally_test(NAME TIMEOUT [ONCE | THOROUGH | CAMPAIGN] [FIRST] [RELEASE] [LOCK name] [ENVIRONMENT setting...] COMMAND word...)
#
# The first part of NAME is the tier. By default `tests/run` runs the test, and `--thorough` repeats it with sanitizers.
#   ONCE      Only `tests/run` runs it, because sanitizers would add nothing.
#   THOROUGH  Only `tests/run --thorough` runs it.
#   CAMPAIGN  Only `tests/run --campaigns` runs it, so it is not part of CI.
#   FIRST     It is long, so it starts early and the run ends evenly.
#   RELEASE   It always uses the programs of the release build.
#   LOCK      Tests with the same lock run one at a time. Those with `hurry` have short time-outs.
# Tests that compute have a lower priority than real nodes, whose elections must not be delayed.
function(tally_test name timeout)
  cmake_parse_arguments(PARSE_ARGV 2 test "ONCE;THOROUGH;CAMPAIGN;FIRST;RELEASE" LOCK "ENVIRONMENT;COMMAND")
  string(REGEX MATCH "^[a-z]+" tier ${name})
  set(labels ${tier})
  if(test_CAMPAIGN)
    list(APPEND labels campaign)
    set_property(GLOBAL APPEND PROPERTY campaigns ${name})
  elseif(test_THOROUGH OR (TALLY_OTHER_BUILDS AND NOT test_ONCE))
    list(APPEND labels thorough)
  endif()

  set(programs ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
  if(test_RELEASE AND TALLY_OTHER_BUILDS)
    set(programs ${release}/bin)
    list(APPEND environment TALLY_BIN_DIR=${programs} TALLY_BUILD_DIR=${release} TALLY_ARCHIVE=${release}/lib/libtally.a)
  endif()
  list(APPEND environment ${test_ENVIRONMENT})

  list(POP_FRONT test_COMMAND program)
  if(TARGET ${program})
    set_property(GLOBAL PROPERTY targets_of_${name} run_test ${program})
    set(program ${programs}/${program})
  else()
    set_property(GLOBAL PROPERTY targets_of_${name} run_test tally tallyd)
  endif()

  set(niceness 10)
  set(cost 0) # ctest starts the most costly tests first
  if(tier MATCHES "^(process|released|peers)$")
    set(niceness 5)
    set(cost 4000)
  endif()
  if(test_LOCK STREQUAL hurry)
    set(niceness 0)
    set(cost 6000)
  elseif(test_FIRST)
    set(niceness 5)
    set(cost 5000)
  endif()

  string(REPLACE / . report ${name})
  add_test(NAME ${name} COMMAND run_test ${reports}/${report} ${niceness} ${program} ${test_COMMAND}
    WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(${name} PROPERTIES TIMEOUT ${timeout} LABELS "${labels}" ENVIRONMENT "${environment}" COST ${cost}
    RESOURCE_LOCK "${test_LOCK}" SKIP_RETURN_CODE 77)
endfunction()

# tally_long_test(NAME TIMEOUT COMMAND word...) is for a test that takes too long with sanitizers. `--thorough` runs it on the
# release build, and `--campaigns` runs it with sanitizers, as NAME_sanitized.
function(tally_long_test name timeout)
  tally_test(${name} ${timeout} THOROUGH RELEASE ${ARGN})
  tally_test(${name}_sanitized ${timeout} CAMPAIGN ${ARGN})
endfunction()

set(here ${CMAKE_CURRENT_SOURCE_DIR})

# ---- static checks ----

tally_test(gate 3600 THOROUGH FIRST COMMAND ${PROJECT_SOURCE_DIR}/tools/dev/check ${CMAKE_BINARY_DIR})
tally_test(gate/all_files 3600 CAMPAIGN COMMAND ${PROJECT_SOURCE_DIR}/tools/dev/check --all ${CMAKE_BINARY_DIR})
tally_test(gate/analyze 300 THOROUGH COMMAND ${here}/gate/test_analyze.py)
tally_test(unit/run_test 60 ONCE COMMAND ${here}/gate/test_run_test.py)
tally_test(gate/exits 120 THOROUGH COMMAND ${here}/gate/test_exits.py)
tally_test(gate/features 60 THOROUGH COMMAND ${here}/gate/test_features.py)
tally_test(gate/event_readers 60 THOROUGH COMMAND ${here}/gate/test_event_readers.py)
tally_test(gate/layers 60 THOROUGH COMMAND ${here}/gate/test_layers.py)
tally_test(gate/lint_scripts 600 THOROUGH COMMAND ${here}/gate/test_lint_scripts.py)
tally_test(gate/reference 60 THOROUGH COMMAND ${here}/gate/test_reference.py)
tally_test(gate/retired_words 60 THOROUGH COMMAND ${here}/gate/test_retired_words.py)
tally_test(gate/wording_searches 60 THOROUGH COMMAND ${here}/gate/test_wording_searches.py)

# Every mutant applies and compiles; tests/mutation/run without options shows that the tests kill them.
tally_test(mutation/format 60 THOROUGH COMMAND ${here}/mutation/test_mutants.py)
tally_test(mutation/apply 300 THOROUGH COMMAND ${here}/mutation/run --apply)
tally_test(mutation/mutants 1800 CAMPAIGN COMMAND ${here}/mutation/run --check=${CMAKE_BINARY_DIR})

# ---- Check suites ----

# These record long histories, or repeat one path with many inputs. Other suites run the same modules with sanitizers.
set(long_suites test_audit_temporary test_cli_afterwards test_cli_answer_budget test_cli_class_rules test_cli_data
  test_cli_findings test_cli_long_history test_cli_long_lineage test_cli_next_steps test_cli_premises test_cli_recipes
  test_cli_remarks test_cli_show test_cli_validity test_ledger_random test_pack_selection test_priority test_state_tree
  test_store_beside)
# These need more than three seconds of processor time, so they run only once, with sanitizers.
foreach(name test_audit_resume test_checks test_cli_effects test_cli_stop_leftovers test_cli_stop_race test_index_buffer
    test_ledger_passkey test_long_lineage test_mirror test_no_memory test_pack test_pack_service test_raft_storm
    test_pack_account test_pack_history test_state_tree_rewrite test_store_damage)
  set(options_${name} THOROUGH)
endforeach()
foreach(name test_client test_client_reach test_listener test_peer_net test_service test_tls)
  set(options_${name} FIRST) # it waits for time-outs that are constants of the product
endforeach()
foreach(name test_cli_adapters test_cli_attest test_leak) # some of their cases need public files
  set(options_${name} ENVIRONMENT CK_EXCLUDE_TAGS=public)
  tally_test(unit/${name}_public 1800 ENVIRONMENT CK_INCLUDE_TAGS=public COMMAND ${name})
endforeach()
foreach(source ${suites})
  get_filename_component(name ${source} NAME_WE)
  string(REGEX MATCH "^[a-z]+" tier ${source})
  # They yield to the process tests, and can then take ten times as long as alone.
  if(name IN_LIST long_suites)
    tally_long_test(${tier}/${name} 1800 COMMAND ${name})
  else()
    tally_test(${tier}/${name} 1800 ${options_${name}} COMMAND ${name})
  endif()
  if(name IN_LIST threaded)
    set_property(TEST ${tier}/${name} APPEND PROPERTY LABELS threads)
  endif()
  if(name IN_LIST threaded AND TALLY_OTHER_BUILDS)
    tally_test(threads/${name} 600 LOCK hurry COMMAND ${threads}/bin/${name})
  endif()
endforeach()
# Their subject is what reaches a disk, so they do not get a folder in memory.
set_property(TEST store/test_safety_file store/test_store_kill store/test_store_sync APPEND PROPERTY ENVIRONMENT
  TALLY_MEMORY_DIR=)
if(TALLY_OTHER_BUILDS)
  set_property(TEST threads/test_mirror APPEND PROPERTY ENVIRONMENT CK_RUN_CASE=threads)
endif()

# The policies that are installed, with their own cases and persons.
set(policies ${PROJECT_SOURCE_DIR}/tools/policies)
foreach(pack default small pipeline)
  set(path ${policies}/${pack})
  tally_test(unit/${pack}_policy 60 COMMAND tally policy test --every-rule ${path}.yaml ${path}.cases.yaml)
  tally_test(unit/${pack}_policy_persons 60 COMMAND tally policy check --persons=${path}.persons.yaml ${path}.yaml)
endforeach()
tally_test(unit/small_policy_one_away 60
  COMMAND tally policy check --one-away --persons=${policies}/small.persons.yaml ${policies}/small.yaml)
tally_test(unit/shared_policy_rules 60 COMMAND ${here}/unit/policy/shared_rules.py ${policies})

# The tables in docs/ are those that tally prints.
tally_test(unit/tables 60 COMMAND ${PROJECT_SOURCE_DIR}/tools/dev/tables --check $<TARGET_FILE:tally>)

# What is installed is what was promised: names, dependencies, headers, both package files.
tally_test(conformance/own_names 60 COMMAND own_names)
tally_test(conformance/exports 180 COMMAND ${here}/conformance/exports.sh ${TALLY_SANITIZE})
tally_test(conformance/install 180 COMMAND ${here}/conformance/install.sh ${TALLY_SANITIZE})

# The verifiers give the verdicts in conformance/verifiers/README.md. process/python_rest runs the same cases.
tally_test(conformance/verifiers_tally 600 COMMAND ${here}/conformance/verifiers/test_suite.py tally)
foreach(part cases console)
  tally_test(conformance/verifiers_${part} 180 ONCE COMMAND ${here}/conformance/verifiers/test_suite.py ${part})
endforeach()

tally_test(conformance/verifiers_wording 60 ONCE COMMAND node ${here}/unit/verifier/test_wording.mjs)
tally_test(conformance/verifiers_host 60 ONCE COMMAND node ${here}/unit/verifier/test_host.mjs)

# ---- generated inputs ----

# Every failure names the seed that repeats it. 500 seeds are twice as many as the hardest mutant needs.
tally_test(sim/sample 300 COMMAND sim --first-seed=100001 --seeds=30 --seconds=60)
tally_test(sim/more_seeds 900 THOROUGH RELEASE COMMAND sim --seeds=50 --seconds=200)
tally_test(sim/seeds 900 CAMPAIGN RELEASE COMMAND sim --seeds=500 --seconds=200 --jobs=${processors})
if(TALLY_OTHER_BUILDS)
  tally_test(sim/replay 300 COMMAND ${here}/sim/replay ${release}/bin ${threads}/bin)
endif()

tally_test(eligibility/sample 300 FIRST COMMAND ${here}/eligibility/run --first-seed=100001 --histories=5 --no-pinned)
tally_test(eligibility/pinned 1800 THOROUGH FIRST RELEASE COMMAND ${here}/eligibility/run --first-seed=100006 --histories=16)
tally_test(eligibility/histories 3600 CAMPAIGN FIRST COMMAND ${here}/eligibility/run)
tally_test(eligibility/many_versions 300 THOROUGH RELEASE COMMAND ${here}/eligibility/many_versions)

tally_test(decisions/sample 600 ONCE FIRST COMMAND ${here}/decisions/run --sample)
tally_test(decisions/all 7200 CAMPAIGN FIRST RELEASE COMMAND ${here}/decisions/run --jobs=${processors})

tally_test(explorer/sample 600 COMMAND explorer --depth=1)
tally_test(explorer/two_steps 600 THOROUGH RELEASE COMMAND explorer --depth=2 --jobs=2)
tally_test(explorer/searches 3600 CAMPAIGN FIRST RELEASE COMMAND explorer --jobs=${processors})
tally_test(explorer/itself 600 THOROUGH RELEASE COMMAND ${here}/explorer/test_explorer.py)

tally_test(ageing/one_year 300 ONCE COMMAND ageing --years=1 --train-every=30 --test-every=13 --replay)
tally_test(ageing/round_trips 600 THOROUGH RELEASE COMMAND ${here}/ageing/round_trips)
tally_test(ageing/ten_years 1800 CAMPAIGN FIRST RELEASE COMMAND ageing --train-every=30 --test-every=13)
tally_test(ageing/upgrade 900 THOROUGH FIRST RELEASE COMMAND ageing --years=2 --upgrade-after=1 --train-every=2 --test-every=7)

foreach(mode costs random)
  tally_test(limits/${mode} 600 COMMAND limits ${mode})
endforeach()
tally_test(limits/planted 600 ONCE COMMAND limits planted)
tally_test(limits/planted_sanitized 600 CAMPAIGN COMMAND limits planted)
foreach(mode fields grown)
  tally_test(limits/${mode} 900 THOROUGH RELEASE COMMAND limits ${mode})
endforeach()
foreach(level 3 4 5 6 7)
  tally_long_test(limits/level_${level} 900 COMMAND limits grown ${level} ${level})
endforeach()

# The numbers of mutations of inputs that take long: a whole ledger each, or signatures.
set(mutations_apply 500)
set(mutations_attest 1000)
set(mutations_status 1000)
set(mutations_edwards 1000)
set(mutations_fork 3000)
foreach(source ${fuzz_sources})
  string(REGEX REPLACE ".*/fuzz_(.*)\\.c$" "\\1" stem ${source})
  set(arguments)
  if(TALLY_FUZZ)
    file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/fuzz/${stem})
    set(arguments -runs=20000 -seed=1 -max_len=65536 ${CMAKE_BINARY_DIR}/fuzz/${stem})
  endif()
  tally_test(fuzz/${stem} 180 THOROUGH COMMAND fuzz_${stem} ${arguments} ${here}/fuzz/corpus/${stem} ${mutations_${stem}})
endforeach()

# ---- real processes ----

# `tests/run` has these tests, which try every main feature that needs no peer. `--thorough` has all others, and any new one.
set(main
  # the demo and the guides
  ci_guide conventions demo gateway_guide guides one_machine path site_layout witness_guide
  # consensus, disks and the operation of a cluster
  disk_fault five_voters follower halt health kill9 links local_cluster log_key_change readers recover setup single snapshot
  trust unit watch
  # approvals, stops, documents and keys
  behaviour_digest bucket_services class_inputs delegation documents documents_batch documents_erasure hosted job_keys join
  mistakes onboard onboard_service policy_report prompts repeated_jobs root sign signer_add signers silent_server stops workflow
  # gates and libraries
  enforcement exec gate_context known_links library loaded lost_stops observer old_node python refused_stops round_trips static
  store store_distance store_folders store_ollama switch
  # the server, the console and the notifier
  console_files console_reports curl_example gateway gateway_keys job_signer notify officer_week restored_tokens rpc_access
  rpc_faults serve serve_barriers serve_restriction sign_in_claims sign_in_tokens
  # audits, witnesses and releases
  export offline pack pending_updates release_signature release_tools report scrambled signed_phrases tile_server witness)
# `--campaigns` has long runs of faults, and the ways to install that compile third-party code.
set(campaigns install_llhttp site_loss wheel)
# Process tests run what ships. Those that try commands, or input from strangers, also run with sanitizers.
set(sanitized bad_input console console_https disk_fault enforcement gateway_checks halt hostile http http_client job_signer
  library recorder root serve sign_in_tokens stop store story trial workflow)
# These have thread-sanitized nodes, which are ten times as slow and still have to elect a leader.
set(threaded_nodes damage_running members)
# Where nodes are what is tested, commands come from the release: a sanitized one takes ten times as long to start.
set(nodes_alone ${threaded_nodes} disk_fault halt hostile recorder stop trial)
set(long alerts chaos console_changes console_demo console_https damage enforcement_guide everything exec gate_files hostile
  log_key_change lost notify officer_week path python readers review review_history routine_operations same_facts scrambled signed_phrases store story stuck watchers)
set(arguments_routine_operations lost-node)

# A script's folder is its area (areas.cmake), and is not part of the test's name.
file(GLOB_RECURSE scripts CONFIGURE_DEPENDS process/test_*.sh process/test_*.py)
foreach(script ${scripts})
  string(REGEX REPLACE ".*/test_(.*)\\.[a-z]+$" "\\1" stem ${script})
  set(name process/test_${stem})
  set(options)
  if(NOT stem IN_LIST sanitized AND NOT stem IN_LIST threaded_nodes)
    list(APPEND options RELEASE ONCE)
  endif()
  if(stem IN_LIST campaigns)
    list(APPEND options CAMPAIGN)
  elseif(NOT stem IN_LIST main)
    list(APPEND options THOROUGH)
  endif()
  if(stem STREQUAL disk_fault OR stem IN_LIST threaded_nodes)
    list(APPEND options LOCK hurry)
  elseif(stem IN_LIST long)
    list(APPEND options FIRST)
  endif()
  tally_test(${name} 1800 ${options} COMMAND ${script} ${arguments_${stem}})
  if(TALLY_OTHER_BUILDS AND stem IN_LIST nodes_alone)
    set_property(TEST ${name} APPEND PROPERTY ENVIRONMENT TALLY_COMMANDS=${CMAKE_BINARY_DIR}/commands)
  endif()
  if(TALLY_OTHER_BUILDS AND stem IN_LIST threaded_nodes)
    set_property(TEST ${name} APPEND PROPERTY ENVIRONMENT TALLY_BIN_DIR=${threads}/bin)
    set_property(TEST ${name} APPEND PROPERTY LABELS threads)
  endif()
endforeach()
if(TALLY_OTHER_BUILDS)
  file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/commands)
  file(CREATE_LINK ${release}/bin/tally ${CMAKE_BINARY_DIR}/commands/tally SYMBOLIC)
endif()
tally_test(process/routine_operations_all 1800 CAMPAIGN FIRST RELEASE COMMAND ${here}/process/operations/test_routine_operations.py)
tally_test(process/test_everything_sanitized 1800 CAMPAIGN FIRST COMMAND ${here}/process/everything/test_everything.py)
tally_test(process/python_rest 1800 THOROUGH FIRST RELEASE COMMAND ${here}/process/python/test_python.py rest)
tally_test(peers/python_scrambled 1800 THOROUGH RELEASE COMMAND ${here}/process/python/test_python.py scrambled)
tally_test(process/python_sdist 1800 CAMPAIGN FIRST RELEASE COMMAND ${here}/process/python/test_python.py sdist)
tally_test(gate/python_lint 1800 THOROUGH RELEASE COMMAND ${here}/process/python/test_python.py lint)

# What was released keeps working.
tally_test(released/test_lists 900 ONCE COMMAND ${here}/released/test_lists.py)
tally_test(released/test_move 900 THOROUGH COMMAND ${here}/released/test_move.py)
tally_test(released/test_packs 900 COMMAND ${here}/released/test_packs.py)
tally_long_test(released/test_services 900 COMMAND ${here}/released/test_services.py)
tally_test(released/go_names 900 THOROUGH RELEASE COMMAND ${here}/released/test_bindings.py go)
tally_test(released/wasm 300 ONCE COMMAND ${here}/released/test_bindings.py wasm)
tally_test(released/wasm_built 300 THOROUGH RELEASE COMMAND ${here}/released/test_bindings.py wasm-built)
tally_long_test(released/test_ledger 1800 FIRST COMMAND ${here}/released/test_ledger.py)
tally_long_test(released/test_shared 1800 FIRST COMMAND ${here}/released/test_shared.sh)

# tally-verify.html, which cluster/verifier builds, in Node.js and in browsers. WebKit is used only where it starts.
tally_test(peers/verifier_module 600 THOROUGH RELEASE COMMAND ${here}/conformance/verifiers/test_suite.py module)
tally_test(peers/verifier_page 1800 THOROUGH FIRST RELEASE
  COMMAND ${here}/peers/verifier_page.py --browser=chromium --alterations=20 --released-packs=2 --sample=15)
tally_test(peers/verifier_page_all 1800 CAMPAIGN FIRST RELEASE
  COMMAND ${here}/peers/verifier_page.py --browser=chromium --alterations=60 --released-packs=8)
tally_test(peers/verifier_statement 900 THOROUGH RELEASE COMMAND ${here}/peers/verifier_statement.py)
foreach(browser chromium webkit)
  tally_test(peers/verifier_files_${browser} 900 THOROUGH RELEASE COMMAND ${here}/peers/verifier_files.py ${browser})
endforeach()

# The Go module. These tests are skipped if they cannot download what they need.
tally_test(process/go_examples 1800 ONCE FIRST COMMAND ${here}/peers/go_module.py examples)
tally_test(process/go_test 1800 THOROUGH FIRST RELEASE COMMAND ${here}/peers/go_module.py test)
tally_test(gate/go_lint 1800 THOROUGH FIRST RELEASE COMMAND ${here}/peers/go_module.py lint)
tally_test(peers/go_get 900 THOROUGH RELEASE COMMAND ${here}/peers/go_module.py get)

# Other people's programs, which are downloaded on first use. A test is skipped if it cannot get or run them.
tally_test(peers/kubernetes 1800 THOROUGH RELEASE COMMAND ${here}/kubernetes/run)
set_tests_properties(peers/kubernetes PROPERTIES PROCESSORS 4) # three control planes, and their Pods
foreach(peer litellm mlflow)
  tally_test(peers/${peer} 1800 THOROUGH FIRST RELEASE COMMAND ${here}/process/python/test_python.py ${peer})
endforeach()
tally_test(peers/openapi_lint 1800 THOROUGH RELEASE COMMAND ${here}/peers/openapi_lint.py)
# These peers are not gates.
foreach(peer hub locations)
  tally_test(peers/${peer} 1800 CAMPAIGN RELEASE COMMAND ${here}/process/python/test_python.py ${peer})
endforeach()
foreach(peer examples keycloak llama_server minio_bucket ollama_store open_log witnesses)
  tally_test(peers/${peer} 1800 CAMPAIGN RELEASE COMMAND ${here}/peers/${peer}.py)
endforeach()

# The thread-sanitized build has what its tests need. clang makes it; of the rest, clang-tidy says what clang would.
add_custom_target(threaded_programs)
add_dependencies(threaded_programs tallyd tallyd_faults sim ${threaded})

include(areas.cmake)
