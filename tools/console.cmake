# Bundles the modules of console/packaged with the JavaScript libraries of Debian's packages, which are not modules that a
# browser could import. The results are in ${console_build}/packaged and replace their sources in the program.
# ${console_build}/libraries.txt names a file of each package, for tools/dev/libraries.py.
set(TALLY_SHARE /usr/share CACHE PATH "the folder in which packages install nodejs/ and javascript/")
set(console_build ${CMAKE_BINARY_DIR}/console)
file(MAKE_DIRECTORY ${console_build}/packaged)
file(WRITE ${console_build}/libraries.txt "")
find_program(ESBUILD esbuild)
if(NOT ESBUILD)
  message(FATAL_ERROR "The console needs the package esbuild; run tools/dev/install --build-only")
endif()

# Requires a package, of which `file` is a part, and appends its licence to the variable `notices`.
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
  string(REPLACE "\n" "\n// " notice "// This module contains code of the package ${package}.\n${licence}")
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

set(packaged ${CMAKE_CURRENT_LIST_DIR}/console/packaged)
set_property(DIRECTORY APPEND PROPERTY CMAKE_CONFIGURE_DEPENDS ${packaged}/sha256-asmcrypto.js)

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
