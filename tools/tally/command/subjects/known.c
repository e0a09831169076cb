#include "command/subjects/known.h"

#include <string.h>

#include "auditor/log/cluster.h"
#include "auditor/log/rehearsal.h"
#include "base/scoped.h"
#include "base/text/spelling.h"
#include "base/text/text.h"
#include "client/read/catalog.h"
#include "client/read/history.h"
#include "client/workflow/workflow.h"
#include "command/options.h"
#include "governance/state/subject.h"
#include "output/likeness.h"

/* The kinds whose subjects a bare name can mean. */
static const struct named_kind {
    const char *segment;
    enum event_type created_by;
    const char *list; /* the command that lists them, or NULL */
} kinds[] = {
    {"model", EVENT_MODEL_CREATED, "tally list"},
    {"principal", EVENT_PRINCIPAL_REGISTERED, "tally principal list"},
    {"base", EVENT_BASE_MODEL_REGISTERED, "tally base list"},
    {"dataset", EVENT_DATASET_REGISTERED, "tally dataset list"},
    {"environment", EVENT_ENVIRONMENT_REGISTERED, "tally environment list"},
    {"endpoint", EVENT_ENDPOINT_REGISTERED, "tally endpoint list"},
    {"incident", EVENT_INCIDENT_OPENED, "tally incident list"},
    {"recipe", EVENT_RECIPE_PROPOSED, "tally recipe list"},
    {"policy", EVENT_POLICY_PUBLISHED, "tally policy explain --history"},
    {"code", EVENT_CODE_REGISTERED, nullptr},
    {"hold", EVENT_HOLD_PLACED, nullptr},
    {"request", EVENT_CHANGE_REQUESTED, nullptr},
    {"organisation", EVENT_ORGANISATION_REGISTERED, nullptr},
};

const char *known_short(struct region *region, const char *subject)
{
    if (event_subject_kind(subject, nullptr) == SUBJECT_VERSION)
        return region_printf(region, "%.*s%s", CATALOG_SHORT(subject));
    return strchr(subject, '/') == strrchr(subject, '/') ? text_last_segment(subject) : subject;
}

/* ---- suggestions ---- */

static enum tally_err offer_name(void *likeness, const struct history_event *item)
{
    const struct event *event = &item->event;

    if (event->type != EVENT_LEDGER_GENESIS) {
        likeness_offer(likeness, text_last_segment(event->subject));
        return TALLY_OK;
    }
    for (uint32_t i = 0; i < event->genesis.principals_count; i++)
        likeness_offer(likeness, event->genesis.principals[i].id);
    return TALLY_OK;
}

/* Offers the names that events of this type have created. A failure only costs the hint. */
static struct likeness offer_names(struct cli *cli, const char *below, enum event_type type,
                                   const char *typed)
{
    const struct tally_log_query query = {.subject = below, .type = type};
    struct likeness likeness = {.typed = typed};

    if (history_scan_query(cli->cluster, &query, offer_name, &likeness, nullptr) == TALLY_OK &&
        type == EVENT_PRINCIPAL_REGISTERED)
        (void)!history_scan_type(cli->cluster, EVENT_LEDGER_GENESIS, offer_name, &likeness,
                                 nullptr);
    return likeness;
}

static const char *hint_for_name(struct cli *cli, const char *name)
{
    const char *hint = "";
    size_t distance = SIZE_MAX;

    for (size_t i = 0; i < COUNT(kinds); i++) {
        const struct likeness likeness = offer_names(cli, nullptr, kinds[i].created_by, name);

        if (likeness.nearest[0] == '\0' || likeness.distance >= distance) continue;
        distance = likeness.distance;
        hint = region_printf(cli->region, "; did you mean %s/%s?", kinds[i].segment,
                             likeness.nearest);
    }
    return hint;
}

/* The mistake is in the second segment, or else in the name of a model's version or run. */
static const char *hint_for_subject(struct cli *cli, const char *subject)
{
    const enum event_subject_kind form = event_subject_kind(subject, nullptr);
    const char *top = SUBJECT_TOP(subject), *name = text_last_segment(top);
    const struct named_kind *kind = kinds;

    while (kind < kinds + COUNT(kinds) && !text_is_below(subject, kind->segment)) kind++;
    if (kind == kinds + COUNT(kinds)) return "";
    const struct likeness likeness = offer_names(cli, nullptr, kind->created_by, name);

    if (likeness.exists && form == SUBJECT_VERSION)
        return region_printf(cli->region, "; 'tally list %s' shows the versions", name);
    if (likeness.exists)
        return region_printf(cli->region, "; 'tally log %s' shows what is below %s", top, top);
    if (likeness.nearest[0] != '\0')
        return region_printf(cli->region, "; did you mean %s/%s%s?", kind->segment,
                             likeness.nearest, subject + strlen(top));
    if (kind->list == nullptr) return "";
    return region_printf(cli->region, "; '%s' shows what there is", kind->list);
}

enum tally_err known_refuse(struct cli *cli, const char *text)
{
    if (strchr(text, '/') == nullptr)
        return cli_failf(cli, TALLY_E_NOT_FOUND, "no subject has the name '%s'%s", text,
                         hint_for_name(cli, text));
    /* environment_hint.c adds the suggestion for --environment. */
    const bool has_hint = text_is_below(text, "environment") && cli_any(cli, "environment");

    return cli_failf(cli, TALLY_E_NOT_FOUND, "%s is not registered%s", text,
                     has_hint ? "" : hint_for_subject(cli, text));
}

/* ---- what a text can mean ---- */

struct meanings {
    struct cluster cluster;
    struct tally_diag diag;
    const char *subjects[COUNT(kinds)]; /* the likeliest first */
    bool is_known[COUNT(kinds)];
    size_t count, known_count;
    bool takes_first; /* of those that are known; otherwise there must be only one */
};

static void add_meaning(struct meanings *meanings, const char *subject)
{
    if (event_scope_valid(subject)) meanings->subjects[meanings->count++] = subject;
}

static void list_meanings(struct meanings *meanings, const char *text, struct region *region)
{
    const char *slash = strchr(text, '/');

    meanings->takes_first = slash != nullptr;
    if (slash == nullptr) {
        for (size_t i = 0; i < COUNT(kinds); i++)
            add_meaning(meanings, region_printf(region, "%s/%s", kinds[i].segment, text));
        return;
    }
    add_meaning(meanings, text);
    if (strchr(slash + 1, '/') != nullptr) return;
    const int size = (int)(slash - text);

    add_meaning(meanings, region_printf(region, "model/%.*s/version%s", size, text, slash));
    add_meaning(meanings, region_printf(region, "model/%.*s/run%s", size, text, slash));
}

/* ---- which meanings exist ---- */

static enum tally_err has_record(struct meanings *meanings, const char *scope, bool *ret_has)
{
    const struct cluster cluster = meanings->cluster;
    struct tally_log_query query = {.subject = scope, .limit = 1};

    for (bool is_end = false; !is_end;) {
        const struct tally_log_result *page = nullptr;

        TRY(cluster.calls->log(cluster.client, &query, &page, &meanings->diag));
        *ret_has = page->records_count > 0;
        is_end = *ret_has || page->next >= page->size || page->next <= query.from;
        query.from = page->next;
        cluster.calls->free_result(page);
    }
    return TALLY_OK;
}

/* The first policy has no record of its own if it is part of the genesis. */
static enum tally_err has_policy(struct meanings *meanings, const char *subject, bool *ret_has)
{
    struct history policies;
    SCOPED_ARENA(arena, &meanings->diag);

    TRY(history_policies(meanings->cluster, arena, &policies, &meanings->diag));
    *ret_has = policies.count > 0 && text_same(policies.events[0].event.subject, subject);
    return TALLY_OK;
}

/* A scope such as model/m/run is known if its first two segments are. A subject that the
 * genesis has registered may have no record of its own. */
static enum tally_err is_known(struct meanings *meanings, const char *scope, bool *ret_known)
{
    const struct cluster cluster = meanings->cluster;
    const bool is_subject = event_subject_kind(scope, nullptr) != SUBJECT_NONE;
    const char *subject = is_subject ? scope : SUBJECT_TOP(scope);
    const struct tally_subject_result *result = nullptr;
    const enum tally_err err =
        cluster.calls->subject(cluster.client, subject, &result, &meanings->diag);

    *ret_known = err == TALLY_OK;
    if (err == TALLY_OK) cluster.calls->free_result(result);
    if (err != TALLY_E_NOT_FOUND) return err;
    TRY(has_record(meanings, subject, ret_known));
    if (*ret_known || !text_is_below(subject, "policy")) return TALLY_OK;
    return has_policy(meanings, subject, ret_known);
}

static enum tally_err ask_about_meanings(void *context, bool is_rehearsal)
{
    struct meanings *meanings = context;

    meanings->known_count = 0;
    for (size_t i = 0; i < meanings->count; i++) {
        TRY(cluster_tolerate(meanings->cluster, is_known(meanings, meanings->subjects[i],
                                                         &meanings->is_known[i])));
        meanings->known_count += meanings->is_known[i];
        if (meanings->takes_first && meanings->known_count > 0 && !is_rehearsal) break;
    }
    return TALLY_OK;
}

static enum tally_err choose(struct cli *cli, const struct meanings *meanings, const char *text,
                             const char **ret_subject)
{
    char line[OUTPUT_MESSAGE_SIZE];
    struct text candidates = text_begin(line, sizeof line);

    for (size_t i = 0; i < meanings->count; i++) {
        if (!meanings->is_known[i]) continue;
        if (meanings->known_count == 1) {
            *ret_subject = meanings->subjects[i];
            return TALLY_OK;
        }
        text_put(&candidates, "%s%s", candidates.at == 0 ? "" : ", ", meanings->subjects[i]);
    }
    return cli_invalid(cli, "several subjects have the name '%s'; give one of %s", text, line);
}

static enum tally_err refuse_malformed(struct cli *cli, const char *text)
{
    char spelling[LIMIT_SUBJECT_SIZE + 1];

    if (spelling_of_path(text, spelling) && !text_same(spelling, text))
        return cli_invalid(cli, "'%.200s' is not a subject%s", text,
                           spelling_remedy(spelling, (char[SPELLING_REMEDY_SIZE]){}));
    return cli_invalid(
        cli,
        "'%.200s' is not a subject; give a name, MODEL/VERSION, or a form such as base/NAME",
        text);
}

enum tally_err known_find(struct cli *cli, const char *text, bool may_be_future,
                          const char **ret_subject)
{
    struct meanings meanings = {.cluster = cli->cluster, .diag = {""}};

    if (strchr(text, '/') == nullptr && event_scope_valid(text)) { /* a whole kind */
        *ret_subject = text;
        return TALLY_OK;
    }
    list_meanings(&meanings, text, cli->region);
    if (meanings.count == 0) return refuse_malformed(cli, text);
    /* The first meaning of a text with a slash is nearly always the right one. */
    const enum tally_err err =
        meanings.takes_first
            ? ask_about_meanings(&meanings, false)
            : rehearse_and_read(cli->cluster, nullptr, ask_about_meanings, &meanings);

    if (err != TALLY_OK) return cluster_fail(cli->output, err, &meanings.diag);
    if (meanings.known_count > 0) return choose(cli, &meanings, text, ret_subject);
    if (!meanings.takes_first) return known_refuse(cli, text);
    if (!may_be_future) return known_refuse(cli, meanings.subjects[0]);
    *ret_subject = meanings.subjects[0];
    cli_note(cli, "warning: %s is not registered yet%s", *ret_subject,
             hint_for_subject(cli, *ret_subject));
    return TALLY_OK;
}

enum tally_err known_require(struct cli *cli, enum event_subject_kind kind)
{
    const char *subject = nullptr;

    TRY(cli_subject(cli, kind, &subject));
    return subject == nullptr ? TALLY_OK : known_find(cli, subject, false, &subject);
}

enum tally_err known_expand(struct cli *cli)
{
    for (size_t i = 0; i < cli->command->options_count; i++) {
        struct tally_option *option = &cli->options[i];
        const char *text = option->value;

        if (text == nullptr || !workflow_word_in("subject about", option->name) ||
            strchr(text, '/') == nullptr || strchr(text, '/') != strrchr(text, '/') ||
            event_subject_kind(text, nullptr) != SUBJECT_NONE || !cli_any(cli, "cluster"))
            continue;
        TRY(options_connect(cli, true));
        const enum tally_err err = known_find(cli, text, false, &option->value);

        options_disconnect(cli);
        TRY(err);
    }
    return TALLY_OK;
}
