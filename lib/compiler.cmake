# Selects the compiler: the one that CC or CMAKE_C_COMPILER names, or else the first that is recent enough. Include this file
# before a language is enabled. As a script, for `cmake -P`, it only fails if there is no such compiler.

# Sets `result` to false unless the command is GCC 16, clang 22 or a later release. clang calls itself GCC 4.
function(tally_validate_compiler result command)
  execute_process(COMMAND ${command} -dM -E -xc /dev/null OUTPUT_VARIABLE macros ERROR_QUIET)
  if(NOT (macros MATCHES "__GNUC__ ([0-9]+)" AND CMAKE_MATCH_1 GREATER_EQUAL 16) AND
     NOT (macros MATCHES "__clang_major__ ([0-9]+)" AND CMAKE_MATCH_1 GREATER_EQUAL 22))
    set(${result} FALSE PARENT_SCOPE)
  endif()
endfunction()

block()
  set(named ${CMAKE_C_COMPILER})
  if(NOT named)
    separate_arguments(named UNIX_COMMAND "$ENV{CC}")
  endif()
  set(is_recent TRUE)
  if(named)
    tally_validate_compiler(is_recent "${named}")
  endif()

  # Under pip, CC is by default the compiler that built Python, which the user has not chosen.
  if(NOT is_recent AND NOT SKBUILD)
    message(FATAL_ERROR "Tally needs GCC 16 or clang 22, but the compiler is '${named}'. "
      "Unset CC or name another compiler, and delete the build folder.")
  elseif(NOT is_recent OR NOT named)
    find_program(CMAKE_C_COMPILER NAMES cc gcc-16 clang-22 clang VALIDATOR tally_validate_compiler)
    if(NOT CMAKE_C_COMPILER)
      message(FATAL_ERROR "Tally needs GCC 16 or clang 22. On Debian, install the package clang-22.")
    endif()
    # C++ programs link the instrumented library in the tests, so both compilers must have the same sanitizers.
    if(CMAKE_C_COMPILER MATCHES "^(.*/clang)(-22)?$" AND NOT DEFINED ENV{CXX})
      find_program(CMAKE_CXX_COMPILER ${CMAKE_MATCH_1}++${CMAKE_MATCH_2})
    endif()
  endif()
endblock()
