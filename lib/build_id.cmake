# cmake -DVERSION=X.Y.Z -DOUT=FILE -P lib/build_id.cmake
#
# Writes FILE, the C source that defines build_id() (base/build_id.h) for this source tree. Every build runs the script. FILE is
# left untouched while the identifier stays the same, so that nothing is compiled or linked again.
cmake_minimum_required(VERSION 4.4)

# A test that rebuilds programs which other tests are running sets this variable.
if(DEFINED ENV{TALLY_KEEP_BUILD_ID} AND EXISTS "${OUT}")
  return()
endif()

file(REAL_PATH "${CMAKE_CURRENT_LIST_DIR}/.." source)
set(archived "$Format:%H$") # `git archive` replaces this with the commit; see .gitattributes

# Sets `printed` to the output of a Git command, and `failed` if there is no Git or the command fails.
macro(ask_git)
  execute_process(COMMAND git --no-optional-locks ${ARGN} WORKING_DIRECTORY "${source}"
    RESULT_VARIABLE failed OUTPUT_VARIABLE printed OUTPUT_STRIP_TRAILING_WHITESPACE ERROR_QUIET)
endmacro()

# Sets `build` if the source tree is the top of a Git checkout. A repository that merely surrounds the tree says nothing about it.
function(identify_checkout)
  # In a Git hook, these variables may name another repository.
  foreach(name DIR WORK_TREE INDEX_FILE COMMON_DIR OBJECT_DIRECTORY)
    unset(ENV{GIT_${name}})
  endforeach()
  ask_git(rev-parse --show-toplevel)
  if(failed OR NOT printed STREQUAL source)
    return()
  endif()
  ask_git(rev-parse --verify HEAD)
  if(failed)
    return()
  endif()
  string(SUBSTRING "${printed}" 0 12 commit)
  ask_git(status --porcelain --untracked-files=no)
  if(failed)
    return()
  endif()
  if(NOT printed STREQUAL "")
    string(APPEND commit .dirty)
  endif()
  set(build ${commit} PARENT_SCOPE)
endfunction()

set(build unknown)
if(archived MATCHES "^[0-9a-f]+$")
  string(SUBSTRING ${archived} 0 12 build)
else()
  identify_checkout()
endif()
file(CONFIGURE OUTPUT "${OUT}" @ONLY CONTENT [[
#include "base/build_id.h"
const char *build_id(void) { return "@VERSION@+@build@"; }
]])
