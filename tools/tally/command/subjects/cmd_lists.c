/* The commands 'tally principal list', 'tally base list' and their like, which print the rows
 * of listing.h. */
#include <ctype.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/scoped.h"
#include "base/text/text.h"
#include "command/options.h"
#include "command/rehearsed.h"
#include "command/subjects/listing.h"

static json_t *headings_of(const struct listing_kind *kind, struct region *region)
{
    json_t *headings = json_pack("[s]", "NAME");

    for (size_t i = 0; i < LISTING_COLUMNS_MAX && kind->columns[i] != nullptr; i++) {
        char *heading = region_strdup(region, kind->columns[i]);

        for (char *c = heading; *c != '\0'; c++) *c = (char)toupper((unsigned char)*c);
        out_pushf(headings, "%s%s", heading,
                  text_same(heading, "STATE") ? " (unverified)" : "");
    }
    return headings;
}

static json_t *cells_of(const struct listing_kind *kind, const struct listing_row *row)
{
    json_t *cells = json_pack("[s]", text_last_segment(map_key(row)));

    for (size_t i = 0; i < LISTING_COLUMNS_MAX && kind->columns[i] != nullptr; i++)
        out_push(cells,
                 json_string(text_or_null(row->cells[i]) == nullptr ? "-" : row->cells[i]));
    return cells;
}

/* Returns the subjects of the rows, in the order in which they are printed. */
static const char **sorted_subjects(const struct listing *listing,
                                    const struct listing_kind *kind)
{
    const size_t count = listing->rows.map.count;
    const char **subjects = region_zalloc(listing->cli->region, count + 1, sizeof *subjects);
    size_t left = count;

    MAP_EACH (&listing->rows, row) subjects[--left] = map_key(row);
    if (!kind->is_newest_first) qsort((void *)subjects, count, sizeof *subjects, text_compare);
    return subjects;
}

static enum tally_err list(struct cli *cli, const void *context, bool is_rehearsal)
{
    const struct listing_kind *kind = context;
    const bool is_json = cli_flag(cli, "json");
    SCOPED(listing_close) struct listing listing = {.cli = cli};

    TRY(listing_read(&listing, kind));
    if (is_rehearsal) return TALLY_OK;
    if (listing.rows.map.count == 0 && !is_json) {
        cli_note(cli, "%s", kind->empty);
        return TALLY_OK;
    }
    json_t *rows = is_json ? json_array() : json_pack("[o]", headings_of(kind, cli->region));

    for (const char **subject = sorted_subjects(&listing, kind); *subject != nullptr;
         subject++) {
        const struct listing_row *row = MAP_GET(&listing.rows, *subject);

        out_push(rows, is_json ? json_incref(row->json) : cells_of(kind, row));
    }
    if (is_json) return cli_json(cli, "{s:b, s:o}", "verified", false, "items", rows);
    out_table(cli->output, nullptr, rows);
    return TALLY_OK;
}

static enum tally_err run(struct cli *cli, enum event_subject_kind kind)
{
    TRY(options_connect(cli, true));
    return rehearsed_run(cli, list, listing_kind_of(kind));
}

static const struct cli_option options[] = {CLI_CLUSTER, CLI_CLIENT};

#define LIST_COMMAND(word, kind, summary_, description_)                                       \
    static enum tally_err run_##word(struct cli *cli)                                          \
    {                                                                                          \
        return run(cli, kind);                                                                 \
    }                                                                                          \
    const struct cli_command command_##word##_list = {                                         \
        .name = #word " list",                                                                 \
        CLI_OPTIONS(options),                                                                  \
        .summary = (summary_),                                                                 \
        .description = description_ "\n\nThe output is an unverified response from one node. " \
                                    "'tally show " #word "/NAME' shows one item with its "     \
                                    "latest records.",                                         \
        .examples = "tally " #word " list\ntally " #word " list --json",                       \
        .run = run_##word,                                                                     \
    }

LIST_COMMAND(
    principal, SUBJECT_PRINCIPAL, "list the people and services, with their roles",
    "A principal is active, suspended, or compromised if its registration depends on a "
    "compromised key. Only an active one can use its roles. A role shows its scope and "
    "its expiry, and KEYS counts the keys that can sign. 'tally report access' proves "
    "these facts.");
LIST_COMMAND(
    base, SUBJECT_BASE, "list the base models and their states",
    "The state is the most serious fact against a base: revoked, quarantined, "
    "retracted, advisory, deprecated or clear. A finding follows the weights, so it may "
    "come through another subject. Being clear is no approval.");
LIST_COMMAND(dataset, SUBJECT_DATASET, "list the data sets and their states",
             "The state is the most serious fact against a data set, such as quarantined, "
             "withdrawn, retracted or clear. A finding may come through a source, or through a "
             "set that shares files. 'unless exempt' means that an override exempts some "
             "subjects from that finding.");
LIST_COMMAND(environment, SUBJECT_ENVIRONMENT, "list the environments",
             "Each environment has its kind, after any correction, and its site.");
LIST_COMMAND(endpoint, SUBJECT_ENDPOINT, "list the endpoints and what they serve",
             "An endpoint is idle, serving, or refused if one of its artifacts may not run. "
             "'tally status' says why. An overdue observation still counts as serving.");
LIST_COMMAND(incident, SUBJECT_INCIDENT, "list the incidents, the newest first",
             "An incident is open, with its latest status, or closed, with its resolution.");
