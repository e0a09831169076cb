#include "formats/receipt/sites.h"

#include <stdlib.h>
#include <string.h>

#include "formats/receipt/trust_file.h"

/* Sets of voters have bit i for the i-th voter, as do the witnesses of `policy`. */
struct quorums {
    uint32_t events, proofs;    /* the numbers of voters needed */
    const struct trust *policy; /* NULL: unknown */
};

static bool has_events(const struct quorums *quorums, uint32_t voters)
{
    return (uint32_t)__builtin_popcount(voters) >= quorums->events;
}

static bool has_proofs(const struct quorums *quorums, uint32_t voters)
{
    return (uint32_t)__builtin_popcount(voters) >= quorums->proofs && quorums->policy != NULL &&
           trust_satisfied(quorums->policy, voters);
}

static enum site_outcome outcome(bool at_best, bool at_worst)
{
    return at_worst ? SITE_CONTINUE : at_best ? SITE_UNKNOWN : SITE_STOP;
}

void sites_judge(const struct ledger_config *config, uint32_t stolen_keys, uint32_t down,
                 struct sites *ret_sites)
{
    static const struct tally_hash any_ledger;
    const uint32_t count = ledger_config_voters(config);
    struct quorums quorums = {count / 2 + 1, trust_file_needed(count, stolen_keys), NULL};
    struct trust *policy = malloc(sizeof *policy);
    uint32_t at_site[LIMIT_MEMBERS] = {0}, up = 0, unnamed = 0, bit = 1;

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
        if ((down >> i & 1) == 0) up |= bit;
        bit <<= 1;
    }
    for (uint32_t k = 0; k < ret_sites->count; k++) {
        struct site_loss *loss = &ret_sites->losses[k];
        const uint32_t best = up & ~at_site[k], worst = best & ~unnamed;

        loss->events = outcome(has_events(&quorums, best), has_events(&quorums, worst));
        loss->proofs = outcome(has_proofs(&quorums, best), has_proofs(&quorums, worst));
    }
    ret_sites->unavailable = count - (uint32_t)__builtin_popcount(up);
    ret_sites->has_proofs = has_proofs(&quorums, up);
    free(policy);
}
