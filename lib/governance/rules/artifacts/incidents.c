#include "governance/rules/artifacts/incidents.h"

#include "governance/rules/artifacts/registrations.h"
#include "governance/state/code.h"
#include "governance/state/content.h"
#include "governance/state/turnover.h"

/* Link what served at the endpoint when the incident occurred. No turnover is stored below
 * feature level 6, so there it is what the endpoint serves now. */
static enum tally_err link_endpoint(const struct entries *entries, const char *path,
                                    uint64_t occurred_ms, struct incident_links *links)
{
    struct hashes roots;
    enum tally_err err = turnover_roots_at(entries, path, occurred_ms, &roots);

    for (uint32_t i = 0; i < roots.count && err == TALLY_OK; i++) {
        struct hashes keys;

        err = registrations_keys_of(entries, &roots.items[i], &keys);
        if (err == TALLY_OK) err = hashes_add_all(entries->arena, &links->keys, keys);
    }
    return err;
}

static enum tally_err find_links(const struct entries *entries, const struct event *event,
                                 uint32_t level, struct incident_links *links)
{
    const char *about = event->incident.about;
    const enum event_subject_kind kind = event_subject_kind(about, NULL);
    struct registration registration;
    enum tally_err err;

    if (kind == SUBJECT_ENDPOINT)
        return link_endpoint(entries, about, event->incident.occurred_ms, links);
    if (level >= LEVEL_EVIDENCE && kind == SUBJECT_CODE)
        return code_first_get(entries, about, &links->setting);
    if (kind == SUBJECT_MODEL || kind == SUBJECT_ENVIRONMENT ||
        (level >= LEVEL_EVIDENCE && kind == SUBJECT_RUN)) {
        links->setting = about;
        return TALLY_OK;
    }
    err = registration_get(entries, about, &registration);
    return err == TALLY_OK ? registration_attached(entries->arena, &registration, &links->keys)
                           : err;
}

/* Add the incident to a list, or remove it if `opened` is NULL. */
static enum tally_err update_list(struct arena *arena, struct findings *list, uint64_t index,
                                  const struct finding *opened)
{
    const struct finding *listed = findings_at(list, index);

    if (opened != NULL) return findings_add(arena, list, opened);
    if (listed != NULL) findings_remove(list, (uint32_t)(listed - list->items));
    return TALLY_OK;
}

static enum tally_err update_lists(const struct entries *entries,
                                   const struct incident_links *links,
                                   const struct finding *opened)
{
    struct setting setting;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < links->keys.count && err == TALLY_OK; i++) {
        struct content content;

        err = content_get(entries, &links->keys.items[i], &content);
        if (err == TALLY_OK)
            err = update_list(entries->arena, &content.findings, links->index, opened);
        if (err == TALLY_OK) err = content_put(entries, &links->keys.items[i], &content);
    }
    if (err != TALLY_OK || links->setting[0] == '\0') return err;
    err = setting_get(entries, links->setting, &setting);
    if (err == TALLY_OK)
        err = update_list(entries->arena, &setting.incidents, links->index, opened);
    return err == TALLY_OK ? setting_put(entries, links->setting, &setting) : err;
}

static enum tally_err open_incident(const struct govern *govern, const struct event *event,
                                    uint32_t level)
{
    const struct entries *entries = &govern->entries;
    const struct finding incident = {.kind = FINDING_INCIDENT,
                                     .index = govern->index,
                                     .subject = event->subject,
                                     .actor = event->actor,
                                     .label = event->incident.about};
    struct incident_links links = {.index = govern->index, .setting = ""};
    enum tally_err err = find_links(entries, event, level, &links);

    if (err == TALLY_OK) err = incident_links_put(entries, event->subject, &links);
    return err == TALLY_OK ? update_lists(entries, &links, &incident) : err;
}

enum tally_err incidents_change(const struct govern *govern, const struct event *event,
                                uint32_t level)
{
    struct incident_links links;
    enum tally_err err;

    if (event->type == EVENT_INCIDENT_OPENED && event->incident.about[0] != '\0')
        return open_incident(govern, event, level);
    if (event->type != EVENT_INCIDENT_CLOSED) return TALLY_OK;
    err = incident_links_get(&govern->entries, event->subject, &links);
    return err == TALLY_OK ? update_lists(&govern->entries, &links, NULL) : err;
}
