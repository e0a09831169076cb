#include "formats/receipt/sites.h"

#include <stdlib.h>
#include <string.h>

#include "formats/receipt/trust_file.h"

/* Sets of voters have bit i for the i-th voter, as do the witnesses of `policy`. */
struct quorums {
    uint32_t proofs;            /* the number of voters needed */
    const struct trust *policy; /* NULL: unknown */
};

static bool has_proofs(const void *context, uint32_t voters)
{
    const struct quorums *quorums = context;

    return (uint32_t)__builtin_popcount(voters) >= quorums->proofs && quorums->policy != NULL &&
           trust_satisfied(quorums->policy, voters);
}

/* Converts a set of the members of `from` to a set of the members of `to`. */
static uint32_t convert(const struct topology *from, uint32_t set, const struct topology *to)
{
    uint32_t converted = 0;

    for (uint32_t i = 0; i < from->count; i++)
        if ((set >> i & 1) != 0) converted |= topology_member(to, from->ids[i]);
    return converted;
}

/* Returns the part of `all` that concerns the voters of `config`, in their order. */
static struct topology select_voters(const struct ledger_config *config,
                                     const struct topology *all)
{
    struct topology part = {.count = 0};

    for (uint32_t i = 0; i < config->members_count; i++)
        if (config->members[i].voter) topology_add(&part, config->members[i].id, true);
    if (all == NULL) return part;
    part.leader = convert(all, all->leader, &part);
    part.down = part.voters & ~convert(all, ~all->down, &part);
    part.unfit = convert(all, all->unfit, &part);
    part.unsure = convert(all, all->unsure, &part);
    for (uint32_t i = 0; i < all->count; i++) {
        const uint32_t voter = topology_member(&part, all->ids[i]);

        if (voter == 0) continue;
        const int k = __builtin_ctz(voter);

        part.missing[k] = convert(all, all->missing[i], &part);
        part.unknown[k] = convert(all, all->unknown[i], &part);
        part.slow[k] = convert(all, all->slow[i], &part);
    }
    return part;
}

void sites_judge(const struct ledger_config *config, uint32_t stolen_keys,
                 const struct topology *topology, struct sites *ret_sites)
{
    static const struct tally_hash any_ledger;
    const uint32_t count = ledger_config_voters(config);
    const struct topology voters = select_voters(config, topology);
    const uint32_t up = topology_available(&voters);
    struct quorums quorums = {trust_file_needed(count, stolen_keys), NULL};
    const struct topology_need proofs = {has_proofs, &quorums};
    struct trust *policy = malloc(sizeof *policy);
    uint32_t at_site[LIMIT_MEMBERS] = {0}, unnamed = 0, bit = 1;

    if (policy != NULL && trust_file_make("ledger", &any_ledger, config, config->publication,
                                          policy, NULL) == TALLY_OK)
        quorums.policy = policy;
    *ret_sites = (struct sites){.count = 0};
    for (uint32_t i = 0; i < config->members_count; i++) {
        const struct ledger_member *member = &config->members[i];
        const char *site = strcmp(member->site, member->name) == 0 ? "" : member->site;
        uint32_t k = 0;

        if (!member->voter) continue;
        while (k < ret_sites->count && strcmp(ret_sites->losses[k].site, site) != 0) k++;
        if (k == ret_sites->count) strcpy(ret_sites->losses[ret_sites->count++].site, site);
        ret_sites->losses[k].voters++;
        *(site[0] == '\0' ? &unnamed : &at_site[k]) |= bit;
        bit <<= 1;
    }
    for (uint32_t k = 0; k < ret_sites->count; k++) {
        struct site_loss *loss = &ret_sites->losses[k];

        loss->events = topology_outcome(&voters, at_site[k], unnamed, NULL);
        loss->proofs = topology_outcome(&voters, at_site[k], unnamed, &proofs);
    }
    ret_sites->unavailable = count - (uint32_t)__builtin_popcount(up);
    ret_sites->has_proofs = has_proofs(&quorums, up);
    free(policy);
}
