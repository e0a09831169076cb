#include "log/audit/new_trust.h"

#include <string.h>

#include "base/assert.h"
#include "base/os/clock.h"
#include "formats/note/trust_edit.h"
#include "formats/receipt/trust_file.h"

static struct tally_diag *next_loss(struct new_trust *made)
{
    ASSERT(made->losses_count < NEW_TRUST_LOSSES_MAX);
    return &made->losses[made->losses_count++];
}

/* Returns the number of the genesis, or a higher one that somebody chose for the old file. */
static uint32_t choose_stolen_keys(const struct new_trust_spec *spec, const struct trust *old,
                                   struct new_trust *made)
{
    const uint32_t least = spec->past->stolen_keys, before = trust_tolerates(old),
                   most = ledger_config_voters(spec->config) - 1;

    if (spec->has_stolen_keys) return spec->stolen_keys;
    if (before <= least || least > most ||
        (trust_stolen_keys(old) <= least && !trust_has_custom_members(old)))
        return least;
    if (before <= most) return before;
    tally_diag_set(next_loss(made),
                   "the new trust file tolerates %u compromised node keys instead of %u, "
                   "because there are too few voters; add voters, and run 'tally trust update "
                   "--stolen-keys=%u'",
                   most, before, before);
    return most;
}

static uint64_t choose_expiry(const struct new_trust_spec *spec, const struct trust *old,
                              struct new_trust *made)
{
    if (spec->expires_s != 0) return spec->expires_s;
    if (old->expires_s == 0 || old->expires_s > clock_wall_ms() / 1000) return old->expires_s;
    tally_diag_set(next_loss(made), "the old trust file has expired, and the new one has no "
                                    "expiry; set one with 'tally trust update --expires=TIME'");
    return 0;
}

static enum tally_err describe(const struct new_trust_spec *spec, const struct trust *old,
                               struct new_trust *made, struct tally_diag *diag)
{
    struct trust *now = made->trust;
    char policy[LEDGER_PUBLICATION_SIZE];
    enum tally_err err =
        trust_file_policy(spec->config, choose_stolen_keys(spec, old, made), policy, diag);

    if (err == TALLY_OK)
        err = trust_file_make(spec->name, &old->ledger_id, spec->config, policy, now, diag);
    if (err != TALLY_OK) return err;
    now->needs_proofs = former_members_need_proofs(spec->past, old);
    now->roots_threshold = spec->roots_threshold;
    now->roots_count = spec->roots_count;
    memcpy(now->roots, spec->roots, spec->roots_count * sizeof now->roots[0]);
    now->has_checkpoint = old->has_checkpoint;
    now->checkpoint_size = spec->size;
    now->checkpoint_root = spec->root;
    now->expires_s = choose_expiry(spec, old, made);
    return TALLY_OK;
}

static uint64_t last_recovery_ms(const struct past_configs *past)
{
    for (uint32_t i = past->count; i-- > 0;)
        if (past->list[i].recovered) return past->list[i].replaced.time_ms;
    return 0;
}

static void note_other_losses(const struct new_trust_spec *spec, const struct trust *old,
                              struct new_trust *made)
{
    if (trust_has_custom_members(old))
        tally_diag_set(next_loss(made),
                       "the new trust file lacks the old file's custom groups of members, and "
                       "counts all voters alike; edit its `group` lines to restore them");
    if (trust_chain_recovered_ms(spec->source->chain) > last_recovery_ms(spec->past))
        tally_diag_set(next_loss(made),
                       "the old trust file knows of a recovery that this log lacks, so the new "
                       "file trusts former members; make it from the recovered log instead");
}

enum tally_err new_trust_make(const struct new_trust_spec *spec, struct new_trust *ret_made,
                              struct tally_diag *diag)
{
    struct arena *arena = spec->source->arena;
    const struct bytes text = spec->source->trust_text;
    uint8_t *space = arena_alloc(arena, (size_t)2 * LIMIT_TRUST_FILE_SIZE);
    struct trust *old = arena_alloc(arena, sizeof *old);
    struct bytes history = {0};

    *ret_made = (struct new_trust){.trust = arena_zalloc(arena, 1, sizeof *ret_made->trust)};
    if (space == NULL || old == NULL || ret_made->trust == NULL) return TALLY_E_NO_MEMORY;
    struct bytes_writer current = bytes_writer(space, LIMIT_TRUST_FILE_SIZE);
    struct bytes_writer file =
        bytes_writer(space + LIMIT_TRUST_FILE_SIZE, LIMIT_TRUST_FILE_SIZE);
    /* The source's own copy may have followed the members, and then has other lines. */
    enum tally_err err = trust_parse(text.data, text.size, old, diag);

    if (err == TALLY_OK) err = describe(spec, old, ret_made, diag);
    if (err != TALLY_OK) return err;
    note_other_losses(spec, old, ret_made);
    trust_carry(text, old, ret_made->trust, &current);
    if (!current.bad)
        err = former_members_of_new(spec->past, bytes_of(space, current.at), arena, &history,
                                    diag);
    if (err != TALLY_OK) return err;
    bytes_put(&file, history.data, history.size);
    bytes_put(&file, space, current.at);
    ret_made->text = bytes_of(file.data, file.at);
    if (!current.bad && !file.bad)
        return trust_parse(file.data, file.at, ret_made->trust, diag);
    tally_diag_set(diag,
                   "the new trust file would be too large; shorten the old one's comments");
    return TALLY_E_TOO_LARGE;
}
