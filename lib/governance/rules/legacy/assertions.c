#include "governance/rules/legacy/assertions.h"

#include "crypto/hash.h"
#include "formats/event/level.h"
#include "governance/eligibility/legacy/legacy.h"
#include "governance/rules/govern.h"
#include "governance/rules/legacy/claims.h"
#include "governance/rules/subjects.h"

/* ---- facts ---- */

enum reach marks_reach(const struct facts *facts, const struct event *event)
{
    return reach_at(facts->governance.level,
                    stages_about(event->type) ? REACH_ANYWHERE : REACH_HOME);
}

/* Compare the event's status assertion with the earlier assertions of its subject. */
static enum tally_err gather_said(struct govern *govern, const struct event *event,
                                  struct facts *facts)
{
    const struct entries *entries = &govern->entries;
    const struct tally_hash *root = artifacts_asserted(event);
    struct decide_mark *mark = &facts->facts.mark;
    struct said said;
    struct mark known;
    enum tally_err err = mark_get(entries, root, &known);

    if (err == TALLY_OK) err = said_get(entries, root, facts->subject.list, &said);
    if (err != TALLY_OK) return err;
    /* From level 3 on, a revocation under another subject does not prevent this assertion. */
    mark->revoked = facts->governance.level < LEVEL_STANDING ? known.status == MARK_REVOKED
                                                             : said.status == MARK_REVOKED;
    mark->again = !hash_is_zero(&said.quarantine);
    mark->ends_it =
        mark->again && hash_equal(&said.quarantine, &event->bytes_changed.quarantine);
    return TALLY_OK;
}

/* What a new run or version starts from, as it says itself. Of withdrawn data no new run learns
 * under whatever name they have; all else is asked for when it shall be approved. */
static enum tally_err gather_start(const struct entries *entries, const struct event *event,
                                   const struct tally_hash *root, struct facts *facts)
{
    struct inputs *inputs = &facts->inputs, *own = &facts->own;
    enum tally_err err = claims_gather(entries, event, root, facts);

    if (err != TALLY_OK) return err;
    if (facts->governance.level < LEVEL_STANDING)
        return inputs_judge(entries, REACH_BYTES, inputs);
    err = inputs_judge(entries, REACH_ANYWHERE, own);
    facts->facts.mark.withdrawn = event->type == EVENT_RUN_STARTED && inputs_withdrawn(own);
    if (err == TALLY_OK) err = inputs_judge(entries, REACH_HOME, own);
    inputs->base = own->base;
    inputs->data = own->data;
    inputs->deprecated = own->deprecated;
    return err;
}

/* governance/eligibility/legacy/legacy.h has already evaluated the inputs, so the policy only
 * sees that they exist. */
static enum tally_err gather_judged(const struct entries *entries,
                                    const struct tally_hash *root, struct inputs *inputs)
{
    const enum tally_err err =
        words_lineage(entries, root, REACH_ANYWHERE, 0, &inputs->lineage);

    for (uint32_t i = 0; i < inputs->lineage.count && err == TALLY_OK; i++)
        *(inputs->lineage.items[i].data ? &inputs->data : &inputs->base) = POLICY_INPUT_FINE;
    return err;
}

static enum tally_err gather_used(const struct entries *entries, const struct event *event,
                                  const struct tally_hash *root, struct facts *facts)
{
    const enum reach reach = marks_reach(facts, event);
    struct decide_mark *mark = &facts->facts.mark;
    struct home about;
    uint64_t house;
    enum tally_err err = house_of(entries, event->subject, &house);

    if (err == TALLY_OK) err = words_about(entries, root, reach, house, &about);
    if (err != TALLY_OK) return err;
    mark->revoked = about.mark.status == MARK_REVOKED;
    mark->quarantined = about.mark.quarantines > 0;
    if (event->type == EVENT_VERSION_REGISTERED || event->type == EVENT_RUN_STARTED)
        return TALLY_OK; /* gather_start() */
    err = inputs_of(entries, root, reach, house, &facts->inputs);
    if (err != TALLY_OK || event->type != EVENT_STAGE_TRANSITIONED || reach == REACH_BYTES)
        return err;
    mark->withdrawn = inputs_withdrawn(&facts->inputs);
    return standing_failed(entries, root, &mark->failed);
}

enum tally_err marks_gather(struct govern *govern, const struct event *event,
                            struct facts *facts)
{
    const struct entries *entries = &govern->entries;
    const bool starts =
        event->type == EVENT_VERSION_REGISTERED || event->type == EVENT_RUN_STARTED;
    const struct tally_hash *root = artifacts_used(event);
    struct decide_mark *mark = &facts->facts.mark;
    enum tally_err err = TALLY_OK;

    if (event->type == EVENT_RUN_COMPLETED) return claims_gather(entries, event, NULL, facts);
    if (artifacts_asserted(event) != NULL) return gather_said(govern, event, facts);
    if (root == NULL && !starts) return TALLY_OK;
    if (facts->governance.level >= LEVEL_STANDING && deployments_judged(event->type))
        return gather_judged(entries, root, &facts->inputs);
    if (root != NULL) err = gather_used(entries, event, root, facts);
    if (err == TALLY_OK && starts) err = gather_start(entries, event, root, facts);
    mark->tainted = inputs_tainted(&facts->inputs);
    mark->discouraged = facts->inputs.deprecated;
    return err;
}

/* ---- what it changes ---- */

/* An artifact has the worst status of any subject that was registered with it. */
static void change_status(const struct event *event, enum mark_status status, struct mark *mark,
                          struct said *said)
{
    int worst = MARK_REVOKED;

    if (said->status != MARK_NONE) mark->subjects[said->status]--;
    mark->subjects[status]++;
    said->status = status;
    said->stated = event->hash;
    while (mark->subjects[worst] == 0) worst--;
    mark->status = (enum mark_status)worst;
}

static void change_mark(const struct event *event, struct mark *mark, struct said *said)
{
    switch (event->type) {
    case EVENT_BASE_MODEL_STATUS:
        change_status(event, (enum mark_status)event->bytes_changed.status, mark, said);
        return;
    case EVENT_VERSION_REVOKED:
        change_status(event, MARK_REVOKED, mark, said);
        return;
    case EVENT_DATASET_QUARANTINED:
    case EVENT_VERSION_QUARANTINED:
        mark->quarantines++; /* once for each subject: RULE_BYTES_QUARANTINED, ... */
        said->quarantine = event->hash;
        return;
    case EVENT_DATASET_RELEASED:
    case EVENT_VERSION_RELEASED:
        mark->quarantines--; /* ... RULE_QUARANTINE_OTHER */
        said->quarantine = (struct tally_hash){{0}};
        return;
    case EVENT_DATASET_CONSENT_WITHDRAWN:
        mark->withdrawals++;
        return;
    case EVENT_CORRECTION_RECORDED: /* of such a withdrawal */
        mark->withdrawals--;
        return;
    default:
        return;
    }
}

/* Apply the same assertion to the artifact's weights, both overall and for this owning
 * subject. */
static enum tally_err change_weights(const struct govern *govern, const struct event *event,
                                     const struct tally_hash *root, const struct said *before)
{
    const struct entries *entries = &govern->entries;
    struct tally_hash name;
    struct home home;
    struct mark mark;
    struct said said = *before;
    uint64_t house;
    enum tally_err err = weights_in(entries, root, &name);

    if (err == TALLY_OK && !hash_equal(&name, root)) {
        err = mark_get(entries, &name, &mark);
        change_mark(event, &mark, &said);
        if (err == TALLY_OK) err = mark_put(entries, &name, &mark);
    }
    if (err == TALLY_OK) err = house_of(entries, event->subject, &house);
    if (err == TALLY_OK) err = home_get(entries, &name, house, &home);
    if (err != TALLY_OK) return err;
    said = *before;
    change_mark(event, &home.mark, &said);
    if (home.mark.withdrawals == 0 && home.mark.quarantines == 0)
        home.withdrawn_ms = 0;
    else if (home.withdrawn_ms == 0)
        home.withdrawn_ms = govern->time_ms;
    return home_put(entries, &name, house, &home);
}

/* Apply a subject's status assertion about its artifact. */
static enum tally_err change_said(struct govern *govern, const struct event *event,
                                  const struct tally_hash *root, const struct facts *facts)
{
    const struct entries *entries = &govern->entries;
    struct mark mark;
    struct said said;
    enum tally_err err = mark_get(entries, root, &mark);

    if (err == TALLY_OK) err = said_get(entries, root, facts->subject.list, &said);
    if (err == TALLY_OK) err = change_weights(govern, event, root, &said);
    if (err != TALLY_OK) return err;
    change_mark(event, &mark, &said);
    err = mark_put(entries, root, &mark);
    return err == TALLY_OK ? said_put(entries, root, facts->subject.list, &said) : err;
}

/* As what it is taken back. */
static enum event_type undoes(enum event_type said)
{
    switch (said) {
    case EVENT_DATASET_QUARANTINED:
    case EVENT_VERSION_QUARANTINED:
        return EVENT_VERSION_RELEASED;
    case EVENT_BASE_MODEL_STATUS:
    case EVENT_VERSION_REVOKED:
        return EVENT_BASE_MODEL_STATUS; /* to none */
    default:
        return EVENT_CORRECTION_RECORDED;
    }
}

/* Flag the marks as overridden, so that governance/eligibility/legacy/applicable.c also reads their
 * overrides. */
static enum tally_err say_answered(const struct entries *entries,
                                   const struct tally_hash *weights, uint64_t house)
{
    struct mark mark;
    struct home home;
    enum tally_err err = mark_get(entries, weights, &mark);

    mark.answered = true;
    if (err == TALLY_OK) err = mark_put(entries, weights, &mark);
    if (err == TALLY_OK) err = home_get(entries, weights, house, &home);
    home.mark.answered = true;
    return err == TALLY_OK ? home_put(entries, weights, house, &home) : err;
}

/* The first override removes the assertion from the marks. It can be repeated if the earlier
 * override depends on a compromised key. */
enum tally_err marks_take_back(struct govern *govern, const struct event *event,
                               const struct tally_hash *said, struct facts *facts)
{
    const struct entries *entries = &govern->entries;
    const struct tally_hash *root = &facts->subject.manifest_root;
    const struct event undone = {.type = undoes(facts->objection), .subject = event->subject};
    struct aside *asides = NULL, *aside;
    struct tally_hash weights;
    struct said before;
    struct home home;
    uint32_t count = 0, at = 0;
    enum tally_err err = weights_in(entries, root, &weights);

    if (err == TALLY_OK) err = asides_get(entries, &weights, &count, &asides);
    if (err != TALLY_OK) return err;
    while (at < count && !hash_equal(&asides[at].event, said)) at++;
    aside = &asides[at];
    aside->index = govern->index;
    if (at < count) return asides_put(entries, &weights, asides, count);
    aside->event = *said;
    aside->withdrawn = undone.type == EVENT_CORRECTION_RECORDED;
    aside->quarantined = undone.type == EVENT_VERSION_RELEASED;
    err = house_of(entries, event->subject, &aside->house);
    if (err == TALLY_OK) err = home_get(entries, &weights, aside->house, &home);
    if (err == TALLY_OK) err = said_get(entries, root, facts->subject.list, &before);
    if (err != TALLY_OK) return err;
    aside->withdrawn_ms = home.withdrawn_ms;
    if (undone.type == EVENT_BASE_MODEL_STATUS) aside->status = before.status;
    err = asides_put(entries, &weights, asides, count + 1);
    if (err == TALLY_OK) err = change_said(govern, &undone, root, facts);
    return err == TALLY_OK ? say_answered(entries, &weights, aside->house) : err;
}

enum tally_err marks_change(struct govern *govern, const struct event *event,
                            struct facts *facts)
{
    const struct tally_hash *says = artifacts_asserted(event);

    return says == NULL ? claims_change(&govern->entries, event, facts)
                        : change_said(govern, event, says, facts);
}
