/* Goal: the training_args.bin of Transformers is not reported as code, but any other file of
 * that name is. Method: zip files like those of torch.save(), each with one difference. */
#include <check.h>
#include <stdio.h>
#include <string.h>

#include "artifact/adapter.h"
#include "base/os/file.h"
#include "support/check_main.h"
#include "support/folder.h"

#define TEXT(text) {(const uint8_t *)(text), sizeof(text) - 1}
#define CLASS      "ctransformers.training_args\nTrainingArguments\n"
/* An instance with one attribute. */
#define WITH(value) TEXT("\x80\2" CLASS "q\0)\x81}(X\1\0\0\0a" value "ub.")
#define PLAIN       WITH("ctorch\ndevice\nX\3\0\0\0cpu\x85R")
#define OTHER       "cbuiltins\nprint\n)R"

static const struct {
    struct bytes pickle, second; /* the content of data.pkl, and of the entry after it */
    bool unlisted;               /* the directory omits the second entry */
    uint32_t flagged;
} rows[] = {
    {PLAIN, TEXT("3\n"), false, 0},
    {WITH("](K\1G12345678Ne"), TEXT("little"), false, 0},
    {WITH(OTHER), TEXT("3\n"), false, 1},
    {WITH("ctorch\nload\nN\x85R"), TEXT("3\n"), false, 1},
    {WITH("ctorch\ndevice.__class__\nN\x85R"), TEXT("3\n"), false, 1},
    {WITH("X\1\0\0\0aX\1\0\0\0b\x93"), TEXT("3\n"), false, 1},
    {WITH("ctorch\ndevice\n"), TEXT("3\n"), false, 1}, /* an import as an attribute */
    {WITH("h\0"), TEXT("3\n"), false, 1},              /* the same, from the memo */
    {WITH("h\0N\x85R"), TEXT("3\n"), false, 1},        /* runs __init__ */
    {WITH("h\0}b)\x81"), TEXT("3\n"), false, 1},       /* changes the class */
    {WITH("h\7"), TEXT("3\n"), false, 1},
    {WITH("X\xff\xff\xff\xff"), TEXT("3\n"), false, 1},
    {TEXT("\x80\2" CLASS ")\x81." OTHER "."), TEXT("3\n"), false, 1},
    {PLAIN, TEXT(OTHER "."), false, 1},
    {PLAIN, TEXT(OTHER "."), true, 1},
};

static void put_little(struct bytes_writer *out, size_t value, size_t width)
{
    for (size_t i = 0; i < width; i++) {
        const uint8_t byte = (uint8_t)(i < sizeof value ? value >> 8 * i : 0);

        bytes_put(out, &byte, 1);
    }
}

static void put_zip(struct bytes_writer *out, const struct bytes contents[2], size_t listed)
{
    static const char *const names[] = {"a/data.pkl", "a/version0"};
    size_t at[2];

    for (size_t i = 0; i < 2; i++) {
        at[i] = out->at;
        bytes_put(out, "PK\3\4", 4);
        put_little(out, 0, 22);
        put_little(out, 10, 4);
        bytes_put(out, names[i], 10);
        bytes_put(out, contents[i].data, contents[i].size);
    }
    const size_t directory = out->at;

    for (size_t i = 0; i < listed; i++) {
        bytes_put(out, "PK\1\2", 4);
        put_little(out, 0, 16);
        put_little(out, contents[i].size, 4);
        put_little(out, contents[i].size, 4);
        put_little(out, 10, 14);
        put_little(out, at[i], 4);
        bytes_put(out, names[i], 10);
    }
    bytes_put(out, "PK\5\6", 4);
    put_little(out, 0, 8);
    put_little(out, 56 * listed, 4);
    put_little(out, directory, 6);
}

START_TEST(only_settings_pass)
{
    const struct bytes contents[] = {rows[_i].pickle, rows[_i].second};
    uint8_t zip[1024];
    struct bytes_writer out = bytes_writer(zip, sizeof zip);
    struct tally_manifest manifest = {0};
    struct arena *arena = NULL;
    struct adapter adapter;
    char folder[64], path[128];

    folder_make(folder, sizeof folder);
    put_zip(&out, contents, rows[_i].unlisted ? 1 : 2);
    (void)snprintf(path, sizeof path, "%s/training_args.bin", folder);
    ck_assert_int_eq(file_write(path, bytes_of(zip, out.at), 0600, NULL), TALLY_OK);
    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
    ck_assert_int_eq(tally_manifest_read_model(folder, NULL, NULL, &manifest, NULL), TALLY_OK);
    ck_assert_int_eq(adapter_read(folder, &manifest, arena, &adapter, NULL), TALLY_OK);
    ck_assert_uint_eq(adapter.pickles_count, rows[_i].flagged);
    tally_manifest_free(&manifest);
    arena_close(arena);
    folder_remove(folder);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("pickle_settings");
    TCase *all = tcase_create("all");

    tcase_add_loop_test(all, only_settings_pass, 0, sizeof rows / sizeof rows[0]);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
