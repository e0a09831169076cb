#include "ageing/recorder.h"

#include <ctype.h>
#include <glob.h>
#include <inttypes.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "ageing/faults.h"
#include "base/assert.h"
#include "base/os/file.h"
#include "base/os/scratch.h"
#include "crypto/hash.h"
#include "formats/event/event_types.h"
#include "formats/event/json/event_describe.h"
#include "formats/event/json/event_json.h"
#include "formats/record/genesis.h"
#include "governance/rule_table/rules.h"
#include "governance/state/subject.h"
#include "support/event_text.h"
#include "support/ledger/policy_run.h"
#include "support/ledger/transcript.h"
#include "support/pair_signer.h"
#include "support/store_mem.h"

enum { EVENT_MS = 1000, TEXT_SIZE = 64 * 1024, ENTRIES_EVERY_DAYS = 30 };

struct tally_diag last_diag;

static struct ledger_run run;
static struct arena *strings;
static uint64_t start_ms;
static unsigned day;
static bool is_on_disk;
static FILE *withheld;   /* or NULL */
static char spare[1024]; /* the folder of the database that gets the withheld events */
static unsigned team;
static uint64_t next_delay_ms;    /* or 0 */
static struct recorded next_head; /* if it is `allowed` */

void must(enum tally_err err)
{
    if (err == TALLY_OK) return;
    (void)fprintf(stderr, "day %u: %s: %s\n", day, tally_err_name(err), last_diag.text);
    UNREACHABLE("the history cannot go on");
}

/* ---- strings ---- */

static char *new_string(size_t length)
{
    if (strings == NULL) must(arena_open(0, &strings));
    char *string = arena_alloc(strings, length + 1);

    ASSERT(string != NULL);
    return string;
}

__attribute__((format(printf, 1, 0))) static const char *text_of(const char *format,
                                                                 va_list arguments)
{
    static char buffer[TEXT_SIZE];
    const int length = vsnprintf(buffer, sizeof buffer, format, arguments);

    ASSERT(length >= 0 && length < TEXT_SIZE);
    return memcpy(new_string((size_t)length), buffer, (size_t)length + 1);
}

const char *text(const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    const char *string = text_of(format, arguments);
    va_end(arguments);
    return string;
}

const char *hex(const void *data, size_t size)
{
    char *string = new_string(2 * size);

    bytes_hex(data, size, string);
    return string;
}

struct tally_hash hash_of(const char *name)
{
    struct tally_hash hash;

    hash_sha256(name, strlen(name), &hash);
    return hash;
}

const char *digest(const char *name)
{
    const struct tally_hash hash = hash_of(name);

    return hex(&hash, sizeof hash);
}

static int compare_strings(const void *a, const void *b)
{
    return strcmp(*(const char *const *)a, *(const char *const *)b);
}

const char *sorted_hashes(const char **hashes, size_t count)
{
    const char *items = "";

    qsort((void *)hashes, count, sizeof *hashes, compare_strings);
    for (size_t i = 0; i < count; i++)
        items = text("%s%s'%s'", items, i == 0 ? "" : ", ", hashes[i]);
    return text("[%s]", items);
}

/* ---- the ledger ---- */

/* Give the ledger a log key, with which the fixture then signs checkpoints. The key is random.
 * Without one, a real node would begin by changing the Config. */
static struct bytes make_log_key(struct fixture *fixture)
{
    const struct sign_key own = fixture->members[0].log;
    struct bytes sealed;

    must(genesis_key_new(&fixture->config, fixture->arena, &sealed));
    ASSERT(genesis_key_open(sealed, &own, fixture->config.log_key, &fixture->members[0].log));
    return sealed;
}

static void seal_genesis(const struct recorder_start *start)
{
    static const char *const roles[] = {"admin"};
    static struct genesis genesis;
    struct fixture *fixture = &run.fixture;
    struct arena *arena = fixture->arena;
    struct event_principal admins[2];
    struct bytes file, first_record;

    for (unsigned i = 0; i < 2; i++)
        admins[i] = (struct event_principal){.id = start->admins[i]->name,
                                             .kind = 1, /* a person */
                                             .keys_count = 1,
                                             .public_keys = &start->admins[i]->key.public_key,
                                             .roles_count = 1,
                                             .roles = roles};
    struct genesis_spec spec = {
        .name = FIXTURE_LEDGER_NAME,
        .time_ms = start->time_ms,
        .feature_level = start->level,
        .config = &fixture->config,
        .policy = policy_run_text(arena, start->policy),
        .root_threshold = 1,
        .root_keys_count = 1,
        .root_keys = (const uint8_t(*)[SIGN_PUBLIC_BYTES])fixture->root.public_key,
        .principals_count = 2,
        .principals = admins};

    memcpy(fixture->config.members[0].tls_key, fixture->members[0].tls.public_key,
           SIGN_PUBLIC_BYTES);
    if (is_on_disk) spec.sealed_log_key = make_log_key(fixture);
    must(genesis_new(&spec, arena, &file, &last_diag));
    must(genesis_decode(file, arena, &genesis, &last_diag));
    must(genesis_sign(&genesis, SIGNER_OF_PAIR(&fixture->root), arena, &fixture->genesis_file,
                      &last_diag));
    must(genesis_decode(fixture->genesis_file, arena, &genesis, &last_diag));
    must(genesis_seal(&genesis, arena, &first_record, &fixture->ledger_id,
                      &fixture->genesis_block, &last_diag));
}

void recorder_open(const struct recorder_start *start)
{
    start_ms = start->time_ms;
    is_on_disk = start->database != NULL;
    transcript_line("request open %u %s", start->level, digest(start->policy));
    fixture_open(&run.fixture, 1);
    seal_genesis(start);
    fixture_chain_begin(&run.fixture, &run.chain);
    run.chain.is_unsigned = !is_on_disk;
    if (is_on_disk) {
        must(store_rocksdb_create(start->database, &last_diag));
        must(store_rocksdb_open(start->database, &run.store, &last_diag));
    } else {
        must(store_mem_open(&run.store));
    }
    must(ledger_create(run.store, run.fixture.genesis_file, &last_diag));
    must(ledger_open(run.store, &run.ledger, &last_diag));
    transcript_records(&run, 0);
}

void recorder_close(void)
{
    transcript_entries(&run);
    ledger_run_close(&run);
    if (withheld != NULL) {
        must(fclose(withheld) == 0 ? TALLY_OK : TALLY_E_IO);
        scratch_remove(spare);
    }
    arena_close(strings);
    strings = NULL;
}

static void copy_to_spare(const char *folder, const char *name)
{
    uint8_t *data = NULL;
    size_t size = 0;

    must(file_read(text("%s/%s", folder, name), INT32_MAX, &data, &size, &last_diag));
    must(file_write(text("%s/%s", spare, name), bytes_of(data, size), 0600, &last_diag));
    free(data);
}

void recorder_withhold(const char *folder)
{
    glob_t files = {0};

    ledger_close(run.ledger);
    store_close(run.store);
    (void)snprintf(spare, sizeof spare, "%s/spare", folder);
    withheld = fopen(text("%s/withheld.txt", folder), "we");
    if (withheld == NULL || mkdir(spare, 0700) != 0 || mkdir(text("%s/db", spare), 0700) != 0 ||
        glob(text("%s/db/*", folder), 0, NULL, &files) != 0)
        must(TALLY_E_IO);
    for (size_t i = 0; i < files.gl_pathc; i++)
        copy_to_spare(folder, files.gl_pathv[i] + strlen(folder) + 1);
    globfree(&files);
    must(store_rocksdb_open(text("%s/db", spare), &run.store, &last_diag));
    must(ledger_open(run.store, &run.ledger, &last_diag));
}

void recorder_set_team(unsigned number)
{
    team = number;
}

struct ledger_run *recorder_run(void)
{
    return &run;
}

uint32_t recorder_level(void)
{
    return ledger_level(run.ledger);
}

/* Store and apply a block. The caller flushes it. */
static void apply(struct bytes block)
{
    const struct store_hard_state state = {.term = run.chain.term, .commit = run.chain.index};
    const struct store_block stored = {.index = run.chain.index, .data = block};
    const struct store_append append = {
        .hard_state = &state, .blocks = &stored, .blocks_count = 1, .unsynced = is_on_disk};

    must(store_append(run.store, &append, &last_diag));
    must(ledger_apply(run.ledger, block, true, &run.result, &last_diag));
    ASSERT(run.result.voids_count == 0);
}

static void flush(void)
{
    must(ledger_flush(run.ledger, &last_diag));
    transcript_records(&run, run.result.first_record);
}

void recorder_checkpoint(void)
{
    arena_reset(run.fixture.arena);
    if (run.result.boundary && run.result.time_ms == now_ms()) return;
    apply(fixture_block_events(&run.fixture, &run.chain, true, NULL, 0));
    flush();
}

uint64_t recorder_complete_change(void)
{
    struct fixture *fixture = &run.fixture;
    struct bytes config;
    uint64_t authorised;

    must(ledger_read_pending(run.store, fixture->arena, &config, &authorised, &last_diag));
    must(ledger_config_decode(config, fixture->arena, &fixture->config, &last_diag));
    apply(fixture_block(fixture, &run.chain, BLOCK_CONFIG, false, config));
    flush();
    return run.result.first_record;
}

/* ---- the clock ---- */

unsigned today(void)
{
    return day;
}

uint64_t now_ms(void)
{
    return run.chain.time_ms;
}

void recorder_end_day(void)
{
    transcript_line("request end of day %u", day);
    recorder_checkpoint();
    if (day % ENTRIES_EVERY_DAYS == 0) transcript_entries(&run);
    arena_reset(strings);
    day++;
    ASSERT(now_ms() < start_ms + day * DAY_MS);
    run.chain.time_ms = start_ms + day * DAY_MS;
}

/* ---- events ---- */

struct draft {
    const struct event_type_info *type;
    const struct actor *signers; /* the actor first */
    uint32_t signers_count;      /* 1 or 2 */
    const char *subject, *body;
};

static uint8_t meaning_of(const struct draft *draft, uint32_t signer)
{
    return signer == 0 ? event_actor_meaning(draft->type->type) : MEANING_APPROVE;
}

static const char *required_signer(const struct draft *draft, uint32_t signer)
{
    char meaning[NAME_SIZE];

    (void)snprintf(meaning, sizeof meaning, "%s",
                   event_meaning_name(meaning_of(draft, signer)));
    for (char *c = meaning; *c != '\0'; c++) *c = (char)toupper((unsigned char)*c);
    return text("{'key_id': '%s', 'meaning': 'MEANING_%s'}", draft->signers[signer].key_id,
                meaning);
}

static const char *required_signers(const struct draft *draft)
{
    if (draft->signers_count == 1) return required_signer(draft, 0);
    const uint32_t first = strcmp(draft->signers[0].key_id, draft->signers[1].key_id) > 0;

    return text("%s, %s", required_signer(draft, first), required_signer(draft, 1 - first));
}

static const char *expected_head(const struct draft *draft)
{
    struct subject_state subject;

    if (draft->type->head != HEAD_CLAIMED) return "";
    if (next_head.allowed) return next_head.hash;
    must(ledger_read_subject(run.store, draft->subject, &subject, &last_diag));
    return hex(&subject.head, sizeof subject.head);
}

/* Each call gives the event another id. */
static struct bytes encode(const struct draft *draft)
{
    struct fixture *fixture = &run.fixture;
    uint8_t id[EVENT_ID_BYTES];
    struct bytes event;

    event_id_make(now_ms(), fixture_hash(fixture->ids++).bytes, id);
    char *json = arena_strdup(
        fixture->arena,
        text("{'schema': 1, 'ledger_id': '%s', 'event_id': '%s', 'subject': '%s', "
             "'expected_head': '%s', 'actor': 'principal/%s', 'required_signers': [%s], "
             "'claimed_time_ms': %" PRIu64 ", '%s': %s}",
             hex(&fixture->ledger_id, TALLY_HASH_BYTES), hex(id, sizeof id), draft->subject,
             expected_head(draft), draft->signers->name, required_signers(draft),
             now_ms() - next_delay_ms, event_payload_name(draft->type->type), draft->body));

    ASSERT(json != NULL);
    for (char *quote = json; (quote = strchr(quote, '\'')) != NULL;) *quote = '"';
    must(event_text_encode(text_bytes(json), fixture->arena, &event, &last_diag));
    return event;
}

static struct bytes batch_of(const struct draft *draft)
{
    const struct bytes event = encode(draft);
    struct batch_signer signers[2];
    struct event decoded;

    must(event_decode(event, run.fixture.arena, &decoded, &last_diag));
    for (uint32_t i = 0; i < draft->signers_count; i++) {
        const struct sign_key *key = &draft->signers[i].key;

        signers[i] =
            (struct batch_signer){.public_key = bytes_of(key->public_key, SIGN_PUBLIC_BYTES),
                                  .meaning = meaning_of(draft, i)};
        sign_key_id(key->public_key, &signers[i].key_id);
        if (is_on_disk)
            batch_sign(&event, 1, &run.fixture.ledger_id, signers[i].meaning, key, &signers[i]);
    }
    return batch_encode(&event, 1, signers, draft->signers_count, run.fixture.arena);
}

/* Only a dry run explains a denial. */
static void report_denial(const struct draft *draft, uint16_t rule)
{
    const char *name = rule < RULES_OF_POLICY ? rule_name(rule) : text("%u", (unsigned)rule);
    struct ledger_event_result result = {0};
    bool is_precondition;

    must(ledger_ask(run.store, encode(draft), now_ms(), NULL, run.fixture.arena, &result,
                    &is_precondition, &last_diag));
    fault_or_limit(text("%s is denied by rule %s", draft->type->name, name),
                   text("%s: %s", draft->subject, result.why == NULL ? "" : result.why));
}

void recorder_delay_next(uint64_t delay_ms)
{
    next_delay_ms = delay_ms;
}

void recorder_overtake_next(const struct recorded *known)
{
    next_head = *known;
}

static struct recorded expect_late(const struct draft *draft)
{
    struct ledger_event_result result = {0};
    bool is_precondition;

    must(ledger_ask(run.store, encode(draft), now_ms(), NULL, run.fixture.arena, &result,
                    &is_precondition, &last_diag));
    next_delay_ms = 0;
    if (result.allowed || result.failed_rules[0] != RULE_LATE_EVENT)
        fault(text("a late %s is not denied as late", draft->type->name), draft->subject);
    return (struct recorded){.allowed = false};
}

enum { TRIAL_EVERY_DAYS = 11 }; /* a prime, so that it meets every periodic task */

static struct recorded record_draft(const struct draft *draft)
{
    ASSERT(draft->type != NULL);
    arena_reset(run.fixture.arena);
    if (next_delay_ms != 0) return expect_late(draft);
    run.chain.time_ms += EVENT_MS;
    transcript_line("request event on day %u: %s %s by %s %s", day, draft->type->name,
                    draft->subject, draft->signers->name, draft->body);
    const struct bytes batch = batch_of(draft);

    if (withheld != NULL) (void)fprintf(withheld, "%u %s\n", team, hex(batch.data, batch.size));
    if (day % TRIAL_EVERY_DAYS == 0) ledger_run_try(&run, batch);
    apply(fixture_block_events(&run.fixture, &run.chain, false, &batch, 1));
    const struct ledger_event_result *result = run.result.events;
    struct recorded recorded = {.allowed = result->allowed};

    ASSERT(result->outcome == LEDGER_RECORDED);
    const uint16_t rule = result->allowed ? 0 : result->failed_rules[0];

    transcript_line("reply %s rule=%u", result->allowed ? "allowed" : "denied", (unsigned)rule);
    bytes_hex(result->event_hash.bytes, TALLY_HASH_BYTES, recorded.hash);
    flush();
    if (!recorded.allowed) report_denial(draft, rule);
    next_head.allowed = false;
    return recorded;
}

struct recorded record(const char *type, const struct actor *actor, const char *subject,
                       const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    const char *body = text_of(format, arguments);
    va_end(arguments);
    return record_draft(&(struct draft){event_type_named(type), actor, 1, subject, body});
}

struct recorded record_by_two(const char *type, const struct actor pair[2], const char *subject,
                              const char *format, ...)
{
    va_list arguments;

    va_start(arguments, format);
    const char *body = text_of(format, arguments);
    va_end(arguments);
    return record_draft(&(struct draft){event_type_named(type), pair, 2, subject, body});
}
