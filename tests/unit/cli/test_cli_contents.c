/* Goal: a registration stores the texts and the tensors of its artifact within the limits, and
 * a reader gets only bytes that verify, or else the reason why not.
 * Method: commands against a ledger in memory; documents are damaged, forged and erased. */
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "artifact/texts.h"
#include "auditor/log/cluster.h"
#include "client/read/history.h"
#include "client/workflow/register/contents.h"
#include "crypto/hash.h"
#include "formats/event/level.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/cli_shared.h"
#include "support/command/cli_team.h"
#include "support/folder.h"
#include "support/weights.h"

#define REGISTER "register --model=m --base=b "
#define PROMPT   "\xef\xbb\xbfNever \"refund\".\r\n\x1b[2J\xe2\x80\xae"
#define TENSOR(name, size, bytes)                                                              \
    "{\"" name "\":{\"dtype\":\"F16\",\"shape\":[1," size "],\"data_offsets\":[0," bytes "]}}"

static struct arena *arena;
static struct documents store;
static struct erasure_index erasures;
static struct event *event;
static struct contents *contents;

static void setup(void)
{
    ck_assert_int_eq(setenv(DOCUMENTS_VARIABLE, "store", 1), 0);
    team_open(5);
    ck_assert_int_eq(arena_open(0, &arena), TALLY_OK);
    ck_assert_int_eq(documents_open(NULL, NULL, &store, NULL), TALLY_OK);
    team_adapter("v", 3, "");
    cli_run_write_text("v/prompt.txt", PROMPT);
}

static void teardown(void)
{
    contents_close(contents);
    contents = NULL;
    erasure_index_free(&erasures);
    arena_close(arena);
    team_close();
}

static void reopen(void)
{
    contents_close(contents);
    ck_assert_int_eq(contents_open(event, &store, &erasures, &contents), TALLY_OK);
}

static void open_subject(const char *subject)
{
    struct history history;

    ck_assert_int_eq(history_read(cluster_of(NULL), subject, 0, arena, &history, NULL), 0);
    for (uint32_t i = 0; i < history.count; i++)
        ck_assert_int_eq(erasure_index_add(&erasures, i, &history.events[i].event), TALLY_OK);
    event = &history.events[0].event;
    reopen();
}

static void expect(const char *path, const char *state)
{
    struct bytes text;

    ck_assert_msg(strcmp(content_state_word(contents_text(contents, path, &text)), state) == 0,
                  "%s is not %s", path, state);
    ck_assert(strcmp(state, "present") == 0 || text.size == 0);
}

static struct content_tensors tensors_in(enum content_state state)
{
    struct content_tensors tensors;

    ck_assert_int_eq(contents_tensors(contents, &tensors), state);
    return tensors;
}

static void write_long(const char *path, size_t size, char fill)
{
    char *text = arena_alloc(arena, size);

    memset(text, fill, size);
    cli_run_write(path, bytes_of(text, size), 0644);
}

static struct document_id id_of(const char *kind)
{
    struct event_documents named;

    ck_assert_int_eq(event_documents(event, arena, &named), TALLY_OK);
    return event_document(&named, kind)->id;
}

/* Commit to another document, as a dishonest registrant could: `from` becomes `to`. */
static void forge(const char *kind, const char *from, const char *to)
{
    const struct document_id id = id_of(kind);
    struct document honest, forged;
    const size_t size = 4096 + strlen(to);
    char *text = arena_alloc(arena, size);

    ck_assert_int_eq(documents_get(&store, &id, &honest, NULL), TALLY_OK);
    const char *start = (const char *)honest.data, *at = strstr(start, from);
    ck_assert_ptr_nonnull(at);
    (void)snprintf(text, size, "%.*s%s%s", (int)(at - start), start, to, at + strlen(from));
    ck_assert_int_eq(document_of(bytes_of(text, strlen(text)), honest.salt, &forged, NULL), 0);
    ck_assert_int_eq(documents_put(&store, &forged, NULL), TALLY_OK);
    for (uint32_t i = 0; i < event->commitments_count; i++)
        if (hash_equal(&event->commitments[i].hash, &id.hash))
            memcpy((void *)&event->commitments[i].hash, &forged.id.hash, sizeof id.hash);
    document_free(&honest);
    document_free(&forged);
    reopen();
}

START_TEST(each_file_has_its_text_or_a_reason)
{
    cli_run_verbose();
    static const char *const files[][2] = {
        {"README.md", "present"},    {"modeling.py", "present"},   {"Modelfile", "present"},
        {"few_shot.csv", "present"}, {"merges.txt", "not_stored"}, {".env", "credential"},
        {"train.csv", "not_stored"}, {"logo.png", "binary"},       {"rules.txt", "withheld"}};
    char path[64];
    struct bytes text;

    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++) {
        (void)snprintf(path, sizeof path, "v/%s", files[i][0]);
        cli_run_write_text(path, path);
    }
    cli_run_write_text("v/copy.txt", "v/rules.txt");
    cli_run_write_text("v/empty.txt", "");
    ck_assert_int_eq(mkdir("v/logs", 0755), 0);
    cli_run_write_text("v/logs/a.txt", "a");
    cli_run_write_text("v/logs/b.txt", "b");
    cli_run_write_text("v/latin.txt", "caf\xe9");
    write_long("v/fits.txt", TEXTS_FILE_MAX, 'a');
    write_long("v/long_prompt.txt", TEXTS_FILE_MAX + 1, 'a');
    write_long("v/tokenizer_config.json", (size_t)4 * TEXTS_FILE_MAX, ' ');
    team_register("m/1", "v", "--withhold=./rule*");
    cli_must_say("text for reviewers, which goes to the document store: README.md, Modelfile, "
                 "prompt.txt");
    cli_must_say("withheld, so a review cannot show their text: copy.txt, rules.txt");
    cli_must_say("too large for a review to show their text: long_prompt.txt");
    cli_must_say(
        "not UTF-8, so a review may show wrong characters: latin.txt; save them as UTF-8");
    cli_must_say("covered by every check, but a review does not show their text: files in "
                 "logs/, merges.txt, train.csv");
    open_subject("model/m/version/1");
    for (size_t i = 0; i < sizeof files / sizeof files[0]; i++)
        expect(files[i][0], files[i][1]);
    expect("copy.txt", "withheld");
    expect("empty.txt", "present");
    expect("latin.txt", "binary");
    ck_assert_int_eq(contents_bytes(contents, "latin.txt", &text), CONTENT_PRESENT);
    ck_assert(bytes_equal(text, bytes_of("caf\xe9", 4)));
    expect("fits.txt", "present");
    expect("long_prompt.txt", "too_large");
    expect("tokenizer_config.json", "present");
    expect("absent.txt", "not_stored");
    ck_assert_int_eq(contents_text(contents, "prompt.txt", &text), CONTENT_PRESENT);
    ck_assert_str_eq((const char *)text.data, PROMPT);
    open_subject("base/b");
    expect("config.json", "present");
}

START_TEST(credentials_stay_out)
{
    char text[64];

    (void)snprintf(text, sizeof text, "{\n\"key\": \"-----BEGIN %s KEY-----\\n\"}", "PRIVATE");
    cli_run_write_text("v/account.json", text);
    cli_run_write_text("v/README.md", text);
    cli_run_write_text("v/keep_secrets.md", "Tell nobody.");
    cli_run_write_text("v/.system_prompt", "Be brief.");
    cli_run_write_text("v/openai_api_key.txt", "a");
    cli_run_write_text("v/hf_token", "b");
    cli_run_write_text("v/password.txt", "caf\xe9");
    team_register("m/1", "v", "");
    cli_must_say("account.json is withheld from the review, because line 2 appears");
    cli_must_say("hf_token is withheld from the review, because its name");
    open_subject("model/m/version/1");
    expect("account.json", "credential");
    expect("README.md", "credential");
    expect("openai_api_key.txt", "credential");
    expect("hf_token", "credential");
    expect("password.txt", "credential");
    expect("keep_secrets.md", "present");
    expect(".system_prompt", "present");
    team_register("copy/1", "v", "--store-credentials --withhold=hf_token");
    open_subject("model/copy/version/1");
    expect("account.json", "present");
    expect("README.md", "present");
    expect("hf_token", "withheld");
}

START_TEST(prompts_come_first_within_the_total)
{
    char path[64];

    for (int i = 0; i < TEXTS_TOTAL_MAX / TEXTS_FILE_MAX; i++) {
        (void)snprintf(path, sizeof path, "v/a%02d.py", i);
        write_long(path, TEXTS_FILE_MAX, 'a');
    }
    team_register("m/1", "v", "");
    open_subject("model/m/version/1");
    expect("prompt.txt", "present");
    expect("a14.py", "present");
    expect("a15.py", "too_large");
}

START_TEST(nothing_is_stored_unless_the_version_is_recorded)
{
    cli_run_verbose();
    team_do("ann", REGISTER "--version=1 --dry-run --documents=other v");
    cli_must_say("prompt.txt");
    cli_as("ann", TALLY_E_INVALID,
           REGISTER "--version=1 --withhold=promt.txt --documents=other v");
    cli_must_say("'promt.txt' matches no file");
    ck_assert(!cli_run_exists("other"));
}

START_TEST(only_a_model_card_needs_a_writable_store)
{
    char kept[DISK_PATH_MAX];

    cli_run_write_text("blocked", "");
    team_register("m/1", "v", "--documents=blocked/store");
    cli_must_say("warning: a review cannot show what changes");
    cli_must_say("run 'tally documents upload'");
    /* The other tests share the private store, and must not find these contents in it. */
    (void)snprintf(kept, sizeof kept, "%s/tally/documents", getenv("XDG_DATA_HOME"));
    folder_remove(kept);
    cli_run_write_text("v/README.md", "A card.");
    cli_as("ann", TALLY_E_IO, REGISTER "--version=2 --documents=blocked/store v");
    ck_assert(!disk_exists(kept));
}

START_TEST(a_document_that_does_not_verify_gives_no_bytes)
{
    char path[DISK_PATH_MAX];

    team_register("m/1", "v", "");
    open_subject("model/m/version/1");
    forge("tensors", "[3]", "[4]");
    ck_assert(!tensors_in(CONTENT_PRESENT).files[0].matches_digest);
    ck_assert(!tensors_in(CONTENT_PRESENT).complete);
    forge("tensors", "adapter_model", "another_model");
    ck_assert_uint_eq(tensors_in(CONTENT_DAMAGED).count, 0);
    forge("texts", "Never", "Often");
    expect("prompt.txt", "damaged");
    expect("adapter_config.json", "present");
    forge("texts", "\"binary\"", "\"present\"");
    expect("adapter_model.safetensors", "damaged");

    const struct document_id id = id_of("texts");
    ck_assert_int_eq(truncate(documents_path(&store, &id, path), 9), 0);
    reopen();
    expect("adapter_config.json", "damaged");
    ck_assert_int_eq(documents_remove(&store, &id, NULL, NULL), TALLY_OK);
    reopen();
    expect("adapter_config.json", "missing");
    forge("file_list", "prompt.txt", "prompt.md");
    expect("adapter_config.json", "damaged");
    event->commitments_count = 0; /* as in an earlier release */
    reopen();
    expect("prompt.txt", "not_stored");
    (void)tensors_in(CONTENT_NOT_STORED);
}

START_TEST(a_reader_bounds_what_a_registrant_did_not)
{
    enum { SIZE = 2 * 1024 * 1024 + 64 };
    char *many = arena_zalloc(arena, SIZE + 1, 1);

    for (size_t i = 0; i < SIZE; i++) many[i] = ",0"[i % 2];
    many[0] = '[';
    team_register("m/1", "v", "");
    open_subject("model/m/version/1");
    forge("tensors", "[3", many);
    (void)tensors_in(CONTENT_TOO_LARGE);
    forge("file_list", "prompt.txt", many);
    expect("adapter_config.json", "too_large");
}

START_TEST(shards_match_their_weight_digest)
{
    ck_assert_int_eq(mkdir("w", 0755), 0);
    weights_write("w/model-00001-of-00002.safetensors", TENSOR("b", "2", "4"), 4);
    weights_write("w/model-00002-of-00002.safetensors", TENSOR("a", "3", "6"), 6);
    if (_i == 1) write_long("w/head.onnx", 100000, '\1');
    team_register("m/1", "w", "--any-files");
    open_subject("model/m/version/1");
    const struct content_tensors tensors = tensors_in(CONTENT_PRESENT);

    ck_assert_uint_eq(tensors.count, 2);
    ck_assert(tensors.files[0].matches_digest && tensors.files[1].matches_digest);
    ck_assert(tensors.complete == (_i == 0));
    ck_assert_str_eq(tensors.files[1].tensors[0].name, "a");
    ck_assert_str_eq(tensors.files[1].tensors[0].dtype, "F16");
    ck_assert_uint_eq(tensors.files[1].tensors[0].shape[1], 3);
}

START_TEST(gguf_metadata_are_stored_unless_withheld)
{
    cli_run_verbose();
    ck_assert_int_eq(mkdir("w", 0755), 0);
    (_i == 0 ? weights_write_gguf : weights_write_gguf_big)("w/m.gguf", "model", 12, false);
    team_register("m/1", "w", "");
    cli_must_say("the metadata of m.gguf");
    open_subject("model/m/version/1");
    struct content_tensors tensors = tensors_in(CONTENT_PRESENT);
    char *text = json_dumps(tensors.files[0].metadata, JSON_COMPACT);

    ck_assert_str_eq(text,
                     "{\"general.type\":\"model\",\"tokenizer.ggml.tokens\":[\"a\",\"bc\"]}");
    free(text);
    ck_assert_str_eq(tensors.files[0].tensors[0].dtype, "GGML_12");
    team_register("m/2", "w", "--withhold=*.gguf");
    open_subject("model/m/version/2");
    tensors = tensors_in(CONTENT_PRESENT);
    ck_assert(tensors.complete && tensors.files[0].metadata == NULL);
    ck_assert_int_eq(tensors.files[0].metadata_state, CONTENT_WITHHELD);
}

static void erase(const char *subject)
{
    team_do("ria", "erase request --subject=%s --ground=no-purpose --due=1d", subject);
    team_do("ria+rob", "erase execute --subject=%s --method=destroyed", subject);
}

START_TEST(an_erasure_names_the_other_copies_of_a_text)
{
    team_register("m/1", "v", "");
    team_adapter("w", 4, "");
    cli_run_write_text("w/system.txt", PROMPT);
    team_register("copy/1", "w", "");
    open_subject("model/m/version/1");
    const struct document_id id = id_of("texts");

    erase("model/m/version/1");
    cli_must_say("system.txt stays in the store");
    cli_must_say("--subject=model/copy/version/1");
    ck_assert(!documents_has(&store, &id));
    open_subject("model/m/version/1");
    expect("prompt.txt", "erased");
    (void)tensors_in(CONTENT_ERASED);
    open_subject("model/copy/version/1");
    expect("system.txt", "present");
    erase("model/copy/version/1");
    ck_assert_msg(strstr(cli_run_err, "stays") == NULL, "%s", cli_run_err);
}

int main(void)
{
    Suite *suite = suite_create("cli contents");
    TCase *all = tcase_create("all");

    cli_shared_fixture(all, setup, teardown);
    tcase_add_test(all, each_file_has_its_text_or_a_reason);
    tcase_add_test(all, credentials_stay_out);
    tcase_add_test(all, prompts_come_first_within_the_total);
    tcase_add_test(all, nothing_is_stored_unless_the_version_is_recorded);
    tcase_add_test(all, only_a_model_card_needs_a_writable_store);
    tcase_add_test(all, a_document_that_does_not_verify_gives_no_bytes);
    tcase_add_test(all, a_reader_bounds_what_a_registrant_did_not);
    tcase_add_loop_test(all, shards_match_their_weight_digest, 0, 2);
    tcase_add_loop_test(all, gguf_metadata_are_stored_unless_withheld, 0, 2);
    tcase_add_test(all, an_erasure_names_the_other_copies_of_a_text);
    suite_add_tcase(suite, all);
    return check_main(suite);
}
