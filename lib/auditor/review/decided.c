/* The ledger stores no review. This file replays the log up to the decision, and reads an
 * ordinary review through past_cluster.h, so open and decided reviews have the same code. */
#include "auditor/review/decided.h"

#include "auditor/log/cluster.h"
#include "auditor/log/mirror/mirror.h"
#include "auditor/review/dossier_usage.h"
#include "auditor/review/past_cluster.h"
#include "auditor/review/review_work.h"
#include "auditor/status/answer.h"
#include "base/fail.h"
#include "crypto/hash.h"
#include "governance/state/stage.h"
#include "ledger/replay/saved.h"

/* ---- at the decision ---- */

static enum tally_err replay_before(struct mirror_reader *reader,
                                    const struct review_decision *decision,
                                    struct ledger_replay **ret_replay, struct tally_diag *diag)
{
    uint64_t index = 0;
    const enum tally_err err = mirror_find_event(reader, &decision->act.event, &index, diag);

    if (err != TALLY_OK && err != TALLY_E_NOT_FOUND) return err;
    if (index != decision->index)
        return fail(diag, TALLY_E_BUSY, "no checkpoint covers record %llu yet; try again",
                    (unsigned long long)decision->index);
    return mirror_replay_at(reader, index, NULL, ret_replay, diag);
}

static enum tally_err add_review(struct tally_client *client, struct ledger_replay *replay,
                                 struct review_query query, struct decided_review *decided,
                                 struct tally_diag *diag)
{
    const struct review_decision *decision = decided->decisions.chosen;
    struct past past = {
        .nodes = cluster_of(client),
        .size = replay_size(replay),
        .time_ms = decision->act.time_ms,
        .request = decision->request.event,
    };
    enum tally_err err = replay_flushed_store(replay, &past.store, diag);

    decided->size = past.size;
    if (err == TALLY_OK)
        err = ledger_read_policy(past.store, past.time_ms, &decided->policy_version, diag);
    if (err != TALLY_OK) return err;
    query.person = NULL;
    query.environment = decision->environment;
    query.unrequested = true;
    err = review_read_past(client, past_cluster(&past), &decision->request, &query,
                           &decided->review, diag);
    if (err == TALLY_E_NOT_FOUND && past.size < decision->index)
        tally_diag_set(diag,
                       "%s was registered in the batch of this decision, so it had no review",
                       query.version);
    return err;
}

/* ---- the votes of a promotion ---- */

/* Finds the votes that the promotion counted, in the state after it. Below feature level 7, it
 * is only known which ones it lists. */
static enum tally_err find_counted(const struct entries *entries,
                                   struct decided_review *decided, struct hashes *ret_votes)
{
    const struct review_decision *promotion = decided->decisions.chosen;
    struct tally_hash *events = NULL;
    struct request request;
    uint32_t count = 0;
    bool found = false;
    enum tally_err err = request_get(entries, &promotion->request.event, &found, &request);

    *ret_votes = promotion->votes;
    if (err != TALLY_OK || !found || !request.has_counted) return err;
    for (uint32_t i = 0; i < request.approvals_count; i++) {
        struct approval vote;

        if (request_vote_uncounted(&request, i)) continue;
        err = approval_at(entries, &request.name, i, &vote);
        if (err != TALLY_OK) return err;
        REGION_APPEND(decided->review->region, events, count, vote.event);
    }
    decided->votes_counted = true;
    *ret_votes = (struct hashes){.count = count, .items = events};
    return TALLY_OK;
}

/* The review has judged the votes without knowing who would promote, and with which of them. */
static enum tally_err mark_votes(struct mirror_reader *reader, struct ledger_replay *replay,
                                 struct decided_review *decided, struct tally_diag *diag)
{
    const struct review_heading *heading = &decided->review->requests[0].heading;
    const uint64_t after = decided->decisions.chosen->index + 1;
    struct hashes counted = {0};
    enum tally_err err = mirror_replay_to(reader, replay, after, NULL, NULL, diag);

    if (err == TALLY_OK) err = find_counted(replay_entries(replay, diag), decided, &counted);
    if (err != TALLY_OK) return err;
    for (size_t i = 0; i < heading->votes_count; i++) {
        struct review_vote *vote = &heading->votes[i];
        const bool counts = hashes_have(&counted, &vote->act.event);

        if (counts && decided->votes_counted) vote->lost = NULL;
        if (!counts && vote->lost == NULL) vote->lost = "the promotion did not count it";
    }
    return TALLY_OK;
}

/* ---- since the decision ---- */

static void copy_answer(const struct tally_answer *answer, struct region *region,
                        struct decided_since *since)
{
    since->may_run = answer->check.answer == TALLY_OK;
    since->why = region_strdup(region, answer->check.why);
    for (size_t i = 0; i < answer->warnings_count; i++) {
        struct tally_cause *cause = region_alloc(region, sizeof *cause);

        *cause = answer_keep_cause(region, &answer->warning_causes[i]);
        const struct review_warning warning = {
            .type = cause->kind,
            .text = region_strdup(region, answer->warnings[i].text),
            .cause = cause,
        };

        REGION_APPEND(region, since->warnings, since->warnings_count, warning);
    }
}

/* The dossier is read again, because the weights may have gained names and inputs. */
static enum tally_err add_answer_and_records(struct records records, const char *version,
                                             struct decided_review *decided)
{
    const struct review_decision *decision = decided->decisions.chosen;
    const struct cluster cluster = records.cluster;
    struct region *region = decided->review->region;
    struct dossier *facts = NULL;
    enum tally_err err =
        dossier_read(records, version, decision->environment, true, region, &facts);

    if (err != TALLY_OK) return err;
    const struct tally_question question = {
        .check = {.manifest_root = facts->manifest_root.bytes,
                  .environment = decision->environment,
                  .version = version}};
    struct later_query later = {
        .facts = facts, .environment = decision->environment, .index = decision->index};

    err = cluster.calls->answer(cluster.client, &question, &later.answer, records.diag);
    if (err != TALLY_OK) return err;
    copy_answer(later.answer, region, &decided->since);
    err = later_records_read(records, &later, region, &decided->since.records);
    cluster.calls->free_result(later.answer);
    return err;
}

static enum tally_err add_live(struct records records, const char *version,
                               struct decided_review *decided)
{
    const char *environment = decided->decisions.chosen->environment;
    const struct cluster cluster = records.cluster;
    struct region *region = decided->review->region;
    const struct tally_answer *answer = NULL;
    struct dossier_usage usage;
    enum tally_err err = dossier_active(records, version, environment, region, &usage);

    if (err != TALLY_OK || usage.endpoint == NULL) return err;
    const struct tally_question question = {
        .check = {.manifest_root = usage.manifest_root.bytes,
                  .environment = environment,
                  .version = usage.version}};

    err = cluster.calls->answer(cluster.client, &question, &answer, records.diag);
    if (err != TALLY_OK) return err;
    decided->since.version_live = usage.version;
    if (answer->check.answer != TALLY_OK)
        decided->since.live_stopped = region_strdup(region, answer->check.why);
    cluster.calls->free_result(answer);
    return TALLY_OK;
}

static enum tally_err add_since(struct cluster cluster, const char *version,
                                struct decided_review *decided, struct tally_diag *diag)
{
    struct records records = {.cluster = cluster, .diag = diag};
    struct history_policy policy = {0};
    enum tally_err err = arena_open(RECORDS_ARENA_SIZE_MAX, &records.arena);

    if (err == TALLY_OK) err = add_answer_and_records(records, version, decided);
    if (err == TALLY_OK) err = history_policy_now(cluster, records.arena, &policy, diag);
    if (err == TALLY_OK) err = add_live(records, version, decided);
    decided->since.policy_version = policy.version;
    arena_close(records.arena);
    return err;
}

enum tally_err decided_read(struct tally_client *client, struct mirror_reader *reader,
                            const struct review_query *query,
                            const struct review_decisions *decisions,
                            struct decided_review *ret_decided, struct tally_diag *diag)
{
    struct ledger_replay *replay = NULL;
    enum tally_err err = replay_before(reader, decisions->chosen, &replay, diag);

    *ret_decided = (struct decided_review){.decisions = *decisions};
    if (err == TALLY_OK) err = add_review(client, replay, *query, ret_decided, diag);
    if (err == TALLY_OK && decisions->chosen->kind == REVIEW_PROMOTION)
        err = mark_votes(reader, replay, ret_decided, diag);
    replay_close(replay);
    if (err == TALLY_OK) err = add_since(cluster_of(client), query->version, ret_decided, diag);
    if (err != TALLY_OK) {
        review_close(ret_decided->review);
        ret_decided->review = NULL;
    }
    return err;
}
