/* Gathers, decides and applies the rules about artifacts, by calling the other files of this
 * folder in order (artifacts.h).
 *
 * The facts come from the legacy state below feature level 4 and from findings after it, but
 * one function decides on them. Registrations, findings and incidents are stored at every
 * level, so that an upgrade only changes the rules. From level 5 on a registration also
 * records its behaviour, its run and code, and their authors. */
#include "governance/rules/artifacts/artifacts.h"

#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/feature.h"
#include "formats/event/outcome.h"
#include "governance/authority/person.h"
#include "governance/policy/policy_gate.h"
#include "governance/rules/artifacts/applications.h"
#include "governance/rules/artifacts/data_sets.h"
#include "governance/rules/artifacts/findings.h"
#include "governance/rules/artifacts/named_authors.h"
#include "governance/rules/artifacts/registrations.h"
#include "governance/rules/artifacts/usage.h"
#include "governance/rules/govern.h"
#include "governance/rules/legacy/assertions.h"
#include "governance/state/content.h"
#include "governance/state/registration.h"

/* ---- origins, from feature level 5 on -------------------------------------------------- */

/* Add a run or code, with its own origins and authors. */
static enum tally_err add_origin(const struct entries *entries, const char *path,
                                 struct registration *to)
{
    struct arena *arena = entries->arena;
    const char *copy = arena_strdup(arena, path);
    struct registration origin;
    enum tally_err err = registration_get(entries, path, &origin);

    if (copy == NULL) return TALLY_E_NO_MEMORY;
    if (err == TALLY_OK) err = names_add(arena, &to->origins, copy);
    if (err == TALLY_OK) err = names_add_all(arena, &to->origins, &origin.origins);
    return err == TALLY_OK ? names_add_all(arena, &to->authors, &origin.authors) : err;
}

static enum tally_err add_code(const struct entries *entries, const struct event *event,
                               struct registration *run)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < event->refs_count && err == TALLY_OK; i++) {
        const char *code = NULL;

        if (event->refs[i].rel == REL_PRODUCED_BY)
            err = registered_path_get(entries, &event->refs[i].event_hash, &code);
        if (err != TALLY_OK || code == NULL) continue;
        err = add_origin(entries, code, run);
        if (err == TALLY_OK) err = code_first_get(entries, code, &code);
        if (err == TALLY_OK) err = add_origin(entries, code, run);
    }
    return err;
}

/* The subjects of one manifest root keep using the list in which its results already are. */
static enum tally_err add_behaviour(const struct entries *entries, const struct event *event,
                                    struct registration *to)
{
    const struct event_artifact *artifact = event_own_artifact(event);
    struct registration first;
    uint32_t results = 0;
    enum tally_err err = content_registration(entries, event->subject, &to->root, &first);

    if (!to->is_application)
        behaviour_key(&artifact->behaviour, artifact->digests, artifact->primary_count,
                      &to->behaviour);
    if (hash_is_zero(&to->behaviour)) to->behaviour = first.behaviour;
    if (err != TALLY_OK || hash_is_zero(&to->behaviour)) return err;
    if (first.index == 0) err = results_count(entries, &to->root, &results);
    to->shares_results = first.index == 0 ? results == 0 : first.shares_results;
    return err;
}

/* Complete facts->registration, for an event that registrations_about() accepts. */
static enum tally_err gather_origins(const struct event *event, struct facts *facts)
{
    struct registration *to = &facts->registration;
    char run[LIMIT_SUBJECT_SIZE + 1];
    enum tally_err err = TALLY_OK;

    if (!level_has(facts->governance.level, FEATURE_REGISTRATION_ORIGINS) ||
        event->type == EVENT_DATASET_REGISTERED)
        return TALLY_OK;
    if (event->type != EVENT_RUN_STARTED) err = add_behaviour(facts->entries, event, to);
    if (err != TALLY_OK || event->type == EVENT_BASE_MODEL_REGISTERED) return err;
    err = names_add_copies(facts->entries->arena, &to->authors, facts->parties.items,
                           facts->parties.count);
    if (err == TALLY_OK) err = named_authors_gather(event, facts);
    if (err != TALLY_OK) return err;
    if (event->type == EVENT_RUN_STARTED) return add_code(facts->entries, event, to);
    return subject_run(event, run) ? add_origin(facts->entries, run, to) : TALLY_OK;
}

/* Store the authors and the first name of the code that a code.registered event registers. */
static enum tally_err put_code(const struct event *event, const struct facts *facts)
{
    const struct entries *entries = facts->entries;
    struct registration code = {.index = facts->govern->index};

    if (!level_has(facts->governance.level, FEATURE_REGISTRATION_ORIGINS)) return TALLY_OK;
    enum tally_err err = names_add_copies(entries->arena, &code.authors, facts->parties.items,
                                          facts->parties.count);

    if (err == TALLY_OK) err = registration_put(entries, event->subject, &code);
    if (err == TALLY_OK)
        err = code_first_add(entries, event->subject,
                             &event_artifact(event, "code")->manifest_root);
    return err == TALLY_OK ? registered_path_put(entries, &event->hash, event->subject) : err;
}

/* ---- facts ----------------------------------------------------------------------------- */

/* `asked` has the roles that the policy, which may be NULL, names for a revocation. */
static bool role_may_revoke(const struct policy *policy, uint64_t asked,
                            const struct held_role *role)
{
    if (policy == NULL) return role_may(role->role, EVENT_VERSION_REVOKED);
    return asked == 0 || (role_bit(policy, role) & asked) != 0;
}

/* Does the person have a role without a scope that may revoke versions? */
static bool may_revoke_all(const struct govern *govern, const struct principal *person)
{
    const struct policy *policy = govern->policy.version == 0 ? NULL : &govern->policy.policy;
    const uint64_t asked =
        policy == NULL ? 0 : policy_gate_roles(policy, policy_event_of(EVENT_VERSION_REVOKED));

    for (uint32_t i = 0; i < person->roles_count; i++) {
        const struct held_role *role = &person->roles[i];

        if (role->scope.size != 0 || !role_is_live(role, govern->time_ms)) continue;
        if (role_may_revoke(policy, asked, role)) return true;
    }
    return false;
}

static bool has_role_over(const struct principal *person, const char *subject, uint64_t time_ms)
{
    for (uint32_t i = 0; i < person->roles_count; i++)
        if (role_is_live(&person->roles[i], time_ms) &&
            role_covers(person->roles[i].scope, subject))
            return true;
    return false;
}

/* Does the signature express the person's own intent, and may that person act? */
static bool signature_counts(const struct event *event, const struct facts *facts,
                             const struct principal *person, uint8_t meaning)
{
    if (person->suspended || person->kind != POLICY_ACTOR_HUMAN) return false;
    if (meaning != MEANING_AUTHOR && meaning != MEANING_APPROVE) return false;
    if (event->type == EVENT_CORRECTION_RECORDED) return may_revoke_all(facts->govern, person);
    if (facts->in_force->version == 0)
        return person_may(person, event->type, event->subject, facts->govern->time_ms);
    /* The policy decides on the roles, but may ask nothing of the second signer of a
     * release. */
    return !event_releases(event) ||
           has_role_over(person, event->subject, facts->govern->time_ms);
}

/* Only the last segments are compared, because a party can be giver/<id>. */
static bool is_among_parties(const char *id, const struct names *parties)
{
    for (uint32_t i = 0; i < parties->count; i++)
        if (strcmp(text_last_segment(parties->items[i]), text_last_segment(id)) == 0)
            return true;
    return false;
}

/* Count the distinct persons among the signers. While no policy is in force, each of them needs
 * a role that permits the event; otherwise one person with a role could invent the second. */
enum tally_err artifacts_count_others(const struct event *event, struct facts *facts,
                                      const struct names *parties, uint32_t *ret_count)
{
    struct principal *person = &facts->view.person;
    const char *counted[LIMIT_GENESIS_SIGNERS];
    uint32_t count = 0;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < facts->signers_count && err == TALLY_OK; i++) {
        const uint8_t meaning = facts->signers[i].meaning;
        const char *id = facts->signers[i].key.principal;

        err = compromise_principal_get(facts->entries, &facts->compromises, id, person);
        if (!signature_counts(event, facts, person, meaning)) continue;
        if (!is_among_parties(id, parties) && !text_among(id, counted, count))
            counted[count++] = id;
    }
    *ret_count = count;
    return err;
}

enum tally_err artifacts_count_signers(const struct event *event, struct facts *facts,
                                       uint32_t *ret_count)
{
    return artifacts_count_others(event, facts, &(struct names){.count = 0}, ret_count);
}

static enum tally_err gather_named(const struct event *event, struct facts *facts)
{
    const char *named = event->bytes_changed.named;
    struct subject_state subject_state;
    enum tally_err err;

    if (named == NULL || named[0] == '\0') return TALLY_OK;
    err = subject_state_of(facts->entries, named, &subject_state);
    facts->facts.assertion.named_absent = !subject_state.registered;
    return err;
}

enum tally_err artifacts_gather(const struct event *event, struct facts *facts)
{
    enum tally_err err = TALLY_OK;

    if (registrations_about(event->type)) err = registrations_gather(event, facts);
    if (err == TALLY_OK && event->type == EVENT_DATASET_REGISTERED)
        err = data_sets_gather(event, facts);
    if (err == TALLY_OK && registrations_about(event->type)) err = gather_origins(event, facts);
    if (err != TALLY_OK) return err;
    if (level_has(facts->governance.level, FEATURE_FINDING_AUTHORITY)) {
        err = usage_gather(event, facts);
    } else {
        err = assertions_gather(event, facts);
        if (err == TALLY_OK) err = objections_gather(event, facts);
    }
    if (err != TALLY_OK || artifacts_asserted(event) == NULL) return err;
    err = gather_named(event, facts);
    if (err != TALLY_OK || !artifacts_need_two(event)) return err;
    return artifacts_count_signers(event, facts, &facts->facts.assertion.persons);
}

/* ---- the rules ------------------------------------------------------------------------- */

const struct tally_hash *artifacts_used(const struct event *event)
{
    const struct event_artifact *artifact = event_own_artifact(event);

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

const struct tally_hash *artifacts_asserted(const struct event *event)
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

/* Policies have no rule for the release of a base, whose event type one person may record. */
bool artifacts_need_two(const struct event *event)
{
    return event_revokes(event) || event_sets_base_status(event, STATUS_RELEASED);
}

/* A status assertion must be consistent with the artifact's current status. */
static void check_assertion(const struct decide_assertion *assertion, const struct event *event,
                            struct failures *failures)
{
    if (event_quarantines(event))
        deny_if(failures, assertion->again, RULE_BYTES_QUARANTINED);
    else if (event_releases(event))
        deny_if(failures, !assertion->ends_it, RULE_QUARANTINE_OTHER);
    else if (event->type == EVENT_BASE_MODEL_STATUS || event->type == EVENT_VERSION_REVOKED)
        deny_if(failures, assertion->revoked, RULE_BYTES_REVOKED);
}

void artifacts_decide(const struct decide_assertion *assertion, const struct event *event,
                      struct failures *failures)
{
    const bool starts =
        event->type == EVENT_VERSION_REGISTERED || event->type == EVENT_RUN_STARTED;

    if (artifacts_used(event) != NULL) {
        deny_if(failures, assertion->revoked, RULE_BYTES_REVOKED);
        deny_if(failures, assertion->quarantined, RULE_BYTES_QUARANTINED);
    }
    deny_if(failures, assertion->tainted, RULE_BYTES_TAINTED);
    deny_if(failures, assertion->withdrawn, RULE_INPUT_WITHDRAWN);
    deny_if(failures, assertion->failed, RULE_BYTES_FAILED);
    deny_if(failures, starts && assertion->discouraged, RULE_BASE_DEPRECATED);
    deny_if(failures, assertion->full, RULE_LINEAGE_LIMIT);
    deny_if(failures, assertion->data_unknown, RULE_DATASET_UNKNOWN);
    deny_if(failures, assertion->author_unknown, RULE_AUTHOR_UNKNOWN);
    deny_if(failures, assertion->merged_other, RULE_MERGED_OTHER);
    deny_if(failures, assertion->named_absent, RULE_NAMED_ABSENT);
    deny_if(failures, artifacts_need_two(event) && assertion->persons < PERSONS_TO_REVOKE,
            RULE_TWO_PERSONS);
    check_assertion(assertion, event, failures);
}

/* ---- state changes --------------------------------------------------------------------- */

static enum tally_err change_legacy(const struct event *event, struct facts *facts)
{
    enum tally_err err = assertions_change(event, facts);

    if (err == TALLY_OK) err = objections_change(event, facts);
    return err == TALLY_OK ? weights_change(facts->govern, event) : err;
}

enum tally_err artifacts_change(const struct event *event, struct facts *facts)
{
    enum tally_err err = level_has(facts->governance.level, FEATURE_FINDING_AUTHORITY)
                             ? endings_change(event, facts)
                             : change_legacy(event, facts);

    if (err == TALLY_OK) err = registrations_change(event, facts);
    if (err == TALLY_OK && event->type == EVENT_CODE_REGISTERED) err = put_code(event, facts);
    if (err == TALLY_OK && event->type == EVENT_RUN_COMPLETED)
        err = named_authors_complete(event, facts);
    if (err == TALLY_OK) err = applications_change(event, facts);
    if (err == TALLY_OK) err = findings_change(event, facts);
    if (err == TALLY_OK) err = data_sets_follow_findings(event, facts);
    return err == TALLY_OK ? incidents_change(event, facts) : err;
}
