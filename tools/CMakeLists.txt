# With TALLY_CURL_ARCHIVE, tally links everything except libc statically, so that an auditor needs only one file.
# One archive has its commands, its server, and the folders of lib that only it and the verifier need.
tally_sources(sources tally/command tally/submit server ../lib/auditor ../lib/bucket ../lib/cli ../lib/gate/models
  ../lib/gate/supervisor ../lib/output ../lib/pending)
if(sources)
  set(generated ${CMAKE_CURRENT_BINARY_DIR}/generated)
  include(console.cmake)
  add_library(tally_cli STATIC ${sources})
  target_include_directories(tally_cli SYSTEM PRIVATE ${generated})
  target_include_directories(tally_cli PUBLIC ${CMAKE_CURRENT_SOURCE_DIR} ${CMAKE_CURRENT_SOURCE_DIR}/tally)
  target_link_libraries(tally_cli PUBLIC tally_flags ${STATIC_cjose} ${STATIC_expat})
  get_target_property(library_includes tally_objects INTERFACE_INCLUDE_DIRECTORIES)
  target_include_directories(tally_cli PUBLIC ${library_includes})
  add_dependencies(tally_cli tally_proto)
  if(TALLY_SANITIZE AND NOT TALLY_FUZZ)
    target_compile_options(tally_cli PRIVATE -O0) # optimising this code takes longer than it saves in the tests
  endif()
endif()
if(EXISTS ${CMAKE_CURRENT_SOURCE_DIR}/tally/main.c)
  add_executable(tally tally/main.c)
  set(static ${TALLY_CURL})
  foreach(name cjose popt yaml sqlite3 ${TALLY_ARCHIVES})
    find_library(STATIC_${name} lib${name}.a REQUIRED)
    list(APPEND static ${STATIC_${name}})
  endforeach()
  add_library(tally_static_lib STATIC $<TARGET_OBJECTS:tally_internal> $<TARGET_OBJECTS:tally_objects> $<TARGET_OBJECTS:tally_proto>)
  # Link these archives by path, because their targets pull in shared libraries.
  set(archives $<TARGET_FILE:tally_ledger> $<TARGET_FILE:tally_http_server> tally_llhttp)
  add_dependencies(tally tally_ledger tally_http_server)
  target_link_libraries(tally PRIVATE tally_build_id tally_cli ${archives} tally_static_lib ${static} Threads::Threads m)
  # A shared libcurl must use the system's OpenSSL and zlib, and not the copies in the program.
  target_link_options(tally PRIVATE LINKER:--exclude-libs,libssl.a:libcrypto.a:libz.a:libzstd.a)
  install(TARGETS tally RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
  # The console offers the page that cluster/verifier builds, and looks for it where a package installs it.
  file(MAKE_DIRECTORY ${CMAKE_BINARY_DIR}/share/tally)
  file(CREATE_LINK ${PROJECT_SOURCE_DIR}/build/verifier/tally-verify.html ${CMAKE_BINARY_DIR}/share/tally/tally-verify.html
    SYMBOLIC RESULT ignored)

  # tally-wheel is the program in the wheel; see cluster/wheel. The target tally_cli would pull in the system's expat.
  add_executable(tally-wheel EXCLUDE_FROM_ALL tally/main.c)
  add_dependencies(tally-wheel tally_cli tally_ledger tally_http_server)
  target_include_directories(tally-wheel PRIVATE $<TARGET_PROPERTY:tally_cli,INTERFACE_INCLUDE_DIRECTORIES>)
  tally_link_for_wheel(tally-wheel ${CMAKE_BINARY_DIR}/wheel-libraries tally_flags tally_build_id $<TARGET_FILE:tally_cli>
    ${archives} tally_static_lib ${STATIC_expat} ${static} Threads::Threads m)

  # tally-static contains glibc too; see cluster/static. The linker warns about glibc's loadable modules, which static.c
  # switches off. tally-relinkable is an object file with everything but glibc, whose licence requires one.
  if(TALLY_CURL_ARCHIVE AND NOT TALLY_SANITIZE AND NOT TALLY_FUZZ)
    foreach(program tally-static tally-relinkable)
      add_executable(${program} EXCLUDE_FROM_ALL tally/main.c tally/static.c)
      add_dependencies(${program} tally_ledger tally_http_server)
      target_link_libraries(${program} PRIVATE tally_build_id tally_cli ${archives} tally_static_lib ${static})
    endforeach()
    target_link_libraries(tally-static PRIVATE m)
    target_link_options(tally-static PRIVATE -static-pie)
    target_link_options(tally-relinkable PRIVATE -r -nostdlib)
  endif()
endif()
# External signers. The PKCS#11 signer loads modules at run time, so it cannot be part of the static tally.
pkg_check_modules(P11_KIT IMPORTED_TARGET p11-kit-1)
if(P11_KIT_FOUND AND TARGET tally)
  add_executable(tally-signer-pkcs11 signers/pkcs11.c)
  target_include_directories(tally-signer-pkcs11 PRIVATE ${library_includes})
  target_link_libraries(tally-signer-pkcs11 PRIVATE tally_flags tally_static_lib PkgConfig::P11_KIT PkgConfig::SODIUM
    PkgConfig::CRYPTO ${UTF8PROC} Threads::Threads)
  install(TARGETS tally-signer-pkcs11 RUNTIME DESTINATION ${CMAKE_INSTALL_BINDIR})
endif()
install(PROGRAMS signers/tally-signer-aws signers/tally-signer-azure signers/tally-signer-gcp signers/tally-signer-vault
  DESTINATION ${CMAKE_INSTALL_BINDIR})
install(PROGRAMS ../cluster/bootstrap DESTINATION ${CMAKE_INSTALL_BINDIR} RENAME tally-bootstrap)
install(DIRECTORY policies DESTINATION ${CMAKE_INSTALL_DATADIR}/tally)
