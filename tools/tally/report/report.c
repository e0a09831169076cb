/* The parts that all kinds of report share: their lifetime, the kept records, and the row of an
 * event.
 *
 * A report must have the same rows from a mirror as from an audit of the whole log. Whatever a
 * row needs from earlier records, such as the owner of a key or the name of a rule, is
 * therefore learnt only from the types that every pass selects. Records are kept in a spool and
 * decoded one at a time, so memory does not grow with their number. */
#include "report/report.h"

#include <jansson.h>
#include <stdlib.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/event_inputs.h"
#include "formats/event/json/event_describe.h"
#include "formats/event/json/event_json.h"
#include "governance/rule_table/rules.h"
#include "governance/rules/subjects.h"
#include "log/recoveries.h"
#include "output/out.h"
#include "program/allocated.h"
#include "program/region.h"
#include "review/document_view.h"

/* ---- documents ------------------------------------------------------------------------- */

enum tally_err report_documents_learn(struct report_documents *documents,
                                      const struct replay_item *item)
{
    const struct event *event = &item->event;

    /* The genesis does not contain the ledger's id, which selects the default store. */
    if (!documents->wanted || item->record.kind != RECORD_EVENT ||
        hash_is_zero(&event->ledger_id))
        return TALLY_OK;
    if (!documents->tried) {
        documents->tried = true;
        if (arena_open(0, &documents->scratch) != TALLY_OK) return TALLY_E_NO_MEMORY;
        documents->exists =
            documents_choose(documents->client, documents->folder, &event->ledger_id,
                             &documents->store, NULL) == TALLY_OK &&
            (documents->store.configured || disk_exists(documents->store.path));
    }
    if (!documents->exists || !report_allowed(item)) return TALLY_OK;
    return naming_add(&documents->naming, item->record.index, event);
}

/* List the documents of an allowed event in its row, for report_documents_complete(). */
static void report_documents_list(const struct report_documents *documents,
                                  const struct replay_item *item, struct json_t *row)
{
    struct event_documents named;

    if (!documents->exists || !report_allowed(item)) return;
    arena_reset(documents->scratch);
    if (event_documents(&item->event, documents->scratch, &named) != TALLY_OK) return;
    for (uint32_t i = 0; i < named.count; i++)
        out_append(row, "documents",
                   json_pack("{s:s, s:o, s:b, s:o}", "role", named.items[i].role, "hash",
                             out_json_hash(named.items[i].id.hash.bytes), "salted",
                             named.items[i].id.salted, "event",
                             out_json_hash(item->event.hash.bytes)));
}

void report_documents_complete(struct report_documents *documents, struct json_t *row)
{
    json_t *list = json_object_get(row, "documents");

    if (!documents->exists) return;
    json_t *names = documents->naming.subjects.map.count == 0
                        ? NULL
                        : document_view_names(&documents->naming, &documents->store, row);

    if (json_object_size(names) > 0) (void)json_object_set(row, "names", names);
    json_decref(names);
    JSON_EACH (list, listed) {
        struct tally_hash event;
        struct event_document named = {.id.salted = out_true_in(listed, "salted"),
                                       .role = out_text_in(listed, "role")};

        if (!out_hash_in(listed, "hash", &named.id.hash) ||
            !out_hash_in(listed, "event", &event))
            continue;
        const bool erased =
            erasure_index_find(&documents->naming.erasures, &event, &named.id.hash, NULL);
        (void)json_array_set_new(list, listed_at,
                                 document_view(&documents->store, &named, erased));
    }
}

/* ---- report ---------------------------------------------------------------------------- */

enum { SIGNERS_SIZE = LIMIT_GENESIS_SIGNERS * 112, RULES_SIZE = 2048 };

enum tally_err report_open(struct output *output, const struct report_kind *kind,
                           struct report *report)
{
    *report = (struct report){.output = output, .kind = kind, .keys = json_object()};
    report->clock_ms = clock_wall_ms();
    report->recoveries = json_array();
    report->region = region_open();
    report->arena = region_arena(report->region);
    for (int i = 0; i < REPORT_SCOPES; i++)
        report->scopes[i] =
            (struct report_scope){.table = &report->table, .section = TABLE_SCOPES + i};
    report->incidents.arena = report->arena;
    if (kind == NULL || kind->state_size == 0) return TALLY_OK;
    report->state = arena_zalloc(report->arena, 1, kind->state_size);
    return report->state == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

void report_close(struct report *report)
{
    if (report->kind != NULL && report->kind->close != NULL) report->kind->close(report);
    json_decref(report->keys);
    json_decref(report->filters);
    json_decref(report->recoveries);
    naming_free(&report->documents.naming);
    arena_close(report->documents.scratch);
    spool_close(&report->rows);
    spool_close(&report->kept);
    table_close(&report->table);
    region_close(report->region);
}

const struct entries *report_entries(struct report *report)
{
    return replay_entries(report->replay, &report->refusal);
}

uint64_t report_now(const struct report *report)
{
    return report->clock_ms > report->last_ms ? report->clock_ms : report->last_ms;
}

uint64_t report_moment(const struct report *report)
{
    return report->has_to ? report->to_ms : report_now(report);
}

enum tally_err report_continues(struct report *report)
{
    if (report->abandoned == NULL || !report->abandoned(report->context)) return TALLY_OK;
    return fail(&report->refusal, TALLY_E_TIMEOUT,
                "the work was stopped because nobody waited for it");
}

bool report_inside(const struct report *report, uint64_t time_ms)
{
    return (!report->has_from || time_ms >= report->from_ms) &&
           (!report->has_to || time_ms < report->to_ms);
}

bool text_set_add(struct region *region, text_set *set, const char *text)
{
    if (MAP_GET(set, text) != NULL) return false;
    (void)REGION_MAP_PUT(region, set, text);
    return true;
}

bool report_is_origin(enum event_rel rel)
{
    return rel == REL_BASE || rel == REL_TRAINED_ON || rel == REL_PRODUCED_BY ||
           rel == REL_MERGES;
}

void report_add_origins(const struct event *event, struct region *region, text_set *origins)
{
    char run[LIMIT_SUBJECT_SIZE + 1];

    if (event->type == EVENT_DATASET_REGISTERED)
        for (uint32_t i = 0; i < event->derived_from.count; i++)
            (void)text_set_add(region, origins, event->derived_from.items[i]);
    if (event->type != EVENT_VERSION_REGISTERED) return;
    (void)text_set_add(region, origins, event->version_registered.base);
    if (subject_run(event, run)) (void)text_set_add(region, origins, run);
    for (uint32_t i = 0; i < event->version_registered.merged_count; i++)
        (void)text_set_add(region, origins, event->version_registered.merged[i].version);
}

bool report_recipe(const struct event *event, char to[LIMIT_SUBJECT_SIZE + 1])
{
    return event_recipe(event) != NULL &&
           snprintf(to, LIMIT_SUBJECT_SIZE + 1, RECIPE_PREFIX "%s", event_recipe(event)) > 0;
}

bool report_allowed(const struct replay_item *item)
{
    return item->record.kind == RECORD_EVENT && item->record.event.decision.allowed;
}

static int compare_with_match(const void *key, const void *match)
{
    const uint64_t one = *(const uint64_t *)key;
    const uint64_t other = ((const struct mirror_match *)match)->index;

    return (one > other) - (one < other);
}

bool report_is_adverse(const struct report *report, uint64_t index)
{
    const struct mirror_matches *list = &report->adverse;

    return list->count > 0 && bsearch(&index, list->items, list->count, sizeof *list->items,
                                      compare_with_match) != NULL;
}

/* ---- kept records ---- */

enum tally_err report_keep(struct report *report, const struct replay_item *item)
{
    return spool_add(&report->kept, item->record.index, item->leaf, &report->refusal);
}

struct visitor {
    struct report *report;
    struct arena *scratch;
    report_item_fn *visit;
};

static enum tally_err visit_kept(void *context, uint64_t index, struct bytes leaf)
{
    const struct visitor *visitor = context;
    struct replay_item item;

    arena_reset(visitor->scratch);
    const enum tally_err err = replay_decode(leaf, index, visitor->scratch, &item, NULL);

    return err == TALLY_OK ? visitor->visit(visitor->report, &item) : err;
}

enum tally_err report_each_kept(struct report *report, report_item_fn *visit)
{
    struct visitor visitor = {report, arena_or_stop(), visit};
    const enum tally_err err =
        spool_each(&report->kept, visit_kept, &visitor, &report->refusal);

    arena_close(visitor.scratch);
    return err;
}

enum tally_err report_history_add(struct history *history, struct arena *arena,
                                  const struct replay_item *item)
{
    const struct bytes leaf = arena_copy(arena, item->leaf);
    struct replay_item copy;

    if (leaf.data == NULL) return TALLY_E_NO_MEMORY;
    const enum tally_err err = replay_decode(leaf, item->record.index, arena, &copy, NULL);

    if (err != TALLY_OK) return err;
    return ARENA_APPEND(arena, history->events, history->count,
                        (struct history_event){.index = copy.record.index,
                                               .time_ms = copy.record.time_ms,
                                               .event = copy.event});
}

/* ---- the columns of an event ---- */

/* The event as JSON; NULL without memory. */
static json_t *event_json(const struct replay_item *item)
{
    struct arena *arena = arena_or_stop();
    json_t *event = event_json_tree(item->record.event.event, arena);

    arena_close(arena);
    return event;
}

json_t *report_payload(const struct replay_item *item)
{
    if (item->record.event.cut) return json_object();
    json_t *event = event_json(item);
    json_t *payload = json_incref(json_object_get(event, event_payload_name(item->event.type)));

    if (event != NULL && payload == NULL) payload = json_object();
    json_decref(event);
    return payload;
}

json_t *report_details(const struct replay_item *item)
{
    static const char *const names[] = {"artifacts", "refs", "commitments", "reason",
                                        "expected_head"};

    if (item->record.event.cut) return json_pack("{s:b}", "cut", true);
    json_t *event = event_json(item), *all = event == NULL ? NULL : json_object();

    (void)json_object_update(all, json_object_get(event, event_payload_name(item->event.type)));
    if (item->event.type == EVENT_LEDGER_GENESIS)
        out_put_authorities(all, "reader_authorities", item->event.genesis.reader_authorities);
    out_put_readers(all, &item->event);
    for (size_t i = 0; i < COUNT(names); i++)
        (void)json_object_set(all, names[i], json_object_get(event, names[i]));
    json_decref(event);
    return all;
}

static const char *passkey_note(const struct webauthn_assertion *assertion)
{
    static const char *const notes[2][2] = {{"(passkey)", "(passkey,BE)"},
                                            {"(passkey,UV)", "(passkey,UV,BE)"}};

    if (assertion == NULL) return "";
    return notes[webauthn_has_flag(assertion, WEBAUTHN_USER_VERIFIED)]
                [webauthn_has_flag(assertion, WEBAUTHN_BACKUP_ELIGIBLE)];
}

/* Writes "author:ID approve:ID". With `keys`, the owners of the keys replace the ids, and
 * passkeys are marked. */
static void put_signers(const struct record *record, const json_t *keys, char to[SIGNERS_SIZE])
{
    struct text text = text_begin(to, SIGNERS_SIZE);

    for (uint32_t i = 0; i < record->event.signers_count; i++) {
        const char *id = OUT_HEX(record->event.signers[i].key_id.bytes);
        const char *whose = out_text_or_null(keys, id);

        text_put(&text, "%s%s:%s%s", i == 0 ? "" : " ",
                 event_meaning_name(record->event.signers[i].meaning),
                 whose == NULL ? id : whose,
                 keys == NULL ? "" : passkey_note(record->event.signers[i].assertion));
    }
}

/* ---- keys and policies ---- */

struct report_policy {
    struct report_policy *next;
    uint64_t version, index; /* index: of the record that published it */
    struct policy policy;
};

static enum tally_err learn_policy(struct report *report, uint64_t index, uint64_t version,
                                   struct bytes policy)
{
    struct report_policy *learnt = arena_alloc(report->arena, sizeof *learnt);
    const struct bytes encoded = arena_copy(report->arena, policy);

    if (learnt == NULL || encoded.data == NULL) return TALLY_E_NO_MEMORY;
    *learnt =
        (struct report_policy){.next = report->policies, .version = version, .index = index};
    report->policies = learnt;
    return policy_decode(encoded, report->arena, &learnt->policy, NULL);
}

const enum event_type report_learn_types[] = {
    EVENT_LEDGER_GENESIS,        EVENT_ROOT_ROTATED,
    EVENT_KEY_ENROLLED,          EVENT_KEY_ROTATED,
    EVENT_POLICY_PUBLISHED,      EVENT_LEDGER_RECOVERED,
    EVENT_RECOVERY_ACKNOWLEDGED, 0};

enum tally_err report_learn(struct report *report, const struct replay_item *item)
{
    const struct event *event = &item->event;
    enum tally_err err = TALLY_OK;

    if (!report_allowed(item)) return TALLY_OK;
    if (event->type == EVENT_LEDGER_GENESIS && event->genesis.policy.size > 0)
        err = learn_policy(report, 0, 1, event->genesis.policy);
    if (event->type == EVENT_POLICY_PUBLISHED)
        err = learn_policy(report, item->record.index, event->policy_published.version,
                           event->policy_published.policy);
    if (err == TALLY_OK) err = event_each_key(event, out_put_owner, report->keys);
    if (err == TALLY_OK) recoveries_learn(report->recoveries, event);
    return err;
}

static const struct report_policy *find_policy(const struct report *report, uint64_t version)
{
    const struct report_policy *found = report->policies;

    while (found != NULL && found->version != version) found = found->next;
    return found;
}

bool report_policy_record(const struct report *report, uint64_t version, uint64_t *ret_index)
{
    const struct report_policy *found = find_policy(report, version);

    if (found != NULL) *ret_index = found->index;
    return found != NULL;
}

/* ---- the row of an event ---- */

/* Names the failed rules, from the policy that decided or from the built-in rules. */
static void put_rules(const struct report *report, const struct record_decision *decision,
                      char to[RULES_SIZE])
{
    const struct report_policy *found = find_policy(report, decision->policy_version);
    struct text text = text_begin(to, RULES_SIZE);

    for (uint32_t i = 0; i < decision->failed_rules_count; i++) {
        const uint16_t id = decision->failed_rules[i];
        const struct policy_rule *rule =
            found != NULL && id > RULES_OF_POLICY ? policy_rule_of(&found->policy, id) : NULL;

        text_put(&text, "%s%s", i == 0 ? "" : " ", rule == NULL ? rule_name(id) : rule->name);
    }
}

json_t *report_event(const struct report *report, const struct replay_item *item)
{
    const struct event *event = &item->event;
    const uint64_t policy = item->record.event.decision.policy_version;
    const bool claimed = event->claimed_time_ms != 0;
    char signed_by[SIGNERS_SIZE], signers[SIGNERS_SIZE], rules[RULES_SIZE];

    put_signers(&item->record, NULL, signed_by);
    put_signers(&item->record, report->keys, signers);
    put_rules(report, &item->record.event.decision, rules);
    json_t *row = json_pack(
        "{s:o, s:o, s:s, s:s, s:s, s:s, s:o, s:s, s:s, s:s, s:s, s:o, s:o, s:o}", "index",
        out_json_number(item->record.index), "time", out_json_time(item->record.time_ms),
        "decision", item->record.event.decision.allowed ? "allowed" : "denied", "event",
        event_type_name(event->type), "subject", event->subject, "failed_rules", rules,
        "policy_version", policy == 0 ? json_string("") : out_json_number(policy), "actor",
        out_actor(event->actor), "on_behalf_of", event->on_behalf_of, "signed_by", signed_by,
        REPORT_SIGNERS, signers, "claimed_time",
        claimed ? out_json_time(event->claimed_time_ms) : json_string(""), "event_hash",
        out_json_hash(event->hash.bytes), "details", report_details(item));
    report_documents_list(&report->documents, item, row);
    return row;
}

uint64_t report_number(const json_t *value)
{
    if (json_is_integer(value)) return (uint64_t)json_integer_value(value);
    return json_is_string(value) ? strtoull(json_string_value(value), NULL, 10) : 0;
}

enum tally_err report_add(struct report *report, json_t *row)
{
    char *text = row == NULL ? NULL : json_dumps(row, JSON_COMPACT);

    json_decref(row);
    if (text == NULL) return TALLY_E_NO_MEMORY;
    const enum tally_err err = spool_add(&report->rows, 0, text_bytes(text), &report->refusal);
    free(text);
    return err;
}
