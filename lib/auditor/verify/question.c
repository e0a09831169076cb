#include "auditor/verify/question.h"

#include <errno.h>
#include <string.h>
#include <sys/stat.h>
#include <tally/inputs.h>

#include "artifact/location.h"
#include "auditor/log/cluster.h"
#include "client/workflow/register/folder.h"
#include "client/workflow/workflow.h"

static enum tally_err take_names(struct cli *cli, struct tally_check_query *to)
{
    enum tally_err err = cli_subject(cli, SUBJECT_ENVIRONMENT, &to->environment);

    if (err == TALLY_OK && to->environment != NULL) to->environment += strlen("environment/");
    if (err == TALLY_OK) err = cli_subject(cli, SUBJECT_ENDPOINT, &to->endpoint);
    if (err == TALLY_OK) err = cli_subject(cli, SUBJECT_MODEL, &to->model);
    return err == TALLY_OK ? cli_subject(cli, SUBJECT_VERSION, &to->version) : err;
}

static bool take_root(const char *text, struct question_artifact *to)
{
    return bytes_unhex(text, strlen(text), to->manifest.root.bytes, TALLY_HASH_BYTES);
}

/* Makes the question one about the model of --hosted, with the files that it names so far. */
static enum tally_err take_hosted(struct cli *cli, struct question *question)
{
    const char *identifier = cli_text(cli, "hosted");
    const bool has_files = question->asked.check.manifest_root != NULL;
    struct tally_diag diag = {""};

    if (identifier == NULL && cli_flag(cli, "any-prompt"))
        return cli_invalid(cli, "--any-prompt requires --hosted");
    if (identifier == NULL) return TALLY_OK;
    const enum tally_err err =
        tally_hosted_read(identifier, has_files ? &question->artifact.manifest.root : NULL,
                          cli_flag(cli, "any-prompt"), &question->hosted, &diag);

    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    tally_hosted_ask(&question->hosted, &question->asked);
    return TALLY_OK;
}

/* Is the text NAME or base/NAME, and certainly not a path? A path that cannot be examined, or
 * that leads through a broken link, still means a directory. */
static bool is_base_name(const char *text)
{
    struct stat info;

    if (lstat(text, &info) == 0 || errno != ENOENT) return false;
    if (event_segment_valid(text)) return true;
    return event_subject_kind(text, NULL) == SUBJECT_BASE &&
           (!disk_exists("base") || stat("base", &info) == 0);
}

/* A folder can be named after a root or a base, so an existing path is always read. */
static enum tally_err take_base(struct cli *cli, const char *text, bool accept_name,
                                struct question *question)
{
    struct question_artifact *to = &question->base;
    struct tally_hosted hosted;

    if (location_is_given(text)) {
        to->directory = text;
        return TALLY_OK;
    }
    if (take_root(text, to)) return TALLY_OK;
    if (tally_hub_find(text, to->snapshot, sizeof to->snapshot, NULL) == TALLY_OK) {
        to->directory = to->snapshot;
        return TALLY_OK;
    }
    /* openai/NAME can also be a hub id. */
    if (tally_hosted_read(text, NULL, false, &hosted, NULL) == TALLY_OK) {
        to->manifest.root = hosted.root;
        return TALLY_OK;
    }
    if (accept_name && is_base_name(text))
        return workflow_subject(&cli->context, "base", SUBJECT_BASE, text, question->base_name);
    return cli_failf(
        cli, TALLY_E_NOT_FOUND,
        "--base=%s: the directory does not exist; give the base model's "
        "directory, its manifest root as 64 hexadecimal digits, or the hub id of a "
        "model in the Hugging Face cache%s",
        text,
        accept_name ? ", or give its name to compare only its registration"
                    : "; only 'tally check' without --quiet, --strict, --copy, --cache, "
                      "--gate, --watch and --save-roots accepts a name");
}

/* What is computed together with a folder's manifest root. */
enum folder_digests { NO_DIGESTS, BEHAVIOUR_KEY, STRICT_DIGESTS };

static enum tally_err read_folder(struct cli *cli, struct question_artifact *artifact,
                                  struct tally_stage *stage, enum folder_digests digests)
{
    const struct command_context *context = &cli->context;
    struct tally_diag diag = {""};

    if (artifact->directory == NULL) return TALLY_OK;
    const enum tally_err err =
        digests == STRICT_DIGESTS
            ? tally_gate_read_strict(artifact->directory, stage, context->progress,
                                     context->context, &artifact->manifest, &diag)
            : tally_gate_read_staged(artifact->directory, stage, context->progress,
                                     context->context, &artifact->manifest,
                                     digests == BEHAVIOUR_KEY ? &artifact->behaviour : NULL,
                                     &diag);

    if (context->progress != NULL) context->progress(context->context, 0, 0);
    if (err != TALLY_OK) return context_fail(context, err, &diag);
    if (!cli_flag(cli, "quiet")) folder_tell(context, &artifact->manifest);
    return TALLY_OK;
}

/* A base has no behaviour to compare. */
enum tally_err question_read_base(struct cli *cli, const char *directory,
                                  struct tally_stage *stage, struct question *question)
{
    question->base.directory = directory;
    question->asked.base_root = question->base.manifest.root.bytes;
    return read_folder(cli, &question->base, stage,
                       question->asked.strict ? STRICT_DIGESTS : NO_DIGESTS);
}

enum tally_err question_read_names(struct cli *cli, struct question *ret_question)
{
    *ret_question = (struct question){.asked.strict = cli_flag(cli, "strict")};
    return take_names(cli, &ret_question->asked.check);
}

enum tally_err question_read(struct cli *cli, const char *directory, bool accept_name,
                             struct question_stages stages, struct question *ret_question)
{
    const char *root = cli_text(cli, "root"), *base = cli_text(cli, "base");
    struct question *question = ret_question;
    enum tally_err err = question_read_names(cli, question);

    if (err != TALLY_OK) return err;
    question->artifact.directory = directory;
    if (directory != NULL && root != NULL)
        return cli_invalid(cli,
                           "give either DIR or --root to identify the artifact, but not both");
    if (root != NULL && !take_root(root, &question->artifact))
        return cli_invalid(cli, "--root must be a manifest root of 64 hexadecimal digits");
    if (directory != NULL || root != NULL)
        question->asked.check.manifest_root = question->artifact.manifest.root.bytes;
    if (base != NULL) err = take_base(cli, base, accept_name, question);
    /* A hosted model's digests are not from files. */
    enum folder_digests of_artifact = question->asked.strict ? STRICT_DIGESTS : BEHAVIOUR_KEY;

    if (cli_flag(cli, "hosted")) of_artifact = NO_DIGESTS;
    if (err == TALLY_OK)
        err = read_folder(cli, &question->artifact, stages.artifact, of_artifact);
    if (err == TALLY_OK) err = take_hosted(cli, question);
    if (err != TALLY_OK || base == NULL) return err;
    return question_read_base(cli, question->base.directory, stages.base, question);
}

enum tally_err question_find_base(struct cli *cli, struct question *question)
{
    const char *name = question->base_name;
    const struct tally_subject_result *result = NULL;
    struct tally_diag diag = {""};

    if (name[0] == '\0') return TALLY_OK;
    const enum tally_err err =
        cluster_calls->subject(cli->cluster.client, name, &result, &diag);
    if (err != TALLY_OK && err != TALLY_E_NOT_FOUND)
        return cluster_fail(cli->output, err, &diag);
    const bool found = err == TALLY_OK && result->has_manifest_root;

    if (found)
        memcpy(question->base.manifest.root.bytes, result->manifest_root, TALLY_HASH_BYTES);
    if (err == TALLY_OK) cluster_calls->free_result(result);
    if (!found)
        return cli_failf(
            cli, TALLY_E_NOT_FOUND,
            "--base=%s: the directory does not exist, and no base model is registered "
            "under this name; give the base model's directory",
            cli_text(cli, "base"));
    cli_note(cli,
             "there is no directory '%s', so --base names the registered base model; give its "
             "directory to check its files",
             cli_text(cli, "base"));
    return TALLY_OK;
}

void question_free(struct question *question)
{
    tally_manifest_free(&question->artifact.manifest);
    tally_manifest_free(&question->base.manifest);
}

struct tally_gate_files question_files(const struct question_artifact *artifact, bool copied)
{
    if (artifact->directory == NULL)
        return (struct tally_gate_files){.behaviour = artifact->behaviour};
    return (struct tally_gate_files){artifact->directory, &artifact->manifest, copied,
                                     artifact->behaviour};
}

void question_with_leftovers(struct question_artifact *artifact, question_retry *retry,
                             void *context)
{
    struct tally_manifest without = artifact->manifest, with = {0};
    const struct tally_hash behaviour = artifact->behaviour;

    if (artifact->directory == NULL ||
        !folder_with_leftovers(artifact->directory, &without, &with))
        return;
    artifact->manifest = with;
    artifact->behaviour = (struct tally_hash){{0}};
    if (retry(context)) {
        tally_manifest_free(&without);
        return;
    }
    artifact->manifest = without;
    artifact->behaviour = behaviour;
    tally_manifest_free(&with);
}

bool question_has_other_base(const struct tally_answer *answer)
{
    return strcmp(answer->reason, "other_base") == 0;
}
