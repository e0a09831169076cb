#include "eligibility/driver.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "crypto/hash.h"
#include "formats/event/draft.h"
#include "formats/event/json/event_describe.h"
#include "formats/event/level.h"
#include "formats/record/genesis.h"
#include "governance/eligibility/ancestry.h"
#include "governance/eligibility/input_classes.h"
#include "governance/eligibility/input_licences.h"
#include "governance/policy/policy.h"
#include "governance/rule_table/rules.h"
#include "governance/state/registration.h"
#include "governance/state/results.h"
#include "governance/state/subject.h"
#include "ledger/storage/entries.h"
#include "support/ledger/policy_run.h"
#include "support/ledger/transcript.h"
#include "support/pair_signer.h"
#include "support/store_mem.h"

enum { PEOPLE_MAX = 64, ROLES_MAX = 8, STEPS_MAX = 16384, NAME_SIZE = 16, HEX_SIZE = 65 };

static struct person {
    char name[NAME_SIZE];
    struct sign_key key;
} people[PEOPLE_MAX];

static struct step {
    char hash[HEX_SIZE];
    uint64_t index;
} steps[STEPS_MAX];

void driver_must(const struct driver *driver, enum tally_err err)
{
    if (err == TALLY_OK) return;
    (void)fprintf(stderr, "%s: %s\n", tally_err_name(err), driver->diag.text);
    UNREACHABLE("a request failed");
}

char *driver_word(char **request)
{
    char *word = strsep(request, " ");

    ASSERT(word != NULL);
    return word;
}

static uint64_t next_number(char **request)
{
    return strtoull(driver_word(request), NULL, 10);
}

static void *allocate(struct driver *driver, size_t count, size_t size)
{
    void *memory = arena_zalloc(driver->scratch, count, size);

    ASSERT(memory != NULL);
    return memory;
}

static char *hex_of(struct driver *driver, const void *data, size_t size)
{
    char *hex = allocate(driver, 2 * size + 1, 1);

    bytes_hex(data, size, hex);
    return hex;
}

/* A person's key is derived from the name when it is first needed. */
static const struct person *person_named(const char *name)
{
    struct person *person = people;
    struct tally_hash seed;

    while (person->name[0] != '\0' && strcmp(person->name, name) != 0) person++;
    if (person->name[0] != '\0') return person;
    ASSERT(person + 1 < people + PEOPLE_MAX && strlen(name) < NAME_SIZE);
    (void)snprintf(person->name, NAME_SIZE, "%s", name);
    hash_sha256(name, strlen(name), &seed);
    sign_keypair_from_seed(seed.bytes, &person->key);
    return person;
}

/* ---- a new ledger ---- */

static struct event_principal principal_of(struct driver *driver, char *text)
{
    const struct person *person = person_named(strsep(&text, ":"));
    const char **roles = (const char **)allocate(driver, ROLES_MAX, sizeof *roles);
    struct event_principal principal = {
        .id = person->name,
        .kind = strncmp(person->name, "job", 3) == 0 ? 2 : 1, /* a service or a person */
        .keys_count = 1,
        .public_keys = (const uint8_t(*)[EVENT_KEY_BYTES])person->key.public_key,
        .roles = roles};

    while (text != NULL && text[0] != '\0' && principal.roles_count < ROLES_MAX)
        roles[principal.roles_count++] = strsep(&text, ",");
    return principal;
}

/* Replace the genesis of the fixture with one that has the request's policy and people. */
static void seal_genesis(struct driver *driver, char *request)
{
    struct fixture *fixture = &driver->run.fixture;
    struct event_principal principals[PEOPLE_MAX];
    struct genesis *genesis = allocate(driver, 1, sizeof *genesis);
    struct genesis_spec spec = {
        .name = FIXTURE_LEDGER_NAME,
        .time_ms = FIXTURE_TIME_MS,
        .feature_level = (uint32_t)next_number(&request),
        .config = &fixture->config,
        .root_threshold = 1,
        .root_keys_count = 1,
        .root_keys = (const uint8_t(*)[SIGN_PUBLIC_BYTES])fixture->root.public_key,
        .principals = principals};
    const char *hex = driver_word(&request);
    uint8_t *policy = allocate(driver, strlen(hex) / 2, 1);
    struct arena *arena = fixture->arena;
    struct tally_diag *diag = &driver->diag;
    struct bytes file, record;

    spec.policy = bytes_of(policy, strlen(hex) / 2);
    ASSERT(bytes_unhex(hex, strlen(hex), policy, spec.policy.size));
    while (request != NULL && spec.principals_count < PEOPLE_MAX)
        principals[spec.principals_count++] = principal_of(driver, driver_word(&request));
    driver_must(driver, genesis_new(&spec, arena, &file, diag));
    driver_must(driver, genesis_decode(file, arena, genesis, diag));
    driver_must(driver, genesis_sign(genesis, SIGNER_OF_PAIR(&fixture->root), arena,
                                     &fixture->genesis_file, diag));
    driver_must(driver, genesis_decode(fixture->genesis_file, arena, genesis, diag));
    driver_must(driver, genesis_seal(genesis, arena, &record, &fixture->ledger_id,
                                     &fixture->genesis_block, diag));
}

static void close_ledger(struct driver *driver)
{
    programs_close();
    disclosure_close(driver);
    driver->signs = false;
    replay_close(driver->replay);
    driver->replay = NULL;
    driver->trust = (struct bytes){0};
    ledger_close(driver->run.ledger);
    if (driver->run.store != NULL) store_close(driver->run.store);
}

static void open_ledger(struct driver *driver, char *request)
{
    struct ledger_run *run = &driver->run;

    close_ledger(driver);
    arena_reset(run->fixture.arena);
    run->result.boundary = false;
    seal_genesis(driver, request);
    fixture_chain_begin(&run->fixture, &run->chain);
    run->chain.is_unsigned = true;
    driver_must(driver, store_mem_open(&run->store));
    driver_must(driver, ledger_create(run->store, run->fixture.genesis_file, &driver->diag));
    driver_must(driver, ledger_open(run->store, &run->ledger, &driver->diag));
    transcript_records(run, 0);
}

/* ---- events ---- */

/* Replace "@STEP" and "#STEP". */
static struct bytes expand(struct driver *driver, const char *text)
{
    const size_t size = strlen(text) * HEX_SIZE / 4 + HEX_SIZE;
    char *json = arena_alloc(driver->scratch, size);
    size_t used = 0;

    ASSERT(json != NULL);
    while (*text != '\0') {
        char *end;
        const char *start = text++;

        json[used++] = *start;
        if (*start != '"' || (*text != '@' && *text != '#')) continue;
        const unsigned long step = strtoul(text + 1, &end, 10);

        ASSERT(step < STEPS_MAX && *end == '"');
        used--;
        if (*text == '@')
            used += (size_t)snprintf(json + used, size - used, "\"%s\"", steps[step].hash);
        else
            used += (size_t)snprintf(json + used, size - used, "%" PRIu64, steps[step].index);
        text = end + 1;
    }
    return bytes_of(json, used);
}

/* Events list hashes in ascending order. */
static void sort_hashes(json_t *list)
{
    for (size_t i = 1; i < json_array_size(list); i++) {
        json_t *hash = json_incref(json_array_get(list, i));
        size_t to = 0;

        while (strcmp(json_string_value(json_array_get(list, to)), json_string_value(hash)) < 0)
            to++;
        ASSERT(json_array_remove(list, i) == 0 && json_array_insert_new(list, to, hash) == 0);
    }
}

/* Fill in an expected_head that is present but empty. */
static void claim_head(struct driver *driver, json_t *draft)
{
    const char *subject = json_string_value(json_object_get(draft, "subject"));
    json_t *head = json_object_get(draft, "expected_head");
    struct subject_state found;

    if (head == NULL || json_string_length(head) > 0) return;
    if (ledger_read_subject(driver->run.store, subject, &found, NULL) != TALLY_OK)
        found.head = fixture_hash(0); /* the ledger will deny the event */
    ASSERT(json_string_set(head, hex_of(driver, &found.head, sizeof found.head)) == 0);
}

/* Returns no data if the event is malformed. */
static struct bytes encode_event(struct driver *driver, char *names, const char *json)
{
    struct tally_signer signers[LIMIT_EVENT_SIGNERS];
    struct draft_fill fill = {.ledger_id = &driver->run.fixture.ledger_id,
                              .signers = signers,
                              .time_ms = driver->run.chain.time_ms};
    struct bytes event;
    struct event decoded;
    json_t *draft;

    if (strcmp(names, "ROOT") == 0) {
        signers[fill.signers_count++] =
            (struct tally_signer){.public_key = driver->run.fixture.root.public_key};
        names = NULL;
    }
    while (names != NULL && fill.signers_count < LIMIT_EVENT_SIGNERS) {
        char *name = strsep(&names, ",");
        const struct person *person = person_named(name);

        signers[fill.signers_count++] = (struct tally_signer){
            .name = strsep(&name, "."), .public_key = person->key.public_key};
    }
    driver_must(driver, draft_parse(expand(driver, json), &draft, &driver->diag));
    sort_hashes(json_object_get(json_object_get(draft, "approval_requested"), "evidence"));
    sort_hashes(json_object_get(json_object_get(draft, "stage_transitioned"), "approvals"));
    claim_head(driver, draft);
    if (draft_encode(draft, &fill, driver->scratch, &event, &driver->diag) != TALLY_OK ||
        event_decode(event, driver->scratch, &decoded, &driver->diag) != TALLY_OK)
        event = (struct bytes){0};
    json_decref(draft);
    return event;
}

/* The batch of one event, with the right public keys. Before `sign`, signatures are zeros. */
static struct bytes batch_of(struct driver *driver, struct bytes encoded)
{
    struct batch_signer signers[LIMIT_GENESIS_SIGNERS];
    struct event event;
    struct batch batch;

    driver_must(driver, event_decode(encoded, driver->scratch, &event, &driver->diag));
    batch_if_signed(&event, signers, &batch);
    for (const struct person *person = people; person->name[0] != '\0'; person++) {
        struct tally_hash id;

        sign_key_id(person->key.public_key, &id);
        for (uint32_t i = 0; i < batch.signers_count; i++) {
            if (!hash_equal(&id, &signers[i].key_id)) continue;
            signers[i].public_key = bytes_of(person->key.public_key, SIGN_PUBLIC_BYTES);
            if (!driver->signs) continue;
            driver_must(driver, batch_sign_by(&encoded, 1, &driver->run.fixture.ledger_id,
                                              signers[i].meaning, SIGNER_OF_PAIR(&person->key),
                                              &signers[i], &driver->diag));
        }
    }
    return batch_encode(&encoded, 1, signers, batch.signers_count, driver->scratch);
}

/* Apply a block with one batch, or a boundary block if `batch` is NULL. */
static void apply_block(struct driver *driver, const struct bytes *batch,
                        struct ledger_block_result *ret_result)
{
    struct ledger_run *run = &driver->run;
    const struct bytes block = fixture_block_events(&run->fixture, &run->chain, batch == NULL,
                                                    batch, batch == NULL ? 0 : 1);

    replay_close(driver->replay);
    driver->replay = NULL;
    fixture_store_block(run->store, &run->chain, block);
    driver_must(driver, ledger_apply(run->ledger, block, true, ret_result, &driver->diag));
}

void driver_checkpoint(struct driver *driver)
{
    apply_block(driver, NULL, &driver->run.result);
    driver_must(driver, ledger_flush(driver->run.ledger, &driver->diag));
    transcript_records(&driver->run, driver->run.result.first_record);
}

static void put_decision(const struct ledger_event_result *result)
{
    ASSERT(result->outcome == LEDGER_RECORDED);
    printf("%s", result->allowed ? "allowed" : "denied");
    for (uint16_t i = 0; i < result->failed_rules_count; i++) {
        const uint16_t rule = result->failed_rules[i];

        if (rule < RULES_OF_POLICY)
            printf(" %s", rule_name(rule));
        else
            printf(" %u", (unsigned)rule);
    }
}

static void put_dry_run(struct driver *driver, struct bytes event, bool may_be_refused)
{
    struct ledger_event_result result = {0};
    bool slip = false;
    enum tally_err err = TALLY_E_MALFORMED;

    if (event.data != NULL)
        err = ledger_ask(driver->run.store, event, driver->run.chain.time_ms, NULL,
                         driver->scratch, &result, &slip, &driver->diag);
    if (may_be_refused &&
        (err == TALLY_E_MALFORMED || err == TALLY_E_SIGNERS || err == TALLY_E_UNKNOWN_KEY)) {
        printf("refused");
        return;
    }
    driver_must(driver, err);
    put_decision(&result);
    transcript_line("precondition_failure %d", slip);
    if (result.why != NULL) transcript_line("explanation %s", result.why);
}

static void decide_event(struct driver *driver, const char *verb, char *request)
{
    struct ledger_run *run = &driver->run;
    const uint64_t step = next_number(&request);
    char *names = driver_word(&request);
    const struct bytes event = encode_event(driver, names, request);
    struct ledger_block_result block;

    ASSERT(step < STEPS_MAX);
    if (strcmp(verb, "dry") == 0 || strcmp(verb, "try") == 0) {
        put_dry_run(driver, event, verb[0] == 't');
        return;
    }
    driver_must(driver, event.data == NULL ? TALLY_E_MALFORMED : TALLY_OK);
    if (strcmp(verb, "effects") == 0) {
        disclosure_put_effects(driver, event);
        return;
    }
    if (strcmp(verb, "remarks") == 0) {
        disclosure_put_remarks(driver, event);
        return;
    }
    const struct bytes batch = batch_of(driver, event);

    apply_block(driver, &batch, &block);
    ASSERT(block.events_count == 1);
    put_decision(block.events);
    bytes_hex(block.events->event_hash.bytes, TALLY_HASH_BYTES, steps[step].hash);
    steps[step].index = block.events->index;
    driver_must(driver, ledger_flush(run->ledger, &driver->diag));
    transcript_records(run, block.first_record);
}

/* ---- requests ---- */

static void put_policy(struct driver *driver, const char *yaml)
{
    const struct bytes policy = policy_run_text(driver->scratch, yaml);
    struct tally_hash digest;

    policy_digest(policy, &digest);
    printf("%s %s", hex_of(driver, policy.data, policy.size),
           hex_of(driver, &digest, sizeof digest));
}

static void put_results(struct driver *driver, const char *version)
{
    const struct entries entries =
        entries_stored(driver->run.store, driver->scratch, &driver->diag);
    struct registration registration;
    uint32_t count = 0;

    driver_must(driver, registration_get(&entries, version, &registration));
    driver_must(driver, results_count(&entries, registration_results(&registration), &count));
    for (uint32_t i = 0; i < count; i++) {
        struct result result;
        uint32_t step = 1;

        driver_must(driver,
                    result_get(&entries, registration_results(&registration), i, &result));
        const char *hash = hex_of(driver, &result.event, sizeof result.event);

        while (step < STEPS_MAX && strcmp(steps[step].hash, hash) != 0) step++;
        printf("%u ", step);
    }
}

static struct class_value class_of(struct driver *driver, const char *subject)
{
    const struct entries entries =
        entries_stored(driver->run.store, driver->scratch, &driver->diag);
    struct input_classes classes;
    struct concerns concerns;
    struct inquiry inquiry;

    driver_must(driver, inquiry_open(&entries, driver->run.chain.time_ms, &inquiry));
    driver_must(driver, concerns_find(&inquiry, subject, NULL, &concerns));
    driver_must(driver, input_classes_find(&entries, &concerns.provenance, &classes));
    return classes.value;
}

static void put_class(struct driver *driver, const char *subject)
{
    const struct class_value value = class_of(driver, subject);

    printf("%u %s", value.highest, class_word(class_value_class(&value)));
}

static void put_lineage(struct driver *driver, const char *subject)
{
    const struct entries entries =
        entries_stored(driver->run.store, driver->scratch, &driver->diag);
    struct input_licences licences;
    struct concerns concerns;
    struct inquiry inquiry;
    uint8_t tier = 0;

    driver_must(driver, inquiry_open(&entries, driver->run.chain.time_ms, &inquiry));
    driver_must(driver, concerns_find(&inquiry, subject, NULL, &concerns));
    driver_must(driver, input_licences_find(&entries, &concerns.provenance, &licences));
    driver_must(driver, ancestry_applied_tier(&inquiry, &concerns, &tier));
    printf("tier:%u class:%u", tier, class_of(driver, subject).highest);
    for (uint32_t i = 1; i < concerns.provenance.count; i++)
        printf(" input:%s:%d", concerns.provenance.items[i].subject,
               (int)concerns.provenance.items[i].link);
    for (uint32_t i = 0; i < licences.count; i++)
        printf(" licence:%s:%s", licences.items[i].input, licences.items[i].text);
    for (uint32_t i = 0; i < concerns.count; i++) {
        const struct concern *concern = &concerns.items[i];

        if (concern->reason == REASON_NONE) continue;
        printf(" finding:%" PRIu64, concern->finding->index);
        if (concern->binding) printf(" finding:%" PRIu64 ":binding", concern->finding->index);
    }
}

static void put_support(struct driver *driver, uint32_t level)
{
    const struct fixture *fixture = &driver->run.fixture;
    uint8_t message[LEVEL_MESSAGE_BYTES], signature[SIGN_SIGNATURE_BYTES];

    level_message(&fixture->ledger_id, level, message);
    sign_detached(&fixture->members[0].peer, message, sizeof message, signature);
    printf("%s", hex_of(driver, signature, sizeof signature));
}

static void put_types(void)
{
    for (size_t i = 0; i < EVENT_TYPES_COUNT; i++) {
        json_t *description = event_description(event_types[i]->type);

        ASSERT(json_dumpf(description, stdout, JSON_COMPACT) == 0);
        (void)putchar('\t');
        json_decref(description);
    }
}

static void reply(struct driver *driver, char *request)
{
    const char *verb = driver_word(&request);
    struct tally_hash id;

    if (strcmp(verb, "event") == 0 || strcmp(verb, "dry") == 0 || strcmp(verb, "try") == 0 ||
        strcmp(verb, "effects") == 0 || strcmp(verb, "remarks") == 0) {
        decide_event(driver, verb, request);
    } else if (strcmp(verb, "open-requests") == 0) {
        disclosure_put_requests(driver);
    } else if (strcmp(verb, "notices") == 0) {
        disclosure_put_notices(driver);
    } else if (strcmp(verb, "checkpoint") == 0) {
        driver_checkpoint(driver);
        transcript_entries(&driver->run);
    } else if (strcmp(verb, "sign") == 0) {
        driver->signs = true;
    } else if (strcmp(verb, "clock") == 0) {
        driver->run.chain.time_ms = next_number(&request);
    } else if (strcmp(verb, "open") == 0) {
        open_ledger(driver, request);
    } else if (strcmp(verb, "policy") == 0) {
        put_policy(driver, request);
    } else if (strcmp(verb, "support") == 0) {
        put_support(driver, (uint32_t)next_number(&request));
    } else if (strcmp(verb, "types") == 0) {
        put_types();
    } else if (strcmp(verb, "results") == 0) {
        put_results(driver, request);
    } else if (strcmp(verb, "lineage") == 0) {
        put_lineage(driver, request);
    } else if (strcmp(verb, "class") == 0) {
        put_class(driver, request);
    } else if (strcmp(verb, "caps") == 0) {
        caps_put();
    } else if (strcmp(verb, "key") == 0) {
        sign_key_id(person_named(request)->key.public_key, &id);
        printf("%s", hex_of(driver, &id, sizeof id));
    } else if (strcmp(verb, "public") == 0) {
        printf("%s", hex_of(driver, person_named(request)->key.public_key, SIGN_PUBLIC_BYTES));
    } else if (!surfaces_reply(driver, verb, request) &&
               !programs_reply(driver, verb, request)) {
        UNREACHABLE("an unknown request");
    }
    printf("\n");
}

int main(void)
{
    static char replies[1 << 20];
    static struct driver driver;
    char *line = NULL;
    size_t capacity = 0;

    ASSERT(setvbuf(stdout, replies, _IOFBF, sizeof replies) == 0);
    fixture_open(&driver.run.fixture, 1);
    driver_must(&driver, arena_open(0, &driver.scratch));
    while (getline(&line, &capacity, stdin) > 0) {
        line[strcspn(line, "\n")] = '\0';
        arena_reset(driver.scratch);
        if (strcmp(line, "flush") == 0)
            ASSERT(fflush(stdout) == 0);
        else
            reply(&driver, line);
    }
    free(line);
    close_ledger(&driver);
    arena_close(driver.scratch);
    fixture_close(&driver.run.fixture);
    return 0;
}
