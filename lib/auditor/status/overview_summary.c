/* Prints the overview for a person at a terminal: the totals, and then each problem by its
 * cause, with the action that clears it.
 *
 * The entries of one version are folded into one line. Every count is of distinct models,
 * versions or places, and a list that is cut says how many lines it lacks. The console's
 * pages/affected.js groups in the same way. */
#include <stdlib.h>
#include <string.h>

#include "auditor/status/overview.h"
#include "auditor/status/serving_list.h"
#include "base/count.h"
#include "base/text/text.h"
#include "client/read/confirmation_output.h"
#include "governance/state/subject.h"
#include "output/out.h"

enum { CAUSES_SHOWN = 5, VERSIONS_SHOWN = 5, PLACES_SHOWN = 3, GATES_SHOWN = 5 };

/* ---- counting ---- */

struct place {
    MAP_OF(bool) replicas;
    struct confirmation confirmation;
};

/* A version, or an artifact that no version has. */
struct artifact {
    const char *why; /* the first explanation that was given for it */
    MAP_OF(struct place) places;
};

/* A set of entries. */
struct extent {
    MAP_OF(bool) models, versions, places;
    MAP_OF(struct artifact) artifacts;
    size_t aliases_count;         /* among the places */
    const char *endpoint, *alias; /* the name of one of each */
};

static const char *place_of(const struct tally_serving *item, struct region *region)
{
    if (item->how != TALLY_SERVING_ALIAS)
        return region_printf(region, "%s in %s", item->subject, item->environment);
    return region_printf(region, "alias %s@%s in %s", text_last_segment(item->subject),
                         item->name, item->environment);
}

static void extent_add(struct extent *extent, const struct overview_entry *entry,
                       const char *why, struct region *region)
{
    const struct tally_serving *item = &entry->item;
    const char *version = serving_version(item);
    const char *where = place_of(item, region);
    const char *name = version;

    if (version[0] == '\0') {
        name = region_strdup(region, OUT_HEX(item->manifest_root));
    } else {
        (void)REGION_MAP_PUT(region, &extent->models, SUBJECT_TOP(version));
        (void)REGION_MAP_PUT(region, &extent->versions, version);
    }
    if (item->how == TALLY_SERVING_ALIAS) {
        extent->aliases_count += MAP_GET(&extent->places, where) == NULL;
        extent->alias = item->name;
    } else {
        extent->endpoint = text_last_segment(item->subject);
    }
    (void)REGION_MAP_PUT(region, &extent->places, where);
    struct artifact *artifact = REGION_MAP_PUT(region, &extent->artifacts, name);
    struct place *place = REGION_MAP_PUT(region, &artifact->places, where);

    if (artifact->why == NULL) artifact->why = why;
    confirmation_merge(&place->confirmation, entry->confirmation);
    if (item->how == TALLY_SERVING_OBSERVED && item->name[0] != '\0')
        (void)REGION_MAP_PUT(region, &place->replicas, item->name);
}

static size_t count_unregistered(const struct extent *extent)
{
    return extent->artifacts.map.count - extent->versions.map.count;
}

struct overview_refused overview_count_refused(const struct overview_serving *serving,
                                               struct region *region)
{
    struct extent extent = {0};

    for (uint32_t i = 0; i < serving->refused_count; i++)
        extent_add(&extent, &serving->entries[i], "", region);
    return (struct overview_refused){extent.models.map.count, count_unregistered(&extent)};
}

static const char *counted(size_t count, const char *noun, struct region *region)
{
    return region_printf(region, "%zu %s%s", count, noun, count == 1 ? "" : "s");
}

/* "scorer 5", "2 versions of scorer", "2 models" or "3 versions of 2 models" */
static const char *versions_text(const struct extent *extent, struct region *region)
{
    const size_t models = extent->models.map.count, versions = extent->versions.map.count;

    if (models == 0) return "";
    const char *model = text_last_segment(map_key(map_next(&extent->models.map, NULL)));
    const char *number = text_last_segment(map_key(map_next(&extent->versions.map, NULL)));

    if (versions == 1) return region_printf(region, "%s %s", model, number);
    if (versions == models) return counted(models, "model", region);
    return region_printf(region, "%s of %s", counted(versions, "version", region),
                         models == 1 ? model : counted(models, "model", region));
}

static const char *joined(const char *first, const char *second, struct region *region)
{
    return region_printf(region, "%s%s%s", first,
                         first[0] != '\0' && second[0] != '\0' ? " and " : "", second);
}

/* "at north", or "at 3 endpoints and behind the alias champion" */
static const char *where_text(const struct extent *extent, struct region *region)
{
    const size_t aliases = extent->aliases_count;
    const size_t endpoints = extent->places.map.count - aliases;
    const char *at = "", *behind = "";

    if (endpoints == 1) at = region_printf(region, "at %s", extent->endpoint);
    if (endpoints > 1) at = region_printf(region, "at %zu endpoints", endpoints);
    if (aliases == 1) behind = region_printf(region, "behind the alias %s", extent->alias);
    if (aliases > 1) behind = region_printf(region, "behind %zu aliases", aliases);
    return joined(at, behind, region);
}

/* "3 versions of 2 models and 1 unregistered artifact at 4 endpoints" */
static const char *extent_text(const struct extent *extent, struct region *region)
{
    const size_t others = count_unregistered(extent);

    if (extent->artifacts.map.count == 0) return "none";
    const char *what =
        joined(versions_text(extent, region),
               others > 0 ? counted(others, "unregistered artifact", region) : "", region);

    return region_printf(region, "%s %s", what, where_text(extent, region));
}

/* ---- grouping ---- */

/* One reason for which an entry is listed. */
struct mention {
    const struct overview_entry *entry;
    const char *type; /* the reason of a no, or the type of a warning */
    const char *why;
    uint64_t index; /* of the record that causes it, or 0 */
};

/* The entries of one kind of problem. */
struct section {
    const char *label;  /* of each cause */
    const char *total;  /* the label of its total */
    const char *action; /* what clears it */
    struct extent extent;
    struct mention *mentions;
    uint32_t mentions_count;
};

struct cause {
    const char *type;
    const char *why; /* NULL: its versions have different explanations */
    struct extent extent;
};

/* The causes of one type. */
struct causes {
    struct extent extent;
    MAP_OF(struct cause) by_record; /* "" has those that concern only one model each */
};

static void section_add(struct section *section, struct mention mention, struct region *region)
{
    extent_add(&section->extent, mention.entry, mention.why, region);
    REGION_APPEND(region, section->mentions, section->mentions_count, mention);
}

static const char *record_key(const struct mention *mention, struct region *region)
{
    return region_printf(region, "%s %llu", mention->type, (unsigned long long)mention->index);
}

static void cause_add(struct cause *cause, const struct mention *mention, struct region *region)
{
    if (cause->type == NULL)
        *cause = (struct cause){.type = mention->type, .why = mention->why};
    if (cause->why != NULL && strcmp(cause->why, mention->why) != 0) cause->why = NULL;
    extent_add(&cause->extent, mention->entry, mention->why, region);
}

/* ---- printing ---- */

/* " (observed at gpu-1, last confirmed TIME)", or "" without an observation */
static const char *observed_text(const struct place *place, struct region *region)
{
    const struct map *replicas = &place->replicas.map;
    const char *confirmed = CONFIRMATION_TEXT(place->confirmation);

    if (place->confirmation.count == 0) return "";
    if (replicas->count == 0) return region_printf(region, " (observed, %s)", confirmed);
    return region_printf(region, " (observed at %s, %s)",
                         replicas->count == 1 ? map_key(map_next(replicas, NULL))
                                              : counted(replicas->count, "replica", region),
                         confirmed);
}

static const char *places_text(const struct artifact *artifact, struct region *region)
{
    const char *text = "";
    size_t shown = 0;

    MAP_EACH (&artifact->places, place) {
        if (shown == PLACES_SHOWN)
            return region_printf(
                region, "%s, and %s", text,
                counted(artifact->places.map.count - shown, "more place", region));
        text = region_printf(region, "%s%s%s%s", text, shown++ == 0 ? "" : ", ", map_key(place),
                             observed_text(place, region));
    }
    return text;
}

static void print_artifacts(struct output *output, const struct extent *extent, bool with_why,
                            struct region *region)
{
    size_t shown = 0;

    MAP_EACH (&extent->artifacts, artifact) {
        if (shown == VERSIONS_SHOWN) {
            out_line(output, "", "  and %zu more", extent->artifacts.map.count - shown);
            return;
        }
        out_line(output, "", "  %s  %s", map_key(artifact), places_text(artifact, region));
        if (with_why) out_line(output, "", "    %s", artifact->why);
        shown++;
    }
}

static void print_causes(struct output *output, const char *label, const struct causes *causes,
                         struct region *region)
{
    size_t shown = 0;

    MAP_EACH (&causes->by_record, cause) {
        if (shown == CAUSES_SHOWN) {
            out_line(output, label, "further causes [%s] are not listed; all of them affect %s",
                     cause->type, extent_text(&causes->extent, region));
            return;
        }
        out_line(output, label, "%s [%s]", cause->why != NULL ? cause->why : "separate causes",
                 cause->type);
        out_line(output, "", "%s:", extent_text(&cause->extent, region));
        print_artifacts(output, &cause->extent, cause->why == NULL, region);
        shown++;
    }
}

/* A record that concerns several models is a cause of its own. Every type is printed. */
static void print_section(struct output *output, const struct section *section,
                          struct region *region)
{
    MAP_OF(struct extent) records = {0};
    MAP_OF(struct causes) types = {0};

    if (section->mentions_count == 0) return;
    for (uint32_t i = 0; i < section->mentions_count; i++) {
        const struct mention *mention = &section->mentions[i];

        extent_add(REGION_MAP_PUT(region, &records, record_key(mention, region)),
                   mention->entry, "", region);
    }
    for (uint32_t i = 0; i < section->mentions_count; i++) {
        const struct mention *mention = &section->mentions[i];
        const char *key = record_key(mention, region);
        const struct extent *of_record = REGION_MAP_PUT(region, &records, key);
        const bool is_shared = mention->index != 0 && of_record->models.map.count > 1;
        struct causes *causes = REGION_MAP_PUT(region, &types, mention->type);

        extent_add(&causes->extent, mention->entry, "", region);
        cause_add(REGION_MAP_PUT(region, &causes->by_record, is_shared ? key : ""), mention,
                  region);
    }
    (void)fputc('\n', output->out);
    MAP_EACH (&types, causes) print_causes(output, section->label, causes, region);
    out_line(output, "action", "%s", section->action);
}

enum { STOPPED, DIFFERS, WARNED, EXPIRING, OVERDUE, SECTIONS };

static const struct section empty_sections[SECTIONS] = {
    [STOPPED] = {"no", "must stop",
                 .action =
                     "run 'tally deploy rollback' or 'tally deploy retire' for a "
                     "deployment, or 'tally alias set' for an alias, and stop the "
                     "servers; 'tally show VERSION' gives the commands that end the cause"},
    [DIFFERS] = {"differs", "differs",
                 .action =
                     "record the deployment with 'tally deploy start', or stop the server "
                     "and record that with 'tally observe --replica=NAME --stopped'"},
    [WARNED] = {"warning", "warnings",
                .action = "'tally show VERSION' gives the commands that end each warning"},
    [EXPIRING] = {"expires", "expiring",
                  .action = "renew the approval with 'tally request VERSION', or deploy "
                            "another version; no renewal extends a grace period"},
    [OVERDUE] = {"unknown", "overdue", .action = OVERVIEW_OVERDUE_ACTION},
};

/* A strict yes also ends when a result becomes too old. */
static const char strict_action[] =
    "if 'tally status' without --strict does not list the same end, repeat the test whose "
    "result becomes too old";

static int compare_ends(const void *left, const void *right)
{
    const struct mention *a = left, *b = right;
    const uint64_t a_ms = a->entry->item.answer->valid_until_ms,
                   b_ms = b->entry->item.answer->valid_until_ms;

    if (a_ms != b_ms) return a_ms > b_ms ? 1 : -1;
    return strcmp(serving_version(&a->entry->item), serving_version(&b->entry->item));
}

static void sort_entry(const struct overview_entry *entry, uint64_t now_ms,
                       struct section sections[SECTIONS], struct region *region)
{
    const struct tally_serving *item = &entry->item;
    const struct tally_answer *answer = item->answer;
    const char *why = answer->check.why;
    const uint64_t end_ms = answer->valid_until_ms;

    /* An entry that fails only a strict check is listed by its warnings. */
    const bool is_stopped = !overview_may_run(entry) && answer->check.answer != TALLY_E_WARNING;

    if (confirmation_is_overdue(entry->confirmation))
        section_add(&sections[OVERDUE],
                    (struct mention){entry, "overdue", "a gate has missed two renewals", 0},
                    region);
    if (is_stopped)
        section_add(&sections[STOPPED],
                    (struct mention){entry, answer->reason, why, answer->cause.record}, region);
    for (size_t i = 0; i < answer->warnings_count; i++) {
        const struct tally_warning *warning = &answer->warnings[i];
        const bool differs = strcmp(warning->type, "not_deployed") == 0;

        section_add(&sections[differs ? DIFFERS : WARNED],
                    (struct mention){entry, warning->type, warning->text, warning->index},
                    region);
    }
    if (!overview_may_run(entry) || end_ms == 0 || now_ms < serving_end_nears_ms(answer))
        return;
    why = region_printf(region, "the yes ends at %s", OUT_TIME_MS(end_ms));
    section_add(&sections[EXPIRING], (struct mention){entry, "expiring", why, 0}, region);
}

static void print_selection(struct output *output, struct tally_serving_query query)
{
    if (query.environment != NULL)
        out_line(output, "selection", "only the environment %s", query.environment);
    if (query.weights != NULL) out_line(output, "selection", "only the weights of --file");
}

void overview_print_summary(struct output *output, struct tally_serving_query query,
                            const struct overview_serving *serving, uint64_t now_ms,
                            struct region *region)
{
    const bool is_selection = query.environment != NULL || query.weights != NULL;
    struct section sections[SECTIONS];
    struct section *expiring = &sections[EXPIRING];
    struct extent all = {0}, only_strict = {0};
    bool has_problem = false;

    print_selection(output, query);
    if (serving->count == 0) return;
    memcpy(sections, empty_sections, sizeof sections);
    for (uint32_t i = 0; i < serving->count; i++) {
        const struct overview_entry *entry = &serving->entries[i];

        if (!confirmation_is_overdue(entry->confirmation)) extent_add(&all, entry, "", region);
        if (entry->item.answer->check.answer == TALLY_E_WARNING)
            extent_add(&only_strict, entry, "", region);
        sort_entry(entry, now_ms, sections, region);
    }
    /* A list that is cut must have the earliest ends. */
    if (expiring->mentions_count > 1)
        qsort(expiring->mentions, expiring->mentions_count, sizeof *expiring->mentions,
              compare_ends);
    if (query.strict)
        expiring->action = region_printf(region, "%s; %s", expiring->action, strict_action);
    out_line(output, "serving", "%s",
             all.places.map.count == 0 ? "nothing is confirmed" : extent_text(&all, region));
    for (size_t i = 0; i < COUNT(sections); i++) {
        if (sections[i].mentions_count == 0) continue;
        out_line(output, sections[i].total, "%s", extent_text(&sections[i].extent, region));
        has_problem |= i != OVERDUE;
    }
    if (only_strict.places.map.count > 0) {
        out_line(output, "strict", "warnings fail --strict for %s",
                 extent_text(&only_strict, region));
        has_problem = true;
    }
    for (size_t i = 0; i < COUNT(sections); i++) print_section(output, &sections[i], region);
    if (!has_problem && all.places.map.count > 0) {
        if (sections[OVERDUE].mentions_count > 0) (void)fputc('\n', output->out);
        out_line(output, "yes", "everything %s may run, and has no warning:",
                 is_selection ? "in this selection" : "that serves");
        print_artifacts(output, &all, false, region);
    }
    if (serving->has_modes && serving->gates.count > 0) (void)fputc('\n', output->out);
    overview_print_gates(output, serving, GATES_SHOWN);
    (void)fputc('\n', output->out);
    out_line(output, NULL, "This is a summary. For all %s, add '| less' to the command.",
             counted(serving->count, "row", region));
}
