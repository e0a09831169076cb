#include "governance/rules/artifacts/named_authors.h"

#include "base/text/text.h"
#include "formats/event/feature.h"
#include "governance/rules/artifacts/evidence.h"

bool named_authors_offered(enum event_type type, uint32_t level)
{
    return level_has(level, FEATURE_NAMED_AUTHORS) &&
           (type == EVENT_RUN_STARTED || type == EVENT_VERSION_REGISTERED);
}

/* `author` is NULL if memory has run out. */
static enum tally_err add_author(struct arena *arena, struct registration *to,
                                 const char *author)
{
    return author == NULL ? TALLY_E_NO_MEMORY : names_add(arena, &to->authors, author);
}

enum tally_err named_authors_gather(const struct event *event, struct facts *facts)
{
    struct arena *arena = facts->entries->arena;

    for (uint32_t i = 0; i < event->authors.count; i++) {
        const char *principal = event->authors.items[i];
        bool found = false;
        enum tally_err err =
            principal_get(facts->entries, principal, &found, &facts->view.person);

        if (err != TALLY_OK) return err;
        facts->facts.assertion.author_unknown |= !found;
        err = add_author(arena, &facts->registration,
                         arena_printf(arena, NAMED_AUTHOR "%s/%s",
                                      text_last_segment(event->actor),
                                      text_last_segment(principal)));
        if (err != TALLY_OK) return err;
    }
    return TALLY_OK;
}

enum tally_err named_authors_complete(const struct event *event, const struct facts *facts)
{
    struct arena *arena = facts->entries->arena;
    struct names parties = {.count = 0};
    struct registration run;

    if (!level_has(facts->governance.level, FEATURE_NAMED_AUTHORS)) return TALLY_OK;
    enum tally_err err = registration_get(facts->entries, event->subject, &run);

    if (err == TALLY_OK)
        err = names_add_copies(arena, &parties, facts->parties.items, facts->parties.count);
    for (uint32_t i = 0; i < parties.count && err == TALLY_OK; i++) {
        if (names_have(&run.authors, parties.items[i])) continue; /* it also started the run */
        err = add_author(
            arena, &run,
            arena_printf(arena, NAMED_AUTHOR "%s", text_last_segment(parties.items[i])));
    }
    return err == TALLY_OK ? registration_put(facts->entries, event->subject, &run) : err;
}

enum tally_err named_authors_of_event(const struct event *event, const struct facts *facts,
                                      const char *version, struct names *ret_authors)
{
    const uint32_t level = facts->governance.level;
    const bool is_run = event_subject_kind(event->subject, NULL) == SUBJECT_RUN;
    struct registration subject = {.index = 0};
    enum tally_err err = TALLY_OK;

    *ret_authors = (struct names){.count = 0};
    if (!level_has(level, FEATURE_NAMED_AUTHORS)) return TALLY_OK;
    /* Otherwise a service could name everybody who must sign a stop of its version. */
    if (evidence_adds(event) ? facts->result.verdict == POLICY_VERDICT_FAILED
                             : event_is_stop(event))
        return TALLY_OK;
    if (stages_about(event->type)) {
        *ret_authors = facts->usage.authors;
    } else if (named_authors_offered(event->type, level)) {
        *ret_authors = facts->registration.authors;
    } else if (version != NULL || is_run) {
        err = registration_get(facts->entries, is_run ? event->subject : version, &subject);
        *ret_authors = subject.authors;
    }
    return err;
}

bool named_authors_have(const struct names *authors, const char *principal)
{
    for (uint32_t i = 0; i < authors->count; i++)
        if (author_is_named(authors->items[i]) &&
            text_same(text_last_segment(authors->items[i]), text_last_segment(principal)))
            return true;
    return false;
}

void named_authors_remove(struct names *authors)
{
    uint32_t kept = 0;

    for (uint32_t i = 0; i < authors->count; i++)
        if (!author_is_named(authors->items[i])) authors->items[kept++] = authors->items[i];
    authors->count = kept;
}
