# The module tally_ledger._tally: libtally and its libraries in one file. pip runs this. The module needs the system's libc
# and libcurl, or only libc with TALLY_CURL_ARCHIVE, which cluster/wheel sets.
cmake_minimum_required(VERSION 4.4)
include(../compiler.cmake)
project(tally_ledger C)

# pip cannot fetch these.
set(packages libc6-dev pkg-config protobuf-c-compiler libprotobuf-c-dev libnng-dev libmbedtls-dev libsodium-dev libjansson-dev
  libcurl4-openssl-dev libevent-dev libssl-dev libutf8proc-dev zlib1g-dev libzstd-dev python3-dev)
find_program(PROTOC_C protoc-c)
find_program(PKG_CONFIG_EXECUTABLE pkg-config)
set(needs PROTOC_C PKG_CONFIG_EXECUTABLE CURL_FOUND Python_Development.Module_FOUND)
find_package(Python COMPONENTS Interpreter Development.Module)
include(../archives.cmake)
set(archives ${TALLY_CURL})
foreach(name ${TALLY_ARCHIVES})
  find_library(ARCHIVE_${name} lib${name}.a)
  list(APPEND archives ${ARCHIVE_${name}})
  list(APPEND needs ARCHIVE_${name})
endforeach()
foreach(need ${needs})
  if(NOT ${need})
    list(JOIN packages " " packages)
    message(FATAL_ERROR "tally-ledger is made of C, and something is missing to build it (${need}). "
      "On Debian, as root:\n  apt-get install ${packages}\nOr install a wheel that cluster/wheel built elsewhere.")
  endif()
endforeach()

set(TALLY_ARCHIVE "" CACHE FILEPATH "a libtally.a of these sources, which saves compiling them again")
if(TALLY_ARCHIVE)
  list(PREPEND archives ${TALLY_ARCHIVE})
else()
  set(TALLY_LIBRARY_ONLY ON)
  add_subdirectory(../.. tally EXCLUDE_FROM_ALL)
  set(objects $<TARGET_OBJECTS:tally_objects> $<TARGET_OBJECTS:tally_proto>)
endif()
set(library ${CMAKE_CURRENT_SOURCE_DIR}/..)
file(GLOB headers CONFIGURE_DEPENDS ${library}/include/tally/*.h)
add_custom_command(OUTPUT _tally.c
  COMMAND ${Python_EXECUTABLE} ${CMAKE_CURRENT_SOURCE_DIR}/declare.py ${CMAKE_C_COMPILER} ${library}/include _tally.c
  DEPENDS declare.py ${headers} VERBATIM)

add_library(_tally MODULE _tally.c archives.c ${objects})
target_compile_definitions(_tally PRIVATE _GNU_SOURCE Py_LIMITED_API=0x030a0000)
target_include_directories(_tally PRIVATE ${library} ${library}/include)
set(TALLY_WHEEL_LIBRARIES "" CACHE PATH "the folder that tools/dev/rebuild-libraries wrote, for a module that runs on glibc 2.34")
if(TALLY_WHEEL_LIBRARIES)
  tally_link_for_wheel(_tally ${TALLY_WHEEL_LIBRARIES} Python::Module ${archives})
else()
  target_link_libraries(_tally PRIVATE Python::Module ${archives})
endif()
# Its copies of the libraries are its own: nothing of them is seen by others, nor replaced by theirs.
target_link_options(_tally PRIVATE LINKER:--version-script=${CMAKE_CURRENT_SOURCE_DIR}/module.map)
set_target_properties(_tally PROPERTIES PREFIX "" SUFFIX .abi3.so LINK_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/module.map)
install(TARGETS _tally LIBRARY DESTINATION tally_ledger COMPONENT python)

set(TALLY_PROGRAMS "" CACHE PATH "a folder with tally and tallyd of these sources, which pip installs as commands; see cluster/wheel")
set(TALLY_NOTICES "" CACHE PATH "the folder that tools/dev/notices wrote for those programs")
if(TALLY_PROGRAMS)
  install(PROGRAMS ${TALLY_PROGRAMS}/tally ${TALLY_PROGRAMS}/tallyd DESTINATION ${SKBUILD_SCRIPTS_DIR} COMPONENT python)
  install(DIRECTORY ${TALLY_NOTICES}/ DESTINATION ${SKBUILD_METADATA_DIR}/licenses COMPONENT python)
endif()
