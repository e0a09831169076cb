#include "submit/leftover.h"

#include <stdio.h>
#include <string.h>

#include "client/read/history.h"
#include "client/read/search.h"
#include "client/read/undoing.h"
#include "client/stops.h"
#include "crypto/hash.h"
#include "governance/rule_table/rules.h"
#include "submit/submit_receipt.h"

/* ---- passing over the file ---- */

bool leftover_yields_to(const struct submit *submit, const struct event *event)
{
    if (!submit->options.restarts) return false;
    return submit->options.names_out ? stop_is_rebuilt(event) : stop_must_stand(event);
}

enum tally_err leftover_pass_over(struct submit *submit, const char *holds, const char *remedy)
{
    if (submit->options.names_out)
        output_note(submit->output, "warning: '%s' holds %s, so it is not used",
                    submit->pending_path, holds);
    else
        output_note(submit->output,
                    "warning: '%s' holds %s, so this one gets another receipt; %s",
                    submit->pending_path, holds, remedy);
    submit->passed_over = true;
    return TALLY_E_CONFLICT;
}

bool leftover_drop_completed(struct submit *submit)
{
    const struct pending *pending = &submit->pending;
    struct record record;

    if (submit->options.names_out || pending->signers_count == pending->event.signers_count ||
        !submit_find_record(submit, &record))
        return false;
    if (submit->options.dry_run) {
        submit->passed_over = submit->options.restarts;
        return submit->passed_over;
    }
    if (disk_remove(submit->pending_path, NULL) != TALLY_OK) return false;
    submit->has_pending = false;
    submit->passed_over = submit->options.restarts;
    output_note(submit->output,
                "'%s' is removed, because another signer has sent its event, which is record "
                "%llu and was %s%s",
                submit->pending_path, (unsigned long long)record.index,
                record.event.decision.allowed ? "allowed" : "denied",
                submit->passed_over ? ""
                                    : "; to record a further event, run the command again");
    return true;
}

static bool is_undone(const struct submit *submit, uint64_t index)
{
    return permission_find_undoing(cluster_of(submit->client), &submit->pending.event, index,
                                   NULL) == TALLY_E_CONFLICT;
}

bool leftover_drop_undone(struct submit *submit, const struct record *record)
{
    if (submit->has_own_id || !record->event.decision.allowed) return false;
    return is_undone(submit, record->index) && leftover_drop_completed(submit);
}

bool leftover_rename(struct submit *submit)
{
    char path[DISK_PATH_MAX + 32];
    uint32_t n = 1;

    do {
        (void)snprintf(path, sizeof path, "%s.%u.pending", submit->out, ++n);
    } while (disk_exists(path));
    if (rename(submit->pending_path, path) != 0) return false;
    output_note(submit->output, "the earlier '%s' is kept as '%s'", submit->pending_path, path);
    return true;
}

/* A new rollback replaces whatever is live. That must be a new deployment, and neither the
 * pending rollback's target nor the result of another rollback, such as an earlier retry. */
static bool may_stop_again(struct submit *submit)
{
    const struct event *stop = &submit->pending.event;
    const struct history_search changes = {
        stop->subject,
        .types = SEARCH_TYPES(EVENT_DEPLOYMENT_ACTIVATED, EVENT_DEPLOYMENT_ROLLED_BACK)};
    const struct history_event *item = NULL;

    if (stop->type != EVENT_DEPLOYMENT_ROLLED_BACK) return true;
    if (search_first(cluster_of(submit->client), &changes, submit->arena, &item, NULL) !=
            TALLY_OK ||
        item == NULL)
        return false;
    const struct event *last = &item->event;

    return last->type == EVENT_DEPLOYMENT_ACTIVATED &&
           !hash_equal(&last->deployment.manifest_root, &stop->deployment.to_root);
}

static bool may_renew(const struct submit *submit)
{
    return submit->resumed && !submit->has_own_id &&
           leftover_yields_to(submit, &submit->pending.event);
}

/* Should a new stop replace the recorded one? Without `found_undoing`, the later events could
 * not be read. */
static bool needs_new_stop(struct submit *submit, bool found_undoing)
{
    const struct event *stop = &submit->pending.event;

    if (!may_renew(submit) || !stop_is_stated(stop)) return false;
    if (stop_is_rebuilt(stop)) return true;
    return found_undoing && may_stop_again(submit);
}

/* In doubt a stop is recorded again, unless stop_is_rebuilt() explains why it must not be. */
static enum tally_err check_recorded(struct submit *submit, uint64_t index)
{
    const struct event *stop = &submit->pending.event;
    struct tally_diag diag = {""};
    const struct cluster cluster = cluster_of(submit->client);
    const bool has_ended =
        !stop_is_stated(stop) &&
        stop_find_ended_miss(cluster, stop, index, submit->arena, &diag) == TALLY_E_CONFLICT;
    const enum tally_err err =
        has_ended ? TALLY_E_CONFLICT
                  : stop_find_undoing(cluster, stop, index, submit->run != NULL, &diag);

    if (err == TALLY_OK) return TALLY_OK;
    if (needs_new_stop(submit, err == TALLY_E_CONFLICT))
        return leftover_pass_over(submit, "a stop that may have been undone",
                                  "delete the file");
    if ((!stop_is_stated(stop) && !has_ended) || submit->options.dry_run) {
        output_note(submit->output,
                    "warning: this event was recorded earlier and may have been "
                    "undone; to repeat it, create a new event");
        return TALLY_OK;
    }
    if (submit->resumed)
        output_note(submit->output, "to record a new event, first delete '%s'",
                    submit->pending_path);
    if (err != TALLY_E_CONFLICT)
        return output_failf(submit->output, err,
                            "the stop was recorded earlier, and the later events cannot be "
                            "read: %s; run the command again",
                            diag.text);
    return output_failf(submit->output, err, UNDOING_FORMAT, (unsigned long long)index);
}

/* An event is out of date once it was denied, or once its subject's head, or the deployment or
 * the alias that it names, has changed. */
static bool is_spent(const struct tally_outcome *denial)
{
    for (size_t i = 0; i < denial->failed_rules_count; i++)
        if (denial->failed_rules[i] == RULE_HEAD_MISMATCH ||
            denial->failed_rules[i] == RULE_DEPLOYMENT_OTHER ||
            denial->failed_rules[i] == RULE_ALIAS_OTHER)
            return true;
    return denial->repeated;
}

enum tally_err leftover_check(struct submit *submit, const struct tally_outcome *outcome)
{
    /* A new event can be a repeat only through the client's own retry. */
    if (!submit->resumed && !submit->has_own_id) return TALLY_OK;
    if (!stop_must_stand(&submit->pending.event)) {
        if (!outcome->allowed || !outcome->repeated || !is_undone(submit, outcome->index))
            return TALLY_OK;
        /* A dry run must show the new event that leftover_drop_undone() would lead to. */
        if (submit->options.dry_run && !submit->has_own_id && leftover_drop_completed(submit))
            return TALLY_E_CONFLICT;
        /* The command may only be a retry, which must not end the stop with a new event. */
        output_note(submit->output,
                    "warning: this event is record %llu, and a later stop has undone it; "
                    "only a new event takes effect",
                    (unsigned long long)outcome->index);
        return TALLY_OK;
    }
    if (outcome->allowed)
        return outcome->repeated ? check_recorded(submit, outcome->index) : TALLY_OK;
    if (!may_renew(submit) || !is_spent(outcome) || !may_stop_again(submit)) return TALLY_OK;
    return leftover_pass_over(submit, "a stop that was denied or is out of date",
                              "delete the file");
}
