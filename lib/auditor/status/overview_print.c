/* Prints the overview for people. The entries are the result. Everything else is a note, which
 * the command also prints beside its JSON. */
#include "auditor/status/answer.h"
#include "auditor/status/overview.h"
#include "auditor/status/serving_list.h"
#include "client/read/confirmation_output.h"
#include "ledger/views/service_words.h"
#include "output/out.h"

/* ---- what serves ---- */

void overview_print_answer(struct output *output, const struct tally_answer *answer)
{
    if (answer->check.answer != TALLY_OK) out_line(output, "", "%s", answer->check.why);
    for (size_t i = 0; i < answer->warnings_count; i++)
        answer_print_warning(output, "", "but ", answer->warnings[i].type,
                             answer->warnings[i].text);
    if (answer->valid_until_ms != 0)
        out_line(output, "", "until %s", OUT_TIME_MS(answer->valid_until_ms));
}

static void print_entry(struct output *output, const struct overview_entry *entry)
{
    serving_print(output, overview_may_run(entry) ? "yes" : "no", &entry->item);
    overview_print_answer(output, entry->item.answer);
    if (entry->confirmation.count > 0)
        out_line(output, "", "%s", CONFIRMATION_TEXT(entry->confirmation));
}

void overview_print(struct output *output, const struct overview_serving *serving)
{
    for (uint32_t i = 0; i < serving->count; i++) print_entry(output, &serving->entries[i]);
    overview_print_gates(output, serving, UINT32_MAX);
}

/* ---- notes ---- */

static void note_duty(struct output *output, const struct overview_duty *duty)
{
    output_note(output,
                "%s %s: the response to %s of %s; run 'tally pending' for the command to use",
                duty->late ? "overdue since" : "due by", OUT_TIME_MS(duty->due_ms),
                overview_duty_event(duty), duty->subject);
}

static void note_delegation(struct output *output, const struct validity_item *item)
{
    const struct event *grant = &item->record.event;
    const enum delegation_status status = item->delegation.status;

    if (delegation_lacks_giver(status))
        output_note(output,
                    "a delegation to %s does not count, because %s %s; replace it with "
                    "'tally delegation grant', or end it with 'tally delegation revoke'",
                    grant->subject, grant->actor, delegation_lapse_text(status));
    else
        output_note(
            output,
            "a delegation to %s expires on %s; %s can renew it with 'tally delegation grant'",
            grant->subject, OUT_TIME_MS(grant->delegation_granted.expires_ms), grant->actor);
}

static void note_newer_policy(struct output *output, const struct newer_policy *newer)
{
    output_note(
        output,
        "policy/%s is an earlier variant than the one installed with this program; run "
        "'tally policy publish --policy=%s' to publish the installed variant, in which:",
        newer->name, newer->name);
    for (uint32_t i = 0; i < newer->rules_count; i++) {
        const struct rule_difference *rule = &newer->rules[i];

        output_note(output, "  %s is %s", rule->name, rule_change_word(rule->change));
        for (uint32_t k = 0; k < rule->clauses_count; k++)
            output_note(output, "    %s", rule->clauses[k]);
    }
}

static void note_stop(struct output *output, const struct overview_entry *entry)
{
    if (entry->stopped_ms == 0) return;
    output_note(output,
                "%s is still recorded as live at %s, but is observed stopped since %s "
                "(" OBSERVED_STOPPED_MEANS ")",
                serving_version(&entry->item), entry->item.subject,
                OUT_TIME_MS(entry->stopped_ms));
}

static void note_mismatches(struct output *output, const struct overview_serving *serving)
{
    size_t count = 0;

    for (uint32_t i = 0; i < serving->count; i++)
        if (serving->entries[i].differs) count++;
    if (count == 0) return;
    output_note(
        output,
        "observations that differ from what is deployed: %zu; stop the server or record "
        "its deployment, or if it is gone, record a new observation with 'tally observe', "
        "or for a replica with 'tally observe --replica=NAME --stopped', or for all old "
        "ones with --older-than=AGE in place of --replica",
        count);
}

static void note_overdue(struct output *output, const struct overview_serving *serving)
{
    size_t count = 0;

    for (uint32_t i = 0; i < serving->count; i++)
        count += confirmation_is_overdue(serving->entries[i].confirmation);
    if (count > 0)
        output_note(output, "observations that are overdue: %zu; " OVERVIEW_OVERDUE_ACTION,
                    count);
}

/* Says what to do about the entries that may not run. */
static void note_refusals(struct output *output, const struct overview_serving *serving)
{
    const size_t total = serving->count;
    size_t only_warned = 0, observed = 0, deployed = 0;

    for (uint32_t i = 0; i < serving->refused_count; i++) {
        const struct tally_serving *item = &serving->entries[i].item;

        if (item->answer->check.answer == TALLY_E_WARNING)
            only_warned++;
        else if (item->how == TALLY_SERVING_OBSERVED)
            observed++;
        else
            deployed++;
    }
    const char *remedy = "stop the servers at which they were observed";

    if (deployed > 0)
        remedy = "run 'tally deploy rollback' or 'tally deploy retire' for a deployment, "
                 "or 'tally alias set' for an alias";
    if (observed + deployed > 0)
        output_note(output, "%zu of %zu entries should not be serving; %s", observed + deployed,
                    total, remedy);
    if (only_warned > 0)
        output_note(output, "%zu of %zu entries fail only --strict; resolve their warnings",
                    only_warned, total);
}

void overview_print_notices(struct output *output, const struct overview_serving *serving,
                            const struct overview_notices *notices)
{
    if (!serving->has_claims)
        output_note(output,
                    "the states of the gates are not shown, and an observation may be "
                    "overdue, because the node did not return the observations; run the "
                    "command again");
    for (uint32_t i = 0; i < serving->count; i++) note_stop(output, &serving->entries[i]);
    for (uint32_t i = 0; i < notices->duties_count; i++) note_duty(output, &notices->duties[i]);
    recovery_notice_print(output, &notices->recovery);
    for (uint32_t i = 0; i < notices->delegations.count; i++)
        note_delegation(output, &notices->delegations.items[i]);
    policy_outlook_print(output, &notices->outlook);
    if (notices->newer_policy != NULL) note_newer_policy(output, notices->newer_policy);
    replaced_approvals_print(output, &notices->replaced);
    if (notices->open_requests > 0)
        output_note(output,
                    "approval requests that %s: %llu; run 'tally pending' to list yours",
                    notices->for_person ? "are waiting for you" : "are open",
                    (unsigned long long)notices->open_requests);

    if (serving->count == 0) output_note(output, "nothing is live");
}

void overview_print_remedies(struct output *output, const struct overview_serving *serving)
{
    note_mismatches(output, serving);
    note_overdue(output, serving);
    note_refusals(output, serving);
}
