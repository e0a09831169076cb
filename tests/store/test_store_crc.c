/* Goal: files are the same whoever makes RocksDB's CRCs, and RocksDB does find ours. Method:
 * the library's own function is the reference. */
#include <check.h>
#include <dlfcn.h>

#include "store/store_rocksdb_crc.h"
#include "support/check_main.h"

#ifdef __x86_64__

union function {
    void *symbol;
    store_crc *call;
};

START_TEST(ours_is_found)
{
    const union function found = {dlsym(RTLD_DEFAULT, STORE_CRC_SYMBOL)};

    ck_assert(found.call == store_rocksdb_crc);
    ck_assert_uint_eq(found.call(0, "123456789", 9), 0xe3069283);
}
END_TEST

/* At every alignment, with every rest, and in two pieces. */
START_TEST(same_as_rocksdb)
{
    void *library = dlopen(ROCKSDB_LIBRARY, RTLD_NOW);
    char data[300];

    ck_assert_ptr_nonnull(library);
    const union function theirs = {dlsym(library, STORE_CRC_SYMBOL)};
    ck_assert(theirs.call != NULL && theirs.call != store_rocksdb_crc);
    for (size_t i = 0; i < sizeof data; i++) data[i] = (char)(i * i * 31 + i);
    for (size_t from = 0; from < 16; from++) {
        const uint32_t before = store_rocksdb_crc(0, data, from);

        for (size_t size = 0; from + size <= sizeof data; size++)
            ck_assert_uint_eq(store_rocksdb_crc(before, data + from, size),
                              theirs.call(0, data, from + size));
    }
    ck_assert_int_eq(dlclose(library), 0);
}
END_TEST

#endif

int main(void)
{
    Suite *suite = suite_create("store crc");
    TCase *tcase = tcase_create("all");

#ifdef __x86_64__
    tcase_add_test(tcase, ours_is_found);
    tcase_add_test(tcase, same_as_rocksdb);
#endif
    suite_add_tcase(suite, tcase);
    return check_main(suite);
}
