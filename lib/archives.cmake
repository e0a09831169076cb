# Sets TALLY_ARCHIVES to the names of the static libraries that libtally needs, in link order. The tally command and
# the Python module link them.
set(TALLY_ARCHIVES event_openssl event_extra event_core nng mbedtls mbedx509 mbedcrypto sodium jansson protobuf-c ssl crypto)

# What libcrypto.a needs depends on how the distribution configured it: Debian 13 adds zlib and zstd.
find_package(PkgConfig QUIET)
if(PKG_CONFIG_FOUND)
  pkg_check_modules(CRYPTO QUIET libcrypto)
endif()
list(APPEND TALLY_ARCHIVES ${CRYPTO_STATIC_LIBRARIES} z zstd)
list(REMOVE_ITEM TALLY_ARCHIVES dl pthread m rt) # parts of libc, which stays shared
list(TRANSFORM TALLY_ARCHIVES REPLACE "^:lib(.*)\\.a$" "\\1") # from -l:libNAME.a
list(REMOVE_DUPLICATES TALLY_ARCHIVES)
