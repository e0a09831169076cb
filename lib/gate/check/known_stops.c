/* An answer depends on the subjects and contents whose entries it reads. A server cannot omit
 * one of these from a proof, so the proof itself lists what the artifact is built on. */
#include "gate/check/known_stops.h"

#include <stdio.h>
#include <string.h>

#include "base/fail.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "formats/receipt/receipt.h"
#include "formats/stops/stop_keys.h"
#include "gate/check/layers.h"
#include "governance/eligibility/mismatch.h"
#include "governance/proof/status_members.h"
#include "governance/state/content.h"
#include "governance/state/subject.h"

enum { HASH_KEY_SIZE = 1 + TALLY_HASH_BYTES }; /* of an entry about a root or a content */

static struct stop_position position_of(const struct gate_result *proven)
{
    const struct tally_receipt *receipt = proven->status->receipt;

    return (struct stop_position){receipt_trust(receipt)->ledger_id,
                                  receipt_recovered_ms(receipt), receipt->size};
}

static bool is_content(struct bytes key)
{
    return key.size == HASH_KEY_SIZE && key.data[0] == 'W';
}

static uint64_t key_of_hash(const uint8_t *hash)
{
    return stop_key(bytes_of(hash, TALLY_HASH_BYTES));
}

static enum tally_err read_content(const struct gate_result *proven, struct bytes key,
                                   struct content *ret_content)
{
    const struct entries entries = status_proven_entries(proven->status, NULL);
    struct tally_hash hash;

    memcpy(hash.bytes, key.data + 1, sizeof hash.bytes);
    const enum tally_err err = content_get_current(&entries, &hash, ret_content);

    if (err == TALLY_OK || err == TALLY_E_NO_MEMORY) return err;
    *ret_content = (struct content){.first = ""}; /* the answer did not read this entry */
    return TALLY_OK;
}

enum tally_err known_stops_contents(const struct gate_result *proven,
                                    struct proven_contents *ret_contents)
{
    const struct proof_extra *extra = receipt_extra(proven->status->receipt);
    struct content content;

    *ret_contents = (struct proven_contents){.count = 0};
    for (uint32_t i = 0; i < extra->shown_count; i++) {
        if (!is_content(extra->shown[i].key)) continue;
        TRY(read_content(proven, extra->shown[i].key, &content));
        TRY(ARENA_APPEND(proven->arena, ret_contents->items, ret_contents->count, content));
    }
    return TALLY_OK;
}

/* ---- the keys of an answer ---- */

/* A no is remembered at the size of its proof, which grows with every check. Its keys are
 * therefore narrow: they must not keep refusing the lagging proofs of a different question. */

/* `limit` is the model or the version to which the question is limited, or "". */
static uint64_t question_key(const struct gate_result *proven, const char *limit)
{
    const struct tally_check_result *answer = &proven->answer.check;
    const uint64_t root = key_of_hash(proven->question.check.manifest_root);

    return stop_key_within(stop_key_within(root, answer->environment), limit);
}

/* A no that is no stop concerns only an earlier yes. Concurrent checks repeat such a no, for
 * example for the other identity of a model, and their proofs arrive in any order. */
static uint64_t unapproved_key(uint64_t question)
{
    return stop_key_within(question, "/unapproved");
}

static const char *limit_of(const struct gate_result *proven)
{
    const char *version = proven->question.check.version;

    return version != NULL ? version : proven->answer.model;
}

/* `environment` is "" for all of them. */
static uint64_t version_key(const struct gate_result *proven, const char *environment)
{
    return stop_key_within(stop_key(text_bytes(proven->answer.check.version)), environment);
}

/* ---- remembering ---- */

static enum tally_err add_finding(struct stop_position position, uint64_t key,
                                  const struct finding *finding)
{
    const bool only_warns =
        finding->kind == FINDING_ASSESSMENT || finding->kind == FINDING_BREACH ||
        finding->kind == FINDING_INCIDENT || finding->kind == FINDING_ROLLBACK;

    position.size = finding->index + 1;
    return stop_memory_add(&position, only_warns ? stop_key_strict(key) : key);
}

/* A finding has its own record, so an old one on a shared base refuses no recent proof. */
static enum tally_err add_findings(const struct gate_result *proven, struct bytes entry_key)
{
    const uint64_t key = key_of_hash(entry_key.data + 1);
    struct stop_position position = position_of(proven);
    struct content content;
    enum tally_err err = read_content(proven, entry_key, &content);

    for (uint32_t i = 0; err == TALLY_OK && i < content.findings.count; i++)
        err = add_finding(position, key, &content.findings.items[i]);
    if (err != TALLY_OK || content.references.count == 0) return err;
    position.size = content.references.items[content.references.count - 1] + 1;
    return stop_memory_add(&position, key);
}

static enum tally_err add_answer(const struct gate_result *proven)
{
    const struct stop_position position = position_of(proven);
    const struct tally_answer *answer = &proven->answer;
    const uint64_t question = question_key(proven, limit_of(proven));

    /* No yes can precede "unknown", and its many roots would fill the memory. */
    if (text_same(answer->reason, "unknown") || text_same(answer->reason, "other_base"))
        return TALLY_OK;
    if (answer->check.answer == TALLY_E_WARNING)
        return stop_memory_add(&position, stop_key_strict(question));
    if (!layers_answer_stops(answer))
        return stop_memory_add(&position, unapproved_key(question));
    const enum tally_err err = stop_memory_add(&position, question);

    if (err != TALLY_OK || answer->check.version[0] == '\0') return err;
    const bool everywhere =
        answer->check.answer == TALLY_E_REVOKED || text_same(answer->reason, "retired");

    return stop_memory_add(&position,
                           version_key(proven, everywhere ? "" : answer->check.environment));
}

enum tally_err known_stops_add(const struct gate_result *proven)
{
    const struct proof_extra *extra = receipt_extra(proven->status->receipt);
    const struct stop_position position = position_of(proven);
    const char *endpoint = proven->question.check.endpoint;

    if (gate_is_yes(proven)) {
        /* This warning becomes a no later, in gate_result_refuse_mismatch(). */
        if (endpoint == NULL || !mismatch_is_warned(&proven->answer)) return TALLY_OK;
        return stop_memory_add(&position, stop_key_strict(question_key(proven, endpoint)));
    }
    enum tally_err err = add_answer(proven);

    for (uint32_t i = 0; err == TALLY_OK && i < extra->shown_count; i++)
        if (is_content(extra->shown[i].key)) err = add_findings(proven, extra->shown[i].key);
    return err;
}

/* ---- checking ---- */

struct comparison {
    struct stop_position position;
    bool strict;
    bool refused;
};

static void depend(struct comparison *comparison, uint64_t key)
{
    comparison->refused |= stop_memory_refuses(&comparison->position, key);
    if (comparison->strict)
        comparison->refused |= stop_memory_refuses(&comparison->position, stop_key_strict(key));
}

static void depend_on_subject(struct comparison *comparison, const char *subject)
{
    if (subject != NULL && subject[0] != '\0')
        depend(comparison, stop_key(text_bytes(subject)));
}

static void depend_on_endpoint(struct comparison *comparison, const char *endpoint)
{
    char subject[sizeof "endpoint/" + LIMIT_SUBJECT_SIZE];

    (void)snprintf(subject, sizeof subject, "endpoint/%s", text_last_segment(endpoint));
    depend_on_subject(comparison, subject);
}

static void depend_on_question(struct comparison *comparison, const struct gate_result *proven,
                               const char *limit)
{
    const uint64_t question = question_key(proven, limit);

    depend(comparison, question);
    if (gate_is_yes(proven)) depend(comparison, unapproved_key(question));
}

static void depend_on_answer(struct comparison *comparison, const struct gate_result *proven)
{
    const struct tally_answer *answer = &proven->answer;
    const char *endpoint = proven->question.check.endpoint;

    depend(comparison, STOP_KEY_ALL);
    depend(comparison, key_of_hash(proven->question.check.manifest_root));
    depend_on_question(comparison, proven, "");
    depend_on_question(comparison, proven, limit_of(proven));
    depend(comparison, version_key(proven, ""));
    depend(comparison, version_key(proven, answer->check.environment));
    depend_on_subject(comparison, answer->check.version);
    depend_on_subject(comparison, SUBJECT_TOP(answer->check.version));
    depend_on_subject(comparison, answer->recipe);
    for (size_t i = 0; i < answer->inputs_count; i++) {
        depend_on_subject(comparison, answer->inputs[i].subject);
        depend(comparison, key_of_hash(answer->inputs[i].manifest_root));
    }
    if (endpoint == NULL) return;
    depend_on_endpoint(comparison, endpoint);
    if (!mismatch_is_warned(answer)) depend(comparison, question_key(proven, endpoint));
}

/* The stop of a subject also concerns other artifacts with its weights. */
static enum tally_err depend_on_content(struct comparison *comparison,
                                        const struct gate_result *proven, struct bytes key)
{
    struct content content;
    const enum tally_err err = read_content(proven, key, &content);

    if (err != TALLY_OK) return err;
    depend(comparison, key_of_hash(key.data + 1));
    depend_on_subject(comparison, content.first);
    for (uint32_t i = 0; i < content.versions.count; i++)
        depend_on_subject(comparison, content.versions.items[i]);
    return TALLY_OK;
}

static enum tally_err depend_on_entry(struct comparison *comparison,
                                      const struct gate_result *proven, struct bytes key)
{
    const struct bytes name = bytes_of(key.data + 1, key.size - 1);

    if (is_content(key)) return depend_on_content(comparison, proven, key);
    /* A registration, what is noted about a subject, or the assertions of feature level 3. */
    if (key.data[0] == 'O' || key.data[0] == 'N' ||
        (key.data[0] == 'a' && key.size == HASH_KEY_SIZE))
        depend(comparison, stop_key(name));
    return TALLY_OK;
}

enum tally_err known_stops_check(const struct gate_result *proven, struct tally_diag *diag)
{
    const struct proof_extra *extra = receipt_extra(proven->status->receipt);
    struct comparison comparison = {position_of(proven), .strict = proven->question.strict};
    enum tally_err err = TALLY_OK;

    if (layers_answer_stops(&proven->answer) || !stop_memory_is_ahead(&comparison.position))
        return TALLY_OK;
    depend_on_answer(&comparison, proven);
    for (uint32_t i = 0; err == TALLY_OK && i < extra->shown_count; i++)
        err = depend_on_entry(&comparison, proven, extra->shown[i].key);
    if (err != TALLY_OK || !comparison.refused) return err;
    return fail(diag, TALLY_E_STALE,
                "the status proof is older than a verified stop that may concern the artifact; "
                "try again once a server can prove newer records");
}
