#include "governance/rules/legacy/marks.h"

#include "crypto/hash.h"
#include "event/level.h"
#include "governance/authority/person.h"
#include "governance/eligibility/legacy/standing.h"
#include "governance/policy/policy_gate.h"
#include "governance/rules/failures.h"
#include "governance/rules/govern.h"
#include "governance/rules/legacy/claims.h"
#include "governance/rules/subjects.h"

enum { PERSONS_TO_REVOKE = 2, STATUS_REVOKED = 3 };

/* ---- facts ---- */

/* Does the person sign this as his own will, and may he act? */
static enum tally_err counts(const struct entries *entries, const struct batch_signer *signer,
                             const char *principal, struct facts *facts, bool *ret_counts)
{
    struct principal *person = &facts->view.person;
    bool found = false, known = false;
    enum tally_err err = principal_get(entries, principal, &found, person);

    if (err == TALLY_OK && found)
        err = doubt_principal(entries, &facts->doubts, person, &known);
    *ret_counts = known && !person->suspended && person->kind == POLICY_ACTOR_HUMAN &&
                  (signer->meaning == MEANING_AUTHOR || signer->meaning == MEANING_APPROVE);
    return err;
}

/* Has the person a role over everything that may revoke versions? */
static bool may_revoke_all(const struct govern *govern, const struct principal *person)
{
    const struct policy *policy = govern->policy.version == 0 ? NULL : &govern->policy.policy;
    const uint64_t asked =
        policy == NULL ? 0 : policy_gate_roles(policy, policy_event_of(EVENT_VERSION_REVOKED));

    for (uint32_t i = 0; i < person->roles_count; i++) {
        const struct held_role *role = &person->roles[i];
        const bool may = policy == NULL ? role_may(role->role, EVENT_VERSION_REVOKED)
                                        : asked == 0 || (role_bit(policy, role) & asked) != 0;

        if (may && role->scope.size == 0 &&
            (role->expires_ms == 0 || govern->time_ms < role->expires_ms))
            return true;
    }
    return false;
}

/* Distinct persons among the signers. While no policy says who may, each needs a role that may:
 * else one with a role makes up a second person. */
enum tally_err marks_persons(const struct govern *govern, const struct batch *batch,
                             const struct event *event, struct facts *facts,
                             uint32_t *ret_count)
{
    const bool answers = event->type == EVENT_CORRECTION_RECORDED;
    const struct entries *entries = &govern->entries;
    const struct principal *person = &facts->view.person;
    struct ledger_key keys[LIMIT_GENESIS_SIGNERS];
    uint32_t count = 0; /* of keys, one of each person that counts */
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < batch->signers_count && err == TALLY_OK; i++) {
        bool found, expired, one = false;

        err = key_get(entries, batch->signers[i].key_id.bytes, &found, &keys[count]);
        if (err == TALLY_OK && found)
            err = counts(entries, &batch->signers[i], keys[count].principal, facts, &one);
        if (one && answers) one = may_revoke_all(govern, person);
        if (one && !answers && govern->policy.version == 0)
            one = roles_may(person->roles, person->roles_count, event, facts->facts.time_ms,
                            &expired);
        for (uint32_t k = 0; k < count; k++)
            one = one && strcmp(keys[k].principal, keys[count].principal) != 0;
        if (one) count++;
    }
    *ret_count = count;
    return err;
}

static enum tally_err gather_named(const struct entries *entries, const struct event *event,
                                   struct facts *facts)
{
    const char *named = event->bytes_changed.named;
    struct topic topic;
    bool found;
    enum tally_err err;

    if (named == NULL || named[0] == '\0') return TALLY_OK;
    err = topic_find(entries, named, strlen(named), &found, &topic);
    facts->facts.mark.named_absent = !topic.registered;
    return err;
}

enum reach marks_reach(const struct facts *facts, const struct event *event)
{
    return reach_at(facts->governance.level,
                    stages_about(event->type) ? REACH_ANYWHERE : REACH_HOME);
}

/* What the event says of bytes, and what its subject said of them before. */
static enum tally_err gather_said(struct govern *govern, const struct batch *batch,
                                  const struct event *event, struct facts *facts)
{
    const struct entries *entries = &govern->entries;
    const struct tally_hash *root = marks_said(event);
    struct decide_mark *mark = &facts->facts.mark;
    struct said said;
    struct mark known;
    enum tally_err err = mark_get(entries, root, &known);

    if (err == TALLY_OK) err = said_get(entries, root, facts->subject.list, &said);
    if (err != TALLY_OK) return err;
    /* That a stranger revoked them takes this word from nobody. */
    mark->revoked = facts->governance.level < LEVEL_STANDING ? known.status == MARK_REVOKED
                                                             : said.status == MARK_REVOKED;
    mark->again = !hash_is_zero(&said.quarantine);
    mark->ends_it =
        mark->again && hash_equal(&said.quarantine, &event->bytes_changed.quarantine);
    err = gather_named(entries, event, facts);
    return err == TALLY_OK && marks_revokes(event)
               ? marks_persons(govern, batch, event, facts, &mark->persons)
               : err;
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

/* governance/eligibility/legacy/standing.h has judged them: a policy hears only that there are
 * some. */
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

enum tally_err marks_gather(struct govern *govern, const struct batch *batch,
                            const struct event *event, struct facts *facts)
{
    const struct entries *entries = &govern->entries;
    const bool starts =
        event->type == EVENT_VERSION_REGISTERED || event->type == EVENT_RUN_STARTED;
    const struct tally_hash *root = marks_used(event);
    struct decide_mark *mark = &facts->facts.mark;
    enum tally_err err = TALLY_OK;

    if (event->type == EVENT_RUN_COMPLETED) return claims_gather(entries, event, NULL, facts);
    if (marks_said(event) != NULL) return gather_said(govern, batch, event, facts);
    if (root == NULL && !starts) return TALLY_OK;
    if (facts->governance.level >= LEVEL_STANDING && deployments_judged(event->type))
        return gather_judged(entries, root, &facts->inputs);
    if (root != NULL) err = gather_used(entries, event, root, facts);
    if (err == TALLY_OK && starts) err = gather_start(entries, event, root, facts);
    mark->tainted = inputs_tainted(&facts->inputs);
    mark->discouraged = facts->inputs.deprecated;
    return err;
}

/* ---- the rules ---- */

const struct tally_hash *marks_used(const struct event *event)
{
    const char *role = event_type_info(event->type)->artifact;
    const struct event_artifact *artifact = role == NULL ? NULL : event_artifact(event, role);

    switch (event->type) {
    case EVENT_APPROVAL_REQUESTED:
    case EVENT_APPROVAL_GRANTED:
    case EVENT_STAGE_TRANSITIONED:
        return &event->transition.manifest_root;
    case EVENT_ALIAS_SET:
        return &event->alias.new_root;
    case EVENT_DEPLOYMENT_STARTED:
    case EVENT_DEPLOYMENT_ACTIVATED:
        return &event->deployment.manifest_root;
    case EVENT_DEPLOYMENT_ROLLED_BACK:
        return &event->deployment.to_root;
    default:
        return artifact == NULL ? NULL : &artifact->manifest_root;
    }
}

const struct tally_hash *marks_said(const struct event *event)
{
    switch (event->type) {
    case EVENT_BASE_MODEL_STATUS:
    case EVENT_DATASET_QUARANTINED:
    case EVENT_DATASET_RELEASED:
    case EVENT_DATASET_CONSENT_WITHDRAWN:
    case EVENT_VERSION_DEPRECATED:
    case EVENT_VERSION_QUARANTINED:
    case EVENT_VERSION_RELEASED:
    case EVENT_VERSION_REVOKED:
    case EVENT_VERSION_RETIRED:
        return &event->bytes_changed.manifest_root;
    default:
        return NULL;
    }
}

bool marks_revokes(const struct event *event)
{
    return event->type == EVENT_VERSION_REVOKED ||
           (event->type == EVENT_BASE_MODEL_STATUS &&
            event->bytes_changed.status == STATUS_REVOKED);
}

/* What it says about bytes must fit what was said of them. */
static void check_said(const struct decide_mark *mark, const struct event *event,
                       struct failures *failures)
{
    switch (event->type) {
    case EVENT_DATASET_QUARANTINED:
    case EVENT_VERSION_QUARANTINED:
        fail_if(failures, mark->again, RULE_BYTES_QUARANTINED);
        return;
    case EVENT_DATASET_RELEASED:
    case EVENT_VERSION_RELEASED:
        fail_if(failures, !mark->ends_it, RULE_QUARANTINE_OTHER);
        return;
    case EVENT_BASE_MODEL_STATUS:
    case EVENT_VERSION_REVOKED:
        fail_if(failures, mark->revoked, RULE_BYTES_REVOKED);
        return;
    default:
        return;
    }
}

void marks_decide(const struct decide_mark *mark, const struct event *event,
                  struct failures *failures)
{
    const bool starts =
        event->type == EVENT_VERSION_REGISTERED || event->type == EVENT_RUN_STARTED;

    if (marks_used(event) != NULL) {
        fail_if(failures, mark->revoked, RULE_BYTES_REVOKED);
        fail_if(failures, mark->quarantined, RULE_BYTES_QUARANTINED);
    }
    fail_if(failures, mark->tainted, RULE_BYTES_TAINTED);
    fail_if(failures, mark->withdrawn, RULE_INPUT_WITHDRAWN);
    fail_if(failures, mark->failed, RULE_BYTES_FAILED);
    fail_if(failures, starts && mark->discouraged, RULE_BASE_DEPRECATED);
    fail_if(failures, mark->full, RULE_LINEAGE_LIMIT);
    fail_if(failures, mark->merged_other, RULE_MERGED_OTHER);
    fail_if(failures, mark->named_absent, RULE_NAMED_ABSENT);
    fail_if(failures, marks_revokes(event) && mark->persons < PERSONS_TO_REVOKE,
            RULE_TWO_PERSONS);
    check_said(mark, event, failures);
}

/* ---- what it changes ---- */

/* The bytes have the worst status that a subject with them has. */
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

/* The same word about the weights in the bytes, and by this house. */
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

/* A subject says something of its bytes. */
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

/* Marks with an answer are read with it: governance/eligibility/legacy/words.c. */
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

/* The first time it is taken from the marks; again, when somebody was a thief. */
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
    const struct tally_hash *says = marks_said(event);

    return says == NULL ? claims_change(&govern->entries, event, facts)
                        : change_said(govern, event, says, facts);
}
