/* commands - Declares the table entry of each command, which its cmd_*.c file defines.
 *
 * A new command also needs a line in commands.c and a section in cli/cli_help.c. */
#ifndef COMMAND_COMMANDS_H
#define COMMAND_COMMANDS_H

#include "cli/cli.h"

extern const struct cli_command command_setup;
extern const struct cli_command command_reader_renew;
extern const struct cli_command command_keygen;
extern const struct cli_command command_serve_init;
extern const struct cli_command command_reader_restrict, command_reader_open;
extern const struct cli_command command_reader_init, command_reader_issue,
    command_reader_revoke, command_reader_list;
extern const struct cli_command command_key_passphrase, command_key_invite, command_key_show;
extern const struct cli_command command_genesis_new;
extern const struct cli_command command_genesis_sign;
extern const struct cli_command command_genesis_seal;
extern const struct cli_command command_adapter_root;
extern const struct cli_command command_adapter_show;
extern const struct cli_command command_register;
extern const struct cli_command command_attest;
extern const struct cli_command command_pending;
extern const struct cli_command command_diff;
extern const struct cli_command command_append, command_outbox;
extern const struct cli_command command_sign;
extern const struct cli_command command_events, command_events_describe, command_schema;
extern const struct cli_command command_get;
extern const struct cli_command command_log;
extern const struct cli_command command_prove;
extern const struct cli_command command_check;
extern const struct cli_command command_exec;
extern const struct cli_command command_status;
extern const struct cli_command command_delegation_list;
extern const struct cli_command command_console, command_console_link;
extern const struct cli_command command_notify;
extern const struct cli_command command_verify;
extern const struct cli_command command_cluster_recover;
extern const struct cli_command command_cluster_add, command_cluster_promote,
    command_cluster_remove, command_cluster_move, command_cluster_transfer;
extern const struct cli_command command_cluster_upgrade;
extern const struct cli_command command_cluster_status, command_cluster_watch;
extern const struct cli_command command_export, command_audit;
extern const struct cli_command command_snapshot_save, command_snapshot_status,
    command_snapshot_drill, command_snapshot_restore;
extern const struct cli_command command_documents_get, command_documents_check,
    command_documents_add, command_documents_upload, command_documents_restore,
    command_documents_purge;
extern const struct cli_command command_trust, command_trust_update, command_trust_witness;
extern const struct cli_command command_trust_require;
extern const struct cli_command command_trust_documents;
extern const struct cli_command command_report_access, command_report_bundle,
    command_report_changes, command_report_compromised, command_report_compute,
    command_report_denied, command_report_derived, command_report_exports, command_report_times;
extern const struct cli_command command_report_inventory, command_report_live,
    command_report_overdue, command_report_breakglass, command_report_pack;
extern const struct cli_command command_policy_check, command_policy_compile,
    command_policy_explain, command_policy_test;
extern const struct cli_command command_bench;
extern const struct cli_command command_sandbox_start, command_sandbox_stop;
extern const struct cli_command command_version;
extern const struct cli_command command_help;
extern const struct cli_command command_man;
extern const struct cli_command command_recipe_show, command_recipe_list;

extern const struct cli_command command_serve, command_gateway, command_gateway_token,
    command_tiles;
extern const struct cli_command command_witness_init, command_witness_run,
    command_witness_status, command_witness_accept;

#endif
