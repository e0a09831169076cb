#include "gate/check/last_answer.h"

#include <dirent.h>
#include <errno.h>
#include <fcntl.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/file.h>
#include <sys/stat.h>
#include <unistd.h>

#include "base/assert.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/os/clock.h"
#include "base/os/file.h"
#include "base/text/inert.h"
#include "base/text/json_tree.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/receipt/receipt.h"
#include "gate/check/layers.h"
#include "gate/check/lost_stops.h"
#include "gate/enforcement/assessment.h"
#include "governance/eligibility/cause.h"

enum { RECORD_SIZE_MAX = 8192, NAME_SIZE = 32 };

/* ---- one record ------------------------------------------------------------------------ */

static enum last_answer_scope scope_of(const struct tally_answer *answer)
{
    if (cache_scope_of(answer) == CACHE_EVERYWHERE) return LAST_ANSWER_EVERYWHERE;
    if (answer->check.answer == TALLY_E_WARNING || text_same(answer->reason, "other_base"))
        return LAST_ANSWER_QUESTION;
    return LAST_ANSWER_ENVIRONMENT;
}

struct last_answer last_answer_of(const struct tally_gate *gate,
                                  const struct tally_gate_result *result)
{
    const struct tally_answer *answer = result->answer;
    struct last_answer to = {.code = answer->check.answer,
                             .scope = scope_of(answer),
                             .size = min_u64(answer->check.size, INT64_MAX),
                             .time_ms = clock_wall_ms(),
                             .withdrawn = cause_is_withdrawal(answer),
                             .with_files = result->question->weights_count > 0};

    /* A stored yes supersedes a stored no, so an unverified response is not enough. */
    ASSERT(IMPLIES(to.code == TALLY_OK, result->verified));
    inert_hold(to.reason, sizeof to.reason, answer->reason);
    inert_hold(to.environment, sizeof to.environment, answer->check.environment);
    inert_hold(to.why.text, sizeof to.why.text, answer->check.why);
    to.with_files |= text_same(answer->reason, "wrong_behaviour");
    if (result->status == NULL) return to;
    to.recovered_ms = receipt_recovered_ms(result->status->receipt);
    if (to.code != TALLY_OK) return to;
    to.time_ms = result->status->time_ms;
    to.valid_until_ms = min_u64(answer->valid_until_ms, INT64_MAX);
    to.with_files |= gate->artifact.manifest != NULL || !hash_is_zero(&result->behaviour);
    return to;
}

struct last_answer last_answer_of_error(enum tally_err err, const char *why)
{
    struct last_answer to = {.code = err, .reason = "unspecified", .time_ms = clock_wall_ms()};

    ASSERT(err != TALLY_OK); /* the record would count as a verified yes */
    inert_hold(to.why.text, sizeof to.why.text, why);
    return to;
}

/* The caller frees the text. Returns NULL without memory. */
static char *encode(const struct last_answer *answer)
{
    json_t *json = json_pack(
        "{si si ss ss ss sI sI sI sI sb sb sb}", "code", (int)answer->code, "scope",
        (int)answer->scope, "reason", answer->reason, "environment", answer->environment, "why",
        answer->why.text, "size", (json_int_t)answer->size, "recovered_ms",
        (json_int_t)answer->recovered_ms, "time_ms", (json_int_t)answer->time_ms,
        "valid_until_ms", (json_int_t)answer->valid_until_ms, "with_files", answer->with_files,
        "withdrawn", answer->withdrawn, "stop_stored", !answer->only_here);
    char *text = json_tree_text(json, JSON_INDENT(2));

    json_decref(json);
    return text;
}

/* A file that a release up to 0.7.0 saved has no member `withdrawn`, but one of these texts.
 * The second is that of a withdrawal that only a question's weight digests reveal. */
static bool saved_text_is_withdrawal(enum tally_err code, const char *why)
{
    return code == TALLY_E_NOT_APPROVED &&
           (strstr(why, "not approved for this environment: the approval of ") != NULL ||
            strstr(why, " was withdrawn (record ") != NULL);
}

static bool decode(const json_t *json, struct last_answer *to)
{
    const long long code = out_number_in(json, "code"), scope = out_number_in(json, "scope");

    if (!json_is_integer(json_object_get(json, "code")) || code < 0 || code > UINT8_MAX ||
        scope < LAST_ANSWER_QUESTION || scope > LAST_ANSWER_EVERYWHERE)
        return false;
    *to =
        (struct last_answer){.code = (enum tally_err)code,
                             .scope = (enum last_answer_scope)scope,
                             .size = (uint64_t)out_number_in(json, "size"),
                             .recovered_ms = (uint64_t)out_number_in(json, "recovered_ms"),
                             .time_ms = (uint64_t)out_number_in(json, "time_ms"),
                             .valid_until_ms = (uint64_t)out_number_in(json, "valid_until_ms"),
                             .with_files = out_true_in(json, "with_files"),
                             .only_here = !out_true_in(json, "stop_stored")};
    inert_hold(to->reason, sizeof to->reason, out_text_in(json, "reason"));
    inert_hold(to->environment, sizeof to->environment, out_text_in(json, "environment"));
    inert_hold(to->why.text, sizeof to->why.text, out_text_in(json, "why"));
    to->withdrawn = json_object_get(json, "withdrawn") != NULL
                        ? out_true_in(json, "withdrawn")
                        : saved_text_is_withdrawal(to->code, to->why.text);
    return true;
}

/* ---- the directory of an artifact ------------------------------------------------------ */

struct records {
    const struct cache *cache;
    DIR *locked; /* NULL unless the directory is open */
    char directory[DISK_PATH_MAX - NAME_SIZE - 1];
    char own[NAME_SIZE + 1]; /* the name of the question's record */
};

static void mix(struct tally_hash *hash, const char *text)
{
    const struct tally_hash before = *hash;

    hash_tagged(text == NULL ? "" : text, &before, sizeof before, hash);
}

/* The name omits the weight digests, which a gate adds to its question only after a yes. */
static void records_name(const struct cache *cache, struct records *to)
{
    const struct tally_question *question = cache->question;
    const uint8_t *root = question->check.manifest_root;
    struct tally_hash hash = {{0}};

    *to = (struct records){.cache = cache};
    mix(&hash, question->check.version);
    (void)snprintf(to->directory, sizeof to->directory, "%.*s/answers-%s", CACHE_PATH_MAX,
                   cache->gate->cache, OUT_HEX(root != NULL ? root : hash.bytes));
    mix(&hash, question->check.model);
    mix(&hash, question->check.environment);
    mix(&hash, question->check.endpoint);
    mix(&hash, question->base_root == NULL ? NULL : OUT_HEX(question->base_root));
    mix(&hash, question->strict ? "strict" : NULL);
    (void)snprintf(to->own, sizeof to->own, "%.*s", NAME_SIZE, OUT_HEX(hash.bytes));
}

static enum tally_err records_lock(struct records *records, int operation,
                                   struct tally_diag *diag)
{
    int status = -1;

    records->locked = opendir(records->directory);
    if (records->locked != NULL) {
        do status = flock(dirfd(records->locked), operation);
        while (status != 0 && errno == EINTR);
    }
    if (status == 0) return TALLY_OK;
    return fail(diag, TALLY_E_IO, "cannot open the last answers in the cache '%.80s': %s",
                records->cache->gate->cache, strerror(errno));
}

static void records_unlock(struct records *records)
{
    if (records->locked == NULL) return;
    (void)flock(dirfd(records->locked), LOCK_UN); /* a forked child may share the descriptor */
    (void)closedir(records->locked);
}

static void name_record(const struct records *records, const char *name, char to[DISK_PATH_MAX])
{
    (void)snprintf(to, DISK_PATH_MAX, "%s/%.*s", records->directory, NAME_SIZE, name);
}

static bool is_record(const char *name)
{
    return strlen(name) == NAME_SIZE && !file_is_temporary(name);
}

/* Returns false if there is no such record. */
static bool read_record(const struct records *records, const char *name, struct last_answer *to)
{
    char path[DISK_PATH_MAX];
    uint8_t *data = NULL;
    size_t size = 0;
    struct stat info;

    name_record(records, name, path);
    const enum tally_err err = file_read(path, RECORD_SIZE_MAX, &data, &size, NULL);

    if (err == TALLY_E_NOT_FOUND) return false;
    json_t *json = err == TALLY_OK ? json_tree_of(bytes_of(data, size)) : NULL;

    if (!decode(json, to)) {
        *to = last_answer_of_error(TALLY_E_CORRUPT, "its record is damaged or incomplete");
        to->scope = LAST_ANSWER_EVERYWHERE;
        to->size = INT64_MAX; /* only its time shows which yes is newer */
        if (stat(path, &info) == 0) to->time_ms = (uint64_t)info.st_mtime * 1000;
    }
    json_decref(json);
    free(data);
    return true;
}

static enum tally_err write_record(const struct records *records, const char *name,
                                   const struct last_answer *answer, struct tally_diag *diag)
{
    char path[DISK_PATH_MAX], *text = encode(answer);

    name_record(records, name, path);
    const enum tally_err err = text == NULL ? fail(diag, TALLY_E_IO, "out of memory")
                                            : file_write(path, text_bytes(text), 0644, diag);

    free(text);
    if (err == TALLY_OK || answer->code == TALLY_OK) return err;
    /* An empty record is a no as well, and fits on a full disk. */
    const int fd = open(path, O_WRONLY | O_CREAT | O_TRUNC | O_NOFOLLOW | O_CLOEXEC, 0644);

    if (fd >= 0) close(fd);
    return err;
}

/* ---- which no counts ------------------------------------------------------------------- */

/* A node chooses the size of an unproven no, and a recovered ledger can have fewer records than
 * the lost one. A yes that is clearly later by the clock is therefore newer, too. */
static bool supersedes(const struct last_answer *yes, const struct last_answer *no)
{
    if (no->with_files && !yes->with_files) return false;
    if (yes->recovered_ms < no->recovered_ms) return false;
    return yes->size > no->size || yes->recovered_ms > no->time_ms ||
           yes->time_ms > no->time_ms + STATUS_FUTURE_MS;
}

static bool is_expired(const struct last_answer *answer)
{
    return answer->valid_until_ms != 0 && clock_wall_ms() >= answer->valid_until_ms;
}

/* Does the record of another question block this one? `yes` is this one's yes, or NULL. */
static bool covers(const struct last_answer *other, const struct tally_question *question,
                   const struct last_answer *yes)
{
    const char *environment = yes != NULL ? yes->environment : question->check.environment;

    if (other->scope == LAST_ANSWER_QUESTION) return false;
    if (other->scope == LAST_ANSWER_ENVIRONMENT && environment != NULL &&
        strcmp(text_last_segment(environment), other->environment) != 0)
        return false;
    if (other->code == TALLY_OK) return yes == NULL && is_expired(other);
    if (yes == NULL) return true;
    /* In one state of the ledger, two questions can rightly have different answers. */
    if (yes->size == other->size) return other->with_files && !yes->with_files;
    return !supersedes(yes, other);
}

/* Finds the record of another question that blocks this one, and prefers the widest. */
static bool find_covering(const struct records *records, const struct last_answer *yes,
                          struct last_answer *ret_no)
{
    struct last_answer other;
    bool found = false;

    for (const struct dirent *entry; (entry = readdir(records->locked)) != NULL;) {
        const char *name = entry->d_name;

        if (!is_record(name) || strcmp(name, records->own) == 0 ||
            !read_record(records, name, &other) ||
            !covers(&other, records->cache->question, yes))
            continue;
        if (!found || other.scope > ret_no->scope) *ret_no = other;
        found = true;
    }
    return found;
}

/* ---- storing --------------------------------------------------------------------------- */

/* Gates repeat their questions every few seconds, so an unchanged answer is not written. */
static bool is_news(const struct last_answer *answer, const struct last_answer *stored)
{
    if (answer->code != TALLY_OK) {
        if (stored->code == TALLY_OK || answer->size > stored->size) return true;
        return answer->scope > stored->scope || (answer->with_files && !stored->with_files);
    }
    if (stored->code != TALLY_OK) return supersedes(answer, stored);
    if (answer->recovered_ms != stored->recovered_ms)
        return answer->recovered_ms > stored->recovered_ms;
    if (answer->size != stored->size) return answer->size > stored->size;
    return answer->with_files && !stored->with_files;
}

void last_answer_expect(const struct cache *cache)
{
    struct records records;

    records_name(cache, &records);
    (void)mkdir(cache->gate->cache, 0755); /* opening the directory reports a failure */
    if (mkdir(records.directory, 0755) == 0)
        (void)!file_sync_directory(records.directory, NULL);
}

enum tally_err last_answer_store(const struct cache *cache, const struct last_answer *answer,
                                 struct tally_diag *diag)
{
    struct last_answer stored;
    struct records records;

    last_answer_expect(cache);
    records_name(cache, &records);
    enum tally_err err = records_lock(&records, LOCK_EX, diag);

    if (err == TALLY_OK &&
        (!read_record(&records, records.own, &stored) || is_news(answer, &stored)))
        err = write_record(&records, records.own, answer, diag);
    records_unlock(&records);
    return err;
}

static void hand_over(const struct tally_gate *gate, const struct gate_result *result,
                      const struct last_answer *no)
{
    const bool is_of_input =
        text_begins(no->reason, "input_") || text_begins(no->reason, "data_");
    struct tally_answer answer = result->answer;
    struct seen_stop stop;

    answer.check.answer = no->code;
    answer.check.why = no->why.text;
    answer.check.size = no->size;
    answer.reason = no->reason;
    answer.cause = cause_of_kind(no->withdrawn ? CAUSE_APPROVAL_WITHDRAWN : no->reason);
    if (text_same(no->reason, "unspecified") || text_same(no->reason, "wrong_behaviour"))
        return; /* the ledger did not give this no */
    if (!is_of_input) answer.cause.subject = answer.check.version;
    if (!lost_stops_hear(gate, &result->question, &answer, &stop)) return;
    stop.since_ms = no->time_ms;
    lost_stops_keep(gate->cache, &stop);
}

/* A recovery raises the feature level, so a gate may be upgraded after it saw the stop. */
void last_answer_hand_over(const struct tally_gate *gate, const struct gate_result *result)
{
    const struct cache cache = {gate, &result->question};
    struct records records;
    struct last_answer no;

    records_name(&cache, &records);
    const bool locked = records_lock(&records, LOCK_EX, NULL) == TALLY_OK;

    for (const struct dirent *entry; locked && (entry = readdir(records.locked)) != NULL;) {
        const char *name = entry->d_name;

        if (!is_record(name) || !read_record(&records, name, &no) || !no.only_here ||
            no.code == TALLY_OK)
            continue;
        if (no.scope != LAST_ANSWER_EVERYWHERE &&
            strcmp(no.environment, result->answer.check.environment) != 0)
            continue;
        hand_over(gate, result, &no);
        no.only_here = false;
        (void)!write_record(&records, name, &no, NULL);
    }
    records_unlock(&records);
}

/* ---- reading --------------------------------------------------------------------------- */

bool last_answer_exists(const struct cache *cache)
{
    struct records records;

    records_name(cache, &records);
    return access(records.directory, F_OK) == 0 || errno != ENOENT;
}

static struct tally_assessment assess_stop(const struct last_answer *stop)
{
    struct tally_diag why;

    if (stop->code == TALLY_OK) return assessment_of_expiry(stop->valid_until_ms);
    tally_diag_set(&why, "the cache has a no of %s: %s", OUT_TIME_S(stop->time_ms / 1000),
                   stop->why.text);
    struct tally_assessment no = assessment_of_no(stop->code, stop->reason, why.text,
                                                  stop->size == INT64_MAX ? 0 : stop->size);

    no.withdrawn = stop->withdrawn;
    return no;
}

static struct tally_assessment assess_records(const struct records *records)
{
    struct tally_assessment outage = assessment_of_outage("", true);
    struct last_answer own = {.code = TALLY_OK}, other;
    const bool has_yes = read_record(records, records->own, &own) && own.code == TALLY_OK;
    const bool covered = find_covering(records, has_yes ? &own : NULL, &other);

    /* Callers accept some noes, so a finding against the artifact comes first. */
    if (covered && other.scope == LAST_ANSWER_EVERYWHERE) return assess_stop(&other);
    if (own.code != TALLY_OK || is_expired(&own)) return assess_stop(&own);
    if (covered) return assess_stop(&other);
    outage.size = own.size;
    outage.valid_until_ms = own.valid_until_ms;
    return outage;
}

struct tally_assessment last_answer_assess(const struct cache *cache)
{
    struct tally_diag why = {""};
    struct records records;

    if (!last_answer_exists(cache)) return assessment_of_outage("", true);
    records_name(cache, &records);
    enum tally_err err = records_lock(&records, LOCK_SH, &why);

    /* A directory that cannot be written may have missed a no. */
    if (err == TALLY_OK && eaccess(records.directory, W_OK) != 0)
        err = fail(&why, TALLY_E_IO, "cannot write to '%.200s'", records.directory);
    const struct tally_assessment found =
        err == TALLY_OK ? assess_records(&records) : assessment_of_error(err, why.text);

    ASSERT(found.outcome != TALLY_OUTCOME_YES); /* the records can only block */
    records_unlock(&records);
    return found;
}

bool last_answer_find_stop(const struct cache *cache, uint64_t size,
                           struct tally_assessment *ret_stop)
{
    const struct tally_assessment last = last_answer_assess(cache);

    if (last.size != 0 && last.size < size) return false;
    if (last.outcome != TALLY_OUTCOME_FAILURE && !layers_assessment_stops(&last)) return false;
    *ret_stop = last;
    return true;
}
