# Every test is a ctest test with a label (its tier) and a TIMEOUT; docs/internals/testing.md explains the tiers.
pkg_check_modules(CHECK REQUIRED IMPORTED_TARGET check)
include(ProcessorCount)
ProcessorCount(processors)
option(TALLY_OTHER_BUILDS "also test a release and a thread-sanitized build" OFF)
set(release ${PROJECT_SOURCE_DIR}/build/release) # that of cluster/demo and tests/sim/run
set(threads ${CMAKE_BINARY_DIR}/threads) # by clang, with the thread sanitizer

set(shared "$ENV{TALLY_SHARED}")
if(shared STREQUAL "")
  get_filename_component(shared ${PROJECT_SOURCE_DIR}/../shared ABSOLUTE)
endif()
# Some two hundred programs are linked: with lld in a third of the time.
find_program(LLD ld.lld)
if(LLD)
  add_link_options(-fuse-ld=lld)
endif()

set(environment CK_DEFAULT_TIMEOUT=150 "TALLY_SHARED=${shared}" "TALLY_BIN_DIR=${CMAKE_BINARY_DIR}/bin"
  "TALLY_SOURCE_DIR=${PROJECT_SOURCE_DIR}" "TALLY_BUILD_DIR=${CMAKE_BINARY_DIR}"
  "XDG_DATA_HOME=${CMAKE_BINARY_DIR}/data" TALLY_DOCUMENTS= # no test writes to the home folder
  "TSAN_OPTIONS=ignore_noninstrumented_modules=1 halt_on_error=1"
  "UBSAN_OPTIONS=print_stacktrace=1" ASAN_OPTIONS=handle_abort=1)

# Programs that start threads; they run under the thread sanitizer too.
set(threaded test_audit_files test_client test_client_connect test_dialer test_documents test_listener test_manifest test_state_tree test_state_tree_keeper test_peer_net test_queue
  test_index_buffer test_memory_budget test_schedule test_service test_sidecar_state test_store_threads test_tile_folder test_mirror test_watch)

# tests/support is linked to all test programs, without support/program.
file(GLOB support CONFIGURE_DEPENDS support/*.c support/ledger/*.c support/command/*.c support/net/*.c)
add_library(tally_support STATIC ${support})
target_include_directories(tally_support PUBLIC ${CMAKE_CURRENT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/node ${PROJECT_SOURCE_DIR}/tools/tally)
target_link_libraries(tally_support PUBLIC tally_internal PkgConfig::CHECK m)

# A program is linked to those folders of the node, and to the command line, whose headers it includes itself or through
# a file of tests/support: a test of lib/ then shows that lib/ needs no more.
set(folders fastpath raft store ledger net core run)
foreach(folder ${folders})
  set(include_${folder} "#include \"${folder}/")
  foreach(source ${support})
    string(REGEX REPLACE "\\.c$" ".h" header ${source})
    get_filename_component(name ${source} NAME_WE)
    file(STRINGS ${source} found REGEX "#include \"${folder}/")
    set(found_in_header)
    if(EXISTS ${header})
      file(STRINGS ${header} found_in_header REGEX "#include \"${folder}/")
    endif()
    if(found OR found_in_header)
      string(APPEND include_${folder} "|#include \"support/([a-z]+/)?${name}\\.h")
    endif()
  endforeach()
endforeach()

# tally_program(name source library...)
function(tally_program name source)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${source})
  add_executable(${name} ${source})
  target_link_libraries(${name} PRIVATE ${ARGN} tally_support)
  file(STRINGS ${source} found REGEX "#include \"((cli|log|explain|query|submit|report|evidence|server|command)/|support/[a-z]+/(cli_run|log_dir|audit_rows|report_parity)\\.h)")
  if(found)
    target_link_libraries(${name} PRIVATE tally_cli tally_node_ledger tally_internal ${POPT})
  endif()
  foreach(folder ${folders})
    file(STRINGS ${source} found REGEX "${include_${folder}}")
    if(found)
      target_link_libraries(${name} PRIVATE tally_node_${folder})
    endif()
  endforeach()
endfunction()

# tally_test(name label timeout command...): what computes gives way to the real processes, whose elections are in a hurry.
# Tests with the lock `processors` use all of them, one at a time. They do not set PROCESSORS: ctest would start them only
# when that many slots are free at once, which is at the end of the run.
function(tally_test name label timeout)
  list(POP_FRONT ARGN program)
  if(TARGET ${program})
    set_property(GLOBAL PROPERTY targets_of_${name} ${program})
    set(program $<TARGET_FILE:${program}>)
  else()
    set_property(GLOBAL PROPERTY targets_of_${name} tally tallyd)
  endif()
  if(NOT label MATCHES "^(process|threads)")
    set(program nice ${program})
  endif()
  add_test(NAME ${name} COMMAND ${program} ${ARGN} WORKING_DIRECTORY ${PROJECT_SOURCE_DIR})
  set_tests_properties(${name} PROPERTIES TIMEOUT ${timeout} LABELS "${label}" ENVIRONMENT "${environment}")
endfunction()

if(EXISTS ${PROJECT_SOURCE_DIR}/tools/dev/check)
  # With an empty cache, the analysis needs half an hour of processor time, and it yields to the process tests.
  tally_test(gate gate 3600 ${PROJECT_SOURCE_DIR}/tools/dev/check ${CMAKE_BINARY_DIR})
  set_tests_properties(gate PROPERTIES COST 4900 RESOURCE_LOCK processors)
endif()
tally_test(gate/layers gate 60 ${CMAKE_CURRENT_SOURCE_DIR}/gate/test_layers.py)
tally_test(gate/lint_scripts gate 600 ${CMAKE_CURRENT_SOURCE_DIR}/gate/test_lint_scripts.py)
tally_test(gate/retired_words gate 60 ${CMAKE_CURRENT_SOURCE_DIR}/gate/test_retired_words.py)

# One Check program per test_*.c, there or in a room.
function(tally_tier tier timeout)
  file(GLOB sources CONFIGURE_DEPENDS ${tier}/test_*.c ${tier}/*/test_*.c)
  foreach(source ${sources})
    get_filename_component(name ${source} NAME_WE)
    tally_program(${name} ${source} ${ARGN})
    if(tier STREQUAL unit)
      target_compile_options(${name} PRIVATE -O0) # run once: to compile them is what costs
    endif()
    set(labels ${tier})
    if(name IN_LIST threaded)
      list(APPEND labels threads)
    endif()
    tally_test(${tier}/${name} "${labels}" ${timeout} ${name})
    if(TALLY_OTHER_BUILDS AND name IN_LIST threaded)
      tally_test(threads/${name} threads 600 ${threads}/bin/${name})
      set_tests_properties(threads/${name} PROPERTIES FIXTURES_REQUIRED threads RESOURCE_LOCK hurry COST 5500)
    endif()
  endforeach()
endfunction()

tally_tier(unit 900) # they yield to the process tests, and can then take ten times as long as alone
if(TALLY_OTHER_BUILDS)
  set_property(TEST threads/test_mirror APPEND PROPERTY ENVIRONMENT CK_RUN_CASE=threads)
endif()
target_link_options(test_no_memory PRIVATE
  -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc,--wrap=arena_alloc,--wrap=arena_zalloc,--wrap=arena_copy,--wrap=arena_grow)
target_link_options(test_client_connect PRIVATE
  -Wl,--wrap=getaddrinfo,--wrap=nng_aio_abort,--wrap=nng_aio_result,--wrap=nng_sleep_aio)
target_link_options(test_gate PRIVATE -Wl,--wrap=gate_fetch)
# The policies that are installed, with their own cases and persons.
set(policies ${PROJECT_SOURCE_DIR}/tools/policies)
foreach(pack default small pipeline)
  set(pack_path ${policies}/${pack})
  tally_test(unit/${pack}_policy unit 60 tally policy test --every-rule ${pack_path}.yaml ${pack_path}.cases.yaml)
  tally_test(unit/${pack}_policy_persons unit 60 tally policy check --persons=${pack_path}.persons.yaml ${pack_path}.yaml)
endforeach()
tally_test(unit/small_policy_one_away unit 60 tally policy check --one-away --persons=${policies}/small.persons.yaml
  ${policies}/small.yaml)
tally_test(unit/shared_policy_rules unit 60 ${CMAKE_CURRENT_SOURCE_DIR}/unit/policy/shared_rules.py ${policies})

# The tables in docs/ are those that tally prints.
tally_test(unit/tables unit 60 ${PROJECT_SOURCE_DIR}/tools/dev/tables --check $<TARGET_FILE:tally>)

file(GLOB raft_sources CONFIGURE_DEPENDS scenario/raft_*.c)
add_library(tally_scenario STATIC ${raft_sources})
target_link_libraries(tally_scenario PUBLIC tally_support tally_node_raft)
tally_tier(scenario 300 tally_scenario)
tally_tier(store 300)
# Its fdatasync takes the place of libc's for librocksdb, too.
set_target_properties(test_store_sync PROPERTIES ENABLE_EXPORTS ON)

# tests/sim: the simulator as a library, its Check programs, and `sim`, which runs given seeds.
file(GLOB sim_sources CONFIGURE_DEPENDS sim/*.c)
list(FILTER sim_sources EXCLUDE REGEX "/(test_[^/]*|main)\\.c$")
if(sim_sources)
  add_library(tally_sim STATIC ${sim_sources})
  target_link_libraries(tally_sim PUBLIC tally_support tally_node)
  target_link_options(tally_sim PUBLIC -Wl,--wrap=sign_verify,--wrap=sign_detached -Wl,--undefined=__wrap_sign_verify) # verify_once.c
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/sim/main.c)
    add_executable(sim sim/main.c)
    target_link_libraries(sim PRIVATE tally_sim)
    # Seeds in a build that is fast, twice as many as the hardest mutant needs, and some with sanitizers.
    # Every failure names the seed that repeats it.
    set(seeds --seeds=500 --seconds=200 --jobs=${processors})
    if(TALLY_OTHER_BUILDS)
      tally_test(sim/seeds sim 900 ${release}/bin/sim ${seeds})
      tally_test(sim/replay sim 300 ${CMAKE_CURRENT_SOURCE_DIR}/sim/replay ${release}/bin ${threads}/bin)
      set_tests_properties(sim/seeds PROPERTIES FIXTURES_REQUIRED release)
      set_tests_properties(sim/replay PROPERTIES FIXTURES_REQUIRED "release;threads")
    else()
      tally_test(sim/seeds sim 900 sim ${seeds})
    endif()
    set_tests_properties(sim/seeds PROPERTIES RESOURCE_LOCK processors COST 4800)
    tally_test(sim/sanitized sim 300 sim --first-seed=100001 --seeds=30 --seconds=60)
  endif()
  tally_tier(sim 600 tally_sim)
endif()

# tests/eligibility: a reference model and the real ledger play the same generated histories.
tally_program(eligibility_driver ${CMAKE_CURRENT_SOURCE_DIR}/eligibility/driver.c
  tally_cli tally_node_ledger tally_node_store tally_internal ${POPT})
target_sources(eligibility_driver PRIVATE eligibility/disclosure.c eligibility/programs.c eligibility/surfaces.c)
target_link_options(eligibility_driver PRIVATE -Wl,--wrap=clock_wall_ms)
tally_test(eligibility/histories eligibility 900 ${CMAKE_CURRENT_SOURCE_DIR}/eligibility/run)

# Every mutant applies and compiles; tests/mutation/run without --check shows that the tests kill them.
tally_test(mutation/format mutation 60 ${CMAKE_CURRENT_SOURCE_DIR}/mutation/test_mutants.py)
tally_test(mutation/mutants mutation 300 ${CMAKE_CURRENT_SOURCE_DIR}/mutation/run --check=${CMAKE_BINARY_DIR})

# Fuzz targets: libFuzzer where TALLY_FUZZ is on; else a main() that gives the target every file
# of its corpus and seeded mutations of them.
# Mutations of inputs that take long: a whole ledger each, or signatures.
set(mutations_apply 500)
set(mutations_attest 1000)
set(mutations_status 1000)
set(mutations_edwards 1000)
set(mutations_fork 3000)
file(GLOB fuzz_sources CONFIGURE_DEPENDS fuzz/fuzz_*.c)
foreach(source ${fuzz_sources})
  get_filename_component(name ${source} NAME_WE)
  string(REGEX REPLACE "^fuzz_" "" stem ${name})
  set(corpus ${CMAKE_CURRENT_SOURCE_DIR}/fuzz/corpus/${stem})
  if(TALLY_FUZZ)
    tally_program(${name} ${source})
    target_link_options(${name} PRIVATE -fsanitize=fuzzer)
    file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/fuzz/${stem})
    set(arguments -runs=20000 -seed=1 -max_len=65536 ${CMAKE_BINARY_DIR}/fuzz/${stem})
  else()
    tally_program(${name} ${source})
    target_sources(${name} PRIVATE fuzz/replay_main.c)
    set(arguments)
  endif()
  tally_test(fuzz/${stem} fuzz 180 ${name} ${arguments} ${corpus} ${mutations_${stem}})
endforeach()

# Measuring programs: built, so that they stay right, and run by hand.
file(GLOB bench_sources CONFIGURE_DEPENDS bench/bench_*.c)
foreach(source ${bench_sources})
  get_filename_component(name ${source} NAME_WE)
  tally_program(${name} ${source})
endforeach()

# What is installed is what was promised: names, dependencies, headers, both package files.
tally_tier(conformance 180)
foreach(user own_names record_event record_command gate_loader follow_log)
  add_executable(${user} conformance/${user}.c)
  target_include_directories(${user} PRIVATE ${PROJECT_SOURCE_DIR}/lib/include)
  target_link_libraries(${user} PRIVATE ${CMAKE_BINARY_DIR}/lib/libtally.a PkgConfig::SODIUM PkgConfig::SSL PkgConfig::CRYPTO
    PkgConfig::JANSSON PkgConfig::PROTOBUF_C PkgConfig::ZLIB PkgConfig::ZSTD PkgConfig::EVENT nng::nng Threads::Threads)
  add_dependencies(${user} tally_archive)
endforeach()
tally_test(conformance/own_names conformance 60 own_names)
foreach(source exports install)
  if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/conformance/${source}.sh)
    tally_test(conformance/${source} conformance 180
      ${CMAKE_CURRENT_SOURCE_DIR}/conformance/${source}.sh "${TALLY_SANITIZE}")
  endif()
endforeach()

# Real processes mostly wait, so they run beside each other and beside what computes: each of them was seen to pass on a
# machine with a load of 18. Where a disk or a reader is in a hurry, one at a time and before the others.
# They run what ships; where bytes of strangers come in, and where commands are tried, the sanitized build.
# tallyd_faults is tallyd whose disk and clock obey the test.
# Two stories have nodes of the thread-sanitized build, which are ten times as slow and still have to elect a leader.
set(sanitized test_bad_input test_serve test_console test_console_https test_disk_fault test_halt test_hostile test_http test_library test_recorder test_root test_stop test_story
  test_workflow test_http_client test_everything)
set(threaded_nodes test_damage_running test_members)
# Where nodes are what is tested, commands come from the release: a sanitized one takes ten times as long to start.
set(nodes_alone ${threaded_nodes} test_disk_fault test_halt test_hostile test_recorder test_stop)
set(long test_chaos test_damage test_hostile test_python test_routine_operations test_story) # these first, so that the end is even
set(arguments_test_routine_operations lost-node recovery) # all steps take minutes
file(GLOB scripts CONFIGURE_DEPENDS process/test_*.sh process/test_*.py)
foreach(script ${scripts})
  get_filename_component(name ${script} NAME_WE)
  set(priority nice -n 5)
  set(order COST 4000)
  if(name STREQUAL test_disk_fault OR name IN_LIST threaded_nodes)
    set(priority)
    set(order COST 6000 RESOURCE_LOCK hurry)
  elseif(name IN_LIST long)
    set(order COST 5000)
  endif()
  tally_test(process/${name} process 900 ${priority} ${script} ${arguments_${name}})
  set_tests_properties(process/${name} PROPERTIES SKIP_RETURN_CODE 77 ${order})
  set(bin ${CMAKE_BINARY_DIR}/bin)
  set(needs)
  if(TALLY_OTHER_BUILDS AND name IN_LIST threaded_nodes)
    set(bin ${threads}/bin)
    set(needs threads)
    set_tests_properties(process/${name} PROPERTIES LABELS "process;threads")
  elseif(TALLY_OTHER_BUILDS AND NOT name IN_LIST sanitized)
    set(bin ${release}/bin)
    set(needs release)
  endif()
  set(commands)
  if(TALLY_OTHER_BUILDS AND name IN_LIST nodes_alone)
    set(commands ${release}/commands)
    list(APPEND needs release)
  endif()
  set_tests_properties(process/${name} PROPERTIES FIXTURES_REQUIRED "${needs}"
    ENVIRONMENT "${environment};TALLY_BIN_DIR=${bin};TALLY_COMMANDS=${commands}")
endforeach()
if(TARGET tallyd AND EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/support/program/fault_io.c)
  add_executable(tallyd_faults ${PROJECT_SOURCE_DIR}/node/main.c support/program/fault_io.c)
  target_include_directories(tallyd_faults PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
  target_link_libraries(tallyd_faults PRIVATE tally_build_id tally_node ${POPT})
  target_link_options(tallyd_faults PRIVATE -rdynamic)
endif()

# What was released keeps working.
file(GLOB scripts CONFIGURE_DEPENDS released/test_*)
foreach(script ${scripts})
  get_filename_component(name ${script} NAME_WE)
  tally_test(released/${name} released 900 ${script})
  set_tests_properties(released/${name} PROPERTIES SKIP_RETURN_CODE 77)
endforeach()

# network_faults: the network of tests/process/chaos.
add_executable(network_faults support/program/network_faults.c support/program/network_faults_line.c)
target_include_directories(network_faults PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(network_faults PRIVATE tally_flags)

# impostor: a member's name and, or not, its key, for process/hostile.
tally_program(impostor ${CMAKE_CURRENT_SOURCE_DIR}/support/program/impostor.c)
target_link_libraries(impostor PRIVATE PkgConfig::SODIUM)

# http_peer: the HTTP server and client without a ledger, for process/test_http.
tally_program(http_peer ${CMAKE_CURRENT_SOURCE_DIR}/support/program/http_peer.c)

# steady: clients that stay, for process/chaos.
tally_program(steady ${CMAKE_CURRENT_SOURCE_DIR}/support/program/steady.c)

# watchers: watches of libtally, for process/test_watchers and bench/run.
tally_program(watchers ${CMAKE_CURRENT_SOURCE_DIR}/support/program/watchers.c)

# grow: a client that makes the state tree large, for bench/large and bench/server.
tally_program(grow ${CMAKE_CURRENT_SOURCE_DIR}/support/program/grow.c)

# parity: compares the reports of an export with and without --state.
tally_program(parity ${CMAKE_CURRENT_SOURCE_DIR}/support/program/parity.c)

# chain_vectors: receipts with good and damaged chains, for process/test_verifier.
tally_program(chain_vectors ${CMAKE_CURRENT_SOURCE_DIR}/support/program/chain_vectors.c)

# client_data_forms: parses the client data of passkeys, for process/test_verifier.
tally_program(client_data_forms ${CMAKE_CURRENT_SOURCE_DIR}/support/program/client_data_forms.c)

# recorder: many threads that record through one service, for process/test_recorder.
tally_program(recorder ${CMAKE_CURRENT_SOURCE_DIR}/support/program/recorder.c)

# replica: the functions of tally/replica.h, for process/test_replicas.
tally_program(replica ${CMAKE_CURRENT_SOURCE_DIR}/support/program/replica.c)

# signed_logs and tally_killed: false logs and crashes, for the auditor's witness.
tally_program(signed_logs ${CMAKE_CURRENT_SOURCE_DIR}/support/program/signed_logs.c)
tally_program(tally_killed ${CMAKE_CURRENT_SOURCE_DIR}/support/program/tally_killed.c)

# supervise: the supervisor of `tally exec` without a ledger, for process/test_supervisor.
tally_program(supervise ${CMAKE_CURRENT_SOURCE_DIR}/support/program/supervise.c)

# member: what released/mixed asks of members.
tally_program(member ${CMAKE_CURRENT_SOURCE_DIR}/support/program/member.c)

# The other builds, each with its own tree. clang makes the threaded one; of the rest clang-tidy says what clang would.
if(TALLY_OTHER_BUILDS)
  file(MAKE_DIRECTORY ${release}/commands)
  file(CREATE_LINK ../bin/tally ${release}/commands/tally SYMBOLIC)
  tally_test(build/release other 1200 ${PROJECT_SOURCE_DIR}/tools/dev/build ${release} -DCMAKE_BUILD_TYPE=RelWithDebInfo
    -DTALLY_TESTS=ON -- tally tallyd tallyd_faults tally-signer-pkcs11 sim network_faults steady impostor record_event
    signed_logs tally_killed tally-static record_command watchers replica supervise parity chain_vectors
    client_data_forms)
  tally_test(build/threads other 1200 ${PROJECT_SOURCE_DIR}/tools/dev/build ${threads} -DCMAKE_C_COMPILER=clang
    -DCMAKE_CXX_COMPILER=clang++ -DCMAKE_BUILD_TYPE=Debug -DTALLY_SANITIZE=thread
    -- tallyd tallyd_faults sim ${threaded})
  foreach(build release threads)
    set_tests_properties(build/${build} PROPERTIES FIXTURES_SETUP ${build} RESOURCE_LOCK processors)
  endforeach()
  set_tests_properties(build/threads PROPERTIES DEPENDS build/release) # more tests wait for that one
endif()

include(areas.cmake)
