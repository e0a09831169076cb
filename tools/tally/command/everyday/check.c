/* The check of `tally check` and `tally exec`. lib/gate/check decides; this file turns
 * options into its question, and its answer into files and text.
 *
 * A yes is printed last: by then the proof, the copies and the saved roots are complete, and
 * a failure of any of them gives an error instead. Copying can take minutes, so a caller
 * that goes on to watch the answer asks again afterwards.
 *
 * A mode that tolerates the outcome gets the copies and the saved roots too. The printed answer
 * is the same in every mode. */
#include "command/everyday/check.h"

#include <stdlib.h>
#include <string.h>
#include <tally/inputs.h>
#include <unistd.h>

#include "artifact/changes.h"
#include "artifact/file_names.h"
#include "artifact/location.h"
#include "auditor/status/answer.h"
#include "base/limits.h"
#include "base/os/disk.h"
#include "base/scoped.h"
#include "base/text/duration.h"
#include "base/text/text.h"
#include "client/workflow/register/differences.h"
#include "client/workflow/register/folder.h"
#include "client/workflow/register/prompts.h"
#include "command/everyday/roots_file.h"
#include "crypto/hash.h"
#include "gate/check/gate.h"
#include "gate/check/kept.h"
#include "gate/check/last_answer.h"
#include "gate/check/layers.h"
#include "gate/check/tile_servers.h"
#include "gate/enforcement/assessment.h"
#include "submit/submit_receipt.h"
#include "wire/trust_holder.h"

/* ---- the mode ---- */

enum tally_err check_open_switch(struct cli *cli, struct tally_switch **ret_switch)
{
    const char *mode = cli_text(cli, "enforcement"), *file = cli_text(cli, "enforcement-file");
    struct tally_diag diag = {""};

    *ret_switch = NULL;
    /* Metrics tell an outage from a failure, and --wait acts on the difference. */
    if (!cli_any(cli, "enforcement", "enforcement-file", "gate", "monitoring", "wait") &&
        text_or_null(getenv("TALLY_ENFORCEMENT")) == NULL &&
        text_or_null(getenv("TALLY_ENFORCEMENT_FILE")) == NULL)
        return TALLY_OK;
    return cli_status(cli,
                      tally_switch_open_for(cli_text(cli, "cluster"), mode, file,
                                            cli_text(cli, "cache"), ret_switch, &diag),
                      &diag);
}

struct tally_switch_state check_read_mode(const struct check *check)
{
    struct tally_switch_state state = {.mode = TALLY_ENFORCE};

    if (check->use.mode_switch != NULL) tally_switch_read(check->use.mode_switch, &state);
    if (state.note.text[0] != '\0') cli_note(check->cli, "%s", state.note.text);
    return state;
}

void check_print_tolerated(struct cli *cli, enum tally_enforcement mode,
                           const struct tally_assessment *assessment)
{
    cli_note(cli, "tolerated under %s, without a yes: %s", tally_enforcement_name(mode),
             assessment->why.text);
}

static bool may_run(struct check *check)
{
    check->mode = check_read_mode(check).mode;
    const struct tally_assessment found = check->assessment;

    if (tally_enforcement_decide(check->mode, &found) != TALLY_ACTION_BLOCK) return true;
    tally_assessment_update(&check->assessment, &found, 0); /* a yes may just have expired */
    return false;
}

/* Takes an error that has been printed and prevents an answer. Returns it, unless the mode
 * tolerates that. */
static enum tally_err fail_unless_tolerated(struct check *check, enum tally_err err,
                                            const char *why)
{
    check->assessment = assessment_of_error(err, why);
    return may_run(check) ? TALLY_OK : err;
}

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

const struct gate_withheld *check_withheld(const struct check *check)
{
    static const struct gate_withheld no_trust = {
        TALLY_E_PROOF,
        {"a yes needs a proof, and there is no trust file to verify one; set TALLY_TRUST or "
         "give "
         "--trust=FILE, or accept a yes without a proof with --unverified"}};

    if (!cli_any(check->cli, "trust", "unverified")) return &no_trust;
    return check->no_base.err != TALLY_OK ? &check->no_base : NULL;
}

struct tally_gate check_gate_with_files(const struct check *check)
{
    const char *copy = cli_text(check->cli, "copy"),
               *copy_base = cli_text(check->cli, "copy-base");
    struct tally_gate gate = check->gate;

    gate.artifact = question_files(&check->question.artifact, copy != NULL);
    gate.base = question_files(&check->question.base, copy_base != NULL);
    if (check->copied && copy != NULL) gate.artifact.directory = copy;
    if (check->copied && copy_base != NULL) gate.base.directory = copy_base;
    return gate;
}

/* What one question gave. */
struct reply {
    enum tally_err err;
    struct tally_diag diag;
    struct tally_gate_result *result; /* NULL after an error */
    struct tally_assessment assessment;
};

static struct reply ask_gate(const struct check *check, const struct tally_gate *gate,
                             const struct tally_question *question,
                             const struct tally_hash *other_root)
{
    const struct gate_repeat repeat = {.other_root = *other_root,
                                       .withheld = check_withheld(check)};
    const struct cluster cluster = check->cli->cluster;
    struct gate_trace trace = {.saw_no = false};
    struct reply to = {.result = NULL};

    if (check->use.mode_switch != NULL) {
        to.err =
            gate_assess(cluster, gate, question, repeat, &to.assessment, &to.result, &to.diag);
        trace.saw_no =
            to.assessment.outcome != TALLY_OUTCOME_OUTAGE; /* a failure may hide one */
    } else {
        to.err =
            gate_check_again(cluster, gate, question, repeat, &trace, &to.result, &to.diag);
        to.assessment = to.err == TALLY_OK ? assessment_of_result(to.result)
                                           : assessment_of_error(to.err, to.diag.text);
    }
    if (to.err != TALLY_OK && trace.saw_no) discard_proof(check->cli);
    return to;
}

/* A later question does not wait for the same outage again. */
static struct reply ask_with_files(const struct check *check)
{
    struct tally_gate gate = check_gate_with_files(check);

    if (check->result != NULL)
        gate.source = check->result->next_source;
    else if (check->use.in_outage || check->assessment.may_fail_open)
        gate.source = TALLY_CACHE_NO_QUORUM;
    return ask_gate(check, &gate, &check->question.asked, &check->question.other_root);
}

static void keep_reply(struct check *check, struct reply reply)
{
    tally_gate_result_free(check->result);
    check->result = reply.result;
    check->assessment = reply.assessment;
}

static bool lacks_registration(const struct tally_assessment *assessment)
{
    return assessment->outcome == TALLY_OUTCOME_NO && assessment->code == TALLY_E_ABSENT;
}

static bool has_other_base(const struct tally_assessment *assessment)
{
    return strcmp(assessment->reason, "other_base") == 0;
}

/* Repeats the query, and keeps the new outcome unless it has the same defect. An outage
 * replaces a no only for files that once had a yes, or a stray file would undo a stored no. */
static bool ask_again(struct check *check, bool (*has_defect)(const struct tally_assessment *))
{
    const struct reply reply = ask_with_files(check);
    const bool is_known = reply.err == TALLY_OK || reply.assessment.size > 0;

    if (reply.err == TALLY_E_IO && check->gate.cache != NULL)
        cli_note(check->cli, "%s", reply.diag.text);
    if (!is_known || has_defect(&reply.assessment)) {
        tally_gate_result_free(reply.result);
        return false;
    }
    keep_reply(check, reply);
    return true;
}

static bool retry_artifact(void *context)
{
    return ask_again(context, lacks_registration);
}

static bool retry_base(void *context)
{
    return ask_again(context, has_other_base);
}

static void ask_with_retries(struct check *check)
{
    struct question *question = &check->question;

    keep_reply(check, ask_with_files(check));
    if (lacks_registration(&check->assessment) && !question_is_hosted(question))
        question_with_leftovers(&question->artifact, retry_artifact, check);
    if (has_other_base(&check->assessment))
        question_with_leftovers(&question->base, retry_base, check);
}

/* ---- the answer ---- */

static enum tally_err write_proof(struct cli *cli, const struct tally_gate_result *result)
{
    const char *path = cli_text(cli, "out");
    struct tally_diag diag = {""};

    if (path == NULL || result == NULL) return TALLY_OK;
    const struct tally_bytes proof = result->proof;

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
 * the same weights. The answer stays as it is. */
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
    if (!of_base)
        (void)!same_weights_find(cluster, answer->check.environment, folder->directory,
                                 &folder->manifest, kept_attached(&folder->manifest), same,
                                 NULL);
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

static void explain_layers(const struct check *check)
{
    const struct question *question = &check->question;
    struct prompt_layers layers;

    if (!hash_is_zero(&check->result->other_root) ||
        !layers_of(&question->artifact.manifest, &layers))
        return;
    cli_note(
        check->cli,
        "if %s was registered with --prompts-for, --base must give the files of that source%s",
        question->artifact.directory,
        question->base.directory != NULL ? "; the given base has other weights" : "");
}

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
                                   .names_environment = cli_flag(cli, "environment"),
                                   .files = &artifact->manifest,
                                   .base_files = &check->question.base.manifest};

    if (check->named_base[0] != '\0') extras.named_base = check->question.base.directory;
    if (!cli_flag(cli, "quiet")) find_differences(check, &extras);
    const enum tally_err err = answer_print(cli->output, result, &extras);

    if (err != TALLY_OK) return err;
    if (explain && prompts_weights_file(&artifact->manifest) == NULL)
        explain_missing_weights(cli, artifact);
    if (explain) explain_layers(check);
    if (explain)
        (void)folder_check(&cli->context, artifact->directory, &artifact->manifest, true);
    return TALLY_OK;
}

/* Copy exactly the files that were checked to the folder that the option names. It must be
 * separate from the other checked folder, and from the copy of that unless it is NULL. */
static enum tally_err copy_checked(const struct check *check, const char *option,
                                   struct tally_stage *stage,
                                   const struct question_artifact *artifact,
                                   const struct question_artifact *other,
                                   const char *other_copy)
{
    struct cli *cli = check->cli;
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
    const char *checked = check->assessment.outcome == TALLY_OUTCOME_YES ? "checked " : "";

    if (artifact->manifest.files_count == 1)
        cli_note(cli, "the %sfile is in %s", checked, to);
    else
        cli_note(cli, "the %zu %sfiles are in %s", artifact->manifest.files_count, checked, to);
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
    struct tally_gate gate = check->gate;

    if (check->assessment.outcome == TALLY_OUTCOME_YES) {
        if (check->result->cached) gate.source = check->result->next_source;
        /* A node may have come back during the copy. */
        if (gate.source == TALLY_CACHE_OFFLINE) gate.source = TALLY_CACHE_NO_QUORUM;
        gate.artifact.behaviour = check->result->behaviour;
        keep_reply(check,
                   ask_gate(check, &gate, check->result->question, &check->result->other_root));
    } else if (check->assessment.may_fail_open) {
        keep_reply(check, ask_with_files(check));
    } else {
        return TALLY_OK; /* the mode tolerates anything that could have happened */
    }
    if (check->result == NULL) check_replace_proof(check->cli, NULL);
    return write_proof(check->cli, check->result);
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

/* Saved roots can get a yes for only one identity of an Ollama model. That is the one that
 * answered, or else the one that last had a yes. */
static bool saves_prompts(const struct check *check, const struct prompt_identity *prompts)
{
    if (check->result != NULL) return !hash_equal(&check->result->other_root, &prompts->root);
    if (check->gate.cache == NULL) return false;
    const struct tally_assessment last =
        last_answer_assess(&(struct cache){&check->gate, &prompts->question});

    return last.outcome == TALLY_OUTCOME_OUTAGE && last.size > 0;
}

/* Without a yes, nothing has compared the files with their registration. The roots then carry
 * all digests, so that a later yes has made that comparison. */
static enum tally_err find_roots(const struct check *check, struct gate_digests *digests,
                                 struct prompt_identity *prompts, struct saved_roots *ret_roots)
{
    const struct tally_question *asked = &check->question.asked;
    struct tally_gate gate = check_gate_with_files(check);
    struct tally_diag diag = {""};
    enum tally_err err = require_covered(check->cli, "copy", &check->question.artifact);

    if (err == TALLY_OK) err = require_covered(check->cli, "copy-base", &check->question.base);
    if (err != TALLY_OK) return err;
    if (check->assessment.outcome == TALLY_OUTCOME_YES) {
        *ret_roots = (struct saved_roots){.asked = *check->result->question,
                                          .other_root = check->result->other_root};
        return TALLY_OK;
    }
    if (layers_identify(&gate, asked, prompts)) {
        ret_roots->other_root = prompts->root;
        if (saves_prompts(check, prompts)) {
            ret_roots->other_root = check->question.artifact.manifest.root;
            gate = prompts->gate;
            asked = &prompts->question;
        }
    }
    err = gate_read_digests(&gate, digests, &diag);
    if (err != TALLY_OK) return cli_fail(check->cli, err, &diag);
    ret_roots->asked = check->result != NULL ? *check->result->question : *asked;
    ret_roots->asked.weights = digests->weights;
    ret_roots->asked.weights_count = digests->weights_count;
    ret_roots->behaviour = digests->behaviour;
    return TALLY_OK;
}

static enum tally_err save_roots(struct check *check)
{
    struct cli *cli = check->cli;
    const char *path = cli_text_if_any(cli, "save-roots"),
               *report = cli_text_if_any(cli, "report-roots");
    struct saved_roots roots = {.tolerated = true};
    struct prompt_identity prompts;
    struct gate_digests digests;

    if (path == NULL) return TALLY_OK;
    /* A later check of roots without a base could not tell that one is missing. */
    const bool has_roots = check->can_repeat && check->no_base.err == TALLY_OK;
    enum tally_err err = has_roots ? find_roots(check, &digests, &prompts, &roots) : TALLY_OK;

    if (!cli_flag(cli, "copy"))
        roots.listing = changes_listing_of(&check->question.artifact.manifest);
    if (!cli_flag(cli, "copy-base"))
        roots.base_listing = changes_listing_of(&check->question.base.manifest);
    if (err != TALLY_OK) {
        const char why[] = "the roots would not cover all files that a loader may use";

        keep_reply(check, (struct reply){.result = NULL});
        check->can_repeat = false;
        err = fail_unless_tolerated(check, err, why);
    }
    if (err == TALLY_OK) err = roots_file_write(cli, path, &roots, true);
    if (err == TALLY_OK && report != NULL) err = roots_file_write(cli, report, &roots, false);
    return err;
}

/* Makes the copies and saves the roots of an artifact that may run. */
static enum tally_err prepare_start(struct check *check, struct question_stages stages)
{
    const struct question_artifact *artifact = &check->question.artifact,
                                   *base = &check->question.base;
    enum tally_err err =
        check->result == NULL ? TALLY_OK : confirm_base_name(check, check->result->answer);

    /* The base comes first, so that a server never finds the adapter without it. */
    if (err == TALLY_OK)
        err = copy_checked(check, "copy-base", stages.base, base, artifact, NULL);
    if (err == TALLY_OK)
        err = copy_checked(check, "copy", stages.artifact, artifact, base,
                           cli_text(check->cli, "copy-base"));
    check->copied = err == TALLY_OK;
    if (err == TALLY_OK && check->use.watches && cli_any(check->cli, "copy", "copy-base")) {
        err = ask_after_copy(check);
        check->blocked = err == TALLY_OK && !may_run(check);
    }
    if (err == TALLY_OK && !check->blocked) err = save_roots(check);
    if (err != TALLY_OK) check_replace_proof(check->cli, NULL);
    return err;
}

/* A yes is printed last, so that its reader finds the proof and the complete copies. */
static enum tally_err deliver_outcome(struct check *check, struct question_stages stages)
{
    const struct tally_assessment *found = &check->assessment;
    enum tally_err err = write_proof(check->cli, check->result);

    if (err != TALLY_OK && found->outcome != TALLY_OUTCOME_YES) discard_proof(check->cli);
    if (err != TALLY_OK) return err;
    check->blocked = !may_run(check);
    if (!check->blocked) err = prepare_start(check, stages);
    if (err == TALLY_OK && check->result != NULL) err = print_answer(check);
    if (err != TALLY_OK || !check->blocked) return err;
    if (found->code == TALLY_E_PROOF && check->gate.trust == NULL)
        cli_note(check->cli, "%s", found->why.text); /* no proof has failed */
    else if (check->result == NULL)
        (void)cluster_fail(check->cli->output, found->code, &found->why);
    return found->code;
}

/* ---- the options ---- */

static const char copy_lacks_base[] =
    "--copy-base requires the directory of the base model; add --base=DIR";

enum tally_err check_shared_options(struct cli *cli)
{
    const char *base = cli_text(cli, "base");
    struct tally_diag diag = {""};

    if (cli_flag(cli, "environment") == cli_flag(cli, "endpoint"))
        return cli_invalid(cli, "give exactly one of --environment and --endpoint");
    if (cli_flag(cli, "copy-base") && base != NULL && !location_is_given(base))
        return cli_invalid(cli, "%s", copy_lacks_base);
    return cli_status(cli, tile_servers_check(&diag), &diag);
}

static enum tally_err check_options(struct cli *cli, const char *directory)
{
    const bool has_artifact =
        directory != NULL || cli_any(cli, "roots", "root", "version", "hosted");

    if (!has_artifact && !cli_any(cli, "environment", "endpoint"))
        return cli_invalid(cli,
                           "give exactly one of --environment and --endpoint, and identify "
                           "the artifact with DIR, --root, --version or --hosted");
    const enum tally_err err = check_shared_options(cli);

    if (err != TALLY_OK) return err;
    if (cli_any(cli, "save-roots") && (directory == NULL || cli_flag(cli, "hosted")))
        return cli_invalid(cli, "--save-roots requires DIR, and no --hosted");
    if (cli_any(cli, "report-roots") && !cli_any(cli, "save-roots"))
        return cli_invalid(cli, "--report-roots requires --save-roots");
    if (cli_any(cli, "roots") &&
        cli_any(cli, "root", "hosted", "copy", "copy-base", "save-roots"))
        return cli_invalid(
            cli,
            "--roots identifies the artifact and its base, and reads no files; omit --root, "
            "--hosted, --copy, --copy-base and --save-roots");
    if (cli_any(cli, "roots") && !cli_any(cli, "watch") &&
        (directory != NULL || cli_flag(cli, "base")))
        return cli_invalid(cli,
                           "--roots identifies the artifact and its base; omit DIR and --base, "
                           "which only --watch follows for changes");
    if (!has_artifact)
        return cli_invalid(
            cli, "no artifact was given; identify it with DIR, --root or --version, or "
                 "give --hosted");
    if (directory == NULL && cli_flag(cli, "copy"))
        return cli_invalid(cli, "--copy requires DIR, the directory to copy from");
    return TALLY_OK;
}

enum tally_err check_read_trust(struct check *check)
{
    const char *path = cli_text(check->cli, "trust");
    struct tally_diag diag = {""};
    struct bytes trust = {0};

    if (path == NULL) return TALLY_OK;
    check->gate.needs_proof = cli_flag(check->cli, "out");
    const enum tally_err err = trust_holder_copy(path, check->cli->arena, &trust, &diag);
    if (err == TALLY_E_NOT_FOUND)
        return cli_failf(check->cli, err,
                         "the trust file '%s' does not exist, so no answer can be verified; "
                         "correct --trust or TALLY_TRUST",
                         path);
    if (err != TALLY_OK) return cli_fail(check->cli, err, &diag);
    check->gate.trust = trust.data;
    check->gate.trust_size = trust.size;
    return TALLY_OK;
}

enum tally_err check_read_cache_options(struct check *check, bool watches)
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

/* ---- the call ---- */

/* Is the artifact about to be loaded, as opposed to being asked about? */
static bool is_gate(const struct check *check)
{
    return check->use.watches || cli_any(check->cli, "copy", "copy-base", "save-roots", "gate");
}

/* Adds the base that an adapter names to the question, or notes why there is none. */
static void read_named_base(struct check *check, struct tally_stage *stage)
{
    struct cli *cli = check->cli;
    const struct question_artifact *artifact = &check->question.artifact;
    struct tally_diag why = {""};

    if (!is_gate(check) || artifact->directory == NULL ||
        cli_any(cli, "base", "any-base", "hosted"))
        return;
    const struct tally_gate_files files = question_files(artifact, cli_flag(cli, "copy"));
    enum tally_err err = adapter_base_need(&files, &check->adapter, &why);

    if (err == TALLY_OK)
        err =
            adapter_base_locate(artifact->directory, &check->adapter, check->named_base, &why);
    if (check->named_base[0] != '\0') {
        err = question_read_base(cli, check->named_base, stage, &check->question);
        tally_diag_set(&why, "the adapter's base model in %.120s cannot be read",
                       check->named_base);
    }
    if (err == TALLY_OK) return;
    check->named_base[0] = '\0';
    check->question.base.directory = NULL;
    check->question.asked.base_root = NULL;
    check->no_base.err = err;
    tally_diag_set(
        &check->no_base.why,
        "%.170s; give the base with --base=DIR, or run without checking it with --any-base",
        why.text);
}

static void refuse_adapter_as_base(struct check *check)
{
    const struct tally_gate_files base =
        question_files(&check->question.base, cli_flag(check->cli, "copy-base"));
    struct tally_diag why = {""};

    if (!is_gate(check) || cli_flag(check->cli, "any-base")) return;
    const enum tally_err err = adapter_base_require_whole(&base, &why);

    if (err == TALLY_OK) return;
    check->no_base.err = err;
    tally_diag_set(&check->no_base.why,
                   "%.160s; give a whole model as the base, or waive this with --any-base",
                   why.text);
}

static enum tally_err read_files(struct check *check, const char *directory,
                                 struct question_stages stages)
{
    struct cli *cli = check->cli;
    /* A name may be a directory that is missing, so the options that servers use refuse it. A
     * cache must also work while no node can look up the name. */
    const bool accept_name = !is_gate(check) && !cli_any(cli, "quiet", "strict", "cache");

    TRY(question_read(cli, directory, accept_name, stages, &check->question));
    read_named_base(check, stages.base);
    refuse_adapter_as_base(check);
    if (cli_flag(cli, "copy-base") && check->question.base.directory == NULL)
        return cli_invalid(cli, "%s", copy_lacks_base);
    return TALLY_OK;
}

static bool can_find(const char *name)
{
    char snapshot[DISK_PATH_MAX];

    return location_is_given(name) ||
           tally_hub_find(name, snapshot, sizeof snapshot, NULL) == TALLY_OK;
}

/* A watch must see the folders that it is to follow, and the base that the roots' gate has
 * read. */
static enum tally_err read_roots(struct check *check, const char *roots, const char *directory)
{
    struct cli *cli = check->cli;
    const char *base = cli_text(cli, "base"), *missing = NULL;

    TRY(question_read_names(cli, &check->question));
    TRY(roots_file_read(cli, roots, &check->question));
    const bool has_base_folder = !hash_is_zero(&check->question.base.listing);

    if (directory != NULL && has_base_folder && base == NULL &&
        adapter_base_need(&(struct tally_gate_files){.directory = directory}, &check->adapter,
                          NULL) == TALLY_OK)
        base = text_or_null(check->adapter.name);
    if (has_base_folder && base != NULL && !can_find(base)) missing = base;
    if (directory != NULL && !location_is_given(directory)) missing = directory;
    if (missing == NULL) return TALLY_OK;
    return cli_failf(cli, TALLY_E_NOT_FOUND,
                     "%s does not exist, so the watch cannot follow its files", missing);
}

static enum tally_err read_question(struct check *check, const char *directory,
                                    struct question_stages stages)
{
    struct cli *cli = check->cli;
    const char *roots = cli_text_if_any(cli, "roots");
    const enum tally_err err = roots != NULL ? read_roots(check, roots, directory)
                                             : read_files(check, directory, stages);

    check->question.asked.check.proof = cli_flag(cli, "out");
    check->can_repeat = err == TALLY_OK;
    /* Without its copy, a server has nothing to load. */
    if (err == TALLY_OK || cli_any(cli, "copy", "copy-base")) return err;
    return fail_unless_tolerated(check, err, "the gate could not read the artifact");
}

/* Fills in the assessment, or fails. */
static enum tally_err find_outcome(struct check *check, const char *directory,
                                   struct question_stages stages)
{
    enum tally_err err = check_read_trust(check);
    const bool lacks_trust = err != TALLY_OK;

    if (lacks_trust) err = fail_unless_tolerated(check, err, "the trust file cannot be read");
    if (err == TALLY_OK) err = read_question(check, directory, stages);
    if (err != TALLY_OK || lacks_trust || !check->can_repeat) return err;
    err = options_connect(check->cli, true);
    if (err != TALLY_OK)
        return fail_unless_tolerated(check, err, "the gate cannot connect with these settings");
    err = question_find_base(check->cli, &check->question);
    if (err == TALLY_OK) ask_with_retries(check);
    return err;
}

enum tally_err check_run(struct cli *cli, const char *directory, struct check_use use,
                         struct check *ret_check)
{
    const struct question_stages stages = {tally_stage_open(cli_text(cli, "copy")),
                                           tally_stage_open(cli_text(cli, "copy-base"))};
    struct check *check = ret_check;
    enum tally_err err = check_options(cli, directory);

    *check = (struct check){.cli = cli, .use = use};
    if (err == TALLY_OK) err = check_read_cache_options(check, use.watches);
    if (err == TALLY_OK) err = find_outcome(check, directory, stages);
    if (err == TALLY_OK) err = deliver_outcome(check, stages);
    tally_stage_close(stages.artifact);
    tally_stage_close(stages.base);
    return err;
}

void check_close(struct check *check)
{
    tally_gate_result_free(check->result);
    question_free(&check->question);
}
