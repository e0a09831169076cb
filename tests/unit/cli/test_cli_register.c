/* Goal: a registration records its sources, its weight digests and enough to name the files in
 * which another folder differs; others can co-sign it. Method: commands against a real ledger
 * in memory. */
#include <check.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <unistd.h>

#include "auditor/log/cluster.h"
#include "cli/cli.h"
#include "client/read/history.h"
#include "client/workflow/register/differences.h"
#include "crypto/hash.h"
#include "support/check_main.h"
#include "support/command/cli_people.h"
#include "support/command/cli_run.h"
#include "support/command/ledger_cluster.h"
#include "support/weights.h"

#define REGISTER "register --model=m --base=base/b "

static struct tally_client *client;

static void begin(void)
{
    cli_people_open();
    ck_assert_int_eq(cluster_calls->open(&(struct tally_client_options){0}, &client, NULL), 0);
    ck_assert_int_eq(mkdir("adapter", 0755), 0);
    weights_write_honest("adapter/adapter_model.safetensors");
    cli_run_write_text("adapter/adapter_config.json", "{\"peft_type\": \"LORA\"}");
    ck_assert_int_eq(mkdir("whole", 0755), 0);
    weights_write_gguf("whole/model.gguf", "model", 0, false);
    ck_assert_int_eq(mkdir("small", 0755), 0);
    weights_write_gguf("small/model.gguf", "model", 12, false);
    cli_as("author", 0, "base register --base=b bytes");
    cli_as("author", 0, "model create --model=m --owner=author --risk-tier=low");
    cli_as("author", 0, REGISTER "--version=1 --out=first.tlog-proof adapter");
}

static void end(void)
{
    cluster_calls->close(client);
    cli_people_close();
}

/* The first event of a subject. */
static const struct event *registration(const char *subject)
{
    struct history history;

    ck_assert_int_eq(history_read(cluster_of(client), subject, 0,
                                  ledger_cluster.run.fixture.arena, &history, NULL),
                     0);
    ck_assert_uint_gt(history.count, 0);
    /* cppcheck-suppress returnDanglingLifetime ; the events are in the arena */
    return &history.events[0].event;
}

/* ---- digests and differences --------------------------------------------------------- */

START_TEST(digests)
{
    const struct event_artifact *version = registration("model/m/version/1")->artifacts;
    const struct bytes file = cli_run_read("adapter/adapter_model.safetensors");
    struct tally_hash digest, name;

    hash_sha256(file.data, file.size, &digest);
    hash_tagged("tally/weights/v1", &digest, sizeof digest, &name);
    ck_assert(hash_equal(&version->weights, &name));
    ck_assert(version->primary_count == 1 && version->digests_count == 1);
    ck_assert(!hash_equal(&version->digests[0], &digest)); /* it is that of the tensors */
    cli_as("author", 0, "dataset register --dataset=d adapter");
    cli_as("author", 0, "code register --code=c bytes");
    ck_assert_uint_eq(registration("base/b")->artifacts->primary_count, 1);
    ck_assert_uint_eq(registration("dataset/d")->artifacts->digests_count, 1);
    ck_assert_uint_eq(registration("code/c")->artifacts->digests_count, 0);
}
END_TEST

static void add_files(const char *suffix, int count)
{
    for (int i = 0; i < count; i++) {
        char name[64];

        (void)snprintf(name, sizeof name, "adapter/%03d%s", i, suffix);
        cli_run_write_text(name, name);
    }
}

START_TEST(too_many_digests)
{
    add_files(".npz", 70);
    cli_as("author", 0, REGISTER "--version=2 adapter");
    cli_must_say("holds 64 weight digests, so 8 are left out");
}
END_TEST

static const char *differences(const char *version)
{
    static char text[DIFFERENCES_TEXT_SIZE];
    struct tally_manifest manifest;

    ck_assert_int_eq(tally_manifest_read_model("adapter", NULL, NULL, &manifest, NULL), 0);
    ck_assert_int_eq(
        differences_describe(cluster_of(client), version, "adapter", &manifest, text, NULL), 0);
    tally_manifest_free(&manifest);
    return text;
}

START_TEST(differing_files)
{
    ck_assert_str_eq(differences("model/m/version/1"), "no file differs");
    cli_run_write_text("adapter/adapter_config.json", "{}");
    cli_run_write_text("adapter/\x1b[2Jmeta", "added");
    ck_assert_str_eq(differences("model/m/version/1"),
                     "added: ?[2Jmeta; changed: adapter_config.json");
    ck_assert_int_eq(unlink("adapter/adapter_config.json"), 0);
    add_files("", 6);
    ck_assert_str_eq(
        differences("model/m/version/1"),
        "added: ?[2Jmeta, 000, 001, 002, 003 and 2 more; missing: adapter_config.json");
    ck_assert_int_eq(setenv("TALLY_DOCUMENTS", "empty", 1), 0);
    ck_assert_str_eq(differences("model/m/version/1"),
                     "added: ?[2Jmeta, 000, 001, 002, 003 and 2 more; 1 file is missing");
    ck_assert_int_eq(unsetenv("TALLY_DOCUMENTS"), 0);
}
END_TEST

static enum tally_err refuse_subject(struct tally_client *unused, const char *subject,
                                     const struct tally_subject_result **ret_result,
                                     struct tally_diag *diag)
{
    (void)unused, (void)subject, (void)ret_result, (void)diag;
    return TALLY_E_ACCESS;
}

/* The version with the weights of "adapter", for a reader who may only ask for answers. */
static const char *same_weights_without_log(void)
{
    static struct tally_same_weights same;
    struct cluster_calls calls = *cluster_calls;
    struct tally_manifest manifest;

    calls.subject = refuse_subject;
    ck_assert_int_eq(tally_manifest_read_model("adapter", NULL, NULL, &manifest, NULL), 0);
    ck_assert_int_eq(same_weights_find((struct cluster){&calls, client}, "production",
                                       "adapter", &manifest, NULL, &same, NULL),
                     0);
    tally_manifest_free(&manifest);
    return same.version;
}

START_TEST(a_subfolder_does_not_make_weights_the_same)
{
    cli_as("admin", 0, "environment register --environment=production --kind=production");
    cli_run_write_text("adapter/notes.txt", "added");
    ck_assert_str_eq(same_weights_without_log(), "model/m/version/1");
    ck_assert_int_eq(rename("adapter", "whole/ref"), 0);
    ck_assert_int_eq(rename("whole", "adapter"), 0);
    ck_assert_str_eq(same_weights_without_log(), "");
}
END_TEST

/* The first loop has as many files as get checksums, the second has one more. */
START_TEST(many_files)
{
    add_files("", DIFFERENCES_FILES_MAX - 2 + _i);
    cli_as("author", 0, REGISTER "--version=2 --out=second.tlog-proof adapter");
    cli_run_write_text("adapter/125", "changed");
    ck_assert_str_eq(differences("model/m/version/2"), "changed: 125");
    ck_assert_int_eq(setenv("TALLY_DOCUMENTS", "empty", 1), 0);
    if (_i == 1) {
        ck_assert_ptr_nonnull(
            strstr(differences("model/m/version/2"), "it has 129 files with"));
        ck_assert_int_eq(rename("first.tlog-proof.files", "adapter/a.tlog-proof.files"), 0);
        ck_assert_int_eq(rename("second.tlog-proof.files", "adapter/b.tlog-proof.files"), 0);
    }
    ck_assert_str_eq(differences("model/m/version/2"), "changed: 125");
    ck_assert_int_eq(unsetenv("TALLY_DOCUMENTS"), 0);
}
END_TEST

/* ---- sources ------------------------------------------------------------------------- */

static const struct {
    const char *arguments, *note;
    uint32_t kind, sources;
} sources[] = {
    {"--merges=m/1 whole", NULL, 3, 1},
    {"--merges=m/1,model/m/version/1 whole", NULL, 3, 1},
    {"--merges=m/1 small", NULL, 4, 1},
    {"--merges=m/1 --kind=distilled whole", NULL, 5, 1},
    {"--quantises=m/1 small", NULL, 4, 1},
    {"--quantises=m/1 whole", "no file indicates a quantised model", 2, 1},
    {"whole", "give --merges=MODEL/VERSION", 2, 0},
    {"--kind=merge whole", "the default policy keeps it out of production", 3, 0},
    {"small", "this quantised copy names no source version", 4, 0},
};

START_TEST(source)
{
    cli_run_verbose();
    char line[256];

    (void)snprintf(line, sizeof line, REGISTER "--version=2 %s", sources[_i].arguments);
    cli_as("author", 0, line);
    const struct event *event = registration("model/m/version/2");

    if (sources[_i].note != NULL)
        cli_must_say(sources[_i].note);
    else /* at most the line about the stored texts */
        ck_assert_str_eq(cli_run_err + strcspn(cli_run_err, "\n"),
                         strstr(cli_run_err, "--withhold") != NULL ? "\n" : "");
    ck_assert_uint_eq(event->version_registered.kind, sources[_i].kind);
    ck_assert_uint_eq(event->refs_count, 1 + sources[_i].sources);
    if (sources[_i].sources > 0)
        ck_assert(hash_equal(&event_ref(event, REL_MERGES)->event_hash,
                             &registration("model/m/version/1")->hash));
}
END_TEST

START_TEST(source_of_run)
{
    cli_as("author", 0,
           _i == 0 ? "run start --run=m/r --base=b --method=merge --hyper-parameters=report"
                   : "run start --run=m/r --base=model/m/version/1 --method=merge "
                     "--hyper-parameters=report");
    cli_as("author", 0, "run complete --run=m/r --output-root=whole --flop=1");
    cli_as("author", 0, REGISTER "--version=2 --run=r --kind=merge whole");
    ck_assert_int_eq(strstr(cli_run_err, "names no source version") == NULL, _i);
}
END_TEST

START_TEST(wrong_sources)
{
    cli_as("author", TALLY_E_NOT_FOUND, REGISTER "--version=2 --merges=m/1,m/9 whole");
    cli_must_say("the source version 'model/m/version/9' is not registered");
    cli_as("author", TALLY_E_INVALID, REGISTER "--version=2 --quantises=m/1,m/1 small");
    cli_must_say("--quantises accepts only one version");
}
END_TEST

/* ---- co-signers ---------------------------------------------------------------------- */

START_TEST(co_signers)
{
    static const char event[] =
        "{\"subject\": \"model/n\", \"model_created\": {\"name\": \"n\", \"owner\": "
        "\"principal/author\", \"risk_tier\": \"RISK_TIER_LOW\"}}";
    struct history history;

    cli_as("author", 0, REGISTER "--version=2 --with=admin:responsibility whole");
    ck_assert_uint_eq(registration("model/m/version/2")->signers_count, 2);
    cli_as("author", 0,
           "attest --subject=model/m/version/2 --kind=model-card --with=admin report");
    ck_assert_int_eq(history_read(cluster_of(client), "model/m", EVENT_ATTESTATION_ATTACHED,
                                  ledger_cluster.run.fixture.arena, &history, NULL),
                     0);
    ck_assert_uint_eq(history.events[0].event.signers_count, 2);
    cli_run_write_text("event.json", event);
    cli_as("author", TALLY_E_SIGNERS, "append --with=admin.pub --out=r event.json");
    cli_as("author", TALLY_E_INVALID, "append --with=approver.pub --out=r r.pending");
    cli_must_say("already lists its required_signers");
    cli_as("author", 0, "append --with=admin --out=r r.pending");
    ck_assert_uint_eq(registration("model/n")->signers_count, 2);
}
END_TEST

static bool has_option(const struct cli_command *command, const char *name)
{
    for (size_t i = 0; i < command->options_count; i++)
        if (strcmp(command->options[i].name, name) == 0) return true;
    return false;
}

/* A denial can advise --with, so every command that can be denied must have it. */
START_TEST(advice_can_be_followed)
{
    size_t count = 0;

    for (size_t n = 0; cli_command_at(n) != NULL; n++) {
        const struct cli_command *command = cli_command_at(n);

        if (!has_option(command, "record-denial")) continue;
        ck_assert_msg(has_option(command, "with"), "%s has no --with", command->name);
        count++;
    }
    ck_assert_uint_gt(count, 50);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("cli register");
    TCase *tc = tcase_create("all");

    tcase_add_checked_fixture(tc, begin, end);
    tcase_add_test(tc, digests);
    tcase_add_test(tc, too_many_digests);
    tcase_add_test(tc, differing_files);
    tcase_add_test(tc, a_subfolder_does_not_make_weights_the_same);
    tcase_add_loop_test(tc, many_files, 0, 2);
    tcase_add_loop_test(tc, source, 0, sizeof sources / sizeof sources[0]);
    tcase_add_loop_test(tc, source_of_run, 0, 2);
    tcase_add_test(tc, wrong_sources);
    tcase_add_test(tc, co_signers);
    tcase_add_test(tc, advice_can_be_followed);
    suite_add_tcase(suite, tc);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
