#include "governance/rules/artifacts/older_findings.h"

#include "governance/authority/grounds.h"
#include "governance/eligibility/adverse.h"

/* Has it ended for every version? A failure never counts as such here, because reviews show
 * the ended failures too. */
static enum tally_err has_ended(const struct inquiry *inquiry, const struct finding *finding,
                                bool *ret_ended)
{
    *ret_ended = false;
    if (finding->kind == FINDING_FAILURE || !adverse_ends_by(finding, ENDS_BY_OVERRIDE))
        return TALLY_OK;
    return inquiry_ended(inquiry, finding, ENDING_ENTIRELY, "", ret_ended);
}

static enum tally_err move_ended(const struct inquiry *inquiry, const struct finding *finding,
                                 struct content *content)
{
    struct older_findings *older = content->older;
    enum tally_err err = indexes_add(inquiry->entries->arena, &older->members, finding->index);

    indexes_remove(&content->references, finding->index);
    for (uint32_t i = 0; i < finding->endings_count && err == TALLY_OK; i++)
        err = grounds_add(inquiry->entries, &inquiry->compromises, finding->endings[i].index,
                          &older->grounds);
    return err;
}

/* Choose the older findings again. *ret_stops counts the open stops of data sets. */
static enum tally_err choose(const struct inquiry *inquiry, struct content *content,
                             uint32_t *ret_stops)
{
    struct older_findings *older = content->older;
    uint32_t recent = 0;
    enum tally_err err = TALLY_OK;

    *ret_stops = 0;
    older->members = (struct indexes){.count = 0};
    older->grounds = (struct grounds){.count = 0};
    older->newest_index = 0;
    for (uint32_t i = content->findings.count; i > 0 && err == TALLY_OK; i--) {
        const struct finding *finding = &content->findings.items[i - 1];
        bool ended = false;

        err = has_ended(inquiry, finding, &ended);
        if (err != TALLY_OK) return err;
        if (ended) {
            err = move_ended(inquiry, finding, content);
        } else if (finding_stops_data_set(finding)) {
            ++*ret_stops;
        } else if (finding_is_summarised(finding) && ++recent > RECENT_FINDINGS_MAX) {
            if (older->newest_index < finding->index) older->newest_index = finding->index;
            err = indexes_add(inquiry->entries->arena, &older->members, finding->index);
        }
    }
    return err;
}

enum tally_err older_findings_update(const struct inquiry *inquiry,
                                     const struct tally_hash *key)
{
    const struct entries *entries = inquiry->entries;
    struct content content;
    uint32_t stops = 0;
    enum tally_err err = content_get(entries, key, &content);
    const bool had_older = content.older != NULL;

    if (err == TALLY_OK) err = content_begin_older(entries->arena, &content);
    if (err == TALLY_OK) err = choose(inquiry, &content, &stops);
    if (err != TALLY_OK) return err;
    if (had_older || content.older->members.count > 0)
        err = content_put(entries, key, &content);
    if (err != TALLY_OK || stops <= RECENT_FINDINGS_MAX) return err;
    return content_store_apart(entries, key);
}

enum tally_err older_findings_outdated(const struct inquiry *inquiry,
                                       const struct content *content, bool *ret_outdated)
{
    uint32_t stops = 0, others = 0;
    enum tally_err err = TALLY_OK;

    *ret_outdated = false;
    if (content->older != NULL)
        err = compromise_check_grounds(inquiry->entries, &inquiry->compromises,
                                       &content->older->grounds, ret_outdated);
    for (uint32_t i = 0; i < content->findings.count && err == TALLY_OK && !*ret_outdated;
         i++) {
        const struct finding *finding = &content->findings.items[i];

        if (finding_stops_data_set(finding))
            stops++;
        else if (finding_is_summarised(finding))
            others++;
        err = has_ended(inquiry, finding, ret_outdated);
    }
    if (stops > RECENT_FINDINGS_MAX || others > RECENT_FINDINGS_MAX) *ret_outdated = true;
    return err;
}
