/* Invariant: a replacement gets a yes only on the base of the first question. A server may keep
 * the old base in memory and load only the new adapter, or the reverse, and no check has
 * covered such a pair. */
#include "gate/watch/replacements.h"

#include <pthread.h>
#include <signal.h>
#include <stdlib.h>
#include <string.h>
#include <tally/inputs.h>

#include "artifact/adapter_base.h"
#include "artifact/location.h"
#include "artifact/manifest.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/scoped.h"
#include "client/perform.h"
#include "client/proof_age.h"
#include "formats/event/hosted.h"
#include "gate/check/result.h"
#include "gate/enforcement/assessment.h"
#include "wire/trust_holder.h"

enum {
    LOOK_MS = 1000,
    TIMEOUT_MS = 10000,  /* of a question about new files */
    REFUSALS_MAX = 2,    /* in a row, after which the thread pauses */
    READING_FACTOR = 10, /* such a pause is this much longer than the last check */
    CLOSE_MS = 500,      /* how long to wait for a thread that is busy */
};
enum { ARTIFACT, BASE, FOLDERS };

struct folder {
    const char *name;     /* NULL: it is not followed */
    const char *path;     /* that name as an absolute path */
    const char *location; /* that path, or the snapshot if the name is a hub id */
    struct tally_changes *changes;
    struct tally_hash behaviour;
    bool has_changed; /* at the last look */
};

struct replacements {
    /* Only the thread uses these while it runs. */
    struct arena *arena; /* owns what the others borrow */
    struct replacements_options options;
    struct tally_certificate certificate;
    struct tally_question question;
    struct folder folders[FOLDERS];
    struct buffer *trust;
    pthread_t thread;

    pthread_mutex_t lock; /* guards the rest, and is never held during I/O */
    pthread_cond_t changed;
    struct replacement *queue[REPLACEMENTS_MAX];
    size_t queued;
    bool stopping, ended;
    bool abandoned; /* replacements_close() has returned, so the thread frees everything */
};

/* ---- one replacement ---- */

/* It stands for a replacement that could not be allocated, and is never changed. */
static struct replacement unallocated = {
    .assessment = {.code = TALLY_E_NO_MEMORY,
                   .why = {"the files have changed, and there is no memory to check them"}}};

void replacement_free(struct replacement *replacement)
{
    if (replacement == nullptr || replacement == &unallocated) return;
    watch_close(replacement->watch);
    tally_gate_result_free(replacement->result);
    for (int i = 0; i < FOLDERS; i++) tally_manifest_free(&replacement->manifests[i]);
    arena_close(replacement->arena);
}

static bool is_same_root(const uint8_t *a, const uint8_t *b)
{
    return a == nullptr || b == nullptr ? a == b : memcmp(a, b, TALLY_HASH_BYTES) == 0;
}

bool replacement_is_of(const struct replacement *replacement,
                       const struct tally_question *question)
{
    const struct tally_question *asked =
        replacement->result != nullptr ? replacement->result->question : &replacement->question;

    return replacement->was_read && is_same_root(asked->base_root, question->base_root) &&
           is_same_root(asked->check.manifest_root, question->check.manifest_root);
}

/* Ends a replacement with an error that no later check can remove. */
static void fail_for_good(struct replacement *replacement, enum tally_err err, const char *why)
{
    struct tally_diag text;

    tally_diag_set(&text, "%.100s, and %s", replacement->what.text, why);
    replacement->assessment = assessment_of_error(err, text.text);
    replacement->can_repeat = false;
    watch_close(replacement->watch);
    replacement->watch = nullptr;
    tally_gate_result_free(replacement->result);
    replacement->result = nullptr;
}

void replacement_refuse(struct replacement *replacement)
{
    if (replacement == &unallocated) return;
    fail_for_good(replacement, TALLY_E_MISMATCH,
                  "the gate cannot follow a further version; restart the model server");
}

/* ---- reading the new files ---- */

/* Returns where a loader would find the folder now: at its path, or else in the Hub's cache. */
static const char *locate(const struct folder *folder, char snapshot[DISK_PATH_MAX])
{
    if (location_is_given(folder->path)) return folder->path;
    if (tally_hub_find(folder->name, snapshot, DISK_PATH_MAX, nullptr) == TALLY_OK)
        return snapshot;
    return folder->location != nullptr ? folder->location : folder->path;
}

static bool look(struct replacements *all, struct folder *folder)
{
    char snapshot[DISK_PATH_MAX];

    if (folder->name == nullptr) return false;
    const char *location = locate(folder, snapshot);

    if (strcmp(location, folder->location) != 0) {
        const char *moved = arena_strdup(all->arena, location);
        struct tally_changes *changes = nullptr;

        if (moved == nullptr ||
            changes_open(moved, &(struct changes_origin){}, &changes) != TALLY_OK)
            return true;
        tally_changes_close(folder->changes);
        folder->changes = changes;
        folder->location = moved;
    }
    return tally_changes_look(folder->changes);
}

/* Hashes a folder, and from then on compares it with what it had at that time. */
static enum tally_err hash_again(struct folder *folder, bool strict, bool needs_behaviour,
                                 struct tally_manifest *manifest, struct tally_diag *diag)
{
    struct changes_origin origin = {.listing = changes_listing_now(folder->location)};
    struct tally_changes *changes = nullptr;

    folder->behaviour = (struct tally_hash){};
    const enum tally_err err =
        strict ? tally_gate_read_strict(folder->location, nullptr, nullptr, nullptr, manifest,
                                        diag)
               : tally_gate_read_staged(folder->location, nullptr, nullptr, nullptr, manifest,
                                        needs_behaviour ? &folder->behaviour : nullptr, diag);

    if (err == TALLY_OK) origin.manifest = manifest;
    TRY(changes_open(folder->location, &origin, &changes));
    tally_changes_close(folder->changes);
    folder->changes = changes;
    return err;
}

static enum tally_err read_folder(struct replacements *all, int which, bool is_hosted,
                                  struct replacement *to, struct tally_diag *diag)
{
    struct folder *folder = &all->folders[which];
    struct tally_manifest *manifest = &to->manifests[which];
    struct tally_gate_files *files = which == ARTIFACT ? &to->artifact : &to->base;

    if (folder->name == nullptr) return TALLY_OK;
    if (folder->has_changed || changes_manifest(folder->changes) == nullptr)
        TRY(hash_again(folder, all->question.strict && !is_hosted,
                       which == ARTIFACT && !is_hosted, manifest, diag));
    else
        TRY(manifest_keep(changes_manifest(folder->changes), to->arena, manifest));
    *files = (struct tally_gate_files){arena_strdup(to->arena, folder->location), manifest,
                                       .behaviour = folder->behaviour};
    return files->directory == nullptr ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* The new question has no weight digests, because the gate adds those of its files. */
static enum tally_err read_files(struct replacements *all, struct replacement *to,
                                 struct tally_diag *diag)
{
    const struct tally_question *first = &all->question;
    const bool is_hosted =
        hosted_is_asked(first->check.manifest_root, first->weights, first->weights_count);
    const enum tally_err err = read_folder(all, ARTIFACT, is_hosted, to, diag);

    /* A base that the first check did not find matters only once it appears. */
    if (first->base_root != nullptr || all->folders[BASE].has_changed)
        TRY(read_folder(all, BASE, false, to, err == TALLY_OK ? diag : nullptr));
    TRY(err);
    TRY(gate_question_copy(first, to->arena, &to->question));
    if (to->base.manifest != nullptr) to->question.base_root = to->base.manifest->root.bytes;
    if (to->artifact.manifest == nullptr) return TALLY_OK;
    to->question.check.manifest_root = to->artifact.manifest->root.bytes;
    to->question.weights_count = 0;
    if (!is_hosted) return TALLY_OK;
    memcpy(to->hosted.digests, first->weights, sizeof to->hosted.digests);
    to->hosted.digests[HOSTED_ASKS_FILES] = to->artifact.manifest->root;
    hosted_root(&to->hosted.digests[HOSTED_ASKS_DIGEST], &to->artifact.manifest->root,
                &to->hosted.root);
    tally_hosted_ask(&to->hosted, &to->question);
    return TALLY_OK;
}

/* ---- checking them ---- */

/* Returns an error if no check can cover the base on which the new files would run. */
static enum tally_err judge_base(const struct replacements *all, const struct replacement *new,
                                 struct tally_diag *diag)
{
    const bool has_base = all->question.base_root != nullptr;
    struct adapter_need need;

    if (!is_same_root(new->question.base_root, all->question.base_root))
        return fail(diag, TALLY_E_MISMATCH,
                    "the model server may have loaded either base; restart it");
    if (new->artifact.manifest == nullptr || (all->options.waivers & TALLY_WAIVE_BASE) != 0 ||
        (has_base && all->options.base_name == nullptr))
        return TALLY_OK;
    TRY(adapter_base_need(&new->artifact, &need, diag));
    if (!need.needs_base || (has_base && strcmp(need.name, all->options.base_name) == 0))
        return TALLY_OK;
    return fail(diag, TALLY_E_MISMATCH,
                "the adapter needs a base that was not checked; restart the model server");
}

static void ask(struct replacements *all, struct replacement *new)
{
    struct tally_watch_options options = all->options.watch;
    struct tally_client_options nodes = options.nodes;
    struct tally_client *client = nullptr;
    struct tally_diag why = {""};

    /* Like a watch, the gate keeps the last content while the file is invalid. */
    if (options.trust_file != nullptr)
        (void)trust_holder_read(options.trust_file, &all->trust, nullptr);
    if (all->trust != nullptr) {
        options.gate.trust = all->trust->data;
        options.gate.trust_size = all->trust->size;
    }
    options.gate.artifact = new->artifact;
    options.gate.base = new->base;
    nodes.fresh = true;
    nodes.timeout_ms =
        nodes.timeout_ms == 0 ? TIMEOUT_MS : (uint32_t)min_u64(nodes.timeout_ms, TIMEOUT_MS);
    enum tally_err err = tally_client_open_as(&nodes, options.certificate, &client, &why);

    if (err == TALLY_OK) {
        client_set_proof_age_ms(client, all->options.proof_age_ms);
        tally_gate_waive(client, all->options.waivers);
        if (tally_gate_assess(client, &options.gate, &new->question, &new->assessment,
                              &new->result, &why) != TALLY_OK) {
            const struct tally_diag cause = new->assessment.why;

            tally_diag_set(&new->assessment.why, "%.100s, and they have no yes: %s",
                           new->what.text, cause.text);
        }
    }
    tally_client_close(client);
    if (err == TALLY_OK && new->assessment.outcome == TALLY_OUTCOME_YES)
        err = watch_open(&options, new->result, false, &new->watch, &why);
    if (err != TALLY_OK) fail_for_good(new, err, why.text);
}

static struct replacement *check_replacement(struct replacements *all)
{
    const struct folder *changed =
        &all->folders[all->folders[ARTIFACT].has_changed ? ARTIFACT : BASE];
    struct tally_diag why = {""};
    struct arena *arena = nullptr;
    struct replacement *new =
        arena_open(0, &arena) == TALLY_OK ? arena_zalloc(arena, 1, sizeof *new) : nullptr;

    if (new == nullptr) {
        arena_close(arena);
        return &unallocated;
    }
    new->arena = arena;
    tally_diag_set(&new->what, "the files of %s have changed", changed->name);
    enum tally_err err = read_files(all, new, &why);

    new->was_read = new->can_repeat = err == TALLY_OK;
    if (new->was_read) {
        err = judge_base(all, new, &why);
        ask(all, new);
    }
    /* The ledger's no says more than the gate's own error. */
    if (err != TALLY_OK && new->assessment.outcome != TALLY_OUTCOME_NO)
        fail_for_good(new, err, why.text[0] != '\0' ? why.text : tally_err_text(err));
    if (err != TALLY_OK) new->can_repeat = false;
    return new;
}

/* ---- the thread ---- */

static void free_all(struct replacements *all)
{
    for (size_t i = 0; i < all->queued; i++) replacement_free(all->queue[i]);
    for (int i = 0; i < FOLDERS; i++) tally_changes_close(all->folders[i].changes);
    buffer_release(all->trust);
    arena_close(all->arena);
    (void)pthread_cond_destroy(&all->changed);
    free(all);
}

/* Returns false if the thread must end. The caller holds the lock. While the queue is full, a
 * change stays unjudged, and the taker will find more contents than it can follow. */
static bool await_turn(struct replacements *all, uint64_t pause_ms)
{
    const struct timespec until = clock_deadline(pause_ms);

    while (!all->stopping)
        if (pthread_cond_timedwait(&all->changed, &all->lock, &until) != 0) break;
    while (!all->stopping && all->queued == COUNT(all->queue))
        (void)pthread_cond_wait(&all->changed, &all->lock);
    return !all->stopping;
}

/* Under the mode `report`, a server that keeps writing to its folder must not cause endless
 * hashing. */
static void *run(void *context)
{
    struct replacements *all = context;
    struct folder *artifact = &all->folders[ARTIFACT], *base = &all->folders[BASE];
    uint64_t pause_ms = LOOK_MS, refusals = 0;

    (void)pthread_mutex_lock(&all->lock);
    while (await_turn(all, pause_ms)) {
        (void)pthread_mutex_unlock(&all->lock);
        const uint64_t began_ms = clock_monotonic_ms();

        artifact->has_changed = look(all, artifact);
        base->has_changed = look(all, base);
        struct replacement *new =
            artifact->has_changed || base->has_changed ? check_replacement(all) : nullptr;

        pause_ms = LOOK_MS;
        if (new != nullptr) refusals = new->watch != nullptr ? 0 : refusals + 1;
        if (new != nullptr &&refusals > REFUSALS_MAX)
            pause_ms += READING_FACTOR * (clock_monotonic_ms() - began_ms);
        (void)pthread_mutex_lock(&all->lock);
        if (new != nullptr) all->queue[all->queued++] = new;
    }
    const bool abandoned = all->abandoned;

    all->ended = true;
    (void)pthread_cond_broadcast(&all->changed);
    (void)pthread_mutex_unlock(&all->lock);
    if (abandoned) free_all(all);
    return nullptr;
}

struct replacement *replacements_take(struct replacements *all)
{
    struct replacement *first = nullptr;

    if (all == nullptr) return nullptr;
    (void)pthread_mutex_lock(&all->lock);
    if (all->queued > 0) {
        first = all->queue[0];
        memmove(all->queue, all->queue + 1, --all->queued * sizeof *all->queue);
        (void)pthread_cond_broadcast(&all->changed);
    }
    (void)pthread_mutex_unlock(&all->lock);
    return first;
}

bool replacements_close(struct replacements *all)
{
    const struct timespec until = clock_deadline(CLOSE_MS);

    if (all == nullptr) return true;
    (void)pthread_mutex_lock(&all->lock);
    all->stopping = true;
    (void)pthread_cond_broadcast(&all->changed);
    while (!all->ended)
        if (pthread_cond_timedwait(&all->changed, &all->lock, &until) != 0) break;
    const bool ended = all->ended;

    all->abandoned = !ended;
    if (!ended) (void)pthread_detach(all->thread);
    (void)pthread_mutex_unlock(&all->lock);
    if (!ended) return false;
    (void)pthread_join(all->thread, nullptr);
    free_all(all);
    return true;
}

/* ---- opening ---- */

/* Replaces a pointer with one to a copy. NULL stays. */
static enum tally_err keep_text(struct arena *arena, const char **text, bool is_path)
{
    if (*text == nullptr) return TALLY_OK;
    *text =
        is_path && **text != '\0' ? changes_anchor(*text, arena) : arena_strdup(arena, *text);
    return *text == nullptr ? TALLY_E_NO_MEMORY : TALLY_OK;
}

static enum tally_err keep_folder(struct arena *arena, const struct replacements_folder *given,
                                  struct folder *to)
{
    char snapshot[DISK_PATH_MAX];

    if (given->name == nullptr) return TALLY_OK;
    to->name = to->path = given->name;
    TRY(keep_text(arena, &to->name, false));
    TRY(keep_text(arena, &to->path, true));
    to->location = locate(to, snapshot);
    TRY(keep_text(arena, &to->location, false));
    return changes_open(to->location, &given->origin, &to->changes);
}

static enum tally_err keep_options(struct replacements *all,
                                   const struct replacements_options *given)
{
    struct tally_watch_options *watch = &all->options.watch;
    struct tally_gate *gate = &watch->gate;

    all->options = *given;
    TRY(arena_open(0, &all->arena));
    TRY(gate_question_copy(given->question, all->arena, &all->question));
    TRY(keep_folder(all->arena, &given->artifact, &all->folders[ARTIFACT]));
    TRY(keep_folder(all->arena, &given->base, &all->folders[BASE]));
    TRY(keep_text(all->arena, &all->options.base_name, false));
    if (watch->certificate != nullptr) {
        all->certificate = *watch->certificate;
        watch->certificate = &all->certificate;
    }
    TRY(keep_text(all->arena, &watch->nodes.urls, false));
    TRY(keep_text(all->arena, &watch->nodes.ca_file, true));
    TRY(keep_text(all->arena, &all->certificate.cert_file, true));
    TRY(keep_text(all->arena, &all->certificate.key_file, true));
    TRY(keep_text(all->arena, &watch->trust_file, true));
    TRY(keep_text(all->arena, &gate->cache, true));
    gate->source = TALLY_CACHE_FALLBACK;
    if (gate->max_age_ms == 0) gate->max_age_ms = TALLY_WATCH_MAX_AGE_MS;
    if (gate->trust == nullptr) return TALLY_OK;
    all->trust = buffer_copy(bytes_of(gate->trust, gate->trust_size));
    return all->trust == nullptr ? TALLY_E_NO_MEMORY : TALLY_OK;
}

enum tally_err replacements_open(const struct replacements_options *options,
                                 struct replacements **ret_replacements,
                                 struct tally_diag *diag)
{
    sigset_t blocked, before;

    *ret_replacements = nullptr;
    if (options->artifact.name == nullptr && options->base.name == nullptr) return TALLY_OK;
    struct replacements *all = malloc(sizeof *all);

    if (all == nullptr) return TALLY_E_NO_MEMORY;
    *all = (struct replacements){.lock = PTHREAD_MUTEX_INITIALIZER};
    clock_condition_init(&all->changed);
    enum tally_err err = keep_options(all, options);

    (void)sigfillset(&blocked);
    (void)pthread_sigmask(SIG_SETMASK, &blocked, &before); /* the thread inherits the mask */
    if (err == TALLY_OK && pthread_create(&all->thread, nullptr, run, all) != 0)
        err = fail(diag, TALLY_E_NO_MEMORY,
                   "cannot start the thread that follows the files; check the process limits");
    (void)pthread_sigmask(SIG_SETMASK, &before, nullptr);
    if (err != TALLY_OK)
        free_all(all);
    else
        *ret_replacements = all;
    return err;
}
