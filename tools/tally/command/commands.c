/* commands - The list of all commands, which are of two kinds.
 *
 * Most commands that record one event, such as `tally approve`, `tally promote` and
 * `tally revoke`, are not named here and have no cmd_*.c file. Each is a row of the table in
 * lib/client/workflow/rows.c, which workflow_command.c turns into a command.
 *
 * The others are listed below. X(name) stands for the variable command_name, which a cmd_*.c
 * file defines.
 *
 * A new command of either kind also needs a place in the sections of cli/cli_help.c, which
 * give the order in the help. */
#include "cli/cli.h"
#include "command/workflow_command.h"

/* The commands before and after those of workflow_command.h. */
/* clang-format off */
#define FIRST(X) \
    X(setup) X(keygen) X(genesis_new) X(genesis_sign) X(genesis_seal) X(adapter_root) \
    X(adapter_show) X(register) X(import) X(attest)
#define REST(X) \
    X(principal_onboard) X(principal_offboard) X(signer_add) X(list) X(show) \
    X(pending) X(diff) X(recipe_show) X(recipe_list) X(append) X(outbox) X(sign) \
    X(key_passphrase) X(key_invite) X(key_show) X(events_describe) X(events) X(schema) \
    X(get) X(log) X(prove) X(check) X(exec) X(status) X(delegation_list) X(serve) X(console) \
    X(console_link) X(notify) X(gateway) X(gateway_token) X(signer) X(tiles) X(witness_init) \
    X(witness_run) X(witness_status) X(witness_accept) X(verify) X(export) X(audit) \
    X(snapshot_save) X(snapshot_status) X(snapshot_drill) X(snapshot_restore) \
    X(documents_get) X(documents_check) X(documents_add) X(documents_upload) \
    X(documents_restore) X(documents_purge) X(trust) X(trust_update) X(trust_require) \
    X(trust_documents) X(trust_witness) X(serve_init) X(reader_init) X(reader_issue) X(login) \
    X(context) X(invite) X(join) X(account_bind) X(account_erase) X(account_block) \
    X(reader_renew) X(reader_revoke) X(reader_list) X(reader_restrict) X(reader_open) \
    X(report_access) X(report_approvals) X(report_breakglass) X(report_bundle) \
    X(report_changes) X(report_compromised) X(report_compute) X(report_denied) \
    X(report_derived) X(report_exports) X(report_inventory) X(report_live) X(report_mlbom) \
    X(report_overdue) X(report_pack) X(report_statement) \
    X(report_times) X(policy_check) X(policy_compile) X(policy_explain) X(policy_test) \
    X(policy_export) \
    X(bench) X(cluster_add) X(cluster_promote) X(cluster_recover) X(cluster_remove) \
    X(cluster_move) X(cluster_status) X(cluster_transfer) X(cluster_upgrade) \
    X(principal_list) X(base_list) X(dataset_list) X(environment_list) X(endpoint_list) \
    X(incident_list) \
    X(cluster_watch) X(enforcement) X(sandbox_start) X(sandbox_stop) X(help) X(man) X(version) \
    X(completion)
/* clang-format on */

#define DECLARE(name) extern const struct cli_command command_##name;
#define ADDRESS(name) &command_##name,
FIRST(DECLARE)
REST(DECLARE)
static const struct cli_command *const first[] = {FIRST(ADDRESS)};
static const struct cli_command *const rest[] = {REST(ADDRESS)};

const struct cli_command *cli_command_at(size_t n)
{
    const size_t rows = workflow_rows_count();

    if (n < COUNT(first)) return first[n];
    n -= COUNT(first);
    if (n < rows) return workflow_command(n);
    return n - rows < COUNT(rest) ? rest[n - rows] : NULL;
}
