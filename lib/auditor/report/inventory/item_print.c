/* Prints an item for people: the model's facts, its incidents, and a paragraph for each use.
 *
 * Texts from the log are untrusted, so they pass through out_line(). A purpose is inert. */
#include "auditor/report/inventory/item.h"
#include "auditor/review/document_view.h"
#include "auditor/status/answer.h"
#include "base/text/text.h"
#include "governance/eligibility/input_classes.h"
#include "ledger/views/service_words.h"
#include "output/out.h"

enum { PURPOSE_LINES_MAX = 10, PERSON_SIZE = NAMES_SHOWN_SIZE + 32 };
enum { LICENCES_SIZE = 1024, PART_SIZE = 2048 }; /* in bytes; a longer text is cut */

/* The label of a line on which somebody must act. */
static const char alert[] = "  !!";

static const char *part(const char *prefix, const char *text, char to[PART_SIZE])
{
    if (text != NULL) (void)snprintf(to, PART_SIZE, "%s%s", prefix, text);
    return to;
}
/* An optional part of a line: the text after its prefix, or "" if the text is NULL. */
#define PART(prefix, text) part(prefix, text, (char[PART_SIZE]){""})

static const char *person_text(const struct model_item *item, const char *principal,
                               char to[PERSON_SIZE])
{
    const struct model_person *person = model_item_person(item, principal);

    if (person == NULL || person->state == PEOPLE_NAME_NONE) return principal;
    if (person->state == PEOPLE_NAME_PRESENT) return names_show(principal, person->name, to);
    (void)snprintf(to, PERSON_SIZE, "%s (name %s)", principal,
                   people_name_state_word(person->state));
    return to;
}

/* ---- a use ---- */

static void print_place(struct output *output, const struct model_use *use)
{
    const char *how = use->kind == MODEL_USE_REGISTERED ? "newest" : model_use_word(use);
    const char *what = use->version != NULL ? use->version : OUT_HEX(use->manifest_root.bytes);

    out_line(output, PART("  ", how), "%s%s%s%s", what, PART(" at ", use->endpoint),
             PART(" as ", use->alias), PART(" in ", use->environment));
}

static void print_answer(struct output *output, const struct model_use *use)
{
    const struct tally_answer *answer = use->answer;
    const uint64_t until_ms = answer->valid_until_ms;
    const char *until = until_ms == 0 ? "" : PART(", until ", OUT_TIME_MS(until_ms));

    if (model_use_may_run(use))
        out_line(output, "", "may run     %s%s", answer->check.why, until);
    else if (use->kind == MODEL_USE_SERVING)
        out_line(output, alert, "MAY NOT RUN %s%s", answer->check.why, until);
    else
        out_line(output, "", "may not run %s%s", answer->check.why, until);
    if (use->differs)
        out_line(output, alert,
                 "DIFFERS     the endpoint serves an artifact that is not deployed there");
    for (size_t i = 0; i < answer->warnings_count; i++)
        answer_print_warning(output, "", "warning     ", answer->warnings[i].type,
                             answer->warnings[i].text);
}

static void print_approval(struct output *output, const struct model_item *item,
                           const struct model_use *use)
{
    const struct tally_check_result *check = &use->answer->check;
    const char *recipe = text_or_null(use->answer->recipe);
    const uint64_t expires_ms = use->facts.approval_expires_ms;
    const char *expiry =
        expires_ms == 0 ? "no expiry" : PART("expiry ", OUT_TIME_MS(expires_ms));
    char name[PERSON_SIZE];

    out_line(output, "", "approved    %s%s; %s", OUT_TIME_MS(use->approved_ms),
             PART(" by ", recipe), expiry);
    for (size_t i = 0; i < check->approvers_count; i++)
        out_line(output, "", "approver    %s%s", person_text(item, check->approvers[i], name),
                 recipe == NULL ? "" : ", of the recipe");
}

static void print_input(struct output *output, const struct model_input *input)
{
    static const char *const kinds[] = {
        [MODEL_INPUT_VERSION] = "source",
        [MODEL_INPUT_BASE] = "base",
        [MODEL_INPUT_DATASET] = "data",
    };
    static const char *const links[] = {
        [LINK_DECLARED] = "",
        [LINK_BY_MAKER] = " (attributed by a maker of the weights)",
        [LINK_BY_OTHERS] = " (attributed by others)",
    };
    char licences[LICENCES_SIZE];
    struct text text = text_begin(licences, sizeof licences);

    for (uint32_t i = 0; i < input->licences.count; i++) {
        const char *licence = input->licences.items[i];

        text_put(&text, "%s", i == 0 ? "; licence " : " and ");
        text_put(&text, "%s", licence[0] == '\0' ? "not stated" : licence);
    }
    out_line(output, "", "%-11s %s%s%s", kinds[input->kind], input->subject, links[input->link],
             licences);
}

static void print_evaluations(struct output *output, const struct model_use *use)
{
    if (use->version != NULL && use->facts.evaluations_count == 0)
        out_line(output, "", "evaluation  none");
    for (uint32_t i = 0; i < use->facts.evaluations_count; i++) {
        const struct model_evaluation *evaluation = &use->facts.evaluations[i];
        const char *category = policy_word_text(POLICY_WORD_EVIDENCE, evaluation->category);

        out_line(output, "", "evaluation  %s (%s): %s, %s%s", evaluation->suite, category,
                 evaluation->outcome, OUT_TIME_MS(evaluation->time_ms),
                 PART("; ", evaluation->missed_threshold));
    }
}

static void print_monitoring(struct output *output, const struct model_use *use)
{
    const struct model_monitoring *monitoring = &use->monitoring;

    if (monitoring->has_report)
        out_line(output, "", "monitoring  %s: %s, for the period until %s",
                 policy_word_text(POLICY_WORD_MONITORING, monitoring->kind),
                 model_outcome_word(monitoring->outcome),
                 OUT_TIME_MS(monitoring->period_end_ms));
    else if (use->endpoint != NULL)
        out_line(output, "", "monitoring  none");
    if (monitoring->overdue)
        out_line(output, alert, "OVERDUE     a monitoring report was due at %s",
                 OUT_TIME_MS(monitoring->due_ms));
    for (uint32_t i = 0; i < use->facts.breaches_count; i++) {
        const struct model_breach *breach = &use->facts.breaches[i];

        out_line(output, "", "breach      %s at %s has not ended%s",
                 policy_word_text(POLICY_WORD_MONITORING, breach->kind), breach->endpoint,
                 PART("; ", breach->missed_threshold));
    }
}

static void print_use(struct output *output, const struct model_item *item,
                      const struct model_use *use)
{
    const struct model_facts *facts = &use->facts;
    const struct observed_last last = {use->observed_ms, use->overdue_since_ms};

    print_place(output, use);
    if (use->answer != NULL) {
        print_answer(output, use);
        if (use->observed_ms != 0)
            out_line(output, "", "observed    %s",
                     observed_last_text(last, UINT64_MAX, (char[SERVICE_TEXT_SIZE]){""}));
        if (use->stopped_ms != 0)
            out_line(output, "", "observed    stopped since %s (" OBSERVED_STOPPED_MEANS ")",
                     OUT_TIME_MS(use->stopped_ms));
        if (use->approved_ms != 0) print_approval(output, item, use);
    }
    if (use->ended) out_line(output, "", "ended       %s", model_use_why(use));

    if (use->version != NULL && facts->tier != item->tier)
        out_line(output, "", "tier        %s, by an assessment or a source",
                 policy_word_text(POLICY_WORD_TIER, facts->tier));
    if (facts->hosted != NULL) out_line(output, "", "hosted      %s", facts->hosted);
    for (uint32_t i = 0; i < facts->inputs_count; i++) print_input(output, &facts->inputs[i]);
    out_line(output, "", "data class  %s", class_word(facts->data_class));
    print_evaluations(output, use);
    print_monitoring(output, use);
}

/* ---- a model ---- */

static void print_purpose(struct output *output, const struct model_purpose *purpose)
{
    static const char *const in_place_of_text[] = {
        [MODEL_PURPOSE_NONE] = "not recorded",
        [MODEL_PURPOSE_ERASED] = "erased",
        [MODEL_PURPOSE_OUT_OF_SCOPE] = "outside your scope",
        [MODEL_PURPOSE_UNAVAILABLE] = "unavailable: the document store cannot supply the text",
    };

    if (purpose->state != MODEL_PURPOSE_PRESENT) {
        out_line(output, "  purpose", "%s", in_place_of_text[purpose->state]);
        return;
    }
    const struct document_view view = {
        .role = "purpose",
        .hash = purpose->hash,
        .state = DOCUMENT_VIEW_PRESENT,
        .text = purpose->text,
        .truncated = purpose->truncated,
    };

    document_view_show(output->out, "  purpose  ", &view, PURPOSE_LINES_MAX);
}

static void print_model(struct output *output, const struct model_item *item)
{
    char name[PERSON_SIZE];

    out_line(output, "  name", "%s", item->name);
    out_line(output, "  owner", "%s", person_text(item, item->owner, name));
    if (item->owner_state != MODEL_OWNER_ACTIVE)
        out_line(output, alert, "OWNER MISSING (%s)", model_owner_word(item->owner_state));
    out_line(output, "  tier", "%s", policy_word_text(POLICY_WORD_TIER, item->tier));
    print_purpose(output, &item->purpose);
    out_line(output, "  versions", "%u", (unsigned)item->versions_count);
}

static void print_incident(struct output *output, const struct model_incident *incident)
{
    out_line(output, "  incident", "%s%s, severity %s, open since %s", incident->subject,
             PART(" about ", incident->about), model_severity_word(incident->severity),
             OUT_TIME_MS(incident->opened_ms));
}

void model_item_print(struct output *output, const struct model_item *item)
{
    const char *title = item->model != NULL ? item->model : "artifacts of no model";
    const char *archived = item->archived ? "  archived" : "";
    const char *refused = item->status == MODEL_REFUSED ? "  SERVES BUT MAY NOT RUN" : "";

    out_line(output, NULL, "%s%s%s", title, archived, refused);
    if (item->model != NULL) print_model(output, item);
    for (uint32_t i = 0; i < item->actions.count; i++)
        out_line(output, "  action", "%s: %s", item->actions.items[i].purpose,
                 item->actions.items[i].command);
    for (uint32_t i = 0; i < item->incidents_count; i++)
        print_incident(output, &item->incidents[i]);
    for (uint32_t i = 0; i < item->uses_count; i++) print_use(output, item, &item->uses[i]);
    if (item->older_approvals > 0)
        out_line(output, "  older", "approvals of versions that may not run, not listed: %u",
                 (unsigned)item->older_approvals);
    (void)fputc('\n', output->out);
}
