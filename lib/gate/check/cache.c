#include "gate/check/cache.h"

#include <dirent.h>
#include <errno.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/limits.h"
#include "base/os/clock.h"
#include "base/os/file.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/note/tlogproof.h"
#include "formats/receipt/receipt.h"
#include "gate/check/layers.h"
#include "gate/enforcement/assessment.h"
#include "governance/eligibility/mismatch.h"

enum { NAME_SIZE = 96 }; /* of a file in the subdirectory */

/* The files for one question. */
struct slot {
    const struct tally_gate *gate;
    const struct tally_question *question;
    DIR *locked; /* NULL unless the lock is held */
    char directory[DISK_PATH_MAX - NAME_SIZE];
    char newest[DISK_PATH_MAX], superseded[DISK_PATH_MAX];
    char yes[DISK_PATH_MAX], no[DISK_PATH_MAX];
    char stop[DISK_PATH_MAX]; /* shared by all environments, and not guarded by the lock */
};

/* ---- verification ---------------------------------------------------------------------- */

static struct bytes trust_of(const struct slot *slot)
{
    return bytes_of(slot->gate->trust, slot->gate->trust_size);
}

/* Verifies a stored proof against the trust file, the question and the clock. A no needs only
 * the members' cosignatures. */
static enum tally_err verify_file(const struct slot *slot, const char *path,
                                  uint64_t max_age_ms, struct gate_result **ret_result,
                                  struct tally_diag *diag)
{
    struct gate_result *result = NULL;
    uint8_t *data = NULL;
    size_t size = 0;
    enum tally_err err = file_read(path, TLOGPROOF_SIZE_MAX, &data, &size, diag);

    if (err == TALLY_OK)
        err = gate_result_of_proof(slot->question, NULL, trust_of(slot), NULL,
                                   bytes_of(data, size), &result, diag);
    free(data);
    if (err != TALLY_OK) return err;
    err = tally_status_check_age(result->status, clock_wall_ms(), max_age_ms, diag);
    if (err == TALLY_OK && gate_is_yes(result) && result->status->receipt->unwitnessed)
        err = fail(diag, TALLY_E_QUORUM,
                   "the status proof lacks the outside cosignatures that a yes requires");
    return gate_result_return(result, err, ret_result);
}

enum order { UNUSABLE, OLDER, SAME, NEWER };

/* A recovered ledger is newer than the lost one, even if it has fewer records. */
static enum order compare_checkpoints(const struct tally_receipt *a,
                                      const struct tally_receipt *b)
{
    if (receipt_recovered_ms(a) != receipt_recovered_ms(b))
        return receipt_recovered_ms(a) > receipt_recovered_ms(b) ? NEWER : OLDER;
    if (a->size == b->size) return SAME;
    return a->size > b->size ? NEWER : OLDER;
}

/* Returns how the proof in a file compares with `status`, whatever its question was. */
static enum order order_of(const struct slot *slot, const char *path,
                           const struct tally_status *status)
{
    struct tally_receipt *theirs = NULL;
    struct receipt_judge *judge = NULL;
    enum order order = UNUSABLE;
    enum tally_verdict verdict;
    uint8_t *data = NULL;
    size_t size = 0;

    if (file_read(path, TLOGPROOF_SIZE_MAX, &data, &size, NULL) == TALLY_OK &&
        receipt_judge_open(trust_of(slot), &judge, NULL) == TALLY_OK) {
        receipt_judge_assume_outsiders(judge, true);
        if (receipt_judge(judge, bytes_of(data, size), NULL, &verdict, &theirs, NULL) ==
            TALLY_OK)
            order = compare_checkpoints(theirs, status->receipt);
    }
    tally_receipt_free(theirs);
    receipt_judge_close(judge);
    free(data);
    return order;
}

/* ---- the files ------------------------------------------------------------------------- */

static void hash_names(const char *first, const char *second, char to[OUT_HEX_SIZE])
{
    struct tally_hash hash;

    hash_tagged(first == NULL ? "" : first, second, second == NULL ? 0 : strlen(second), &hash);
    bytes_hex(hash.bytes, sizeof hash.bytes, to);
}

static void name_endpoint(const struct cache *cache, char path[DISK_PATH_MAX])
{
    char hex[OUT_HEX_SIZE];

    hash_names(cache->question->check.endpoint, NULL, hex);
    (void)snprintf(path, DISK_PATH_MAX, "%.*s/endpoint-%.32s", CACHE_PATH_MAX,
                   cache->gate->cache, hex);
}

/* Finds the question's environment. Returns false for an endpoint that the cache does not
 * know. */
static bool find_environment(const struct cache *cache, char to[LIMIT_SUBJECT_SIZE + 1])
{
    const char *named = cache->question->check.environment;
    char path[DISK_PATH_MAX];
    uint8_t *data = NULL;
    size_t size = 0;

    if (named != NULL) return snprintf(to, LIMIT_SUBJECT_SIZE + 1, "%s", named) > 0;
    name_endpoint(cache, path);
    if (file_read(path, LIMIT_SUBJECT_SIZE, &data, &size, NULL) != TALLY_OK) return false;
    (void)snprintf(to, LIMIT_SUBJECT_SIZE + 1, "%.*s", (int)size, (const char *)data);
    free(data);
    return true;
}

static enum tally_err note_environment(const struct cache *cache, const char *environment,
                                       struct tally_diag *diag)
{
    char known[LIMIT_SUBJECT_SIZE + 1], path[DISK_PATH_MAX];

    if (find_environment(cache, known) && strcmp(known, environment) == 0) return TALLY_OK;
    name_endpoint(cache, path);
    return file_write(path, text_bytes(environment), 0644, diag);
}

static void slot_name_by_hash(const struct cache *cache, const char *environment_hex,
                              struct slot *slot)
{
    const struct tally_check_query *query = &cache->question->check;
    char hex[OUT_HEX_SIZE];

    *slot = (struct slot){.gate = cache->gate, .question = cache->question};
    (void)snprintf(slot->directory, sizeof slot->directory, "%.*s/%s-%.32s", CACHE_PATH_MAX,
                   slot->gate->cache, OUT_HEX(query->manifest_root), environment_hex);
    (void)snprintf(slot->stop, sizeof slot->stop, "%.*s/stop-%s.status", CACHE_PATH_MAX,
                   slot->gate->cache, OUT_HEX(query->manifest_root));
    hash_names(query->model, query->version, hex);
    if (query->endpoint != NULL) hash_names(query->endpoint, hex, hex);
    if (slot->question->weights_count > 0) {
        struct tally_hash hash;

        hash_tagged(hex, slot->question->weights, slot->question->weights_count * sizeof hash,
                    &hash);
        bytes_hex(hash.bytes, sizeof hash.bytes, hex);
    }
    (void)snprintf(slot->yes, sizeof slot->yes, "%s/yes-%.32s.status", slot->directory, hex);
    (void)snprintf(slot->no, sizeof slot->no, "%s/no-%.32s.status", slot->directory, hex);
    (void)snprintf(slot->newest, sizeof slot->newest, "%s/newest.status", slot->directory);
    (void)snprintf(slot->superseded, sizeof slot->superseded, "%s/superseded.status",
                   slot->directory);
}

static void slot_name(const struct cache *cache, const char *environment, struct slot *slot)
{
    char hex[OUT_HEX_SIZE];

    hash_names(environment, NULL, hex);
    slot_name_by_hash(cache, hex, slot);
}

static enum tally_err fail_on_cache(const struct slot *slot, const char *verb,
                                    struct tally_diag *diag)
{
    return fail(diag, TALLY_E_IO, "cannot %s the cache '%.80s': %s%s", verb, slot->gate->cache,
                strerror(errno), file_remedy(errno));
}

/* Returns false, with errno set, if a missing directory cannot be created. */
static bool make_directories(const struct slot *slot)
{
    if (mkdir(slot->gate->cache, 0755) != 0 && errno != EEXIST) return false;
    return mkdir(slot->directory, 0755) == 0 || errno == EEXIST;
}

static enum tally_err slot_lock(struct slot *slot, bool to_write, struct tally_diag *diag)
{
    if (to_write && !make_directories(slot)) return fail_on_cache(slot, "write to", diag);
    slot->locked = opendir(slot->directory);
    if (slot->locked == NULL) {
        if (!to_write && errno == ENOENT) return TALLY_E_NOT_FOUND;
        return fail_on_cache(slot, "open", diag);
    }
    while (flock(dirfd(slot->locked), to_write ? LOCK_EX : LOCK_SH) != 0)
        if (errno != EINTR) return fail_on_cache(slot, "lock", diag);
    return TALLY_OK;
}

static void slot_unlock(struct slot *slot)
{
    if (slot->locked == NULL) return;
    (void)flock(dirfd(slot->locked), LOCK_UN); /* a forked child may share the descriptor */
    (void)closedir(slot->locked);
    slot->locked = NULL;
}

static enum tally_err remove_each_yes(const struct slot *slot, struct tally_diag *diag)
{
    ASSERT(slot->locked != NULL); /* otherwise another process could store a yes meanwhile */
    rewinddir(slot->locked);
    for (;;) {
        errno = 0;
        const struct dirent *entry = readdir(slot->locked);

        if (entry == NULL) break;
        if (text_begins(entry->d_name, "yes-") &&
            unlinkat(dirfd(slot->locked), entry->d_name, 0) != 0)
            return fail_on_cache(slot, "write to", diag);
    }
    return errno != 0 ? fail_on_cache(slot, "read", diag)
                      : file_sync_directory(slot->newest, diag);
}

/* Leaves no proof that could answer. This works on a full disk, because it writes no data. */
static enum tally_err invalidate(const struct slot *slot, struct tally_diag *diag)
{
    if (rename(slot->newest, slot->superseded) != 0 && errno != ENOENT &&
        unlink(slot->newest) != 0)
        return fail_on_cache(slot, "write to", diag);
    return remove_each_yes(slot, diag);
}

/* ---- a node answered ------------------------------------------------------------------- */

static enum tally_err yes_may_remain(const struct tally_diag *why, struct tally_diag *diag)
{
    return fail(diag, TALLY_E_IO,
                "the artifact must not run, but an earlier yes may remain cached: %.130s; "
                "repair or delete the cache",
                why->text);
}

/* A finding or a retirement is about the artifact, and not about one approval. An answer does
 * not show whether a finding spares another environment, so the cache assumes that it does
 * not. Only a rollback always does. */
enum cache_scope cache_scope_of(const struct tally_answer *no)
{
    static const char *const reasons[] = {"data_quarantined", "data_withdrawn",
                                          "evaluation_failed", "retired"};

    if (text_same(no->reason, "rolled_back")) return CACHE_ONE_ENVIRONMENT;
    if (no->check.answer == TALLY_E_REVOKED || no->check.answer == TALLY_E_BLOCKED)
        return CACHE_EVERYWHERE;
    for (size_t i = 0; i < COUNT(reasons); i++)
        if (text_same(no->reason, reasons[i])) return CACHE_EVERYWHERE;
    return CACHE_ONE_ENVIRONMENT;
}

/* `no` is the proof of the no, or NULL. A proof that is not older reflects its cause. */
static enum tally_err forget_slot(struct slot *slot, const struct tally_status *no,
                                  struct tally_diag *diag)
{
    struct tally_diag why = {""};
    enum tally_err err = slot_lock(slot, true, &why);

    if (err == TALLY_OK) {
        const bool reflects_cause = no != NULL && order_of(slot, slot->newest, no) >= SAME;

        err = reflects_cause ? remove_each_yes(slot, &why) : invalidate(slot, &why);
    }
    slot_unlock(slot);
    return err == TALLY_OK ? err : yes_may_remain(&why, diag);
}

/* Applies forget_slot() to every environment of the artifact, even after an error. The caller
 * holds no lock. */
static enum tally_err forget_everywhere(const struct cache *cache,
                                        const struct tally_status *no, struct tally_diag *diag)
{
    const char *root = OUT_HEX(cache->question->check.manifest_root);
    struct slot slot = {.gate = cache->gate};
    struct dirent **entries = NULL;
    struct tally_diag why = {""};
    enum tally_err err = TALLY_OK;
    const int count = scandir(cache->gate->cache, &entries, NULL, NULL);

    if (count < 0) {
        if (errno == ENOENT) return TALLY_OK;
        (void)fail_on_cache(&slot, "read", &why);
        return yes_may_remain(&why, diag);
    }
    for (int i = 0; i < count; i++) {
        const char *name = entries[i]->d_name;

        if (text_begins(name, root) && name[strlen(root)] == '-') {
            slot_name_by_hash(cache, name + strlen(root) + 1, &slot);
            if (forget_slot(&slot, no, diag) != TALLY_OK) err = TALLY_E_IO;
        }
        free(entries[i]);
    }
    free((void *)entries);
    return err;
}

enum tally_err cache_forget(const struct cache *cache, const char *environment,
                            enum cache_scope scope, struct tally_diag *diag)
{
    char known[LIMIT_SUBJECT_SIZE + 1];
    struct slot slot;

    if (scope == CACHE_EVERYWHERE) return forget_everywhere(cache, NULL, diag);
    if (find_environment(cache, known)) environment = known;
    if (environment == NULL) return TALLY_OK;
    slot_name(cache, environment, &slot);
    return forget_slot(&slot, NULL, diag);
}

/* Refuses a yes if the newer proof in `path` answers the same question with a no. */
static enum tally_err check_not_reversed(const struct slot *slot, const char *path,
                                         const struct gate_result *yes, struct tally_diag *diag)
{
    struct gate_result *newer = NULL;
    const enum tally_err err = verify_file(slot, path, UINT64_MAX, &newer, NULL);
    const bool reversed =
        err == TALLY_OK ? !gate_is_yes(newer) : order_of(slot, slot->no, yes->status) == NEWER;

    gate_result_free(newer);
    if (!reversed) return TALLY_OK;
    return fail(diag, TALLY_E_STALE,
                "the node answered yes, but the cache has a newer status proof whose "
                "answer is no; the node is lagging, is withholding newer records, or "
                "was replaced in a recovery");
}

/* Does the cache know of something later than the live answer? `newest` and `superseded` are
 * the orders of those two files relative to it. */
static bool is_outdated(const struct slot *slot, const struct gate_result *live,
                        enum order newest, enum order superseded)
{
    if (newest == NEWER || superseded >= SAME) return true;
    return gate_is_yes(live) && order_of(slot, slot->stop, live->status) == NEWER;
}

/* Must every stored yes be removed before the live answer is stored? */
static bool ends_each_yes(const struct slot *slot, const struct gate_result *live,
                          enum order newest)
{
    if (!gate_is_yes(live)) return true;
    if (newest == UNUSABLE) return true; /* that file may have been a no */
    /* The caller of a strict check gets a no for this warning. */
    return slot->question->strict && mismatch_is_warned(&live->answer);
}

/* Writes the proof to each file that should hold it. An outdated proof replaces nothing. */
static enum tally_err write_proof(const struct slot *slot, const struct gate_result *live,
                                  bool outdated, struct tally_diag *diag)
{
    const struct bytes proof = bytes_of(live->public.proof.data, live->public.proof.size);

    ASSERT(slot->locked != NULL); /* `outdated` was decided under this lock */
    ASSERT(live->public.verified);
    if (!outdated) {
        const enum tally_err err = file_write(slot->newest, proof, 0644, diag);

        if (err != TALLY_OK) return err;
    }
    if (gate_is_yes(live))
        return outdated ? TALLY_OK : file_write(slot->yes, proof, 0644, diag);
    if (slot->question->weights_count == 0) return TALLY_OK;
    if (outdated && disk_exists(slot->no)) return TALLY_OK;
    return file_write(slot->no, proof, 0644, diag);
}

static enum tally_err store_in_slot(struct slot *slot, struct gate_result *live,
                                    struct tally_diag *diag)
{
    const bool yes = gate_is_yes(live);
    struct tally_diag *why = &live->warning;
    enum tally_err err = slot_lock(slot, true, why);

    if (err != TALLY_OK) return yes ? TALLY_OK : yes_may_remain(why, diag);
    const enum order newest = order_of(slot, slot->newest, live->status);
    const enum order superseded = order_of(slot, slot->superseded, live->status);
    const bool outdated = is_outdated(slot, live, newest, superseded);

    if (yes && newest == NEWER) return check_not_reversed(slot, slot->newest, live, diag);
    if (yes && superseded == NEWER &&
        check_not_reversed(slot, slot->superseded, live, diag) != TALLY_OK)
        return TALLY_E_STALE;
    if (ends_each_yes(slot, live, newest)) err = remove_each_yes(slot, why);
    if (err == TALLY_OK) err = write_proof(slot, live, outdated, why);
    if (err == TALLY_OK) return TALLY_OK;
    /* A failed update is an error only if an older yes could outlast this no. */
    if (invalidate(slot, why) == TALLY_OK) return TALLY_OK;
    return yes ? TALLY_OK : yes_may_remain(why, diag);
}

/* The file comes first, so that a concurrent yes either sees it or is removed afterwards. */
static enum tally_err store_stop(const struct cache *cache, const struct slot *slot,
                                 const struct gate_result *no, struct tally_diag *diag)
{
    const struct bytes proof = bytes_of(no->public.proof.data, no->public.proof.size);

    if (order_of(slot, slot->stop, no->status) < SAME)
        (void)!file_write(slot->stop, proof, 0644, NULL);
    return forget_everywhere(cache, no->status, diag);
}

enum tally_err cache_store(const struct cache *cache, struct gate_result *result,
                           struct tally_diag *diag)
{
    const char *environment = result->answer.check.environment;
    const enum cache_scope scope = cache_scope_of(&result->answer);
    struct slot slot;

    ASSERT(!result->public.cached); /* storing it could restore a yes that a no has removed */
    if (!result->public.verified && !gate_is_yes(result))
        return cache_forget(cache, environment, scope, diag);
    if (!result->public.verified)
        return fail(diag, result->defect, "a cache requires a complete proof: %.220s",
                    result->unverified.text);
    slot_name(cache, environment, &slot);
    const enum tally_err err = store_in_slot(&slot, result, diag);

    if (err == TALLY_OK && cache->question->check.endpoint != NULL &&
        result->warning.text[0] == '\0')
        (void)note_environment(cache, environment, &result->warning);
    slot_unlock(&slot);
    if (scope == CACHE_EVERYWHERE && store_stop(cache, &slot, result, diag) != TALLY_OK)
        return TALLY_E_IO;
    return err;
}

bool cache_is_reversed(const struct cache *cache, const struct gate_result *yes)
{
    struct slot slot;

    slot_name(cache, yes->answer.check.environment, &slot);
    const bool locked = slot_lock(&slot, false, NULL) == TALLY_OK;
    const char *path = disk_exists(slot.newest) ? slot.newest : slot.superseded;
    const bool reversed = locked && order_of(&slot, path, yes->status) == NEWER &&
                          check_not_reversed(&slot, path, yes, NULL) != TALLY_OK;

    slot_unlock(&slot);
    return reversed;
}

/* ---- no node answered ------------------------------------------------------------------ */

bool cache_saw_no(const struct cache *cache)
{
    char environment[LIMIT_SUBJECT_SIZE + 1];
    struct slot slot;

    if (!find_environment(cache, environment)) return true;
    slot_name(cache, environment, &slot);
    bool saw = slot_lock(&slot, false, NULL) != TALLY_OK || disk_exists(slot.superseded);

    for (const struct dirent *entry; !saw && (entry = readdir(slot.locked)) != NULL;)
        saw = text_begins(entry->d_name, "no-");
    slot_unlock(&slot);
    return saw;
}

enum tally_err cache_find_doubt(const struct cache *cache, struct tally_assessment *ret_stop,
                                struct tally_diag *diag)
{
    char environment[LIMIT_SUBJECT_SIZE + 1] = "";
    struct gate_result *newest = NULL;
    struct tally_diag why = {""};
    struct slot slot;

    (void)find_environment(cache, environment); /* without it, only a stop can be found */
    slot_name(cache, environment, &slot);
    enum tally_err err = verify_file(&slot, slot.newest, UINT64_MAX, &newest, &why);

    if (err == TALLY_OK) gate_result_refuse_mismatch(newest);
    if (err == TALLY_OK && !gate_is_yes(newest))
        err = fail(&why, newest->answer.check.answer, "%s", newest->answer.check.why);
    if (newest != NULL && layers_answer_stops(&newest->answer))
        *ret_stop = assessment_of_result(&newest->public);
    gate_result_free(newest);
    if (err == TALLY_E_NOT_FOUND && (disk_exists(slot.superseded) || disk_exists(slot.stop)))
        return fail(diag, TALLY_E_TIMEOUT,
                    "no node answered, and the cache has had no yes since a possible no");
    const bool for_other_question = err == TALLY_E_MISMATCH || err == TALLY_E_LEVEL;

    if (err == TALLY_OK || err == TALLY_E_NOT_FOUND || for_other_question) return TALLY_OK;
    return fail(diag, err, "no node answered, and the cached proof gives no yes: %s", why.text);
}

static enum tally_err load_from_slot(struct slot *slot, struct gate_result **ret_result,
                                     struct tally_diag *diag)
{
    const uint64_t max_age_ms = slot->gate->max_age_ms;
    struct gate_result *stored = NULL;
    enum tally_err err = slot_lock(slot, false, diag);

    if (err != TALLY_OK) return err;
    /* A cache that cannot be written may have missed a no. */
    if (eaccess(slot->directory, W_OK) != 0) return fail_on_cache(slot, "write to", diag);
    err = verify_file(slot, slot->newest, max_age_ms, ret_result, diag);
    const bool cannot_cover_digests = err == TALLY_E_LEVEL && slot->question->weights_count > 0;

    if (err == TALLY_E_MISMATCH || cannot_cover_digests)
        return verify_file(slot, slot->yes, max_age_ms, ret_result, diag);
    if (err != TALLY_E_NOT_FOUND) return err;
    /* A superseded proof may have missed a no, so it is used only if its own answer is a no. */
    err = verify_file(slot, slot->superseded, max_age_ms, &stored, NULL);
    if (err != TALLY_OK || gate_is_yes(stored)) err = TALLY_E_NOT_FOUND;
    return gate_result_return(stored, err, ret_result);
}

enum tally_err cache_load(const struct cache *cache, const char *outage,
                          struct gate_result **ret_result, struct tally_diag *diag)
{
    char environment[LIMIT_SUBJECT_SIZE + 1];
    struct tally_diag why = {""};
    enum tally_err err = TALLY_E_NOT_FOUND;

    if (find_environment(cache, environment)) {
        struct slot slot;

        slot_name(cache, environment, &slot);
        err = load_from_slot(&slot, ret_result, &why);
        slot_unlock(&slot);
    }
    if (err == TALLY_OK) {
        struct gate_result *result = *ret_result;

        ASSERT(result->status != NULL);
        ASSERT(IMPLIES(gate_is_yes(result), result->public.verified));
        ASSERT(IMPLIES(gate_is_yes(result), !result->status->receipt->unwitnessed));
        result->public.cached = true;
        tally_diag_set(&result->warning, "%s", outage);
        return TALLY_OK;
    }
    if (err == TALLY_E_NOT_FOUND) tally_diag_set(&why, "it has no proof for this question");
    return fail(diag, TALLY_E_TIMEOUT, "the cache cannot answer (%.110s), and %s",
                why.text[0] != '\0' ? why.text : tally_err_text(err), outage);
}
