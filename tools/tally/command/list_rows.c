#include "command/list_rows.h"

#include <stdlib.h>
#include <string.h>
#include <strings.h>
#include <sys/stat.h>

#include "auditor/log/cluster.h"
#include "base/os/file.h"
#include "base/text/spelling.h"
#include "base/text/text.h"
#include "client/read/catalog.h"
#include "client/workflow/forms/forms.h"
#include "client/workflow/workflow.h"
#include "program/region.h"

enum { FILE_SIZE_MAX = 16 * 1024 * 1024, OTHERS_NAMED_MAX = 8 };

/* ---- a file ---- */

/* Reads the file or the pipe into cli->arena, and sets rows->path. */
static enum tally_err read_file(struct cli *cli, const char *path, struct list_rows *rows,
                                struct bytes *ret_file, struct tally_diag *diag)
{
    struct stat status;
    uint8_t *data = NULL;
    size_t size = 0;
    const enum tally_err err = file_read_input(path, FILE_SIZE_MAX, &data, &size, diag);

    if (err != TALLY_OK) return err;
    const bool is_descriptor = text_same(path, "/dev/stdin") || text_begins(path, "/dev/fd/") ||
                               text_begins(path, "/proc/self/fd/");

    rows->path =
        !is_descriptor && stat(path, &status) == 0 && S_ISREG(status.st_mode) ? path : "-";
    *ret_file = arena_copy(cli->arena, bytes_of(data, size));
    free(data);
    return ret_file->data == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

enum tally_err list_rows_of_file(struct cli *cli, struct list_rows *ret_rows)
{
    const char *path = cli_text(cli, "list"), *given = cli_text(cli, "environment");
    uint32_t version = 0, environment = 0, versions = 0, environments = 0;
    struct table *table = &ret_rows->table;
    struct tally_diag diag = {""};
    struct bytes file = {0};

    *ret_rows = (struct list_rows){0};
    if (text_same(path, "-")) path = "/dev/stdin";
    enum tally_err err = read_file(cli, path, ret_rows, &file, &diag);

    if (err != TALLY_OK) return cli_fail(cli, err, &diag);
    err = csv_parse(file, cli->arena, table, &diag);
    if (err != TALLY_OK) return cli_failf(cli, err, "%s: %s", path, diag.text);
    for (uint32_t i = 0; table->count > 0 && i < table->rows[0].count; i++) {
        const char *name = table->rows[0].cells[i];

        if (strcasecmp(name, "version") == 0 && versions++ == 0) version = i;
        if (strcasecmp(name, "environment") == 0 && environments++ == 0) environment = i;
    }
    if (versions != 1 || environments > 1 || (environments == 0 && given == NULL))
        return cli_invalid(cli,
                           "%s: the first row must name one column 'version', and one column "
                           "'environment' unless --environment is given",
                           path);
    for (uint32_t i = 1; i < table->count; i++) {
        const char *const *cells = table->rows[i].cells;
        const struct list_entry entry = {cells[version],
                                         environments == 0 ? given : cells[environment],
                                         .line = &table->rows[i]};

        if (entry.version[0] != '\0' &&
            ARENA_APPEND(cli->arena, ret_rows->entries, ret_rows->count, entry) != TALLY_OK)
            return cli_fail(cli, TALLY_E_NO_MEMORY, NULL);
    }
    ret_rows->arguments =
        region_printf(cli->region, "--list=%s%s%s", ret_rows->path,
                      given == NULL ? "" : " --environment=", given == NULL ? "" : given);
    return TALLY_OK;
}

/* ---- the conversions of a version ---- */

/* Finds the only environment for which any of the versions has an open request. */
static enum tally_err find_environment(struct cli *cli, struct cluster cluster,
                                       const struct conversions *found, const char **ret_name)
{
    struct tally_diag diag = {""};
    struct pages pages = {cluster, .diag = &diag};
    const char *first = found->items[0]->subject, *other = NULL;

    *ret_name = NULL;
    for (uint32_t i = 0; i < found->count && pages.err == TALLY_OK; i++) {
        const struct tally_approvals_query query = {.version = found->items[i]->subject};

        pages = (struct pages){cluster, .diag = &diag};
        while (pages_approvals(&pages, query))
            for (size_t k = 0; k < pages.approvals->approvals_count; k++) {
                const struct tally_approval *request = &pages.approvals->approvals[k];

                if (request->stuck[0] != '\0' || text_same(request->environment, *ret_name))
                    continue;
                other = *ret_name;
                *ret_name = region_strdup(cli->region, request->environment);
            }
    }
    if (pages.err != TALLY_OK) return cluster_fail(cli->output, pages.err, &diag);
    if (other != NULL)
        return cli_invalid(
            cli, "requests are open for both %s and %s; choose one with --environment", other,
            *ret_name);
    if (*ret_name != NULL) return TALLY_OK;
    return cli_failf(
        cli, TALLY_E_NOT_FOUND,
        "no request is open for %.*s%s or its conversions; with --environment=NAME, "
        "the command shows the state of each",
        CATALOG_SHORT(first));
}

static struct list_entry entry_of(struct region *region, const struct form *form,
                                  const struct form *source, const char *environment)
{
    struct list_entry entry = {region_printf(region, "%.*s%s", CATALOG_SHORT(form->subject)),
                               .environments = environment};

    if (source == NULL) return entry;
    const bool same_base = text_same(form->base, source->base);

    entry.source = source->subject;
    entry.origin =
        region_printf(region, "%s %.*s%s, with the kind %s%s%s",
                      source == form_converted_from(form) ? "registered as a conversion of"
                                                          : "registered with the weights of",
                      CATALOG_SHORT(entry.source), kind_word(form->kind),
                      same_base ? "" : " and another base, ", same_base ? "" : form->base);
    return entry;
}

static void tell_others(struct cli *cli, const struct conversions *found)
{
    for (uint32_t i = 0; i < found->others_count && i < OTHERS_NAMED_MAX; i++)
        cli_note(cli, "%.*s%s is not listed as a conversion, because %s",
                 CATALOG_SHORT(found->others[i]->subject), found->others[i]->difference);
    if (found->others_count > OTHERS_NAMED_MAX)
        cli_note(cli, "%u further versions are not listed for such reasons",
                 found->others_count - OTHERS_NAMED_MAX);
    if (found->count == 1)
        cli_note(cli, "its model has no registered conversion of %.*s%s",
                 CATALOG_SHORT(found->items[0]->subject));
}

enum tally_err list_rows_of_conversions(struct cli *cli, struct cluster cluster,
                                        struct list_rows *ret_rows)
{
    const char *environment = workflow_environment(&cli->context);
    char version[LIMIT_SUBJECT_SIZE + 1];
    struct tally_diag diag = {""};
    struct conversions found;

    *ret_rows = (struct list_rows){0};
    if (environment != NULL && !event_segment_valid(environment))
        return cli_invalid(cli, "--environment=%.200s: the value must name one environment%s",
                           environment,
                           NAME_REMEDY(strchr(environment, ',') == NULL ? environment : NULL));
    enum tally_err err = workflow_subject(&cli->context, "version", SUBJECT_VERSION,
                                          cli_text(cli, "version"), version);

    if (err != TALLY_OK) return err;
    err = conversions_read(cluster, version, cli->arena, &found, &diag);
    if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
    if (found.count > LIST_ROWS_MAX)
        return cli_failf(cli, TALLY_E_TOO_LARGE,
                         "%s has %d conversions or more; name them in several files for --list",
                         version, LIST_ROWS_MAX);
    if (environment == NULL) err = find_environment(cli, cluster, &found, &environment);
    if (err != TALLY_OK) return err;
    tell_others(cli, &found);
    ret_rows->forms = found.forms;
    for (uint32_t i = 0; i < found.count; i++)
        REGION_APPEND(cli->region, ret_rows->entries, ret_rows->count,
                      entry_of(cli->region, found.items[i], found.sources[i], environment));
    ret_rows->arguments = region_printf(cli->region, "%.*s%s --conversions --environment=%s",
                                        CATALOG_SHORT(version), environment);
    return TALLY_OK;
}
