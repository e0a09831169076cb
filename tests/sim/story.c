/* What clients say: a model's way through governance, chapter by chapter, from its base to an
 * endpoint and what comes after. References name events that may still be on their way, or that
 * were denied: then what follows is denied, too, the same on every member. */
#include <stdio.h>

#include "base/assert.h"
#include "crypto/hash.h"
#include "formats/event/event.h"
#include "governance/policy/policy.h"
#include "sim/world.h"
#include "support/ledger/policy_run.h"

static const char policy[] =
    "name: test\n"
    "roles: [admin, approver, evaluator]\n"
    "environments: [production]\n"
    "rules:\n"
    "  - id: 1200\n"
    "    permit: anybody\n"
    "  - id: 1300\n"
    "    require: approved\n"
    "    events: [stage.transitioned]\n"
    "    clauses:\n"
    "      - approvals: {role: [approver], count: 1, exclude: [author]}\n"
    "      - evidence: {kind: safety}\n";

/* The chapters: who tells them, in one batch each. */
enum chapter {
    CHAPTER_INPUTS,
    CHAPTER_VERSION,
    CHAPTER_EVALUATION,
    CHAPTER_REQUEST,
    CHAPTER_APPROVAL,
    CHAPTER_TRANSITION,
    CHAPTER_DEPLOYMENT,
    CHAPTER_LATER,
    CHAPTERS,
};

struct telling {
    struct world *world;
    struct story *story;
    struct bytes *events;
    uint32_t count;
};

static const char *name_of(struct telling *telling, const char *form)
{
    return fixture_payload(&telling->world->fixture, form, telling->story->number);
}

static struct tally_hash bytes_of_part(const struct story *story, uint64_t part)
{
    return fixture_hash(story->number * 8 + part + (UINT64_C(1) << 32));
}

static struct tally_hash tell(struct telling *telling, struct fixture_spec spec)
{
    const struct bytes event = fixture_event(&telling->world->fixture, &spec);

    telling->events[telling->count++] = event;
    return fixture_event_hash(event);
}

static struct tally_hash tell_payload(struct telling *telling, enum event_type type,
                                      enum fixture_who who, const char *subject,
                                      const struct tally_hash *head, const char *payload)
{
    return tell(telling, (struct fixture_spec){.type = type,
                                               .who = who,
                                               .subject = subject,
                                               .expected_head = head,
                                               .payload = payload});
}

static void tell_inputs(struct telling *telling)
{
    const struct tally_hash weights = bytes_of_part(telling->story, 0);

    telling->story->base =
        tell(telling, (struct fixture_spec){.type = EVENT_BASE_MODEL_REGISTERED,
                                            .who = FIXTURE_EVERYONE,
                                            .subject = name_of(telling, "base/s%u"),
                                            .manifest_root = &weights});
    (void)tell(telling, (struct fixture_spec){.type = EVENT_MODEL_CREATED,
                                              .who = FIXTURE_EVERYONE,
                                              .subject = name_of(telling, "model/s%u")});
    telling->story->endpoint =
        tell(telling, (struct fixture_spec){.type = EVENT_ENDPOINT_REGISTERED,
                                            .who = FIXTURE_EVERYONE,
                                            .subject = name_of(telling, "endpoint/s%u"),
                                            .parent = "production"});
}

static void tell_version(struct telling *telling)
{
    struct story *story = telling->story;
    const char *base = name_of(telling, "base/s%u");

    story->root = bytes_of_part(story, 1);
    story->head = tell(telling, (struct fixture_spec){.type = EVENT_VERSION_REGISTERED,
                                                      .who = FIXTURE_EVERYONE,
                                                      .subject = story->version,
                                                      .base = &story->base,
                                                      .base_subject = base,
                                                      .manifest_root = &story->root});
}

static void tell_request(struct telling *telling)
{
    struct story *story = telling->story;

    story->request = tell_payload(
        telling, EVENT_APPROVAL_REQUESTED, FIXTURE_EVERYONE, story->version, NULL,
        fixture_payload(
            &telling->world->fixture,
            "{\"approval_requested\": {\"environment\": \"production\", "
            "\"manifest_root\": \"%H\", \"from_stage\": \"registered\", \"to_stage\": "
            "\"approved\", \"evidence\": [\"%H\"], \"policy_digest\": \"%H\"}}",
            &story->root, &story->evaluation, &telling->world->policy_digest));
}

static void tell_approval(struct telling *telling)
{
    struct story *story = telling->story;

    story->approval = tell_payload(
        telling, EVENT_APPROVAL_GRANTED, FIXTURE_APPROVER, story->version, NULL,
        fixture_payload(
            &telling->world->fixture,
            "{\"approval_granted\": {\"environment\": \"production\", "
            "\"manifest_root\": \"%H\", \"from_stage\": \"registered\", \"to_stage\": "
            "\"approved\", \"policy_digest\": \"%H\", \"request\": \"%H\"}}",
            &story->root, &telling->world->policy_digest, &story->request));
}

static void tell_transition(struct telling *telling)
{
    struct story *story = telling->story;

    story->transition = tell_payload(
        telling, EVENT_STAGE_TRANSITIONED, FIXTURE_EVERYONE, story->version, &story->head,
        fixture_payload(
            &telling->world->fixture,
            "{\"stage_transitioned\": {\"environment\": \"production\", "
            "\"manifest_root\": \"%H\", \"from_stage\": \"registered\", \"to_stage\": "
            "\"approved\", \"request\": \"%H\", \"approvals\": [\"%H\"], "
            "\"policy_digest\": \"%H\"}}",
            &story->root, &story->request, &story->approval, &telling->world->policy_digest));
    story->head = story->transition;
}

static void tell_deployment(struct telling *telling)
{
    struct fixture *fixture = &telling->world->fixture;
    struct story *story = telling->story;
    const char *endpoint = name_of(telling, "endpoint/s%u");

    story->endpoint = tell_payload(
        telling, EVENT_DEPLOYMENT_STARTED, FIXTURE_EVERYONE, endpoint, &story->endpoint,
        fixture_payload(fixture,
                        "{\"deployment_started\": {\"deployment\": \"d\", \"version\": \"%s\", "
                        "\"manifest_root\": \"%H\", \"transition\": \"%H\"}}",
                        story->version, &story->root, &story->transition));
    story->endpoint = tell_payload(
        telling, EVENT_DEPLOYMENT_ACTIVATED, FIXTURE_EVERYONE, endpoint, &story->endpoint,
        fixture_payload(fixture,
                        "{\"deployment_activated\": {\"deployment\": \"d\", \"manifest_root\": "
                        "\"%H\"}}",
                        &story->root));
}

/* Bytes are quarantined, and mostly released; or their base gets old. */
static void tell_later(struct telling *telling)
{
    struct fixture *fixture = &telling->world->fixture;
    struct story *story = telling->story;
    const struct tally_hash weights = bytes_of_part(story, 0);
    struct tally_hash begun;

    if (world_chance(telling->world, 50)) {
        (void)tell_payload(telling, EVENT_BASE_MODEL_STATUS, FIXTURE_EVERYONE,
                           name_of(telling, "base/s%u"), NULL,
                           fixture_payload(fixture,
                                           "{\"base_model_status\": {\"status\": "
                                           "\"BASE_STATUS_DEPRECATED\", \"manifest_root\": "
                                           "\"%H\"}}",
                                           &weights));
        return;
    }
    begun =
        tell_payload(telling, EVENT_VERSION_QUARANTINED, FIXTURE_EVERYONE, story->version, NULL,
                     fixture_payload(fixture,
                                     "{\"version_quarantined\": {\"manifest_root\": \"%H\", "
                                     "\"cause\": \"QUARANTINE_CAUSE_SAFETY\"}}",
                                     &story->root));
    if (world_chance(telling->world, 20)) return;
    (void)tell_payload(telling, EVENT_VERSION_RELEASED, FIXTURE_EVERYONE, story->version, NULL,
                       fixture_payload(fixture,
                                       "{\"version_released\": {\"manifest_root\": \"%H\", "
                                       "\"quarantine\": \"%H\", \"report_digest\": \"%H\"}}",
                                       &story->root, &begun, &begun));
}

static enum fixture_who tell_chapter(struct telling *telling, enum chapter chapter)
{
    struct story *story = telling->story;

    switch (chapter) {
    case CHAPTER_INPUTS:
        tell_inputs(telling);
        return FIXTURE_EVERYONE;
    case CHAPTER_VERSION:
        tell_version(telling);
        return FIXTURE_EVERYONE;
    case CHAPTER_EVALUATION:
        story->evaluation =
            tell(telling, (struct fixture_spec){.type = EVENT_EVALUATION_RECORDED,
                                                .who = FIXTURE_EVALUATOR,
                                                .subject = story->version,
                                                .manifest_root = &story->root,
                                                .failed = world_chance(telling->world, 20)});
        return FIXTURE_EVALUATOR;
    case CHAPTER_REQUEST:
        tell_request(telling);
        return FIXTURE_EVERYONE;
    case CHAPTER_APPROVAL:
        tell_approval(telling);
        return FIXTURE_APPROVER;
    case CHAPTER_TRANSITION:
        tell_transition(telling);
        return FIXTURE_EVERYONE;
    case CHAPTER_DEPLOYMENT:
        tell_deployment(telling);
        return FIXTURE_EVERYONE;
    case CHAPTER_LATER:
        tell_later(telling);
        return FIXTURE_EVERYONE;
    case CHAPTERS:
        break;
    }
    UNREACHABLE("enum chapter");
}

uint32_t story_next(struct world *world, struct story *story, struct bytes *ret_events,
                    enum fixture_who *ret_who)
{
    struct telling telling = {.world = world, .story = story, .events = ret_events};

    /* Client 0, which publishes the policy, may start late. */
    if (hash_is_zero(&world->policy_digest))
        policy_digest(policy_run_text(world->fixture.arena, policy), &world->policy_digest);
    if (story->chapter == CHAPTER_INPUTS) {
        story->number = world->next_subject++;
        snprintf(story->version, sizeof story->version, "model/s%llu/version/1",
                 (unsigned long long)story->number);
    }
    *ret_who = tell_chapter(&telling, (enum chapter)story->chapter);
    story->chapter = (story->chapter + 1) % CHAPTERS;
    return telling.count;
}

struct bytes story_policy(struct world *world, struct tally_hash *ret_hashes,
                          uint32_t *ret_count)
{
    static const enum fixture_who who[] = {FIXTURE_ADMIN, FIXTURE_EVERYONE};
    static const uint8_t meanings[] = {MEANING_AUTHOR, MEANING_APPROVE};
    struct fixture *fixture = &world->fixture;
    const struct bytes encoded = policy_run_text(fixture->arena, policy);
    struct event_signer signers[2];
    struct fixture_spec specs[] = {{.type = EVENT_ENVIRONMENT_REGISTERED,
                                    .subject = "environment/production",
                                    .parent = ""},
                                   {.type = EVENT_POLICY_PUBLISHED,
                                    .subject = "policy/test",
                                    .policy = encoded,
                                    .version = 1}};
    struct bytes events[2];

    for (uint32_t i = 0; i < 2; i++) {
        fixture_key_id(fixture, who[i], &signers[i].key_id);
        signers[i].meaning = meanings[i];
    }
    for (uint32_t i = 0; i < 2; i++) {
        specs[i].who = FIXTURE_ADMIN;
        specs[i].signers = signers;
        specs[i].signers_count = 2;
        events[i] = fixture_event(fixture, &specs[i]);
        ret_hashes[i] = fixture_event_hash(events[i]);
    }
    *ret_count = 2;
    return fixture_batch_of(fixture, who, meanings, 2, events, 2);
}
