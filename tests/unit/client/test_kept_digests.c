/* Goal: kept digests are those of the files, and an entry that cannot be trusted is not used.
 * Method: seeded random models are read with and without entries. To see whether an entry is
 * used, a test asks for the digests of a manifest without its files. */
#include <check.h>
#include <fcntl.h>
#include <glob.h>
#include <pthread.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/os/file.h"
#include "crypto/hash.h"
#include "gate/check/kept.h"
#include "support/check_main.h"
#include "support/folder.h"
#include "support/model.h"
#include "support/weights.h"

enum { LARGE = 1024 * 1024, UNSAMPLED_AT = 4096, NOBODY = 65534 };

static char top[256], kept[300], model[300], weights_file[350];
static struct tally_manifest manifest;

static const char *in_top(const char *name)
{
    static char path[400];

    (void)snprintf(path, sizeof path, "%s/%s", top, name);
    return path;
}

static void next_model(void)
{
    model_next_folder();
    (void)snprintf(model, sizeof model, "%s", model_path(""));
    (void)snprintf(weights_file, sizeof weights_file, "%s", model_path("large/w.safetensors"));
    weights_write(weights_file,
                  "{\"w\":{\"dtype\":\"U8\",\"shape\":[1048576],\"data_offsets\":[0,1048576]}}",
                  LARGE);
}

static void begin(void)
{
    folder_make(top, sizeof top);
    (void)snprintf(kept, sizeof kept, "%s/tally/digests", top);
    ck_assert_int_eq(setenv("TALLY_DIGESTS", kept, 1), 0);
    model_folders_open();
    next_model();
}

static void end(void)
{
    tally_manifest_free(&manifest);
    model_folders_close();
    folder_remove(top);
}

static bool are_equal(const struct weight_digests *a, const struct weight_digests *b)
{
    return memcmp(a, b, offsetof(struct weight_digests, name_is_shared) + 1) == 0;
}

static bool reads_correctly(const char *directory, struct weight_digests *ret_weights)
{
    struct tally_manifest one = {0}, other = {0};
    struct weight_digests computed;
    const bool correct =
        kept_read_folder(directory, NULL, NULL, NULL, &one, ret_weights, NULL) == TALLY_OK &&
        weights_read_folder(directory, NULL, NULL, &other, &computed, NULL) == TALLY_OK &&
        hash_equal(&one.root, &other.root) && are_equal(ret_weights, &computed);

    tally_manifest_free(&one);
    tally_manifest_free(&other);
    return correct;
}

static struct weight_digests read_model(void)
{
    struct weight_digests weights;

    ck_assert(reads_correctly(model, &weights));
    tally_manifest_free(&manifest);
    ck_assert_int_eq(tally_manifest_read_model(model, NULL, NULL, &manifest, NULL), TALLY_OK);
    return weights;
}

static bool is_kept(void)
{
    struct weight_digests weights;

    return kept_read(in_top("absent"), &manifest, false, &weights, NULL) == TALLY_OK;
}

static char *only_entry(void)
{
    static char path[500];
    glob_t found;

    ck_assert_int_eq(glob(in_top("tally/digests/*"), 0, NULL, &found), 0);
    ck_assert_uint_eq(found.gl_pathc, 1);
    (void)snprintf(path, sizeof path, "%s", found.gl_pathv[0]);
    globfree(&found);
    return path;
}

/* Changes one bit, and keeps the size and the time of modification. */
static void flip(const char *path, off_t at)
{
    const int fd = open(path, O_RDWR);
    struct stat status;
    uint8_t byte;

    ck_assert_int_eq(fstat(fd, &status), 0);
    ck_assert_int_eq(pread(fd, &byte, 1, at), 1);
    byte ^= 1;
    ck_assert_int_eq(pwrite(fd, &byte, 1, at), 1);
    ck_assert_int_eq(futimens(fd, (struct timespec[]){status.st_atim, status.st_mtim}), 0);
    (void)close(fd);
}

static void put_random_files(unsigned seed)
{
    model_seed(seed + 1);
    const struct model tensors = model_random();

    model_put_shards(&tensors, "", 1 + seed % 3, (enum naming)(seed % NAMINGS));
    if (seed & 1) model_put_gguf("checkpoint-1/a.gguf", tensors.tensors, 2, 0);
    if (seed & 2) model_put_text("README.md", "text");
    if (seed & 4) model_put_text("m.pte", "graph");
    if (seed & 4) model_put_text("m.ptd", "its weights");
    if (seed & 8) model_put_text("__pycache__/w.bin", "ignored");
    for (int i = 0; seed == 3 && i < 70; i++) {
        char name[32];

        (void)snprintf(name, sizeof name, "many/%d.bin", i);
        model_put_text(name, name);
    }
}

/* The copy has another path, other times and modes, no links and no ignored files. */
START_TEST(digests_are_a_function_of_the_root_and_the_scheme)
{
    struct hash_state state;
    struct tally_hash all;
    char copy[300], hex[65];

    hash_begin(&state);
    for (unsigned seed = 0; seed < 12; seed++, next_model()) {
        put_random_files(seed);
        ck_assert_int_eq(chmod(weights_file, 0400), 0);
        ck_assert_int_eq(symlink(weights_file, model_path("linked")), 0);
        const struct weight_digests first = read_model();
        struct weight_digests second;

        ck_assert(is_kept());
        (void)snprintf(copy, sizeof copy, "%s/checkpoint-%u", top, seed);
        ck_assert_int_eq(tally_manifest_copy(&manifest, model, copy, NULL, NULL, NULL), 0);
        ck_assert(reads_correctly(copy, &second) && are_equal(&first, &second));
        hash_update(&state, &first, offsetof(struct weight_digests, name_is_shared) + 1);
    }
    hash_finish(&state, &all);
    bytes_hex(all.bytes, 8, hex);
    ck_assert_msg(WEIGHTS_SCHEME == 2 && strcmp(hex, "57902ea4fcb036fd") == 0,
                  "the digests changed to %s; raise WEIGHTS_SCHEME", hex);
}
END_TEST

START_TEST(changed_bytes_have_other_digests)
{
    const struct weight_digests before = read_model();

    flip(weights_file, _i == 0 ? UNSAMPLED_AT : LARGE);
    const struct weight_digests after = read_model();

    ck_assert(!hash_equal(&before.behaviour, &after.behaviour));
    ck_assert(is_kept());
}
END_TEST

START_TEST(a_damaged_entry_is_replaced)
{
    struct stat status;

    (void)read_model();
    ck_assert_int_eq(stat(only_entry(), &status), 0);
    for (off_t at = 0; at < status.st_size; at++) {
        flip(only_entry(), at);
        ck_assert(!is_kept());
        flip(only_entry(), at);
    }
    ck_assert(is_kept());
    for (off_t size = status.st_size - 1; size >= 0; size--) {
        ck_assert_int_eq(truncate(only_entry(), size), 0);
        ck_assert(!is_kept());
    }
    (void)read_model();
    ck_assert(is_kept());
}
END_TEST

START_TEST(an_entry_does_not_count_for_another_root)
{
    char path[500], hex[65];

    (void)read_model();
    manifest.root.bytes[31] ^= 1;
    ck_assert(!is_kept());
    bytes_hex(manifest.root.bytes, 32, hex);
    (void)snprintf(path, sizeof path, "%s", only_entry());
    memcpy(strrchr(path, '-') - 64, hex, 64);
    ck_assert_int_eq(rename(only_entry(), path), 0);
    ck_assert(!is_kept());
}
END_TEST

START_TEST(what_others_can_write_is_not_used)
{
    (void)read_model();
    const char *path = _i % 2 == 0 ? kept : only_entry();

    ck_assert(is_kept());
    if (_i < 4)
        ck_assert_int_eq(chmod(path, _i < 2 ? 0702 : 0720), 0);
    else
        ck_assert_int_eq(chown(path, NOBODY, NOBODY), 0);
    ck_assert(!is_kept());
    (void)read_model();
    ck_assert(is_kept() == (path != kept));
}
END_TEST

START_TEST(the_default_folder_is_private)
{
    ck_assert_int_eq(setenv("TALLY_DIGESTS", "", 1) | setenv("XDG_DATA_HOME", top, 1), 0);
    (void)read_model();
    ck_assert(is_kept());
    ck_assert_int_eq(chmod(kept, 0755), 0);
    ck_assert(!is_kept());
    ck_assert_int_eq(setenv("TALLY_DIGESTS", kept, 1), 0);
    ck_assert(is_kept());
    ck_assert_int_eq(setenv("TALLY_DIGESTS", "off", 1), 0);
    (void)read_model();
    ck_assert(!is_kept());
}
END_TEST

START_TEST(a_read_only_home_is_no_error)
{
    const uid_t user = geteuid();

    ck_assert_int_eq(unsetenv("TALLY_DIGESTS") | unsetenv("XDG_DATA_HOME"), 0);
    ck_assert_int_eq(setenv("HOME", top, 1) | chmod(top, 0555), 0);
    ck_assert_int_eq(chmod(model, 0755) | chmod(model_path("large"), 0755), 0);
    ck_assert_int_eq(chmod(weights_file, 0644) | chdir(model), 0);
    (void)snprintf(model, sizeof model, ".");
    if (user == 0) ck_assert_int_eq(seteuid(NOBODY), 0);
    (void)read_model();
    ck_assert_int_eq(seteuid(user) | chmod(top, 0700), 0);
    ck_assert(!is_kept());
    (void)read_model();
    ck_assert(is_kept() && access(in_top(".local/share/tally/digests"), F_OK) == 0);
    ck_assert_int_eq(chdir("/"), 0);
}
END_TEST

START_TEST(nothing_is_kept_inside_the_model)
{
    ck_assert_int_eq(setenv("TALLY_DIGESTS", model_path("digests"), 1), 0);
    (void)read_model();
    ck_assert_int_ne(access(model_path("digests"), F_OK), 0);
}
END_TEST

static void replace_weights(void *context, uint64_t done, uint64_t total)
{
    if (done == total) ck_assert_int_eq(rename(weights_file, context), 0);
}

START_TEST(digests_of_files_that_changed_are_not_kept)
{
    char first[sizeof model], first_weights[sizeof weights_file];
    struct weight_digests weights;

    memcpy(first, model, sizeof first);
    memcpy(first_weights, weights_file, sizeof first_weights);
    next_model();
    flip(weights_file, 8); /* it is no tensor file any more */
    ck_assert_int_eq(kept_read_folder(first, NULL, replace_weights, first_weights, &manifest,
                                      &weights, NULL),
                     0);
    ck_assert(!is_kept());
}
END_TEST

static uint64_t bytes_read(void)
{
    char line[64] = "";
    FILE *file = fopen("/proc/self/io", "r");

    ck_assert(file != NULL && fgets(line, sizeof line, file) != NULL);
    (void)fclose(file);
    return strtoull(line + strlen("rchar: "), NULL, 10);
}

START_TEST(a_strict_check_reads_once_and_a_later_one_again)
{
    const struct weight_digests expected = read_model();
    const uint64_t before = bytes_read();
    struct weight_digests weights;

    tally_manifest_free(&manifest);
    ck_assert_int_eq(kept_read_folder_afresh(model, NULL, NULL, NULL, &manifest, NULL), 0);
    for (uint64_t passes = 1; passes <= 2; passes++) {
        ck_assert_int_eq(kept_read(model, &manifest, true, &weights, NULL), TALLY_OK);
        ck_assert(are_equal(&weights, &expected));
        ck_assert_uint_eq((bytes_read() - before) / LARGE, passes);
    }
}
END_TEST

START_TEST(a_strict_check_notices_a_change_after_its_pass)
{
    struct weight_digests weights;
    struct stat before, after;

    ck_assert_int_eq(kept_read_folder_afresh(model, NULL, NULL, NULL, &manifest, NULL), 0);
    ck_assert_int_eq(stat(weights_file, &before), 0);
    flip(weights_file, UNSAMPLED_AT);
    do /* the change time may be coarse */
        ck_assert_int_eq(chmod(weights_file, 0600) | stat(weights_file, &after), 0);
    while (memcmp(&before.st_ctim, &after.st_ctim, sizeof after.st_ctim) == 0);
    ck_assert_int_eq(kept_read(model, &manifest, true, &weights, NULL), TALLY_E_MISMATCH);
}
END_TEST

/* Changes the header and the data in the first block, after that block is read. */
static void rewrite_weights(void *context, uint64_t done, uint64_t total)
{
    bool *changed = context;

    (void)done;
    (void)total;
    if (*changed) return;
    *changed = true;
    flip(weights_file, 10);
    flip(weights_file, UNSAMPLED_AT);
}

START_TEST(digests_are_of_the_bytes_that_the_root_covers)
{
    const struct weight_digests expected = read_model();
    struct tally_manifest found;
    struct weight_digests weights;
    bool changed = false;

    ck_assert_int_eq(
        weights_read_folder(model, rewrite_weights, &changed, &found, &weights, NULL), 0);
    ck_assert(hash_equal(&found.root, &manifest.root) && are_equal(&weights, &expected));
    tally_manifest_free(&found);
}
END_TEST

static void *read_and_forget(void *ret_correct)
{
    struct weight_digests weights;
    bool correct = true;

    for (int i = 0; i < 6; i++) {
        if (i % 3 == 0) kept_forget(model, &manifest);
        correct = reads_correctly(model, &weights) && correct;
    }
    *(bool *)ret_correct = correct;
    return NULL;
}

START_TEST(concurrent_checks_agree)
{
    pthread_t threads[4];
    bool correct[4];

    (void)read_model();
    for (int i = 0; i < 4; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, read_and_forget, &correct[i]), 0);
    for (int i = 0; i < 4; i++) ck_assert_int_eq(pthread_join(threads[i], NULL), 0);
    for (int i = 0; i < 4; i++) ck_assert(correct[i]);
    ck_assert(is_kept());
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("kept_digests");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, begin, end);
    tcase_add_test(all, digests_are_a_function_of_the_root_and_the_scheme);
    tcase_add_loop_test(all, changed_bytes_have_other_digests, 0, 2);
    tcase_add_test(all, a_damaged_entry_is_replaced);
    tcase_add_test(all, an_entry_does_not_count_for_another_root);
    /* Only root can give a file to another user. */
    if (geteuid() != 0) printf("skipped: only root can give files to another user\n");
    tcase_add_loop_test(all, what_others_can_write_is_not_used, 0, geteuid() == 0 ? 6 : 4);
    tcase_add_test(all, the_default_folder_is_private);
    tcase_add_test(all, a_read_only_home_is_no_error);
    tcase_add_test(all, nothing_is_kept_inside_the_model);
    tcase_add_test(all, digests_of_files_that_changed_are_not_kept);
    tcase_add_test(all, a_strict_check_reads_once_and_a_later_one_again);
    tcase_add_test(all, a_strict_check_notices_a_change_after_its_pass);
    tcase_add_test(all, digests_are_of_the_bytes_that_the_root_covers);
    tcase_add_test(all, concurrent_checks_agree);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
