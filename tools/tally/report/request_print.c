#include "report/request_print.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "cli/out.h"

enum { LINE_SIZE = 1024 };

static const char *text_in(const json_t *object, const char *key)
{
    const char *text = json_string_value(json_object_get(object, key));

    return text == NULL ? "" : text;
}

static void print_result(struct cli *cli, const json_t *result)
{
    const json_t *metrics = json_object_get(result, "metrics"), *value = NULL;
    const char *name = NULL;
    char line[LINE_SIZE];
    size_t at = (size_t)snprintf(
        line, sizeof line, "%s%s%s: %s, by %s at %s", text_in(result, "kind"),
        text_in(result, "suite")[0] == '\0' ? "" : " ", text_in(result, "suite"),
        text_in(result, "result"), text_in(result, "by"), text_in(result, "time"));

    json_object_foreach((json_t *)metrics, name, value)
    {
        if (at < sizeof line)
            at += (size_t)snprintf(line + at, sizeof line - at, "; %s %s", name,
                                   json_string_value(value));
    }
    out_line(cli, "  result", "%s", line);
}

static void print_facts(struct cli *cli, const json_t *facts)
{
    const json_t *item = NULL, *base = json_object_get(facts, "base");
    const json_t *config = json_object_get(facts, "config");
    size_t i = 0;

    out_line(cli, "  artifact", "%s, %s%s%s%s", text_in(facts, "manifest_root"),
             text_in(facts, "kind"), config == NULL ? "" : " ", text_in(config, "method"),
             json_is_true(json_object_get(facts, "pickle"))
                 ? "; a file can run code when it is loaded"
                 : "");
    out_line(cli, "  author", "%s at %s", text_in(facts, "registered_by"),
             text_in(facts, "registered"));
    out_line(cli, "  base", "%s, %s", text_in(base, "subject"), text_in(base, "state"));
    json_array_foreach(json_object_get(facts, "sources"), i, item)
    {
        out_line(cli, "  source", "%s, %s", text_in(item, "subject"), text_in(item, "state"));
    }
    if (json_array_size(json_object_get(facts, "data")) == 0)
        out_line(cli, "  data", "the version names no data set");
    json_array_foreach(json_object_get(facts, "data"), i, item)
    {
        out_line(cli, "  data", "%s, %s", text_in(item, "subject"), text_in(item, "state"));
    }
    if (json_array_size(json_object_get(facts, "results")) == 0)
        out_line(cli, "  result", "no result is recorded");
    json_array_foreach(json_object_get(facts, "results"), i, item)
    {
        print_result(cli, item);
    }
}

static void print_active(struct cli *cli, const json_t *active)
{
    const json_t *change = NULL;
    size_t i = 0;

    if (active == NULL) {
        out_line(cli, "  in use", "no other version");
        return;
    }
    out_line(cli, "  in use", "%s%s%s", text_in(active, "version"),
             text_in(active, "endpoint")[0] == '\0' ? "" : " at ", text_in(active, "endpoint"));
    json_array_foreach(json_object_get(active, "changes"), i, change)
    {
        out_line(cli, "  changes", "%s", json_string_value(change));
    }
}

/* Prints the facts of the request that need no look-up of the version. */
static void print_asked(struct cli *cli, const json_t *row)
{
    out_line(cli, "request", "%s for %s", text_in(row, "version"), text_in(row, "environment"));
    out_line(cli, "  asked", "by %s at %s%s%s", text_in(row, "by"), text_in(row, "time"),
             text_in(row, "expires")[0] == '\0' ? "" : ", until ", text_in(row, "expires"));
}

/* An older node returns no warnings, so the version's own rejections are shown instead. */
static void print_warnings(struct cli *cli, const json_t *row)
{
    const json_t *item = NULL;
    bool told = false;
    size_t i = 0;

    json_array_foreach(json_object_get(row, "warnings"), i, item)
    {
        out_line(cli, "  warning", "%s: %s", text_in(item, "type"), text_in(item, "text"));
        told = told || strcmp(text_in(item, "type"), "rejected") == 0;
    }
    if (told) return;
    json_array_foreach(json_object_get(json_object_get(row, "facts"), "rejections"), i, item)
    {
        out_line(cli, "  rejected", "earlier by %s at %s: %s", text_in(item, "by"),
                 text_in(item, "time"), text_in(item, "cause"));
    }
}

void request_print(struct cli *cli, const json_t *row)
{
    const json_t *item = NULL;
    bool lacks_more = false;
    size_t i = 0;

    print_asked(cli, row);
    if (json_is_true(json_object_get(row, "renewal")))
        out_line(cli, "  renewal",
                 "the version is already approved there; this replaces that approval");
    print_warnings(cli, row);
    print_facts(cli, json_object_get(row, "facts"));
    print_active(cli, json_object_get(row, "active"));
    json_array_foreach(json_object_get(row, "approvals"), i, item)
    {
        out_line(cli, "  approved", "by %s at %s", text_in(item, "by"), text_in(item, "time"));
        if (text_in(item, "lost")[0] != '\0')
            out_line(cli, "  lost", "%s", text_in(item, "lost"));
    }
    if (text_in(row, "tier")[0] != '\0')
        out_line(cli, "  tier", "%s: this risk tier selects the policy's requirements",
                 text_in(row, "tier"));
    json_array_foreach(json_object_get(row, "policy_asks"), i, item)
    {
        const char *lacks =
            json_string_value(json_array_get(json_object_get(row, "policy_lacks"), i));

        out_line(cli, "  policy", "requires %s%s%s", json_string_value(item),
                 lacks[0] == '\0' ? "" : ": ", lacks);
        lacks_more |= lacks[0] != '\0';
    }
    if (json_is_true(json_object_get(row, "ready")))
        out_line(cli, "  next", "no approval is missing%s: tally promote %s",
                 lacks_more ? "; once the other requirements are met" : "",
                 text_in(row, "options"));
    if (text_in(row, "not_for_you")[0] != '\0') {
        out_line(cli, "  note", "%s", text_in(row, "not_for_you"));
        return;
    }
    out_line(cli, "  answer", "tally approve %s", text_in(row, "options"));
    out_line(cli, "  or", "tally reject %s --cause=CAUSE", text_in(row, "options"));
}

void request_print_stuck(struct cli *cli, const json_t *row)
{
    print_asked(cli, row);
    out_line(cli, "  stuck", "%s; the request cannot be completed", text_in(row, "why"));
    if (json_is_true(json_object_get(row, "again")))
        out_line(cli, "  next", "request again: tally request %s", text_in(row, "options"));
    else
        out_line(cli, "  next", "the requester can withdraw it: tally withdraw %s",
                 text_in(row, "options"));
}
