# libtally: all of lib/ as objects, once; from them an internal archive for node, tools and tests,
# the shared library, and a static library that is one object with its internals made local.

# Generated code: compiled without warnings, included as system headers.
include(schemas.cmake)
add_library(tally_proto OBJECT ${generated_c})
target_compile_options(tally_proto PRIVATE -w -fvisibility=hidden)
target_include_directories(tally_proto SYSTEM PUBLIC ${generated})
target_link_libraries(tally_proto PUBLIC PkgConfig::PROTOBUF_C)

# tally_sources(variable folder...) lists the C files in and below the folders.
function(tally_sources variable)
  list(TRANSFORM ARGN APPEND /*.c)
  file(GLOB_RECURSE found CONFIGURE_DEPENDS ${ARGN})
  set(${variable} ${found} PARENT_SCOPE)
endfunction()

# The folders of libtally. Only the programs need the others.
tally_sources(sources base crypto formats artifact wire client governance/policy governance/state governance/authority
  governance/eligibility governance/proof governance/rule_table gate/check gate/enforcement gate/replica gate/watch)
add_library(tally_objects OBJECT ${sources})
target_compile_definitions(tally_objects PRIVATE TALLY_IN_LIBRARY) # the headers of program/ refuse it
target_include_directories(tally_objects PUBLIC ${CMAKE_CURRENT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/include)
target_include_directories(tally_objects SYSTEM PUBLIC ${generated})
target_include_directories(tally_objects SYSTEM PRIVATE ${CURL_INCLUDE_DIRS})
target_link_libraries(tally_objects PUBLIC tally_flags ${TALLY_CURL} PkgConfig::SODIUM PkgConfig::SSL PkgConfig::CRYPTO
  PkgConfig::JANSSON ${UTF8PROC} PkgConfig::PROTOBUF_C PkgConfig::ZLIB PkgConfig::ZSTD PkgConfig::EVENT nng::nng Threads::Threads)
add_dependencies(tally_objects tally_proto)

# For node, tools and tests: the same objects, and the others.
if(NOT TALLY_LIBRARY_ONLY)
  tally_sources(sources program config governance/rules)
  add_library(tally_internal STATIC ${sources}
    $<TARGET_OBJECTS:tally_objects>
    $<TARGET_OBJECTS:tally_proto>)
  target_link_libraries(tally_internal PUBLIC tally_objects PkgConfig::YAML)

  # The state machine, with which nodes apply blocks and `tally` replays a log.
  tally_sources(sources store ledger)
  add_library(tally_ledger STATIC ${sources})
  target_link_libraries(tally_ledger PUBLIC tally_internal ${STATIC_sqlite3} m)

  include(llhttp.cmake)
  tally_sources(sources http_server)
  add_library(tally_http_server STATIC ${sources})
  target_link_libraries(tally_http_server PUBLIC tally_internal PRIVATE tally_llhttp)

  # The build identifier is one object, and a new commit changes only the programs that link it.
  set(build_id ${CMAKE_CURRENT_BINARY_DIR}/build_id.c)
  add_custom_target(tally_identify BYPRODUCTS ${build_id} COMMENT "Identifying the build" VERBATIM
    COMMAND ${CMAKE_COMMAND} -DVERSION=${PROJECT_VERSION} -DOUT=${build_id} -P ${CMAKE_CURRENT_SOURCE_DIR}/build_id.cmake)
  add_library(tally_build_id OBJECT ${build_id})
  target_include_directories(tally_build_id PRIVATE ${CMAKE_CURRENT_SOURCE_DIR})
  target_link_libraries(tally_build_id PRIVATE tally_flags)
endif()

set(library_objects $<TARGET_OBJECTS:tally_objects> $<TARGET_OBJECTS:tally_proto>)

add_library(tally_shared SHARED ${library_objects})
target_link_libraries(tally_shared PRIVATE PkgConfig::CURL PkgConfig::SODIUM PkgConfig::SSL PkgConfig::CRYPTO PkgConfig::JANSSON
  ${UTF8PROC} PkgConfig::PROTOBUF_C PkgConfig::ZLIB PkgConfig::ZSTD PkgConfig::EVENT nng::nng Threads::Threads)
target_link_options(tally_shared PRIVATE -Wl,--version-script=${CMAKE_CURRENT_SOURCE_DIR}/libtally.map)
# A call that leaves libtally's folders, such as one to alloc_stop(), fails the link. Instrumented code calls into its program.
if(NOT TALLY_SANITIZE AND NOT TALLY_FUZZ)
  target_link_options(tally_shared PRIVATE -Wl,--no-undefined)
endif()
set_target_properties(tally_shared PROPERTIES OUTPUT_NAME tally VERSION ${PROJECT_VERSION}
  SOVERSION ${PROJECT_VERSION_MAJOR} LIBRARY_OUTPUT_DIRECTORY ${CMAKE_BINARY_DIR}/lib
  LINK_DEPENDS ${CMAKE_CURRENT_SOURCE_DIR}/libtally.map)

set(archive ${CMAKE_BINARY_DIR}/lib/libtally.a)
add_custom_command(OUTPUT ${archive}
  COMMAND ${CMAKE_COMMAND} -E make_directory ${CMAKE_BINARY_DIR}/lib
  COMMAND ${CMAKE_LINKER} -r -o libtally.o ${library_objects}
  COMMAND ${CMAKE_OBJCOPY} --localize-hidden libtally.o
  COMMAND ${CMAKE_COMMAND} -E rm -f ${archive}
  COMMAND ${CMAKE_AR} rcs ${archive} libtally.o
  DEPENDS tally_objects tally_proto ${library_objects}
  COMMAND_EXPAND_LISTS VERBATIM)
add_custom_target(tally_archive ALL DEPENDS ${archive})

install(TARGETS tally_shared LIBRARY DESTINATION ${CMAKE_INSTALL_LIBDIR})
install(FILES ${archive} DESTINATION ${CMAKE_INSTALL_LIBDIR})
install(DIRECTORY include/tally DESTINATION ${CMAKE_INSTALL_INCLUDEDIR})
include(CMakePackageConfigHelpers)
set(package_dir ${CMAKE_INSTALL_LIBDIR}/cmake/tally)
configure_package_config_file(tally-config.cmake.in ${CMAKE_BINARY_DIR}/tally-config.cmake
  INSTALL_DESTINATION ${package_dir} PATH_VARS CMAKE_INSTALL_LIBDIR CMAKE_INSTALL_INCLUDEDIR
  NO_CHECK_REQUIRED_COMPONENTS_MACRO)
write_basic_package_version_file(${CMAKE_BINARY_DIR}/tally-config-version.cmake COMPATIBILITY SameMajorVersion)
install(FILES ${CMAKE_BINARY_DIR}/tally-config.cmake ${CMAKE_BINARY_DIR}/tally-config-version.cmake DESTINATION ${package_dir})
# Both package files find the rest from where they lie, so an installed tree may be moved.
file(RELATIVE_PATH TALLY_PC_TO_PREFIX /${CMAKE_INSTALL_LIBDIR}/pkgconfig /)
configure_file(tally.pc.in ${CMAKE_BINARY_DIR}/tally.pc @ONLY)
install(FILES ${CMAKE_BINARY_DIR}/tally.pc DESTINATION ${CMAKE_INSTALL_LIBDIR}/pkgconfig)
