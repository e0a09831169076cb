#include "governance/rules/artifacts/correct.h"

#include "crypto/hash.h"
#include "governance/state/data_files.h"
#include "governance/state/licences.h"

enum tally_err correct_gather(const struct govern *govern, const struct batch *batch,
                              const struct event *event, struct facts *facts)
{
    struct decide_objection *objection = &facts->facts.objection;
    struct stated_licence licence = {.index = 0};
    struct setting environment = {.grade = 0};
    const enum tally_err err =
        event->correction_recorded.kind != 0
            ? setting_get(&govern->entries, event->subject, &environment)
            : licence_of_subject(&govern->entries, event->subject, &licence);

    if (err != TALLY_OK) return err;
    objection->corrects = true;
    objection->holds = hash_equal(&event_ref(event, REL_CORRECTS)->event_hash,
                                  &facts->facts.subject.registration) &&
                       environment.corrections.count < CORRECTIONS_MAX &&
                       licence.corrections.count < CORRECTIONS_MAX;
    return artifacts_count_signers(govern, batch, event, facts, &objection->persons);
}

static enum tally_err correct_kind(const struct entries *entries, const char *path,
                                   const struct correction *correction)
{
    struct setting environment;
    enum tally_err err = setting_get(entries, path, &environment);

    if (err == TALLY_OK)
        err = corrections_add(entries->arena, &environment.corrections, correction);
    return err == TALLY_OK ? setting_put(entries, path, &environment) : err;
}

/* If the registration stated no licence, its content that has none gets this one. */
static enum tally_err correct_licence(const struct entries *entries, const char *path,
                                      const struct correction *correction)
{
    struct registration registration;
    struct stated_licence licence;
    struct hashes files = {.count = 0};
    enum tally_err err = licence_of_subject(entries, path, &licence);

    if (err == TALLY_OK) err = registration_get(entries, path, &registration);
    if (err == TALLY_OK) err = data_files_get(entries, path, &files);
    if (err != TALLY_OK) return err;
    licence.index = registration.index;
    licence.subject = path;
    err = corrections_add(entries->arena, &licence.corrections, correction);
    if (err == TALLY_OK) err = licence_put(entries, &licence);
    if (err == TALLY_OK)
        err = licence_put_first(entries, &licence, registration_own(&registration));
    return err == TALLY_OK ? licence_put_first(entries, &licence, files) : err;
}

enum tally_err correct_change(const struct govern *govern, const struct event *event)
{
    const struct correction correction = {govern->index, event->correction_recorded.licence,
                                          (uint8_t)event->correction_recorded.kind};

    return (correction.kind != 0 ? correct_kind : correct_licence)(&govern->entries,
                                                                   event->subject, &correction);
}
