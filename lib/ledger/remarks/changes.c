/* Remarks on what an event changes for the versions that are approved or requested. The effects
 * cover what is live; a version that only a batch job runs, or that waits for votes, is not
 * among them.
 *
 * Each stage of a version is judged without and with the event, by the functions that decide,
 * so no list of event types says what an event can change. The stages of the event's own
 * version are always examined. The others are scanned until the time limit, and the cache of
 * reads lets the scan skip each version whose answer the event cannot change. Every change is
 * counted, and the last remarks say if the list or the scan is incomplete. */
#include "base/text/out_values.h"
#include "crypto/hash.h"
#include "ledger/answers/approval_check.h"
#include "ledger/remarks/remarks.h"

/* How many remarks there may be before a change is only counted. Stops get more space. */
enum { STOPS_LISTED = REMARKS_MAX - 16, OTHERS_LISTED = STOPS_LISTED / 2 };
enum { VOTERS_TEXT_SIZE = 512 };

struct search {
    struct remarks *remarks;
    struct answer_pairs pairs;
    struct claim_search claims;
    struct approval_check before, after; /* their entries use `arena` */
    struct arena *arena;                 /* holds one stage, and is reset for the next */
    bool own;                            /* the scan is of the event's own version */
    bool expired;
    bool skipped_a_yes; /* the event renews it, and so may shorten it */
    uint32_t changes, stops, unlisted;
    enum tally_err err;
    /* The stage that is being examined. */
    const char *version, *environment;
    struct stage stage;
};

/* Count a change, and tell whether it gets a remark. */
static bool is_listed(struct search *search, bool stops)
{
    const bool listed = search->remarks->count < (stops ? STOPS_LISTED : OTHERS_LISTED);

    search->changes++;
    search->stops += stops;
    search->unlisted += !listed;
    return listed;
}

/* The facts of a change to the stage that is being examined. */
static struct tally_remark_facts change_of(const struct search *search, const char *kind,
                                           bool stops)
{
    return (struct tally_remark_facts){.kind = kind,
                                       .stops = stops,
                                       .subject = search->version,
                                       .environment = search->environment};
}

/* ---- approved versions ---- */

static void tell_approved(struct search *search, bool stops, const char *what, const char *why)
{
    const bool later = search->pairs.time_ms != search->pairs.overlay->time_ms;
    const struct tally_remark_facts facts = change_of(search, REMARK_APPROVAL_CHANGE, stops);

    if (is_listed(search, stops))
        remarks_add_change(search->remarks, &facts, "%s is approved for %s, and %s it %s%s",
                           search->version, search->environment,
                           later ? "when the policy takes effect" : "after this event", what,
                           why);
}

/* A new policy or risk assessment gives a warning another index, even if its cause stays. */
static bool is_same_warning(const struct tally_cause *a, const struct tally_cause *b)
{
    if (strcmp(a->kind, b->kind) != 0) return false;
    if (a->record == b->record) return true;
    return a->unmet[0] != '\0' && strcmp(a->unmet, b->unmet) == 0;
}

/* Tell the warnings of `answer` that `other` lacks. */
static void tell_warnings(struct search *search, const struct tally_answer *answer,
                          const struct tally_answer *other, const char *what)
{
    for (size_t i = 0; i < answer->warnings_count; i++) {
        const struct tally_warning *warning = &answer->warnings[i];
        bool shared = false;

        for (size_t k = 0; k < other->warnings_count && !shared; k++)
            shared = is_same_warning(&other->warning_causes[k], &answer->warning_causes[i]);
        if (!shared) tell_approved(search, false, what, warning->text);
    }
}

static void compare_answers(struct search *search)
{
    const struct answer_pair *pair = &search->pairs.pair;
    const struct tally_answer *before = &pair->before, *after = &pair->after;

    if (!pair->touched) return;
    if (after->check.answer != TALLY_OK) {
        if (before->check.answer == TALLY_OK)
            tell_approved(search, true, "may not run there: ", after->check.why);
        return;
    }
    if (before->check.answer != TALLY_OK) {
        tell_approved(search, false, "may run there again", "");
        return;
    }
    if (after->valid_until_ms != before->valid_until_ms && after->valid_until_ms != 0)
        tell_approved(search,
                      before->valid_until_ms == 0 ||
                          after->valid_until_ms < before->valid_until_ms,
                      "may run there until ", OUT_TIME_S(after->valid_until_ms / 1000));
    else if (after->valid_until_ms != before->valid_until_ms)
        tell_approved(search, false, "may run there without an end date", "");
    tell_warnings(search, after, before, "has a warning there, which fails a strict check: ");
    tell_warnings(search, before, after, "no longer has this warning there: ");
}

static enum tally_err find_answers(struct search *search, uint64_t time_ms)
{
    const struct eligibility_question question = {.environment =
                                                      text_bytes(search->environment),
                                                  .version = search->version,
                                                  .time_ms = time_ms};

    return answer_pairs_find(&search->pairs, &question, false);
}

/* Call it after find_answers() for the time of the event. */
static enum tally_err examine_approval(struct search *search)
{
    const uint64_t later_ms = search->pairs.overlay->later_ms;
    const struct answer_pair *pair = &search->pairs.pair;

    compare_answers(search);
    if (later_ms == 0 || (pair->touched && pair->after.check.answer != TALLY_OK))
        return TALLY_OK;
    const enum tally_err err = find_answers(search, later_ms);

    if (err == TALLY_OK) compare_answers(search);
    return err;
}

/* ---- open requests ---- */

/* A request, without or with the event. */
struct prospect {
    struct tally_approval row;
    struct tally_vote votes[REQUEST_APPROVALS_MAX];
    const char *obstacle; /* the finding that blocks it now or later, or NULL */
    bool is_coming;       /* that finding is not in effect yet */
};

static enum tally_err find_prospect(const struct search *search, struct approval_check *checker,
                                    struct prospect *ret_prospect)
{
    const struct entries *entries = &checker->govern.entries;
    const struct tally_hash *name = &search->stage.request;
    struct tally_approval *row = &ret_prospect->row;
    struct request_subject subject = {.stage = search->stage};
    const char *version = search->version;
    bool found = false;
    enum tally_err err = request_get(entries, name, &found, &subject.request);

    *ret_prospect =
        (struct prospect){.row = {.version = version, .environment = search->environment}};
    row->stuck = found && subject.request.state == REQUEST_OPEN ? "" : "the request is closed";
    if (err != TALLY_OK || row->stuck[0] != '\0') return err;
    memcpy(row->manifest_root, subject.request.manifest_root.bytes, sizeof row->manifest_root);
    err = subject_state_find(entries, version, strlen(version), &found, &subject.subject_state);
    if (err == TALLY_OK)
        err = request_row_fill(checker, name, &subject, row, ret_prospect->votes);
    if (err != TALLY_OK || row->stuck[0] != '\0') return err;
    err = approval_check_try(checker, row, ret_prospect->votes);
    return err == TALLY_OK ? remarks_obstacle(entries, version, checker->govern.time_ms,
                                              &ret_prospect->obstacle, &ret_prospect->is_coming)
                           : err;
}

static void tell_request(struct search *search, const char *what, const char *why)
{
    const struct tally_remark_facts facts = change_of(search, REMARK_REQUEST_CHANGE, false);

    if (is_listed(search, false))
        remarks_add_change(search->remarks, &facts,
                           "the event %s the open request of %s for %s: %s", what,
                           search->version, search->environment, why);
}

static void tell_ended(struct search *search, const struct tally_approval *row, const char *why)
{
    const bool by_policy = search->remarks->event->type == EVENT_POLICY_PUBLISHED;
    const struct tally_remark_facts facts = change_of(search, REMARK_REQUEST_CHANGE, true);
    char voters[VOTERS_TEXT_SIZE];
    struct text text = text_begin(voters, sizeof voters);

    for (size_t i = 0; i < row->votes_count; i++)
        text_put(&text, "%s%s", i == 0 ? " by " : ", ", row->votes[i].by);
    if (is_listed(search, false))
        remarks_add_change(
            search->remarks, &facts,
            "%s ends the open request of %s for %s, with its %zu vote%s%s; %s",
            by_policy ? "when the policy takes effect, it" : "the event", row->version,
            row->environment, row->votes_count, row->votes_count == 1 ? "" : "s", voters,
            by_policy ? "promote the version before that, or request again afterwards" : why);
}

static bool is_unmet(const struct tally_approval *row, const char *demand)
{
    for (size_t i = 0; i < row->demands_count; i++)
        if (row->demands[i].lacks[0] != '\0' && strcmp(row->demands[i].text, demand) == 0)
            return true;
    return false;
}

/* Tell the votes that stop counting or, if none does, the requirements that become unmet. */
static void tell_setbacks(struct search *search, const struct tally_approval *before,
                          const struct tally_approval *after)
{
    const struct tally_remark_facts facts = change_of(search, REMARK_REQUEST_CHANGE, false);
    const uint32_t changes = search->changes;

    for (size_t i = 0; i < after->votes_count && i < before->votes_count; i++)
        if (after->votes[i].lost[0] != '\0' && before->votes[i].lost[0] == '\0')
            tell_request(search, "takes a vote from", after->votes[i].lost);
    if (search->changes > changes) return;
    for (size_t i = 0; i < after->demands_count; i++) {
        const struct tally_demand *demand = &after->demands[i];

        if (demand->lacks[0] != '\0' && !is_unmet(before, demand->text) &&
            is_listed(search, false))
            remarks_add_change(search->remarks, &facts,
                               "after this event, the open request of %s for %s lacks %s: %s",
                               search->version, search->environment, demand->text,
                               demand->lacks);
    }
}

static enum tally_err examine_request(struct search *search)
{
    const enum event_type type = search->remarks->event->type;
    struct prospect before, after;
    const char *lapse = NULL;
    enum tally_err err = find_prospect(search, &search->before, &before);

    if (err != TALLY_OK || before.row.stuck[0] != '\0') return err;
    err = find_prospect(search, &search->after, &after);
    if (err == TALLY_OK && type == EVENT_POLICY_PUBLISHED)
        err = approval_check_lapse(&search->after, &before.row, &lapse);
    if (err != TALLY_OK) return err;
    if (after.row.stuck[0] != '\0' || lapse != NULL)
        tell_ended(search, &before.row,
                   type == EVENT_APPROVAL_REQUESTED ? "the new request replaces it"
                                                    : after.row.stuck);
    else if (after.obstacle == NULL && before.obstacle != NULL)
        tell_request(search, "ends the finding that blocked", before.obstacle);
    else if (after.obstacle != NULL &&
             (before.obstacle == NULL || (before.is_coming && !after.is_coming)))
        tell_request(search, after.is_coming ? "will later block" : "blocks", after.obstacle);
    else
        tell_setbacks(search, &before.row, &after.row);
    return TALLY_OK;
}

/* ---- the scan ---- */

/* A request also depends on people, the policy, the results of copies and the versions in use,
 * which the answer for its version does not read. Only frequent events are left out: monitoring
 * reports, and what other models record without undoing a result. */
static bool may_change_request(const struct event *event, const char *version)
{
    const enum event_subject_kind kind = event_subject_kind(event->subject, NULL);

    if (kind != SUBJECT_VERSION && kind != SUBJECT_RUN)
        return event->type != EVENT_MONITORING_REPORTED;
    return subject_same_top(event->subject, version) ||
           event->type == EVENT_EVALUATION_RETRACTED ||
           event->type == EVENT_ATTESTATION_RETRACTED ||
           event->type == EVENT_CORRECTION_RECORDED;
}

/* What the event is for is no news: its own promotion, or its own request. */
static enum tally_err examine_stage(struct search *search)
{
    const struct event *event = search->remarks->event;
    const struct stage *stage = &search->stage;
    const bool approved = stage->approved && stage->live == 0;
    const bool claimed = stage->approved && claim_search_applies(search->remarks);
    const bool requested = !hash_is_zero(&stage->request) &&
                           !hash_equal(&stage->request, &search->remarks->facts->request.name);

    if (!approved && !requested && !claimed) return TALLY_OK;
    if (search->own && event->type == EVENT_STAGE_TRANSITIONED &&
        strcmp(event->environment, search->environment) == 0) {
        search->skipped_a_yes = approved;
        return TALLY_OK;
    }
    struct subject_state version;
    enum tally_err err =
        subject_state_of(&search->before.govern.entries, search->version, &version);

    /* Most versions of an old ledger are retired, and no event changes their no. */
    if (err != TALLY_OK || version.ended) return err;
    err = find_answers(search, search->pairs.overlay->time_ms);
    const bool reached =
        search->pairs.pair.touched || may_change_request(event, search->version);

    /* A retraction can also change a licence, which an answer need not read. */
    if (err == TALLY_OK && claimed &&
        (search->pairs.pair.touched || event_retracts_registration(event)))
        err = claim_search_compare(&search->claims, search->version, true);
    if (err == TALLY_OK && approved) err = examine_approval(search);
    return err == TALLY_OK && requested && reached ? examine_request(search) : err;
}

static bool visit_stage(void *context, struct bytes key, struct bytes value)
{
    struct search *search = context;
    const struct ledger_effects_options *options = &search->remarks->options;
    struct bytes version, environment;

    if (!stage_read(key, value, &version, &environment, &search->stage)) {
        search->err = entry_damaged(&search->remarks->before, "stage of a version");
        return false;
    }
    if (!search->own) {
        if (bytes_equal(version, text_bytes(search->remarks->event->subject))) return true;
        search->expired = options->expired != NULL && options->expired(options->context);
        if (search->expired) return false;
    }
    arena_reset(search->arena);
    search->version = (const char *)arena_copy(search->arena, version).data;
    search->environment = (const char *)arena_copy(search->arena, environment).data;
    search->err = search->version == NULL || search->environment == NULL
                      ? TALLY_E_NO_MEMORY
                      : examine_stage(search);
    return search->err == TALLY_OK;
}

static enum tally_err scan_stages(struct search *search, struct bytes prefix, bool own)
{
    search->own = own;
    const enum tally_err err = remarks_scan(search->remarks, 'x', prefix, visit_stage, search);

    return err == TALLY_OK ? search->err : err;
}

/* These events are frequent, and never change anything for another version. */
static bool is_local(enum event_type type)
{
    return type == EVENT_APPROVAL_REQUESTED || type == EVENT_APPROVAL_GRANTED ||
           type == EVENT_APPROVAL_COMMENTED || type == EVENT_RUN_STARTED ||
           type == EVENT_OPLOG_ANCHORED;
}

static enum tally_err scan_all(struct search *search)
{
    const struct tally_remark_facts unlisted = {.kind = REMARK_UNLISTED_CHANGES, .stops = true};
    struct remarks *remarks = search->remarks;
    const char *subject = remarks->event->subject;
    enum tally_err err = TALLY_OK;

    search->before.govern.entries.arena = search->after.govern.entries.arena = search->arena;
    if (event_subject_kind(subject, NULL) == SUBJECT_VERSION)
        err = scan_stages(search, bytes_of(subject, strlen(subject) + 1), true);
    if (err == TALLY_OK && !is_local(remarks->event->type))
        err = scan_stages(search, text_bytes("model/"), false);
    /* The search for the effects then need not scan the stages again. */
    if (remarks->options.decided != NULL)
        remarks->options.decided->ends_no_yes =
            err == TALLY_OK && !search->expired && !search->skipped_a_yes && search->stops == 0;
    if (search->unlisted > 0)
        remarks_add_change(
            remarks, &unlisted,
            "%u more change%s for approved or requested versions %s not listed; %u of "
            "all %u %s a yes",
            search->unlisted, search->unlisted == 1 ? "" : "s",
            search->unlisted == 1 ? "is" : "are", search->stops, search->changes,
            search->stops == 1 ? "ends or shortens" : "end or shorten");
    if (search->expired)
        remarks_add_incomplete(remarks,
                               "the event may change more, because the node had no time to "
                               "examine every approved or requested version");
    return err;
}

enum tally_err remarks_of_changes(struct remarks *remarks, const struct overlay *overlay)
{
    const struct govern *govern = remarks->govern;
    const bool has_claims = claim_search_applies(remarks);
    struct search *search = arena_zalloc(remarks->before.arena, 1, sizeof *search);

    if (search == NULL) return TALLY_E_NO_MEMORY;
    search->remarks = remarks;
    search->claims = (struct claim_search){.remarks = remarks, .overlay = overlay};
    search->pairs = (struct answer_pairs){.store = remarks->store,
                                          .overlay = overlay,
                                          .answer_reads = remarks->options.answer_reads,
                                          .diag = remarks->before.diag};
    enum tally_err err = arena_open(0, &search->arena);

    if (err == TALLY_OK) err = arena_open(0, &search->pairs.arena);
    if (err == TALLY_OK) err = arena_open(0, &search->claims.arena);
    if (err == TALLY_OK)
        err = approval_check_open(&remarks->before, govern->index, overlay->time_ms, NULL,
                                  &search->before);
    if (err == TALLY_OK)
        err = approval_check_open(&remarks->after, govern->index + 1, overlay->time_ms, NULL,
                                  &search->after);
    if (err == TALLY_OK && has_claims) err = claim_search_begin(&search->claims);
    if (err == TALLY_OK) err = scan_all(search);
    if (err == TALLY_OK && has_claims) err = claim_search_end(&search->claims);
    approval_check_close(&search->after);
    approval_check_close(&search->before);
    arena_close(search->claims.arena);
    arena_close(search->pairs.arena);
    arena_close(search->arena);
    return err;
}
