/* Completes the events about records and their documents: erasures and exports.
 *
 * An erasure cannot be undone, and its record tells a person that their data is gone. The event
 * and the documents are therefore filled in only if there is no other choice. */
#include <jansson.h>
#include <string.h>

#include "base/count.h"
#include "base/scoped.h"
#include "base/text/out_values.h"
#include "client/command_context.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/workflow_documents.h"
#include "crypto/hash.h"
#include "formats/event/erasure_index.h"
#include "formats/event/feature.h"
#include "formats/note/export_checkpoint.h"

/* ---- what requests and executions share -------------------------------------------------- */

/* Reads the requests and executions of the subject, and of the subjects below it. */
static enum tally_err read_erasures(struct workflow_run *run, struct history *history,
                                    struct erasure_index *erasures)
{
    const struct history_search search = {
        run->subject, .types = SEARCH_TYPES(EVENT_ERASURE_REQUESTED, EVENT_ERASURE_EXECUTED)};

    TRY(find_more(run, &search, SEARCH_ALL, history, nullptr));
    for (uint32_t i = 0; i < history->count; i++)
        if (erasure_index_add(erasures, history->events[i].index, &history->events[i].event) !=
            TALLY_OK)
            return context_fail(run->context, TALLY_E_NO_MEMORY, nullptr);
    return TALLY_OK;
}

/* Returns the SHA-256 of a salted document's content, or else the hash itself. */
static struct tally_hash content_digest(struct workflow_run *run, struct tally_hash hash)
{
    struct documents store;
    struct document document;

    if (workflow_store(run, &store, nullptr) != TALLY_OK ||
        documents_get(&store, &(struct document_id){hash, true}, &document, nullptr) !=
            TALLY_OK)
        return hash;
    hash_sha256(document.data, (size_t)document.size, &hash);
    document_free(&document);
    return hash;
}

/* A file that is both attached and committed has two hashes, and either means the file. */
struct listed {
    struct tally_hash hashes[LIMIT_REPEATED], digests[LIMIT_REPEATED];
    uint32_t count;
};

static void read_listed(struct workflow_run *run, struct listed *listed)
{
    JSON_EACH (json_object_get(run->payload, "commitments"), item) {
        struct tally_hash hash;

        if (listed->count == LIMIT_REPEATED ||
            !bytes_unhex(json_string_value(item), json_string_length(item), hash.bytes,
                         sizeof hash.bytes))
            continue;
        listed->hashes[listed->count] = hash;
        listed->digests[listed->count++] = content_digest(run, hash);
    }
}

static bool is_listed(const struct listed *listed, const struct tally_hash *hash)
{
    return hash_among(hash, listed->hashes, listed->count) ||
           hash_among(hash, listed->digests, listed->count);
}

static bool has_listed(const struct listed *listed, const struct tally_hash *hashes,
                       uint32_t count)
{
    for (uint32_t i = 0; i < listed->count; i++)
        if (!hash_among(&listed->hashes[i], hashes, count) &&
            !hash_among(&listed->digests[i], hashes, count))
            return false;
    return true;
}

/* ---- requests ---------------------------------------------------------------------------- */

struct targets {
    struct workflow_run *run;
    bool with_plain; /* the ledger can erase a document that is named by its SHA-256 */
    struct erasure_index erasures;
    struct listed listed;
    struct arena *scratch;
    uint32_t count;
    char below[LIMIT_SUBJECT_SIZE + 1]; /* a subject below the run's that has a candidate */
};

/* The documents of an event that can still be erased. An event has few besides commitments. */
struct remaining {
    const struct event_document *items[2 * LIMIT_REPEATED];
    struct tally_hash hashes[2 * LIMIT_REPEATED];
    uint32_t count;
};

static enum tally_err find_remaining(const struct targets *targets, const struct event *event,
                                     struct remaining *ret_remaining)
{
    struct event_documents named;

    ret_remaining->count = 0;
    arena_reset(targets->scratch);
    TRY(event_documents(event, targets->scratch, &named));
    for (uint32_t i = 0; i < named.count && i < COUNT(ret_remaining->items); i++) {
        const struct document_id *id = &named.items[i].id;

        if ((!id->salted && !targets->with_plain) ||
            erasure_index_find(&targets->erasures, &event->hash, &id->hash, nullptr))
            continue;
        ret_remaining->items[ret_remaining->count] = &named.items[i];
        ret_remaining->hashes[ret_remaining->count++] = id->hash;
    }
    return TALLY_OK;
}

/* Any event can have documents, so all are searched, but only a few are kept. */
static bool keeps_target(void *context, const struct history_event *item)
{
    struct targets *targets = context;
    struct remaining remaining;

    if (find_remaining(targets, &item->event, &remaining) == TALLY_OK &&
        (remaining.count == 0 ||
         !has_listed(&targets->listed, remaining.hashes, remaining.count)))
        return false;
    if (strcmp(item->event.subject, targets->run->subject) != 0) {
        (void)snprintf(targets->below, sizeof targets->below, "%s", item->event.subject);
        return false;
    }
    return targets->count++ < FIND_CHOICES_MAX ||
           event_type_info(item->event.type)->artifact != nullptr;
}

static enum tally_err find_target(struct targets *targets, const struct event **ret_event)
{
    struct workflow_run *run = targets->run;
    const struct history_search search = {
        .subject = run->subject, .accept = keeps_target, .context = targets};
    struct find_choice choice = {};
    struct history history = {};

    if (workflow_has(run, "target"))
        TRY(find_named(run, out_text_in(run->payload, "target"), &history));
    else
        TRY(find_more(run, &search, SEARCH_ALL, &history, nullptr));
    for (uint32_t i = 0; i < history.count; i++)
        if (strcmp(history.events[i].event.subject, run->subject) == 0)
            find_add(&choice, &history.events[i]);
    choice.incomplete = targets->count > FIND_CHOICES_MAX;
    if (targets->below[0] != '\0' && choice.count == 1 && targets->listed.count == 0)
        return context_failf(
            run->context, TALLY_E_INVALID,
            "a request about %s does not cover the subjects below it, such as %s, which have "
            "documents too; give such a subject, or --target=%s for its own %s event",
            run->subject, targets->below, OUT_HEX(choice.items[0]->event.hash.bytes),
            event_type_name(choice.items[0]->event.type));
    if (targets->below[0] != '\0' && choice.count != 1)
        context_note(run->context,
                     "%s has matching documents, which need a request of their own",
                     targets->below);
    if (choice.count == 0 && targets->listed.count > 0 && targets->with_plain)
        return context_failf(
            run->context, TALLY_E_NOT_FOUND,
            "no matching event has commitments to these documents that remain to be erased; a "
            "version's prompts and other text files are one document, so omit "
            "--commitments to see which events have documents");
    TRY(find_choose(run, &choice, "target",
                    targets->with_plain
                        ? "no matching event has commitments (which --commit records) or other "
                          "documents that remain to be erased"
                        : "no matching event has commitments (which --commit records), so "
                          "there is nothing to erase; other documents can be erased from "
                          "feature level 4 on, after 'tally cluster upgrade'"));
    *ret_event = &choice.items[0]->event;
    return TALLY_OK;
}

static enum tally_err ask_for_documents(struct workflow_run *run,
                                        const struct remaining *remaining)
{
    for (uint32_t i = 0; i < remaining->count; i++)
        context_note(run->context, "--commitments=%s: the event's %s",
                     OUT_HEX(remaining->hashes[i].bytes), remaining->items[i]->role);
    return context_failf(run->context, TALLY_E_INVALID,
                         "the event has documents of different kinds; select those to erase "
                         "with --commitments, and separate several by commas");
}

/* Selects the listed documents with their copies, or else all. An event with a report and a
 * comment needs a list, because the report is evidence that may have to stay. */
static enum tally_err set_documents(struct targets *targets, const struct event *event)
{
    struct workflow_run *run = targets->run;
    const struct listed *listed = &targets->listed;
    struct tally_hash digests[2 * LIMIT_REPEATED];
    struct remaining remaining;
    uint32_t salted = 0;

    if (find_remaining(targets, event, &remaining) != TALLY_OK)
        return context_fail(run->context, TALLY_E_NO_MEMORY, nullptr);
    if (!has_listed(listed, remaining.hashes, remaining.count))
        return TALLY_OK; /* the ledger explains its denial */
    if (remaining.count == 0)
        return context_failf(run->context, TALLY_E_NOT_FOUND,
                             "the event of --target has no document that can be erased");
    for (uint32_t i = 0; i < remaining.count; i++) salted += remaining.items[i]->id.salted;
    const bool has_both = salted > 0 && salted < remaining.count;

    for (uint32_t i = 0; i < remaining.count; i++)
        digests[i] = has_both && remaining.items[i]->id.salted
                         ? content_digest(run, remaining.hashes[i])
                         : (struct tally_hash){};
    if (has_both) TRY(workflow_store_failure(run));
    (void)json_object_del(run->payload, "commitments");
    for (uint32_t i = 0; i < remaining.count; i++) {
        const struct tally_hash *hash = &remaining.hashes[i];

        if (listed->count == 0 && has_both && !remaining.items[i]->id.salted &&
            !hash_among(hash, digests, remaining.count))
            return ask_for_documents(run, &remaining);
        if (listed->count == 0 || is_listed(listed, hash) || is_listed(listed, &digests[i]))
            TRY(find_add_hash(run, "commitments", hash->bytes));
    }
    return TALLY_OK;
}

static enum tally_err complete_request(struct targets *targets)
{
    struct workflow_run *run = targets->run;
    const struct event *target = nullptr;
    uint32_t level = 0;

    TRY(find_level(run, &level));
    targets->with_plain = level_has(level, FEATURE_PLAIN_COMMITMENTS_ERASED);
    read_listed(run, &targets->listed);
    TRY(read_erasures(run, &(struct history){}, &targets->erasures));
    TRY(find_target(targets, &target));
    TRY(workflow_set_hash(run, "target", target->hash.bytes));
    return set_documents(targets, target);
}

enum tally_err find_committed(struct workflow_run *run)
{
    struct targets targets = {.run = run};

    if (arena_open(0, &targets.scratch) != TALLY_OK)
        return context_fail(run->context, TALLY_E_NO_MEMORY, nullptr);
    const enum tally_err err = complete_request(&targets);

    erasure_index_free(&targets.erasures);
    arena_close(targets.scratch);
    return err;
}

/* ---- executions -------------------------------------------------------------------------- */

/* As for its deadline, a request is open while one of its documents remains, whichever request
 * the others were erased for. */
static uint32_t list_open(const struct erasure_index *erasures,
                          const struct event_erasure *request,
                          struct tally_hash ret_hashes[LIMIT_REPEATED])
{
    uint32_t count = 0;

    for (uint32_t i = 0; i < request->commitments_count && i < LIMIT_REPEATED; i++)
        if (!erasure_index_find(erasures, &request->event, &request->commitments[i], nullptr))
            ret_hashes[count++] = request->commitments[i];
    return count;
}

static enum tally_err complete_execution(struct workflow_run *run,
                                         struct erasure_index *erasures)
{
    struct tally_hash open[LIMIT_REPEATED];
    struct find_choice choice = {};
    struct history history = {};
    struct listed listed = {};

    read_listed(run, &listed);
    TRY(read_erasures(run, &history, erasures));
    for (uint32_t i = 0; i < history.count; i++) {
        const struct event *event = &history.events[i].event;

        if (event->type != EVENT_ERASURE_REQUESTED ||
            strcmp(event->subject, run->subject) != 0 ||
            !workflow_allows(run, "request", event->hash.bytes))
            continue;
        const uint32_t count = list_open(erasures, &event->erasure, open);

        if (count > 0 && has_listed(&listed, open, count))
            find_add(&choice, &history.events[i]);
    }
    TRY(find_choose(run, &choice, "request",
                    listed.count > 0 || workflow_has(run, "request")
                        ? "no open erasure.requested event matches the options"
                        : "there is no open erasure.requested event"));
    const struct event *request = &choice.items[0]->event;
    const uint32_t count = list_open(erasures, &request->erasure, open);

    (void)json_object_del(run->payload, "commitments");
    for (uint32_t i = 0; i < count; i++)
        if (listed.count == 0 || is_listed(&listed, &open[i]))
            TRY(find_add_hash(run, "commitments", open[i].bytes));
        else
            context_note(run->context, "the request stays open for document %s",
                         OUT_HEX(open[i].bytes));
    return workflow_set_hash(run, "request", request->hash.bytes);
}

enum tally_err find_requested(struct workflow_run *run)
{
    struct erasure_index erasures = {};
    const enum tally_err err = complete_execution(run, &erasures);

    erasure_index_free(&erasures);
    return err;
}

/* ---- exports ----------------------------------------------------------------------------- */

enum tally_err find_exported(struct workflow_run *run)
{
    struct export_checkpoint found;
    enum tally_err err = export_checkpoint_read(context_text(run->context, "log"), run->arena,
                                                &found, &run->diag);

    if (err != TALLY_OK) return context_fail(run->context, err, &run->diag);
    err = workflow_set(run, "to_size", out_json_number(found.checkpoint.size));
    return err == TALLY_OK ? workflow_set_hash(run, "root", found.checkpoint.root.bytes) : err;
}
