# The programs that the tests run. CMakeLists.txt registers the tests.
find_program(LLD ld.lld) # links in a third of the time
if(LLD)
  add_link_options(-fuse-ld=lld)
endif()

# tests/support is linked to all test programs, without support/program.
file(GLOB support CONFIGURE_DEPENDS support/*.c support/ledger/*.c support/command/*.c support/net/*.c)
add_library(tally_support STATIC ${support})
target_include_directories(tally_support PUBLIC ${CMAKE_CURRENT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/node
  ${PROJECT_SOURCE_DIR}/tools ${PROJECT_SOURCE_DIR}/tools/tally)
target_link_libraries(tally_support PUBLIC tally_ledger tally_http_server PkgConfig::CHECK m)

# A program is linked to those folders of the node, and to the command line, whose headers it includes itself or through
# a file of tests/support: a test of lib then shows that lib needs no more.
set(folders fastpath raft store net core run)
foreach(folder ${folders})
  set(include_${folder} "\"${folder}/")
endforeach()
foreach(source ${support})
  string(REGEX REPLACE "\\.c$" ".h" header ${source})
  get_filename_component(name ${source} NAME_WE)
  file(STRINGS ${source} includes REGEX "^#include \"")
  if(EXISTS ${header})
    file(STRINGS ${header} more REGEX "^#include \"")
    list(APPEND includes ${more})
  endif()
  foreach(folder ${folders})
    if(includes MATCHES "\"${folder}/")
      string(APPEND include_${folder} "|\"support/([a-z]+/)?${name}\\.h")
    endif()
  endforeach()
endforeach()
set(include_cli "\"(auditor|bucket|cli|command|gate/models|gate/supervisor|output|pending|server|submit)/")
string(APPEND include_cli "|\"support/[a-z]+/(cli_run|log_dir|audit_rows|report_parity)\\.h")

# tally_program(name sources library...)
function(tally_program name sources)
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${sources})
  add_executable(${name} ${sources})
  target_link_libraries(${name} PRIVATE ${ARGN} tally_support)
  set(includes)
  foreach(source ${sources})
    file(STRINGS ${source} more REGEX "^#include \"")
    list(APPEND includes ${more})
  endforeach()
  if(includes MATCHES "${include_cli}")
    target_link_libraries(${name} PRIVATE tally_cli tally_ledger tally_http_server tally_internal ${POPT})
  endif()
  foreach(folder ${folders})
    if(includes MATCHES "${include_${folder}}")
      target_link_libraries(${name} PRIVATE tally_node_${folder})
    endif()
  endforeach()
endfunction()

# ---- Check suites ----

# These start threads, and run under the thread sanitizer too. They share two programs, so that build compiles no others.
set(threaded test_audit_files test_client test_client_connect test_dialer test_documents test_index_buffer test_listener
  test_manifest test_memory_budget test_mirror test_peer_net test_queue test_schedule test_service test_sidecar_state
  test_state_tree test_state_tree_keeper test_store_threads test_tile_folder test_watch test_objection
  test_client_reads test_trust_holder)
# These replace functions or start themselves again, so each is a program of its own.
set(separate test_client_connect test_gate test_memory_budget test_no_memory test_state_tree_keeper test_store_kill
  test_store_sync test_tile_folder test_trial test_policy_inputs test_input_reads)

# tally_suites(program sources library...) links several test_NAME.c into one program. Each gets the target test_NAME, and
# the symbolic link bin/test_NAME that runs it.
function(tally_suites program sources)
  set(declarations)
  set(rows)
  tally_program(${program} "${sources}" ${ARGN})
  foreach(source ${sources})
    get_filename_component(name ${source} NAME_WE)
    set_property(SOURCE ${source} PROPERTY COMPILE_DEFINITIONS main=${name}_main)
    string(APPEND declarations "int ${name}_main(void);\n")
    string(APPEND rows "    {\"${name}\", ${name}_main},\n")
    file(CREATE_LINK ${program} ${CMAKE_RUNTIME_OUTPUT_DIRECTORY}/${name} SYMBOLIC)
    add_custom_target(${name})
    add_dependencies(${name} ${program})
  endforeach()
  configure_file(support/suites.c.in ${program}.c @ONLY)
  target_sources(${program} PRIVATE ${CMAKE_CURRENT_BINARY_DIR}/${program}.c)
endfunction()

file(GLOB sources CONFIGURE_DEPENDS scenario/raft_*.c)
add_library(tally_scenario STATIC ${sources})
target_link_libraries(tally_scenario PUBLIC tally_support tally_node_raft)

# tests/sim: the simulator as a library, and `sim`, which runs given seeds.
file(GLOB sources CONFIGURE_DEPENDS sim/*.c)
list(FILTER sources EXCLUDE REGEX "/(test_[^/]*|main)\\.c$")
add_library(tally_sim STATIC ${sources})
target_link_libraries(tally_sim PUBLIC tally_support tally_node)
target_link_options(tally_sim PUBLIC -Wl,--wrap=sign_verify,--wrap=sign_detached -Wl,--undefined=__wrap_sign_verify) # verify_once.c
add_executable(sim sim/main.c)
target_link_libraries(sim PRIVATE tally_sim)

# The suites of one folder share a program.
file(MAKE_DIRECTORY ${CMAKE_RUNTIME_OUTPUT_DIRECTORY})
file(GLOB suites CONFIGURE_DEPENDS RELATIVE ${CMAKE_CURRENT_SOURCE_DIR} unit/*/test_*.c scenario/test_*.c store/test_*.c
  sim/test_*.c conformance/test_*.c)
set(libraries_of_suites_scenario tally_scenario)
set(libraries_of_suites_sim tally_sim)
set(programs)
foreach(source ${suites})
  get_filename_component(name ${source} NAME_WE)
  get_filename_component(folder ${source} DIRECTORY)
  if(folder MATCHES "^unit/")
    set_property(SOURCE ${source} PROPERTY COMPILE_OPTIONS -O0) # they take longer to compile than to run
  endif()
  if(name IN_LIST separate)
    tally_program(${name} ${source})
    continue()
  elseif(name IN_LIST threaded)
    set(folder threads)
    if(source MATCHES "^unit/(artifact|base|client|recorder|state_tree|wire)/")
      set(folder threads_of_lib)
    endif()
  endif()
  string(MAKE_C_IDENTIFIER suites_${folder} program)
  list(APPEND programs ${program})
  list(APPEND sources_of_${program} ${source})
endforeach()
list(REMOVE_DUPLICATES programs)
foreach(program ${programs})
  tally_suites(${program} "${sources_of_${program}}" ${libraries_of_${program}})
endforeach()
target_link_options(test_no_memory PRIVATE
  -Wl,--wrap=malloc,--wrap=calloc,--wrap=realloc,--wrap=reallocarray,--wrap=strdup
  -Wl,--wrap=arena_strdup,--wrap=arena_extend,--wrap=arena_alloc,--wrap=arena_zalloc,--wrap=arena_copy,--wrap=arena_grow)
target_link_options(test_client_connect PRIVATE
  -Wl,--wrap=getaddrinfo,--wrap=nng_aio_abort,--wrap=nng_aio_result,--wrap=nng_sleep_aio)
target_link_options(test_trial PRIVATE -Wl,--wrap=govern_gather,--wrap=govern_change)
target_link_options(test_policy_inputs PRIVATE -Wl,--wrap=strcmp)
target_link_options(test_input_reads PRIVATE
  -Wl,--wrap=licence_of_content,--wrap=licence_of_subject,--wrap=class_of_subject,--wrap=test_data_load)
target_link_options(test_gate PRIVATE -Wl,--wrap=remote_log_status)
set_target_properties(test_store_sync PROPERTIES ENABLE_EXPORTS ON) # librocksdb then calls its fdatasync, too

# ---- other programs ----

# Every test runs through it, so it is never sanitized.
add_executable(run_test support/program/run_test.c)
target_link_libraries(run_test PRIVATE tally_flags)
target_compile_options(run_test PRIVATE -fno-sanitize=all)
target_link_options(run_test PRIVATE -fno-sanitize=all)

file(GLOB sources CONFIGURE_DEPENDS eligibility/*.c)
add_library(eligibility_objects OBJECT ${sources})
target_link_libraries(eligibility_objects PRIVATE tally_support tally_cli)
add_executable(eligibility_driver $<TARGET_OBJECTS:eligibility_objects>)
target_link_libraries(eligibility_driver PRIVATE tally_support tally_cli tally_ledger tally_http_server tally_node_store
  tally_internal ${POPT})

# The same program with the small caps of governance/state/cap.h. Its copy of tally_internal has another cap.c. The other
# archives are linked by path, because their targets pull in tally_internal.
add_library(tally_small_caps STATIC ${PROJECT_SOURCE_DIR}/lib/governance/state/cap.c $<TARGET_OBJECTS:tally_internal>
  $<TARGET_OBJECTS:tally_proto> "$<FILTER:$<TARGET_OBJECTS:tally_objects>,EXCLUDE,/state/cap\\.c\\.o$>")
target_compile_definitions(tally_small_caps PRIVATE TALLY_SMALL_CAPS)
target_include_directories(tally_small_caps PRIVATE ${PROJECT_SOURCE_DIR}/lib)
get_target_property(libraries tally_objects LINK_LIBRARIES)
target_link_libraries(tally_small_caps PUBLIC ${libraries} PkgConfig::YAML)
add_executable(eligibility_driver_small $<TARGET_OBJECTS:eligibility_objects>)
foreach(archive tally_support tally_cli tally_node_store tally_ledger tally_http_server)
  target_link_libraries(eligibility_driver_small PRIVATE $<TARGET_FILE:${archive}>)
  add_dependencies(eligibility_driver_small ${archive})
endforeach()
target_link_libraries(eligibility_driver_small PRIVATE ${STATIC_cjose} tally_small_caps tally_llhttp PkgConfig::CHECK ${STATIC_expat}
  ${STATIC_sqlite3} ${ROCKSDB} ${POPT} m)
add_dependencies(eligibility_driver eligibility_driver_small) # tests/eligibility/run needs both
foreach(program eligibility_driver eligibility_driver_small)
  target_link_options(${program} PRIVATE -Wl,--wrap=clock_wall_ms)
endforeach()

# The explorer always has the small caps.
file(GLOB sources CONFIGURE_DEPENDS explorer/*.c)
add_library(explorer_objects OBJECT ${sources})
target_link_libraries(explorer_objects PRIVATE tally_support)
add_executable(explorer $<TARGET_OBJECTS:explorer_objects>)
target_link_libraries(explorer PRIVATE $<TARGET_FILE:tally_support> $<TARGET_FILE:tally_ledger> tally_small_caps
  PkgConfig::CHECK ${STATIC_sqlite3} m)
add_dependencies(explorer tally_support tally_ledger)

file(GLOB sources CONFIGURE_DEPENDS ageing/*.c)
tally_program(ageing "${sources}")

file(GLOB sources CONFIGURE_DEPENDS limits/*.c)
tally_program(limits "${sources}")
target_link_options(limits PRIVATE # planted.c
  -Wl,--wrap=govern_gather,--wrap=state_get,--wrap=state_set,--wrap=state_subject,--wrap=policy_decide,--wrap=decide)

# Fuzz targets: libFuzzer where TALLY_FUZZ is on; else a main() that gives the target every file of its corpus and seeded
# mutations of them.
add_library(tally_fuzz_replay OBJECT fuzz/replay_main.c)
target_link_libraries(tally_fuzz_replay PRIVATE tally_support)
file(GLOB fuzz_sources CONFIGURE_DEPENDS fuzz/fuzz_*.c)
foreach(source ${fuzz_sources})
  get_filename_component(name ${source} NAME_WE)
  if(TALLY_FUZZ)
    tally_program(${name} ${source} -fsanitize=fuzzer)
  else()
    tally_program(${name} ${source} tally_fuzz_replay)
  endif()
endforeach()

# Measuring programs are run by hand. They are built, so that they keep compiling.
file(GLOB sources CONFIGURE_DEPENDS bench/bench_*.c)
foreach(source ${sources})
  get_filename_component(name ${source} NAME_WE)
  tally_program(${name} ${source})
endforeach()

# Users of the static libtally.
foreach(user own_names record_event record_command gate_loader follow_log)
  add_executable(${user} conformance/${user}.c)
  target_include_directories(${user} PRIVATE ${PROJECT_SOURCE_DIR}/lib/include)
  target_link_libraries(${user} PRIVATE ${CMAKE_BINARY_DIR}/lib/libtally.a PkgConfig::SODIUM PkgConfig::SSL PkgConfig::CRYPTO
    PkgConfig::JANSSON ${UTF8PROC} PkgConfig::PROTOBUF_C PkgConfig::ZLIB PkgConfig::ZSTD PkgConfig::EVENT PkgConfig::CURL nng::nng
    Threads::Threads)
  add_dependencies(${user} tally_archive)
endforeach()

# Programs that scripts start. The opening comment of each source file says what it does.
foreach(name chain_vectors client_data_forms grow http_peer impostor member offline_draft parity recorder replica signed_logs steady
    supervise tally_killed watchers)
  tally_program(${name} support/program/${name}.c)
endforeach()
target_link_libraries(impostor PRIVATE PkgConfig::SODIUM)

# tallyd_faults is tallyd whose disk, clock and rules obey the test.
add_executable(tallyd_faults ${PROJECT_SOURCE_DIR}/node/main.c support/program/fault_io.c support/program/fault_rules.c)
target_include_directories(tallyd_faults PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(tallyd_faults PRIVATE tally_build_id tally_node ${POPT})
target_link_options(tallyd_faults PRIVATE -rdynamic -Wl,--wrap=govern_gather,--wrap=govern_change,--wrap=eligibility_answer)

# The target `scrambled` builds tally, tallyd and libtally.a with scrambled sentences (support/scramble/scramble.h). They have
# the names and the layout of the real ones, below the folder `scrambled`.
set(scrambled ${CMAKE_BINARY_DIR}/scrambled)
set(wrap_libtally tally_diag_set eligibility_answer eligibility_review eligibility_obstacle_find proto_encode)
set(wrap_server call_json call_result call_problem call_refuse ledger_approvals_replayed)
foreach(part libtally server)
  list(TRANSFORM wrap_${part} PREPEND --wrap=)
  add_library(scramble_${part} OBJECT support/scramble/${part}.c)
  target_include_directories(scramble_${part} PRIVATE ${CMAKE_CURRENT_SOURCE_DIR} ${PROJECT_SOURCE_DIR}/tools)
  target_link_libraries(scramble_${part} PRIVATE tally_objects)
  list(TRANSFORM wrap_${part} PREPEND LINKER: OUTPUT_VARIABLE link_${part})
  target_link_options(scramble_${part} INTERFACE ${link_${part}})
endforeach()
add_executable(tally_scrambled ${PROJECT_SOURCE_DIR}/tools/tally/main.c)
target_link_libraries(tally_scrambled PRIVATE scramble_libtally scramble_server tally_build_id tally_cli tally_ledger
  tally_http_server ${POPT})
add_executable(tallyd_scrambled $<TARGET_OBJECTS:tallyd_main>)
target_link_libraries(tallyd_scrambled PRIVATE scramble_libtally tally_build_id tally_node ${POPT})
foreach(program tally tallyd)
  set_target_properties(${program}_scrambled PROPERTIES OUTPUT_NAME ${program} RUNTIME_OUTPUT_DIRECTORY ${scrambled}/bin)
endforeach()
set(objects $<TARGET_OBJECTS:tally_objects> $<TARGET_OBJECTS:tally_proto> $<TARGET_OBJECTS:scramble_libtally>)
add_custom_command(OUTPUT ${scrambled}/lib/libtally.a
  COMMAND ${CMAKE_LINKER} -r ${wrap_libtally} -o scrambled.o ${objects}
  COMMAND ${CMAKE_OBJCOPY} --localize-hidden scrambled.o
  COMMAND ${CMAKE_AR} rcs ${scrambled}/lib/libtally.a scrambled.o
  DEPENDS tally_objects tally_proto scramble_libtally ${objects}
  COMMAND_EXPAND_LISTS VERBATIM)
add_custom_target(scrambled ALL DEPENDS tally_scrambled tallyd_scrambled ${scrambled}/lib/libtally.a)

# network_faults is the network of tests/process/chaos.
add_executable(network_faults support/program/network_faults.c support/program/network_faults_line.c)
target_include_directories(network_faults PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
target_link_libraries(network_faults PRIVATE tally_flags)

# What CI runs from the release build. The sanitized build has the fuzz targets, and keeps the measuring programs compiling.
get_directory_property(targets BUILDSYSTEM_TARGETS)
list(FILTER targets EXCLUDE REGEX "^(fuzz|bench)_")
add_custom_target(tested_programs)
add_dependencies(tested_programs ${targets} tally tallyd tally_shared)
