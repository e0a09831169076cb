#include "command/everyday/pending_signatures.h"

#include <jansson.h>
#include <string.h>

#include "auditor/report/rows/event_details.h"
#include "base/count.h"
#include "base/os/setting.h"
#include "base/text/text.h"
#include "command/options.h"
#include "command/shell_word.h"
#include "crypto/hash.h"
#include "pending/waiting.h"
#include "program/allocated.h"
#include "submit/signing/signed_summary.h"

struct listing {
    struct cli *cli;
    const struct review_query *query;
    struct waiting_source source;
    json_t *result;
};

/* ---- the command that signs ---- */

/* A command without --key uses $TALLY_KEY, which the signing command does too. */
static bool lacks_key(const struct cli *cli, const struct pending *pending)
{
    struct event_signer missing[LIMIT_EVENT_SIGNERS];
    const uint32_t count = pending_missing(pending, missing);
    struct tally_hash own;

    if (cli->key.signer.public_key == NULL) return setting("TALLY_KEY") == NULL;
    pubkey_id(pubkey_unwrap(cli->key.signer.public_key), &own);
    for (uint32_t i = 0; i < count; i++)
        if (hash_equal(&missing[i].key_id, &own)) return false;
    return true;
}

/* `option` is empty, or begins with a space. */
static const char *sign_command(struct cli *cli, const char *hash, const char *option,
                                bool needs_key)
{
    const char *command = region_printf(cli->region, "tally sign %s%s", hash, option);

    if (needs_key)
        command = region_printf(cli->region, "%s --key=FILE", command);
    else if (cli_flag(cli, "key"))
        command = region_printf(cli->region, "%s --key=%s", command,
                                shell_word(cli->region, cli_text(cli, "key")));
    return options_repeat_connection(cli, command);
}

const char *pending_signatures_command(struct cli *cli, const char *hash)
{
    return sign_command(cli, hash, "", false);
}

/* Returns the command with which the person takes an event off the server. */
static const char *drop_command(const struct listing *listing, const char *hash,
                                const char *actor)
{
    struct cli *cli = listing->cli;

    return sign_command(cli, hash,
                        text_same(actor, listing->query->person) ? " --withdraw" : " --decline",
                        cli->key.signer.public_key == NULL);
}

/* ---- reading ---- */

static bool lists(const json_t *principals, const char *person)
{
    JSON_EACH (principals, principal)
        if (text_same(json_string_value(principal), person)) return true;
    return false;
}

static bool is_wanted(const struct review_query *query, const char *subject,
                      const json_t *principals)
{
    if (query->version != NULL) return strcmp(subject, query->version) == 0;
    return query->all || query->person[0] == '\0' || lists(principals, query->person);
}

/* `listed` is the server's item. A comment that does not fit the event is looked for in the
 * store, like any other document. */
static json_t *summary_of(const struct listing *listing, const struct batch_file *file,
                          const json_t *listed)
{
    struct cli *cli = listing->cli;
    struct document comment = {};

    (void)!waiting_comment(listed, file->events, region_arena(cli->region), &comment, NULL);
    const struct signed_sources sources = {
        .client = listing->source.client,
        .trust_file = cli_has(cli, "trust") ? cli_text(cli, "trust") : setting("TALLY_TRUST"),
        .with_requests = true,
        .store = {.credentials = listing->source.credentials,
                  .location = listing->source.documents,
                  .comment = &comment,
                  .is_skipped = !listing->query->with_documents,
                  .whole_comment = cli->output->verbose},
        .verbose = cli->output->verbose};
    json_t *summary = signed_summary(signed_events_of(file), &sources, cli->region);

    document_free(&comment);
    return summary;
}

static void add_event(struct listing *listing, const struct waiting_event *waiting,
                      const json_t *listed)
{
    const struct batch_file *file = &waiting->file;
    const struct event *first = &file->events[0];
    const struct review_query *query = listing->query;
    const char *hash = region_strdup(listing->cli->region, OUT_HEX(first->hash.bytes));
    const bool is_due = is_wanted(query, first->subject, waiting->waiting_for);

    if (!is_due && !is_wanted(query, first->subject, waiting->signed_by)) return;
    json_t *item = allocated(json_pack(
        "{s:o, s:s, s:s, s:s, s:O, s:O, s:o, s:o, s:s}", "event_hash",
        out_json_hash(first->hash.bytes), "type", event_type_name(first->type), "subject",
        first->subject, "actor", first->actor, "signed_by", waiting->signed_by, "waiting_for",
        waiting->waiting_for, "expires", out_json_time(waiting->expires_ms), "details",
        event_details_of(first), "command",
        sign_command(listing->cli, hash, "", lacks_key(listing->cli, &file->signing))));

    out_put(item, "summary", summary_of(listing, file, listed));
    if (lists(waiting->signed_by, query->person) || lists(waiting->waiting_for, query->person))
        out_set_text(item, "drop_command", drop_command(listing, hash, first->actor));
    for (const struct event *event = first; file->count > 1 && event < first + file->count;
         event++)
        out_append(item, "events",
                   allocated(json_pack("{s:s, s:s, s:o}", "type", event_type_name(event->type),
                                       "subject", event->subject, "details",
                                       event_details_of(event))));
    out_append(listing->result, is_due ? "items" : "signed", item);
}

static void add_out_of_scope(struct listing *listing, const json_t *item)
{
    const char *subject = out_text_in(item, "subject");

    if (!is_wanted(listing->query, subject, json_object_get(item, "waiting_for")) &&
        !is_wanted(listing->query, subject, json_object_get(item, "signed_by")))
        return;
    out_append(listing->result, "out_of_scope",
               json_pack("{s:s, s:s, s:s}", "type", out_text_in(item, "type"), "subject",
                         subject, "actor", out_text_in(item, "actor")));
}

/* Those who had signed must learn that the event has no effect, unless it was withdrawn. */
static void add_dropped(struct listing *listing, const json_t *notice)
{
    static const char *const members[] = {"event_hash", "type",   "subject", "actor",  "cause",
                                          "by",         "reason", "denial",  "dropped"};
    const struct review_query *query = listing->query;
    const char *actor = out_text_in(notice, "actor");
    const bool is_own = actor[0] != '\0' && strcmp(actor, query->person) == 0;
    struct tally_hash hash;

    if (!out_hash_in(notice, "event_hash", &hash) ||
        !is_wanted(query, out_text_in(notice, "subject"), json_object_get(notice, "signed_by")))
        return;
    if (out_is(notice, "cause", DROP_WITHDRAWN) && !query->all) return;
    json_t *item = allocated(json_object());

    for (size_t i = 0; i < COUNT(members); i++)
        out_set_text(item, members[i], out_text_or_null(notice, members[i]));
    if (is_own && !out_is(notice, "cause", DROP_WITHDRAWN))
        out_set_text(item, "drop_command", drop_command(listing, OUT_HEX(hash.bytes), actor));
    out_append(listing->result, "dropped", item);
}

/* One bad item must not hide the others, so only a failure of the nodes ends the list. The
 * result is the last error, whose cause is in `diag`. */
static enum tally_err add_items(struct listing *listing, const json_t *list,
                                struct tally_diag *diag)
{
    enum tally_err result = TALLY_OK;

    JSON_EACH (json_object_get(list, "out_of_scope"), item) add_out_of_scope(listing, item);
    JSON_EACH (json_object_get(list, "dropped"), notice) add_dropped(listing, notice);
    JSON_EACH (json_object_get(list, "items"), item) {
        struct tally_diag why = {""};
        struct waiting_event waiting;
        const enum tally_err err =
            waiting_verify(&listing->source, item, listing->cli->region, &waiting, &why);

        if (err == TALLY_OK) add_event(listing, &waiting, item);
        waiting_event_free(&waiting);
        if (err == TALLY_OK || err == TALLY_E_CONFLICT || err == TALLY_E_DENIED ||
            err == TALLY_E_STALE)
            continue;
        tally_diag_set(diag, "an event that the server lists cannot be verified: %s", why.text);
        result = err;
        if (err == TALLY_E_TIMEOUT) break;
    }
    return result;
}

/* A server shows the holder of a key only the events that name its owner. */
static bool is_complete(const struct review_query *query, const json_t *list,
                        struct tally_diag *diag)
{
    const char *only_for = out_text_or_null(list, "only_for");

    if (only_for == NULL ||
        (query->version == NULL && !query->all && strcmp(only_for, query->person) == 0))
        return true;
    tally_diag_set(
        diag,
        "the server shows a key only the events that name its owner, %.100s; a token "
        "gets the others too",
        only_for);
    return false;
}

json_t *pending_signatures_read(struct cli *cli, const struct review_query *query,
                                const char **ret_note, bool *ret_partial)
{
    struct listing listing = {
        .cli = cli,
        .query = query,
        .source = {.credentials = cli->context.documents,
                   .documents = query->documents,
                   .client = cli->cluster.client},
        .result = cli_keep(cli, allocated(json_pack("{s:[], s:[], s:[], s:[]}", "items",
                                                    "signed", "out_of_scope", "dropped")))};
    struct tally_diag diag = {""};
    json_t *list = NULL;
    enum tally_err err = cluster_ledger_id(cli->cluster, &listing.source.ledger_id, &diag);

    if (err == TALLY_OK) err = waiting_list(&listing.source, &list, &diag);
    if (err == TALLY_OK) err = add_items(&listing, list, &diag);
    const bool covered = err == TALLY_OK && is_complete(query, list, &diag);
    const bool failed = err != TALLY_OK && err != TALLY_E_NOT_FOUND;

    (void)cli_keep(cli, list);
    out_put(listing.result, "covered", json_boolean(covered));
    *ret_note = NULL;
    *ret_partial = !covered && err != TALLY_E_NOT_FOUND;
    if (covered) return listing.result;
    out_set_text(listing.result, "why", diag.text);
    /* The review of one version does not claim to list everything that is due. */
    if (failed || query->version == NULL)
        *ret_note =
            region_printf(cli->region, "events that wait for a signature are not %scovered: %s",
                          list == NULL ? "" : "all ", diag.text);
    return listing.result;
}

/* ---- printing ---- */

static void print_item(struct output *output, const json_t *item, bool is_due)
{
    const char *drop = out_text_or_null(item, "drop_command");

    signed_summary_print(output, "signature", json_object_get(item, "summary"));
    JSON_EACH (json_object_get(item, "waiting_for"), principal)
        out_line(output, "  needs", "the signature of %s by %s, and is not in force until then",
                 text_last_segment(json_string_value(principal)), out_text_in(item, "expires"));
    if (is_due) {
        out_detail(output, "  read", "%s --dry-run", out_text_in(item, "command"));
        out_line(output, "  sign", "%s", out_text_in(item, "command"));
    }
    if (drop != NULL && (!is_due || output->verbose)) out_line(output, "  drop", "%s", drop);
}

static void print_dropped(struct output *output, const json_t *item)
{
    const char *denial = out_text_or_null(item, "denial");
    const char *drop = out_text_or_null(item, "drop_command");

    out_line(output, "dropped", "%s of %s, signed by %s, has not taken effect",
             out_text_in(item, "type"), out_text_in(item, "subject"),
             out_actor(out_text_in(item, "actor")));
    out_line(output, "  why", "the server dropped it at %s, because %s",
             out_text_in(item, "dropped"), out_text_in(item, "reason"));
    if (denial != NULL) out_line(output, "  denial", "%s", denial);
    if (drop != NULL)
        out_line(output, "  next", "start again, or remove this notice with: %s", drop);
}

bool pending_signatures_print(struct output *output, const json_t *result)
{
    const json_t *items = json_object_get(result, "items");
    const json_t *hidden = json_object_get(result, "out_of_scope");
    const json_t *own = json_object_get(result, "signed");
    const json_t *dropped = json_object_get(result, "dropped");

    JSON_EACH (items, item) print_item(output, item, true);
    JSON_EACH (own, item) print_item(output, item, false);
    JSON_EACH (dropped, item) print_dropped(output, item);
    JSON_EACH (hidden, item) {
        out_line(output, "signature", "unverified: %s of %s by %s", out_text_in(item, "type"),
                 out_text_in(item, "subject"), out_text_in(item, "actor"));
        out_line(output, "  next",
                 "the event is outside your scope; ask its actor for the .pending file");
    }
    return json_array_size(items) + json_array_size(own) + json_array_size(dropped) +
               json_array_size(hidden) >
           0;
}
