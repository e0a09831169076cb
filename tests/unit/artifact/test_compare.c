/* Goal: a statement is about a directory only if each byte that it speaks of was compared.
 * Method: a directory of four files; statements as model_signing, in-toto and others write
 * them, honest ones and ones that differ from those in one thing. */
#include <check.h>
#include <stdarg.h>
#include <stdio.h>
#include <string.h>
#include <sys/stat.h>

#include "artifact/manifest.h"
#include "artifact/statements/attest.h"
#include "support/check_main.h"
#include "support/folder.h"
#include "support/signer.h"

static struct arena *arena;
static char folder[64];

static void write_file(const char *path, const char *content)
{
    char full[256];

    (void)snprintf(full, sizeof full, "%s/%s", folder, path);
    FILE *out = fopen(full, "w");
    ck_assert_ptr_nonnull(out);
    ck_assert_int_ge(fputs(content, out), 0);
    ck_assert_int_eq(fclose(out), 0);
}

static void begin(void)
{
    char sub[256];

    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
    signer_open(arena);
    folder_make(folder, sizeof folder);
    (void)snprintf(sub, sizeof sub, "%s/sub", folder);
    ck_assert_int_eq(mkdir(sub, 0755), 0);
    write_file("config", "rank 8");
    write_file("weights", "0123456789");
    write_file("sub/config", "rank 16");
    write_file("sub/empty", "");
}

static void end(void)
{
    folder_remove(folder);
    signer_close();
    arena_close(arena);
}

static struct compared beside(const char *statement)
{
    struct tally_manifest manifest;
    struct compared compared;
    struct attest_view view;
    struct tally_diag diag = {""};
    const struct bytes text = bytes_of(statement, strlen(statement));

    ck_assert_msg(attest_read(text, arena, &view, &diag) == TALLY_OK, "%s: %s", diag.text,
                  statement);
    ck_assert_int_eq(
        manifest_read_with(folder, &(struct manifest_reader){.claims = &view.statement.claims},
                           NULL, NULL, &manifest, NULL),
        TALLY_OK);
    ck_assert_int_eq(compare_directory(&view, &manifest, arena, &compared), TALLY_OK);
    tally_manifest_free(&manifest);
    return compared;
}

/* ---- models -------------------------------------------------------------------------- */

#define CONFIG {"config", "rank 8"}
#define SUB    {"sub/config", "rank 16"}
#define EMPTY  {"sub/empty", ""}

/* Each digest form, of these bytes and of others. Of an empty file there are no pieces. Pieces
 * of another length need no digest. */
START_TEST(digest_forms)
{
    static const struct {
        const char *algorithm;
        size_t piece_size;
        enum compare_answer same, other;
    } rows[] = {
        {"sha256", 1000, COMPARE_SAME, COMPARE_OTHER},
        {"sha256", 10, COMPARE_SAME, COMPARE_OTHER},
        {"sha256", 4, COMPARE_SAME, COMPARE_OTHER},
        {"blake2b", 3, COMPARE_SAME, COMPARE_OTHER},
        {"blake2b", 1, COMPARE_SAME, COMPARE_OTHER},
        {"blake3", 4, COMPARE_SAME, COMPARE_OTHER},
        {"blake3", 1000, COMPARE_SAME, COMPARE_OTHER},
        {"sm3", 4, COMPARE_UNSURE, COMPARE_UNSURE},
    };
    static const struct signer_file same[] = {CONFIG, SUB, {"weights", "0123456789"}, {0}};
    static const struct signer_file other[] = {CONFIG, SUB, {"weights", "012345678x"}, {0}};
    static const struct signer_file longer[] = {CONFIG, SUB, {"weights", "0123456789a"}, {0}};
    static const struct signer_file shorter[] = {CONFIG, SUB, {"weights", "01234567"}, {0}};

    begin();
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        const struct signer_file *const others[] = {other, longer, shorter};
        const char *text = signer_model_of(same, rows[i].algorithm, rows[i].piece_size);

        ck_assert_msg(beside(text).answer == rows[i].same, "row %zu: %s", i, text);
        for (size_t k = 0; k < 3; k++) {
            text = signer_model_of(others[k], rows[i].algorithm, rows[i].piece_size);
            ck_assert_msg(beside(text).answer == (k == 0 ? rows[i].other : COMPARE_OTHER),
                          "row %zu: %s", i, text);
        }
    }
    end();
}
END_TEST

/* A model is all of its files: model_signing refuses others beside them, but for those that the
 * signer left out. */
START_TEST(files_beside_a_model)
{
    static const struct signer_file some[] = {CONFIG, SUB, EMPTY, {0}};
    static const struct signer_file more[] = {
        CONFIG, SUB, {"weights", "0123456789"}, {"x", "y"}, {0}};
    static const struct signer_file all[] = {CONFIG, SUB, {"weights", "0123456789"}, {0}};

    begin();
    ck_assert_int_eq(beside(signer_model_of(some, "sha256", 4)).answer, COMPARE_OTHER);
    ck_assert_uint_eq(beside(signer_model_of(some, "sha256", 4)).unsigned_count, 1);
    ck_assert_int_eq(beside(signer_model_of(more, "sha256", 4)).answer, COMPARE_OTHER);
    write_file("notes", "left out by the signer");
    write_file(".gitignore", "*");
    write_file("model.sig", signer_model_of(all, "blake2b", 4));
    ck_assert_int_eq(beside(signer_model_of(all, "blake2b", 4)).answer, COMPARE_SAME);
    write_file("notes2", "not left out");
    ck_assert_int_eq(beside(signer_model_of(all, "blake2b", 4)).answer, COMPARE_OTHER);
    end();
}
END_TEST

/* ---- other statements ---------------------------------------------------------------- */

enum { SUBJECTS_MAX = 6, TEXT_SIZE = 4096 };

struct subject {
    const char *name, *kind, *content;
};

static void add(char *text, const char *format, ...) __attribute__((format(printf, 2, 3)));
static void add(char *text, const char *format, ...)
{
    const size_t size = strlen(text);
    va_list arguments;

    va_start(arguments, format);
    ck_assert_int_lt(vsnprintf(text + size, TEXT_SIZE - size, format, arguments),
                     (int)(TEXT_SIZE - size));
    va_end(arguments);
}

/* A kind that is none has digits of SHA-256, which nobody may compare. Before 1.0 model_signing
 * called a digest sha256 whatever it was, and a note beside it said the truth. */
static const char *statement_of(const char *type, const struct subject *subjects, bool old)
{
    static char text[TEXT_SIZE];

    text[0] = '\0';
    add(text,
        "{\"_type\":\"https://in-toto.io/Statement/v1\",\"predicateType\":\"%s\","
        "\"predicate\":{},\"subject\":[",
        type);
    for (size_t i = 0; i < SUBJECTS_MAX && subjects[i].name != NULL; i++) {
        const struct digest_kind *kind =
            digest_kind(subjects[i].kind, strlen(subjects[i].kind));
        struct digest *digest = digest_open(kind != NULL ? kind : digest_kind_at(0));
        uint8_t bytes[DIGEST_SIZE_MAX];
        char hex[2 * DIGEST_SIZE_MAX + 1];

        ck_assert_ptr_nonnull(digest);
        digest_update(digest, subjects[i].content, strlen(subjects[i].content));
        ck_assert_int_eq(digest_finish(digest, bytes), TALLY_OK);
        digest_close(digest);
        bytes_hex(bytes, kind != NULL ? digest_size(kind) : 32, hex);
        add(text, "%s{\"name\":\"%s\",\"digest\":{\"%s\":\"%s\"}", i > 0 ? "," : "",
            subjects[i].name, old ? "sha256" : subjects[i].kind, hex);
        if (old)
            add(text, ",\"annotations\":{\"actual_hash_algorithm\":\"%s\"}", subjects[i].kind);
        add(text, "}");
    }
    add(text, "]}");
    return text;
}

struct row {
    enum compare_answer answer;
    struct subject subjects[SUBJECTS_MAX];
};

static void check_row(const struct row *row, const char *type, bool old)
{
    const char *text = statement_of(type, row->subjects, old);

    ck_assert_msg(beside(text).answer == row->answer, "%d: %s", (int)row->answer, text);
}

/* What is compared of subjects, which may be anything. */
START_TEST(subjects)
{
    static const struct row rows[] = {
        {COMPARE_SAME, {{"config", "sha256", "rank 8"}}},
        {COMPARE_OTHER, {{"config", "sha256", "rank 9"}}},
        {COMPARE_SAME, {{"weights", "sha512", "0123456789"}}},
        {COMPARE_OTHER, {{"weights", "sha512", "other"}}},
        {COMPARE_SAME, {{"weights", "blake3", "0123456789"}}},
        {COMPARE_OTHER, {{"weights", "blake3", "other"}}},
        /* As a build names them, or by the last name alone; and nothing like a file name. */
        {COMPARE_SAME, {{"dist/weights", "sha256", "0123456789"}}},
        {COMPARE_SAME, {{"config", "sha256", "rank 8"}, {"config", "sha256", "rank 16"}}},
        {COMPARE_SAME, {{"_", "sha256", "rank 16"}}},
        {COMPARE_OTHER, {{"a program that was not built", "sha256", ""}}},
        /* A copy elsewhere does not excuse the file at the listed path. */
        {COMPARE_OTHER, {{"config", "sha256", "rank 16"}}},
        /* Two files that changed places. */
        {COMPARE_OTHER, {{"config", "sha256", "rank 16"}, {"sub/config", "sha256", "rank 8"}}},
        {COMPARE_OTHER, {{"config", "sha256", "0123456789"}, {"weights", "sha256", "rank 8"}}},
        /* Another build has the same configuration, and weights of its own. */
        {COMPARE_OTHER, {{"config", "sha256", "rank 8"}, {"dist/weights", "sha256", "other"}}},
        /* Each byte that is here is named: the rest is somewhere else. */
        {COMPARE_SAME,
         {{"config", "sha256", "rank 8"},
          {"sub/config", "sha256", "rank 16"},
          {"weights", "sha256", "0123456789"},
          {"sub/empty", "sha256", ""},
          {"page", "sha256", "other"}}},
        /* Only one digest of a file is compared besides its SHA-256. */
        {COMPARE_SAME,
         {{"weights", "sha512", "0123456789"}, {"weights", "sha512", "0123456789"}}},
        {COMPARE_UNSURE,
         {{"config", "sha256", "rank 8"},
          {"sub/config", "sha256", "rank 16"},
          {"sub/empty", "sha256", ""},
          {"weights", "sha512", "0123456789"},
          {"weights", "sha512", "other"}}},
        /* What nobody can compare here. */
        {COMPARE_UNSURE, {{"", "gitCommit", "history"}}},
        {COMPARE_UNSURE, {{"config", "sha256", "rank 8"}, {"weights", "sm3", "0123456789"}}},
    };

    begin();
    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++)
        check_row(&rows[i], "https://slsa.dev/provenance/v1", false);
    end();
}
END_TEST

#define OLD_CONFIGS                                                                            \
    {"config", "file-sha256", "rank 8"}, {"sub/config", "file-sha256", "rank 16"},             \
        {"sub/empty", "file-sha256", ""}

START_TEST(old_models)
{
    static const struct row files[] = {
        {COMPARE_SAME, {OLD_CONFIGS, {"weights", "file-sha256", "0123456789"}}},
        {COMPARE_OTHER, {OLD_CONFIGS, {"weights", "file-sha256", "other"}}},
        {COMPARE_OTHER, {OLD_CONFIGS}},
        /* Signed with the rest, and no part of a model here. */
        {COMPARE_SAME,
         {OLD_CONFIGS,
          {"weights", "file-sha256", "0123456789"},
          {".gitattributes", "file-sha256", "?"},
          {".git/config", "file-sha256", "?"}}},
        {COMPARE_UNSURE, {OLD_CONFIGS, {"weights", "file-sha256-salted", "0123456789"}}},
        {COMPARE_OTHER, {OLD_CONFIGS, {"weights2", "file-sha256-salted", "0123456789"}}},
    };
    static const struct row pieces[] = {
        {COMPARE_SAME, {OLD_CONFIGS, {"weights:0:10", "file-sha256-16", "0123456789"}}},
        {COMPARE_OTHER, {OLD_CONFIGS, {"weights:0:11", "file-sha256-16", "0123456789"}}},
        /* Only a short lock file is a leftover. */
        {COMPARE_SAME,
         {OLD_CONFIGS,
          {"weights:0:10", "file-sha256-1000", "0123456789"},
          {"uv.lock:0:9", "file-sha256-1000", "?"}}},
        {COMPARE_OTHER,
         {OLD_CONFIGS,
          {"weights:0:10", "file-sha256-1000", "0123456789"},
          {"uv.lock:0:999", "file-sha256-1000", "?"}}},
        {COMPARE_SAME,
         {OLD_CONFIGS,
          {"weights:8:10", "file-sha256-8", "89"},
          {"weights:0:8", "file-sha256-8", "01234567"}}},
    };

    begin();
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++)
        check_row(&files[i], "https://model_signing/Digests/v0.1", true);
    for (size_t i = 0; i < sizeof pieces / sizeof pieces[0]; i++)
        check_row(&pieces[i], "https://model_signing/ShardDigests/v0.1", true);
    end();
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("compare");
    TCase *tcase = tcase_create("compare");

    tcase_add_test(tcase, digest_forms);
    tcase_add_test(tcase, files_beside_a_model);
    tcase_add_test(tcase, subjects);
    tcase_add_test(tcase, old_models);
    suite_add_tcase(suite, tcase);
    return check_main(suite);
}
