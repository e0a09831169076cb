/* check: may this artifact run in this environment now? */
#include <string.h>

#include "base/clock.h"
#include "base/disk.h"
#include "base/file.h"
#include "base/limits.h"
#include "command/commands.h"
#include "command/present.h"
#include "command/question.h"
#include "log/cluster.h"
#include "workflow/folder.h"
#include "workflow/same_weights.h"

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

/* Ask again, and take the new answer unless it has the same defect. */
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

/* Write the proof; with a trust file its answer counts, not the node's. */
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
        return cli_failf(cli, TALLY_E_LEVEL, "the node that answered knows no such proofs");
    if (cli_text(cli, "trust") != NULL) {
        err = disk_read_trust(cli_text(cli, "trust"), LIMIT_TRUST_FILE_SIZE, arena, &trust,
                              &diag);
        if (err == TALLY_OK)
            err = tally_status_verify_at(trust.data, trust.size, proof.data, proof.size, &asked,
                                         clock_wall_ms(), ret_status, &diag);
        if (err == TALLY_OK && present_check_new(cli, (*ret_status)->time_ms) != TALLY_OK)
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
    const enum tally_err err = present_tell(cli, answer, status, found ? &same : NULL);

    if (err != TALLY_OK) return err;
    if (explain) (void)folder_check(&cli->talk, artifact->directory, &artifact->manifest, true);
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
        cli_note(cli, "%zu files are in %s", artifact->manifest.files_count, to);
    return TALLY_OK;
}

/* ---- the command ---- */

static enum tally_err check_options(struct cli *cli, const char *directory)
{
    const char *base = cli_text(cli, "base");

    if ((cli_text(cli, "environment") == NULL) == (cli_text(cli, "endpoint") == NULL))
        return cli_failf(cli, TALLY_E_INVALID, "name either --environment or --endpoint");
    if (directory == NULL && cli_text(cli, "root") == NULL && cli_text(cli, "version") == NULL)
        return cli_failf(cli, TALLY_E_INVALID, "name the bytes: DIR, --root or --version");
    if (directory == NULL && cli_text(cli, "copy") != NULL)
        return cli_failf(cli, TALLY_E_INVALID, "--copy needs the bytes: DIR");
    if (cli_text(cli, "copy-base") != NULL && (base == NULL || !disk_exists(base)))
        return cli_failf(cli, TALLY_E_INVALID,
                         "--copy-base needs the folder of the base: add --base=DIR");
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
     .text = "where they are to run; or:"},
    {.name = "endpoint",
     .type = CLI_TEXT,
     .argument = "NAME",
     .text = "the endpoint that is to serve them"},
    {.name = "model",
     .type = CLI_TEXT,
     .argument = "NAME",
     .text = "only an approval as a version of this model counts"},
    {.name = "version",
     .type = CLI_TEXT,
     .argument = "MODEL/VERSION",
     .text = "only an approval as this version counts; its own bytes when none are named"},
    {.name = "root",
     .type = CLI_TEXT,
     .argument = "HEX",
     .text = "the manifest root of the bytes, in the place of DIR"},
    QUESTION_BASE(""),
    QUESTION_STRICT(""),
    {.name = "copy",
     .type = CLI_TEXT,
     .argument = "TO",
     .text = "on a yes, copy exactly the files that were checked to this new or empty folder"},
    {.name = "copy-base",
     .type = CLI_TEXT,
     .argument = "TO",
     .text = "on a yes, do the same with the folder of --base"},
    {.name = "out",
     .type = CLI_TEXT,
     .argument = "FILE",
     .text = "write the answer as a proof that 'tally verify --environment' checks offline"},
    {.name = "trust",
     .type = CLI_TEXT,
     .argument = "FILE",
     .text = "--out: trust file; the proof is checked against it, and its answer counts",
     .variable = "TALLY_TRUST"},
    {.name = "quiet", .type = CLI_FLAG, .text = "say nothing: the exit status is the answer"},
    CLI_CA,
    CLI_TIMEOUT,
    CLI_JSON,
};
static const struct cli_exit exits[] = {
    {TALLY_E_CONFLICT, "--copy: other files are in TO"},
    {TALLY_E_MISMATCH, "--copy: a file changed after it was checked; TO is empty"},
    {TALLY_E_STALE, "--out: the node's proof is old; or the trust file is, or has expired"},
    {TALLY_E_NOT_APPROVED,
     "no: not approved there or on this base, retired, or the approval has expired"},
    {TALLY_E_REVOKED, "no: the bytes are revoked, whatever name they have"},
    {TALLY_E_BLOCKED, "no: in quarantine, or built on something revoked"},
    {TALLY_E_ABSENT, "no: never recorded"},
    {TALLY_E_TOO_LARGE, "--out: the answer rests on too much for one file"},
    {TALLY_E_LEVEL, "the node is too old for --base or --strict; or with --out, the ledger's "
                    "feature level is below 3, or below 4 for these two options"},
    {TALLY_E_WITHDRAWN, "no: learned from data that are withdrawn or in quarantine"},
    {TALLY_E_FAILED, "no: the newest test of some suite failed"},
    {TALLY_E_IN_DOUBT, "no: approved with a vote of a stolen key"},
    {TALLY_E_WARNING, "no: --strict was given, and there is a warning"},
};
const struct cli_command command_check = {
    .name = "check",
    .arguments = "[DIR]",
    .arguments_max = 1,
    .options = options,
    .options_count = CLI_COUNT(options),
    .summary = "say whether these bytes may run in an environment, now",
    .description =
        "For deploy scripts, init containers and people. The bytes are enough: no name is "
        "needed. Exit status 0 means yes, 20 to 23 and 27 to 30 mean no; with every other "
        "status nothing was found out, and nothing should run.\n\nThe leader answers, so that "
        "a "
        "revocation of a moment ago counts. The answer is a node's word; with --out it is a "
        "file "
        "that proves it to anybody, as of then.\n\nWho writes to DIR could change it between "
        "the check and the "
        "load: let servers load the copy that --copy makes, where only this command writes. "
        "Run "
        "again, it finds its copy and checks that.\n\nAn adapter is approved on one base, "
        "which the answer names; --base makes any other base a no. A yes also lists its "
        "warnings, each on a line that begins with 'but', and the time at which it ends. If "
        "DIR is unknown but its weights are registered, the answer names that version and the "
        "files that differ.",
    .examples =
        "tally check --environment=production ./credit-scorer-lora\n"
        "tally check --environment=production --copy=/models/scorer ./credit-scorer-lora\n"
        "tally check --endpoint=scoring --base=./llama --strict ./credit-scorer-lora\n"
        "tally check --environment=production --version=credit-scorer/7 --quiet",
    .exits = exits,
    .exits_count = CLI_COUNT(exits),
    .run = run,
};
