#include <stdlib.h>
#include <string.h>

#include "artifact/manifest.h"
#include "base/alloc.h"
#include "base/assert.h"
#include "base/count.h"
#include "base/os/clock.h"
#include "base/text/text.h"
#include "client/perform.h"
#include "client/reach.h"
#include "client/terms.h"
#include "crypto/hash.h"
#include "gate/check/gate.h"
#include "gate/check/last_answer.h"
#include "gate/enforcement/assessment.h"
#include "gate/models/thread.h"
#include "gate/models/tracker_internal.h"
#include "governance/eligibility/mismatch.h"
#include "program/allocated.h"
#include "wire/trust_holder.h"

/* ---- questions ---- */

const struct tally_question *asked_question(struct asked *asked)
{
    asked->question.check.manifest_root = asked->root.bytes;
    asked->question.base_root = hash_is_zero(&asked->base_root) ? NULL : asked->base_root.bytes;
    asked->question.weights = asked->weights;
    return &asked->question;
}

/* Adopts the hashes of a question, which the listeners ask from then on. */
static void set_asked(struct followed *followed, const struct tally_question *question)
{
    struct asked *to = &followed->asked;

    *to = (struct asked){.question = followed->given};
    memcpy(to->root.bytes, question->check.manifest_root, TALLY_HASH_BYTES);
    if (question->base_root != NULL)
        memcpy(to->base_root.bytes, question->base_root, TALLY_HASH_BYTES);
    to->question.weights_count = question->weights_count;
    for (size_t i = 0; i < question->weights_count; i++) to->weights[i] = question->weights[i];
    followed->known.root = to->root;
}

static const uint8_t *copy_hash(struct region *region, const uint8_t *hash)
{
    return hash == NULL ? NULL : region_copy(region, bytes_of(hash, TALLY_HASH_BYTES)).data;
}

static struct tally_gate_files copy_files(struct region *region, struct tally_gate_files files)
{
    const struct tally_manifest *from = files.manifest;

    if (from == NULL) return files;
    struct tally_manifest *manifest = region_alloc(region, sizeof *manifest);
    struct tally_manifest_file *list = region_zalloc(region, from->files_count, sizeof *list);
    const char **ignored = region_zalloc(region, from->ignored_count, sizeof *ignored);

    for (size_t i = 0; i < from->files_count; i++) {
        list[i] = from->files[i];
        list[i].path = region_strdup(region, list[i].path);
    }
    for (size_t i = 0; i < from->ignored_count; i++)
        ignored[i] = region_strdup(region, from->ignored[i]);
    *manifest = *from;
    manifest->files = list;
    manifest->ignored = ignored;
    manifest_copy_attachment(from, region_arena(region), manifest);
    files.manifest = manifest;
    files.directory = region_strdup(region, files.directory);
    return files;
}

struct followed *tracker_follow(struct tracker *tracker, const struct tally_question *question,
                                struct tally_gate_files artifact, struct tally_gate_files base,
                                bool has_twin)
{
    struct region *region = region_open();
    struct followed *followed = region_zalloc(region, 1, sizeof *followed);

    followed->region = region;
    followed->holders = 1;
    followed->artifact = copy_files(region, artifact);
    followed->base = copy_files(region, base);
    followed->behaviour = artifact.behaviour;
    followed->state.has_twin = has_twin;
    followed->given = *question;
    followed->given.check.manifest_root = copy_hash(region, question->check.manifest_root);
    followed->given.base_root = copy_hash(region, question->base_root);
    set_asked(followed, question);
    (void)pthread_mutex_lock(&tracker->lock);
    ALLOCATED(ARRAY_RESERVE(tracker->items, tracker->capacity, tracker->count + 1));
    tracker->items[tracker->count++] = followed;
    (void)pthread_cond_broadcast(&tracker->changed);
    (void)pthread_mutex_unlock(&tracker->lock);
    return followed;
}

void tracker_renew(struct tracker *tracker, struct followed *followed, const char *base)
{
    (void)pthread_mutex_lock(&tracker->lock);
    if (base != NULL && !text_same(base, followed->base.directory))
        followed->base.directory = region_strdup(followed->region, base);
    answer_state_retry(&followed->state);
    (void)pthread_mutex_unlock(&tracker->lock);
}

void followed_release(struct followed *followed)
{
    ASSERT(followed->holders > 0);
    if (--followed->holders == 0) region_close(followed->region);
}

void tracker_drop(struct tracker *tracker, struct followed *followed)
{
    size_t at = 0;

    (void)pthread_mutex_lock(&tracker->lock);
    while (tracker->items[at] != followed) at++;
    tracker->items[at] = tracker->items[--tracker->count];
    followed_release(followed);
    (void)pthread_mutex_unlock(&tracker->lock);
}

static struct pace pace_of(const struct tracker *tracker)
{
    return (struct pace){tracker->options.max_age_ms, tracker->count,
                         tracker->options.cache != NULL && !tracker->objected};
}

struct known tracker_read(struct tracker *tracker, struct followed *followed)
{
    (void)pthread_mutex_lock(&tracker->lock);
    struct known known = followed->known;

    known.assessment = *answer_state_read(&followed->state, pace_of(tracker));
    known.cause = followed->state.cause;
    known.checked = followed->state.checked;
    known.answered = followed->state.had_yes || known.assessment.outcome == TALLY_OUTCOME_NO;
    (void)pthread_mutex_unlock(&tracker->lock);
    return known;
}

void tracker_doubt_all(struct tracker *tracker, bool forgets_position)
{
    for (size_t i = 0; i < tracker->count; i++)
        answer_state_doubt(&tracker->items[i]->state, forgets_position);
    (void)pthread_cond_broadcast(&tracker->changed);
}

/* ---- one check ---- */

enum {
    LOOK_MS = 500,         /* how soon a wait notices a suspension */
    SHARED_MS = 1000,      /* how long one failure stands for those of other questions */
    SLOW_FAILURES_MAX = 3, /* in a row, before the questions that wait get the last one */
    NOTE_MS = 60 * 1000,   /* between two notes about failed confirmations */
    EXTRAS_MAX = 7,        /* checkers, in addition to the two permanent ones */
    WAITING_PER_EXTRA = 4, /* questions; a new connection costs as much time as three checks */
};

/* A thread that checks, with its own client.
 *
 * An extra checker runs only while the nodes answer, and records only their answers. If it gets
 * none, it leaves the question to the permanent checker and ends. That checker alone judges
 * failures and answers from the cache, so a node that refuses further connections causes no
 * outage. */
struct checker {
    struct tracker *tracker;
    bool confirms; /* it takes the questions that have had a yes, and reads no files */
    bool is_extra;
    struct tally_client *client;
    struct buffer *trust;
    bool trust_unusable;
    uint64_t rotate_ms, note_ms;
    /* Each question would wait for the same outage, so the last failure is shared. */
    struct tally_assessment failure;
    uint64_t shared_until_ms;
    unsigned slow_failures;
};

/* What a thread takes from a question, and what it finds. */
struct attempt {
    struct asked asked;
    const struct tally_question *question;
    struct tally_gate gate;
    struct tally_hash other_root;
    const char *location; /* of the artifact, until the check ends */
    bool first, leased;
    uint64_t sent_ms;
    uint32_t timeout_ms;
    struct tally_assessment found;
    struct tally_gate_result *result; /* or NULL */
};

static enum tally_err reload_trust(struct checker *checker, struct tally_diag *diag)
{
    struct tracker *tracker = checker->tracker;
    const char *path = tracker->options.cluster.trust_file;

    if (path == NULL) return TALLY_OK;
    struct buffer *before = checker->trust == NULL ? NULL : buffer_hold(checker->trust);
    const enum tally_err err = trust_holder_read(path, &checker->trust, diag);
    const bool changed = before != checker->trust;

    buffer_release(before);
    if (checker->trust == NULL) return err;
    if (err != TALLY_OK && !checker->trust_unusable)
        output_note(tracker->options.output,
                    "the trust file is unusable, so its last content stays in use: %s",
                    diag->text);
    checker->trust_unusable = err != TALLY_OK;
    if (!checker->confirms || !changed) return TALLY_OK;
    (void)pthread_mutex_lock(&tracker->lock);
    tracker_doubt_all(tracker, true); /* another file may date the history differently */
    (void)pthread_mutex_unlock(&tracker->lock);
    return TALLY_OK;
}

/* Only the very first check has all of --timeout, because others wait behind each. */
static enum tally_err prepare_client(struct checker *checker, uint32_t timeout_ms,
                                     struct tally_diag *diag)
{
    const struct cluster_options *cluster = &checker->tracker->options.cluster;
    const struct client_terms brief = {(uint32_t)min_u64(cluster->timeout_ms, timeout_ms),
                                       true};
    const bool is_new = checker->client == NULL;
    const enum tally_err err =
        is_new ? cluster_connect(cluster, true, &checker->client, diag) : TALLY_OK;

    if (err != TALLY_OK) return err;
    client_demand_newest(checker->client);
    if (!is_new || checker->confirms || checker->is_extra)
        client_set_terms(checker->client, brief);
    if (clock_boot_ms() < checker->rotate_ms) return TALLY_OK;
    if (!is_new) client_next_node(checker->client);
    checker->rotate_ms = clock_boot_ms() + LEASE_TURN_MS;
    return TALLY_OK;
}

/* A check also asks the members that the cache knows. If no listener has a node that responds,
 * one starts at the node that has answered, and learns of the others from it. */
static void share_node(const struct checker *checker)
{
    struct tracker *tracker = checker->tracker;

    (void)pthread_mutex_lock(&tracker->lock);
    if (tracker->silent == tracker->urls_count && client_server(checker->client) == NULL)
        listeners_add(tracker, reach_url(client_reach(checker->client)));
    (void)pthread_mutex_unlock(&tracker->lock);
}

static void assess(const struct checker *checker, const struct tally_gate *gate,
                   struct attempt *check)
{
    const struct gate_repeat repeat = {checker->confirms, .other_root = check->other_root};
    struct tally_assessment stored;

    tally_gate_result_free(check->result);
    check->result = NULL;
    (void)!gate_assess(cluster_of(checker->client), gate, check->question, repeat,
                       &check->found, &check->result, NULL);
    const struct tally_gate_result *result = check->result;

    if (result != NULL && !result->cached) share_node(checker);
    if (result == NULL || !result->cached || check->found.outcome != TALLY_OUTCOME_NO) return;
    if (last_answer_find_stop(&(struct cache){gate, result->question}, check->found.size,
                              &stored) &&
        stored.code != TALLY_E_WARNING)
        check->found = stored;
}

/* A strict check hashes the files after any node's yes, also in an outage. A repeated one
 * therefore gets them only once the ledger's verified answer is yes. */
static void ask(const struct checker *checker, struct attempt *check)
{
    struct tally_gate without_files = check->gate;

    if (check->question->strict && !checker->confirms && !check->first) {
        without_files.artifact = without_files.base = (struct tally_gate_files){0};
        assess(checker, &without_files, check);
        if (check->found.outcome != TALLY_OUTCOME_YES) return;
    }
    assess(checker, &check->gate, check);
}

static void remember_failure(struct checker *checker, const struct attempt *check)
{
    const struct tally_gate_result *result = check->result;
    const struct tally_assessment *found = &check->found;
    const uint64_t now_ms = clock_boot_ms();
    const bool is_slow =
        now_ms - check->sent_ms >= client_terms(checker->client).timeout_ms / 2;

    if (result == NULL) checker->rotate_ms = 0;
    checker->slow_failures = result == NULL && is_slow ? checker->slow_failures + 1 : 0;
    if (result != NULL && result->cached && result->next_source != TALLY_CACHE_FALLBACK)
        checker->failure = assessment_of_outage(result->warning, true);
    else if (found->outcome == TALLY_OUTCOME_OUTAGE)
        checker->failure = assessment_of_outage(found->why.text, found->may_fail_open);
    else if (found->may_fail_open) /* a stored no */
        checker->failure = assessment_of_outage("no node answered", true);
    else if (found->outcome == TALLY_OUTCOME_FAILURE &&
             checker->slow_failures >= SLOW_FAILURES_MAX)
        checker->failure = *found;
    else
        return;
    checker->shared_until_ms = now_ms + SHARED_MS;
}

static void run_check(struct checker *checker, struct attempt *check)
{
    const bool shares = check->sent_ms < checker->shared_until_ms;
    const bool in_outage = shares && checker->failure.outcome == TALLY_OUTCOME_OUTAGE;
    struct tally_diag why = {""};
    enum tally_err err = reload_trust(checker, &why);

    if (err == TALLY_OK) err = prepare_client(checker, check->timeout_ms, &why);
    if (err != TALLY_OK) {
        check->found = assessment_of_error(err, why.text);
        return;
    }
    if (checker->trust != NULL) {
        check->gate.trust = checker->trust->data;
        check->gate.trust_size = checker->trust->size;
    }
    if (in_outage && check->gate.cache != NULL && !check->leased) {
        check->gate.source = TALLY_CACHE_NO_QUORUM;
        ask(checker, check);
        /* A start decides all models from the cache before it waits for the nodes again. */
        if (check->first) checker->shared_until_ms = clock_boot_ms() + SHARED_MS;
    } else if (in_outage || (shares && (check->first || check->leased))) {
        check->found = checker->failure;
    } else {
        ask(checker, check);
        remember_failure(checker, check);
    }
}

/* ---- the threads ---- */

/* The caller holds the lock. */
static bool may_take(const struct checker *checker, const struct followed *followed)
{
    return !followed->in_check && followed->state.had_yes == checker->confirms &&
           !(checker->is_extra && followed->bars_extras);
}

/* Returns NULL if an extra checker has waited in vain. The caller holds the lock. */
static struct followed *await_due(const struct checker *checker)
{
    struct tracker *tracker = checker->tracker;
    const uint64_t idle_until_ms = checker->is_extra ? clock_boot_ms() + LOOK_MS : UINT64_MAX;

    for (;;) {
        const uint64_t now_ms = clock_boot_ms();
        uint64_t due_ms = now_ms + LOOK_MS;
        struct followed *next = NULL;

        for (size_t i = 0; i < tracker->count; i++) {
            struct followed *each = tracker->items[i];

            if (!may_take(checker, each) || each->state.due_ms >= due_ms) continue;
            next = each;
            due_ms = each->state.due_ms;
        }
        if (next != NULL && due_ms <= now_ms) return next;
        if (now_ms >= idle_until_ms) return NULL;
        const struct timespec until = clock_deadline(due_ms - now_ms);

        (void)pthread_cond_timedwait(&tracker->changed, &tracker->lock, &until);
    }
}

/* Returns NULL as await_due() does. */
static struct followed *begin_check(const struct checker *checker, struct attempt *ret_check)
{
    struct tracker *tracker = checker->tracker;

    (void)pthread_mutex_lock(&tracker->lock);
    struct followed *followed = await_due(checker);

    if (followed == NULL) {
        (void)pthread_mutex_unlock(&tracker->lock);
        return NULL;
    }
    followed->holders++;
    followed->in_check = true;
    *ret_check = (struct attempt){.asked = followed->asked,
                                  .gate = {.cache = tracker->options.cache,
                                           .max_age_ms = tracker->options.max_age_ms,
                                           .source = TALLY_CACHE_ONLINE},
                                  .other_root = followed->other_root,
                                  .location = followed->artifact.directory,
                                  .first = !followed->state.checked,
                                  .leased = followed->state.leased,
                                  .sent_ms = clock_boot_ms()};
    if (checker->confirms) {
        ASSERT(followed->state.had_yes); /* a first yes must come from a check with the files */
        ret_check->question = asked_question(&ret_check->asked);
    } else {
        ret_check->question = &followed->given;
        ret_check->gate.artifact = followed->artifact;
        ret_check->gate.base = followed->base;
        if (ret_check->first && !checker->is_extra)
            ret_check->gate.source = TALLY_CACHE_FALLBACK;
    }
    ret_check->timeout_ms = tracker->options.cache == NULL
                                ? LEASE_TURN_MS
                                : answer_state_timeout_ms(&followed->state);
    ret_check->gate.artifact.behaviour = followed->behaviour;
    (void)pthread_mutex_unlock(&tracker->lock);
    return followed;
}

static void describe_yes(const struct tally_gate_result *yes, struct known *to)
{
    const char *warning = yes->answer->check.warning;

    to->not_deployed = yes->question->strict && mismatch_is_warned(yes->answer);
    (void)snprintf(to->version, sizeof to->version, "%s", yes->answer->check.version);
    if (warning[0] != '\0')
        tally_diag_set(&to->warning, "%s%s", yes->verified ? "" : "the yes is unverified, and ",
                       warning);
    else if (!yes->verified)
        tally_diag_set(&to->warning, "the yes is unverified: %s", yes->unverified);
    else
        tally_diag_set(&to->warning, "%s",
                       yes->cached ? "the yes is from the cache" : yes->warning);
}

/* Returns true if the check has a yes that a later no has already ended. */
static bool end_check(const struct checker *checker, struct followed *followed,
                      const struct attempt *check)
{
    struct tracker *tracker = checker->tracker;
    const struct tally_gate_result *result = check->result;
    const bool is_yes = check->found.outcome == TALLY_OUTCOME_YES;

    (void)pthread_mutex_lock(&tracker->lock);
    ASSERT(followed->in_check); /* the outcomes of two checks could arrive in either order */
    const bool taken = answer_state_take(&followed->state, pace_of(tracker), check->found,
                                         result, check->sent_ms);
    const bool is_ended = is_yes && !followed->state.had_yes;

    if (taken && result != NULL) {
        followed->bars_extras = true;
        if (is_yes) describe_yes(result, &followed->known);
        if (!hash_is_zero(&result->behaviour)) followed->behaviour = result->behaviour;
        followed->other_root = result->other_root;
        if (!checker->confirms) set_asked(followed, result->question);
    }
    /* A listener's last answer may be about another question, or older than this one. */
    if (!checker->confirms && taken)
        memset(followed->heard_size, 0, sizeof followed->heard_size);
    if (checker->confirms) tracker->objected = check->found.outcome == TALLY_OUTCOME_FAILURE;
    followed->in_check = false;
    followed_release(followed);
    (void)pthread_cond_broadcast(&tracker->changed);
    (void)pthread_mutex_unlock(&tracker->lock);
    return is_ended;
}

/* A failure changes nothing while a yes or a no lasts, so only this note shows it. */
static void report_failure(struct checker *checker, const struct attempt *check)
{
    if (check->first || check->result != NULL || check->sent_ms < checker->note_ms) return;
    output_note(checker->tracker->options.output, "cannot %s for %s: %s",
                checker->confirms ? "confirm the yes" : "repeat the check", check->location,
                check->found.why.text);
    checker->note_ms = check->sent_ms + NOTE_MS;
}

/* Ends a check without an outcome, so the question is still due. */
static void leave_question(struct tracker *tracker, struct followed *followed)
{
    (void)pthread_mutex_lock(&tracker->lock);
    followed->bars_extras = true;
    followed->in_check = false;
    followed_release(followed);
    (void)pthread_cond_broadcast(&tracker->changed);
    (void)pthread_mutex_unlock(&tracker->lock);
}

static void *run_checker(void *context);

static void start_checker(struct checker settings)
{
    struct checker *checker = alloc_or_stop(sizeof *checker);

    *checker = settings;
    thread_start(run_checker, checker);
}

static void start_extras(struct tracker *tracker)
{
    /* The permanent checkers report an unusable trust file. */
    const struct checker extra = {.tracker = tracker, .is_extra = true, .trust_unusable = true};
    const uint64_t now_ms = clock_boot_ms();
    size_t waiting = 0;

    (void)pthread_mutex_lock(&tracker->lock);
    for (size_t i = 0; i < tracker->count; i++)
        if (may_take(&extra, tracker->items[i]) && tracker->items[i]->state.due_ms <= now_ms)
            waiting++;
    for (; tracker->extras < min_u64(waiting / WAITING_PER_EXTRA, EXTRAS_MAX);
         tracker->extras++)
        start_checker(extra);
    (void)pthread_mutex_unlock(&tracker->lock);
}

/* Returns false if the checker, which is then an extra one, should end. */
static bool check_next(struct checker *checker)
{
    struct tracker *tracker = checker->tracker;
    struct attempt check;
    struct tally_diag why = {""};
    struct followed *followed = begin_check(checker, &check);

    if (followed == NULL) return false;
    run_check(checker, &check);
    if (checker->is_extra && check.result == NULL) {
        leave_question(tracker, followed);
        return false;
    }
    report_failure(checker, &check);
    if (end_check(checker, followed, &check) && check.gate.cache != NULL &&
        check.result != NULL &&
        cache_forget(&(struct cache){&check.gate, check.result->question}, NULL,
                     CACHE_ONE_ENVIRONMENT, &why) != TALLY_OK)
        output_note(tracker->options.output, "the cache could not be cleared: %s", why.text);
    if (!checker->confirms && !checker->is_extra && check.result != NULL &&
        !check.result->cached)
        start_extras(tracker);
    tally_gate_result_free(check.result);
    return true;
}

static void *run_checker(void *context)
{
    struct checker *checker = context;
    struct tracker *tracker = checker->tracker;

    (void)!reload_trust(checker, &(struct tally_diag){""});
    while (check_next(checker)) continue;
    tally_client_close(checker->client);
    buffer_release(checker->trust);
    free(checker);
    (void)pthread_mutex_lock(&tracker->lock);
    tracker->extras--;
    (void)pthread_mutex_unlock(&tracker->lock);
    return NULL;
}

struct tracker *tracker_open(const struct tracker_options *options)
{
    struct tracker *tracker = alloc_or_stop(sizeof *tracker);

    *tracker = (struct tracker){.options = *options, .lock = PTHREAD_MUTEX_INITIALIZER};
    clock_condition_init(&tracker->changed);
    (void)pthread_mutex_lock(&tracker->lock);
    listeners_add(tracker, options->cluster.urls);
    tracker->urls_named = tracker->urls_count;
    (void)pthread_mutex_unlock(&tracker->lock);
    start_checker((struct checker){.tracker = tracker});
    start_checker((struct checker){.tracker = tracker, .confirms = true});
    return tracker;
}
