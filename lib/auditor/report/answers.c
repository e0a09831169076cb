/* Follows the answers of everything that serves, with work in proportion to what changes.
 *
 * Each evaluation records the keys that it reads. A write of the replay marks the readers of
 * its key as outdated, and they are evaluated after the batch. A heap of timers has the next
 * time at which each answer can change by itself. Both may name too many items, but never too
 * few. Items keep their numbers for ever, which gives the changes of one record a stable
 * order. */
#include "auditor/report/answers.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>

#include "auditor/report/report.h"
#include "base/alloc.h"
#include "base/assert.h"
#include "base/count.h"
#include "base/map.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "governance/state/entry.h"
#include "governance/state/governance.h"
#include "governance/state/subject.h"
#include "ledger/answers/check.h"
#include "ledger/views/keys.h"
#include "ledger/views/place.h"
#include "output/out.h"
#include "program/allocated.h"
#include "program/region.h"

enum { TAG_ENDPOINT = 'd', TAG_ALIAS = 'j', TAG_SUBJECT = 's', TAG_GOVERNANCE = 'g' };
enum { TAG_REGISTRATION = 'O', TAG_STAGE = 'x' };

/* One key that one item has read. It is in a list of each. */
struct link {
    struct readers *key;
    struct followed *reader;
    struct link *older_of_key, *older_of_reader;
};

/* The items that have read one key. */
struct readers {
    struct link *newest;
    uint64_t evaluation; /* equal to answers->evaluated: the present item is among them */
};

struct followed {
    struct answer_item item;
    uint32_t number;
    const char *version; /* as deployed, or "" */
    struct link *reads;
    struct followed *next; /* that serves at the same place */
    uint64_t changes_ms;   /* of its answer */
    uint64_t basis;        /* as in struct answer_change */
    const char *reason;    /* of its stop, if `visit_stop` is set and `is_no` */
    uint64_t record;       /* likewise, of the stop's cause */
    uint64_t from_ms;      /* likewise */
    bool serves, is_no, outdated;
    bool seen; /* only during follow_place() */
};

struct timer {
    uint64_t time_ms;
    uint32_t number; /* of an item; the timer is void unless that has this `changes_ms` */
};

struct answers {
    struct ledger_replay *replay;
    struct answers_options options;
    struct region *region; /* the items, their links and the maps */

    struct followed **items; /* including those that no longer serve */
    uint32_t *outdated;      /* the numbers of the items with that flag */
    size_t count, capacity, outdated_count, outdated_capacity;
    struct timer *timers; /* a binary heap, the earliest first */
    size_t timers_count, timers_capacity;

    /* These have keys of the state, with a space for each zero byte. */
    json_t *written;                  /* the keys that are still to be examined */
    json_t *summaries;                /* subject or governance -> the summary of its value */
    MAP_OF(struct followed *) places; /* endpoint or alias -> the list of its items */
    MAP_OF(struct followed *) newest; /* "place root model" -> the last such item */

    MAP_OF(struct readers) readers; /* by name_of() their key */
    struct followed *present;       /* the item that is being evaluated */
    struct entries stored;          /* from which it reads */
    uint64_t clock_ms, evaluated;
};

/* ---- the readers of each key ---- */

enum { NAME_BYTES = 8, NAME_SIZE = 2 * NAME_BYTES + 1 };

/* Keys are stored as 64-bit hashes. A collision only causes a needless evaluation. */
static const char *name_of(struct bytes key, char to[NAME_SIZE])
{
    uint8_t hash[NAME_BYTES];

    hash_short(0, key.data, key.size, hash);
    bytes_hex(hash, NAME_BYTES, to);
    return to;
}

static void note_read(struct answers *answers, const struct entry_key *key)
{
    char name[NAME_SIZE];
    struct readers *readers = REGION_MAP_PUT(answers->region, &answers->readers,
                                             name_of(bytes_of(key->data, key->size), name));

    if (readers->evaluation == answers->evaluated) return;
    struct link *link = region_alloc(answers->region, sizeof *link);

    *link = (struct link){readers, answers->present, readers->newest, answers->present->reads};
    *readers = (struct readers){link, answers->evaluated};
    answers->present->reads = link;
}

static enum tally_err get_recorded(void *context, const struct entry_key *key,
                                   struct arena *arena, struct bytes *ret_value,
                                   struct tally_diag *diag)
{
    struct answers *answers = context;

    note_read(answers, key);
    return answers->stored.get(answers->stored.context, key, arena, ret_value, diag);
}

static enum tally_err get_subject(void *context, const struct entry_key *key, bool *ret_found,
                                  struct subject_state *ret_state, struct tally_diag *diag)
{
    struct answers *answers = context;

    note_read(answers, key);
    return answers->stored.subject(answers->stored.context, key, ret_found, ret_state, diag);
}

/* Returns NULL if no item has read this key. */
static struct readers *readers_of(const struct answers *answers, struct bytes key)
{
    char name[NAME_SIZE];

    return answers->evaluated == 0 ? NULL : MAP_GET(&answers->readers, name_of(key, name));
}

/* ---- timers ---- */

static bool is_earlier(struct timer a, struct timer b)
{
    return a.time_ms != b.time_ms ? a.time_ms < b.time_ms : a.number < b.number;
}

static enum tally_err timer_add(struct answers *answers, struct timer timer)
{
    if (!ARRAY_RESERVE(answers->timers, answers->timers_capacity, answers->timers_count + 1))
        return TALLY_E_NO_MEMORY;
    size_t at = answers->timers_count++;

    for (; at > 0 && is_earlier(timer, answers->timers[(at - 1) / 2]); at = (at - 1) / 2)
        answers->timers[at] = answers->timers[(at - 1) / 2];
    answers->timers[at] = timer;
    return TALLY_OK;
}

static struct timer timer_take(struct answers *answers)
{
    struct timer *timers = answers->timers;
    const size_t count = --answers->timers_count;
    const struct timer first = timers[0], last = timers[count];
    size_t at = 0;

    for (size_t child = 1; child < count; at = child, child = 2 * at + 1) {
        if (child + 1 < count && is_earlier(timers[child + 1], timers[child])) child++;
        if (!is_earlier(timers[child], last)) break;
        timers[at] = timers[child];
    }
    timers[at] = last;
    return first;
}

/* ---- evaluating ---- */

static void outdate(struct answers *answers, struct followed *followed)
{
    if (followed->outdated || !followed->serves) return;
    ASSERT(answers->outdated_count < answers->count);
    followed->outdated = true;
    answers->outdated[answers->outdated_count++] = followed->number;
}

/* An item that has stopped serving never serves again. It leaves the key's list here, because
 * a write would otherwise cost more with every version that was ever deployed. */
static void outdate_readers(struct answers *answers, struct bytes key)
{
    struct readers *readers = readers_of(answers, key);

    if (readers == NULL) return;
    for (struct link **at = &readers->newest; *at != NULL;) {
        struct link *link = *at;

        outdate(answers, link->reader);
        if (link->reader->serves)
            at = &link->older_of_key;
        else
            *at = link->older_of_key;
    }
}

static enum tally_err set_timer(struct answers *answers, struct followed *followed,
                                uint64_t changes_ms)
{
    const bool is_new = changes_ms != 0 && changes_ms != followed->changes_ms;

    followed->changes_ms = changes_ms;
    return is_new ? timer_add(answers, (struct timer){changes_ms, followed->number}) : TALLY_OK;
}

static enum tally_err evaluate_stop(struct answers *answers, struct followed *followed,
                                    const struct entries *entries,
                                    const struct replay_item *record)
{
    const struct answers_options *options = &answers->options;
    const struct answer_item *item = &followed->item;
    struct stopped stopped;
    uint64_t changes_ms = 0;
    enum tally_err err = stopped_find(entries, item->model, item->environment,
                                      answers->clock_ms, &stopped, &changes_ms);

    if (err == TALLY_OK) err = set_timer(answers, followed, changes_ms);
    if (err != TALLY_OK) return err;
    const bool is_known = followed->is_no && text_same(followed->reason, stopped.reason) &&
                          followed->record == stopped.cause.record &&
                          followed->from_ms == stopped.from_ms;

    followed->is_no = stopped.reason != NULL;
    if (!followed->is_no || is_known) return TALLY_OK;
    followed->reason = region_strdup(answers->region, stopped.reason);
    followed->record = stopped.cause.record;
    followed->from_ms = stopped.from_ms;
    return record == NULL ? TALLY_OK : options->visit_stop(options->context, item, &stopped);
}

static enum tally_err evaluate(struct answers *answers, uint32_t number,
                               const struct replay_item *record)
{
    struct followed *followed = answers->items[number];
    const struct answers_options *options = &answers->options;
    const struct answer_item *item = &followed->item;
    const struct eligibility_question question = {.root = item->root,
                                                  .environment = text_bytes(item->environment),
                                                  .endpoint = text_or_null(item->endpoint),
                                                  .model = text_or_null(item->model),
                                                  .time_ms = answers->clock_ms};
    const bool was_no = followed->is_no;
    struct eligibility found;

    if (!followed->serves) return TALLY_OK;
    if (options->follows != NULL && !options->follows(options->context, item)) return TALLY_OK;
    answers->evaluated++;
    answers->present = followed;
    answers->stored = *replay_entries(answers->replay, answers->options.diag);
    for (struct link *link = followed->reads; link != NULL; link = link->older_of_reader)
        link->key->evaluation = answers->evaluated;
    /* These entries link each key that they read to the item. */
    const struct entries entries = {.get = get_recorded,
                                    .subject = get_subject,
                                    .context = answers,
                                    .arena = answers->stored.arena,
                                    .diag = answers->stored.diag};

    if (options->visit_stop != NULL) return evaluate_stop(answers, followed, &entries, record);
    enum tally_err err = check_trapped(&entries, &question, &found);

    if (err != TALLY_OK) return err;
    if (record != NULL) followed->basis = replay_size(answers->replay);
    err = set_timer(answers, followed, found.changes_ms);
    followed->is_no = found.answer.check.answer != TALLY_OK;
    if (err != TALLY_OK) return err;
    if (was_no == followed->is_no && !options->visits_all) return TALLY_OK;
    const struct answer_change change = {
        .item = item,
        .version =
            followed->version[0] != '\0' ? followed->version : found.answer.check.version,
        .answer = &found.answer,
        .record = record,
        .size = replay_size(answers->replay),
        .basis = followed->basis,
        .time_ms = record != NULL ? record->record.time_ms : answers->clock_ms,
        .entries = &entries};

    return options->visit(options->context, &change);
}

enum tally_err answers_advance(struct answers *answers, uint64_t time_ms)
{
    enum tally_err err = TALLY_OK;

    while (err == TALLY_OK && answers->timers_count > 0 &&
           answers->timers[0].time_ms <= time_ms) {
        const struct timer timer = timer_take(answers);

        if (timer.time_ms != answers->items[timer.number]->changes_ms) continue;
        answers->clock_ms = timer.time_ms;
        err = evaluate(answers, timer.number, NULL);
    }
    if (time_ms > answers->clock_ms) answers->clock_ms = time_ms;
    return err;
}

/* ---- what serves ---- */

/* Adds an item whose texts are in the region. */
static struct followed *add_followed(struct answers *answers, struct answer_item item,
                                     struct followed *next)
{
    struct followed *followed = region_alloc(answers->region, sizeof *followed);

    *followed = (struct followed){item, (uint32_t)answers->count, .version = "", .next = next,
                                  .serves = true};
    ALLOCATED(ARRAY_RESERVE(answers->items, answers->capacity, answers->count + 1) &&
              ARRAY_RESERVE(answers->outdated, answers->outdated_capacity, answers->count + 1));
    answers->items[answers->count++] = followed;
    outdate(answers, followed);
    return followed;
}

/* Adds an item, with copies of its texts. */
static struct followed *add_item(struct answers *answers, const struct place *place,
                                 const struct tally_hash *root, const char *model,
                                 struct followed *next)
{
    struct region *region = answers->region;
    struct answer_item item = {"", "", region_strdup(region, place->environment),
                               region_strdup(region, model), *root};

    if (place->alias == NULL)
        item.endpoint = region_strdup(region, place->subject);
    else
        item.alias = region_printf(region, "%s@%s", place->subject, place->alias);
    return add_followed(answers, item, next);
}

/* Adds the items that a place has begun to serve, and ends those that it no longer serves. */
static enum tally_err follow_place(struct answers *answers, const struct entries *entries,
                                   const char *text)
{
    struct followed **list = REGION_MAP_PUT(answers->region, &answers->places, text);
    char name[sizeof(struct entry_key) + OUT_HEX_SIZE + LIMIT_SUBJECT_SIZE + 2];
    struct entry_key key;
    struct place place;

    entry_key_make(text[0], text + 1, strlen(text + 1), &key);
    for (size_t i = 0; i < key.size; i++)
        if (key.data[i] == ' ') key.data[i] = 0;
    const enum tally_err err = place_read(entries, &key, &place);

    for (uint32_t i = 0; err == TALLY_OK && i < place.served.count; i++) {
        const struct served *one = &place.served.items[i];
        const struct tally_hash *root = &one->manifest_root;
        const bool observed = one->how == SERVED_OBSERVED;
        const char *model = observed ? "" : SUBJECT_TOP(one->version);

        /* An observation of a deployed artifact has the question of the deployment. */
        if (observed && (endpoint_find(&place.served, SERVED_LIVE, root) != NULL ||
                         endpoint_find(&place.served, SERVED_ROLLOUT, root) != NULL))
            continue;
        (void)snprintf(name, sizeof name, "%s %s %s", text, OUT_HEX(root->bytes), model);
        struct followed **newest = REGION_MAP_PUT(answers->region, &answers->newest, name);

        if (*newest == NULL || !(*newest)->serves)
            *newest = *list = add_item(answers, &place, root, model, *list);
        if (!(*newest)->seen && strcmp((*newest)->version, one->version) != 0)
            (*newest)->version = region_strdup(answers->region, one->version);
        (*newest)->seen = true;
    }
    for (struct followed *followed = *list; followed != NULL; followed = followed->next) {
        followed->serves = followed->seen;
        followed->seen = false;
        if (followed->serves)
            list = &followed->next;
        else
            *list = followed->next;
    }
    return err;
}

/* ---- versions ---- */

/* Adds the item of a registration or a stage. `name` is its key without the tag: a subject,
 * and for a stage also a space and an environment. */
static void follow_version(struct answers *answers, const char *name)
{
    const char *space = strchr(name, ' ');
    char subject[sizeof(struct entry_key)];

    (void)snprintf(subject, sizeof subject, "%.*s", (int)strcspn(name, " "), name);
    if (event_subject_kind(subject, NULL) != SUBJECT_VERSION) return;
    struct answer_item item = {"", "", .environment = STOPPED_ELSEWHERE, .model = subject};
    const struct answers_options *options = &answers->options;

    if (options->follows != NULL && !options->follows(options->context, &item)) return;
    struct followed **known = REGION_MAP_PUT(answers->region, &answers->newest, name);

    if (*known != NULL) return;
    item.model = region_strdup(answers->region, subject);
    if (space != NULL) item.environment = region_strdup(answers->region, space + 1);
    *known = add_followed(answers, item, NULL);
}

/* ---- writes ---- */

/* Many answers read the governance state and the state of their model, and unrelated events
 * such as a hold or an alias rewrite both. The summary omits the counters and the hash chain
 * that those events change, on which no verdict depends. */
static enum tally_err follow_summary(struct answers *answers, const struct entries *entries,
                                     const char *key)
{
    json_t *summary;
    struct governance governance;
    struct subject_state subject;
    bool found = false;
    enum tally_err err;

    if (key[0] == TAG_GOVERNANCE) {
        err = governance_get(entries, &governance);
        if (err != TALLY_OK) return err;
        summary = json_sprintf(
            "%" PRIu32 " %" PRIu32 " %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64,
            governance.level, governance.key_compromises, governance.compromised_from,
            governance.newest, governance.effective_ms, governance.recovery.index);
    } else {
        err = subject_state_find(entries, key + 1, strlen(key + 1), &found, &subject);
        if (err != TALLY_OK) return err;
        summary =
            json_sprintf("%d%d%d%d %" PRIu64, subject.registered, subject.has_bytes,
                         subject.ended, subject.failed, subject.ended ? subject.head_index : 0);
    }
    if (!json_equal(summary, json_object_get(answers->summaries, key)))
        outdate_readers(answers, text_bytes(key));
    out_put(answers->summaries, key, summary);
    return TALLY_OK;
}

/* Do the entries with this tag name the items? */
static bool names_items(const struct answers *answers, char tag)
{
    if (answers->options.visit_stop != NULL) return tag == TAG_REGISTRATION || tag == TAG_STAGE;
    return tag == TAG_ENDPOINT || tag == TAG_ALIAS;
}

static void note_written(struct answers *answers, struct bytes key)
{
    const char tag = (char)key.data[0];
    const bool summarised = tag == TAG_SUBJECT || (tag == TAG_GOVERNANCE && key.size == 1);
    char text[sizeof(struct entry_key)];

    if (!summarised) outdate_readers(answers, key);
    if (summarised ? readers_of(answers, key) == NULL : !names_items(answers, tag)) return;
    for (size_t i = 0; i < key.size; i++)
        text[i] = (char)(key.data[i] == 0 ? ' ' : key.data[i]);
    text[key.size] = '\0';
    (void)json_object_set_new_nocheck(answers->written, text, json_null());
}

static void on_written(void *context, struct bytes key)
{
    for (struct answers *each = context; each != NULL; each = each->options.beside)
        note_written(each, key);
}

void answers_add_place(struct answers *answers, struct bytes key)
{
    note_written(answers, key);
}

enum tally_err answers_add_versions(struct answers *answers)
{
    static const char tags[] = {TAG_REGISTRATION, TAG_STAGE};
    struct region *region = region_open();
    enum tally_err err = TALLY_OK;

    for (size_t t = 0; t < COUNT(tags) && err == TALLY_OK; t++) {
        struct state_keys names;

        err = state_keys_read(answers->replay, tags[t], text_bytes("model/"),
                              region_arena(region), &names, answers->options.diag);
        for (uint32_t i = 0; i < names.count; i++) {
            struct entry_key key;

            entry_key_make(tags[t], names.items[i].data, names.items[i].size, &key);
            note_written(answers, bytes_of(key.data, key.size));
        }
    }
    region_close(region);
    return err;
}

void answers_add_endpoint(struct answers *answers, const char *endpoint)
{
    struct entry_key key;

    entry_key_make(TAG_ENDPOINT, endpoint, strlen(endpoint), &key);
    answers_add_place(answers, bytes_of(key.data, key.size));
}

void answers_add_alias(struct answers *answers, const char *model, const char *environment,
                       const char *alias)
{
    char text[sizeof(struct entry_key)];

    (void)snprintf(text, sizeof text, "%c%s %s %s", TAG_ALIAS, model, environment, alias);
    out_put(answers->written, text, json_null());
}

static enum tally_err on_before(void *context, const struct replay_item *item)
{
    enum tally_err err = TALLY_OK;

    for (struct answers *each = context; each != NULL && err == TALLY_OK;
         each = each->options.beside) {
        const struct answers_options *options = &each->options;

        err = answers_advance(each, item->record.time_ms);
        if (err == TALLY_OK && options->before != NULL)
            err = options->before(options->context, item);
    }
    return err;
}

enum tally_err answers_follow(struct answers *answers, const struct replay_item *record)
{
    enum tally_err err = TALLY_OK;
    const char *key;
    json_t *value;

    if (record != NULL && report_allowed(record) &&
        record->event.type == EVENT_LEDGER_RECOVERED) {
        answers->options.from = 0;
        for (uint32_t i = 0; i < answers->count; i++) {
            answers->items[i]->is_no = false;
            outdate(answers, answers->items[i]);
        }
    }
    if (replay_size(answers->replay) < answers->options.from) return TALLY_OK;
    json_object_foreach(answers->written, key, value)
    {
        if (err != TALLY_OK) break;
        const struct entries *entries = replay_entries(answers->replay, answers->options.diag);

        if (!names_items(answers, key[0]))
            err = follow_summary(answers, entries, key);
        else if (answers->options.visit_stop != NULL)
            follow_version(answers, key + 1);
        else
            err = follow_place(answers, entries, key);
    }
    /* Clearing takes time in proportion to the largest size that the object has had. */
    if (json_object_size(answers->written) > 0) {
        json_decref(answers->written);
        answers->written = json_object();
    }
    if (answers->outdated_count > 1)
        qsort(answers->outdated, answers->outdated_count, sizeof *answers->outdated,
              compare_u32);
    for (size_t i = 0; i < answers->outdated_count && err == TALLY_OK; i++) {
        answers->items[answers->outdated[i]]->outdated = false;
        err = evaluate(answers, answers->outdated[i], record);
    }
    answers->outdated_count = 0;
    return err;
}

/* ---- opening ---- */

struct answers *answers_open(struct ledger_replay *replay,
                             const struct answers_options *options)
{
    struct answers *answers = alloc_or_stop(sizeof *answers);

    *answers = (struct answers){.replay = replay,
                                .options = *options,
                                .written = json_object(),
                                .summaries = json_object(),
                                .region = region_open()};
    replay_observe(replay, &(struct replay_observer){answers, on_before, on_written});
    return answers;
}

void answers_close(struct answers *answers)
{
    if (answers == NULL) return;
    region_close(answers->region);
    free((void *)answers->items);
    free(answers->outdated);
    free(answers->timers);
    json_decref(answers->written);
    json_decref(answers->summaries);
    free(answers);
}

uint64_t answers_evaluated(const struct answers *answers)
{
    return answers->evaluated;
}
