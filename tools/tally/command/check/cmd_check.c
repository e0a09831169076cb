/* The command 'tally check', which reports whether an artifact may run in an environment. */
#include <string.h>

#include "base/limits.h"
#include "base/os/clock.h"
#include "base/os/disk.h"
#include "base/os/file.h"
#include "client/workflow/register/folder.h"
#include "client/workflow/register/same_weights.h"
#include "command/check/answer.h"
#include "command/check/question.h"
#include "command/commands.h"
#include "log/cluster.h"

struct check {
    struct cli *cli;
    struct tally_client *client;
    struct question question;
    const struct tally_answer *answer; /* of the node */
};

/* ---- asking ---- */

static bool is_unknown(const struct tally_answer *answer)
{
    return answer->check.answer == TALLY_E_ABSENT;
}

/* Repeats the query, and keeps the new answer unless it has the same defect. */
static bool ask_again(struct check *check, bool (*has_defect)(const struct tally_answer *))
{
    const struct tally_answer *answer = NULL;

    if (cluster_calls->answer(check->client, &check->question.asked, &answer, NULL) != TALLY_OK)
        return false;
    const bool better = !has_defect(answer);

    cluster_calls->free_result(better ? check->answer : answer);
    if (better) check->answer = answer;
    return better;
}

static bool retry_artifact(void *context)
{
    return ask_again(context, is_unknown);
}

static bool retry_base(void *context)
{
    return ask_again(context, question_has_other_base);
}

static enum tally_err ask(struct check *check)
{
    struct question *question = &check->question;
    struct tally_diag diag = {""};
    const enum tally_err err =
        cluster_calls->answer(check->client, &question->asked, &check->answer, &diag);

    if (err != TALLY_OK) {
        check->answer = NULL;
        (void)cluster_fail(check->cli, err, &diag);
        return err;
    }
    if (is_unknown(check->answer))
        question_with_leftovers(&question->artifact, retry_artifact, check);
    if (question_has_other_base(check->answer))
        question_with_leftovers(&question->base, retry_base, check);
    return TALLY_OK;
}

/* ---- the answer ---- */

/* Writes the status proof. With a trust file, it first verifies the proof, whose answer then
 * replaces the node's. */
static enum tally_err keep_proof(const struct check *check, struct arena *arena,
                                 struct tally_status **ret_status)
{
    struct cli *cli = check->cli;
    const struct tally_check_result *result = &check->answer->check;
    const struct bytes proof = bytes_of(result->proof.data, result->proof.size);
    struct tally_question asked = check->question.asked;
    struct tally_check_query *query = &asked.check;
    struct tally_diag diag = {""};
    struct bytes trust = {0};
    enum tally_err err = TALLY_OK;

    /* The node supplies what was not named: the root of a version, and the environment and the
     * deployed model of an endpoint. */
    if (query->manifest_root == NULL) query->manifest_root = result->manifest_root;
    if (query->environment == NULL) query->environment = result->environment;
    if (query->endpoint != NULL && query->model == NULL) query->model = check->answer->model;
    query->endpoint = NULL;
    if (proof.size == 0)
        return cli_failf(
            cli, TALLY_E_LEVEL,
            "the node that answered does not support status proofs; upgrade it, or omit --out");
    if (cli_text(cli, "trust") != NULL) {
        err = disk_read_trust(cli_text(cli, "trust"), LIMIT_TRUST_FILE_SIZE, arena, &trust,
                              &diag);
        if (err == TALLY_OK)
            err = tally_status_verify_at(trust.data, trust.size, proof.data, proof.size, &asked,
                                         clock_wall_ms(), ret_status, &diag);
        if (err == TALLY_OK && answer_check_new(cli, (*ret_status)->time_ms) != TALLY_OK)
            return TALLY_E_STALE;
    }
    if (err == TALLY_OK) err = file_write(cli_text(cli, "out"), proof, 0644, &diag);
    return err == TALLY_OK ? err : cli_fail(cli, err, &diag);
}

/* Print the answer, and return it as the exit status. Only an unknown folder is read a second
 * time, for its weights. */
static enum tally_err print(const struct check *check, const struct tally_answer *answer,
                            const struct tally_status *status)
{
    struct cli *cli = check->cli;
    const struct question_artifact *artifact = &check->question.artifact;
    const bool explain =
        is_unknown(answer) && artifact->directory != NULL && !cli_flag(cli, "quiet");
    const bool node_knows_weights = check->answer->as_of_ms != 0;
    struct tally_same_weights same;
    const bool found =
        explain && node_knows_weights &&
        same_weights_find(cluster_of(check->client), answer->check.environment,
                          artifact->directory, &artifact->manifest, &same, NULL) == TALLY_OK;
    const enum tally_err err = answer_print(cli, answer, status, found ? &same : NULL);

    if (err != TALLY_OK) return err;
    if (explain)
        (void)folder_check(&cli->context, artifact->directory, &artifact->manifest, true);
    return answer->check.answer;
}

static enum tally_err tell(const struct check *check)
{
    struct tally_status *status = NULL;
    struct arena *arena = NULL;
    enum tally_err err = TALLY_OK;

    if (check->question.asked.check.proof) {
        err = arena_open(0, &arena);
        if (err == TALLY_OK) err = keep_proof(check, arena, &status);
    }
    if (err == TALLY_OK)
        err = print(check, status != NULL ? status->details : check->answer, status);
    tally_status_free(status);
    arena_close(arena);
    return err;
}

/* Copy exactly the files that were checked to the folder that the option names. */
static enum tally_err copy(struct cli *cli, const char *option,
                           const struct question_artifact *artifact)
{
    const char *to = cli_text(cli, option);
    struct tally_diag diag = {""};

    if (to == NULL) return TALLY_OK;
    const enum tally_err err =
        tally_manifest_copy(&artifact->manifest, artifact->directory, to, NULL, NULL, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    if (!cli_flag(cli, "quiet"))
        cli_note(cli, "the %zu checked files are in %s", artifact->manifest.files_count, to);
    return TALLY_OK;
}

/* ---- the command ---- */

static enum tally_err check_options(struct cli *cli, const char *directory)
{
    const char *base = cli_text(cli, "base");

    if ((cli_text(cli, "environment") == NULL) == (cli_text(cli, "endpoint") == NULL))
        return cli_failf(cli, TALLY_E_INVALID,
                         "give exactly one of --environment and --endpoint");
    if (directory == NULL && cli_text(cli, "root") == NULL && cli_text(cli, "version") == NULL)
        return cli_failf(cli, TALLY_E_INVALID,
                         "no artifact was given; identify it with DIR, --root or --version");
    if (directory == NULL && cli_text(cli, "copy") != NULL)
        return cli_failf(cli, TALLY_E_INVALID,
                         "--copy requires DIR, the directory to copy from");
    if (cli_text(cli, "copy-base") != NULL && (base == NULL || !disk_exists(base)))
        return cli_failf(
            cli, TALLY_E_INVALID,
            "--copy-base requires the directory of the base model; add --base=DIR");
    return TALLY_OK;
}

static enum tally_err run(struct cli *cli)
{
    const char *directory = cli->arguments_count > 0 ? cli->arguments[0] : NULL;
    struct check check = {.cli = cli};
    enum tally_err err = check_options(cli, directory);

    if (err == TALLY_OK) err = question_read(cli, directory, &check.question);
    check.question.asked.check.proof = cli_text(cli, "out") != NULL;
    if (err == TALLY_OK) err = cluster_open(cli, true, &check.client);
    if (err == TALLY_OK) err = ask(&check);
    if (err == TALLY_OK) err = tell(&check);
    /* The base comes first, so that a server never finds the adapter without it. */
    if (err == TALLY_OK) err = copy(cli, "copy-base", &check.question.base);
    if (err == TALLY_OK) err = copy(cli, "copy", &check.question.artifact);
    if (check.answer != NULL) cluster_calls->free_result(check.answer);
    if (check.client != NULL) cluster_calls->close(check.client);
    question_free(&check.question);
    return err;
}

static const struct cli_option options[] = {
    CLI_CLUSTER,
    {.name = "environment",
     .type = CLI_TEXT,
     .argument = "NAME",
     .text = "environment in which the artifact is to run; give this or --endpoint"},
    {.name = "endpoint",
     .type = CLI_TEXT,
     .argument = "NAME",
     .text = "endpoint that is to serve the artifact; give this or --environment"},
    {.name = "model",
     .type = CLI_TEXT,
     .argument = "NAME",
     .text = "accept only an approval of the artifact as a version of this model"},
    {.name = "version",
     .type = CLI_TEXT,
     .argument = "MODEL/VERSION",
     .text = "accept only an approval of the artifact as this version; without DIR or --root, "
             "check the version's registered artifact"},
    {.name = "root",
     .type = CLI_TEXT,
     .argument = "HEX",
     .text = "manifest root of the artifact, instead of DIR"},
    QUESTION_BASE(""),
    QUESTION_STRICT(""),
    {.name = "copy",
     .type = CLI_TEXT,
     .argument = "TO",
     .text =
         "if the answer is yes, copy exactly the checked files to this new or empty directory"},
    {.name = "copy-base",
     .type = CLI_TEXT,
     .argument = "TO",
     .text = "like --copy, but for the directory of --base"},
    {.name = "out",
     .type = CLI_TEXT,
     .argument = "FILE",
     .text = "write a status proof, which 'tally verify --environment' can check offline; "
             "without --trust, it is written unverified"},
    {.name = "trust",
     .type = CLI_TEXT,
     .argument = "FILE",
     .text = "with --out: verify the status proof against this trust file, and report the "
             "proof's answer instead of the node's",
     .variable = "TALLY_TRUST"},
    {.name = "quiet",
     .type = CLI_FLAG,
     .text = "do not print the answer; the exit status gives it"},
    CLI_CA,
    CLI_TIMEOUT,
    CLI_JSON,
};
static const struct cli_exit exits[] = {
    {TALLY_E_CONFLICT, "with --copy: TO already contains other files"},
    {TALLY_E_MISMATCH, "with --copy: a file changed after it was checked; TO is left empty"},
    {TALLY_E_STALE, "with --out: the node's proof is too old, or the trust file is out of date "
                    "or has expired"},
    {TALLY_E_NOT_APPROVED, "no: the artifact is not approved for this environment or base, its "
                           "version is retired, or its approval has expired"},
    {TALLY_E_REVOKED, "no: the artifact's weights are revoked, under this or any other name"},
    {TALLY_E_BLOCKED, "no: the artifact is in quarantine, or was built on a revoked input"},
    {TALLY_E_ABSENT, "no: the artifact was never registered"},
    {TALLY_E_TOO_LARGE, "with --out: the status proof would exceed its size limit"},
    {TALLY_E_LEVEL, "the node is too old for --base or --strict; or --out was given and the "
                    "ledger's feature level is below 3 (below 4 with --base or --strict)"},
    {TALLY_E_WITHDRAWN,
     "no: the artifact was trained on data that are withdrawn or in quarantine"},
    {TALLY_E_FAILED,
     "no: the latest evaluation of a test suite failed, or a required pass was retracted"},
    {TALLY_E_IN_DOUBT, "no: the approval depends on a signature by a compromised key"},
    {TALLY_E_WARNING, "no: --strict was given, and there is a warning"},
};
const struct cli_command command_check = {
    .name = "check",
    .arguments = "[DIR]",
    .arguments_max = 1,
    .options = options,
    .options_count = CLI_COUNT(options),
    .summary = "check whether an artifact may run in an environment",
    .description =
        "Checks whether the artifact (a model's files) in DIR may currently run in an "
        "environment. Use it by hand, in deployment scripts or in init containers. The "
        "artifact is identified by its content, so no model name is needed. Exit status 0 "
        "means yes, and 20 to 23 and 27 to 30 mean no. Any other status means that the check "
        "could not be completed, and the artifact should not run.\n\n"
        "The leader answers, so the answer reflects even a revocation that has just been "
        "recorded. By default it is an unverified response from that node. With --out, the "
        "command also writes a status proof, with which anyone can verify the answer as of "
        "that time.\n\n"
        "A process that can write to DIR could change the files between the check and the "
        "load. To prevent this, use --copy with a directory that only this command writes to, "
        "and have servers load the copy. If the copy already exists, the command verifies "
        "it.\n\n"
        "An adapter is approved for one base model, which the answer names. With --base, the "
        "answer is no for any other base. A yes also lists its warnings, each on a line that "
        "begins with 'but', and the time at which it expires. If DIR is not registered but its "
        "weights are, the answer names the version with those weights and the files that "
        "differ.",
    .examples =
        "tally check --environment=production ./credit-scorer-lora\n"
        "tally check --environment=production --copy=/models/scorer ./credit-scorer-lora\n"
        "tally check --endpoint=scoring --base=./llama --strict ./credit-scorer-lora\n"
        "tally check --environment=production --version=credit-scorer/7 --quiet",
    .exits = exits,
    .exits_count = CLI_COUNT(exits),
    .run = run,
};
