#include "governance/state/late_marks.h"

#include "governance/state/value.h"

static struct entry_key *mark_key(const struct tally_hash *topic,
                                  const struct tally_hash *place, struct entry_key *ret_key)
{
    const struct bytes parts[] = {text_bytes("late"), hash_bytes(topic),
                                  hash_bytes(place == NULL ? topic : place)};

    return entry_key_parts('J', parts, place == NULL ? 2 : 3, ret_key);
}

static void code_mark(struct codec *codec, void *value)
{
    struct late_mark *mark = value;

    VALUE_NUMBER(codec, mark->time_ms, 8);
    VALUE_NUMBER(codec, mark->index, 8);
}

enum tally_err late_mark_get(const struct entries *entries, const struct tally_hash *topic,
                             const struct tally_hash *place, struct late_mark *ret_mark)
{
    struct entry_key key;

    *ret_mark = (struct late_mark){.index = 0};
    return value_get(entries, mark_key(topic, place, &key), "time of a restriction", code_mark,
                     ret_mark);
}

enum tally_err late_mark_raise(const struct entries *entries, const struct tally_hash *topic,
                               const struct tally_hash *place, struct late_mark mark)
{
    struct late_mark stored;
    const enum tally_err err = late_mark_get(entries, topic, place, &stored);

    if (err != TALLY_OK || stored.time_ms > mark.time_ms) return err;
    return value_put(entries, mark_key(topic, place, NEW_KEY), code_mark, &mark);
}
