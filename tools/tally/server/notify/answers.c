/* Follows the answers of everything that serves, with work in proportion to what changes.
 *
 * Each evaluation records the keys that it reads. A write of the replay marks the readers of
 * its key as outdated, and they are evaluated after the batch. A heap of timers has the next
 * time at which each answer can change by itself. Both may name too many items, but never too
 * few. Items keep their numbers for ever, which gives the changes of one record a stable
 * order. */
#include "server/notify/answers.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdlib.h>

#include "base/alloc.h"
#include "base/assert.h"
#include "base/count.h"
#include "crypto/hash.h"
#include "governance/state/entry.h"
#include "governance/state/governance.h"
#include "governance/state/subject.h"
#include "ledger/views/place.h"
#include "output/out.h"
#include "report/report.h"

/* ---- the readers of each key ---- */

/* A reader is a small number. Its set only grows, and keys are stored as 64-bit hashes. */

/* The index's part of a reader. The caller stores it, and sets `newest` to 0 at first. */
struct read_set {
    uint32_t reader;
    uint32_t newest;
};

enum { SLOTS_FIRST = 1024 };

/* One key of one reader. It is in two lists, which end with the number 0. */
struct link {
    uint64_t key;
    uint32_t reader;
    uint32_t older_of_key, older_of_reader;
};

struct slot {
    uint64_t key;
    uint32_t newest;  /* 0: the slot is free */
    uint32_t reading; /* equal to sets->reading: the present reader has the key */
};

struct read_sets {
    struct slot *slots; /* open addressing; at most half are used */
    size_t slots_count, keys_count;
    struct link *links; /* from 1 */
    size_t links_count, links_capacity;
    struct entries from;
    struct read_set *set;
    uint32_t reading;
};

static uint64_t hash_of(struct bytes key)
{
    struct tally_hash hash;
    uint64_t number;

    hash_leaf(key.data, key.size, &hash);
    memcpy(&number, hash.bytes, sizeof number);
    return number;
}

/* Returns the slot of the key, or the free one where it belongs. */
static struct slot *find_slot(const struct read_sets *sets, uint64_t key)
{
    for (size_t at = key;; at++) {
        struct slot *slot = &sets->slots[at & (sets->slots_count - 1)];

        if (slot->newest == 0 || slot->key == key) return slot;
    }
}

/* Makes room for one more key and one more link. */
static bool reserve_link(struct read_sets *sets)
{
    if (sets->links_count >= UINT32_MAX ||
        !ARRAY_RESERVE(sets->links, sets->links_capacity, sets->links_count + 1))
        return false;
    if (2 * sets->keys_count < sets->slots_count) return true;
    struct slot *old = sets->slots, *slots = calloc(2 * sets->slots_count, sizeof *slots);
    const size_t count = sets->slots_count;

    if (slots == NULL) return false;
    sets->slots = slots;
    sets->slots_count = 2 * count;
    for (size_t i = 0; i < count; i++)
        if (old[i].newest != 0) *find_slot(sets, old[i].key) = old[i];
    free(old);
    return true;
}

static bool note_read(struct read_sets *sets, const struct entry_key *entry_key)
{
    const uint64_t key = hash_of(bytes_of(entry_key->data, entry_key->size));

    if (!reserve_link(sets)) return false;
    struct slot *slot = find_slot(sets, key);
    const uint32_t number = (uint32_t)sets->links_count;

    if (slot->reading == sets->reading) return true;
    sets->links[sets->links_count++] =
        (struct link){key, sets->set->reader, slot->newest, sets->set->newest};
    sets->keys_count += slot->newest == 0;
    *slot = (struct slot){key, number, sets->reading};
    sets->set->newest = number;
    return true;
}

static enum tally_err get_recorded(void *context, const struct entry_key *key,
                                   struct arena *arena, struct bytes *ret_value,
                                   struct tally_diag *diag)
{
    struct read_sets *sets = context;

    if (!note_read(sets, key)) return TALLY_E_NO_MEMORY;
    return sets->from.get(sets->from.context, key, arena, ret_value, diag);
}

static enum tally_err get_subject(void *context, const struct entry_key *key, bool *ret_found,
                                  struct subject_state *ret_subject_state,
                                  struct tally_diag *diag)
{
    struct read_sets *sets = context;

    if (!note_read(sets, key)) return TALLY_E_NO_MEMORY;
    return sets->from.subject(sets->from.context, key, ret_found, ret_subject_state, diag);
}

/* Returns entries that read `from`, and add each key to `set`. They are valid until the next
 * call. `from` must have the fast path for subjects. */
static struct entries read_sets_record(struct read_sets *sets, struct read_set *set,
                                       const struct entries *from)
{
    if (++sets->reading == 0) {
        for (size_t i = 0; i < sets->slots_count; i++) sets->slots[i].reading = 0;
        sets->reading = 1;
    }
    sets->from = *from;
    sets->set = set;
    for (uint32_t at = set->newest; at != 0; at = sets->links[at].older_of_reader)
        find_slot(sets, sets->links[at].key)->reading = sets->reading;
    return (struct entries){.get = get_recorded,
                            .subject = get_subject,
                            .context = sets,
                            .arena = from->arena,
                            .diag = from->diag};
}

/* Returns 0 if no reader has read this key. */
static uint32_t newest_link(const struct read_sets *sets, struct bytes key)
{
    return sets->keys_count == 0 ? 0 : find_slot(sets, hash_of(key))->newest;
}

/* ---- the followed items ---- */

enum { TAG_ENDPOINT = 'd', TAG_ALIAS = 'j', TAG_SUBJECT = 's', TAG_GOVERNANCE = 'g' };

struct followed {
    struct answer_item item;
    const char *version; /* as deployed, or "" */
    struct read_set reads;
    uint64_t changes_ms; /* of its answer */
    uint64_t basis;      /* as in struct answer_change */
    bool serves, is_no, outdated;
};

struct timer {
    uint64_t time_ms;
    uint32_t number; /* of an item; the timer is void unless that has this `changes_ms` */
};

struct answers {
    struct ledger_replay *replay;
    struct answers_options options;
    struct arena *arena; /* the texts of the items */
    struct read_sets read_sets;
    struct followed *items; /* including those that no longer serve */
    uint32_t *outdated;     /* the numbers of the items with that flag */
    size_t count, capacity, outdated_count, outdated_capacity;
    struct timer *timers; /* a binary heap, the earliest first */
    size_t timers_count, timers_capacity;
    /* These objects have keys of the state, with a space for each zero byte. */
    json_t *written;   /* the keys that are still to be examined */
    json_t *places;    /* endpoint or alias -> "root model" -> the number of the item */
    json_t *summaries; /* subject or governance -> summarise() of its value */
    uint64_t clock_ms, evaluated;
    bool no_memory;
};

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

static const struct entries *entries_of(const struct answers *answers)
{
    return replay_entries(answers->replay, answers->options.diag);
}

static void outdate(struct answers *answers, uint32_t number)
{
    struct followed *followed = &answers->items[number];

    if (followed->outdated || !followed->serves) return;
    ASSERT(answers->outdated_count < answers->count);
    followed->outdated = true;
    answers->outdated[answers->outdated_count++] = number;
}

static void outdate_readers(struct answers *answers, struct bytes key)
{
    const struct read_sets *sets = &answers->read_sets;

    for (uint32_t at = newest_link(sets, key); at != 0; at = sets->links[at].older_of_key)
        outdate(answers, sets->links[at].reader);
}

static enum tally_err evaluate(struct answers *answers, uint32_t number,
                               const struct replay_item *record)
{
    struct followed *followed = &answers->items[number];
    const struct answer_item *item = &followed->item;
    const struct eligibility_question question = {.root = item->root,
                                                  .environment = text_bytes(item->environment),
                                                  .model = item->model[0] == '\0' ? NULL
                                                                                  : item->model,
                                                  .time_ms = answers->clock_ms};
    const bool was_no = followed->is_no;
    struct eligibility found;

    if (!followed->serves) return TALLY_OK;
    const struct entries entries =
        read_sets_record(&answers->read_sets, &followed->reads, entries_of(answers));
    enum tally_err err = eligibility_answer(&entries, &question, &found);

    if (err != TALLY_OK) return err;
    answers->evaluated++;
    if (record != NULL) followed->basis = replay_size(answers->replay);
    if (found.changes_ms != 0 && found.changes_ms != followed->changes_ms)
        err = timer_add(answers, (struct timer){found.changes_ms, number});
    followed->changes_ms = found.changes_ms;
    followed->is_no = found.answer.check.answer != TALLY_OK;
    if (err != TALLY_OK || was_no == followed->is_no) return err;
    const struct answer_change change = {
        .item = item,
        .version =
            followed->version[0] != '\0' ? followed->version : found.answer.check.version,
        .answer = &found.answer,
        .record = record,
        .size = replay_size(answers->replay),
        .basis = followed->basis,
        .time_ms = record != NULL ? record->record.time_ms : answers->clock_ms};

    return answers->options.visit(answers->options.context, &change);
}

enum tally_err answers_advance(struct answers *answers, uint64_t time_ms)
{
    enum tally_err err = TALLY_OK;

    while (err == TALLY_OK && answers->timers_count > 0 &&
           answers->timers[0].time_ms <= time_ms) {
        const struct timer timer = timer_take(answers);

        if (timer.time_ms != answers->items[timer.number].changes_ms) continue;
        answers->clock_ms = timer.time_ms;
        err = evaluate(answers, timer.number, NULL);
    }
    if (time_ms > answers->clock_ms) answers->clock_ms = time_ms;
    return err;
}

/* ---- what serves ---- */

static const char *copy_text(struct answers *answers, const char *text)
{
    const char *copy = arena_strdup(answers->arena, text);

    answers->no_memory |= copy == NULL;
    return copy == NULL ? "" : copy;
}

/* Returns the number of the new item, or NULL without memory. */
static json_t *add_item(struct answers *answers, const struct answer_item *item,
                        const char *version)
{
    const uint32_t number = (uint32_t)answers->count;

    if (!ARRAY_RESERVE(answers->items, answers->capacity, answers->count + 1) ||
        !ARRAY_RESERVE(answers->outdated, answers->outdated_capacity, answers->count + 1))
        return NULL;
    answers->items[answers->count++] =
        (struct followed){.item = {.endpoint = copy_text(answers, item->endpoint),
                                   .alias = copy_text(answers, item->alias),
                                   .environment = copy_text(answers, item->environment),
                                   .model = copy_text(answers, item->model),
                                   .root = item->root},
                          .version = copy_text(answers, version),
                          .reads = {.reader = number},
                          .serves = true};
    outdate(answers, number);
    return json_integer(number);
}

/* Reads the endpoint or the alias with this key. Everything lives in the entries' arena. */
static enum tally_err read_place(const struct entries *entries, const char *text,
                                 struct answer_item *ret_item, struct endpoint *ret_served)
{
    struct entry_key key;
    struct place place;

    *ret_served = (struct endpoint){.count = 0};
    entry_key_make(text[0], text + 1, strlen(text + 1), &key);
    for (size_t i = 0; i < key.size; i++)
        if (key.data[i] == ' ') key.data[i] = 0;
    const enum tally_err err = place_read(entries, &key, &place);

    if (err != TALLY_OK) return err;
    *ret_served = place.served;
    *ret_item = (struct answer_item){
        .endpoint = place.subject, .alias = "", .environment = place.environment};
    if (place.alias == NULL) return TALLY_OK;
    ret_item->endpoint = "";
    ret_item->alias = arena_printf(entries->arena, "%s@%s", place.subject, place.alias);
    return ret_item->alias == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* Adds the items that a place has begun to serve, and ends those that it no longer serves. */
static enum tally_err follow_place(struct answers *answers, const char *key)
{
    json_t *before = json_object_get(answers->places, key), *now = json_object(), *number;
    char model[LIMIT_SUBJECT_SIZE + 1], hex[OUT_HEX_SIZE], name[sizeof model + sizeof hex];
    struct answer_item item;
    struct endpoint served;
    const char *old;
    int status = 0;
    const enum tally_err err = read_place(entries_of(answers), key, &item, &served);

    for (uint32_t i = 0; err == TALLY_OK && i < served.count && status == 0; i++) {
        const struct served *one = &served.items[i];
        const bool observed = one->how == SERVED_OBSERVED;

        /* An observation of a deployed artifact has the question of the deployment. */
        if (observed && (endpoint_find(&served, SERVED_LIVE, &one->manifest_root) != NULL ||
                         endpoint_find(&served, SERVED_ROLLOUT, &one->manifest_root) != NULL))
            continue;
        item.root = one->manifest_root;
        item.model = observed ? "" : subject_top_copy(one->version, model);
        (void)snprintf(name, sizeof name, "%s %s", out_hex(item.root.bytes, hex), item.model);
        if (json_object_get(now, name) != NULL) continue;
        number = json_incref(json_object_get(before, name));
        if (number == NULL)
            number = add_item(answers, &item, one->version);
        else if (strcmp(answers->items[report_number(number)].version, one->version) != 0)
            answers->items[report_number(number)].version = copy_text(answers, one->version);
        status = json_object_set_new(now, name, number);
    }
    json_object_foreach(before, old, number)
    {
        if (json_object_get(now, old) == NULL)
            answers->items[report_number(number)].serves = false;
    }
    status |= json_object_set_new(answers->places, key, now);
    return err == TALLY_OK && status != 0 ? TALLY_E_NO_MEMORY : err;
}

/* ---- writes ---- */

/* Many answers read the governance state and the state of their model, and unrelated events
 * such as a hold or an alias rewrite both. The summary omits the counters and the hash chain
 * that those events change, on which no verdict depends. */
static enum tally_err summarise(const struct entries *entries, const char *key,
                                json_t **ret_summary)
{
    struct governance governance;
    struct subject_state subject;
    bool found = false;
    enum tally_err err;

    if (key[0] == TAG_GOVERNANCE) {
        err = governance_get(entries, &governance);
        if (err != TALLY_OK) return err;
        *ret_summary = json_sprintf(
            "%" PRIu32 " %" PRIu32 " %" PRIu64 " %" PRIu64 " %" PRIu64 " %" PRIu64,
            governance.level, governance.key_compromises, governance.compromised_from,
            governance.newest, governance.effective_ms, governance.recovery.index);
    } else {
        err = subject_state_find(entries, key + 1, strlen(key + 1), &found, &subject);
        if (err != TALLY_OK) return err;
        *ret_summary =
            json_sprintf("%d%d%d%d %" PRIu64, subject.registered, subject.has_bytes,
                         subject.ended, subject.failed, subject.ended ? subject.head_index : 0);
    }
    return *ret_summary == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

static enum tally_err follow_summary(struct answers *answers, const char *key)
{
    json_t *summary = NULL;
    const enum tally_err err = summarise(entries_of(answers), key, &summary);

    if (err != TALLY_OK) return err;
    if (!json_equal(summary, json_object_get(answers->summaries, key)))
        outdate_readers(answers, text_bytes(key));
    return json_object_set_new(answers->summaries, key, summary) == 0 ? TALLY_OK
                                                                      : TALLY_E_NO_MEMORY;
}

static void on_written(void *context, struct bytes key)
{
    struct answers *answers = context;
    const char tag = (char)key.data[0];
    const bool summarised = tag == TAG_SUBJECT || (tag == TAG_GOVERNANCE && key.size == 1);
    char text[sizeof(struct entry_key)];

    if (!summarised) outdate_readers(answers, key);
    if (summarised ? newest_link(&answers->read_sets, key) == 0
                   : tag != TAG_ENDPOINT && tag != TAG_ALIAS)
        return;
    for (size_t i = 0; i < key.size; i++)
        text[i] = (char)(key.data[i] == 0 ? ' ' : key.data[i]);
    text[key.size] = '\0';
    answers->no_memory |= json_object_set_new_nocheck(answers->written, text, json_null()) != 0;
}

void answers_add_place(struct answers *answers, struct bytes key)
{
    on_written(answers, key);
}

static enum tally_err on_before(void *context, const struct replay_item *item)
{
    struct answers *answers = context;
    const struct answers_options *options = &answers->options;
    const enum tally_err err = answers_advance(answers, item->record.time_ms);

    return err == TALLY_OK && options->before != NULL ? options->before(options->context, item)
                                                      : err;
}

enum tally_err answers_follow(struct answers *answers, const struct replay_item *record)
{
    enum tally_err err = TALLY_OK;
    const char *key;
    json_t *value;

    if (report_allowed(record) && record->event.type == EVENT_LEDGER_RECOVERED) {
        answers->options.from = 0;
        for (uint32_t i = 0; i < answers->count; i++) {
            answers->items[i].is_no = false;
            outdate(answers, i);
        }
    }
    if (replay_size(answers->replay) < answers->options.from) return TALLY_OK;
    json_object_foreach(answers->written, key, value)
    {
        if (err != TALLY_OK) break;
        err = key[0] == TAG_ENDPOINT || key[0] == TAG_ALIAS ? follow_place(answers, key)
                                                            : follow_summary(answers, key);
    }
    /* Clearing takes time in proportion to the largest size that the object has had. */
    if (json_object_size(answers->written) > 0) {
        json_decref(answers->written);
        answers->written = json_object();
    }
    if (answers->no_memory || answers->written == NULL) return TALLY_E_NO_MEMORY;
    if (answers->outdated_count > 1)
        qsort(answers->outdated, answers->outdated_count, sizeof *answers->outdated,
              compare_u32);
    for (size_t i = 0; i < answers->outdated_count && err == TALLY_OK; i++) {
        answers->items[answers->outdated[i]].outdated = false;
        err = evaluate(answers, answers->outdated[i], record);
    }
    answers->outdated_count = 0;
    return err;
}

/* ---- opening ---- */

enum tally_err answers_open(struct ledger_replay *replay, const struct answers_options *options,
                            struct answers **ret_answers)
{
    struct answers *answers = malloc(sizeof *answers);

    if (answers == NULL) return TALLY_E_NO_MEMORY;
    *answers = (struct answers){.replay = replay,
                                .options = *options,
                                .written = json_object(),
                                .places = json_object(),
                                .summaries = json_object(),
                                .read_sets = {.slots = calloc(SLOTS_FIRST, sizeof(struct slot)),
                                              .slots_count = SLOTS_FIRST,
                                              .links_count = 1}};
    if (answers->written == NULL || answers->places == NULL || answers->summaries == NULL ||
        arena_open(0, &answers->arena) != TALLY_OK || answers->read_sets.slots == NULL) {
        answers_close(answers);
        return TALLY_E_NO_MEMORY;
    }
    replay_observe(replay, &(struct replay_observer){answers, on_before, on_written});
    *ret_answers = answers;
    return TALLY_OK;
}

void answers_close(struct answers *answers)
{
    if (answers == NULL) return;
    arena_close(answers->arena);
    free(answers->read_sets.slots);
    free(answers->read_sets.links);
    free(answers->items);
    free(answers->outdated);
    free(answers->timers);
    json_decref(answers->written);
    json_decref(answers->places);
    json_decref(answers->summaries);
    free(answers);
}

uint64_t answers_evaluated(const struct answers *answers)
{
    return answers->evaluated;
}
