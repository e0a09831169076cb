/* The check of `tally check` and `tally exec`. lib/client/gate decides; this file turns
 * options into its question, and its answer into files and text.
 *
 * A yes is printed last: by then the proof, the copies and the saved roots are complete, and
 * a failure of any of them gives an error instead. Copying can take minutes, so a caller
 * that goes on to watch the answer asks again afterwards. */
#include "command/everyday/check.h"

#include <string.h>
#include <unistd.h>

#include "artifact/file_names.h"
#include "artifact/location.h"
#include "base/limits.h"
#include "base/os/disk.h"
#include "base/text/duration.h"
#include "client/gate/gate.h"
#include "client/workflow/register/differences.h"
#include "client/workflow/register/folder.h"
#include "client/workflow/register/prompts.h"
#include "command/everyday/roots_file.h"
#include "status/answer.h"
#include "submit/submit_receipt.h"

/* ---- asking ---- */

static bool is_unknown(const struct tally_answer *answer)
{
    return answer->check.answer == TALLY_E_ABSENT;
}

/* Keeps an earlier yes out of the file of --out after a no whose proof cannot replace it. */
static void discard_proof(struct cli *cli)
{
    if (cli_flag(cli, "out") && disk_exists(cli_text(cli, "out")))
        check_replace_proof(cli, NULL);
}

static enum tally_err ask_gate(struct check *check, struct tally_gate_result **ret_result,
                               struct tally_diag *diag)
{
    struct tally_gate gate = check->gate;
    struct gate_trace trace;

    gate.artifact = question_files(&check->question.artifact, cli_flag(check->cli, "copy"));
    gate.base = question_files(&check->question.base, cli_flag(check->cli, "copy-base"));
    if (check->result != NULL) gate.source = check->result->next_source;
    const enum tally_err err = gate_check(check->cli->cluster, &gate, &check->question.asked,
                                          &trace, ret_result, diag);

    if (err != TALLY_OK && trace.saw_no) discard_proof(check->cli);
    return err;
}

/* Repeats the query, and keeps the new answer unless it has the same defect. */
static bool ask_again(struct check *check, bool (*has_defect)(const struct tally_answer *))
{
    struct tally_gate_result *result = NULL;
    struct tally_diag diag = {""};
    const enum tally_err err = ask_gate(check, &result, &diag);

    if (err == TALLY_E_IO && check->gate.cache != NULL) cli_note(check->cli, "%s", diag.text);
    if (err != TALLY_OK) return false;
    const bool better = !has_defect(result->answer);

    tally_gate_result_free(better ? check->result : result);
    if (better) check->result = result;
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

static enum tally_err ask_with_retries(struct check *check)
{
    struct question *question = &check->question;
    struct tally_diag diag = {""};
    const enum tally_err err = ask_gate(check, &check->result, &diag);

    if (err != TALLY_OK) {
        (void)cluster_fail(check->cli->output, err, &diag);
        return err;
    }
    if (is_unknown(check->result->answer) && !question_is_hosted(question))
        question_with_leftovers(&question->artifact, retry_artifact, check);
    if (question_has_other_base(check->result->answer))
        question_with_leftovers(&question->base, retry_base, check);
    return TALLY_OK;
}

/* ---- the answer ---- */

static enum tally_err write_proof(struct cli *cli, const struct tally_gate_result *result)
{
    const char *path = cli_text(cli, "out");
    const struct tally_bytes proof = result->proof;
    struct tally_diag diag = {""};

    if (path == NULL) return TALLY_OK;
    if (proof.size == 0)
        cli_note(cli, "this no has no status proof, so '%s' has none either: %s", path,
                 result->unverified);
    else if (result->status != NULL && result->status->receipt->unwitnessed &&
             !cli_flag(cli, "quiet"))
        cli_note(cli, "the proof of this no has only the members' cosignatures; create it "
                      "again later, without --cache, to include the outside witnesses");
    if (proof.size == 0 && !disk_exists(path)) return TALLY_OK;

    const struct bytes content =
        proof.size > 0 ? bytes_of(proof.data, proof.size) : text_bytes("");

    return cli_status(cli, receipt_file_refresh(path, content, &diag), &diag);
}

/* An empty or missing file proves nothing, which is better than the proof of an earlier yes. */
void check_replace_proof(struct cli *cli, const struct tally_gate_result *result)
{
    const char *path = cli_text(cli, "out");

    if (path == NULL) return;
    const enum tally_err err = result != NULL
                                   ? write_proof(cli, result)
                                   : receipt_file_refresh(path, bytes_of("", 0), NULL);
    if (err != TALLY_OK && err != TALLY_E_CONFLICT && unlink(path) != 0 &&
        truncate(path, 0) != 0)
        cli_note(cli, "warning: '%s' may still contain the proof of an earlier yes", path);
}

/* Compares a refused folder with the approved base, the version of --version, or a version with
 * the same weights, for which the folder is read a second time. The answer stays as it is. */
static void find_differences(const struct check *check, struct answer_extras *extras)
{
    struct tally_same_weights *same = &extras->same;
    const struct question *question = &check->question;
    const struct tally_answer *answer = check->result->answer;
    const bool of_base = question_has_other_base(answer);
    const struct question_artifact *folder = of_base ? &question->base : &question->artifact;
    const char *subject = of_base ? answer->base.subject : question->asked.check.version;
    const struct cluster cluster = check->cli->cluster;

    if (folder->directory == NULL || check->result->cached ||
        (!of_base && (!is_unknown(answer) || question_is_hosted(question))))
        return;
    if (!of_base && answer->as_of_ms != 0)
        (void)!same_weights_find(cluster, answer->check.environment, folder->directory,
                                 &folder->manifest, same, NULL);
    /* Prompts are also unknown on the wrong weights, so their files may not be the cause. */
    if (!of_base && question->asked.base_root != NULL &&
        prompts_weights_file(&folder->manifest) == NULL)
        subject = NULL;
    if (same->version[0] == '\0' && subject != NULL &&
        differences_describe(cluster, subject, folder->directory, &folder->manifest,
                             same->differences, NULL) == TALLY_OK)
        extras->compared = subject;
}

static void explain_missing_weights(struct cli *cli, const struct question_artifact *artifact)
{
    for (size_t i = 0; i < artifact->manifest.files_count; i++) {
        const char *path = artifact->manifest.files[i].path;

        if (!file_name_is_archive(path)) continue;
        cli_note(cli,
                 "%s contains the archive %s; if the model is in it, unpack it and check the "
                 "unpacked folder",
                 artifact->directory, path);
        return;
    }
    cli_note(cli,
             "%s has no weights; if it holds prompts, --base must give the weights that they "
             "were registered for",
             artifact->directory);
}

/* Print the answer, and return it as the exit status. */
static enum tally_err print_answer(const struct check *check)
{
    struct cli *cli = check->cli;
    const struct tally_gate_result *result = check->result;
    const struct tally_answer *answer = result->answer;
    const struct question_artifact *artifact = &check->question.artifact;
    const bool explain = is_unknown(answer) && artifact->directory != NULL &&
                         !cli_flag(cli, "quiet") && !question_is_hosted(&check->question);
    struct answer_extras extras = {.base_by_name = check->question.base_name[0] != '\0',
                                   .has_cache = check->gate.cache != NULL,
                                   .verbose = cli_flag(cli, "verbose"),
                                   .files = &artifact->manifest,
                                   .base_files = &check->question.base.manifest};

    if (!cli_flag(cli, "quiet")) find_differences(check, &extras);
    const enum tally_err err = answer_print(cli->output, result, &extras);

    if (err != TALLY_OK) return err;
    if (explain && prompts_weights_file(&artifact->manifest) == NULL)
        explain_missing_weights(cli, artifact);
    if (explain)
        (void)folder_check(&cli->context, artifact->directory, &artifact->manifest, true);
    return answer->check.answer;
}

/* Copy exactly the files that were checked to the folder that the option names. It must be
 * separate from the other checked folder, and from the copy of that unless it is NULL. */
static enum tally_err copy_checked(struct cli *cli, const char *option,
                                   struct tally_stage *stage,
                                   const struct question_artifact *artifact,
                                   const struct question_artifact *other,
                                   const char *other_copy)
{
    const char *to = cli_text(cli, option);
    struct tally_diag diag = {""};
    enum tally_err err = TALLY_OK;

    if (to == NULL) return TALLY_OK;
    if (other->directory != NULL)
        err = tally_manifest_check_apart(&other->manifest, other->directory, to, &diag);
    if (err == TALLY_OK && other_copy != NULL)
        err = tally_manifest_check_apart(&other->manifest, other_copy, to, &diag);
    if (err == TALLY_OK)
        err = tally_stage_copy(stage, &artifact->manifest, artifact->directory, to, NULL, NULL,
                               &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    if (cli_flag(cli, "quiet")) return TALLY_OK;
    cli_note(cli, "the %zu checked files are in %s", artifact->manifest.files_count, to);
    for (size_t i = 0; i < artifact->manifest.ignored_count; i++)
        cli_note(cli, "%s was not copied, because it is not part of the artifact",
                 artifact->manifest.ignored[i]);
    return TALLY_OK;
}

/* A node supplied the root behind the name of a base, and no proof covers that. The answer may
 * be proven, so a yes counts only if it names the same base. */
static enum tally_err confirm_base_name(const struct check *check,
                                        const struct tally_answer *answer)
{
    const char *name = check->question.base_name;

    if (name[0] == '\0' || strcmp(answer->base.subject, name) == 0) return TALLY_OK;
    return cli_failf(check->cli, TALLY_E_NOT_APPROVED,
                     "the approved base is %s and not %s; give the base model's directory to "
                     "compare its files",
                     answer->base.subject, name);
}

/* Copying can take minutes, and a server must not start on a yes that ended meanwhile. The
 * question of that yes has the weight digests, so the files are not read again. */
static enum tally_err ask_after_copy(struct check *check)
{
    struct tally_gate_result *result = NULL;
    struct tally_gate gate = check->gate;
    struct tally_diag diag = {""};

    if (check->result->cached) gate.source = check->result->next_source;
    /* A node may have come back during the copy. */
    if (gate.source == TALLY_CACHE_OFFLINE) gate.source = TALLY_CACHE_NO_QUORUM;
    gate.artifact.behaviour = check->result->behaviour;
    const enum tally_err err =
        gate_check(check->cli->cluster, &gate, check->result->question, NULL, &result, &diag);

    if (err != TALLY_OK) {
        (void)cluster_fail(check->cli->output, err, &diag);
        return err;
    }
    tally_gate_result_free(check->result);
    check->result = result;
    return write_proof(check->cli, result);
}

/* Saved roots stand for the files in later checks, so they must cover what a loader uses. */
static enum tally_err require_covered(struct cli *cli, const char *copy_option,
                                      const struct question_artifact *artifact)
{
    const struct tally_gate_files files = question_files(artifact, cli_flag(cli, copy_option));
    struct tally_diag why = {""};
    const enum tally_err err = gate_require_covered(&files, &why);

    if (err != TALLY_OK) cli_note(cli, "cannot save the roots: %s", why.text);
    return err;
}

static enum tally_err save_roots(const struct check *check)
{
    struct cli *cli = check->cli;
    const char *path = cli_text_if_any(cli, "save-roots"),
               *report = cli_text_if_any(cli, "report-roots");

    if (path == NULL) return TALLY_OK;
    enum tally_err err = require_covered(cli, "copy", &check->question.artifact);

    if (err == TALLY_OK) err = require_covered(cli, "copy-base", &check->question.base);
    if (err == TALLY_OK) err = roots_file_write(cli, path, check->result->question, true);
    if (err == TALLY_OK && report != NULL)
        err = roots_file_write(cli, report, check->result->question, false);
    return err;
}

/* A yes is printed last, so that its reader finds the proof and the complete copies. */
static enum tally_err deliver_answer(struct check *check, struct question_stages stages,
                                     bool watches)
{
    const struct tally_answer *answer = check->result->answer;
    const struct question_artifact *artifact = &check->question.artifact,
                                   *base = &check->question.base;
    enum tally_err err = write_proof(check->cli, check->result);

    if (err != TALLY_OK && answer->check.answer != TALLY_OK) discard_proof(check->cli);
    if (err == TALLY_OK && answer->check.answer == TALLY_OK) {
        err = confirm_base_name(check, answer);
        /* The base comes first, so that a server never finds the adapter without it. */
        if (err == TALLY_OK)
            err = copy_checked(check->cli, "copy-base", stages.base, base, artifact, NULL);
        if (err == TALLY_OK)
            err = copy_checked(check->cli, "copy", stages.artifact, artifact, base,
                               cli_text(check->cli, "copy-base"));
        if (err == TALLY_OK && watches && cli_any(check->cli, "copy", "copy-base"))
            err = ask_after_copy(check);
        if (err == TALLY_OK && check->result->answer->check.answer == TALLY_OK)
            err = save_roots(check);
        if (err != TALLY_OK) check_replace_proof(check->cli, NULL);
    }
    return err == TALLY_OK ? print_answer(check) : err;
}

/* ---- the options ---- */

static enum tally_err check_options(struct cli *cli, const char *directory)
{
    const char *base = cli_text(cli, "base");

    if (cli_flag(cli, "environment") == cli_flag(cli, "endpoint"))
        return cli_invalid(cli, "give exactly one of --environment and --endpoint");
    if (cli_any(cli, "save-roots") && (directory == NULL || cli_flag(cli, "hosted")))
        return cli_invalid(cli, "--save-roots requires DIR, and no --hosted");
    if (cli_any(cli, "report-roots") && !cli_any(cli, "save-roots"))
        return cli_invalid(cli, "--report-roots requires --save-roots");
    if (cli_any(cli, "roots") && (directory != NULL || cli_any(cli, "base", "root", "hosted")))
        return cli_invalid(cli,
                           "--roots identifies the artifact and its base; omit DIR, --root, "
                           "--base and --hosted");
    if (directory == NULL && !cli_any(cli, "roots", "root", "version", "hosted"))
        return cli_invalid(
            cli, "no artifact was given; identify it with DIR, --root or --version, or "
                 "give --hosted");
    if (directory == NULL && cli_flag(cli, "copy"))
        return cli_invalid(cli, "--copy requires DIR, the directory to copy from");
    if (cli_flag(cli, "copy-base") && (base == NULL || !location_is_given(base)))
        return cli_invalid(
            cli, "--copy-base requires the directory of the base model; add --base=DIR");
    return TALLY_OK;
}

static enum tally_err read_trust(struct check *check)
{
    const char *path = cli_text(check->cli, "trust");
    struct tally_diag diag = {""};
    struct bytes trust = {0};

    if (path == NULL) return TALLY_OK;
    const enum tally_err err =
        disk_read_trust(path, LIMIT_TRUST_FILE_SIZE, check->cli->arena, &trust, &diag);
    if (err == TALLY_E_NOT_FOUND)
        return cli_failf(check->cli, err,
                         "the trust file '%s' does not exist, so no answer can be verified; "
                         "correct --trust or TALLY_TRUST",
                         path);
    if (err != TALLY_OK) return cli_fail(check->cli, err, &diag);
    check->gate.trust = trust.data;
    check->gate.trust_size = trust.size;
    check->gate.needs_proof = cli_flag(check->cli, "out");
    return TALLY_OK;
}

static enum tally_err read_cache_options(struct check *check, bool watches)
{
    struct cli *cli = check->cli;
    const char *directory = cli_text(cli, "cache"), *max_age = cli_text(cli, "max-age");

    if (directory == NULL && max_age == NULL) return TALLY_OK;
    if (max_age == NULL) return cli_invalid(cli, "--cache requires --max-age");
    if (directory == NULL && !watches)
        return cli_invalid(cli, "--max-age requires --cache or --watch");
    if (!duration_parse(max_age, &check->gate.max_age_ms) || check->gate.max_age_ms == 0)
        return cli_invalid(cli, "--max-age=%s is not a duration above zero, such as 10m or 12h",
                           max_age);
    if (directory != NULL && !cli_flag(cli, "trust"))
        return cli_invalid(
            cli, "--cache requires a trust file to verify its proofs; add --trust=FILE");
    check->gate.cache = directory;
    return TALLY_OK;
}

enum tally_err check_run(struct cli *cli, const char *directory, bool watches,
                         struct check *ret_check)
{
    /* A name may be a directory that is missing, so the options that servers use refuse it. A
     * cache must also work while no node can look up the name. */
    const bool accept_name =
        !watches && !cli_any(cli, "quiet", "strict", "cache", "copy", "save-roots");
    const char *roots = cli_text_if_any(cli, "roots");
    const struct question_stages stages = {tally_stage_open(cli_text(cli, "copy")),
                                           tally_stage_open(cli_text(cli, "copy-base"))};
    struct check *check = ret_check;
    enum tally_err err = check_options(cli, directory);

    *check = (struct check){.cli = cli};
    if (err == TALLY_OK) err = read_cache_options(check, watches);
    if (err == TALLY_OK) err = read_trust(check);
    if (err == TALLY_OK)
        err = question_read(cli, directory, accept_name, stages, &check->question);
    if (err == TALLY_OK && roots != NULL) err = roots_file_read(cli, roots, &check->question);
    check->question.asked.check.proof = cli_flag(cli, "out");
    if (err == TALLY_OK) err = options_connect(cli, true);
    if (err == TALLY_OK) err = question_find_base(cli, &check->question);
    if (err == TALLY_OK) err = ask_with_retries(check);
    if (err == TALLY_OK) err = deliver_answer(check, stages, watches);
    tally_stage_close(stages.artifact);
    tally_stage_close(stages.base);
    return err;
}

void check_close(struct check *check)
{
    tally_gate_result_free(check->result);
    question_free(&check->question);
}
