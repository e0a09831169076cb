/* Goal: a folder counts as changed exactly if a new manifest would have another root, at the
 * stated time, and only touched files are hashed. Method: real files, seeded sequences of
 * edits, and a clock that the test advances. */
#include <check.h>
#include <fcntl.h>
#include <stdio.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <unistd.h>

#include "artifact/changes.h"
#include "artifact/manifest.h"
#include "base/os/file.h"
#include "crypto/hash.h"
#include "support/check_main.h"
#include "support/folder.h"

static char folder[64];
static struct tally_manifest manifest;
static struct tally_changes *changes;
static uint64_t now_ms;

/* Two writes can fall into one tick of the file system's clock, so each gets its own time. */
static void touch(const char *path)
{
    static time_t seconds = 1000;
    const struct timespec times[] = {{seconds, 0}, {seconds, 0}};

    seconds++;
    (void)utimensat(AT_FDCWD, path, times, 0);
}

static void put(const char *path, const char *text)
{
    FILE *file = fopen(path, "we");

    ck_assert(file != nullptr && fputs(text, file) >= 0 && fclose(file) == 0);
    touch(path);
}

static void put_model(const char *path, const char *weights)
{
    ck_assert(mkdir(path, 0700) == 0 && chdir(path) == 0);
    put("config.json", "{}");
    put("model.bin", weights);
    ck_assert_int_eq(chdir(".."), 0);
}

static void follow(const char *location)
{
    const struct tally_gate_files files = {location, .manifest = &manifest};

    tally_changes_close(changes);
    ck_assert_int_eq(tally_changes_open(&files, &changes, nullptr), TALLY_OK);
}

static void begin(void)
{
    folder_make(folder, sizeof folder);
    ck_assert_int_eq(chdir(folder), 0);
    put_model("model", "one");
    ck_assert_int_eq(tally_manifest_read_model("model", nullptr, nullptr, &manifest, nullptr),
                     0);
    follow("model");
}

static void end(void)
{
    tally_changes_close(changes);
    changes = nullptr;
    tally_manifest_free(&manifest);
    folder_remove(folder);
}

static bool look_after(uint64_t ms)
{
    now_ms += ms;
    return changes_look_at(changes, now_ms);
}

static bool differs_when_quiet(void)
{
    (void)look_after(1000);
    return look_after(CHANGES_QUIET_MS);
}

static void edit(unsigned choice)
{
    static const char *const texts[] = {"one", "one", "two", "longer"};
    const char *text = texts[choice / 8 % 4];

    switch (choice % 8) {
    case 0:
        put("model/model.bin", text);
        break;
    case 1:
        put("new", text);
        ck_assert_int_eq(rename("new", "model/model.bin"), 0);
        break;
    case 2:
        touch("model/config.json");
        break;
    case 3:
        put("model/.DS_Store", text);
        break;
    case 4:
        put("model/extra.bin", text);
        break;
    case 5:
        (void)unlink("model/model.bin");
        break;
    default:
        (void)unlink("model/extra.bin");
        break;
    }
}

START_TEST(a_change_is_another_root)
{
    unsigned seed = (unsigned)_i;

    for (int step = 0; step < 60; step++) {
        struct tally_manifest again = {};

        edit((unsigned)rand_r(&seed) >> 8U);
        ck_assert_int_eq(tally_manifest_read_model("model", nullptr, nullptr, &again, nullptr),
                         0);
        ck_assert_msg(differs_when_quiet() == !hash_equal(&again.root, &manifest.root),
                      "step %d", step);
        tally_manifest_free(&again);
    }
}
END_TEST

START_TEST(only_touched_files_are_hashed)
{
    put("model/.DS_Store", "ignored");
    for (int i = 0; i < 100; i++) ck_assert(!look_after(1000));
    ck_assert_uint_eq(changes_hashed(changes), 0);
    touch("model/config.json");
    for (int i = 0; i < 100; i++) ck_assert(!look_after(1000));
    ck_assert_uint_eq(changes_hashed(changes), 1);
}
END_TEST

START_TEST(a_copy_in_progress_is_not_judged)
{
    put("model/model.bin", "o");
    ck_assert(!look_after(1000) && !look_after(CHANGES_QUIET_MS - 1));
    put("model/model.bin", "on");
    ck_assert(!look_after(1) && !look_after(CHANGES_QUIET_MS - 1));
    put("model/model.bin", "one");
    ck_assert(!differs_when_quiet());
}
END_TEST

START_TEST(a_folder_that_is_never_quiet_is_judged)
{
    put("model/model.bin", "two");
    ck_assert(!look_after(1000));
    for (uint64_t ms = 1000; ms <= CHANGES_PATIENCE_MS; ms += 1000) {
        touch("model/config.json");
        ck_assert(look_after(1000) == (ms == CHANGES_PATIENCE_MS));
    }
}
END_TEST

START_TEST(a_change_before_the_start_is_noticed)
{
    put("model/model.bin", "two");
    follow("model");
    ck_assert(differs_when_quiet());
}
END_TEST

START_TEST(a_new_copy_is_not_hashed)
{
    ck_assert_int_eq(tally_manifest_copy(&manifest, "model", "copy", nullptr, nullptr, nullptr),
                     0);
    follow("copy");
    put("model/model.bin", "two");
    ck_assert(!differs_when_quiet());
    ck_assert_uint_eq(changes_hashed(changes), 0);
    put("copy/model.bin", "two");
    ck_assert(differs_when_quiet());
}
END_TEST

START_TEST(a_folder_that_is_gone_matters_when_it_returns)
{
    folder_remove("model");
    ck_assert(!differs_when_quiet() && !look_after(CHANGES_PATIENCE_MS));
    put_model("other", "two");
    ck_assert_int_eq(symlink("other", "model"), 0);
    ck_assert_int_eq(chdir("/"), 0);
    ck_assert(differs_when_quiet());
}
END_TEST

/* The entry would hide every later change. */
START_TEST(a_folder_that_cannot_be_listed_has_changed)
{
    ck_assert_int_eq(symlink("nowhere", "model/link"), 0);
    ck_assert(!differs_when_quiet());
    ck_assert(look_after(CHANGES_PATIENCE_MS));
    ck_assert_int_eq(unlink("model/link"), 0);
    ck_assert(!differs_when_quiet());
}
END_TEST

/* The manifest claims other inodes than the files have, as a mounted bucket would. */
START_TEST(unstable_inodes_are_ignored_after_one_reading)
{
    struct file_stamp *stamps = (struct file_stamp *)(uintptr_t)manifest_stamps(&manifest);

    for (size_t i = 0; i < manifest.files_count; i++) stamps[i].inode++;
    follow("model");
    ck_assert(!differs_when_quiet());
    ck_assert(changes_ignores_inodes(changes));
    put("model/model.bin", "two");
    ck_assert(differs_when_quiet());
    ck_assert_uint_eq(changes_hashed(changes), manifest.files_count + 1);
}
END_TEST

START_TEST(a_saved_listing_stands_for_the_files)
{
    const struct changes_origin origin = {.listing = changes_listing_of(&manifest)};

    tally_changes_close(changes);
    ck_assert_int_eq(changes_open("model", &origin, &changes), TALLY_OK);
    ck_assert(!differs_when_quiet());
    touch("model/model.bin");
    ck_assert(differs_when_quiet());
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("changes");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, begin, end);
    tcase_add_loop_test(all, a_change_is_another_root, 0, 20);
    tcase_add_test(all, only_touched_files_are_hashed);
    tcase_add_test(all, a_copy_in_progress_is_not_judged);
    tcase_add_test(all, a_folder_that_is_never_quiet_is_judged);
    tcase_add_test(all, a_change_before_the_start_is_noticed);
    tcase_add_test(all, a_new_copy_is_not_hashed);
    tcase_add_test(all, a_folder_that_is_gone_matters_when_it_returns);
    tcase_add_test(all, a_folder_that_cannot_be_listed_has_changed);
    tcase_add_test(all, unstable_inodes_are_ignored_after_one_reading);
    tcase_add_test(all, a_saved_listing_stands_for_the_files);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
