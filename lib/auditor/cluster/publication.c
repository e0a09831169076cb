#include "auditor/cluster/publication.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "auditor/log/cluster.h"
#include "base/assert.h"
#include "base/fail.h"
#include "client/read/history.h"
#include "formats/receipt/trust_chain.h"
#include "formats/receipt/trust_file.h"
#include "output/out.h"
#include "program/allocated.h"

void publication_default(const struct ledger_config *config, uint32_t stolen_keys,
                         char ret_policy[LEDGER_PUBLICATION_SIZE])
{
    const uint32_t voters = ledger_config_voters(config);
    const bool needs_all = trust_file_needed(voters, stolen_keys) == voters;

    if (trust_file_policy(config, needs_all ? 0 : stolen_keys, ret_policy, NULL) != TALLY_OK)
        ret_policy[0] = '\0'; /* there are no voters */
}

bool publication_is_custom(const struct ledger_config *config, uint32_t stolen_keys)
{
    char policy[LEDGER_PUBLICATION_SIZE], majority[LEDGER_PUBLICATION_SIZE];

    publication_default(config, stolen_keys, policy);
    publication_default(config, 0, majority);
    return strcmp(config->publication, policy) != 0 &&
           strcmp(config->publication, majority) != 0;
}

/* Returns false if the policy is invalid. */
static bool parse(const struct ledger_config *config, struct trust *ret_trust)
{
    static const struct tally_hash any_ledger;

    return trust_file_make("ledger", &any_ledger, config, config->publication, ret_trust,
                           NULL) == TALLY_OK;
}

bool publication_is_valid(const struct ledger_config *config)
{
    struct trust *trust = alloc_or_stop(sizeof *trust);
    const bool valid = parse(config, trust);

    free(trust);
    return valid;
}

/* Returns the largest number of voters, up to `most`, that the policy can do without. */
static uint32_t policy_failures(const struct ledger_config *config, uint32_t most)
{
    struct trust *trust = alloc_or_stop(sizeof *trust);
    const uint32_t voters = parse(config, trust) ? trust->witnesses_count : 0;

    ASSERT(voters <= LIMIT_VOTERS);
    const uint32_t all = (UINT32_C(1) << voters) - 1;
    for (uint32_t failed = 1; failed <= all; failed++) {
        const uint32_t count = (uint32_t)__builtin_popcount(failed);

        if (count <= most && !trust_satisfied(trust, all & ~failed)) most = count - 1;
    }
    free(trust);
    return most;
}

void publication_margin(const struct ledger_config *config, uint32_t stolen_keys,
                        const struct topology *topology, struct publication_margin *ret_margin)
{
    const uint32_t voters = ledger_config_voters(config);
    const uint32_t needed = trust_file_needed(voters, stolen_keys);
    char *warning = ret_margin->warning;

    *ret_margin =
        (struct publication_margin){.voters = voters,
                                    .stolen_keys = stolen_keys,
                                    .needed = needed,
                                    .failures = policy_failures(config, voters - needed)};
    sites_judge(config, stolen_keys, topology, &ret_margin->sites);
    /* With fewer than three voters, one failure stops the ledger whatever the settings. */
    if (ret_margin->failures > 0 || (voters < 3 && stolen_keys < voters)) return;
    if (stolen_keys >= voters)
        (void)snprintf(warning, sizeof ret_margin->warning,
                       "one failed voter stops receipts, and there are too few voters to "
                       "tolerate %u compromised %s; use at least %u voters",
                       stolen_keys, stolen_keys == 1 ? "key" : "keys", stolen_keys + 3);
    else if (needed == voters)
        (void)snprintf(warning, sizeof ret_margin->warning,
                       "one failed voter stops receipts, because tolerating %u compromised %s "
                       "requires cosignatures from all %u voters; use at least %u voters",
                       stolen_keys, stolen_keys == 1 ? "key" : "keys", voters, stolen_keys + 3);
    else
        (void)snprintf(warning, sizeof ret_margin->warning,
                       "one failed voter can stop receipts, because the custom publication "
                       "policy depends on it; pass another --policy with the next membership "
                       "change");
}

bool publication_is_witnessed(struct bytes trust_file)
{
    struct trust_chain *chain = NULL;
    const bool witnessed = trust_file.size > 0 &&
                           trust_chain_open(trust_file, &chain, NULL) == TALLY_OK &&
                           trust_needs_outsiders(trust_chain_now(chain));

    trust_chain_close(chain);
    return witnessed;
}

void publication_require_witnesses(struct publication_margin *margin)
{
    margin->witnessed = true;
    for (uint32_t i = 0; i < margin->sites.count; i++)
        if (margin->sites.losses[i].proofs == SITE_CONTINUE)
            margin->sites.losses[i].proofs = SITE_UNKNOWN;
}

static const char *const outcomes[] = {
    [SITE_STOP] = "stop", [SITE_UNKNOWN] = "unknown", [SITE_CONTINUE] = "continue"};

static void print_sites(struct output *output, const struct sites *sites)
{
    for (uint32_t i = 0; i < sites->count; i++) {
        const struct site_loss *loss = &sites->losses[i];
        const bool named = loss->site[0] != '\0';

        out_line(output, i == 0 ? "sites" : "", "if %s is lost (%u %s%s): events %s, proofs %s",
                 named ? loss->site : "an unnamed site", loss->voters,
                 loss->voters == 1 ? "voter" : "voters", named ? "" : " without a named site",
                 loss->events == SITE_UNKNOWN ? "may stop" : outcomes[loss->events],
                 loss->proofs == SITE_UNKNOWN ? "may stop" : outcomes[loss->proofs]);
    }
    if (sites->unavailable > 0)
        out_line(output, "", "this takes into account that %u %s unavailable",
                 sites->unavailable, sites->unavailable == 1 ? "voter is" : "voters are");
}

void publication_print(struct output *output, const struct publication_margin *margin)
{
    if (margin->warning[0] != '\0')
        out_line(output, "warning", "%s", margin->warning);
    else if (margin->stolen_keys > 0)
        out_line(output, "receipts", "need cosignatures from %u of %u voters, and %u may fail",
                 margin->needed, margin->voters, margin->failures);
    if (margin->voters > 0) print_sites(output, &margin->sites);
    if (margin->voters == 0 || !margin->witnessed) return;
    out_line(output, "",
             "proofs also need outside witnesses and a tile server, whose sites and health are "
             "not checked");
    out_line(
        output, "",
        "to keep gates running, give them a tile server at a second site with --tile-servers");
}

void publication_print_risks(struct output *output, const struct publication_margin *margin)
{
    bool may_stop = false;

    for (uint32_t i = 0; i < margin->sites.count && margin->voters > 1; i++)
        may_stop |= margin->sites.losses[i].events != SITE_CONTINUE ||
                    margin->sites.losses[i].proofs != SITE_CONTINUE;
    if (output->verbose || may_stop || margin->stolen_keys > 0)
        publication_print(output, margin);
    else if (margin->warning[0] != '\0')
        out_line(output, "warning", "%s", margin->warning);
}

struct json_t *publication_sites_json(const struct publication_margin *margin)
{
    json_t *losses = json_array();

    for (uint32_t i = 0; i < margin->sites.count; i++) {
        const struct site_loss *loss = &margin->sites.losses[i];

        out_push_pack(losses, "{s:s?, s:i, s:s, s:s}", "site",
                      loss->site[0] == '\0' ? NULL : loss->site, "voters", (int)loss->voters,
                      "events", outcomes[loss->events], "proofs", outcomes[loss->proofs]);
    }
    return json_pack("{s:o, s:i}", "losses", losses, "unavailable_voters",
                     (int)margin->sites.unavailable);
}

struct json_t *publication_json(const struct publication_margin *margin)
{
    return json_pack("{s:i, s:i, s:i, s:i, s:s}", "voters", (int)margin->voters,
                     "compromised_keys_tolerated", (int)margin->stolen_keys,
                     "cosignatures_needed", (int)margin->needed, "failures_tolerated",
                     (int)margin->failures, "warning", margin->warning);
}

enum tally_err publication_stolen_keys(struct tally_client *client, uint32_t *ret_stolen_keys,
                                       struct tally_diag *diag)
{
    const struct tally_log_query query = {.to = 1};
    struct history first = {0};
    struct arena *arena = arena_or_stop();
    enum tally_err err = history_query(cluster_of(client), &query, arena, &first, diag);

    if (err == TALLY_OK &&
        (first.count != 1 || first.events->event.type != EVENT_LEDGER_GENESIS))
        err = fail(diag, TALLY_E_MALFORMED,
                   "the node's first record is not a genesis; try another node");
    if (err == TALLY_OK) *ret_stolen_keys = first.events->event.genesis.stolen_keys;
    arena_close(arena);
    return err;
}
