/* `tally get` and `tally log`: print records and the state of a subject, as a node reports
 * them.
 *
 * Only `log --complete` verifies anything: it compares the records with the cosigned count
 * and hash of their subject. The other reads are linearizable if there is a quorum, and warn
 * otherwise. `log` fetches the next page on a second thread while it prints one, so it must
 * wait for that thread before it uses the client itself. */
#include <jansson.h>
#include <stdlib.h>
#include <string.h>
#include <tally/status.h>
#include <unistd.h>

#include "auditor/log/confirm.h"
#include "auditor/log/recoveries.h"
#include "auditor/report/moment.h"
#include "auditor/review/subject_state.h"
#include "auditor/status/answer.h"
#include "auditor/status/denial.h"
#include "auditor/status/service_reader.h"
#include "base/os/clock.h"
#include "base/pool.h"
#include "base/scoped.h"
#include "base/text/duration.h"
#include "base/text/text.h"
#include "client/workflow/workflow.h"
#include "command/options.h"
#include "command/subjects/known.h"
#include "formats/event/event_types.h"
#include "formats/event/event_values.h"
#include "formats/record/record.h"
#include "formats/record/record_json.h"
#include "governance/rule_table/rules.h"
#include "ledger/views/service_words.h"
#include "output/likeness.h"

/* ---- the connection -------------------------------------------------------------------- */

enum { RECORD_READER_ARENA_SIZE = 32 * 1024 * 1024 }; /* in bytes */

struct record_reader {
    struct cli *cli;
    struct tally_client *client;
    struct arena *arena; /* for one record */
    struct denial_names names;
    struct pool *pool;        /* NULL until a page is prefetched */
    struct pool_group asking; /* the prefetch, which has sole use of the client */
    /* Names the versions of deployment events, unless its `region` is NULL. */
    struct service_reader service;
    char actor[LIMIT_SUBJECT_SIZE + 1]; /* of --actor, as principal/<id>; or "" */
    const char *subject;                /* of --subject, in its full form; or NULL */
};

enum { TEXT_SIZE = 2048 };

/* Connects, and runs `read`, which reports its own errors. */
static enum tally_err with_reader(struct cli *cli, bool fresh,
                                  enum tally_err (*read)(struct record_reader *reader))
{
    struct record_reader reader = {.cli = cli};
    enum tally_err err = options_connect(cli, fresh);

    if (err == TALLY_OK &&
        (arena_open(RECORD_READER_ARENA_SIZE, &reader.arena) != TALLY_OK ||
         arena_open(RECORD_READER_ARENA_SIZE, &reader.names.arena) != TALLY_OK))
        err = cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    reader.names.client = reader.client = cli->cluster.client;
    if (err == TALLY_OK) err = read(&reader);
    pool_close(reader.pool);
    arena_close(reader.names.arena);
    arena_close(reader.arena);
    return err;
}

/* Makes the further reads linearizable if there is a quorum, and warns otherwise. */
static void confirm_reads(struct record_reader *reader)
{
    if (!cli_flag(reader->cli, "fresh")) confirm_or_warn(reader->cli->output, reader->client);
}

/* Waits for the prefetch. */
static void wait_for_prefetch(struct record_reader *reader)
{
    if (reader->pool != NULL) pool_wait(reader->pool, &reader->asking);
}

/* ---- printing a record --------------------------------------------------------------- */

/* Starts to name versions, or starts again after records were missed or lost. That needs
 * further reads, so it is done only in a list of endpoints' or deployments' records. */
static void restart_service(struct record_reader *reader)
{
    struct cli *cli = reader->cli;

    if ((reader->subject != NULL && text_is_below(reader->subject, "endpoint")) ||
        text_begins(cli_text_or(cli, "type", ""), "deployment."))
        reader->service =
            (struct service_reader){.cluster = cli->cluster, .region = cli->region};
}

/* Says what a deployment event did to each version. The list continues if that fails. */
static void print_service(struct record_reader *reader, const struct record *record,
                          const struct event *event)
{
    struct cli *cli = reader->cli;
    char sentence[SERVICE_TEXT_SIZE];
    struct service_change change;

    if (reader->service.region == NULL) return;
    if (!record->event.decision.allowed || !service_is_deployment(event->type)) return;
    const struct history_event item = {record->index, record->time_ms, *event};
    const bool may_skip = cli_flag(cli, "type") || cli_flag(cli, "actor");

    wait_for_prefetch(reader);
    if (service_reader_change(&reader->service, &item, may_skip, &change) == TALLY_OK) {
        cli_printf(cli, "; %s", service_change_text(&change, sentence));
    } else {
        cli_printf(cli, "; its versions could not be read");
        restart_service(reader);
    }
}

static void print_status(struct record_reader *reader, const struct event *event)
{
    const char *status = event_value_text(event->bytes, "status", reader->arena);

    if (status != NULL) cli_printf(reader->cli, "; status: %s", status);
}

/* Prints the record's index, time and content on one line. */
static enum tally_err print_line(struct record_reader *reader, struct bytes bytes)
{
    struct cli *cli = reader->cli;
    struct arena *arena = reader->arena;
    struct record *record = arena_zalloc(arena, 1, sizeof *record);
    struct event *event = arena_zalloc(arena, 1, sizeof *event);
    char decision[TEXT_SIZE];
    struct tally_diag diag = {""};

    if (record == NULL || event == NULL) return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    enum tally_err err = record_decode(bytes, arena, record, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    cli_printf(cli, "%-8llu %s ", (unsigned long long)record->index,
               OUT_TIME_MS(record->time_ms));
    if (record->kind != RECORD_EVENT) {
        cli_printf(cli, "%s\n", record_kind_name(record->kind));
        return TALLY_OK;
    }
    err = record_event(record, arena, event, &diag);
    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    if (record->event.decision.failed_rules_count > 0)
        wait_for_prefetch(reader); /* looking up rule names needs the client */
    cli_printf(cli, "%s %s by %s", event_type_name(event->type), event->subject,
               out_actor(event->actor));
    for (uint32_t i = 0; i < record->event.signers_count; i++) {
        const struct record_signer *signer = &record->event.signers[i];

        if (signer->assertion != NULL)
            cli_printf(cli, " [%s by passkey, %s]", event_meaning_name(signer->meaning),
                       webauthn_text(signer->assertion));
    }
    cli_printf(cli, ": %s", denial_recorded(&reader->names, record, decision, sizeof decision));
    print_service(reader, record, event);
    if (event->type == EVENT_BASE_MODEL_STATUS && record->event.decision.allowed)
        print_status(reader, event);
    if (event->type == EVENT_POLICY_PUBLISHED && record->event.decision.allowed)
        cli_printf(cli, "; see 'tally policy explain --version=%llu'",
                   (unsigned long long)event->policy_published.version);
    cli_printf(cli, "\n");
    return TALLY_OK;
}

/* `pretty` indents the JSON. */
static enum tally_err print_record(struct record_reader *reader, struct bytes record,
                                   bool pretty)
{
    struct tally_diag diag = {""};
    struct bytes json = {0};

    if (!cli_flag(reader->cli, "json")) return print_line(reader, record);
    const enum tally_err err =
        record_json_encode(record, pretty, rule_name, reader->arena, &json, &diag);
    if (err != TALLY_OK) return cli_fail(reader->cli, err, &diag);
    cli_printf(reader->cli, "%.*s\n", (int)json.size, (const char *)json.data);
    return TALLY_OK;
}

enum {
    PAGE = 500,                /* records per response; 500 times 64 KiB fits its size limit */
    FOLLOW_WAIT_MS = 5 * 1000, /* a recovery is noticed after at most one wait */
};

/* ---- get ----------------------------------------------------------------------------- */

static enum tally_err print_subject(struct record_reader *reader, const char *subject,
                                    const struct tally_subject_result *result)
{
    struct cli *cli = reader->cli;
    const struct records records = {.cluster = cluster_of(reader->client), .arena = cli->arena};
    const struct dossier_texts states = subject_states(records, subject, cli->region);

    if (cli_flag(cli, "json"))
        return out_json(cli->output, subject_states_json(subject, result, &states));
    cli_line(cli, "subject", "%s", subject);
    for (size_t i = 0; i < states.count; i++) cli_line(cli, "state", "%s", states.items[i]);
    cli_line(cli, "event", "%s registered it", OUT_HEX(result->registered));
    cli_line(cli, "head", "%s, record %llu", OUT_HEX(result->head),
             (unsigned long long)result->index);
    cli_line(cli, "events", "%llu", (unsigned long long)result->events);
    if (result->has_manifest_root) cli_line(cli, "root", "%s", OUT_HEX(result->manifest_root));
    return TALLY_OK;
}

static enum tally_err get_subject(struct record_reader *reader)
{
    struct cli *cli = reader->cli;
    const char *subject = cli_text(cli, "subject");
    const struct tally_subject_result *result = NULL;
    struct tally_diag diag = {""};

    confirm_reads(reader);
    TRY(known_find(cli, subject, false, &subject));
    enum tally_err err = cluster_calls->subject(reader->client, subject, &result, &diag);

    if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
    err = print_subject(reader, subject, result);
    cluster_calls->free_result(result);
    return err;
}

/* `hash` is NULL for the record of --index. */
static enum tally_err ask_record(struct record_reader *reader, const uint8_t *hash,
                                 const struct tally_get_result **ret_result,
                                 struct tally_diag *diag)
{
    return hash != NULL ? tally_client_get_event(reader->client, hash, ret_result, diag)
                        : tally_client_get(reader->client, cli_number(reader->cli, "index", 0),
                                           ret_result, diag);
}

static enum tally_err get_record(struct record_reader *reader)
{
    struct cli *cli = reader->cli;
    const char *event = cli_text(cli, "event");
    const struct tally_get_result *result = NULL;
    struct tally_diag diag = {""};
    uint8_t hash[TALLY_HASH_BYTES];

    if (event != NULL && !bytes_unhex(event, strlen(event), hash, sizeof hash))
        return cli_invalid(cli,
                           "--event=%s is not 64 lower-case hex digits; a node finds an event "
                           "only by its whole hash, which 'tally log --json' prints",
                           event);
    enum tally_err err = ask_record(reader, event == NULL ? NULL : hash, &result, &diag);
    if (err == TALLY_E_NOT_FOUND) { /* only a record's absence can be out of date */
        confirm_reads(reader);
        err = ask_record(reader, event == NULL ? NULL : hash, &result, &diag);
    }
    if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
    err = print_record(reader, bytes_of(result->record.data, result->record.size), true);
    tally_client_result_free(result);
    return err;
}

static enum tally_err run_get(struct cli *cli)
{
    const int asked =
        cli_flag(cli, "index") + cli_flag(cli, "event") + cli_flag(cli, "subject");

    if (asked != 1)
        return cli_invalid(cli, "give exactly one of --index, --event and --subject");
    return with_reader(cli, cli_flag(cli, "fresh"),
                       cli_flag(cli, "subject") ? get_subject : get_record);
}

static const struct cli_option get_options[] = {
    CLI_CLUSTER,
    OPTION_NUMBER("index", "N", 0, INT64_MAX, "read the record with this index"),
    OPTION_TEXT("event", "HASH", "read the record of the event with this hash"),
    OPTION_TEXT("subject", "S", "show this subject's state, registration and latest change"),
    CLI_FRESH,
    CLI_CLIENT,
};
static const struct cli_exit read_exits[] = {
    {TALLY_E_INVALID, "the options conflict"},
    {TALLY_E_NOT_FOUND, "the node that answered has no such record or subject"},
    {TALLY_E_TIMEOUT, "no node answered in time"},
};
static const struct cli_exit log_exits[] = {
    {TALLY_E_INVALID, "the options conflict, or a name is invalid or ambiguous; or, with "
                      "--complete, the subject is missing or invalid"},
    {TALLY_E_PROOF, "with --complete: a record is missing or was altered"},
    {TALLY_E_NOT_FOUND, "the subject or the actor is not registered, and has no record"},
    {TALLY_E_TIMEOUT, "no node answered in time"},
    {TALLY_E_STALE, "the node was replaced in a recovery; or, with --complete, its proof is "
                    "too old, or the trust file is out of "
                    "date or has expired"},
    {TALLY_E_LEVEL, "with --complete: the ledger's feature level is below 3"},
    {TALLY_E_LOST, "without --follow: a recovery has replaced the records before --from"},
};
const struct cli_command command_get = {
    .name = "get",
    CLI_OPTIONS(get_options),
    .summary = "show one record, or the current state of a subject",
    .description = "The output is an unverified response from a node. To verify a record, use "
                   "'tally prove' and 'tally verify'.",
    .examples = "tally get --index=12 --json\n"
                "tally get --subject=model/credit-scorer/version/7",
    CLI_EXITS(read_exits),
    .run = run_get,
};

/* ---- log ----------------------------------------------------------------------------- */

struct page {
    struct tally_client *client;
    struct tally_log_query query;
    struct tally_log_cursor cursor;
    uint64_t left;  /* records that may still be printed */
    bool has_actor; /* a node cannot select an actor, so some records are not printed */
    const struct tally_log_result *result;
    enum tally_err err;
    struct tally_diag diag;
};

static void ask_page(void *context)
{
    struct page *page = context;
    struct tally_log_query query = page->query;

    query.limit = page->left < PAGE && !page->has_actor ? (uint32_t)page->left : PAGE;
    page->err =
        tally_client_follow(page->client, &query, &page->cursor, &page->result, &page->diag);
}

static bool is_wanted(const struct page *page)
{
    return page->left > 0 && (page->query.to == 0 || page->cursor.next < page->query.to);
}

/* A record that cannot be decoded is selected, so that printing it reports the error. */
static bool is_selected(struct record_reader *reader, const struct tally_bytes *leaf)
{
    struct tally_diag diag = {""};
    struct record record;
    struct event event;

    if (reader->actor[0] == '\0') return true;
    arena_reset(reader->arena);
    if (record_decode(bytes_of(leaf->data, leaf->size), reader->arena, &record, &diag) !=
        TALLY_OK)
        return true;
    if (record.kind != RECORD_EVENT) return false;
    return record_event(&record, reader->arena, &event, &diag) != TALLY_OK ||
           strcmp(event.actor, reader->actor) == 0;
}

/* Returns how many of the page's records are printed, which is at most `left`. */
static uint64_t count_selected(struct record_reader *reader,
                               const struct tally_log_result *result, uint64_t left)
{
    uint64_t count = 0;

    for (size_t i = 0; i < result->records_count && count < left; i++)
        count += is_selected(reader, &result->records[i]);
    return count;
}

/* Prints the first `count` selected records. */
static enum tally_err print_page(struct record_reader *reader,
                                 const struct tally_log_result *result, uint64_t count)
{
    struct cli *cli = reader->cli;

    for (size_t i = 0; i < result->records_count && count > 0; i++) {
        const struct bytes record = bytes_of(result->records[i].data, result->records[i].size);

        if (!is_selected(reader, &result->records[i])) continue;
        count--;
        arena_reset(reader->arena);
        const enum tally_err err = print_record(reader, record, false);
        if (err != TALLY_OK) return err;
    }
    return fflush(cli->output->out) == 0 && ferror(cli->output->out) == 0
               ? TALLY_OK
               : cli_failf(cli, TALLY_E_IO, "cannot write the output");
}

/* Sets reader->subject and reader->actor. Only --follow may wait for a name to appear. */
static enum tally_err read_names(struct record_reader *reader)
{
    struct cli *cli = reader->cli;
    const bool follow = cli_flag(cli, "follow");
    const char *actor = NULL;

    if (cli_flag(cli, "subject"))
        TRY(known_find(cli, cli_text(cli, "subject"), follow, &reader->subject));
    if (!cli_flag(cli, "actor")) return TALLY_OK;
    TRY(workflow_subject(&cli->context, "actor", SUBJECT_PRINCIPAL, cli_text(cli, "actor"),
                         reader->actor));
    return known_find(cli, reader->actor, follow, &actor);
}

/* The value of --from or --to. */
struct bound {
    bool is_given, is_time;
    uint64_t value; /* an index, or milliseconds since 1970 */
};

/* No record lies in the future, so a duration without a sign means the past too. */
static enum tally_err parse_bound(struct cli *cli, const char *name, struct bound *ret_bound)
{
    const char *text = cli_text(cli, name);
    const uint64_t least = text_same(name, "to") ? 1 : 0;
    uint64_t duration_ms = 0;

    *ret_bound = (struct bound){.is_given = text != NULL};
    if (text == NULL) return TALLY_OK;
    if (text[strspn(text, "0123456789")] == '\0') {
        ret_bound->value = strtoull(text, NULL, 10);
        if (ret_bound->value >= least && ret_bound->value <= INT64_MAX) return TALLY_OK;
    } else {
        const char *time =
            duration_parse(text, &duration_ms) ? region_printf(cli->region, "-%s", text) : text;

        if (report_time_read("--", name, time, &ret_bound->is_time, &ret_bound->value, NULL) ==
            TALLY_OK)
            return TALLY_OK;
    }
    return cli_usage(
        cli,
        "invalid value --%s=%.64s; give an index from %llu on, a date such as 2026-03-01, a "
        "time such as 2026-03-01T12:00 (UTC), or an offset such as -30d",
        name, text, (unsigned long long)least);
}

/* Sets *index to the bound, if it is given. A time becomes the first record from then on. */
static enum tally_err find_bound(struct record_reader *reader, const char *name,
                                 uint64_t *index)
{
    struct cli *cli = reader->cli;
    struct tally_diag diag = {""};
    struct bound bound;

    TRY(parse_bound(cli, name, &bound));
    if (bound.is_given) *index = bound.value;
    if (!bound.is_time) return TALLY_OK;
    options_warn_of_minutes(cli, name);
    if (cli_flag(cli, "follow") && bound.value > clock_wall_ms())
        return cli_invalid(cli, "with --follow, --%s must not be in the future", name);
    const enum tally_err err =
        history_since(cli->cluster, bound.value, reader->arena, index, &diag);

    return err == TALLY_OK || err == TALLY_E_NOT_FOUND ? TALLY_OK
                                                       : cluster_fail(cli->output, err, &diag);
}

/* An index from before a recovery may now name another record, but a time cannot. */
static void note_recovery(struct cli *cli, uint64_t from, uint64_t first_recovery)
{
    const char *text = cli_text_or(cli, "from", "");

    if (first_recovery == 0 || from <= first_recovery ||
        text[strspn(text, "0123456789")] != '\0')
        return;
    cli_note(cli, "the ledger was recovered; if --from was stored before that, use --from=%llu",
             (unsigned long long)first_recovery);
}

/* The node reads the next page while one is printed, unless it may wait for new records. */
static enum tally_err print_pages(struct record_reader *reader, struct tally_log_query query,
                                  uint64_t *printed)
{
    struct cli *cli = reader->cli;
    const bool follow = cli_flag(cli, "follow");
    struct page next = {reader->client,
                        query,
                        {query.from, UINT64_MAX, 0},
                        .left = cli_number(cli, "limit", UINT64_MAX),
                        .has_actor = cli_flag(cli, "actor")};
    enum tally_err err = TALLY_OK;

    restart_service(reader);
    for (bool more = is_wanted(&next), asked = false, first = true; more && err == TALLY_OK;) {
        if (!asked) ask_page(&next);
        if (next.err == TALLY_OK && follow && query.to == 0 && next.result->records_count == 0)
            confirm_always(reader->client); /* a node that is cut off would appear idle */
        if (next.err == TALLY_E_TIMEOUT && follow)
            cli_note(cli, "newer records may exist; still waiting: %s", next.diag.text);
        if (next.err == TALLY_E_TIMEOUT && follow) continue; /* an election; nothing is lost */
        if (next.err == TALLY_E_LOST && follow) {
            cli_note(cli, "warning: %s", next.diag.text);
            next.query.from = next.cursor.next;
            restart_service(reader);
            continue;
        }
        if (next.err != TALLY_OK) return cluster_fail(cli->output, next.err, &next.diag);
        const struct tally_log_result *result = next.result;
        const uint64_t count = count_selected(reader, result, next.left);
        const bool end = result->next >= result->size || result->next <= next.query.from;

        if (first && next.query.from == query.from)
            note_recovery(cli, query.from, next.cursor.first_recovery);
        first = false;
        next.left -= count;
        *printed += count;
        next.query.from = result->next;
        more = is_wanted(&next) && (follow || !end);
        asked = more && !follow &&
                (reader->pool != NULL || pool_open(1, &reader->pool) == TALLY_OK);
        if (asked) pool_submit(reader->pool, &reader->asking, ask_page, &next);
        err = print_page(reader, result, count);
        wait_for_prefetch(reader);
        tally_client_result_free(result);
        if (err != TALLY_OK && asked && next.err == TALLY_OK)
            tally_client_result_free(next.result);
    }
    if (err == TALLY_OK && next.left == 0 && isatty(fileno(cli->output->out)) == 1)
        cli_note(cli, "--limit ended this list; later records may match too");
    return err;
}

static enum tally_err print_log(struct record_reader *reader)
{
    struct cli *cli = reader->cli;
    const char *type = cli_text(cli, "type");
    struct tally_log_query query = {
        .type = type == NULL ? 0 : (uint32_t)event_type_named(type)->type,
        .wait_ms = cli_flag(cli, "follow") ? FOLLOW_WAIT_MS : 0,
    };
    uint64_t printed = 0;

    confirm_reads(reader);
    TRY(read_names(reader));
    query.subject = reader->subject;
    TRY(find_bound(reader, "from", &query.from));
    TRY(find_bound(reader, "to", &query.to));
    /* In a query, a `to` of 0 means no end, but here it is a time before the genesis. */
    if (query.to != 0 || !cli_flag(cli, "to")) TRY(print_pages(reader, query, &printed));
    if (printed == 0 && !cli_flag(cli, "json")) cli_note(cli, "no record matches");
    return TALLY_OK;
}

/* ---- log --complete ------------------------------------------------------------------ */

/* Prints the page's records about exactly this subject, until `count` records are printed. */
static enum tally_err print_story_page(struct record_reader *reader,
                                       const struct tally_log_result *result,
                                       const char *subject, uint64_t count,
                                       struct tally_story *story)
{
    struct record *record = arena_zalloc(reader->arena, 1, sizeof *record);
    struct event *event = arena_zalloc(reader->arena, 1, sizeof *event);
    enum tally_err err = record == NULL || event == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;

    for (size_t i = 0; i < result->records_count && story->records < count; i++) {
        const struct bytes bytes = bytes_of(result->records[i].data, result->records[i].size);
        struct tally_diag diag = {""};

        if (err == TALLY_OK) err = record_decode(bytes, reader->arena, record, &diag);
        if (err == TALLY_OK) err = record_event(record, reader->arena, event, &diag);
        if (err != TALLY_OK) return cli_fail(reader->cli, err, &diag);
        /* Genesis registers principals, and is about them, too. */
        if (record->index > 0 && strcmp(event->subject, subject) != 0) continue;
        tally_story_add(story, bytes.data, bytes.size);
        err = print_record(reader, bytes, false);
        if (err != TALLY_OK) return err;
    }
    return TALLY_OK;
}

/* Fetches and verifies the cosigned count and hash of the subject's records. */
static enum tally_err find_story(struct record_reader *reader, const char *subject,
                                 struct tally_story *ret_story, uint64_t *ret_time_ms)
{
    struct cli *cli = reader->cli;
    const struct tally_subject_result *result = NULL;
    struct tally_diag diag = {""};
    struct bytes trust = {0};
    enum tally_err err = options_read_trust(cli, &trust);

    if (err != TALLY_OK) return err;
    err = tally_client_subject_proof(reader->client, subject, &result, &diag);
    if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
    err =
        answer_verify_story(cli->output, trust, result->proof, subject, ret_story, ret_time_ms);
    tally_client_result_free(result);
    return err;
}

static enum tally_err note_recoveries(struct record_reader *reader)
{
    struct tally_diag diag = {""};
    struct recoveries recoveries = {.region = reader->cli->region};
    const enum tally_err err =
        recoveries_ask(reader->cli->cluster, UINT64_MAX, &recoveries, &diag);
    char text[RECOVERIES_TEXT_SIZE];

    for (size_t i = 0; i < recoveries.count; i++)
        cli_note(reader->cli, "warning: the ledger was recovered %s",
                 recoveries_text(&recoveries.items[i], text));
    return err == TALLY_OK ? err : cluster_fail(reader->cli->output, err, &diag);
}

static enum tally_err print_complete(struct record_reader *reader)
{
    const char *subject = cli_text(reader->cli, "subject"), *fault = NULL;

    /* A whole subject may be unknown, because the proof then shows that it has no records. */
    if (event_subject_kind(subject, NULL) == SUBJECT_NONE)
        TRY(known_find(reader->cli, subject, false, &subject));
    /* An invalid subject has no records, so proving that would be misleading. */
    if (event_subject_kind(subject, &fault) == SUBJECT_NONE)
        return cli_invalid(reader->cli, "--subject=%s: %s", subject, fault);
    struct tally_log_query query = {.subject = subject, .limit = PAGE};
    struct tally_story all = {0}, told = {0};
    struct cli *cli = reader->cli;
    uint64_t time_ms = 0;
    enum tally_err err = find_story(reader, subject, &all, &time_ms);

    while (err == TALLY_OK && told.records < all.records) {
        const struct tally_log_result *result = NULL;
        struct tally_diag diag = {""};

        arena_reset(reader->arena);
        err = tally_client_log(reader->client, &query, &result, &diag);
        if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
        err = print_story_page(reader, result, subject, all.records, &told);
        const bool end = result->next >= result->size || result->next <= query.from;
        query.from = result->next;
        tally_client_result_free(result);
        if (end) break;
    }
    if (err != TALLY_OK) return err;
    if (memcmp(&told, &all, sizeof all) != 0)
        return cli_failf(cli, TALLY_E_PROOF,
                         "not complete: the ledger has %llu records about %s, and the %llu "
                         "that the node returned do not match them",
                         (unsigned long long)all.records, subject,
                         (unsigned long long)told.records);
    cli_note(cli, "complete: the ledger has %llu record%s about %s as of %s",
             (unsigned long long)all.records, all.records == 1 ? "" : "s", subject,
             OUT_TIME_MS(time_ms));
    return note_recoveries(reader);
}

static enum tally_err run_complete(struct cli *cli)
{
    const char *other = cli_first_given(cli, "from", "to", "type", "actor", "limit", "follow");

    if (!cli_flag(cli, "subject") || !cli_flag(cli, "trust"))
        return cli_invalid(cli, "--complete requires --subject and --trust");
    if (other != NULL) return cli_invalid(cli, "--complete cannot be used with --%s", other);
    /* A node other than the one that made the proof may not have all records yet. */
    return with_reader(cli, true, print_complete);
}

static enum tally_err refuse_type(struct cli *cli, const char *type)
{
    struct likeness likeness = {.typed = type};

    for (size_t i = 0; i < EVENT_TYPES_COUNT; i++)
        likeness_offer(&likeness, event_types[i]->name);
    if (likeness.nearest[0] != '\0')
        return cli_invalid(
            cli, "unknown event type '%s'; did you mean %s? 'tally events' lists the types",
            type, likeness.nearest);
    return cli_invalid(cli, "unknown event type '%s'; run 'tally events' to list the types",
                       type);
}

static enum tally_err run_log(struct cli *cli)
{
    const char *type = cli_text(cli, "type");
    struct bound bound;

    if (cli->arguments_count > 0 && cli_flag(cli, "subject"))
        return cli_usage(cli, "give the subject either as the argument or as --subject");
    if (cli->arguments_count > 0) cli_default(cli, "subject", cli->arguments[0]);
    if (type != NULL && event_type_named(type) == NULL) return refuse_type(cli, type);
    TRY(parse_bound(cli, "from", &bound));
    TRY(parse_bound(cli, "to", &bound));
    if (cli_flag(cli, "complete")) return run_complete(cli);
    return with_reader(cli, cli_flag(cli, "fresh"), print_log);
}

static const struct cli_option log_options[] = {
    CLI_CLUSTER,
    OPTION_TEXT("from", "N|TIME",
                "start at this index, or at a date, a time in UTC or an offset such as -30d"),
    OPTION_TEXT("to", "N|TIME", "stop before this index or time"),
    OPTION_TEXT("subject", "S",
                "list only events about this subject and the subjects below it"),
    OPTION_TEXT("type", "TYPE", "list only events of this type, such as version.registered"),
    OPTION_TEXT("actor", "NAME", "list only events whose actor is the principal with this id"),
    OPTION_NUMBER("limit", "N", 1, INT64_MAX, "list at most this many records"),
    OPTION_FLAG("follow", "keep listing new records until interrupted"),
    OPTION_FLAG("complete",
                "list all records about exactly this subject, and verify that none is missing"),
    CLI_TRUST("with --complete: trust file of the ledger"),
    CLI_FRESH,
    CLI_CA,
    CLI_TIMEOUT,
    OPTION_FLAG("json", "print JSON, one record per line"),
};
const struct cli_command command_log = {
    .name = "log",
    .arguments = "[SUBJECT]",
    CLI_OPTIONS(log_options),
    .summary = "list records in order",
    .description =
        "Denied events are listed too. The output is an unverified response from a node; to "
        "verify a record, use 'tally prove' and 'tally verify'. With --complete, which "
        "requires feature level 3, exit status 0 proves that no record is missing or "
        "altered.\n\n"
        "SUBJECT is the same as --subject: MODEL/VERSION, a subject such as base/llama, its "
        "first segments, or a name that only one subject has. An unknown subject or actor is "
        "an error, except that --follow waits for it.\n\n"
        "If --subject is an endpoint or --type is a deployment event, each line also says what "
        "happened to which version. --complete and --json omit that.\n\n"
        "--actor omits the events that the principal only cosigned. A node has no index of "
        "actors, so the command reads every record that the other options select.",
    .examples = "tally log credit-scorer/7 --from=-30d\n"
                "tally log --subject=model/credit-scorer --follow\n"
                "tally log --actor=alice --type=approval.granted\n"
                "tally log --subject=model/credit-scorer/version/7 --complete",
    CLI_EXITS(log_exits),
    .run = run_log,
};
