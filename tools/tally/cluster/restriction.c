#include "cluster/restriction.h"

#include <string.h>

#include "base/text/text.h"
#include "formats/event/level.h"

enum { NAMES_SIZE = 256 };

static void add(struct text *names, const char *name)
{
    text_put(names, "%s%s", names->at == 0 ? "" : ", ", name);
}

static bool is_behind(const struct tally_status_result *status)
{
    return (status->reading_flags & TALLY_READING_BEHIND) != 0;
}

static bool has_confirmed(const struct nodes *nodes, const struct tally_status_result *best,
                          uint32_t id)
{
    for (size_t i = 0; i < nodes->count + nodes->others; i++) {
        const struct tally_status_result *status = nodes->list[i].status;

        if (status != NULL && status->node_id == id && !is_behind(status) &&
            memcmp(status->ledger_id, best->ledger_id, sizeof best->ledger_id) == 0)
            return true;
    }
    return false;
}

/* A node that refused access evidently has other rules. */
static enum reading compare(const struct nodes *nodes, struct text *open, uint32_t *ret_flags)
{
    uint32_t rules = 0;
    bool refused = false, differs = false;

    *ret_flags = 0;
    for (size_t i = 0; i < nodes->count + nodes->others; i++) {
        const struct tally_status_result *status = nodes->list[i].status;

        refused |= nodes->list[i].err == TALLY_E_ACCESS;
        if (status == NULL || is_behind(status)) continue;
        *ret_flags |= status->reading_flags;
        if (status->readers == 0) add(open, status->node_name);
        if (rules == 0) rules = status->readers;
        differs |= status->readers != 0 && status->readers != rules;
    }
    if (open->at > 0) return rules != 0 || refused ? READING_PARTLY_OPEN : READING_OPEN;
    if (differs || refused) return READING_DIFFERS;
    return rules == 0 ? READING_UNCONFIRMED : READING_RESTRICTED;
}

static const char *advice(const struct restriction *restriction,
                          const struct tally_status_result *best)
{
    if ((restriction->flags & TALLY_READING_LOCAL_REVOCATIONS) != 0)
        return "a node's readers.crl revokes a certificate that the ledger does not, so a new "
               "member would admit that reader; record the list with 'tally reader restrict'";
    if ((restriction->flags & TALLY_READING_RECORDED) != 0 ||
        restriction->reading == READING_OPEN ||
        (restriction->reading == READING_UNCONFIRMED && best->readers == 0))
        return "";
    if (best->feature_level >= LEVEL_READERS)
        return "only the nodes' configuration limits who may read, so anyone could read from a "
               "new member that lacks 'readers'; record the limit with 'tally reader restrict'";
    return "only the nodes' configuration limits who may read, so anyone could read from a new "
           "member that lacks 'readers'; give it that section and the current files, or run "
           "'tally cluster upgrade' up to feature level 5 and then 'tally reader restrict'";
}

void restriction_of(const struct nodes *nodes, struct restriction *ret_restriction)
{
    static const char *const names[] = {"open", "restricted", "unconfirmed", "partly_open",
                                        "differs"};
    const struct tally_status_result *best = nodes_furthest(nodes);
    struct restriction *to = ret_restriction;
    char open_names[NAMES_SIZE] = "", silent_names[NAMES_SIZE] = "";
    struct text open = text_begin(open_names, sizeof open_names);
    struct text silent = text_begin(silent_names, sizeof silent_names);
    struct text text = text_begin(to->text, sizeof to->text);

    for (size_t i = 0; i < best->members_count; i++)
        if (!has_confirmed(nodes, best, best->members[i].id))
            add(&silent, best->members[i].name);
    to->reading = compare(nodes, &open, &to->flags);
    if (to->reading == READING_RESTRICTED && silent.at > 0) to->reading = READING_UNCONFIRMED;
    to->name = names[to->reading];
    to->todo = advice(to, best);
    switch (to->reading) {
    case READING_OPEN:
        text_put(&text, "open: anyone who reaches a node can read the whole ledger");
        return;
    case READING_RESTRICTED:
        text_put(&text, "restricted to clients that have a reader certificate");
        return;
    case READING_UNCONFIRMED:
        text_put(&text, "unconfirmed: no node is known to be open");
        break;
    case READING_PARTLY_OPEN:
        text_put(&text, "warning: anyone can read from %s, unlike from the other nodes",
                 open_names);
        break;
    case READING_DIFFERS:
        text_put(&text, "warning: the nodes have different rules for readers; give them the "
                        "same 'readers' and the same files");
        break;
    }
    if (silent.at > 0)
        text_put(&text, "; not responding, or still catching up: %s", silent_names);
}
