#include "command/readers/reader_ledger.h"

#include <string.h>

#include "client/read/search.h"
#include "command/options.h"
#include "governance/rule_table/rules.h"
#include "server/api/key_trial.h"

/* A reinstatement that depends on a compromised key is void, which only the rules can tell. */
static enum tally_err check_reinstatements(struct key_trial *trial, struct staff *staff)
{
    enum tally_err err =
        cluster_ledger_id(cluster_of(trial->client), &trial->ledger_id, trial->diag);

    MAP_EACH (&staff->principals, person) {
        const char *newest = "";
        struct tally_hash id;

        if (err != TALLY_OK || person->suspended || !person->was_suspended) continue;
        MAP_EACH (&person->keys, key) newest = map_key(key);
        if (!bytes_unhex(newest, strlen(newest), id.bytes, sizeof id.bytes)) continue;
        err = key_trial_select(trial, &id);
        if (err == TALLY_OK) err = key_trial_note(trial);
        person->suspended = key_trial_failed(trial, RULE_SUSPENDED);
        key_trial_end(trial);
    }
    return err;
}

static enum tally_err read_time_of_issue(struct tally_client *client, struct arena *arena,
                                         uint64_t *ret_ms, struct tally_diag *diag)
{
    const struct history_search search = {.types = SEARCH_TYPES(EVENT_PRINCIPAL_SUSPENDED)};
    const struct history_event *newest = NULL;
    const enum tally_err err = search_first(cluster_of(client), &search, arena, &newest, diag);

    if (err == TALLY_OK) *ret_ms = (newest == NULL ? 0 : newest->time_ms) + 1;
    return err;
}

struct reader_ledger reader_ledger_read(struct cli *cli, const struct reader_folder *folder)
{
    struct cluster_options nodes = options_cluster(cli);
    struct reader_ledger ledger = {.unknown = "neither --cluster nor TALLY_CLUSTER is set"};
    struct tally_client *client = NULL;
    struct tally_diag diag = {""};

    if (nodes.urls == NULL) return ledger;
    nodes.timeout_ms = options_timeout_ms(cli, RECORDED_TIMEOUT_S);
    enum tally_err err = cluster_connect(&nodes, true, &client, &diag);

    if (err == TALLY_OK) {
        err = recorded_read(client, cli->arena, &ledger.recorded, &diag);
        if (err == TALLY_OK)
            err = staff_read(cluster_of(client), cli->region, &ledger.staff, &diag);
        if (err == TALLY_OK)
            err =
                check_reinstatements(&(struct key_trial){client, .diag = &diag}, &ledger.staff);
        if (err == TALLY_OK)
            err = read_time_of_issue(client, cli->arena, &ledger.issued_ms, &diag);
        tally_client_close(client);
    }
    ledger.unknown = err == TALLY_OK ? NULL : region_strdup(cli->region, diag.text);
    if (recorded_excludes(&ledger.recorded, folder))
        cli_note(cli,
                 "warning: the ledger does not record the authority in %s, so its members "
                 "refuse that authority's certificates; name the current one with --authority, "
                 "or admit this one with 'tally reader restrict'",
                 folder->path);
    return ledger;
}

const char *reader_ledger_suspended(const struct reader_ledger *ledger,
                                    const struct issued *reader)
{
    if (staff_suspends(&ledger->staff, reader->person)) return reader->person;
    return staff_suspends(&ledger->staff, reader->name) ? reader->name : NULL;
}

void reader_ledger_warn(struct cli *cli, const struct reader_ledger *ledger)
{
    if (ledger->unknown != NULL)
        cli_note(cli,
                 "warning: check that a new certificate's holder is not suspended, because the "
                 "ledger could not be read: %s",
                 ledger->unknown);
}

enum tally_err reader_ledger_check(struct cli *cli, const struct reader_folder *folder,
                                   struct issued *reader)
{
    const struct reader_ledger ledger = reader_ledger_read(cli, folder);

    reader->issued_ms = ledger.issued_ms;
    const char *suspended = reader_ledger_suspended(&ledger, reader);

    if (suspended != NULL) {
        cli_note(cli,
                 "nothing was issued, because principal/%s is suspended; if that is over, "
                 "first run 'tally principal reinstate --principal=%s'",
                 suspended, suspended);
        return TALLY_E_DENIED;
    }
    reader_ledger_warn(cli, &ledger);
    if (ledger.unknown == NULL && cli_flag(cli, "for") &&
        MAP_GET(&ledger.staff.principals, reader->person) == NULL)
        cli_note(cli,
                 "warning: the ledger has no principal/%s; check the spelling of --for, or "
                 "offboarding will miss this certificate",
                 reader->person);
    return TALLY_OK;
}
