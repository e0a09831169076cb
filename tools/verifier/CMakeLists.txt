# `tally verify` and `tally report statement` as two WebAssembly modules, and the page that contains both.
# cluster/verifier builds this project.
cmake_minimum_required(VERSION 4.4)
set(CMAKE_SYSTEM_NAME Generic)
set(CMAKE_C_COMPILER clang-22)
set(CMAKE_C_COMPILER_TARGET wasm32-wasip1)
set(CMAKE_TRY_COMPILE_TARGET_TYPE STATIC_LIBRARY)
set(CMAKE_C_FLAGS "" CACHE STRING "the environment must not change the module")
set(CMAKE_EXE_LINKER_FLAGS "" CACHE STRING "the environment must not change the module")
project(tally_verifier C)

cmake_path(SET top NORMALIZE ${PROJECT_SOURCE_DIR}/../..)
string(REGEX REPLACE "/$" "" top ${top})
set(sources ${CMAKE_BINARY_DIR}/sources) # from ./fetch
set(CMAKE_C_STANDARD 23)
find_program(PROTOC_C protoc-c REQUIRED)
find_program(CCACHE ccache)
if(CCACHE)
  set(CMAKE_C_COMPILER_LAUNCHER env CCACHE_DEPEND=1 CCACHE_BASEDIR=${top} ${CCACHE}) # as in the main project
endif()

# No header comes from the host's libraries, and __FILE__ has no folder, so the module does not depend on where it is built.
add_compile_options(-O2 -nostdlibinc "SHELL:-isystem /usr/include/wasm32-wasi" -Wno-builtin-macro-redefined
  -D__FILE__=__FILE_NAME__ -D_GNU_SOURCE -D_WASI_EMULATED_GETPID)
# Every runtime has the instructions of WebAssembly 1.0. Debian's wasi-libc is in the folder of the target's former name.
add_compile_options(-mcpu=mvp)
add_link_options(-mcpu=mvp -B/usr/lib/wasm32-wasi -L/usr/lib/wasm32-wasi)

# ---- the libraries: only the files that verification calls ----
set(sodium ${sources}/libsodium/src/libsodium)
set(VERSION 1.0.18)
configure_file(${sodium}/include/sodium/version.h.in ${sodium}/include/sodium/version.h @ONLY)
set(json_inline inline)
set(json_have_long_long 1)
foreach(feature localeconv atomic_builtins sync_builtins)
  set(json_have_${feature} 0)
endforeach()
configure_file(${sources}/jansson/src/jansson_config.h.in ${sources}/jansson/src/jansson_config.h @ONLY)
file(CONFIGURE OUTPUT ${sources}/jansson/src/jansson_private_config.h CONTENT "")

set(library_files)
macro(take_files folder)
  foreach(name ${ARGN})
    list(APPEND library_files ${folder}/${name}.c)
  endforeach()
endmacro()
take_files(${sodium} crypto_sign/crypto_sign crypto_sign/ed25519/ref10/open crypto_core/ed25519/ref10/ed25519_ref10
  crypto_sign/ed25519/ref10/sign crypto_hash/sha256/cp/hash_sha256_cp crypto_hash/sha512/cp/hash_sha512_cp
  crypto_verify/sodium/verify crypto_shorthash/crypto_shorthash crypto_shorthash/siphash24/ref/shorthash_siphash24_ref
  sodium/codecs sodium/utils)
take_files(${sources}/jansson/src dump error hashtable hashtable_seed load memory pack_unpack strbuffer strconv utf value)
take_files(${sources}/libyaml/src api loader parser reader scanner)
take_files(${sources}/zlib adler32 crc32 inffast inflate inftrees zutil)
take_files(${sources}/protobuf-c/protobuf-c protobuf-c)
take_files(${sources}/utf8proc utf8proc) # the linker drops its tables of properties
include(${top}/lib/schemas.cmake)
add_library(libraries OBJECT ${library_files} ${generated_c})
# Calls and memory accesses are expensive in WebAssembly. Inlining keeps the state of SHA-256 in local variables.
target_compile_options(libraries PRIVATE -w -flto)
set_target_properties(libraries PROPERTIES C_STANDARD 17) # zlib defines functions without prototypes
set_source_files_properties(${sodium}/crypto_hash/sha256/cp/hash_sha256_cp.c PROPERTIES
  COMPILE_OPTIONS "-O3;-mllvm;-inline-threshold=10000")
target_compile_definitions(libraries PRIVATE CONFIGURED NATIVE_LITTLE_ENDIAN HAVE_EXPLICIT_BZERO HAVE_STDINT_H
  _WASI_EMULATED_SIGNAL YAML_VERSION_STRING="0.2.5" YAML_VERSION_MAJOR=0 YAML_VERSION_MINOR=2 YAML_VERSION_PATCH=5)
target_include_directories(libraries PRIVATE ${sodium}/include/sodium)
target_include_directories(libraries SYSTEM PUBLIC ${generated} ${sodium}/include ${sources}/jansson/src
  ${sources}/libyaml/include ${sources}/zlib ${sources}/protobuf-c ${sources}/utf8proc)

# ---- Tally: no network, database or key file. A call that leads outside a module's lists fails its link. ----

# Compiles the files of patterns such as folder/{a,b*}.c as an object library.
function(tally_objects target)
  set(files)
  foreach(pattern ${ARGN})
    string(REGEX MATCH "(.*){(.*)}(.*)" _ ${pattern})
    string(REPLACE "," ";" names ${CMAKE_MATCH_2})
    list(TRANSFORM names PREPEND ${top}/${CMAKE_MATCH_1})
    list(TRANSFORM names APPEND ${CMAKE_MATCH_3})
    file(GLOB found CONFIGURE_DEPENDS ${names})
    list(APPEND files ${found})
  endforeach()
  # A file may be in both lists, so that adding it to one never breaks the other module.
  if(TARGET shared)
    get_target_property(taken shared SOURCES)
    list(REMOVE_ITEM files ${taken})
  endif()
  add_library(${target} OBJECT ${files})
  target_include_directories(${target} PRIVATE platform ${top}/lib ${top}/lib/include)
  # size_t has 32 bits here, so a size from a file must not be narrowed unnoticed.
  target_compile_options(${target} PRIVATE -Wall -Wshorten-64-to-32 -Werror "SHELL:-include posix.h")
  target_link_libraries(${target} PRIVATE libraries)
endfunction()

# The linker keeps only what a module calls.
function(tally_module name)
  tally_objects(${name} ${ARGN})
  add_executable(${name}.wasm $<TARGET_OBJECTS:shared> $<TARGET_OBJECTS:${name}>)
  target_link_libraries(${name}.wasm PRIVATE libraries wasi-emulated-getpid)
  # The stack comes first, so that an overflow traps. clang would run wasm-opt if it found one, so the link has no -O.
  target_link_options(${name}.wasm PRIVATE -Wl,--strip-all,--stack-first,-z,stack-size=8388608,--max-memory=2147483648,--error-limit=0)
endfunction()

# What `tally verify` needs.
tally_objects(shared
  lib/base/{alloc,arena,assert,buffer,bytes,err,map,work}.c
  lib/base/os/{clock,disk,file,home,scratch,window}.c
  lib/base/text/{base64,decimal,duration,encoding,inert,json_scan,json_tree,lines,moment,out_values}.c
  lib/base/text/{leak*,redact,spelling,text,visible}.c
  lib/program/{allocated,region}.c
  lib/crypto/{hash,p256_range,pubkey,secret,sign,verified,vkey,webauthn}.c
  lib/formats/{event,event/json,event/rows,merkle,note,receipt,record,state_tree}/*.c
  lib/formats/{stops/stop_keys}.c
  lib/artifact/{faults,file_list,file_pass,hub,kind,leftovers,location,manifest,manifest_hash,object,ollama,weights/*}.c
  lib/artifact/{adapter,adapter_base,prompt_layers,texts}.c
  lib/artifact/formats/{gguf,inflate,onnx,pickle,safetensors,zip}.c
  lib/governance/{authority,eligibility,eligibility/legacy,policy,proof,rule_table,state,state/legacy}/*.c
  lib/client/{command_context,read/cause_json,workflow/workflow,workflow/workflow_documents,workflow/workflow_subject,read/names}.c
  lib/client/workflow/register/{adapter_text,contents,contents_take,data_files,description,differences,folder,prompts,register}.c
  lib/client/documents/{document,documents}.c
  lib/gate/check/{cache,gate,gate_files,identities,kept,known_stops,layers,lost_stops,result,seen_stop}.c
  lib/{config/config,ledger/replay/replay}.c
  lib/ledger/views/{observed_periods,service_periods,serving,undeployed_periods}.c
  lib/{cli/cli_values,output/out,output/output}.c
  lib/auditor/log/{export/fork,recoveries}.c
  lib/auditor/status/{answer,remedies}.c
  lib/auditor/{compare,evidence/pack,evidence/page,evidence/page/legacy,verify}/*.c
  tools/verifier/{platform}/*.c)
tally_module(tally-verify tools/verifier/{.}/*.c)

# What `tally report statement` needs besides. Only the page has this module.
tally_module(tally-audit
  lib/{client/read/delegations,wire/trust_holder}.c
  lib/store/{budget,mem_table,store,store_changes,store_overlay,index_buffer}.c
  lib/governance/{rules,rules/*}/*.c
  lib/ledger/{.,answers,apply,replay,state_tree,storage,views,read,effects}/*.c
  lib/auditor/log/{audit/audit,export_dir,source/source,tiles}.c
  lib/auditor/report/{access_spans,answers,csv,moment,needs,refusals,report,report_pass,report_scope}.c
  lib/auditor/report/{service_mirror,spool,stopped,table,undeployed_mirror}.c
  lib/auditor/review/{document_view,people}.c
  lib/auditor/status/{gate_json}.c
  lib/auditor/report/{approvals,rows,statement}/*.c
  tools/verifier/audit/{.,platform}/*.c)

# ---- the page ----
file(GLOB page CONFIGURE_DEPENDS page/* ../console/early-drop.js)
add_custom_command(OUTPUT tally-verify.html DEPENDS assemble.py tally-verify.wasm tally-audit.wasm ${page} ${top}/CMakeLists.txt VERBATIM
  COMMAND python3 ${PROJECT_SOURCE_DIR}/assemble.py ${CMAKE_BINARY_DIR})
add_custom_target(page ALL DEPENDS tally-verify.html)
