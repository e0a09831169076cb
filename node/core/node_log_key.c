/* A ledger has one log key that all members hold, because outside verifiers expect one key per
 * log. Unless the genesis supplies it, the leader generates it, distributes it to a quorum, and
 * proposes a Config that names it. Members also sign with their own keys, both before and after
 * that. node/run transfers the key between members. */
#include <string.h>

#include "base/assert.h"
#include "core/node_internal.h"
#include "formats/event/ledger_config.h"
#include "formats/event/level.h"

/* Return true if the current Config needs a log key and has none. */
static bool is_due(const struct node *node)
{
    return node->level >= LEVEL_STATUS_PROOFS &&
           !sign_key_given(publish_now(node->publish)->log_key);
}

void node_log_key(const struct node *node, struct node_log_key *ret_log_key)
{
    const struct publish_config *config = publish_now(node->publish);

    *ret_log_key = (struct node_log_key){
        .due = is_due(node), .leads = raft_role(node->raft) == RAFT_LEADER, .config = config};
}

void node_log_key_held(struct node *node, const struct sign_key *key, bool shared)
{
    node_published(node, publish_log_key(node->publish, key));
    node->log_key_for = shared ? publish_now(node->publish)->version : 0;
    memcpy(node->log_key, key->public_key, sizeof node->log_key);
}

/* If `log_key` is given, return the current Config with that key added. Otherwise set
 * *ret_names to whether `next` is the current Config with a log key added. */
static struct buffer *config_naming(const struct node *node, const uint8_t *log_key,
                                    struct bytes next, bool *ret_names)
{
    const struct publish_config *config = publish_now(node->publish);
    const struct bytes bytes = bytes_of(config->bytes, config->bytes_size);
    struct buffer *made = NULL;
    struct ledger_config *now;
    struct arena *arena = NULL;

    *ret_names = false;
    if (arena_open(0, &arena) != TALLY_OK) return NULL;
    now = arena_alloc(arena, sizeof *now);
    if (now != NULL && ledger_config_decode(bytes, arena, now, NULL) == TALLY_OK) {
        if (log_key != NULL)
            made = buffer_copy(ledger_config_name_log_key(now, bytes, log_key, arena));
        else
            *ret_names = ledger_config_names_log_key(now, bytes, next, arena);
    }
    arena_close(arena);
    return made;
}

bool node_log_key_names(const struct node *node, struct bytes config)
{
    bool names = false;

    if (is_due(node)) (void)config_naming(node, NULL, config, &names);
    return names;
}

bool node_log_key_due(const struct node *node)
{
    return node->log_key_for == publish_now(node->publish)->version && node->pending == NULL &&
           is_due(node) && raft_may_change(node->raft) &&
           raft_members_index(node->raft) <= node->applied && publish_settled(node->publish);
}

struct buffer *node_log_key_config(const struct node *node)
{
    bool names;
    struct buffer *config = config_naming(node, node->log_key, (struct bytes){0}, &names);

    ASSERT(config != NULL);
    return config;
}
