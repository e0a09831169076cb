/* Each running trial has a workspace: a ledger without trees, which is reset to the stored
 * state before a batch. Only its memory and its decoded policy pass from one trial to the
 * next. */
#include "ledger/apply/trial.h"

#include <stdlib.h>

#include "base/fail.h"
#include "base/trap.h"
#include "base/work.h"
#include "governance/rules/artifacts/evidence.h"
#include "ledger/apply/apply.h"
#include "ledger/read/read.h"

/* ---- workspaces ------------------------------------------------------------------------ */

enum { REUSE_WORK_MAX = 1 << 23 }; /* a larger trial may leave much memory in the arenas */

struct workspace {
    struct workspace *next;
    struct ledger ledger;
    struct facts facts;
};

struct trials {
    struct store *store;
    pthread_mutex_t lock; /* guards `idle` */
    struct workspace *idle;
};

static void workspace_close(struct workspace *workspace)
{
    state_close(workspace->ledger.state);
    arena_close(workspace->ledger.scratch);
    govern_close(&workspace->ledger.govern);
    free(workspace);
}

/* Returns NULL without memory. */
static struct workspace *workspace_open(struct store *store)
{
    struct workspace *workspace = calloc(1, sizeof *workspace);

    if (workspace == NULL) return NULL;
    struct ledger *ledger = &workspace->ledger;

    if (state_open_sized(store, STATE_CACHE_SMALL, &ledger->state) != TALLY_OK ||
        arena_open(0, &ledger->scratch) != TALLY_OK ||
        govern_open(&ledger->govern) != TALLY_OK) {
        workspace_close(workspace);
        return NULL;
    }
    ledger->store = store;
    ledger->is_trial = true;
    ledger->govern.entries = entries_pending(ledger->state, ledger->scratch);
    ledger->govern.entries.checks_writes = true;
    return workspace;
}

static struct workspace *workspace_take(struct trials *trials)
{
    (void)pthread_mutex_lock(&trials->lock);
    struct workspace *workspace = trials->idle;

    if (workspace != NULL) trials->idle = workspace->next;
    (void)pthread_mutex_unlock(&trials->lock);
    return workspace != NULL ? workspace : workspace_open(trials->store);
}

static void workspace_return(struct trials *trials, struct workspace *workspace)
{
    state_discard(workspace->ledger.state);
    workspace->ledger.govern.policy.asked = UINT64_MAX; /* its answer depends on the state */
    (void)pthread_mutex_lock(&trials->lock);
    workspace->next = trials->idle;
    trials->idle = workspace;
    (void)pthread_mutex_unlock(&trials->lock);
}

struct trials *trials_open(struct store *store)
{
    struct trials *trials = calloc(1, sizeof *trials);

    if (trials == NULL) return NULL;
    trials->store = store;
    (void)pthread_mutex_init(&trials->lock, NULL);
    return trials;
}

void trials_close(struct trials *trials)
{
    if (trials == NULL) return;
    while (trials->idle != NULL) workspace_close(workspace_take(trials));
    (void)pthread_mutex_destroy(&trials->lock);
    free(trials);
}

/* ---- events without a budget ----------------------------------------------------------- */

/* Can the event add a finding or end a permission? An upgrade indexes the whole state. */
static bool may_be_exempt(const struct event *event)
{
    switch (event->type) {
    case EVENT_KEY_ROTATED:
    case EVENT_LEDGER_MEMBER_CHANGED:
    case EVENT_LEDGER_UPGRADED:
    case EVENT_POLICY_PUBLISHED:
    case EVENT_READING_CHANGED:
    case EVENT_RISK_ASSESSED:
    case EVENT_ROOT_ROTATED:
        return true;
    default:
        return event_is_stop(event);
    }
}

/* Only its decision shows whether an allowed evaluation with metrics is a failure. */
static bool is_exempt(const struct event *event, const struct facts *facts)
{
    if (event->type == EVENT_EVALUATION_RECORDED)
        return evidence_verdict(event, facts) == POLICY_VERDICT_FAILED;
    return may_be_exempt(event);
}

/* ---- one attempt ----------------------------------------------------------------------- */

struct attempt {
    const struct trial_request *request;
    struct workspace *workspace;
    uint64_t block;                   /* the applied index when it began */
    uint64_t denied_left, batch_left; /* of the budgets */
    bool is_barred;                   /* the signers' state denies every event */
    bool has_policy;                  /* an event publishes one */
    struct trial_result result;
    struct tally_diag cause;
};

/* A possible stop is decided without a limit, since only the decision shows whether it has one.
 * If it has, the work so far counts, so a costly denial never reaches the log. */
static enum tally_err try_event(struct attempt *attempt, struct apply *apply,
                                struct record *record, uint32_t position)
{
    const struct batch *batch = attempt->request->batch;
    const struct event *event = &batch->events[position];
    struct facts *facts = &attempt->workspace->facts;
    const uint64_t start = work_done();
    struct decide_verdict verdict;

    work_limit(may_be_exempt(event) && !attempt->is_barred ? WORK_UNLIMITED
                                                           : start + TRIAL_DECISION_WORK);
    enum tally_err err = apply_decide(apply, batch, position, facts, &verdict);

    if (err != TALLY_OK) return err;
    const bool exempt = verdict.allowed && is_exempt(event, facts);
    const uint64_t budget = verdict.allowed ? TRIAL_EVENT_WORK : attempt->denied_left;

    work_limit(exempt ? WORK_UNLIMITED : start + min_u64(budget, attempt->batch_left));
    apply->ledger->leaf = event->hash; /* in place of the leaf's hash, which no rule examines */
    err = apply_record(apply, batch, 0, position, record, facts, &verdict);
    if (!exempt) attempt->batch_left -= work_done() - start;
    if (verdict.allowed)
        attempt->result.allowed++;
    else
        attempt->denied_left -= work_done() - start;
    return err;
}

/* Set `has_policy`, and `is_barred` if it matters. */
static enum tally_err survey(struct attempt *attempt)
{
    const struct batch *batch = attempt->request->batch;
    const struct ledger *ledger = &attempt->workspace->ledger;
    struct ledger_barred barred;
    struct tally_diag diag;
    bool has_exempt = false;

    for (uint32_t i = 0; i < batch->events_count; i++) {
        has_exempt |= may_be_exempt(&batch->events[i]);
        attempt->has_policy |= batch->events[i].type == EVENT_POLICY_PUBLISHED;
    }
    if (!has_exempt) return TALLY_OK;
    diag.text[0] = '\0';
    const enum tally_err err =
        ledger_barred(ledger->store, batch, ledger->scratch, &barred, &diag);

    if (err != TALLY_OK) return fail(&attempt->cause, err, "%s", diag.text);
    attempt->is_barred = barred.events_count > 0;
    return TALLY_OK;
}

static enum tally_err try_events(void *context)
{
    struct attempt *attempt = context;
    const struct batch *batch = attempt->request->batch;
    struct ledger *ledger = &attempt->workspace->ledger;
    struct apply apply = {.ledger = ledger, .diag = &attempt->cause};
    struct record record = {.kind = RECORD_EVENT};
    enum tally_err err = ledger_read_applied(ledger->store, &ledger->applied, apply.diag);

    if (err == TALLY_OK) err = survey(attempt);
    attempt->block = ledger->applied.block;
    apply.header.index = ledger->applied.block + 1;
    ledger->applied.time_ms = max_u64(ledger->applied.time_ms, attempt->request->time_ms);
    ledger->govern.ledger_id = batch->events[0].ledger_id;
    apply_signers(batch, &record);
    for (uint32_t i = 0; i < batch->events_count && err == TALLY_OK; i++) {
        attempt->result.position = i;
        err = try_event(attempt, &apply, &record, i);
    }
    return err;
}

/* Errors: as trial_run(), with the message in ret_attempt->cause. */
static enum tally_err try_once(struct trials *trials, const struct trial_request *request,
                               struct attempt *ret_attempt)
{
    const uint64_t start = work_done(), failures = store_failures();
    struct workspace *workspace = workspace_take(trials);

    *ret_attempt = (struct attempt){.request = request,
                                    .workspace = workspace,
                                    .denied_left = TRIAL_DECISION_WORK,
                                    .batch_left = TRIAL_BATCH_WORK};
    if (workspace == NULL) return TALLY_E_NO_MEMORY;
    const enum tally_err err = trap_run(try_events, ret_attempt, &ret_attempt->cause);

    ret_attempt->result.overrun = work_is_over_limit();
    ret_attempt->result.work = work_done() - start;
    work_limit(WORK_UNLIMITED);
    /* The decoded policy is cached by its version, which another policy may yet get. */
    if (err == TALLY_OK && !ret_attempt->has_policy &&
        ret_attempt->result.work <= REUSE_WORK_MAX)
        workspace_return(trials, workspace);
    else
        workspace_close(workspace);
    ret_attempt->workspace = NULL;
    if (err == TALLY_OK || store_failures() != failures) return err;
    if (ret_attempt->cause.text[0] == '\0')
        tally_diag_set(&ret_attempt->cause, "%s", tally_err_text(err));
    return TALLY_E_FAULT;
}

/* ---- confirming a fault ---------------------------------------------------------------- */

/* A flush during an attempt shows it a mixture of two states, which can make correct rules
 * fail. A failure is therefore confirmed while flushes wait. An overrun or a dry run is only
 * repeated, because a client without any authority could otherwise delay apply at will. */
static enum tally_err confirm(struct trials *trials, const struct trial_request *request,
                              struct attempt *attempt)
{
    enum tally_err err;

    if (attempt->result.overrun || request->is_dry_run) {
        struct applied applied;

        err = ledger_read_applied(trials->store, &applied, &attempt->cause);
        if (err != TALLY_OK) return err;
        if (applied.block == attempt->block) return TALLY_E_FAULT;
        err = try_once(trials, request, attempt);
        if (err != TALLY_E_FAULT || attempt->result.overrun || request->is_dry_run) return err;
    }
    store_pause_puts(trials->store);
    err = try_once(trials, request, attempt);
    store_resume_puts(trials->store);
    return err;
}

static enum tally_err refuse(const struct attempt *attempt, struct tally_diag *diag)
{
    const struct batch *batch = attempt->request->batch;
    const struct event *event = &batch->events[attempt->result.position];
    const struct event_type_info *type = event_type_info(event->type);
    const char *kind = "the rules failed: ", *detail = attempt->cause.text;

    if (attempt->result.overrun) {
        kind = "it exceeds the work budget; ";
        detail = attempt->result.position > 0
                     ? "send it in a batch of its own"
                     : "shorten its lists, or tell the ledger's operator";
    }
    return fail(diag, TALLY_E_FAULT, "event %u of %u (%s, %.60s) %s: %s%s",
                (unsigned)attempt->result.position + 1, (unsigned)batch->events_count,
                type == NULL ? "unknown type" : type->name, event->subject,
                attempt->request->is_dry_run ? "would be refused"
                                             : "was refused, and nothing was recorded",
                kind, detail);
}

enum tally_err trial_run(struct trials *trials, const struct trial_request *request,
                         struct trial_result *ret_result, struct tally_diag *diag)
{
    struct attempt attempt;
    enum tally_err err = try_once(trials, request, &attempt);

    if (err == TALLY_E_FAULT) err = confirm(trials, request, &attempt);
    *ret_result = attempt.result;
    if (err == TALLY_E_FAULT) return refuse(&attempt, diag);
    return err == TALLY_OK ? TALLY_OK : fail(diag, err, "%s", attempt.cause.text);
}

/* ---- dry runs -------------------------------------------------------------------------- */

struct unsigned_event {
    struct store *store;
    struct bytes bytes;
    struct arena *arena;
    struct tally_diag *diag;
    struct batch batch;
    bool known;
};

static enum tally_err check_unsigned(void *context)
{
    struct unsigned_event *event = context;
    struct ledger_event_result first;
    const enum tally_err err =
        ask_decode(event->store, event->bytes, event->arena, &event->batch, event->diag);

    if (err != TALLY_OK) return err;
    return ledger_ingress(event->store, &event->batch, event->arena, &event->known, &first,
                          event->diag);
}

enum tally_err trial_ask(struct trials *trials, struct bytes event, uint64_t time_ms,
                         struct arena *arena, struct tally_diag *diag)
{
    struct unsigned_event asked = {
        .store = trials->store, .bytes = event, .arena = arena, .diag = diag};
    const struct trial_request request = {
        .batch = &asked.batch, .time_ms = time_ms, .is_dry_run = true};
    struct trial_result result;
    const enum tally_err err = trap_run(check_unsigned, &asked, diag);

    return err != TALLY_OK || asked.known ? err : trial_run(trials, &request, &result, diag);
}
