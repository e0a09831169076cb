/* Lists what is serving, and whether it may run, a page at a time.
 *
 * A page has bounds on its keys, its items and the size of its answers, so a node's work for
 * one request does not depend on the size of the fleet. Each answer comes from a consistent
 * state, but two answers may come from different states.
 *
 * A page ends with a position, from which the next one continues:
 *
 *   endpoint/<name>                       after this endpoint
 *   endpoint/<name> <index>               after its items up to this record
 *   model/<name> <environment> <alias>    after this alias
 *   approvals <version> <environment>     after this approval, in the list of approvals
 *   current-approvals <the same>          likewise, without ended versions and withdrawals
 *   versions <version>                    after this version, in the list of its model
 *
 * An item that changes between two pages gets a newer record, so it is never skipped. */
#include "ledger/views/serving.h"

#include <stdio.h>
#include <stdlib.h>

#include "base/count.h"
#include "base/fail.h"
#include "base/text/decimal.h"
#include "base/text/text.h"
#include "formats/event/feature.h"
#include "formats/record/serving_position.h"
#include "governance/eligibility/cause.h"
#include "governance/eligibility/mismatch.h"
#include "governance/state/entry.h"
#include "governance/state/governance.h"
#include "governance/state/registration.h"
#include "governance/state/serving.h"
#include "governance/state/stage.h"
#include "governance/state/subject.h"
#include "ledger/answers/check.h"
#include "ledger/ledger.h"
#include "ledger/storage/codec.h"
#include "ledger/storage/entries.h"
#include "ledger/views/place.h"

/* ---- copies of answers ----------------------------------------------------------------- */

_Static_assert(sizeof(struct tally_answer) - offsetof(struct tally_answer, warning_causes) <=
                   sizeof(uint64_t), /* a 32-bit pointer is padded */
               "answer_copy() must copy whatever a new member of an answer points to");

const char *answer_copy_text(struct answer_copier *copier, const char *text)
{
    const char *copy = arena_strdup(copier->arena, text == NULL ? "" : text);

    copier->no_memory |= copy == NULL;
    return copy == NULL ? "" : copy;
}

static struct tally_cause answer_copy_cause(struct answer_copier *copier,
                                            struct tally_cause from)
{
    struct tally_cause to = cause_of_kind("");

    copier->no_memory |= cause_copy(copier->arena, from, &to) != TALLY_OK;
    return to;
}

const struct tally_answer *answer_copy(struct answer_copier *copier,
                                       const struct tally_answer *from)
{
    struct arena *arena = copier->arena;
    struct tally_answer *to = arena_alloc(arena, sizeof *to);
    const char **approvers =
        arena_zalloc(arena, from->check.approvers_count, sizeof *approvers);
    struct tally_input *inputs = arena_zalloc(arena, from->inputs_count, sizeof *inputs);
    struct tally_warning *warnings =
        arena_zalloc(arena, from->warnings_count, sizeof *warnings);
    struct tally_cause *causes = arena_zalloc(arena, from->warnings_count, sizeof *causes);

    if (to == NULL || approvers == NULL || inputs == NULL || warnings == NULL ||
        causes == NULL) {
        copier->no_memory = true;
        return NULL;
    }
    for (size_t i = 0; i < from->check.approvers_count; i++)
        approvers[i] = answer_copy_text(copier, from->check.approvers[i]);
    for (size_t i = 0; i < from->inputs_count; i++) {
        inputs[i] = from->inputs[i];
        inputs[i].subject = answer_copy_text(copier, inputs[i].subject);
    }
    for (size_t i = 0; i < from->warnings_count; i++) {
        causes[i] = answer_copy_cause(copier, from->warning_causes[i]);
        warnings[i] = (struct tally_warning){causes[i].kind,
                                             answer_copy_text(copier, from->warnings[i].text),
                                             from->warnings[i].index};
    }
    *to = *from;
    to->cause = answer_copy_cause(copier, from->cause);
    to->warning_causes = causes;
    to->check.approvers = approvers;
    to->check.proof = (struct tally_bytes){0};
    to->inputs = inputs;
    to->warnings = warnings;
    to->contents = to->base_contents = (struct tally_contents){.count = 0};
    to->behaviour = (struct tally_hash){{0}};
    const char **const texts[] = {
        &to->check.why, &to->check.warning, &to->check.environment, &to->check.version,
        &to->reason,    &to->model,         &to->base.subject,      &to->same_weights,
        &to->recipe,    &to->hosted};
    for (size_t i = 0; i < COUNT(texts); i++) *texts[i] = answer_copy_text(copier, *texts[i]);
    return to;
}

/* ---- the list of everything that serves ------------------------------------------------ */

/* Limits of a page. An answer is computed in scratch memory, and only its result is kept. */
enum {
    KEYS_MAX = 256,                            /* endpoints, and as many aliases */
    ITEMS_MAX = 3 * ENDPOINT_SERVED_MAX + 1,   /* examined; enough for one endpoint */
    ANSWERED_MAX = 256,                        /* items with answers */
    ANSWERS_SIZE_MAX = LIMIT_RESPONSE_SIZE / 4 /* bytes, before the last item */
};
_Static_assert((int)SERVED_LIVE == TALLY_SERVING_LIVE &&
                   (int)SERVED_ROLLOUT == TALLY_SERVING_ROLLOUT &&
                   (int)SERVED_OBSERVED == TALLY_SERVING_OBSERVED &&
                   (int)SERVED_ALIAS == TALLY_SERVING_ALIAS,
               "the stored states have the public numbers");

struct listing {
    struct store *store;
    const struct tally_serving_query *query;
    uint64_t now_ms;
    struct answer_copier result;
    struct entries target; /* its arena holds one endpoint or alias */
    struct entries item;   /* its arena holds the data of one item */
    struct tally_serving *items;
    uint32_t count, examined;
    size_t answers_size, last_size; /* of all answers, and of the last item's */
    bool full;                      /* the page ends at `position` */
    bool omits_ended; /* the list of approvals leaves out ended versions and withdrawals */
    char position[LIMIT_SUBJECT_SIZE + 32];
};

/* ---- one item ---- */

/* The upgrade to level 7 brings the warning about a mismatch to an endpoint at which an
 * observed artifact was retired, although no deployment was started. */
static enum tally_err announce_mismatch(const struct listing *listing, const char *endpoint,
                                        struct tally_answer *answer)
{
    const struct entries *scratch = &listing->item;
    bool possible = false, ever_deployed = false;
    enum endpoint_past past;
    enum tally_err err = endpoint_index_past(scratch, endpoint, &past);

    if (err == TALLY_OK && past == ENDPOINT_PAST_UNKNOWN)
        err = mismatch_is_possible(scratch, endpoint, &possible);
    if (!possible) return err;
    err = check_ever_deployed(listing->store, scratch, endpoint, &ever_deployed);
    if (err != TALLY_OK || ever_deployed) return err;
    return mismatch_warn(endpoint, NULL, scratch->arena, answer);
}

/* The replicas of a deployment follow each other, and can be many. They share their answers. */
static bool repeat_answers(struct listing *listing, struct tally_serving *item)
{
    if (listing->count == 0 || item->how != TALLY_SERVING_OBSERVED) return false;
    const struct tally_serving *last = &listing->items[listing->count - 1];

    if (last->how != item->how || strcmp(last->subject, item->subject) != 0 ||
        memcmp(last->manifest_root, item->manifest_root, sizeof item->manifest_root) != 0)
        return false;
    item->answer = last->answer;
    item->next_answer = last->next_answer;
    listing->answers_size += listing->last_size; /* the response repeats them */
    return true;
}

static enum tally_err add_answers(struct listing *listing, struct eligibility_question question,
                                  struct tally_serving *item)
{
    const struct entries *scratch = &listing->item;
    const size_t used = arena_used(listing->result.arena);
    struct tally_answer answer;

    if (repeat_answers(listing, item)) return TALLY_OK;
    question.environment = text_bytes(item->environment);
    question.strict = listing->query->strict;
    question.time_ms = listing->now_ms;
    enum tally_err err =
        check_answer(listing->store, scratch->arena, &question, &answer, scratch->diag);

    if (err == TALLY_OK) item->answer = answer_copy(&listing->result, &answer);
    if (err == TALLY_OK && listing->query->next_level) {
        question.next_level = true;
        err = check_answer(listing->store, scratch->arena, &question, &answer, scratch->diag);
        if (err == TALLY_OK && item->how == TALLY_SERVING_OBSERVED)
            err = announce_mismatch(listing, item->subject, &answer);
        if (err == TALLY_OK) item->next_answer = answer_copy(&listing->result, &answer);
    }
    listing->last_size = arena_used(listing->result.arena) - used;
    listing->answers_size += listing->last_size;
    return err;
}

/* Add the item if its weights match the query. `question` has its root, and its model or its
 * version. */
static enum tally_err add_item(struct listing *listing, struct tally_serving item,
                               const struct eligibility_question *question)
{
    enum tally_err err = TALLY_OK;
    bool wanted = true;

    listing->examined++;
    if (listing->query->weights != NULL) {
        struct tally_hash digest;

        memcpy(digest.bytes, listing->query->weights, sizeof digest.bytes);
        err = eligibility_contains(&listing->item, &question->root, &digest, &wanted);
    }
    if (err != TALLY_OK || !wanted) return err;
    item.subject = answer_copy_text(&listing->result, item.subject);
    item.name = answer_copy_text(&listing->result, item.name);
    item.environment = answer_copy_text(&listing->result, item.environment);
    item.version = answer_copy_text(&listing->result, item.version);
    if (!listing->query->without_answers) err = add_answers(listing, *question, &item);
    if (err != TALLY_OK) return err;
    if (listing->result.no_memory) return TALLY_E_NO_MEMORY;
    return ARENA_APPEND(listing->result.arena, listing->items, listing->count, item);
}

static enum tally_err add_served(struct listing *listing, const struct place *place,
                                 const struct served *served)
{
    struct eligibility_question question = {.root = served->manifest_root,
                                            .endpoint = place_endpoint(place)};

    arena_reset(listing->item.arena);
    const enum tally_err err =
        check_model_of(&listing->item, &place->served, served, &question.model);

    return err == TALLY_OK ? add_item(listing, place_item(place, served), &question) : err;
}

/* Return true if another item fits. Otherwise the page ends at the current position. */
static bool has_space(struct listing *listing)
{
    listing->full |= listing->examined >= ITEMS_MAX ||
                     listing->answers_size >= ANSWERS_SIZE_MAX ||
                     (!listing->query->without_answers && listing->count >= ANSWERED_MAX);
    return !listing->full;
}

static bool wants_environment(const struct listing *listing, const char *environment)
{
    const char *wanted = text_or_null(listing->query->environment);

    return wanted == NULL || strcmp(wanted, environment) == 0;
}

/* ---- keys ---- */

/* Keys without their prefix byte, and with a space for each zero byte. */
struct keys {
    struct listing *listing;
    const char *texts[KEYS_MAX + 1];
    size_t count;
};

static bool add_key(void *context, struct bytes key, struct bytes value)
{
    struct keys *keys = context;
    char *text = arena_zalloc(keys->listing->result.arena, key.size, 1);

    (void)value;
    keys->listing->result.no_memory |= text == NULL;
    if (text == NULL) return false;
    for (size_t i = 1; i < key.size; i++)
        text[i - 1] = (char)(key.data[i] == 0 ? ' ' : key.data[i]);
    keys->texts[keys->count++] = text;
    return keys->count <= KEYS_MAX;
}

static void key_of_text(char tag, const char *text, size_t size, struct entry_key *ret_key)
{
    entry_key_make(tag, text, size, ret_key);
    for (size_t i = 0; i < ret_key->size; i++)
        if (ret_key->data[i] == ' ') ret_key->data[i] = 0;
}

typedef enum tally_err key_visit(struct listing *listing, const char *text);

/* Visit the keys that start with `tag` and `prefix` and follow `after` (NULL: all), until
 * the page is full. */
static enum tally_err visit_keys(struct listing *listing, char tag, const char *prefix,
                                 const char *after, key_visit *visit)
{
    struct keys keys = {.listing = listing};
    const struct entry_key first = *KEY_OF_TEXT(tag, prefix);
    struct entry_key from = first;
    /* The smallest key after a text is that text with its final zero. */
    if (after != NULL) key_of_text(tag, after, strlen(after) + 1, &from);
    enum tally_err err = store_scan(listing->store, STORE_STATE, codec_bytes(&first),
                                    codec_bytes(&from), add_key, &keys, listing->target.diag);
    if (listing->result.no_memory) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < keys.count && err == TALLY_OK; i++) {
        listing->full |= i == KEYS_MAX;
        if (!has_space(listing)) break;
        err = visit(listing, keys.texts[i]);
    }
    return err;
}

/* ---- endpoints ---- */

static int compare_served(const void *a, const void *b)
{
    const struct served *x = a, *y = b;

    if (x->index != y->index) return x->index < y->index ? -1 : 1;
    return (int)x->how - (int)y->how;
}

/* Add the items of an endpoint from the record `first` on. */
static enum tally_err add_endpoint_from(struct listing *listing, const char *name,
                                        uint64_t first)
{
    struct place place;

    arena_reset(listing->target.arena);
    enum tally_err err = place_of_endpoint(&listing->target, name, &place);

    if (err != TALLY_OK) return err;
    const uint32_t count =
        wants_environment(listing, place.environment) ? place.served.count : 0;

    if (count > 1) qsort(place.served.items, count, sizeof(struct served), compare_served);
    for (uint32_t i = 0; i < count && err == TALLY_OK; i++) {
        const struct served *served = &place.served.items[i];

        if (served->index < first) continue;
        /* A position cannot separate two items of one record. */
        if ((i == 0 || served->index != served[-1].index) && !has_space(listing))
            return TALLY_OK;
        err = add_served(listing, &place, served);
        (void)snprintf(listing->position, sizeof listing->position, "%s %llu", name,
                       (unsigned long long)served->index);
    }
    (void)snprintf(listing->position, sizeof listing->position, "%s", name);
    return err;
}

static enum tally_err add_endpoint(struct listing *listing, const char *name)
{
    return add_endpoint_from(listing, name, 0);
}

/* `after` is NULL or a position among the endpoints. */
static enum tally_err add_endpoints(struct listing *listing, const char *after)
{
    const char *only = text_or_null(listing->query->endpoint);
    const char *space = after == NULL ? NULL : strchr(after, ' ');
    char name[LIMIT_SUBJECT_SIZE + 1];
    uint64_t last = 0;
    enum tally_err err;

    if (space == NULL)
        return only != NULL ? add_endpoint(listing, only)
                            : visit_keys(listing, 'd', "endpoint/", after, add_endpoint);
    if (!decimal_parse(space + 1, strlen(space + 1), INT64_MAX, &last))
        return fail(listing->target.diag, TALLY_E_INVALID,
                    "invalid page position '%s': pass the `next` value of the previous page",
                    after);
    (void)snprintf(name, sizeof name, "%.*s", (int)(space - after), after);
    err = add_endpoint_from(listing, only != NULL ? only : name, last + 1);
    if (err != TALLY_OK || only != NULL || listing->full) return err;
    return visit_keys(listing, 'd', "endpoint/", name, add_endpoint);
}

/* ---- aliases ---- */

static enum tally_err add_alias(struct listing *listing, const char *text)
{
    struct entry_key key;
    struct place place;

    (void)snprintf(listing->position, sizeof listing->position, "%s", text);
    key_of_text('j', text, strlen(text), &key);
    arena_reset(listing->target.arena);
    const enum tally_err err = place_read(&listing->target, &key, &place);

    if (err != TALLY_OK || place.served.count == 0 ||
        !wants_environment(listing, place.environment))
        return err;
    return add_served(listing, &place, place.served.items);
}

/* ---- approvals and versions ---- */

static enum tally_err add_registered(struct listing *listing, struct tally_serving item)
{
    struct registration registration;
    const enum tally_err err = registration_get(&listing->item, item.version, &registration);

    if (err != TALLY_OK) return err;
    item.how = TALLY_SERVING_APPROVED;
    memcpy(item.manifest_root, registration.root.bytes, sizeof item.manifest_root);
    return add_item(
        listing, item,
        &(struct eligibility_question){.root = registration.root, .version = item.version});
}

/* `text` is a version, a space and an environment. */
static enum tally_err add_approval(struct listing *listing, const char *text)
{
    const size_t size = strcspn(text, " ");
    const char *environment = text + size + (text[size] != '\0');
    char version[LIMIT_SUBJECT_SIZE + 1];
    struct subject_state state = {.ended = false};
    struct stage stage;

    (void)snprintf(listing->position, sizeof listing->position, "%s%s",
                   listing->omits_ended ? SERVING_CURRENT_APPROVALS : TALLY_SERVING_APPROVALS,
                   text);
    (void)snprintf(version, sizeof version, "%.*s", (int)size, text);
    arena_reset(listing->item.arena);
    if (!wants_environment(listing, environment)) return TALLY_OK;
    enum tally_err err =
        listing->omits_ended ? subject_state_of(&listing->item, version, &state) : TALLY_OK;

    if (err != TALLY_OK || state.ended) return err;
    err = stage_get(&listing->item, version, text_bytes(environment), &stage);
    if (err != TALLY_OK || stage.index == 0) return err;
    if (listing->omits_ended && !stage.approved) return TALLY_OK;
    return add_registered(listing, (struct tally_serving){.environment = environment,
                                                          .version = version,
                                                          .index = stage.index,
                                                          .time_ms = stage.time_ms});
}

/* Only the rules from feature level 4 on are relied on to refuse a version that has ended. */
static enum tally_err add_current_approvals(struct listing *listing, const char *after)
{
    struct governance governance;
    const enum tally_err err = governance_get(&listing->target, &governance);

    if (err != TALLY_OK) return err;
    listing->omits_ended = level_has(governance.level, FEATURE_FINDING_AUTHORITY);
    return visit_keys(listing, 'x', "model/", text_or_null(after), add_approval);
}

/* Adds a version whether or not it was approved in the query's environment. */
static enum tally_err add_version(struct listing *listing, const char *version)
{
    (void)snprintf(listing->position, sizeof listing->position, TALLY_SERVING_VERSIONS "%s",
                   version);
    arena_reset(listing->item.arena);
    return add_registered(
        listing,
        (struct tally_serving){.environment = listing->query->environment, .version = version});
}

/* `after` is a version, or only the part that all versions of its model share. */
static enum tally_err add_versions(struct listing *listing, const char *after)
{
    char prefix[LIMIT_SUBJECT_SIZE + 1];

    (void)snprintf(prefix, sizeof prefix, "%.*s", (int)(text_last_segment(after) - after),
                   after);
    if (!text_ends(prefix, "/version/") || text_or_null(listing->query->environment) == NULL)
        return fail(listing->target.diag, TALLY_E_INVALID,
                    "a list of versions needs a model and an environment");
    return visit_keys(listing, 'O', prefix, after, add_version);
}

/* ---- the page ---- */

static enum tally_err fill_page(struct listing *listing)
{
    static const char models[] = "model/";
    const char *after = text_or_null(listing->query->after);
    const bool one_endpoint = text_or_null(listing->query->endpoint) != NULL;
    const bool in_aliases = after != NULL && text_begins(after, models);

    if (after != NULL && text_begins(after, TALLY_SERVING_APPROVALS))
        return visit_keys(listing, 'x', models,
                          text_or_null(after + strlen(TALLY_SERVING_APPROVALS)), add_approval);
    if (after != NULL && text_begins(after, SERVING_CURRENT_APPROVALS))
        return add_current_approvals(listing, after + strlen(SERVING_CURRENT_APPROVALS));
    if (after != NULL && text_begins(after, TALLY_SERVING_VERSIONS))
        return add_versions(listing, after + strlen(TALLY_SERVING_VERSIONS));
    const enum tally_err err = in_aliases ? TALLY_OK : add_endpoints(listing, after);

    if (err != TALLY_OK || listing->full || one_endpoint) return err;
    return visit_keys(listing, 'j', models, in_aliases ? after : NULL, add_alias);
}

enum tally_err ledger_serving(struct store *store, struct arena *arena,
                              const struct tally_serving_query *query, uint64_t now_ms,
                              struct tally_serving_result *ret_result, struct tally_diag *diag)
{
    struct listing listing = {.store = store,
                              .query = query,
                              .now_ms = now_ms,
                              .result.arena = arena,
                              .target = entries_stored(store, NULL, diag),
                              .item = entries_stored(store, NULL, diag)};
    uint64_t size = 0;
    enum tally_err err = ledger_read_size(store, &size, diag);

    if (err == TALLY_OK) err = arena_open(0, &listing.target.arena);
    if (err == TALLY_OK) err = arena_open(0, &listing.item.arena);
    /* An empty list for a mistyped name would look as if everything may run. */
    if (err == TALLY_OK && text_or_null(query->environment) != NULL)
        err = eligibility_environment(&listing.target, text_bytes(query->environment));
    if (err == TALLY_OK) err = fill_page(&listing);
    arena_close(listing.target.arena);
    arena_close(listing.item.arena);
    if (err != TALLY_OK) return err;
    *ret_result = (struct tally_serving_result){
        .items = listing.items,
        .items_count = listing.count,
        .next = listing.full ? answer_copy_text(&listing.result, listing.position) : "",
        .size = size};
    return listing.result.no_memory ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* ---- the list of live versions --------------------------------------------------------- */

/* Answers the query of tally_client_live(), which has one row for each live version.
 *
 * Its clients read a list without a denial as "everything may run". So the list also has a row
 * for each rollout, observation and alias that is denied. */

static void put_answer(const struct tally_answer *answer, struct tally_live_endpoint *row)
{
    row->environment = answer->check.environment;
    memcpy(row->manifest_root, answer->check.manifest_root, sizeof row->manifest_root);
    row->answer = answer->check.answer;
    row->why = answer->check.why;
    row->warning = answer->check.warning;
}

/* The deployment name is copied into `arena`. */
static enum tally_err put_rollout(const struct endpoint *endpoint, struct arena *arena,
                                  struct tally_live_endpoint *row)
{
    const struct served *rollout = endpoint_find(endpoint, SERVED_ROLLOUT, NULL);

    row->next_deployment = "";
    if (rollout == NULL) return TALLY_OK;
    memcpy(row->next_root, rollout->manifest_root.bytes, sizeof row->next_root);
    row->next_deployment = (const char *)arena_copy(arena, text_bytes(rollout->name)).data;
    return row->next_deployment == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* A named endpoint has one row, for its newest live version, even if nothing is live. */
static enum tally_err list_one(struct store *store, const struct entries *entries,
                               const struct tally_live_query *query, uint64_t now_ms,
                               struct tally_live_result *result)
{
    static const struct served nothing = {.version = "", .name = ""};
    struct tally_live_endpoint *row = arena_zalloc(entries->arena, 1, sizeof *row);
    const char *environment = text_or_null(query->environment);
    struct tally_question question = {.check.endpoint = query->endpoint};
    struct tally_answer answer;
    struct endpoint endpoint;
    struct tally_hash digest;
    bool wanted = true;
    enum tally_err err =
        row == NULL ? TALLY_E_NO_MEMORY : endpoint_get(entries, query->endpoint, &endpoint);

    if (err != TALLY_OK) return err;
    const struct served *live = endpoint_find(&endpoint, SERVED_LIVE, NULL);
    if (live == NULL) live = &nothing;
    question.check.manifest_root = live->manifest_root.bytes;
    err = ledger_check(store, entries->arena, &question, now_ms, &answer, NULL, entries->diag);
    if (err == TALLY_OK && query->weights != NULL) {
        memcpy(digest.bytes, query->weights, sizeof digest.bytes);
        err = eligibility_contains(entries, &live->manifest_root, &digest, &wanted);
    }
    if (err != TALLY_OK) return err;
    put_answer(&answer, row);
    row->endpoint = query->endpoint;
    row->version = live->version;
    row->deployment = live->name;
    wanted = wanted && (environment == NULL || strcmp(environment, row->environment) == 0);
    *result = (struct tally_live_result){row, wanted ? 1 : 0, "", answer.check.size};
    return put_rollout(&endpoint, entries->arena, row);
}

/* The arena of `scratch` holds one endpoint at a time. */
static enum tally_err put_rows(const struct tally_serving_result *page,
                               const struct entries *scratch, struct arena *arena,
                               struct tally_live_result *result)
{
    struct tally_live_endpoint *rows = arena_zalloc(arena, page->items_count, sizeof *rows);
    struct endpoint endpoint = {.count = 0};
    enum tally_err err = rows == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
    size_t count = 0;

    for (size_t i = 0; i < page->items_count && err == TALLY_OK; i++) {
        const struct tally_serving *item = &page->items[i];
        const bool live = item->how == TALLY_SERVING_LIVE;

        if (!live && item->answer->check.answer == TALLY_OK) continue;
        if (count == 0 || strcmp(rows[count - 1].endpoint, item->subject) != 0) {
            arena_reset(scratch->arena);
            err = endpoint_get(scratch, item->subject, &endpoint); /* a model has no items */
        }
        struct tally_live_endpoint *row = &rows[count++];

        put_answer(item->answer, row);
        row->endpoint = item->subject;
        row->version = item->version[0] != '\0' ? item->version : item->answer->check.version;
        row->deployment = live ? item->name : "";
        if (err == TALLY_OK) err = put_rollout(&endpoint, arena, row);
    }
    *result = (struct tally_live_result){rows, count, page->next, page->size};
    return err;
}

enum tally_err ledger_live(struct store *store, struct arena *arena,
                           const struct tally_live_query *query, uint64_t now_ms,
                           struct tally_live_result *ret_result, struct tally_diag *diag)
{
    const struct tally_serving_query all = {
        .environment = query->environment, .weights = query->weights, .after = query->after};
    struct entries entries = entries_stored(store, arena, diag);
    struct tally_serving_result page;
    enum tally_err err;

    if (text_or_null(query->endpoint) != NULL)
        return list_one(store, &entries, query, now_ms, ret_result);
    err = ledger_serving(store, arena, &all, now_ms, &page, diag);
    if (err == TALLY_OK) err = arena_open(0, &entries.arena);
    if (err != TALLY_OK) return err;
    err = put_rows(&page, &entries, arena, ret_result);
    arena_close(entries.arena);
    return err;
}
