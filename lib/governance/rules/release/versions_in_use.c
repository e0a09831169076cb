#include "governance/rules/release/versions_in_use.h"

#include "governance/eligibility/verdict.h"
#include "governance/state/content.h"
#include "governance/state/in_use.h"

/* Mark the versions that an artifact stands for in an environment. */
static enum tally_err mark_versions(const struct entries *entries,
                                    const struct tally_hash *root, struct bytes environment,
                                    bool serves)
{
    struct content content;
    struct names versions;
    enum tally_err err = verdict_versions(entries, root, environment, &versions);

    if (err == TALLY_OK) err = content_get(entries, root, &content);
    if (err == TALLY_OK && content.first[0] != '\0' &&
        event_subject_kind(content.first, NULL) == SUBJECT_VERSION)
        err = names_add(entries->arena, &versions, content.first);
    for (uint32_t i = 0; err == TALLY_OK && i < versions.count; i++)
        err = in_use_mark(entries, versions.items[i], environment, "", serves);
    return err;
}

/* Apply an item that an endpoint gains (`serves`) or loses. `other` is the state of the
 * endpoint without the item, in which another replica may have the same artifact. */
static enum tally_err apply_item(const struct entries *entries, const char *endpoint,
                                 struct bytes environment, const struct served *item,
                                 const struct endpoint *other, bool serves)
{
    const struct tally_hash *root = &item->manifest_root;
    bool changed;

    if (item->how == SERVED_ROLLOUT)
        return in_use_mark(entries, item->version, environment, endpoint, serves);
    if (item->how != SERVED_OBSERVED || endpoint_find(other, SERVED_OBSERVED, root) != NULL)
        return TALLY_OK;
    const char *name = (const char *)arena_copy(entries->arena, environment).data;

    if (name == NULL) return TALLY_E_NO_MEMORY;
    const enum tally_err err = in_use_observe(entries, root, name, endpoint, serves, &changed);

    return err == TALLY_OK && changed ? mark_versions(entries, root, environment, serves) : err;
}

enum tally_err versions_in_use_update(const struct entries *entries, const char *endpoint,
                                      struct bytes environment, const struct endpoint *before,
                                      const struct endpoint *after)
{
    enum tally_err err = TALLY_OK;
    uint32_t next = 0;

    /* A record adds at most one item, so its index identifies the item. */
    for (uint32_t i = 0; i < before->count && err == TALLY_OK; i++) {
        if (next < after->count && after->items[next].index == before->items[i].index)
            next++;
        else
            err = apply_item(entries, endpoint, environment, &before->items[i], after, false);
    }
    for (; next < after->count && err == TALLY_OK; next++)
        err = apply_item(entries, endpoint, environment, &after->items[next], before, true);
    return err;
}

enum tally_err versions_in_use_build(const struct entries *entries, const char *endpoint)
{
    static const struct endpoint empty;
    struct endpoint stored;
    struct about about;
    enum tally_err err = about_get(entries, endpoint, strlen(endpoint), &about);

    if (err == TALLY_OK) err = endpoint_get(entries, endpoint, &stored);
    if (err != TALLY_OK) return err;
    return versions_in_use_update(entries, endpoint, about.environment, &empty, &stored);
}

enum tally_err versions_in_use_change(const struct entries *entries, const struct event *event,
                                      const struct facts *facts)
{
    const bool registers = event->type == EVENT_VERSION_REGISTERED;
    const struct tally_hash *root =
        registers ? &facts->registration.root : &event->transition.manifest_root;
    struct names environments;

    if (facts->governance.level < LEVEL_EVIDENCE ||
        (!registers && event->type != EVENT_STAGE_TRANSITIONED))
        return TALLY_OK;
    enum tally_err err = in_use_observed(entries, root, &environments);

    for (uint32_t i = 0; i < environments.count && err == TALLY_OK; i++)
        err = mark_versions(entries, root, text_bytes(environments.items[i]), true);
    return err;
}
