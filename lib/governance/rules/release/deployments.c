#include "governance/rules/release/deployments.h"

#include "crypto/hash.h"
#include "event/level.h"
#include "governance/rules/failures.h"
#include "governance/rules/govern.h"

static const char *text_in(struct arena *arena, struct bytes text)
{
    const struct bytes copy = arena_copy(arena, text);

    return (const char *)copy.data;
}

/* Is it a version, with these bytes, that may be used there by this event? `transition` is
 * zeros when any approval will do; without an environment none is asked for. */
static enum tally_err gather_version(const struct entries *entries, struct bytes version,
                                     const struct tally_hash *root, struct bytes environment,
                                     const struct tally_hash *transition, struct facts *facts)
{
    struct decide_deploy *deploy = &facts->facts.deploy;
    struct topic topic;
    bool found;
    enum tally_err err;

    facts->version = text_in(entries->arena, version);
    if (facts->version == NULL) return TALLY_E_NO_MEMORY;
    err = topic_find(entries, facts->version, version.size, &found, &topic);
    if (err != TALLY_OK) return err;
    deploy->version_known = topic.registered;
    deploy->version_ended = topic.ended;
    deploy->bytes_same = hash_equal(&topic.manifest_root, root);
    deploy->approved = environment.size == 0;
    if (environment.size == 0) return TALLY_OK;
    err = stage_get(entries, facts->version, environment, &facts->stage);
    deploy->approved =
        facts->stage.approved &&
        (hash_is_zero(transition) || hash_equal(transition, &facts->stage.transition));
    return err;
}

/* ---- aliases ---- */

static enum tally_err gather_alias(const struct entries *entries, const struct event *event,
                                   struct facts *facts)
{
    const struct event_alias *said = &event->alias;
    static const struct tally_hash any;
    struct deployed pointed;
    const enum tally_err err =
        alias_get(entries, event->subject, event->environment, said->alias, &pointed);

    if (err != TALLY_OK) return err;
    facts->facts.deploy.place_same = hash_equal(&pointed.manifest_root, &said->old_root);
    facts->facts.deploy.place_free = true;
    facts->environment = text_bytes(event->environment);
    if (event->type == EVENT_ALIAS_SET)
        return gather_version(entries, text_bytes(said->version), &said->new_root,
                              text_bytes(event->environment), &any, facts);
    /* Taking a name away asks nothing of what it pointed to. */
    facts->facts.deploy.version_known = facts->facts.deploy.bytes_same = true;
    facts->facts.deploy.approved = true;
    return TALLY_OK;
}

/* ---- deployments ---- */

static bool is_deployment(const struct deployed *deployed, const struct event_deployment *said)
{
    return deployed->version.size > 0 &&
           bytes_equal(deployed->name, text_bytes(said->deployment)) &&
           hash_equal(&deployed->manifest_root, &said->manifest_root);
}

/* What a roll-back returns to: the version with these bytes that was approved there last. */
static enum tally_err gather_earlier(const struct entries *entries, const struct event *event,
                                     struct bytes environment, struct facts *facts)
{
    const struct tally_hash *root = &event->deployment.to_root;
    static const struct tally_hash any;
    struct bytes version;
    const enum tally_err err = approved_get(entries, root, environment, &version);

    if (err != TALLY_OK) return err;
    if (version.data != NULL)
        return gather_version(entries, version, root, environment, &any, facts);
    facts->facts.deploy.version_known = facts->facts.deploy.bytes_same = true;
    return TALLY_OK; /* not approved */
}

static enum tally_err gather_deployment(const struct entries *entries,
                                        const struct event *event, struct facts *facts)
{
    const struct event_deployment *said = &event->deployment;
    struct endpoint *endpoint = &facts->endpoint;
    struct decide_deploy *deploy = &facts->facts.deploy;
    static const struct tally_hash any;
    struct about about;
    const struct deployed *at;
    enum tally_err err = endpoint_get(entries, event->subject, endpoint);

    if (err == TALLY_OK)
        err = about_get(entries, event->subject, strlen(event->subject), &about);
    if (err != TALLY_OK) return err;
    facts->environment = about.environment;
    deploy->place_free =
        event->type != EVENT_DEPLOYMENT_STARTED || endpoint->next.version.size == 0;
    if (event->type == EVENT_DEPLOYMENT_STARTED) {
        deploy->place_same = true;
        return gather_version(entries, text_bytes(said->version), &said->manifest_root,
                              about.environment, &said->transition, facts);
    }
    at = event->type == EVENT_DEPLOYMENT_ACTIVATED || event->type == EVENT_DEPLOYMENT_FAILED
             ? &endpoint->next
             : &endpoint->live;
    deploy->place_same = is_deployment(at, said);
    if (!deploy->place_same) return TALLY_OK;
    if (event->type == EVENT_DEPLOYMENT_ROLLED_BACK)
        return gather_earlier(entries, event, about.environment, facts);
    err = gather_version(entries, at->version, &said->manifest_root, about.environment, &any,
                         facts);
    if (event->type != EVENT_DEPLOYMENT_ACTIVATED) {
        deploy->version_ended = false; /* what ended can and must be taken away */
        deploy->approved = true;
    }
    return err;
}

/* May these bytes run there, now? A roll-back asks little, so that one person can do it at
 * night: approved there once, and not blocked since. So does a name that points to them. */
static enum tally_err gather_standing(struct govern *govern, const struct event *event,
                                      struct facts *facts)
{
    const bool back = event->type == EVENT_DEPLOYMENT_ROLLED_BACK;
    const struct standing_question question = {.root = *artifacts_used(event),
                                               .environment = facts->environment,
                                               .version = back ? NULL : facts->version,
                                               .time_ms = govern->time_ms,
                                               .back = back || event->type == EVENT_ALIAS_SET};
    struct decide_deploy *deploy = &facts->facts.deploy;
    struct standing *standing = arena_alloc(govern->entries.arena, sizeof *standing);
    enum tally_err err = TALLY_E_NO_MEMORY;

    if (standing != NULL) err = standing_find(&govern->entries, &question, standing);
    if (err != TALLY_OK) return err;
    deploy->standing = standing->answer;
    if (!back) return TALLY_OK;
    facts->version = standing->version;
    deploy->version_ended = false;
    deploy->approved = standing->version != NULL;
    return TALLY_OK;
}

enum tally_err deployments_gather(struct govern *govern, const struct event *event,
                                  struct facts *facts)
{
    const struct entries *entries = &govern->entries;
    bool judged = deployments_judged(event->type);
    enum tally_err err;

    if (!deployments_about(event->type)) return TALLY_OK;
    if (event->type == EVENT_ALIAS_SET || event->type == EVENT_ALIAS_REMOVED) {
        err = gather_alias(entries, event, facts);
        judged = event->type == EVENT_ALIAS_SET && event->environment[0] != '\0';
    } else {
        err = gather_deployment(entries, event, facts);
    }
    if (err != TALLY_OK || facts->governance.level < LEVEL_STANDING || !judged ||
        !facts->facts.deploy.place_same)
        return err;
    return gather_standing(govern, event, facts);
}

/* ---- the rules ---- */

static void check_standing(enum standing_answer answer, struct failures *failures)
{
    static const enum rule rules[STANDING_ANSWERS] = {
        [STANDING_REVOKED] = RULE_BYTES_REVOKED,
        [STANDING_QUARANTINED] = RULE_BYTES_QUARANTINED,
        [STANDING_TAINTED] = RULE_BYTES_TAINTED,
        [STANDING_DATA] = RULE_INPUT_WITHDRAWN,
        [STANDING_FAILED] = RULE_BYTES_FAILED,
        [STANDING_RETRACTED] = RULE_GROUND_RETRACTED,
        [STANDING_IN_DOUBT] = RULE_APPROVAL_STOLEN,
        /* Of the rest the other facts say more. */
    };

    if (rules[answer] != 0) fail_if(failures, true, rules[answer]);
}

void deployments_decide(const struct decide_deploy *deploy, const struct event *event,
                        struct failures *failures)
{
    const bool alias = event->type == EVENT_ALIAS_SET || event->type == EVENT_ALIAS_REMOVED;

    if (!deployments_about(event->type)) return;
    fail_if(failures, !deploy->place_same, alias ? RULE_ALIAS_OTHER : RULE_DEPLOYMENT_OTHER);
    if (!deploy->place_same) return; /* then it is not known which version it is about */
    fail_if(failures, !deploy->place_free, RULE_DEPLOYMENT_OPEN);
    fail_if(failures, !deploy->version_known, RULE_VERSION_ABSENT);
    if (!deploy->version_known) return;
    fail_if(failures, !deploy->bytes_same, RULE_MANIFEST_MISMATCH);
    fail_if(failures, deploy->version_ended, RULE_VERSION_ENDED);
    fail_if(failures, !deploy->approved, RULE_NOT_APPROVED);
    check_standing(deploy->standing, failures);
}

/* ---- what it changes ---- */

/* One endpoint more or less serves a version. */
static enum tally_err count_live(struct govern *govern, struct bytes version,
                                 struct bytes environment, bool more)
{
    const struct entries *entries = &govern->entries;
    const char *path = text_in(govern->entries.arena, version);
    struct stage stage;
    enum tally_err err;

    if (version.size == 0) return TALLY_OK;
    if (path == NULL) return TALLY_E_NO_MEMORY;
    err = stage_get(entries, path, environment, &stage);
    if (err != TALLY_OK) return err;
    stage.live += more ? 1 : UINT32_MAX;
    return stage_put(&govern->entries, path, environment, &stage);
}

static enum tally_err change_live(struct govern *govern, struct facts *facts,
                                  struct deployed live)
{
    struct endpoint *endpoint = &facts->endpoint;
    enum tally_err err = count_live(govern, endpoint->live.version, facts->environment, false);

    if (err == TALLY_OK) err = count_live(govern, live.version, facts->environment, true);
    endpoint->live = live;
    return err;
}

static enum tally_err point(const struct entries *entries, const struct event *event)
{
    const struct event_alias *said = &event->alias;
    const struct deployed to = {.version = text_bytes(said->version),
                                .manifest_root = said->new_root};

    return alias_put(entries, event->subject, event->environment, said->alias, &to);
}

enum tally_err deployments_change(struct govern *govern, const struct event *event,
                                  struct facts *facts)
{
    const struct event_deployment *said = &event->deployment;
    const struct deployed nothing = {.version = {0}};
    struct endpoint *endpoint = &facts->endpoint;
    enum tally_err err = TALLY_OK;

    switch (event->type) {
    case EVENT_ALIAS_SET:
    case EVENT_ALIAS_REMOVED:
        return point(&govern->entries, event);
    case EVENT_DEPLOYMENT_STARTED:
        endpoint->next = (struct deployed){.version = text_bytes(said->version),
                                           .name = text_bytes(said->deployment),
                                           .manifest_root = said->manifest_root};
        break;
    case EVENT_DEPLOYMENT_ACTIVATED:
        err = change_live(govern, facts, endpoint->next);
        endpoint->next = nothing;
        break;
    case EVENT_DEPLOYMENT_FAILED:
        endpoint->next = nothing;
        break;
    case EVENT_DEPLOYMENT_ROLLED_BACK:
        err = change_live(govern, facts,
                          (struct deployed){.version = text_bytes(facts->version),
                                            .name = text_bytes(said->deployment),
                                            .manifest_root = said->to_root});
        break;
    case EVENT_DEPLOYMENT_RETIRED:
        err = change_live(govern, facts, nothing);
        break;
    default:
        return TALLY_OK;
    }
    if (err != TALLY_OK) return err;
    return endpoint_put(&govern->entries, event->subject, endpoint);
}
