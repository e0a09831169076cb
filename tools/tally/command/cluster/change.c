#include "command/cluster/change.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/os/disk.h"
#include "cluster/nodes.h"
#include "command/options.h"
#include "formats/event/level.h"
#include "log/cluster.h"
#include "output/out.h"
#include "submit/submit_receipt.h"
#include "wire/wire.h"

enum tally_err change_check_url(struct cli *cli, const char *url)
{
    static const char letters[] =
        "abcdefghijklmnopqrstuvwxyzABCDEFGHIJKLMNOPQRSTUVWXYZ0123456789.-_";
    struct tally_diag diag = {""};
    char *end = NULL;

    if (wire_url_check(url, &diag) != TALLY_OK) return cli_fail(cli, TALLY_E_INVALID, &diag);
    const char *host = wire_url_address(url), *colon = strrchr(url, ':');
    const size_t size = (size_t)(colon - host);
    const unsigned long port = strtoul(colon + 1, &end, 10);
    const bool six = host[0] == '[' && colon[-1] == ']' &&
                     strspn(host + 1, "0123456789abcdefABCDEF:.") + 2 == size;

    if ((!six && strspn(host, letters) != size) || *end != '\0' || port == 0 ||
        port > UINT16_MAX)
        return cli_invalid(
            cli,
            "the URL '%s' has an invalid host or port; a host is a name or an address "
            "without a port, such as 10.0.0.1 or [2001:db8::1]",
            url);
    if (strspn(host, "[]0.:") > size)
        return cli_invalid(
            cli,
            "the URL '%s' has a wildcard address; give the address at which other "
            "nodes and clients reach the member",
            url);
    return TALLY_OK;
}

/* Sets the publication policy of `next`: the one in --policy, else a custom policy in force,
 * else the default for the new voters. */
static enum tally_err choose_policy(struct change *change, const struct ledger_member *member)
{
    struct cli *cli = change->cli;
    const char *path = cli_text(cli, "policy");
    struct ledger_config *next = &change->next;
    struct tally_diag diag = {""};
    struct bytes file;

    if (path != NULL) {
        const enum tally_err err = disk_read_trust(path, LEDGER_PUBLICATION_SIZE - 1,
                                                   change->submit.arena, &file, &diag);

        if (err != TALLY_OK) return cli_fail(cli, err, &diag);
        memset(next->publication, 0, sizeof next->publication);
        if (file.size > 0) memcpy(next->publication, file.data, file.size);
    } else if (!publication_is_custom(&change->now.config, change->stolen_keys)) {
        publication_default(next, change->stolen_keys, next->publication);
    } else if (!publication_is_valid(next)) {
        return cli_invalid(cli,
                           "the custom publication policy names %s; pass --policy=FILE with a "
                           "policy for the remaining voters; the policy in force is:\n%s",
                           member->name, next->publication);
    } else if (ledger_config_voters(next) > ledger_config_voters(&change->now.config)) {
        cli_note(cli,
                 "the custom publication policy stays in force, so the cosignatures of %s do "
                 "not count towards it",
                 member->name);
    }
    return TALLY_OK;
}

static json_t *member_json(const struct ledger_member *member)
{
    json_t *json = json_pack("{s:i, s:s, s:s, s:o, s:o, s:o, s:o, s:s}", "id", (int)member->id,
                             "name", member->name, "site", member->site, "log_key",
                             out_json_hex(member->log_key, SIGN_PUBLIC_BYTES), "cosign_key",
                             out_json_hex(member->cosign_key, SIGN_PUBLIC_BYTES), "peer_key",
                             out_json_hex(member->peer_key, SIGN_PUBLIC_BYTES), "incarnation",
                             out_json_number(member->incarnation), "role",
                             member->voter ? "MEMBER_ROLE_VOTER" : "MEMBER_ROLE_LEARNER");

    if (sign_key_given(member->tls_key))
        out_put(json, "tls_key", out_json_hex(member->tls_key, SIGN_PUBLIC_BYTES));
    if (member->peer_url[0] != '\0') out_put(json, "peer_url", json_string(member->peer_url));
    if (member->client_url[0] != '\0')
        out_put(json, "client_url", json_string(member->client_url));
    return json;
}

void change_margin(const struct change *change, struct publication_margin *ret_margin)
{
    const struct tally_status_result *status = change->now.status;
    uint32_t down = UINT32_MAX;

    for (uint32_t i = 0; i < change->next.members_count; i++) {
        const uint32_t id = change->next.members[i].id;

        if (id != change->moved && (id == status->node_id || nodes_hears(status, id)))
            down &= ~(1U << i);
    }
    publication_margin(&change->next, change->stolen_keys, down, ret_margin);
}

/* Appends the event. A dry run also shows the margin that would result. */
static enum tally_err append(struct change *change, json_t *draft)
{
    struct submit *submit = &change->submit;
    struct publication_margin margin;

    change_margin(change, &margin);
    submit->extra = json_pack("{s:o, s:o}", "receipts", publication_json(&margin), "sites",
                              publication_sites_json(&margin));
    const enum tally_err err = signers_append(submit, EVENT_LEDGER_MEMBER_CHANGED, draft);

    if (submit->options.dry_run && !submit->output->json)
        publication_print(submit->output, &margin);
    json_decref(submit->extra);
    submit->extra = NULL;
    return err;
}

enum tally_err change_carry_out(struct change *change, const char *action,
                                const struct ledger_member *member)
{
    struct submit *submit = &change->submit;
    const struct members *now = &change->now;
    char subject[LIMIT_SUBJECT_SIZE + 1];
    const bool new_log_key =
        cli_has(change->cli, "new-log-key") && cli_flag(change->cli, "new-log-key");
    enum tally_err err = choose_policy(change, member);

    if (err != TALLY_OK) return err;
    if (new_log_key && now->status->feature_level < LEVEL_STATUS_PROOFS)
        return cli_invalid(
            change->cli,
            "--new-log-key requires feature level 3; at lower levels each member has its own "
            "log key, which is retired with the member, so omit the option");
    (void)snprintf(subject, sizeof subject, "ledger/%s", now->status->ledger);
    json_t *draft = json_pack(
        "{s:s, s:{s:s, s:o, s:s, s:o}}", "subject", subject, "ledger_member_changed", "action",
        action, "member", member_json(member), "publication_policy", change->next.publication,
        "config_version", out_json_number(now->config.version + 1));
    if (draft == NULL) return cli_fail(change->cli, TALLY_E_NO_MEMORY, NULL);
    if (new_log_key)
        out_put(json_object_get(draft, "ledger_member_changed"), "new_log_key", json_true());
    err = append(change, draft);
    json_decref(draft);
    if (err != TALLY_OK) return err;
    /* A removed leader is an exception, because the command should wait for its successor. */
    const bool disconnects =
        member->id == now->status->node_id &&
        (strcmp(action, "MEMBER_ACTION_MOVE") == 0 ||
         (strcmp(action, "MEMBER_ACTION_REMOVE") == 0 && member->id != now->status->leader_id));
    if (disconnects && members_changed_elsewhere(submit, now)) return TALLY_OK;
    return members_wait_config(submit, now->config.version + 1);
}

enum tally_err change_refresh(struct change *change)
{
    members_free(&change->now);
    const enum tally_err err = members_ask_stable(&change->submit, &change->now);

    change->next = change->now.config;
    return err;
}

enum tally_err change_run(struct cli *cli, const char *member,
                          enum tally_err (*command)(struct change *change))
{
    char receipt[DISK_PATH_MAX], subject[LIMIT_SUBJECT_SIZE + 1];
    struct tally_diag diag = {""};
    struct change change = {.cli = cli};

    (void)snprintf(subject, sizeof subject, "member/%s", member);
    options_name_receipt(cli, subject, EVENT_LEDGER_MEMBER_CHANGED, 0, receipt);
    enum tally_err err = options_open_submit(cli, &change.submit);
    change.submit.quiet = true;
    if (err == TALLY_OK) err = submit_ledger(&change.submit);
    if (err == TALLY_OK) {
        err = publication_stolen_keys(change.submit.client, &change.stolen_keys, &diag);
        if (err != TALLY_OK) (void)cluster_fail(cli->output, err, &diag);
    }
    if (err == TALLY_OK) err = change_refresh(&change);
    if (err == TALLY_OK) err = submit_status(&change.submit, command(&change));
    members_free(&change.now);
    submit_close(&change.submit);
    return err;
}
