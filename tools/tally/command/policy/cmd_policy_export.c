/* The command 'tally policy export'. It prints a text only if that compiles to the digest of
 * the policy in force, so the document store needs no trust. */
#include <jansson.h>

#include "auditor/explain/builtin_policies.h"
#include "auditor/explain/policy_current.h"
#include "auditor/explain/policy_source.h"
#include "base/scoped.h"
#include "client/documents/documents_client.h"
#include "command/options.h"
#include "crypto/hash.h"
#include "formats/event/level.h"

/* Returns the text as a JSON string if it is a source of the policy, and otherwise NULL. */
static json_t *accept_source(struct cli *cli, const struct history_policy *policy,
                             struct bytes text)
{
    struct config *config = NULL;
    struct policy_file file;
    const bool matches = text.data != NULL && text.size <= LIMIT_CONFIG_FILE_SIZE &&
                         config_open_text("policy", text, &config, NULL) == TALLY_OK &&
                         policy_config_read(config, cli->arena, &file) == TALLY_OK &&
                         hash_equal(&file.digest, &policy->digest);

    config_close(config);
    return matches ? cli_keep(cli, json_stringn((const char *)text.data, text.size)) : NULL;
}

static json_t *find_attached(struct cli *cli, const struct history_policy *policy,
                             const struct event *event)
{
    struct event_documents named;
    struct documents store;
    json_t *source = NULL;

    if (event_documents(event, cli->arena, &named) != TALLY_OK || named.count == 0 ||
        documents_choose(cli->context.documents, cli_text(cli, "documents"), &event->ledger_id,
                         &store, NULL) != TALLY_OK)
        return NULL;
    for (uint32_t i = 0; i < named.count && source == NULL; i++) {
        SCOPED(document_free) struct document document = {};

        if (documents_get(&store, &named.items[i].id, &document, NULL) == TALLY_OK)
            source = accept_source(cli, policy, bytes_of(document.data, (size_t)document.size));
    }
    return source;
}

/* A cancellation publishes the policy again without its file, so an earlier event may have
 * it. Sets *ret_source to NULL if none does. */
static enum tally_err find_stored(struct cli *cli, const struct history_policy *policy,
                                  json_t **ret_source, struct tally_diag *diag)
{
    struct history published;

    *ret_source = NULL;
    TRY(history_read(cli->cluster, NULL, EVENT_POLICY_PUBLISHED, cli->arena, &published, diag));
    for (uint32_t i = published.count; i > 0 && *ret_source == NULL; i--) {
        const struct event *event = &published.events[i - 1].event;
        struct tally_hash digest;

        policy_digest(event->policy_published.policy, &digest);
        if (hash_equal(&digest, &policy->digest))
            *ret_source = find_attached(cli, policy, event);
    }
    return TALLY_OK;
}

static json_t *find_built_in(struct cli *cli, const struct history_policy *policy)
{
    json_t *source = NULL;

    for (uint32_t level = LEVEL_NEWEST; level > 0 && source == NULL; level--)
        source = accept_source(cli, policy, builtin_policy_text(policy->policy.name, level));
    return source;
}

static json_t *write_from_rules(struct cli *cli, const struct history_policy *policy)
{
    struct tally_diag why = {""};

    if (documents_client_failure(cli->context.documents, &why) != TALLY_OK)
        cli_note(cli, "warning: the policy's comments are left out: %s", why.text);
    else
        output_routine(cli->output, "the policy's file is not stored, so it has no comments");
    return accept_source(cli, policy, text_bytes(policy_source(&policy->policy, cli->region)));
}

static enum tally_err run_export(struct cli *cli)
{
    struct policy_current current;
    const struct history_policy *policy = &current.in_force;
    struct tally_diag diag = {""};
    json_t *source = NULL;

    TRY(options_connect(cli, true));
    enum tally_err err =
        policy_current_read(cli->cluster, cli_text(cli, "trust"), cli->region, &current, &diag);

    if (err == TALLY_OK && !policy->is_any)
        return cli_failf(cli, TALLY_E_NOT_FOUND,
                         "no policy is in force; publish one, such as the built-in one for a "
                         "small team, with 'tally policy publish small --with=ADMIN'");
    if (err == TALLY_OK) err = find_stored(cli, policy, &source, &diag);
    if (err != TALLY_OK) return cluster_fail(cli->output, err, &diag);
    if (source == NULL) source = find_built_in(cli, policy);
    if (source == NULL) source = write_from_rules(cli, policy);
    if (source == NULL)
        return cli_failf(
            cli, TALLY_E_NOT_FOUND,
            "the policy in force, with the digest %s, has a value that YAML cannot "
            "state; 'tally policy explain --version=%llu' prints its rules",
            OUT_HEX(policy->digest.bytes), (unsigned long long)policy->version);
    if (current.unverified != NULL)
        cli_note(cli, "warning: it is unverified that this policy is in force: %s",
                 current.unverified);
    if (cli->output->json)
        return cli_json(cli, "{s:s, s:o, s:o, s:b, s:O}", "name", policy->policy.name,
                        "version", out_json_number(policy->version), "digest",
                        out_json_hash(policy->digest.bytes), "verified",
                        current.unverified == NULL, "yaml", source);
    (void)fputs(json_string_value(source), cli->output->out);
    return TALLY_OK;
}

static const struct cli_option options[] = {
    CLI_CLUSTER,
    CLI_TRUST("trust file against which the policy in force is verified"),
    CLI_DOCUMENTS_AND_KEY,
    CLI_CLIENT,
};
static const struct cli_exit exits[] = {
    {TALLY_E_PROOF, "a node sent other rules than the ledger has recorded"},
    {TALLY_E_NOT_FOUND, "no policy is in force, or it cannot be written as YAML"},
    {TALLY_E_TIMEOUT, "no node responded in time"},
};
const struct cli_command command_policy_export = {
    .name = "policy export",
    CLI_OPTIONS(options),
    .summary = "print the policy in force as YAML",
    .description =
        "To change the policy, export it to a file, edit the file, and pass it to 'tally "
        "policy "
        "publish --file=FILE'. Another administrator then signs.\n\n"
        "The output is the file that was published, with its comments, or the built-in policy. "
        "If neither is available, the command writes the recorded rules without comments. In "
        "each case, it verifies that the text compiles to the policy in force.",
    .examples = "tally policy export >policy.yaml",
    CLI_EXITS(exits),
    .run = run_export,
};
