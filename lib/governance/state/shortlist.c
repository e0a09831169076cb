#include "governance/state/shortlist.h"

#include "base/text/text.h"
#include "governance/state/stage.h"

#define PREFIX "artifact/"

static struct entry_key *key_of(const struct tally_hash *root, struct bytes environment,
                                struct entry_key *ret_key)
{
    char name[sizeof PREFIX + 2 * sizeof root->bytes];

    bytes_hex(root->bytes, sizeof root->bytes, stpcpy(name, PREFIX));
    return entry_key_parts('E', (const struct bytes[]){text_bytes(name), environment}, 2,
                           ret_key);
}

static void code_shortlist(struct codec *codec, void *value)
{
    struct shortlist *shortlist = value;

    value_names(codec, &shortlist->versions);
    VALUE_NUMBER(codec, shortlist->omitted_until_ms, 8);
}

/* Most artifacts have one version, and their proofs need not show that the entry is absent. */
enum tally_err shortlist_get(const struct entries *entries, const struct tally_hash *root,
                             struct bytes environment, struct shortlist *ret_shortlist)
{
    struct bytes newest = {0}, second = {0};
    enum tally_err err = approved_get(entries, root, environment, &newest);

    *ret_shortlist = (struct shortlist){.is_stored = false};
    if (err != TALLY_OK || newest.data == NULL) return err;
    if (newest.size > VERSION_SIZE_MAX || environment.size > LIMIT_NAME_SIZE)
        return entry_damaged(entries, "name of a version");
    err = approved_before(entries, newest, environment, &second);
    if (err != TALLY_OK || second.data == NULL) return err;
    return value_find(entries, key_of(root, environment, NEW_KEY), "shortlist of versions",
                      code_shortlist, ret_shortlist, &ret_shortlist->is_stored);
}

enum tally_err shortlist_put(const struct entries *entries, const struct tally_hash *root,
                             struct bytes environment, const struct shortlist *shortlist)
{
    return value_put(entries, key_of(root, environment, NEW_KEY), code_shortlist, shortlist);
}
