/* The commands that record one event. Each row of lib/client/workflow/rows.c becomes a command,
 * whose options and help come from the event's fields. libtally and the HTTP API build their
 * events from the same rows, so the three cannot disagree.
 *
 * A command is generated when it is first looked up, into static storage that is never
 * freed. That first lookup must precede any second thread. */
#include "command/workflow_command.h"

#include <jansson.h>
#include <stdarg.h>
#include <string.h>
#include <time.h>

#include "artifact/file_list.h"
#include "auditor/explain/builtin_policies.h"
#include "base/assert.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "client/documents/documents_client.h"
#include "client/stops.h"
#include "client/workflow/notes.h"
#include "client/workflow/register/register.h"
#include "command/offboard/offboard.h"
#include "command/old_observations.h"
#include "command/only_environment.h"
#include "command/options.h"
#include "command/policy/policy_publish.h"
#include "command/request_wait.h"
#include "command/subjects/known.h"
#include "command/version_list.h"
#include "crypto/secret.h"
#include "formats/event/event.h"
#include "formats/event/roles.h"
#include "submit/confirm.h"
#include "submit/leftover.h"
#include "submit/recipe_file.h"
#include "submit/submit_receipt.h"
#include "submit/summary.h"

/* ---- building and submitting an event -------------------------------------------------- */

/* Compiles a policy for the library, which has no YAML parser. */
static enum tally_err compile_policy(void *context, const char *file, const char *name,
                                     uint32_t level, struct arena *arena,
                                     struct bytes *ret_policy)
{
    struct policy_load load;
    enum tally_err err = file != NULL ? policy_load_open(context, file, &load)
                                      : builtin_policy_open(context, name, level, &load);

    if (err == TALLY_OK) {
        *ret_policy = arena_copy(arena, load.file.encoded);
        if (ret_policy->data == NULL) err = output_fail(context, TALLY_E_NO_MEMORY, NULL);
    }
    policy_load_close(&load);
    return err;
}

/* The releases of several quarantines can wait for their signatures at the same time. */
static const char *receipt_subject(struct cli *cli, const struct workflow_run *run)
{
    const char *quarantine = cli_text_if_any(cli, "quarantine");
    uint8_t hash[TALLY_HASH_BYTES];

    if (quarantine == NULL || !bytes_unhex(quarantine, strlen(quarantine), hash, sizeof hash))
        return run->subject;
    return region_printf(cli->region, "%.130s.%.12s", run->subject, quarantine);
}

enum tally_err submit_workflow_open(struct cli *cli, const struct workflow *row, uint32_t skip,
                                    uint32_t yields, struct submit_workflow *ret_made)
{
    struct submit *submit = &ret_made->submit;
    struct workflow_run *run = &ret_made->run;

    memset(ret_made, 0, sizeof *ret_made);
    run->context = &cli->context;
    run->row = row;
    run->explains_denial = true;
    run->releases_several = true;
    enum tally_err err = workflow_begin(run);
    if (err != TALLY_OK) return err;
    /* A registration stores the version's contents, and a vote and a promotion read them. */
    if ((row->type == EVENT_VERSION_REGISTERED && !cli_any(cli, "dry-run", "draft")) ||
        row->type == EVENT_APPROVAL_GRANTED || row->type == EVENT_STAGE_TRANSITIONED)
        documents_client_prepare(cli->context.documents, cli_text_if_any(cli, "documents"));
    options_name_receipt(cli, receipt_subject(cli, run), run->row->type, skip);
    err = options_open_attempt(cli, skip, submit);
    if (err != TALLY_OK) return err;
    const bool is_out_taken =
        submit->options.names_out && submit->out != NULL && disk_exists(submit->out);

    submit->may_yield = submit->options.once && !submit->options.dry_run && !is_out_taken &&
                        yields + 1 < ONCE_ATTEMPTS_MAX;
    run->cluster = cluster_of(submit->client);
    if (workflow_shares_barrier(row)) cluster_scope_begin(run->cluster); /* until the close */
    run->arena = submit->arena;
    run->signer = &submit->actor;
    run->before = submit->has_pending ? &submit->pending.event : NULL;
    if (cli->command->is_stop && cli_any(cli, "draft"))
        run->before = NULL; /* it gets a new id */
    run->policy = compile_policy;
    run->recipe = recipe_file_read;
    run->ledger_id = submit->has_ledger_id ? &submit->ledger_id : NULL;
    submit->run = run;
    if (!cli->command->is_stop && !cli_any(cli, "draft", "dry-run"))
        confirm_offer(cli->output, &cli->context);
    err = workflow_make(run);
    if (err == TALLY_E_INVALID && row->type == EVENT_STAGE_TRANSITIONED &&
        !workflow_has(run, "environment"))
        return (enum tally_err)CLI_USAGE; /* as for every other missing option */
    if (err == TALLY_E_FAULT && cli->command->is_stop)
        cli_note(cli, "%s", stop_fault_remedy(row->type));
    if (run->outdated)
        return leftover_pass_over(
            submit, "a stop of something else",
            "complete that event with the command that created it, or delete the file");
    if (err != TALLY_OK || run->manifest.files_count == 0) return err;
    submit->files = file_list_of(&run->manifest, submit->arena);
    if (submit->files.size == 0)
        cli_note(cli, "the artifact has too many files, so no file list is written next to the "
                      "receipt");
    return TALLY_OK;
}

void submit_workflow_close(struct submit_workflow *made)
{
    workflow_end(&made->run);
    submit_close(&made->submit);
}

enum tally_err submit_workflow_unchanged(struct cli *cli, struct submit_workflow *made)
{
    const struct history_event *found = made->run.repeated;
    struct submit *submit = &made->submit;
    const enum tally_err err = found == NULL ? TALLY_OK : submit_receipt_found(submit, found);
    const char *receipt = found == NULL ? NULL : submit->out;

    if (err != TALLY_OK) return err;
    if (cli_flag(cli, "json")) {
        json_t *object = json_pack("{s:b, s:s, s:s*}", "sent", 0, "unchanged",
                                   made->run.unchanged, "receipt", receipt);

        if (found != NULL) {
            out_put(object, "recorded", out_json_number(found->index));
            out_put(object, "index", out_json_number(found->index));
            out_put(object, "event_hash", out_json_hash(found->event.hash.bytes));
        }
        if (receipt != NULL) out_put(object, "checked", json_boolean(submit->has_trust));
        return out_json(cli->output, object);
    }
    if (found != NULL) {
        const struct tally_outcome outcome = {
            .index = found->index, .allowed = true, .repeated = true};
        const struct summary summary =
            summary_of_record(made->run.cluster, &found->event, &outcome, NULL, cli->region);

        cli_line(cli, NULL, "%s", summary.line);
    }
    cli_line(cli, "unchanged", "%s; nothing was recorded", made->run.unchanged);
    if (receipt != NULL && (cli->output->verbose || !submit->has_trust))
        cli_line(cli, "receipt", "%s, %s", receipt,
                 submit->has_trust ? "verified" : "not verified (no --trust)");
    return TALLY_OK;
}

/* ---- the table of signatures in the reference ------------------------------------------ */

enum { ROLES_SIZE = POLICY_NAMES_MAX * (LIMIT_NAME_SIZE + 2), TEXT_SIZE = ROLES_SIZE + 32 };

/* Commands that record one event but are not generated from the workflow table. */
static const struct {
    const char *name;
    enum event_type type;
} others[] = {
    {"register", EVENT_VERSION_REGISTERED},
    {"attest", EVENT_ATTESTATION_ATTACHED},
};

/* Add "a, b" for the roles in a set that are not in *done yet. */
static void put_roles(struct text *text, const struct policy *policy, uint64_t roles,
                      uint64_t *done)
{
    for (uint32_t i = 0; i < policy->roles_count; i++) {
        if (((roles & ~*done) >> i & 1) == 0) continue;
        text_put(text, "%s%s", *done == 0 ? "" : ", ", policy->roles[i]);
        *done |= UINT64_C(1) << i;
    }
}

/* Returns the permitted roles, for any tier or environment; "anybody" if no role is
 * required. */
static const char *who_may(const struct policy *policy, uint32_t event, char to[TEXT_SIZE])
{
    uint64_t done = 0;
    bool permitted = false;
    struct text text = text_begin(to, TEXT_SIZE);

    for (uint32_t i = 0; i < policy->rules_count; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        if (rule->effect != POLICY_EFFECT_PERMIT || !policy_names_event(&rule->match, event))
            continue;
        permitted = true;
        for (uint32_t k = 0; k < rule->clauses_count; k++)
            if (rule->clauses[k].type == POLICY_CLAUSE_ACTOR_ROLE)
                put_roles(&text, policy, rule->clauses[k].actor_roles, &done);
    }
    if (to[0] == '\0') return permitted ? "anybody" : "nobody";
    return to;
}

static bool counts_actor(const struct policy_approvals *approvals)
{
    return (approvals->meanings >> POLICY_MEANING_AUTHOR & 1) != 0;
}

/* Signatures on the event itself, the actor's included; or approvals that come before it. */
static const char *signatures(const struct policy *policy, uint32_t event, char to[TEXT_SIZE])
{
    const bool moves = event == policy_event_of(EVENT_STAGE_TRANSITIONED);
    const struct policy_approvals *most = NULL;
    struct text text = text_begin(to, TEXT_SIZE);
    uint64_t done = 0;

    for (uint32_t i = 0; i < policy->rules_count; i++) {
        const struct policy_rule *rule = &policy->rules[i];

        if (!policy_names_event(&rule->match, event)) continue;
        for (uint32_t k = 0; k < rule->clauses_count; k++) {
            const struct policy_clause *clause = &rule->clauses[k];

            if (clause->type != POLICY_CLAUSE_APPROVALS) continue;
            if (moves && !counts_actor(&clause->approvals)) return "1, after approvals";
            if (most == NULL || clause->approvals.count > most->count)
                most = &clause->approvals;
        }
    }
    if (most == NULL) return "1";
    text_put(&text, "%s%u: ", counts_actor(most) ? "" : "1, and ", most->count);
    put_roles(&text, policy, most->roles, &done);
    return to;
}

static void print_row(FILE *out, const struct policy *policy, const char *name,
                      enum event_type type)
{
    const struct event_type_info *info = event_type_info(type);
    const uint32_t event = policy_event_of(type);
    char who[TEXT_SIZE], needed[TEXT_SIZE];

    (void)fprintf(out, "| `%s` | `%s` | `%s` | %s |", name, info->name,
                  event_subject_form(info->subject),
                  info->by_role ? "author" : event_meaning_name(event_actor_meaning(type)));
    if (info->by_role) /* the policy does not apply */
        (void)fprintf(out, " %s | 1 |\n",
                      type == EVENT_DELEGATION_REVOKED ? "admin, or its giver"
                      : type == EVENT_APPROVAL_COMMENTED
                          ? "a person with any role, or the requester"
                          : "admin");
    else if (type == EVENT_ROOT_ROTATED) /* nor does it here */
        (void)fputs(" the root keys | thresholds of the old and the new keys |\n", out);
    else
        (void)fprintf(out, " %s | %s |\n", who_may(policy, event, who),
                      signatures(policy, event, needed));
}

const char *workflow_command_for(enum event_type type)
{
    for (size_t i = 0; i < COUNT(others); i++)
        if (others[i].type == type) return others[i].name;
    for (size_t n = 0; workflow_row(n) != NULL; n++)
        if (workflow_row(n)->type == type) return workflow_row(n)->name;
    return NULL;
}

void workflow_table(FILE *out, const struct policy *policy)
{
    (void)fputs("| command | event | subject | signed as | who may run it | signatures "
                "|\n|---|---|---|---|---|---|\n",
                out);
    for (size_t i = 0; i < COUNT(others); i++)
        print_row(out, policy, others[i].name, others[i].type);
    for (size_t n = 0; workflow_row(n) != NULL; n++)
        print_row(out, policy, workflow_row(n)->name, workflow_row(n)->type);
}

enum { ROWS_MAX = 96, RACES_MAX = 16, TEXTS_SIZE = 320 * 1024 };

static struct cli_command commands[ROWS_MAX];
static struct cli_option options[ROWS_MAX][CLI_OPTIONS_MAX];

/* Storage for the generated help texts, which are never freed. */
static char texts[TEXTS_SIZE];
static size_t texts_size;

__attribute__((format(printf, 1, 2))) static const char *keep_help_text(const char *format, ...)
{
    char *text = texts + texts_size;
    va_list arguments;

    va_start(arguments, format);
    const int size = vsnprintf(text, sizeof texts - texts_size, format, arguments);
    va_end(arguments);
    ASSERT(size >= 0 && (size_t)size < sizeof texts - texts_size);
    texts_size += (size_t)size + 1;
    return text;
}

/* ---- options of fields --------------------------------------------------------------- */

static const char *subject_argument(enum event_subject_kind kind)
{
    if (kind == SUBJECT_VERSION) return "MODEL/VERSION";
    if (kind == SUBJECT_RUN) return "MODEL/RUN";
    return kind == SUBJECT_ANY ? "SUBJECT" : "NAME";
}

/* Does it name a record by its number? */
static bool is_record(const struct event_field *field)
{
    return field->form == FORM_PART && field->part != &event_part_metric;
}

/* Returns the placeholder that follows "=" in the help. */
static const char *argument_of(const struct event_message *message,
                               const struct event_field *field)
{
    switch (field->form) {
    case FORM_HASH:
        if (event_field_is_list(message, field)) return "FILE[,FILE]";
        if (text_ends(field->name, "digest")) return "FILE";
        if (workflow_word_in("from_root to_root", field->name)) return "MODEL/VERSION";
        if (text_ends(field->name, "root")) return "DIR|ROOT";
        return text_ends(field->name, "key_id") ? "LINE|FILE.pub" : "HASH";
    case FORM_KEY:
        return event_field_is_list(message, field) ? "FILE.pub[,FILE.pub]" : "LINE|FILE.pub";
    case FORM_ENUM:
        return event_field_is_list(message, field) ? "WORD[,WORD]" : "WORD";
    case FORM_SEGMENT:
        return "NAME";
    case FORM_SUBJECT:
        return subject_argument(field->kind);
    case FORM_SCOPE:
        return "SUBJECT";
    case FORM_TIME:
        return "TIME";
    case FORM_NUMBER:
        if (field->duration) return "DURATION";
        return text_ends(field->name, "_ms") ? "TIME" : "N";
    case FORM_PART:
        return is_record(field) ? "N|TIME" : "NAME=VALUE[,...]";
    case FORM_TEXT:
    case FORM_BYTES:
    case FORM_FLAG:
        break;
    }
    return "TEXT";
}

/* Returns the help for a field's option. */
static const char *help_of_field(const struct event_message *message,
                                 const struct event_field *field)
{
    char words[WORKFLOW_WORDS_SIZE];

    if (field->form == FORM_ENUM)
        return keep_help_text("%s: %s", field->text, workflow_words(message, field, words));
    if (is_record(field))
        return keep_help_text("%s (a record index, or a time such as 2026-03-01T12:00Z or -2h)",
                              field->text);
    if (field->duration)
        return keep_help_text("%s (a duration such as 1d or 12h)", field->text);
    if (field->form == FORM_TIME || text_ends(field->name, "_ms"))
        return keep_help_text(
            "%s (a time such as 2026-03-01T12:00Z, or an offset from the current "
            "time such as 30d or -2h)",
            field->text);
    return field->text;
}

/* ---- one command line ---------------------------------------------------------------- */

static void print_event(struct output *output, const void *details)
{
    const struct event *event = details;

    out_detail(output, "event", "%s of %s by %s", event_type_name(event->type), event->subject,
               out_actor(event->actor));
}

static enum tally_err send_event(struct cli *cli, struct submit_workflow *made)
{
    struct submit *submit = &made->submit;
    struct workflow_run *run = &made->run;
    const char *type = event_type_name(run->row->type);
    enum tally_err err =
        run->row->type == EVENT_POLICY_PUBLISHED ? policy_publish_prepare(cli, run) : TALLY_OK;

    if (err == TALLY_OK) err = submit_draft(submit, run->event);
    if (err != TALLY_OK) return err;
    submit->print_details = print_event;
    submit->details = &submit->pending.event;
    submit->extra =
        cli_keep(cli, json_pack("{s:s, s:s}", "event", type, "subject", run->subject));
    submit->next = run->next;
    err = submit_send(submit);
    if (run->row->type == EVENT_PRINCIPAL_SUSPENDED &&
        (err == TALLY_OK || err == TALLY_E_QUORUM))
        offboard_tell_remaining(cli, submit->client, run->subject);
    if (run->row->type == EVENT_PRINCIPAL_REINSTATED &&
        (err == TALLY_OK || err == TALLY_E_QUORUM) && !cli_flag(cli, "json"))
        cli_line(
            cli, "access",
            "the principal's certificates, tokens, links and sessions are valid again, except "
            "those that are older than a suspension for a compromise");
    return err;
}

/* Replaces a data set's registration that another one has overtaken. The random pause separates
 * the jobs of a pipeline. */
static enum tally_err resend_data_set(struct cli *cli, struct submit_workflow *made,
                                      uint32_t races)
{
    enum { PAUSE_STEP_NS = 50 * 1000 * 1000 };
    const struct timespec pause = {
        .tv_nsec = (long)(secret_random_u64() % ((uint64_t)races * PAUSE_STEP_NS))};
    struct submit *submit = &made->submit;
    struct tally_diag diag = {""};
    enum tally_err err =
        submit->has_pending ? disk_remove(submit->pending_path, &diag) : TALLY_OK;

    submit->passed_over = submit->has_pending = submit->resumed = false;
    if (err != TALLY_OK) return output_fail(cli->output, err, &diag);
    (void)nanosleep(&pause, NULL);
    err = data_set_compare_again(&made->run);
    if (err == TALLY_OK) err = once_find(&made->run);
    if (err == TALLY_OK && made->run.repeated != NULL)
        return submit_workflow_unchanged(cli, made);
    if (races == RACES_MAX) {
        cli_note(cli,
                 "warning: other data sets overtook this one %d times, so an overlap with "
                 "one that is being registered now can be missed",
                 RACES_MAX);
        data_set_accept_races(&made->run);
        submit->may_race = false;
    }
    if (err == TALLY_OK && submit->signers_count == 0) /* signing has wiped their keys */
        err = signers_open(submit, EVENT_DATASET_REGISTERED, made->run.event);
    return err == TALLY_OK ? send_event(cli, made) : err;
}

static enum tally_err attempt(struct cli *cli, uint32_t skip, uint32_t yields,
                              struct submit_workflow *made)
{
    const struct workflow *row = workflow_row((size_t)(cli->command - commands));
    enum tally_err err = submit_workflow_open(cli, row, skip, yields, made);

    made->submit.may_race = skip < RACES_MAX;
    if (err == TALLY_OK && cli_flag(cli, "draft") && cli_flag(cli, "dry-run"))
        err = cli_invalid(
            cli, "--draft prints the event and --dry-run prints its decision; give only "
                 "one of them");
    if (err == TALLY_OK)
        err = signers_open(&made->submit, made->run.row->type, made->run.event);
    if (err == TALLY_OK && !made->submit.resumed && cli_any(cli, "draft", "dry-run"))
        data_set_accept_races(&made->run);
    if (err == TALLY_OK && cli_flag(cli, "draft") && made->run.staged != NULL)
        cli_note(cli, "a draft stores no documents; if you record it with 'tally append', add "
                      "its files with 'tally documents add'");
    if (err == TALLY_OK && cli_flag(cli, "draft"))
        err = out_json(cli->output, json_incref(made->run.event));
    else if (err == TALLY_OK && made->run.stop != NULL &&
             !cli_any(cli, "record-denial", "dry-run") && !cli->output->json)
        err = cli_failf(cli, TALLY_E_DENIED,
                        "the version is stopped: %s; the repeated promotion was not recorded",
                        made->run.stop);
    else if (err == TALLY_OK)
        err = made->run.unchanged[0] != '\0' ? submit_workflow_unchanged(cli, made)
                                             : send_event(cli, made);
    for (uint32_t races = 1; row->type == EVENT_DATASET_REGISTERED && made->submit.passed_over;
         races++)
        err = resend_data_set(cli, made, races);
    if (made->run.repeated != NULL) made->submit.index = made->run.repeated->index;
    submit_workflow_close(made);
    return err;
}

/* Sets *ret_index to the record that the command has made or found, or to 0. */
static enum tally_err attempt_until_done(struct cli *cli, uint64_t *ret_index)
{
    for (uint32_t skip = 0, yields = 0;;) {
        struct submit_workflow made;
        const enum tally_err err = attempt(cli, skip, yields, &made);

        *ret_index = made.submit.index;
        if (made.submit.yielded)
            yields++;
        else if (made.submit.passed_over)
            skip++;
        else
            return err;
    }
}

/* Records a release for each hash of --quarantine. One that waits for a signature does not hold
 * up the others. */
static enum tally_err release_each(struct cli *cli, struct tally_option *option)
{
    const char *of_one = cli_first_given(cli, "out", "draft", "json"), *rest = option->value;
    char hash[2 * OUT_HEX_SIZE];
    enum tally_err status = TALLY_OK;
    uint64_t index = 0;

    if (of_one != NULL) return cli_usage(cli, "--%s takes only one quarantine", of_one);
    while (text_part(&rest, hash, sizeof hash)) {
        option->value = region_strdup(cli->region, hash);
        const enum tally_err err = attempt_until_done(cli, &index);

        if (err == TALLY_OK) continue;
        if (err != TALLY_E_SIGNERS && err != (enum tally_err)OUTPUT_DONE) return err;
        status = err;
    }
    return status;
}

/* Does the event need an environment that nothing else implies? The parser leaves it to
 * run_workflow() to demand one. */
static bool names_environment(const struct workflow *row)
{
    return row->type == EVENT_APPROVAL_REQUESTED || row->type == EVENT_ENDPOINT_REGISTERED ||
           row->type == EVENT_BREAKGLASS_OPENED;
}

static bool needs_environment(const struct cli *cli, const struct workflow *row)
{
    const bool is_by_recipe = row->type == EVENT_STAGE_TRANSITIONED && cli_any(cli, "recipe");

    return !cli_any(cli, "environment", "list") && (names_environment(row) || is_by_recipe);
}

static enum tally_err run_workflow(struct cli *cli)
{
    const struct workflow *row = workflow_row((size_t)(cli->command - commands));
    uint64_t index = 0;

    TRY(known_expand(cli));
    if (row->type == EVENT_POLICY_PUBLISHED) TRY(policy_publish_take_name(cli));
    if (needs_environment(cli, row)) TRY(only_environment_take(cli, (enum tally_err)CLI_USAGE));
    if (cli_any(cli, "approval") && !cli_any(cli, "environment", "event"))
        TRY(only_environment_take(cli, TALLY_E_INVALID));
    if (cli_any(cli, "older-than")) return old_observations_run(cli);
    if (cli_any(cli, "list", "conversions") && cli_any(cli, "wait"))
        return cli_usage(cli, "--wait waits for one request, so omit it with a list");
    if (cli_any(cli, "list", "conversions")) return version_list_run(cli, row);
    if (cli_any(cli, "include", "confirm"))
        return cli_usage(cli, "--include and --confirm need --list=FILE or --conversions");
    if (cli_any(cli, "wait")) return request_wait_run(cli, attempt_until_done);
    for (size_t i = 0; i < cli->command->options_count; i++) {
        struct tally_option *option = &cli->options[i];

        if (text_same(option->name, "quarantine") && option->value != NULL &&
            strchr(option->value, ',') != NULL)
            return release_each(cli, option);
    }
    if (row->type == EVENT_DEPLOYMENT_ROLLED_BACK && cli_any(cli, "from", "to") &&
        !cli_any(cli, "draft", "dry-run"))
        cli_default(cli, "once", "");
    return attempt_until_done(cli, &index);
}

/* ---- commands ------------------------------------------------------------------------ */

static const struct cli_option common[] = {
    CLI_KEY,        SIGNERS_WITH,   WORKFLOW_COMMIT, WORKFLOW_DRAFT, CLI_DOCUMENTS,
    SUBMIT_RECEIPT, CLI_CLUSTER,    CLI_CA,          SUBMIT_TRUST,   SUBMIT_ACK,
    SUBMIT_DENIAL,  SUBMIT_DRY_RUN, CLI_TIMEOUT,     CLI_JSON,
};
/* clang-format off */
#define EXITS_UP_TO_DENIED                                                                     \
    {TALLY_E_INVALID, "a value is invalid, or the options conflict"},                          \
    {TALLY_E_NOT_FOUND, "a file, or a subject that the event refers to, does not exist"},      \
    SUBMIT_TIMED_OUT,                                                                          \
    {TALLY_E_CONFLICT, "the receipt's .pending file contains a different event, or a "         \
                       "rollback that may have been undone"},                                  \
    SUBMIT_NOT_COSIGNED,                                                                       \
    SUBMIT_DENIED
#define EXIT_UNKNOWN_KEY                                                                       \
    {TALLY_E_UNKNOWN_KEY, "the event was refused because a key is not enrolled"}
#define EXIT_UNSIGNED                                                                          \
    {TALLY_E_SIGNERS, "signatures are missing; the output names the signers' command"}
/* clang-format on */
static const struct cli_exit exits[] = {EXITS_UP_TO_DENIED, EXIT_UNKNOWN_KEY, EXIT_UNSIGNED};
static const struct cli_exit request_exits[] = {
    EXITS_UP_TO_DENIED,
    {TALLY_E_STALE, "with --once or --wait: the request or its approval was withdrawn; with "
                    "--wait: it has expired, or must be replaced"},
    EXIT_UNKNOWN_KEY,
    {TALLY_E_NOT_APPROVED, "with --once or --wait: the request was rejected"},
    {TALLY_E_BLOCKED, "with --once or --wait: the version is stopped; as in 'tally check', the "
                      "status can also be 21, 23, 27, 28 or 29"},
    EXIT_UNSIGNED,
};

/* Returns the options that can replace a required option, or NULL. */
static const char *const *alternatives(enum event_type type, const char *option)
{
    static const char *const test[] = {"report", NULL}, *const result[] = {"report", "metrics",
                                                                           NULL};
    static const char *const stop[] = {"stopped", "older-than", NULL};
    static const char *const file[] = {"file", NULL};

    if (type == EVENT_POLICY_PUBLISHED && text_same(option, "policy")) return file;
    if (type == EVENT_DEPLOYMENT_OBSERVED && workflow_word_in("root method", option))
        return stop;
    if (type != EVENT_EVALUATION_RECORDED) return NULL;
    if (workflow_word_in("suite tests", option)) return test;
    return strcmp(option, "result") == 0 ? result : NULL;
}

static struct cli_option option_of(const struct event_type_info *info, size_t n,
                                   const struct workflow_option *option)
{
    const struct event_message *message = event_payload(info->type);
    struct cli_option own = {
        .name = keep_help_text("%s", option->name),
        .type = option->flag      ? CLI_FLAG
                : option->max > 0 ? CLI_NUMBER
                                  : CLI_TEXT,
        .required = option->required,
        .min = option->min,
        .max = option->max,
        .argument = option->argument,
        .text = option->text,
        .unless = alternatives(info->type, option->name),
    };

    if (n == 0) {
        own.argument = subject_argument(info->subject);
        own.text = keep_help_text(
            "subject of the event: %s",
            info->subject == SUBJECT_ANY ? "any subject" : event_subject_form(info->subject));
    } else if (option->field != NULL) {
        own.argument = argument_of(message, option->field);
        own.text = help_of_field(message, option->field);
    }
    return own;
}

/* Lets --comment stand for the row's document. Returns the new number of options. */
static size_t offer_comment(const struct workflow *row, struct cli_option *to, size_t count)
{
    static const char *const comment[] = {NOTES_COMMENT, NOTES_COMMENT "-file", NULL};
    const struct event_field *field = notes_document(row);
    char name[WORKFLOW_OPTION_SIZE];

    if (field == NULL) return count;
    (void)workflow_option(field->name, name);
    if (notes_options(row->type) == NULL)
        to[count++] = (struct cli_option)OPTION_TEXT(NOTES_COMMENT, "TEXT", "");
    for (struct cli_option *option = to; option < to + count; option++) {
        if (text_same(option->name, NOTES_COMMENT))
            option->text =
                keep_help_text("a text for the document store; it can replace --%s", name);
        if (!text_same(option->name, name) || !option->required) continue;
        option->required = false;
        option->unless = comment;
        option->text = keep_help_text("%s; required without --comment", option->text);
    }
    return count;
}

/* Lists the row's own options, followed by the common ones. */
static size_t make_options(const struct workflow *row, struct cli_option to[CLI_OPTIONS_MAX])
{
    static const char *const list[] = {"list", NULL};
    struct workflow_option option;
    size_t count = 0;

    for (; workflow_option_at(row, count, &option); count++) {
        ASSERT(count + COUNT(common) < CLI_OPTIONS_MAX);
        to[count] = option_of(event_type_info(row->type), count, &option);
        if (!names_environment(row) || !text_same(option.name, "environment")) continue;
        to[count].required = false;
        to[count].text = keep_help_text("%s (default: the only one)", to[count].text);
    }
    count = offer_comment(row, to, count);
    const size_t listed = version_list_options(row->type, to + count);

    for (size_t i = 0; listed > 0 && i < count; i++) /* the list has the required values */
        if (to[i].required) to[i].unless = list;
    count += listed;
    if (row->type == EVENT_DEPLOYMENT_OBSERVED) to[count++] = old_observations_option;
    if (row->type == EVENT_APPROVAL_REQUESTED) to[count++] = request_wait_option;
    if (role_may(ROLE_ADMIN, (uint32_t)row->type))
        to[count++] = (struct cli_option)SIGNERS_AS_ROOT;
    if (once_is_offered(row->type)) to[count++] = (struct cli_option)WORKFLOW_ONCE;
    ASSERT(count + COUNT(common) <= CLI_OPTIONS_MAX);
    memcpy(to + count, common, sizeof common);
    return count + COUNT(common);
}

static void make_command(const struct workflow *row, struct cli_command *command,
                         struct cli_option *own)
{
    const struct event_type_info *info = event_type_info(row->type);
    const bool may_be_hosted = row->type == EVENT_BASE_MODEL_REGISTERED;
    const bool requests = row->type == EVENT_APPROVAL_REQUESTED;

    *command = (struct cli_command){
        .name = row->name,
        .arguments = info->artifact == NULL ? NULL
                     : may_be_hosted        ? "[DIR|ROOT]"
                                            : "DIR|ROOT",
        .is_stop = event_is_stop(&(struct event){.type = row->type}),
        .options = own,
        .options_count = make_options(row, own),
        .summary = row->summary,
        .description = keep_help_text(
            "Records the event %s: %s.%s%s%s\n\n"
            "The receipt and retries work as in 'tally append'.",
            info->name, info->text,
            info->artifact == NULL
                ? ""
                : " Identify the artifact by its directory (DIR) or by its manifest root "
                  "(ROOT), the 64 hexadecimal digits that 'tally adapter root' prints.",
            row->text == NULL ? "" : "\n\n", row->text == NULL ? "" : row->text),
        .examples = keep_help_text("tally %s %s", row->name, row->example),
        .exits = requests ? request_exits : exits,
        .exits_count = requests ? COUNT(request_exits) : COUNT(exits),
        .run = run_workflow,
    };
}

const struct cli_command *workflow_command(size_t n)
{
    const struct workflow *row = workflow_row(n);

    if (row == NULL) return NULL;
    ASSERT(n < ROWS_MAX);
    if (commands[n].name == NULL) make_command(row, &commands[n], options[n]);
    return &commands[n];
}
