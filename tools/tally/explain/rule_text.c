#include "explain/rule_text.h"

#include "governance/authority/person.h"

#include "base/text/text.h"
#include "output/out.h"

/* ---- roles --------------------------------------------------------------------------- */

static void put_role(struct text *text, const struct held_role *role, uint64_t now_ms)
{
    char time[OUT_TIME_SIZE];

    text_put(text, "%.*s", (int)role->name.size, (const char *)role->name.data);
    if (role->scope.size > 0)
        text_put(text, " for %.*s", (int)role->scope.size, (const char *)role->scope.data);
    if (role->expires_ms != 0)
        text_put(text, " %s %s", now_ms < role->expires_ms ? "until" : "which expired at",
                 out_time_ms(role->expires_ms, time));
}

static void put_roles(struct text *text, const char *whose, const struct held_role *roles,
                      uint32_t count, uint64_t now_ms)
{
    text_put(text, "%s has %s", whose, count == 0 ? "no role" : "");
    for (uint32_t i = 0; i < count; i++) {
        if (i > 0) text_put(text, ", ");
        put_role(text, &roles[i], now_ms);
    }
}

/* Writes the roles that may append such an event, and the roles that the actor has instead. */
static void put_asked_roles(struct text *text, const struct replay_decision *why)
{
    const char *before = "";

    for (uint32_t role = ROLE_NONE + 1; role < ROLES_END; role++) {
        if (!role_may((enum role)role, why->event->type)) continue;
        text_put(text, "%s%s", before, role_name((enum role)role));
        before = " or ";
    }
    text_put(text, "%s may record this event; ", before[0] == '\0' ? "nobody" : "");
    if (why->facts->root.authorised) {
        text_put(text, "the root keys may do only what an admin may do");
        return;
    }
    put_roles(text, why->event->actor, why->facts->actor_roles, why->facts->actor_roles_count,
              why->facts->time_ms);
}

const char *rule_text_permit(const struct replay_decision *why, char to[POLICY_TEXT_SIZE])
{
    const struct decide_facts *facts = why->facts;
    struct text text = text_begin(to, POLICY_TEXT_SIZE);

    if (why->event->type == 0) return to;
    if (facts->root.authorised) {
        if (why->event->type == EVENT_ROOT_ROTATED || role_may(ROLE_ADMIN, why->event->type))
            text_put(&text, "the root keys signed, so roles and the policy are not checked");
        return to;
    }
    if (role_may(ROLE_NONE, why->event->type)) {
        text_put(&text, "this event requires no role");
        return to;
    }
    for (uint32_t i = 0; i < facts->actor_roles_count; i++) {
        const struct held_role *role = &facts->actor_roles[i];

        if (!role_may(role->role, why->event->type) ||
            !role_covers(role->scope, why->event->subject) ||
            (role->expires_ms != 0 && facts->time_ms >= role->expires_ms))
            continue;
        text_put(&text, "role ");
        put_role(&text, role, facts->time_ms);
        return to;
    }
    return to;
}

/* ---- hashes and references ----------------------------------------------------------- */

/* Writes the text `before` and the hash, or nothing if the hash is unknown. */
static void put_hash(struct text *text, bool known, const char *before,
                     const struct tally_hash *hash)
{
    char hex[OUT_HEX_SIZE];

    if (known) text_put(text, "%s %s", before, out_hex(hash->bytes, hex));
}

static void put_head(struct text *text, const struct replay_decision *why)
{
    const struct decide_subject *subject = &why->facts->subject;

    put_hash(text, true, "the event expects the head", &why->event->expected_head);
    if (!subject->has_head) text_put(text, ", but the subject has no change yet");
    put_hash(text, subject->has_head, ", but the subject's newest change is", &subject->head);
}

/* Writes each reference and its target. */
static void put_refs(struct text *text, const struct replay_decision *why)
{
    for (uint32_t i = 0; i < why->event->refs_count; i++) {
        const struct decide_ref *ref = &why->facts->refs[i];
        const struct event_type_info *info = event_type_info(ref->type);
        char hex[OUT_HEX_SIZE];

        text_put(text, "%s%s is ", i == 0 ? "" : "; ",
                 out_hex(why->event->refs[i].event_hash.bytes, hex));
        if (ref->state == DECIDE_REF_UNKNOWN) {
            text_put(text, "not recorded");
            continue;
        }
        text_put(text, "a %s%s%s%s", info == NULL ? "denied event" : info->name,
                 ref->state == DECIDE_REF_DENIED ? " that was denied" : "",
                 ref->same_subject ? " of this subject" : "",
                 ref->retracted ? ", retracted" : "");
    }
}

/* ---- rules --------------------------------------------------------------------------- */

/* Writes the subject that is missing or has ended. */
static void put_missing(struct text *text, const struct replay_decision *why, uint16_t rule)
{
    char path[LIMIT_SUBJECT_SIZE + 1];

    if (subject_of_rule(why->event, rule, path)) text_put(text, "%s", path);
}

static void put_run(struct text *text, const struct replay_decision *why)
{
    const struct decide_subject *run = &why->facts->run;
    char path[LIMIT_SUBJECT_SIZE + 1];

    if (!subject_run(why->event, path)) return;
    text_put(text, "%s %s", path,
             !run->registered ? "is not registered"
             : run->failed    ? "has failed"
                              : "is still open");
}

static void put_numbers(struct text *text, const struct decide_facts *facts, uint16_t rule)
{
    const uint32_t admins = facts->publish.admins_all;

    switch (rule) {
    case RULE_SINCE_RANGE:
        text_put(text, "the key was enrolled by record %llu, and this is record %llu",
                 (unsigned long long)facts->key.enrolled_index,
                 (unsigned long long)facts->index);
        return;
    case RULE_SIZE_RANGE:
        text_put(text, "the log had %llu records", (unsigned long long)facts->index);
        return;
    case RULE_POLICY_ADMINS:
        text_put(text, "%u of the %u required admins signed", facts->publish.admins,
                 admins < 2 ? admins : 2);
        return;
    default: /* RULE_TWO_PERSONS */
        text_put(text, "the number of authorised people who signed is %u",
                 facts->assertion.persons);
        return;
    }
}

/* The description of any other rule is sufficient. */
static void put_recipe(struct text *text, const struct decide_facts *facts, uint16_t rule)
{
    const char *fault = recipes_fault(&facts->recipe, rule);

    if (fault != NULL) text_put(text, "%s", fault);
}

const char *rule_text_found(const struct replay_decision *why, uint16_t rule,
                            char to[POLICY_TEXT_SIZE])
{
    const struct decide_facts *facts = why->facts;
    const struct decide_subject *subject = &facts->subject;
    struct text text = text_begin(to, POLICY_TEXT_SIZE);

    if (rule == RULE_HEAD_MISMATCH) put_head(&text, why);
    if (why->event->type == 0) return to; /* a cut event has no further facts */
    switch (rule) {
    case RULE_TYPE_CLOSED:
        text_put(&text, "%s", event_type_info(why->event->type)->closed);
        break;
    case RULE_ROLE_MISSING:
    case RULE_ROLE_EXPIRED:
        put_asked_roles(&text, why);
        break;
    case RULE_REF_UNKNOWN:
    case RULE_REF_DENIED:
    case RULE_REF_TYPE:
    case RULE_REF_SUBJECT:
    case RULE_REF_RETRACTED:
        put_refs(&text, why);
        break;
    case RULE_SUBJECT_EXISTS:
        put_hash(&text, subject->registered, "it was registered by event",
                 &subject->registration);
        break;
    case RULE_PRINCIPAL_ABSENT:
    case RULE_OWNER_ABSENT:
    case RULE_MODEL_ABSENT:
    case RULE_BASE_ABSENT:
    case RULE_VERSION_ABSENT:
    case RULE_SUBJECT_ABSENT:
    case RULE_SUBJECT_ENDED:
    case RULE_PARENT_ABSENT:
    case RULE_PARENT_ENDED:
        put_missing(&text, why, rule);
        break;
    case RULE_BASE_REF:
        put_hash(&text, facts->base.registered, "the base's registration is event",
                 &facts->base.registration);
        break;
    case RULE_VERSION_REF:
        put_hash(&text, subject->registered, "the version's registration is event",
                 &subject->registration);
        break;
    case RULE_MANIFEST_MISMATCH:
        put_hash(&text, subject->registered, "the registered manifest root is",
                 &subject->manifest_root);
        break;
    case RULE_ROLE_ABSENT:
    case RULE_ROLE_LIMIT:
        put_roles(&text, why->event->subject, facts->principal.roles,
                  facts->principal.roles_count, facts->time_ms);
        break;
    case RULE_RUN_OPEN:
        put_run(&text, why);
        break;
    case RULE_RUN_OUTPUT:
        put_hash(&text, true, "the manifest root of the run's output is",
                 &facts->run.manifest_root);
        break;
    case RULE_SINCE_RANGE:
    case RULE_SIZE_RANGE:
    case RULE_POLICY_ADMINS:
    case RULE_TWO_PERSONS:
        put_numbers(&text, facts, rule);
        break;
    default:
        put_recipe(&text, facts, rule);
    }
    return to;
}
