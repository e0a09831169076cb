/* Goal: a copy has exactly the bytes that were checked, or nothing is in its place. */
#include <check.h>
#include <fcntl.h>
#include <glob.h>
#include <pthread.h>
#include <signal.h>
#include <stdio.h>
#include <string.h>
#include <sys/resource.h>
#include <sys/stat.h>
#include <tally/gate.h>
#include <tally/manifest.h>
#include <unistd.h>

#include "support/check_main.h"
#include "support/folder.h"

static char folder[256], from[300], to[300];
static struct tally_manifest manifest;

static const char *in(const char *directory, const char *name)
{
    static char path[600];

    (void)snprintf(path, sizeof path, "%s/%s", directory, name);
    return path;
}

static void put(const char *directory, const char *name, const char *text)
{
    FILE *file = fopen(in(directory, name), "w");

    ck_assert_ptr_nonnull(file);
    (void)fputs(text, file);
    (void)fclose(file);
}

static void begin(void)
{
    folder_make(folder, sizeof folder);
    (void)snprintf(from, sizeof from, "%s/from", folder);
    (void)snprintf(to, sizeof to, "%s/to", folder);
    ck_assert_int_eq(mkdir(from, 0755), 0);
    ck_assert_int_eq(mkdir(in(from, "a"), 0755), 0);
    ck_assert_int_eq(mkdir(in(from, "a/b"), 0755), 0);
    put(from, "a/b/deep", "1");
    put(from, "top", "22");
    put(from, ".DS_Store", "left by a desktop");
    ck_assert_int_eq(symlink("top", in(from, "link")), 0);
    ck_assert_int_eq(tally_manifest_read_model(from, NULL, NULL, &manifest, NULL), TALLY_OK);
}

static void end(void)
{
    tally_manifest_free(&manifest);
    folder_remove(folder);
}

static enum tally_err copy(struct tally_diag *diag)
{
    return tally_manifest_copy(&manifest, from, to, NULL, NULL, diag);
}

/* The files of the target are those of the manifest. */
static bool same(void)
{
    struct tally_manifest found = {0};
    const enum tally_err err = tally_manifest_read(to, NULL, NULL, &found, NULL);
    const bool equal = err == TALLY_OK && memcmp(&found.root, &manifest.root, 32) == 0;

    tally_manifest_free(&found);
    return equal;
}

START_TEST(copied)
{
    struct stat status;

    ck_assert_int_eq(copy(NULL), TALLY_OK);
    ck_assert(same());
    ck_assert_int_eq(lstat(in(to, "link"), &status), 0);
    ck_assert(S_ISREG(status.st_mode));
    ck_assert_int_ne(access(in(to, ".DS_Store"), F_OK), 0);
    ck_assert_int_eq(copy(NULL), TALLY_OK); /* a second time it is there */
    put(to, "top", "33");
    ck_assert_int_eq(copy(NULL), TALLY_E_CONFLICT);
}
END_TEST

START_TEST(a_missing_parent_has_a_remedy)
{
    struct tally_diag diag = {""};

    (void)snprintf(to, sizeof to, "%s/absent/to", folder);
    ck_assert_int_eq(copy(&diag), TALLY_E_IO);
    ck_assert_msg(strstr(diag.text, to) != NULL &&
                      strstr(diag.text, "create its parent") != NULL,
                  "%s", diag.text);
}
END_TEST

START_TEST(a_target_in_the_source_is_refused)
{
    static const char *const targets[] = {
        "from",  "from/",     "from/new",         "from/a/b/new/",
        "alias", "alias/new", "from/a/../../from"};
    struct tally_diag diag = {""};

    ck_assert_int_eq(symlink("from", in(folder, "alias")), 0);
    ck_assert_int_eq(unlink(in(from, ".DS_Store")), 0);
    for (size_t i = 0; i < sizeof targets / sizeof targets[0]; i++) {
        (void)snprintf(to, sizeof to, "%s/%s", folder, targets[i]);
        ck_assert_int_eq(copy(&diag), TALLY_E_INVALID);
        ck_assert_ptr_nonnull(strstr(diag.text, "or inside it"));
    }
    ck_assert_int_ne(access(in(from, "new"), F_OK), 0);
    (void)snprintf(to, sizeof to, "%s/from/../from-copy", folder);
    ck_assert_int_eq(copy(&diag), TALLY_OK);
}
END_TEST

/* Each case replaces a part of a complete copy with a link that leads to the same content. */
START_TEST(a_copy_has_no_links)
{
    char path[600];

    ck_assert_int_eq(copy(NULL), TALLY_OK);
    (void)snprintf(path, sizeof path, "%s/a/b/deep", to);
    if (_i < 3) ck_assert_int_eq(unlink(path), 0);
    put(folder, "elsewhere", "1");
    switch (_i) {
    case 0:
        ck_assert_int_eq(symlink(in(from, "a/b/deep"), path), 0);
        break;
    case 1:
        ck_assert_int_eq(link(in(from, "a/b/deep"), path), 0);
        break;
    case 2:
        ck_assert_int_eq(symlink(in(folder, "elsewhere"), path), 0);
        break;
    case 3:
        ck_assert_int_eq(link(path, in(folder, "another-copy")), 0);
        break;
    default:
        ck_assert_int_eq(unlink(in(from, "a/b/deep")), 0);
        ck_assert_int_eq(symlink(path, in(from, "a/b/deep")), 0);
    }
    ck_assert_int_eq(copy(NULL), TALLY_E_CONFLICT);
}
END_TEST

/* Taking over an unfinished copy empties the target. */
START_TEST(a_target_around_the_source_is_left_alone)
{
    put(folder, ".tally-unfinished-copy", "");
    ck_assert_int_eq(tally_manifest_copy(&manifest, from, folder, NULL, NULL, NULL),
                     TALLY_E_CONFLICT);
    ck_assert_int_eq(copy(NULL), TALLY_OK);
}
END_TEST

START_TEST(changed)
{
    struct tally_diag diag = {""};

    put(from, "top", "xx");
    ck_assert_int_eq(copy(&diag), TALLY_E_MISMATCH);
    ck_assert_ptr_nonnull(strstr(diag.text, "changed"));
    ck_assert_int_eq(rmdir(to), 0); /* it is empty */
    put(from, "top", "22");
    ck_assert_int_eq(copy(&diag), TALLY_OK);
}
END_TEST

/* A volume may have a folder of its own, and what a killed copy left. */
START_TEST(unfinished)
{
    ck_assert_int_eq(mkdir(to, 0755), 0);
    ck_assert_int_eq(mkdir(in(to, "lost+found"), 0755), 0);
    put(to, ".tally-unfinished-copy", "");
    put(to, "top", "2");
    ck_assert_int_eq(copy(NULL), TALLY_OK);
    ck_assert(same());
    ck_assert_int_eq(access(in(to, "lost+found"), F_OK), 0);
}
END_TEST

START_TEST(empty_folders_and_lost_and_found)
{
    ck_assert_int_eq(mkdir(in(from, "a/1"), 0755), 0);
    ck_assert_int_eq(mkdir(in(from, "__pycache__"), 0755), 0);
    ck_assert_int_eq(mkdir(to, 0755), 0);
    ck_assert_int_eq(mkdir(in(to, "lost+found"), 0755), 0);
    put(to, "lost+found/#12", "recovered");
    put(to, "kept.tlog-proof", "a receipt");
    put(to, ".tally-unfinished-copy-1", "");
    put(to, "top", "2");
    ck_assert_int_eq(copy(NULL), TALLY_OK);
    ck_assert_int_eq(copy(NULL), TALLY_OK);
    ck_assert_int_eq(access(in(to, "a/1"), F_OK), 0);
    ck_assert_int_eq(access(in(to, "lost+found/#12"), F_OK), 0);
    ck_assert_int_eq(access(in(to, "kept.tlog-proof"), F_OK), 0);
    ck_assert_int_ne(access(in(to, "__pycache__"), F_OK), 0);
    put(to, "lost+found/m.safetensors", "weights");
    ck_assert_int_eq(copy(NULL), TALLY_E_CONFLICT);
}
END_TEST

START_TEST(weights_in_git_folder)
{
    ck_assert_int_eq(mkdir(to, 0755), 0);
    ck_assert_int_eq(mkdir(in(to, ".git"), 0755), 0);
    put(to, ".git/HEAD", "main");
    put(to, ".git/m.safetensors", "weights");
    ck_assert_int_eq(copy(NULL), TALLY_E_CONFLICT);
    ck_assert_int_ne(access(in(to, "top"), F_OK), 0);
    ck_assert_int_eq(unlink(in(to, ".git/m.safetensors")), 0);
    ck_assert_int_eq(copy(NULL), TALLY_OK);
}
END_TEST

static void *copy_and_compare(void *ret_whole)
{
    *(bool *)ret_whole = copy(NULL) == TALLY_OK && same();
    return NULL;
}

START_TEST(concurrent_copies_are_all_whole)
{
    pthread_t threads[4];
    bool whole[4];

    for (int i = 0; i < 4; i++)
        ck_assert_int_eq(pthread_create(&threads[i], NULL, copy_and_compare, &whole[i]), 0);
    for (int i = 0; i < 4; i++) ck_assert_int_eq(pthread_join(threads[i], NULL), 0);
    for (int i = 0; i < 4; i++) ck_assert(whole[i]);
}
END_TEST

/* Acts as a process on another machine that does not see the locks. */
static void take_over(void *context, uint64_t done, uint64_t total)
{
    glob_t markers;

    (void)context;
    if (done < total) return;
    ck_assert_int_eq(glob(in(to, ".tally-unfinished-copy*"), 0, NULL, &markers), 0);
    ck_assert_int_eq(unlink(markers.gl_pathv[0]), 0);
    globfree(&markers);
    ck_assert_int_eq(unlink(in(to, "link")), 0);
}

START_TEST(a_copy_that_was_taken_over_fails_and_removes_nothing)
{
    ck_assert_int_eq(tally_manifest_copy(&manifest, from, to, take_over, NULL, NULL),
                     TALLY_E_BUSY);
    ck_assert_int_eq(access(in(to, "top"), F_OK), 0);
}
END_TEST

START_TEST(a_kubernetes_volume_has_the_root_of_its_files)
{
    static const char *const links[] = {"a", "top", "link"};
    char volume[300], target[32];

    (void)snprintf(volume, sizeof volume, "%s/volume", folder);
    ck_assert_int_eq(mkdir(volume, 0755), 0);
    ck_assert_int_eq(rename(from, in(volume, "..2027_01_02_03_04_05.6")), 0);
    ck_assert_int_eq(rename(volume, from), 0);
    ck_assert_int_eq(symlink("..2027_01_02_03_04_05.6", in(from, "..data")), 0);
    for (int i = 0; i < 3; i++) {
        (void)snprintf(target, sizeof target, "..data/%s", links[i]);
        ck_assert_int_eq(symlink(target, in(from, links[i])), 0);
    }
    const struct tally_hash root = manifest.root;
    tally_manifest_free(&manifest);
    ck_assert_int_eq(tally_manifest_read_model(from, NULL, NULL, &manifest, NULL), TALLY_OK);
    ck_assert_mem_eq(&root, &manifest.root, sizeof root);
    ck_assert_int_eq(copy(NULL), TALLY_OK);
    ck_assert(same());
}
END_TEST

static struct tally_stage *read_staged(void)
{
    struct tally_stage *stage = tally_stage_open(to);

    tally_manifest_free(&manifest);
    return tally_gate_read_staged(from, stage, NULL, NULL, &manifest, NULL, NULL) == TALLY_OK
               ? stage
               : NULL;
}

static void copy_staged(struct tally_stage *stage)
{
    ck_assert_ptr_nonnull(stage);
    ck_assert_int_eq(tally_stage_copy(stage, &manifest, from, to, NULL, NULL, NULL), TALLY_OK);
    tally_stage_close(stage);
    ck_assert(same());
}

START_TEST(staged_files_are_invisible_and_need_no_source)
{
    if (_i == 1) ck_assert_int_eq(mkdir(to, 0755), 0);
    ck_assert_int_eq(chmod(in(from, "top"), 0700), 0);
    struct tally_stage *stage = read_staged();
    const int unnamed = open(folder, O_TMPFILE | O_WRONLY, 0600);

    ck_assert_int_eq(rmdir(to), _i == 1 ? 0 : -1);
    ck_assert_int_ne(access(to, F_OK), 0);
    ck_assert_ptr_null(tally_stage_open(to)); /* one stage for each target */
    if (unnamed >= 0) {                       /* some file systems have no such files */
        (void)close(unnamed);
        put(from, "top", "xx");
        ck_assert_int_eq(unlink(in(from, "a/b/deep")), 0);
    }
    copy_staged(stage);
    ck_assert(access(in(to, "top"), X_OK) == 0 || access(in(from, "top"), X_OK) != 0);
    ck_assert_int_ne(access(in(to, "a/b/deep"), X_OK), 0);
    copy_staged(tally_stage_open(to));
}
END_TEST

START_TEST(staged_bytes_of_another_manifest_are_not_used)
{
    struct tally_stage *stage = read_staged();

    put(from, "top", "xx");
    tally_manifest_free(&manifest);
    ck_assert_int_eq(tally_manifest_read(from, NULL, NULL, &manifest, NULL), TALLY_OK);
    copy_staged(stage);
}
END_TEST

/* A write fails halfway, or there are too few descriptors for all files. */
START_TEST(files_that_cannot_be_staged_are_copied)
{
    struct rlimit before;

    for (char name[] = "b"; name[0] <= 'z'; name[0]++) put(from, name, name);
    ck_assert(signal(SIGXFSZ, SIG_IGN) != SIG_ERR);
    ck_assert_int_eq(getrlimit(_i == 0 ? RLIMIT_FSIZE : RLIMIT_NOFILE, &before), 0);
    const struct rlimit low = {_i == 0 ? 1 : 24, before.rlim_max};
    const int lowered = setrlimit(_i == 0 ? RLIMIT_FSIZE : RLIMIT_NOFILE, &low);
    struct tally_stage *stage = read_staged();
    const int restored = setrlimit(_i == 0 ? RLIMIT_FSIZE : RLIMIT_NOFILE, &before);

    ck_assert(lowered == 0 && restored == 0);
    copy_staged(stage);
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("manifest_copy");
    TCase *all = tcase_create("all");

    tcase_add_checked_fixture(all, begin, end);
    tcase_add_test(all, copied);
    tcase_add_test(all, a_missing_parent_has_a_remedy);
    tcase_add_test(all, a_target_in_the_source_is_refused);
    tcase_add_loop_test(all, a_copy_has_no_links, 0, 5);
    tcase_add_test(all, a_target_around_the_source_is_left_alone);
    tcase_add_test(all, changed);
    tcase_add_test(all, unfinished);
    tcase_add_test(all, empty_folders_and_lost_and_found);
    tcase_add_test(all, weights_in_git_folder);
    tcase_add_test(all, concurrent_copies_are_all_whole);
    tcase_add_test(all, a_copy_that_was_taken_over_fails_and_removes_nothing);
    tcase_add_test(all, a_kubernetes_volume_has_the_root_of_its_files);
    tcase_add_loop_test(all, staged_files_are_invisible_and_need_no_source, 0, 2);
    tcase_add_test(all, staged_bytes_of_another_manifest_are_not_used);
    tcase_add_loop_test(all, files_that_cannot_be_staged_are_copied, 0, 2);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
