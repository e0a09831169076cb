#include "pending/batch_file.h"

#include <string.h>

#include "base/fail.h"
#include "base/os/disk.h"
#include "base/os/file.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "governance/rule_table/rules.h"

static const char magic[] = "tally-pending v1\n";
enum { MAGIC_SIZE = sizeof magic - 1, FILE_SIZE_MAX = MAGIC_SIZE + LIMIT_BLOCK_SIZE };

static bool is_administrative(enum event_type type)
{
    return type == EVENT_PRINCIPAL_REGISTERED || type == EVENT_PRINCIPAL_UPDATED ||
           type == EVENT_KEY_ENROLLED || type == EVENT_ROLE_GRANTED ||
           type == EVENT_DELEGATION_GRANTED || type == EVENT_PRINCIPAL_NAMED ||
           type == EVENT_ENDPOINT_REGISTERED;
}

enum tally_err batch_file_new(const struct bytes *events, uint32_t count, struct region *region,
                              struct batch_file *ret_file, struct tally_diag *diag)
{
    struct batch_signer required[LIMIT_GENESIS_SIGNERS];
    struct batch batch;

    if (count == 0 || count > BATCH_FILE_EVENTS_MAX)
        return fail(diag, TALLY_E_MALFORMED,
                    "the batch has %u events, but a .pending file holds 1 to %d", count,
                    BATCH_FILE_EVENTS_MAX);
    *ret_file =
        (struct batch_file){.region = region,
                            .count = count,
                            .events = region_zalloc(region, count, sizeof(struct event))};
    enum tally_err err = pending_new(events[0], region_arena(region), &ret_file->signing, diag);

    if (err != TALLY_OK) return err;
    const struct event *first = &ret_file->signing.event;

    batch_if_signed(first, required, &batch);
    for (uint32_t i = 0; i < count; i++) {
        struct event *event = &ret_file->events[i];

        ret_file->encoded[i] = events[i];
        err = event_decode(events[i], region_arena(region), event, diag);
        if (err == TALLY_OK) err = batch_check_event(&batch, event, i, &first->ledger_id, diag);
        if (err != TALLY_OK) return err;
        if (!is_administrative(event->type))
            return fail(diag, TALLY_E_MALFORMED,
                        "the file contains %u events, but an event of the type %s needs a "
                        ".pending file of its own",
                        count, event_type_name(event->type));
    }
    return TALLY_OK;
}

/* ---- signatures ---- */

/* Returns the key's entry if the events require its signature and still lack it, or NULL. */
static const struct event_signer *find_missing(const struct batch_file *file,
                                               const struct tally_hash *key_id,
                                               struct event_signer to[LIMIT_EVENT_SIGNERS])
{
    const uint32_t count = pending_missing(&file->signing, to);

    for (uint32_t i = 0; i < count; i++)
        if (hash_equal(&to[i].key_id, key_id)) return &to[i];
    return NULL;
}

static enum tally_err take_signature(struct batch_file *file, const struct batch_signer *signer,
                                     struct tally_diag *diag)
{
    struct event_signer missing[LIMIT_EVENT_SIGNERS];
    const struct event_signer *wanted = find_missing(file, &signer->key_id, missing);
    const struct batch batch = {.events_count = file->count,
                                .events = file->events,
                                .signers_count = 1,
                                .signers = signer};

    if (wanted == NULL || wanted->meaning != signer->meaning)
        return fail(
            diag, TALLY_E_SIGNERS,
            "the file contains a duplicate signature, or one that the events do not require");
    const enum tally_err err = batch_verify(&batch, &file->events[0].ledger_id, diag);

    if (err == TALLY_OK) file->signing.signers[file->signing.signers_count++] = *signer;
    return err;
}

enum tally_err batch_file_sign(struct batch_file *file, const struct tally_signer *key,
                               struct tally_diag *diag)
{
    struct event_signer missing[LIMIT_EVENT_SIGNERS];
    struct pending *signing = &file->signing;
    struct batch_signer signer;
    struct tally_hash key_id;

    pubkey_id(pubkey_unwrap(key->public_key), &key_id);
    for (uint32_t i = 0; i < signing->signers_count; i++)
        if (hash_equal(&signing->signers[i].key_id, &key_id)) return TALLY_OK;
    const struct event_signer *wanted = find_missing(file, &key_id, missing);

    if (wanted == NULL)
        return fail(diag, TALLY_E_SIGNERS,
                    "this key (key id %s) is not one of the events' required_signers",
                    OUT_HEX(key_id.bytes));
    const enum tally_err err =
        batch_sign_by(file->encoded, file->count, &signing->event.ledger_id, wanted->meaning,
                      key, &signer, diag);

    if (err != TALLY_OK) return err;
    signer.public_key = region_copy(file->region, signer.public_key); /* it outlives the key */
    signing->signers[signing->signers_count++] = signer;
    return TALLY_OK;
}

bool batch_file_is_signed(const struct batch_file *file)
{
    return file->signing.signers_count == file->signing.event.signers_count;
}

bool batch_file_same(const struct batch_file *a, const struct batch_file *b)
{
    if (a->count != b->count) return false;
    for (uint32_t i = 0; i < a->count; i++)
        if (!bytes_equal(a->encoded[i], b->encoded[i])) return false;
    return true;
}

void batch_file_merge(struct batch_file *file, const struct batch_file *other)
{
    struct event_signer missing[LIMIT_EVENT_SIGNERS];

    for (uint32_t i = 0; i < other->signing.signers_count; i++)
        if (find_missing(file, &other->signing.signers[i].key_id, missing) != NULL)
            file->signing.signers[file->signing.signers_count++] = other->signing.signers[i];
}

/* ---- the dry run ---- */

static bool is_satisfied_earlier(const struct event *events, uint32_t at, uint16_t rule)
{
    const struct event *event = &events[at];
    bool satisfied = false;

    for (const struct event *earlier = events; earlier < event; earlier++) {
        if (strcmp(earlier->subject, event->subject) != 0) continue;
        if (earlier->type == EVENT_PRINCIPAL_REGISTERED && rule == RULE_PRINCIPAL_ABSENT)
            satisfied = true;
        if (earlier->type == EVENT_PRINCIPAL_UPDATED && rule == RULE_DELEGATION_NOT_YOURS)
            satisfied = text_same(earlier->principal_updated.responsible, event->actor);
    }
    return satisfied;
}

struct tally_outcome batch_file_outcome(const struct event *events, uint32_t at,
                                        const struct tally_outcome *alone,
                                        struct region *region)
{
    struct tally_outcome outcome = *alone;
    uint16_t *failed = region_zalloc(region, alone->failed_rules_count + 1, sizeof *failed);

    outcome.failed_rules = failed;
    outcome.failed_rules_count = 0;
    for (size_t i = 0; i < alone->failed_rules_count; i++)
        if (!is_satisfied_earlier(events, at, alone->failed_rules[i]))
            failed[outcome.failed_rules_count++] = alone->failed_rules[i];
    if (alone->failed_rules_count > 0) outcome.allowed = outcome.failed_rules_count == 0;
    return outcome;
}

/* ---- the file ---- */

struct parts {
    const struct bytes *events;
    const struct batch_signer *signers;
    uint32_t events_count, signers_count;
};

static enum tally_err split(struct bytes text, struct region *region, struct parts *ret_parts,
                            struct tally_diag *diag)
{
    if (!pending_is(text)) return fail(diag, TALLY_E_MALFORMED, "it is not a .pending file");
    return batch_split(bytes_of(text.data + MAGIC_SIZE, text.size - MAGIC_SIZE),
                       region_arena(region), &ret_parts->events, &ret_parts->events_count,
                       &ret_parts->signers, &ret_parts->signers_count, diag);
}

static enum tally_err read_parts(const char *path, struct region *region,
                                 struct parts *ret_parts, struct tally_diag *diag)
{
    struct bytes text = {0};
    const enum tally_err err =
        disk_read(path, FILE_SIZE_MAX, region_arena(region), &text, diag);

    return err == TALLY_OK ? split(text, region, ret_parts, diag) : err;
}

static enum tally_err assemble(const struct parts *parts, struct region *region,
                               struct batch_file *ret_file, struct tally_diag *diag)
{
    enum tally_err err =
        batch_file_new(parts->events, parts->events_count, region, ret_file, diag);

    for (uint32_t i = 0; err == TALLY_OK && i < parts->signers_count; i++)
        err = take_signature(ret_file, &parts->signers[i], diag);
    return err;
}

enum tally_err batch_file_parse(struct bytes text, struct region *region,
                                struct batch_file *ret_file, struct tally_diag *diag)
{
    struct parts parts = {0};

    if (split(text, region, &parts, NULL) == TALLY_OK && parts.events_count > 1)
        return assemble(&parts, region, ret_file, diag);
    *ret_file = (struct batch_file){
        .region = region, .count = 1, .events = region_zalloc(region, 1, sizeof(struct event))};
    const enum tally_err err =
        pending_parse(text, region_arena(region), &ret_file->signing, diag);

    ret_file->events[0] = ret_file->signing.event;
    ret_file->encoded[0] = ret_file->signing.event.bytes;
    return err;
}

bool batch_file_has_several(const char *path, struct region *region)
{
    struct parts parts = {0};

    return read_parts(path, region, &parts, NULL) == TALLY_OK && parts.events_count > 1;
}

enum tally_err batch_file_read(const char *path, struct region *region,
                               struct batch_file *ret_file, struct tally_diag *diag)
{
    struct tally_diag why = {""};
    struct parts parts = {0};
    enum tally_err err = read_parts(path, region, &parts, &why);

    if (err == TALLY_OK) err = assemble(&parts, region, ret_file, &why);
    return err == TALLY_OK ? err : fail(diag, err, "%s: %s", path, why.text);
}

struct bytes batch_file_batch(const struct batch_file *file)
{
    return batch_encode(file->encoded, file->count, file->signing.signers,
                        file->signing.signers_count, region_arena(file->region));
}

struct bytes batch_file_encode(const struct batch_file *file)
{
    const struct bytes batch = batch_file_batch(file);

    if (batch.data == NULL) return batch;
    uint8_t *data = region_alloc(file->region, MAGIC_SIZE + batch.size);

    memcpy(data, magic, MAGIC_SIZE);
    memcpy(data + MAGIC_SIZE, batch.data, batch.size);
    return bytes_of(data, MAGIC_SIZE + batch.size);
}

enum tally_err batch_file_write(const char *path, const struct batch_file *file, bool replaces,
                                struct tally_diag *diag)
{
    const struct bytes text = batch_file_encode(file);

    if (text.data == NULL) return TALLY_E_NO_MEMORY;
    return replaces ? file_write(path, text, 0600, diag) : file_create(path, text, 0600, diag);
}
