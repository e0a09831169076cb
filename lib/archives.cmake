# Sets TALLY_ARCHIVES to the names of the static libraries that libtally needs, in link order, apart from libcurl. The
# tally command and the Python module link them.
set(TALLY_ARCHIVES event_openssl event_extra event_core nng mbedtls mbedx509 mbedcrypto sodium jansson utf8proc protobuf-c ssl crypto)

# What libcrypto.a needs depends on how the distribution configured it: Debian 13 adds zlib and zstd.
find_package(PkgConfig QUIET)
if(PKG_CONFIG_FOUND)
  pkg_check_modules(CRYPTO QUIET libcrypto)
  pkg_check_modules(CURL QUIET IMPORTED_TARGET libcurl>=7.87) # which signs all headers of a request to S3
endif()
list(APPEND TALLY_ARCHIVES ${CRYPTO_STATIC_LIBRARIES} z zstd)
list(REMOVE_ITEM TALLY_ARCHIVES dl pthread m rt) # parts of libc, which stays shared
list(TRANSFORM TALLY_ARCHIVES REPLACE "^:lib(.*)\\.a$" "\\1") # from -l:libNAME.a
list(REMOVE_DUPLICATES TALLY_ARCHIVES)

# Sets TALLY_CURL to the libcurl that programs and the Python module link, before TALLY_ARCHIVES. Debian's libcurl.a cannot
# be linked, because Kerberos has no archive.
set(TALLY_CURL_ARCHIVE "" CACHE FILEPATH "the libcurl.a of tools/dev/rebuild-libraries, in place of the shared libcurl")
set(TALLY_CURL PkgConfig::CURL)
if(TALLY_CURL_ARCHIVE)
  set(TALLY_CURL ${TALLY_CURL_ARCHIVE})
endif()

# tally_link_for_wheel(target folder library...) links the libraries, but takes NNG, and those that need a glibc after 2.34,
# from the folder that tools/dev/rebuild-libraries writes. GNU ld drops the imports of unused sections, which lld 14 keeps.
function(tally_link_for_wheel target folder)
  list(TRANSFORM ARGN REPLACE "^.*/(libnng\\.a)$" "${folder}/nng/\\1")
  list(TRANSFORM ARGN REPLACE "^.*/(libevent_[a-z]+\\.a)$" "${folder}/libevent/\\1")
  list(TRANSFORM ARGN REPLACE "^.*/(libexpat\\.a)$" "${folder}/expat/\\1")
  list(TRANSFORM ARGN REPLACE "^.*/(libstdc\\+\\+\\.a|libgcc_eh\\.a)$" "${folder}/gcc/\\1")
  target_link_libraries(${target} PRIVATE ${ARGN})
  target_link_options(${target} PRIVATE -fuse-ld=bfd LINKER:--gc-sections)
endfunction()
