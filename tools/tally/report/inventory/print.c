/* Prints an item of the inventory for people. */
#include <jansson.h>
#include <string.h>

#include "output/out.h"
#include "report/inventory/model_inventory.h"
#include "review/document_view.h"
#include "status/answer.h"

enum { TEXT_LINES_MAX = 10, PERSON_SIZE = NAMES_SHOWN_SIZE + 32, LINE_SIZE = 1024 };

static bool flag_in(const json_t *object, const char *name)
{
    return json_is_true(json_object_get(object, name));
}

/* Returns `text`, or "" if the member is empty. */
static const char *if_set(const json_t *object, const char *name, const char *text)
{
    return out_text_in(object, name)[0] == '\0' ? "" : text;
}

static const char *person(const json_t *item, const char *principal, char to[PERSON_SIZE])
{
    const json_t *found = model_inventory_person(item, principal);
    const char *state = out_text_in(found, "state");

    if (strcmp(state, "present") == 0)
        return names_show(principal, out_text_in(found, "name"), to);
    if (strcmp(state, "none") == 0) return principal;
    (void)snprintf(to, PERSON_SIZE, "%s (name %s)", principal, state);
    return to;
}

static void print_purpose(struct output *output, const json_t *purpose)
{
    const char *state = out_text_in(purpose, "state");

    if (strcmp(state, "present") == 0)
        document_view_print(output->out, "  purpose  ", purpose, TEXT_LINES_MAX);
    else if (strcmp(state, "unavailable") == 0)
        out_line(output, "  purpose", "unavailable: the document store has no such text");
    else
        out_line(output, "  purpose", "%s",
                 strcmp(state, "erased") == 0 ? state : "not recorded");
}

static void print_approval(struct output *output, const json_t *item, const json_t *use)
{
    const json_t *approvers = json_object_get(use, "approvers");
    const char *expires = out_text_in(use, "approval_expires");
    char name[PERSON_SIZE];

    if (out_text_in(use, "approved")[0] == '\0') return;
    out_line(output, "", "approved    %s%s%s; %s%s", out_text_in(use, "approved"),
             if_set(use, "recipe", " by "), out_text_in(use, "recipe"),
             expires[0] == '\0' ? "no expiry" : "expiry ", expires);
    for (size_t i = 0; i < json_array_size(approvers); i++)
        out_line(output, "", "approver    %s%s",
                 person(item, json_string_value(json_array_get(approvers, i)), name),
                 if_set(use, "recipe", ", of the recipe"));
}

static void print_input(struct output *output, const json_t *input)
{
    const json_t *licences = json_object_get(input, "licences");
    const char *kind = out_text_in(input, "kind"), *link = out_text_in(input, "link");
    char line[LINE_SIZE] = "";
    size_t at = 0;

    for (size_t i = 0; i < json_array_size(licences) && at < sizeof line; i++) {
        const char *text = json_string_value(json_array_get(licences, i));

        at += (size_t)snprintf(line + at, sizeof line - at, "%s%s",
                               i == 0 ? "; licence " : " and ",
                               text[0] == '\0' ? "not stated" : text);
    }
    out_line(output, "", "%-11s %s%s%s",
             strcmp(kind, "dataset") == 0 ? "data"
             : strcmp(kind, "base") == 0  ? kind
                                          : "source",
             out_text_in(input, "subject"),
             strcmp(link, "by_maker") == 0    ? " (attributed by a maker of the weights)"
             : strcmp(link, "by_others") == 0 ? " (attributed by others)"
                                              : "",
             line);
}

static void print_results(struct output *output, const json_t *use)
{
    const json_t *evaluations = json_object_get(use, "evaluations");
    const json_t *report = json_object_get(use, "monitoring"), *each;
    size_t i;

    json_array_foreach(evaluations, i, each)
    {
        out_line(output, "", "evaluation  %s (%s): %s, %s%s%s", out_text_in(each, "suite"),
                 out_text_in(each, "category"), out_text_in(each, "result"),
                 out_text_in(each, "time"), if_set(each, "missed_threshold", "; "),
                 out_text_in(each, "missed_threshold"));
    }
    if (json_array_size(evaluations) == 0 && out_text_in(use, "version")[0] != '\0')
        out_line(output, "", "evaluation  none");
    if (json_is_object(report))
        out_line(output, "", "monitoring  %s: %s, for the period until %s",
                 out_text_in(report, "kind"), out_text_in(report, "outcome"),
                 out_text_in(report, "period_end"));
    else if (out_text_in(use, "endpoint")[0] != '\0')
        out_line(output, "", "monitoring  none");
    json_array_foreach(json_object_get(use, "breaches"), i, each)
    {
        out_line(output, "", "breach      %s at %s has not ended%s%s",
                 out_text_in(each, "kind"), out_text_in(each, "endpoint"),
                 if_set(each, "missed_threshold", "; "), out_text_in(each, "missed_threshold"));
    }
}

static void print_use(struct output *output, const json_t *item, const json_t *use)
{
    const char *version = out_text_in(use, "version");
    const bool yes = flag_in(use, "may_run"), serving = flag_in(use, "serving");
    const json_t *each;
    char label[16];
    size_t i;

    (void)snprintf(label, sizeof label, "  %s",
                   out_text_in(use, "environment")[0] == '\0' ? "newest"
                                                              : out_text_in(use, "how"));
    out_line(output, label, "%s%s%s%s%s%s%s",
             version[0] != '\0' ? version : out_text_in(use, "manifest_root"),
             if_set(use, "endpoint", " at "), out_text_in(use, "endpoint"),
             if_set(use, "alias", " as "), out_text_in(use, "alias"),
             if_set(use, "environment", " in "), out_text_in(use, "environment"));
    if (json_is_boolean(json_object_get(use, "may_run")))
        out_line(output, serving && !yes ? "  !!" : "", "%-11s %s%s%s",
                 yes       ? "may run"
                 : serving ? "MAY NOT RUN"
                           : "may not run",
                 out_text_in(use, "why"), if_set(use, "valid_until", ", until "),
                 out_text_in(use, "valid_until"));
    if (flag_in(use, "differs"))
        out_line(output, "  !!",
                 "DIFFERS     the endpoint serves an artifact that is not deployed there");
    json_array_foreach(json_object_get(use, "warnings"), i, each)
    {
        answer_print_warning(output, "", "warning     ", out_text_in(each, "type"),
                             out_text_in(each, "text"));
    }
    if (out_text_in(use, "observed")[0] != '\0')
        out_line(output, "", "observed    %s", out_text_in(use, "observed"));
    print_approval(output, item, use);
    if (version[0] != '\0' && strcmp(out_text_in(use, "tier"), out_text_in(item, "tier")) != 0)
        out_line(output, "", "tier        %s, by an assessment or a source",
                 out_text_in(use, "tier"));
    if (out_text_in(use, "hosted")[0] != '\0')
        out_line(output, "", "hosted      %s", out_text_in(use, "hosted"));
    json_array_foreach(json_object_get(use, "inputs"), i, each) print_input(output, each);
    print_results(output, use);
}

void model_inventory_print(struct output *output, const json_t *item)
{
    const char *model = out_text_in(item, "model");
    const json_int_t older = json_integer_value(json_object_get(item, "older_approvals"));
    const json_t *each;
    char name[PERSON_SIZE];
    size_t i;

    out_line(output, NULL, "%s%s%s", model[0] == '\0' ? "artifacts of no model" : model,
             flag_in(item, "archived") ? "  archived" : "",
             strcmp(out_text_in(item, "status"), "refused") == 0 ? "  SERVES BUT MAY NOT RUN"
                                                                 : "");
    if (model[0] != '\0') {
        out_line(output, "  name", "%s", out_text_in(item, "name"));
        out_line(output, "  owner", "%s", person(item, out_text_in(item, "owner"), name));
        out_line(output, "  tier", "%s", out_text_in(item, "tier"));
        print_purpose(output, json_object_get(item, "purpose"));
        out_line(output, "  versions", "%lld",
                 (long long)json_integer_value(json_object_get(item, "versions_count")));
    }
    json_array_foreach(json_object_get(item, "incidents"), i, each)
    {
        out_line(output, "  incident", "%s%s%s, severity %s, open since %s",
                 out_text_in(each, "incident"), if_set(each, "about", " about "),
                 out_text_in(each, "about"), out_text_in(each, "severity"),
                 out_text_in(each, "opened"));
    }
    json_array_foreach(json_object_get(item, "uses"), i, each) print_use(output, item, each);
    if (older > 0)
        out_line(output, "  older", "approvals of versions that do not serve, not listed: %lld",
                 (long long)older);
    (void)fputc('\n', output->out);
}
