/* Goal: a hub id finds its snapshot, an unfinished download is refused, and one file has the
 * root of a folder that holds only it. Method: a small cache in the layout of
 * huggingface_hub. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <tally/inputs.h>

#include "artifact/faults.h"
#include "base/os/file.h"
#include "support/check_main.h"
#include "support/folder.h"

#define COMMIT   "0123456789abcdef0123456789abcdef01234567"
#define MODEL    "hub/models--org--tiny/"
#define SNAPSHOT MODEL "snapshots/" COMMIT

static char folder[64];

static const char *at(const char *name)
{
    static char path[256];

    (void)snprintf(path, sizeof path, "%s/%s", folder, name);
    return path;
}

static void put(const char *name, const char *text)
{
    char path[256];

    for (const char *end = name; (end = strchr(end, '/')) != NULL; end++) {
        (void)snprintf(path, sizeof path, "%s/%.*s", folder, (int)(end - name), name);
        (void)mkdir(path, 0700);
    }
    ck_assert_int_eq(file_write(at(name), bytes_of(text, strlen(text)), 0600, NULL), TALLY_OK);
}

static void begin(void)
{
    folder_make(folder, sizeof folder);
    put(MODEL "refs/main", COMMIT);
    put(SNAPSHOT "/config.json", "{}");
}

static void end(void)
{
    folder_remove(folder);
}

static bool refused(const char *name)
{
    struct tally_manifest manifest = {0};
    struct arena *arena = NULL;
    struct faults faults;
    bool any = false;

    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
    ck_assert_int_eq(tally_manifest_read_model(at(name), NULL, NULL, &manifest, NULL),
                     TALLY_OK);
    ck_assert_int_eq(faults_find(at(name), &manifest, arena, &faults, NULL), TALLY_OK);
    for (uint32_t i = 0; i < faults.count; i++) any = any || faults.list[i].err != TALLY_OK;
    tally_manifest_free(&manifest);
    arena_close(arena);
    return any;
}

START_TEST(a_hub_id_finds_its_snapshot)
{
    static const struct {
        const char *id;
        enum tally_err err;
    } rows[] = {{"org/tiny", TALLY_OK},
                {"org/tiny@main", TALLY_OK},
                {"org/tiny@" COMMIT, TALLY_OK},
                {"org/tiny@v2", TALLY_E_NOT_FOUND},
                {"tiny", TALLY_E_NOT_FOUND},
                {"org/tiny@a/../main", TALLY_E_INVALID},
                {"./org/tiny", TALLY_E_INVALID},
                {"org/tiny/", TALLY_E_INVALID},
                {"", TALLY_E_INVALID}};
    char found[256];

    ck_assert_int_eq(unsetenv("HF_HUB_CACHE") | unsetenv("HUGGINGFACE_HUB_CACHE"), 0);
    ck_assert_int_eq(setenv("HF_HOME", folder, 1), 0);
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        ck_assert_int_eq(tally_hub_find(rows[i].id, found, sizeof found, NULL), rows[i].err);
        if (rows[i].err == TALLY_OK) ck_assert_str_eq(found, at(SNAPSHOT));
    }
    ck_assert_int_eq(tally_hub_find("org/tiny", found, 8, NULL), TALLY_E_NOT_FOUND);
    ck_assert_int_eq(setenv("HF_HUB_CACHE", at("other"), 1), 0);
    ck_assert_int_eq(tally_hub_find("org/tiny", found, sizeof found, NULL), TALLY_E_NOT_FOUND);
}
END_TEST

START_TEST(an_unfinished_download_is_refused)
{
    ck_assert(refused(SNAPSHOT));
    put(SNAPSHOT "/model.onnx", "weights");
    ck_assert(!refused(SNAPSHOT));
    put(MODEL "blobs/e7a9.1f2e3d4c.incomplete", "w");
    ck_assert(refused(SNAPSHOT));
    put(MODEL "blobs/e7a9", "weights");
    ck_assert(!refused(SNAPSHOT));

    put("local/config.json", "{}");
    put("local/.cache/huggingface/download/xGOK=.e7a9.incomplete", "w");
    ck_assert(refused("local"));
    put("local/.cache/huggingface/download/model.onnx.metadata", COMMIT "\ne7a9\n1.5\n");
    ck_assert(!refused("local"));
}
END_TEST

START_TEST(a_file_has_the_root_of_its_folder)
{
    struct tally_manifest file = {0}, whole = {0};

    put("data/train.jsonl", "{}\n");
    ck_assert_int_eq(tally_manifest_read_model(at("data"), NULL, NULL, &whole, NULL), TALLY_OK);
    put("data/test.jsonl", "[]\n");
    ck_assert_int_eq(tally_manifest_read_file(at("data"), NULL, NULL, &file, NULL),
                     TALLY_E_INVALID);
    ck_assert_int_eq(tally_manifest_read_file(at("none"), NULL, NULL, &file, NULL),
                     TALLY_E_NOT_FOUND);
    ck_assert_int_eq(tally_manifest_read_file(at("data/train.jsonl"), NULL, NULL, &file, NULL),
                     TALLY_OK);
    ck_assert_mem_eq(file.root.bytes, whole.root.bytes, sizeof file.root.bytes);
    ck_assert_uint_eq(file.size, 3);
    tally_manifest_free(&file);
    tally_manifest_free(&whole);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("inputs");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, begin, end);
    tcase_add_test(all, a_hub_id_finds_its_snapshot);
    tcase_add_test(all, an_unfinished_download_is_refused);
    tcase_add_test(all, a_file_has_the_root_of_its_folder);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
