# Builds the files of the console, and embeds them as the table ${generated}/server/console/pages_table.h.
#
# 1. The modules of console/packaged are bundled with the JavaScript libraries of Debian's packages, which are not modules
#    that a browser could import, and with the schemas. The results are in ${console_build}/packaged.
# 2. The other modules are copied beside them, and each page's modules are bundled into one script.
# 3. The files that index.html loads get names that contain a hash of their contents, so that a browser can keep them.
#
# No result contains a path of the source or the build, or a time.
# ${console_build}/libraries.txt names a file of each package, for tools/dev/libraries.py.
set(TALLY_SHARE /usr/share CACHE PATH "the folder in which packages install nodejs/ and javascript/")
set(console_build ${CMAKE_BINARY_DIR}/console)
set(console_source ${CMAKE_CURRENT_LIST_DIR}/console)
file(REMOVE_RECURSE ${console_build})
file(MAKE_DIRECTORY ${console_build}/packaged)
file(WRITE ${console_build}/libraries.txt "")
find_program(ESBUILD esbuild)
if(NOT ESBUILD)
  message(FATAL_ERROR "The console needs the package esbuild; run tools/dev/install --build-only")
endif()

# ---- the libraries ----

# Requires a package, of which `file` is a part, and appends its licence to the variable `notices`. esbuild keeps comments
# that begin with `//!`.
function(console_library package file)
  if(NOT EXISTS ${TALLY_SHARE}/${file})
    message(FATAL_ERROR "The console needs ${TALLY_SHARE}/${file} of the package ${package}; "
      "run tools/dev/install --build-only")
  endif()
  set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${TALLY_SHARE}/${file})
  file(APPEND ${console_build}/libraries.txt "${TALLY_SHARE}/${file}\n")
  set(licence)
  if(EXISTS ${TALLY_SHARE}/doc/${package}/copyright)
    file(READ ${TALLY_SHARE}/doc/${package}/copyright licence)
  endif()
  string(REPLACE "\n" "\n//! " notice "//! This file contains code of the package ${package}.\n${licence}")
  set(notices "${notices}${notice}\n" PARENT_SCOPE)
endfunction()

# Writes packaged/`name` from the concatenation of the other arguments, and empties `notices` into it. esbuild reads a pipe,
# so that the result contains no path of the source or the build.
function(console_bundle name)
  execute_process(COMMAND ${CMAKE_COMMAND} -E cat ${ARGN}
    COMMAND ${CMAKE_COMMAND} -E env NODE_PATH=${TALLY_SHARE}/nodejs
      ${ESBUILD} --bundle --format=esm --preserve-symlinks --log-level=error --alias:buffer=data:text/javascript,
    WORKING_DIRECTORY ${TALLY_SHARE} OUTPUT_VARIABLE code COMMAND_ERROR_IS_FATAL ANY)
  file(WRITE ${console_build}/packaged/${name} "${notices}${code}")
  set(notices "" PARENT_SCOPE)
endfunction()

set(packaged ${console_source}/packaged)
file(GLOB_RECURSE console_files CONFIGURE_DEPENDS RELATIVE ${console_source} ${console_source}/*)
list(TRANSFORM console_files PREPEND ${console_source}/ OUTPUT_VARIABLE console_inputs)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${console_inputs}
  ${PROJECT_SOURCE_DIR}/proto/event.proto ${PROJECT_SOURCE_DIR}/proto/ledger.proto)

console_library(node-markdown-it nodejs/markdown-it/index.js)
console_library(node-punycode nodejs/punycode/package.json)
console_bundle(markdown-it.js ${packaged}/markdown-it.js)

console_library(node-tweetnacl nodejs/tweetnacl/nacl-fast.js)
console_bundle(tweetnacl.js ${packaged}/tweetnacl.js)

# Debian 12 and Ubuntu 24.04 have CryptoJS, and Debian 13 has asmCrypto. The alias above removes asmCrypto's import of
# Node.js's `buffer`, which hashing does not use.
set(asmcrypto nodejs/@openpgp/asmcrypto.js/dist_es8/hash/sha256/sha256.js)
set(cryptojs javascript/cryptojs/components)
if(EXISTS ${TALLY_SHARE}/${asmcrypto})
  console_library(node-openpgp-asmcrypto.js ${asmcrypto})
  console_bundle(sha256.js ${packaged}/sha256-asmcrypto.js)
else()
  console_library(libjs-cryptojs ${cryptojs}/sha256.js)
  console_bundle(sha256.js ${cryptojs}/core.js ${cryptojs}/sha256.js ${packaged}/sha256.js)
endif()

execute_process(COMMAND ${ESBUILD} --bundle --format=esm --preserve-symlinks --log-level=error --loader:.proto=text
    tools/console/packaged/schemas.js
  WORKING_DIRECTORY ${PROJECT_SOURCE_DIR} OUTPUT_FILE ${console_build}/packaged/schemas.js COMMAND_ERROR_IS_FATAL ANY)

# ---- the scripts ----

# Sets `result` to one script with the module `entry` and all that it imports. The script is not minified, so that a reader
# can inspect the code that verifies and signs. Once it has started, `tallyModules` has the exports of the `others` by their
# file names, for tests and debugging.
function(console_script result entry others)
  set(imports "import './${entry}';\n")
  set(members)
  foreach(module ${others})
    string(MAKE_C_IDENTIFIER ${module} id)
    string(APPEND imports "import * as ${id} from './${module}';\n")
    string(APPEND members "'${module}': ${id},")
  endforeach()
  file(WRITE ${console_build}/start-${entry} "${imports}globalThis.tallyModules = {${members}};\n")
  execute_process(COMMAND ${ESBUILD} --bundle --format=esm --preserve-symlinks --log-level=error --legal-comments=inline
      start-${entry}
    WORKING_DIRECTORY ${console_build} OUTPUT_VARIABLE code COMMAND_ERROR_IS_FATAL ANY)
  set(${result} "${code}" PARENT_SCOPE)
endfunction()

list(FILTER console_files INCLUDE REGEX "\\.js$")
list(FILTER console_files EXCLUDE REGEX "^packaged/")
foreach(module ${console_files})
  configure_file(${console_source}/${module} ${console_build}/${module} COPYONLY)
endforeach()
list(REMOVE_ITEM console_files console.js verifier.js early-drop.js)
console_script(console_code console.js "${console_files}")
console_script(verifier_code verifier.js verify/filehash.js)

# ---- the table ----

set(type_.html text/html)
set(type_.css text/css)
set(type_.js text/javascript)
set(type_.svg image/svg+xml)
set(console_table ${generated}/server/console)
set(console_arrays)
set(console_rows)

# Adds a file to the table. With IMMUTABLE, its name gets a hash of the text, and the variable `index` refers to that name.
function(console_page name text)
  cmake_path(GET name EXTENSION ending)
  string(SHA256 hash "${text}")
  set(immutable false)
  if("${ARGN}" STREQUAL "IMMUTABLE")
    set(immutable true)
    cmake_path(GET name STEM stem)
    string(SUBSTRING ${hash} 0 16 short)
    string(REPLACE "\"${name}\"" "\"${stem}-${short}${ending}\"" index "${index}")
    set(index "${index}" PARENT_SCOPE)
    set(name ${stem}-${short}${ending})
  endif()
  string(MAKE_C_IDENTIFIER ${name} id)
  file(WRITE ${console_table}/${id} "${text}")
  set(console_arrays "${console_arrays}static const uint8_t ${id}[] = {\n#embed \"${id}\"\n};\n" PARENT_SCOPE)
  set(console_rows "${console_rows}{\"${name}\", \"${type_${ending}}; charset=utf-8\", \"\\\"${hash}\\\"\", ${immutable}, \
{${id}, sizeof ${id}}},\n" PARENT_SCOPE)
endfunction()

execute_process(COMMAND ${ESBUILD} --bundle --log-level=error console.css
  WORKING_DIRECTORY ${console_source} OUTPUT_VARIABLE console_styles COMMAND_ERROR_IS_FATAL ANY)
file(READ ${console_source}/index.html index)
file(READ ${console_source}/icon.svg icon)
console_page(console.js "${console_code}" IMMUTABLE)
console_page(console.css "${console_styles}" IMMUTABLE)
console_page(icon.svg "${icon}" IMMUTABLE)
console_page(index.html "${index}")

# The verifier for receipts, and the notices that the server writes itself, use fixed names.
console_page(verifier.js "${verifier_code}")
foreach(name verify.html early-drop.js style/style.css icon.svg)
  file(READ ${console_source}/${name} text)
  console_page(${name} "${text}")
endforeach()
file(CONFIGURE OUTPUT ${console_table}/pages_table.h
  CONTENT "${console_arrays}static const struct page pages[] = {${console_rows}};\n" @ONLY)
