/* Goal: a file that an editor saved in its own way gives what the clean one gives, or a message
 * that names the cause. Method: one file of each kind, saved in each way, read as the product
 * reads it; what comes out is compared with what the clean file gave. */
#include <check.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <unistd.h>

#include "artifact/file_list.h"
#include "artifact/manifest.h"
#include "auditor/log/export_dir.h"
#include "base/os/disk.h"
#include "client/documents/document.h"
#include "client/workflow/metrics.h"
#include "config/config.h"
#include "config/node_config.h"
#include "crypto/keys/keyfile.h"
#include "crypto/x509/pem.h"
#include "formats/event/draft.h"
#include "support/check_main.h"
#include "support/command/cli_run.h"
#include "support/ledger/paper_ledger.h"

enum { TEXT_SIZE = 64 * 1024 };

/* ---- ways of saving ------------------------------------------------------------------ */

/* Copy a text with `end` for each line feed. */
static size_t with_ends(struct bytes text, const char *end, char *to)
{
    size_t at = 0;

    for (size_t i = 0; i < text.size; i++) {
        if (text.data[i] != '\n') {
            to[at++] = (char)text.data[i];
            continue;
        }
        memcpy(to + at, end, strlen(end));
        at += strlen(end);
    }
    return at;
}

static size_t windows(struct bytes text, char *to)
{
    return with_ends(text, "\r\n", to);
}

static size_t spaces(struct bytes text, char *to)
{
    return with_ends(text, " \t\n", to);
}

static size_t mark(struct bytes text, char *to)
{
    memcpy(to, "\xef\xbb\xbf", 3);
    return 3 + with_ends(text, "\r\n", to + 3);
}

static size_t open_end(struct bytes text, char *to)
{
    return with_ends(text, "\n", to) - 1;
}

static size_t empty_lines(struct bytes text, char *to)
{
    const size_t size = with_ends(text, "\n", to);

    memcpy(to + size, "\n\r\n", 3);
    return size + 3;
}

/* Of ASCII only; all samples begin with it. */
static size_t utf16(struct bytes text, char *to)
{
    memcpy(to, "\xff\xfe", 2);
    for (size_t i = 0; i < text.size; i++) {
        to[2 + 2 * i] = (char)text.data[i];
        to[3 + 2 * i] = '\0';
    }
    return 2 + 2 * text.size;
}

static size_t utf16_big_without_mark(struct bytes text, char *to)
{
    char little[2 * TEXT_SIZE];
    const size_t size = utf16(text, little);

    to[0] = '\0';
    memcpy(to + 1, little + 2, size - 3);
    return size - 2;
}

static const struct {
    const char *name;
    size_t (*save)(struct bytes text, char *to);
    const char *cause; /* NULL: the same result */
} ways[] = {
    {"CR LF", windows, NULL},
    {"a byte-order mark and CR LF", mark, NULL},
    {"spaces at the ends of lines", spaces, NULL},
    {"no line feed at the end", open_end, NULL},
    {"empty lines at the end", empty_lines, NULL},
    {"UTF-16", utf16, "UTF-16; save it as UTF-8"},
    {"UTF-16 without a mark", utf16_big_without_mark, "not UTF-8; save it as UTF-8"},
};
enum { WAYS_COUNT = sizeof ways / sizeof ways[0] };

/* ---- kinds of files ------------------------------------------------------------------ */

/* Each reads the file x and describes what it found in `to`. */

static struct arena *arena;
static char to[TEXT_SIZE];

static void describe(const void *data, size_t size)
{
    ck_assert_uint_lt(2 * size, sizeof to);
    bytes_hex(data, size, to);
}

static enum tally_err command(const char *line, struct tally_diag *diag)
{
    const int status = cli_run("%s", line);

    ck_assert_uint_lt(strlen(cli_run_out), sizeof to);
    strcpy(to, cli_run_out);
    tally_diag_set(diag, "%s", cli_run_err);
    return (enum tally_err)status;
}

static enum tally_err policy(struct tally_diag *diag)
{
    (void)unlink("p");
    return command("policy compile --json --out=p x", diag); /* says the digest */
}

static enum tally_err cases(struct tally_diag *diag)
{
    return command("policy test --json policy x", diag);
}

static enum tally_err persons(struct tally_diag *diag)
{
    return command("policy check --json --persons=x policy", diag);
}

static enum tally_err genesis(struct tally_diag *diag)
{
    (void)unlink("g");
    const enum tally_err err = command("genesis new --config=x --stolen-keys=0 --out=g", diag);
    to[0] = '\0'; /* every genesis is another one */
    return err;
}

static enum tally_err node(struct tally_diag *diag)
{
    struct config *config = NULL;
    struct node_config read;

    ck_assert_int_eq(config_open("x", &config, diag), TALLY_OK);
    const enum tally_err err = node_config_read(config, &read);
    tally_diag_set(diag, "%s", config_faults(config));
    if (err == TALLY_OK) {
        FILE *file = fmemopen(to, sizeof to, "w");

        node_config_print(&read, file);
        (void)fclose(file);
    }
    config_close(config);
    return err;
}

static enum tally_err event(struct tally_diag *diag)
{
    struct bytes file = {0};
    json_t *draft = NULL;

    ck_assert_int_eq(disk_read("x", TEXT_SIZE, arena, &file, diag), TALLY_OK);
    const enum tally_err err = draft_parse(file, &draft, diag);
    if (err != TALLY_OK) return err;
    to[json_dumpb(draft, to, sizeof to - 1, JSON_COMPACT)] = '\0';
    json_decref(draft);
    return TALLY_OK;
}

static enum tally_err trust(struct tally_diag *diag)
{
    return command("verify --trust=x --proof=receipt", diag);
}

static enum tally_err receipt(struct tally_diag *diag)
{
    return command("verify --trust=trust --proof=x", diag);
}

static enum tally_err checkpoint(struct tally_diag *diag)
{
    struct export_checkpoint found;

    ck_assert_int_eq(rename("x", "checkpoint"), 0);
    const enum tally_err err = export_checkpoint_read(".", arena, &found, diag);
    if (err == TALLY_OK) describe(found.note.data, found.note.size);
    return err;
}

static const struct tally_manifest_file listed[] = {
    {.path = "a", .size = 1}, {.path = "b", .size = 20}, {.path = "c", .size = 300}};
enum { LISTED_COUNT = sizeof listed / sizeof listed[0] };

static enum tally_err list(struct tally_diag *diag)
{
    struct tally_manifest files;
    struct tally_hash root;

    manifest_root(listed, LISTED_COUNT, &root);
    return file_list_read("x", root.bytes, arena, &files, diag);
}

static enum tally_err user_key(struct tally_diag *diag)
{
    struct user_key key;
    const enum tally_err err = keyfile_user_load("x", &key, diag);

    if (err == TALLY_OK) describe(key.signer.public_key, SIGN_PUBLIC_BYTES);
    if (err == TALLY_OK) keyfile_user_wipe(&key);
    return err;
}

static enum tally_err user_public(struct tally_diag *diag)
{
    struct vkey key;
    const enum tally_err err = keyfile_user_public_load("x", &key, diag);

    if (err == TALLY_OK) describe(key.public_key, SIGN_PUBLIC_BYTES);
    return err;
}

static enum tally_err node_key(struct tally_diag *diag)
{
    struct node_keys keys;
    const enum tally_err err = keyfile_node_load("x", &keys, diag);

    if (err == TALLY_OK) describe(keys.log.public_key, sizeof keys.log.public_key);
    return err;
}

static enum tally_err node_public(struct tally_diag *diag)
{
    struct node_public found;
    const enum tally_err err = keyfile_node_public_load("x", &found, diag);

    if (err == TALLY_OK) describe(found.log, sizeof found.log);
    return err;
}

static enum tally_err salt(struct tally_diag *diag)
{
    struct document document;

    ck_assert_int_eq(rename("x", "cases.salt"), 0);
    const enum tally_err err = document_load_salted("cases", false, &document, diag);
    if (err == TALLY_OK) describe(document.id.hash.bytes, TALLY_HASH_BYTES);
    document_free(&document);
    return err;
}

static enum tally_err pem_key(struct tally_diag *diag)
{
    struct pem_key *key = NULL;
    struct tally_hash digest;
    const enum tally_err err = pem_key_parse(cli_run_read("x"), &key, diag);

    if (err != TALLY_OK) return err;
    ck_assert_int_eq(pem_key_digest(key, &digest), TALLY_OK);
    describe(digest.bytes, sizeof digest.bytes);
    pem_key_free(key);
    return TALLY_OK;
}

static enum tally_err pem_certificate(struct tally_diag *diag)
{
    struct pem_root *root = NULL;
    struct tally_hash digest;
    const enum tally_err err = pem_root_parse(cli_run_read("x"), &root, diag);

    if (err != TALLY_OK) return err;
    ck_assert_int_eq(pem_root_digest(root, &digest), TALLY_OK);
    describe(digest.bytes, sizeof digest.bytes);
    pem_root_free(root);
    return TALLY_OK;
}

static const struct {
    const char *file; /* the clean one, which begin() writes */
    enum tally_err (*read)(struct tally_diag *diag);
} kinds[] = {
    {"policy", policy},
    {"cases", cases},
    {"persons", persons},
    {"genesis", genesis},
    {"node", node},
    {"event", event},
    {"trust", trust},
    {"receipt", receipt},
    {"checkpoint", checkpoint},
    {"list", list},
    {"user-key", user_key},
    {"user-key.pub", user_public},
    {"node-key", node_key},
    {"node-key.pub", node_public},
    {"salt", salt},
    {"pem-key", pem_key},
    {"pem-certificate", pem_certificate},
};
enum { KINDS_COUNT = sizeof kinds / sizeof kinds[0] };

static const char *const texts[][2] = {
    {"policy", "name: acme\nroles: [admin, author]\nrules:\n"
               "  - {id: 1100, permit: vital, clauses: [{actor_role: [admin]}]}\n"},
    {"cases", "persons:\n  - {id: ada, roles: [admin]}\ncases:\n"
              "  - {case: vital, event: policy.published, subject: policy/p, actor: ada,\n"
              "     expect: allowed}\n"},
    {"persons", "persons:\n  - {id: ada, roles: [admin]}\n"},
    {"genesis", "name: acme\nmembers:\n  - {name: n1, site: oslo, key: node-key.pub}\n"
                "root: {threshold: 1, keys: [user-key.pub]}\nprincipals:\n"
                "  - {id: alice, kind: human, keys: [alice.pub], roles: [admin]}\n"},
    {"node", "data: d\nlisten: {peers: tcp://a:1, clients: tcp://a:2}\npeers: []\n"},
    {"event", "{\n  \"subject\": \"model/m\",\n  \"model_created\": {}\n}\n"},
    {"salt", "000102030405060708090a0b0c0d0e0f101112131415161718191a1b1c1d1e1f\n"},
    {"pem-key", "-----BEGIN PUBLIC KEY-----\n"
                "MCowBQYDK2VwAyEAvJxPpZk6h5YyBOdu9v7LMIc2SdkJzSBiQ+R6pz1H/1Y=\n"
                "-----END PUBLIC KEY-----\n"},
    {"pem-certificate", "-----BEGIN CERTIFICATE-----\n"
                        "MIIBLjCB4aADAgECAhR7bIjesX7fS3x/ZdMGuv0k8aEpZzAFBgMrZXAwDDEKMAgG\n"
                        "A1UEAwwBYTAgFw0yNjEyMTkxOTU4MzZaGA8yMTI2MTEyNTE5NTgzNlowDDEKMAgG\n"
                        "A1UEAwwBYTAqMAUGAytlcAMhALycT6WZOoeWMgTnbvb+yzCHNknZCc0gYkPkeqc9\n"
                        "R/9Wo1MwUTAdBgNVHQ4EFgQUA+0tG7LtTkOrAbNxUROmiEU4J0kwHwYDVR0jBBgw\n"
                        "FoAUA+0tG7LtTkOrAbNxUROmiEU4J0kwDwYDVR0TAQH/BAUwAwEB/zAFBgMrZXAD\n"
                        "QQBfdTv79Kxzg4ZYxApTHBVVdu6vNm3+AjUh2tJjuT1CGOVLwI+s6Klnw2kWPT8Q\n"
                        "APTghS3zb8UGPKvODZWSoP4L\n"
                        "-----END CERTIFICATE-----\n"},
};

static void begin(void)
{
    const struct tally_manifest manifest = {.files = listed, .files_count = LISTED_COUNT};
    struct paper paper;

    cli_run_open();
    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
    for (size_t i = 0; i < sizeof texts / sizeof texts[0]; i++)
        cli_run_write_text(texts[i][0], texts[i][1]);
    ck_assert_int_eq(keyfile_user_create("user-key", "root", NULL), TALLY_OK);
    ck_assert_int_eq(keyfile_user_create("alice", "alice", NULL), TALLY_OK);
    ck_assert_int_eq(keyfile_node_create("node-key", "n1", NULL), TALLY_OK);
    paper_open(&paper, 3);
    const struct bytes model =
        fixture_event(&paper.fixture, &(struct fixture_spec){.type = EVENT_MODEL_CREATED,
                                                             .who = FIXTURE_AUTHOR});
    const uint64_t index = paper_events(&paper, FIXTURE_AUTHOR, &model, 1, true);
    (void)paper_boundary(&paper);
    cli_run_write("trust", paper_trust(&paper, 1), 0644);
    cli_run_write("receipt", paper_receipt(&paper, index, PAPER_EVERYBODY), 0644);
    cli_run_write("checkpoint", paper_checkpoint(&paper, PAPER_EVERYBODY), 0644);
    cli_run_write("list", file_list_of(&manifest, arena), 0644);
    paper_close(&paper);
}

static void end(void)
{
    arena_close(arena);
    cli_run_close();
}

START_TEST(saved_in_another_way)
{
    char clean[TEXT_SIZE], saved[3 * TEXT_SIZE], want[TEXT_SIZE];
    struct tally_diag diag = {""};
    const struct bytes file = cli_run_read(kinds[_i].file);

    ck_assert_uint_lt(file.size, sizeof clean);
    memcpy(clean, file.data, file.size);
    const struct bytes text = bytes_of(clean, file.size);
    cli_run_write("x", text, 0600);
    to[0] = '\0';
    ck_assert_msg(kinds[_i].read(&diag) == TALLY_OK, "%s: %s", kinds[_i].file, diag.text);
    strcpy(want, to);
    for (size_t i = 0; i < WAYS_COUNT; i++) {
        const char *cause = ways[i].cause;

        cli_run_write("x", bytes_of(saved, ways[i].save(text, saved)), 0600);
        diag.text[0] = to[0] = '\0';
        const enum tally_err err = kinds[_i].read(&diag);
        ck_assert_msg(err == (cause == NULL ? TALLY_OK : TALLY_E_MALFORMED),
                      "%s with %s: %d, %s", kinds[_i].file, ways[i].name, (int)err, diag.text);
        if (cause == NULL)
            ck_assert_msg(strcmp(to, want) == 0, "%s with %s: %s", kinds[_i].file, ways[i].name,
                          to);
        else
            ck_assert_msg(strstr(diag.text, cause) != NULL, "%s with %s: %s", kinds[_i].file,
                          ways[i].name, diag.text);
    }
}
END_TEST

/* Goal: a variable from `echo` or a secret ends with a line feed, which is not part of it. */
START_TEST(variables_end_with_a_line_feed)
{
    struct tally_diag diag = {""};

    ck_assert_int_eq(setenv("TALLY_TRUST", "trust\n", 1), 0);
    ck_assert_msg(command("verify --proof=receipt", &diag) == TALLY_OK, "%s", diag.text);
    ck_assert_msg(command("verify --proof=receipt\r\n", &diag) == TALLY_OK, "%s", diag.text);
    /* What has no option for it takes the nodes' keys from it. */
    (void)command("cluster status --cluster=tls+tcp://127.0.0.1:1 --timeout=1", &diag);
    ck_assert_msg(strstr(diag.text, "trust contains no TLS keys") != NULL, "%s", diag.text);
    ck_assert_int_eq(setenv("TALLY_TRUST", "\n", 1), 0);
    ck_assert_int_eq(command("verify --proof=receipt", &diag), 64);
    ck_assert_ptr_nonnull(
        strstr(diag.text, "--trust=FILE is missing; give the option or set $TALLY_TRUST"));
    ck_assert_int_eq(unsetenv("TALLY_TRUST"), 0);
}
END_TEST

START_TEST(numbers)
{
    static const struct {
        const char *text;
        int value, exponent;
    } rows[] = {{"0.93", 93, -2},    {"1.2e21", 12, 20}, {"1.2e-3", 12, -4},
                {"1.2E-03", 12, -4}, {"-5e+00", -5, 0},  {"7e-0", 7, 0}};
    static const char *const wrong[] = {"1.2e",   "1e-", "1e--3", "1e+-3",
                                        "1e-401", "e-3", "1 e3"};

    for (size_t i = 0; i < sizeof rows / sizeof rows[0]; i++) {
        json_t *number = metrics_decimal(rows[i].text);

        ck_assert_msg(number != NULL, "%s", rows[i].text);
        ck_assert_int_eq(json_integer_value(json_object_get(number, "value")), rows[i].value);
        ck_assert_int_eq(json_integer_value(json_object_get(number, "exponent")),
                         rows[i].exponent);
        json_decref(number);
    }
    for (size_t i = 0; i < sizeof wrong / sizeof wrong[0]; i++)
        ck_assert_msg(metrics_decimal(wrong[i]) == NULL, "%s", wrong[i]);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("saved texts");
    TCase *tcase = tcase_create("all");

    tcase_add_checked_fixture(tcase, begin, end);
    tcase_add_loop_test(tcase, saved_in_another_way, 0, KINDS_COUNT);
    tcase_add_test(tcase, variables_end_with_a_line_feed);
    tcase_add_test(tcase, numbers);
    suite_add_tcase(suite, tcase);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
