/* The grammar of subjects, the decoding of an event into struct event, and the recognition of
 * stops.
 *
 * An event is decoded in three steps: canon_unpack() accepts only the canonical encoding,
 * event_check() validates every field by the rows of its type, and only then are values
 * copied. The copying therefore relies on checked sizes, and can fail only for lack of memory.
 * A decoded event borrows its bytes and the arena. */
#include "formats/event/event.h"

#include <stdio.h>
#include <string.h>
#include <tally/event.h>

#include "base/assert.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/limits.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "event.pb-c.h"
#include "formats/event/canon.h"
#include "formats/event/event_fields.h"
#include "formats/event/event_types.h"
#include "formats/event/outcome.h"
#include "formats/event/prompts.h"

/* ---- subjects -------------------------------------------------------------------------- */

/* A subject is WORD/<name>, or PARENT/<name>/WORD/<name> if its form has a parent. */
static const struct form {
    const char *text, *example;
    const char *word, *parent;
} forms[] = {
    [SUBJECT_NONE] = {"none", "model/credit-scorer/version/7", "subject", NULL},
    [SUBJECT_LEDGER] = {"ledger/<name>", "ledger/acme-ledger", "ledger", NULL},
    [SUBJECT_PRINCIPAL] = {"principal/<id>", "principal/alice", "principal", NULL},
    [SUBJECT_BASE] = {"base/<name>", "base/acme-base-7b", "base", NULL},
    [SUBJECT_DATASET] = {"dataset/<name>", "dataset/loans-2025", "dataset", NULL},
    [SUBJECT_CODE] = {"code/<name>", "code/trainer-1.2", "code", NULL},
    [SUBJECT_MODEL] = {"model/<name>", "model/credit-scorer", "model", NULL},
    [SUBJECT_VERSION] = {"model/<name>/version/<version>", "model/credit-scorer/version/7",
                         "version", "model"},
    [SUBJECT_RUN] = {"model/<name>/run/<run>", "model/credit-scorer/run/r12", "run", "model"},
    [SUBJECT_ORGANISATION] = {"organisation/<o>", "organisation/acme", "organisation", NULL},
    [SUBJECT_UNIT] = {"organisation/<o>/unit/<u>", "organisation/acme/unit/credit", "unit",
                      "organisation"},
    [SUBJECT_SITE] = {"organisation/<o>/site/<s>", "organisation/acme/site/oslo", "site",
                      "organisation"},
    [SUBJECT_ENVIRONMENT] = {"environment/<name>", "environment/production", "environment",
                             NULL},
    [SUBJECT_ENDPOINT] = {"endpoint/<name>", "endpoint/scoring-eu", "endpoint", NULL},
    [SUBJECT_REQUEST] = {"request/<id>", "request/2026-4", "request", NULL},
    [SUBJECT_INCIDENT] = {"incident/<id>", "incident/2026-17", "incident", NULL},
    [SUBJECT_POLICY] = {"policy/<name>", "policy/main", "policy", NULL},
    [SUBJECT_HOLD] = {"hold/<id>", "hold/2026-1", "hold", NULL},
    [SUBJECT_RECIPE] = {"recipe/<name>", "recipe/customer-lora", "recipe", NULL},
    [SUBJECT_ANY] = {"any", "model/credit-scorer/version/7", "subject", NULL},
};
enum { SEGMENTS_MAX = 4 };

/* Count the leading characters that are allowed in a segment. */
static size_t segment_span(const char *text)
{
    size_t size = 0;

    for (char c = text[0];
         (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '.' || c == '_' || c == '-';
         c = text[size]) {
        size++;
    }
    return size;
}

/* The characters must already have been checked. */
static bool segment_valid(const char *segment, size_t size)
{
    if (size == 0 || size > LIMIT_NAME_SIZE) return false;
    return segment[0] != '.' || (size > 1 && (size > 2 || segment[1] != '.'));
}

bool event_segment_valid(const char *segment)
{
    const size_t size = segment_span(segment);

    return segment[size] == '\0' && segment_valid(segment, size);
}

/* The segments of a subject; they point into it. */
struct path {
    const char *segments[SEGMENTS_MAX];
    size_t sizes[SEGMENTS_MAX];
    size_t count;
};

/* Returns NULL on success, or the reason why the subject is invalid. */
static const char *split(const char *subject, struct path *path)
{
    path->count = 0;
    for (const char *at = subject;; at++) {
        const size_t size = segment_span(at);

        if (!segment_valid(at, size) || (at[size] != '/' && at[size] != '\0')) {
            return "each segment must be 1 to 64 characters from a-z 0-9 . _ - (and not . or "
                   "..)";
        }
        if (path->count == SEGMENTS_MAX) return "it has too many segments";
        path->segments[path->count] = at;
        path->sizes[path->count++] = size;
        at += size;
        if (*at == '\0') return NULL;
    }
}

static bool is_word(const struct path *path, size_t position, const char *word)
{
    const char *segment = path->segments[position];

    return word[0] == segment[0] && strlen(word) == path->sizes[position] &&
           memcmp(segment, word, path->sizes[position]) == 0;
}

enum event_subject_kind event_subject_kind(const char *subject, const char **ret_fault)
{
    const char *fault = "it is longer than 256 characters";
    struct path path;

    if (strlen(subject) <= LIMIT_SUBJECT_SIZE) fault = split(subject, &path);
    if (fault == NULL) {
        fault = "its first segment is not a known kind of subject";
        for (enum event_subject_kind kind = SUBJECT_LEDGER; kind < SUBJECT_ANY; kind++) {
            const struct form *form = &forms[kind];

            if (!is_word(&path, 0, form->parent == NULL ? form->word : form->parent)) continue;
            if (form->parent == NULL ? path.count == 2
                                     : path.count == 4 && is_word(&path, 2, form->word))
                return kind;
            fault = path.count == 1
                        ? "it needs a name after its kind, as in model/credit-scorer"
                        : "its segments do not match the form of its kind, such as "
                          "model/m/version/1";
        }
    }
    if (ret_fault != NULL) *ret_fault = fault;
    return SUBJECT_NONE;
}

bool event_subject_fits(enum event_subject_kind asked, enum event_subject_kind is)
{
    if (is == SUBJECT_NONE) return false;
    if (asked == SUBJECT_ORGANISATION && (is == SUBJECT_UNIT || is == SUBJECT_SITE))
        return true;
    return asked == SUBJECT_ANY || asked == is;
}

const char *event_subject_form(enum event_subject_kind kind)
{
    return forms[kind].text;
}

const char *event_subject_word(enum event_subject_kind kind)
{
    return forms[kind].word;
}

const char *event_subject_example(enum event_subject_kind kind)
{
    return forms[kind].example;
}

bool event_scope_valid(const char *scope)
{
    char longer[LIMIT_SUBJECT_SIZE + 3];

    if (event_subject_kind(scope, NULL) != SUBJECT_NONE) return true;
    return snprintf(longer, sizeof longer, "%s/x", scope) < (int)sizeof longer &&
           event_subject_kind(longer, NULL) != SUBJECT_NONE;
}

/* ---- decoding -------------------------------------------------------------------------- */

_Static_assert((int)EVENT_LEDGER_GENESIS == (int)TALLY__EVENT__PAYLOAD_LEDGER_GENESIS, "types");
_Static_assert((int)EVENT_VERSION_REGISTERED == (int)TALLY__EVENT__PAYLOAD_VERSION_REGISTERED,
               "types");
_Static_assert((int)EVENT_ANNOTATION_ADDED == (int)TALLY__EVENT__PAYLOAD_ANNOTATION_ADDED,
               "types");
_Static_assert((int)MEANING_EXECUTE == (int)TALLY__MEANING__MEANING_EXECUTE, "meanings");
_Static_assert((int)REL_MERGES == (int)TALLY__REL__REL_MERGES, "relations");

void event_hash(struct bytes event, struct tally_hash *ret_hash)
{
    hash_leaf(event.data, event.size, ret_hash);
}

void event_id_make(uint64_t time_ms, const uint8_t random[10], uint8_t ret_id[EVENT_ID_BYTES])
{
    for (int i = 0; i < 6; i++) ret_id[i] = (uint8_t)(time_ms >> (40 - 8 * i));
    memcpy(ret_id + 6, random, 10);
    ret_id[6] = (uint8_t)(0x70 | (ret_id[6] & 0x0f)); /* version 7 */
    ret_id[8] = (uint8_t)(0x80 | (ret_id[8] & 0x3f)); /* variant of RFC 9562 */
}

const char *event_meaning_name(uint8_t meaning)
{
    static const char *const names[] = {
        "?", "author", "review", "approve", "responsibility", "witness", "execute"};

    return meaning < COUNT(names) ? names[meaning] : "?";
}

uint8_t event_meaning_named(const char *name)
{
    for (uint8_t meaning = MEANING_AUTHOR; meaning <= MEANING_EXECUTE; meaning++)
        if (strcmp(event_meaning_name(meaning), name) == 0) return meaning;
    return 0;
}

bool event_is_compared(const struct event *event)
{
    return !text_ends(event->judged.verifier, "-signature-only");
}

const struct event_artifact *event_own_artifact(const struct event *event)
{
    const char *role = event->type == 0 ? NULL : event_type_info(event->type)->artifact;

    return role == NULL ? NULL : event_artifact(event, role);
}

const struct event_artifact *event_artifact(const struct event *event, const char *role)
{
    for (uint32_t i = 0; i < event->artifacts_count; i++) {
        if (strcmp(event->artifacts[i].role, role) == 0) return &event->artifacts[i];
    }
    return NULL;
}

const struct event_ref *event_ref(const struct event *event, enum event_rel rel)
{
    const struct event_ref *found = NULL;

    for (uint32_t i = 0; i < event->refs_count; i++) {
        if (event->refs[i].rel != rel) continue;
        if (found != NULL) return NULL;
        found = &event->refs[i];
    }
    return found;
}

/* Get the artifact's last alias of this kind, if it has one. */
static void view_alias(const Tally__Artifact *from, const char *kind,
                       struct tally_hash *ret_digest)
{
    for (size_t i = 0; i < from->n_aliases; i++) {
        const Tally__Alias *alias = from->aliases[i];

        if (strcmp(alias->kind, kind) == 0) canon_hash(ret_digest, alias->digest);
    }
}

static void add_digests(const Tally__Artifact *from, const char *kind, struct tally_hash *to,
                        uint32_t *count)
{
    for (size_t i = 0; i < from->n_aliases; i++) {
        const Tally__Alias *alias = from->aliases[i];

        if (strcmp(alias->kind, kind) == 0 && alias->digest.len == TALLY_HASH_BYTES)
            canon_hash(&to[(*count)++], alias->digest);
    }
}

/* The digests of weights and of data files among the aliases; false without memory. */
static bool view_digests(const Tally__Artifact *from, struct arena *arena,
                         struct event_artifact *to)
{
    struct tally_hash *digests = arena_alloc(arena, from->n_aliases * sizeof *digests);

    if (digests == NULL) return false;
    to->digests = digests;
    add_digests(from, EVENT_ALIAS_PRIMARY, digests, &to->digests_count);
    to->primary_count = to->digests_count;
    add_digests(from, EVENT_ALIAS_SECONDARY, digests, &to->digests_count);
    to->files = digests + to->digests_count;
    add_digests(from, EVENT_ALIAS_DATA_FILE, digests + to->digests_count, &to->files_count);
    return true;
}

/* The lists of the envelope; false without memory. Lengths were checked. */
static bool view_lists(const Tally__Event *from, struct arena *arena, struct event *to)
{
    struct event_signer *signers =
        arena_zalloc(arena, from->n_required_signers, sizeof *signers);
    struct event_artifact *artifacts =
        arena_zalloc(arena, from->n_artifacts, sizeof *artifacts);
    struct event_ref *refs = arena_zalloc(arena, from->n_refs, sizeof *refs);
    struct event_commitment *commitments =
        arena_zalloc(arena, from->n_commitments, sizeof *commitments);

    if (signers == NULL || artifacts == NULL || refs == NULL || commitments == NULL)
        return false;
    for (size_t i = 0; i < from->n_required_signers; i++) {
        canon_hash(&signers[i].key_id, from->required_signers[i]->key_id);
        signers[i].meaning = (uint8_t)from->required_signers[i]->meaning;
    }
    for (size_t i = 0; i < from->n_artifacts; i++) {
        artifacts[i].role = from->artifacts[i]->role;
        artifacts[i].size = from->artifacts[i]->size;
        artifacts[i].file_count = from->artifacts[i]->file_count;
        canon_hash(&artifacts[i].manifest_root, from->artifacts[i]->manifest_root);
        artifacts[i].files_root = artifacts[i].manifest_root;
        view_alias(from->artifacts[i], "weights", &artifacts[i].weights);
        view_alias(from->artifacts[i], EVENT_ALIAS_BEHAVIOUR, &artifacts[i].behaviour);
        view_alias(from->artifacts[i], EVENT_ALIAS_CONTENTS, &artifacts[i].contents);
        view_alias(from->artifacts[i], EVENT_ALIAS_UNINSPECTED, &artifacts[i].uninspected);
        if (!view_digests(from->artifacts[i], arena, &artifacts[i])) return false;
    }
    for (size_t i = 0; i < from->n_refs; i++) {
        refs[i].rel = (enum event_rel)from->refs[i]->rel;
        canon_hash(&refs[i].event_hash, from->refs[i]->event_hash);
    }
    for (size_t i = 0; i < from->n_commitments; i++) {
        commitments[i].erase_not_before_ms = from->commitments[i]->erase_not_before_ms;
        canon_hash(&commitments[i].hash, from->commitments[i]->hash);
    }
    to->commitments = commitments;
    to->commitments_count = (uint32_t)from->n_commitments;
    to->signers = signers;
    to->signers_count = (uint32_t)from->n_required_signers;
    to->artifacts = artifacts;
    to->artifacts_count = (uint32_t)from->n_artifacts;
    to->refs = refs;
    to->refs_count = (uint32_t)from->n_refs;
    return true;
}

/* These functions copy payload fields into the members that their rows name (INTO). */

static void put_value(const struct event_field *row, const ProtobufCFieldDescriptor *field,
                      const void *at, void *to)
{
    uint64_t number;

    switch (row->form) {
    case FORM_HASH:
    case FORM_KEY:
    case FORM_BYTES:
        if (row->form == FORM_BYTES || row->any_key)
            *(struct bytes *)to = canon_bytes(*(const ProtobufCBinaryData *)at);
        else
            canon_hash(to, *(const ProtobufCBinaryData *)at);
        return;
    case FORM_SEGMENT:
    case FORM_TEXT:
    case FORM_SUBJECT:
    case FORM_SCOPE:
        memcpy(to, at, sizeof(char *));
        return;
    case FORM_ENUM:
    case FORM_NUMBER:
    case FORM_TIME:
        number = canon_value_size(field) == 4 ? *(const uint32_t *)at : *(const uint64_t *)at;
        if (row->into_size == sizeof(uint32_t))
            *(uint32_t *)to = (uint32_t)number;
        else
            *(uint64_t *)to = number;
        return;
    case FORM_FLAG:
    case FORM_PART:
        *(bool *)to = !canon_is_default(field, at);
        return;
    }
    UNREACHABLE("enum field_form");
}

/* Store enums as a bit set, strings in place, and hashes and keys as a new array. Returns false
 * if out of memory. */
static bool put_list(const struct event_field *row, const ProtobufCFieldDescriptor *field,
                     const ProtobufCMessage *message, struct arena *arena, struct event *event)
{
    size_t count;
    const void *items = canon_values(message, field, &count);
    uint8_t *to = (uint8_t *)event + row->into;
    struct tally_hash *copy;
    uint32_t bits = 0;

    if (row->form == FORM_ENUM) {
        for (size_t i = 0; i < count; i++) bits |= UINT32_C(1) << ((const int *)items)[i];
        memcpy(to, &bits, sizeof bits);
        return true;
    }
    *(uint32_t *)((uint8_t *)event + row->into_count) = (uint32_t)count;
    if (field->type == PROTOBUF_C_TYPE_STRING) {
        memcpy(to, &items, sizeof items);
        return true;
    }
    copy = arena_zalloc(arena, count, sizeof *copy);
    for (size_t i = 0; copy != NULL && i < count; i++)
        canon_hash(&copy[i], ((const ProtobufCBinaryData *)items)[i]);
    memcpy(to, &copy, sizeof copy);
    return copy != NULL;
}

/* Returns false if out of memory. */
static bool view_metrics(const ProtobufCFieldDescriptor *field, const ProtobufCMessage *message,
                         struct arena *arena, struct event *event)
{
    size_t count;
    Tally__Metric *const *metrics = canon_values(message, field, &count);

    ASSERT(field->label == PROTOBUF_C_LABEL_REPEATED);
    if (count == 0) return true;
    struct metric *items = arena_zalloc(arena, count, sizeof *items);

    if (items == NULL) return false;
    for (size_t i = 0; i < count; i++)
        items[i] = (struct metric){metrics[i]->name,
                                   metrics[i]->group,
                                   {metrics[i]->value->value, metrics[i]->value->exponent}};
    event->metrics.count = (uint32_t)count;
    event->metrics.items = items;
    return true;
}

static bool view_fields(const ProtobufCMessage *message, const struct event_message *rows,
                        struct arena *arena, struct event *to)
{
    for (size_t i = 0; i < rows->fields_count; i++) {
        const struct event_field *row = &rows->fields[i];
        const ProtobufCFieldDescriptor *field = &rows->descriptor->fields[i];
        const void *at = (const uint8_t *)message + field->offset;

        if (row->part == &event_part_metric && !view_metrics(field, message, arena, to))
            return false;
        if (row->into == 0) continue;
        if (field->label == PROTOBUF_C_LABEL_REPEATED) {
            if (!put_list(row, field, message, arena, to)) return false;
            continue;
        }
        put_value(row, field, at, (uint8_t *)to + row->into);
        if (row->form == FORM_PART && *(void *const *)at != NULL &&
            !view_fields(*(ProtobufCMessage *const *)at, row->part, arena, to))
            return false;
    }
    return true;
}

/* `to` must have its type set and a zeroed payload. Returns false if out of memory. */
static bool view_payload(const Tally__Event *from, struct arena *arena, struct event *to)
{
    const struct event_type_info *info = event_type_info(to->type);
    const ProtobufCMessage *payload = &from->ledger_genesis->base; /* whichever it is */

    return view_fields(payload, info->payload, arena, to) &&
           (info->view == NULL || info->view(from, arena, to));
}

enum tally_err event_decode_known(struct bytes bytes, const struct tally_hash *hash, bool cut,
                                  struct arena *arena, struct event *ret_event,
                                  struct tally_diag *diag)
{
    ProtobufCMessage *message = NULL;
    const Tally__Event *from;
    struct event event = {.bytes = bytes, .hash = *hash};
    enum tally_err err;

    if (bytes.size > LIMIT_EVENT_SIZE)
        return fail(diag, TALLY_E_TOO_LARGE, "the event has %zu bytes, over the limit of %d",
                    bytes.size, (int)LIMIT_EVENT_SIZE);
    err = canon_unpack(&tally__event__descriptor, bytes, arena, &message, diag);
    if (err != TALLY_OK) return err;
    from = (const Tally__Event *)message;
    err = event_check(from, cut, diag);
    if (err != TALLY_OK) return err;

    event.type = (enum event_type)from->payload_case;
    memcpy(event.id, from->event_id.data, sizeof event.id);
    canon_hash(&event.ledger_id, from->ledger_id);
    event.subject = from->subject;
    event.actor = from->actor;
    event.on_behalf_of = from->on_behalf_of;
    event.has_expected_head = from->expected_head.len > 0;
    canon_hash(&event.expected_head, from->expected_head);
    event.claimed_time_ms = from->claimed_time_ms;
    event.data_class = (uint32_t)from->data_class;
    if (!view_lists(from, arena, &event)) return TALLY_E_NO_MEMORY;
    if (!cut && !view_payload(from, arena, &event)) return TALLY_E_NO_MEMORY;
    /* Either has exactly one artifact, which view_lists() has allocated. */
    if (event_is_hosted(&event) || event_is_prompts(&event))
        ((struct event_artifact *)event.artifacts)->files_root = event.files_root;
    *ret_event = event;
    return TALLY_OK;
}

enum tally_err event_decode(struct bytes bytes, struct arena *arena, struct event *ret_event,
                            struct tally_diag *diag)
{
    struct tally_hash hash;

    event_hash(bytes, &hash);
    return event_decode_known(bytes, &hash, false, arena, ret_event, diag);
}

struct bytes event_cut(struct bytes event, struct arena *arena)
{
    ProtobufCMessage *message = NULL;
    Tally__Event *cut;

    if (canon_unpack(&tally__event__descriptor, event, arena, &message, NULL) != TALLY_OK) {
        return (struct bytes){0};
    }
    cut = (Tally__Event *)message;
    cut->n_artifacts = cut->n_refs = cut->n_commitments = 0;
    cut->payload_case = TALLY__EVENT__PAYLOAD__NOT_SET;
    return canon_pack(cut, arena);
}

/* ---- stops: the events that take a permission away ------------------------------------- */

bool event_is_stop(const struct event *event)
{
    switch (event->type) {
    case EVENT_APPROVAL_REJECTED:
    case EVENT_APPROVAL_WITHDRAWN:
    case EVENT_ATTESTATION_RETRACTED:
    case EVENT_BREAKGLASS_CLOSED:
    case EVENT_DATASET_CONSENT_WITHDRAWN:
    case EVENT_DATASET_QUARANTINED:
    case EVENT_DELEGATION_REVOKED:
    case EVENT_DEPLOYMENT_FAILED:
    case EVENT_DEPLOYMENT_RETIRED:
    case EVENT_DEPLOYMENT_ROLLED_BACK:
    case EVENT_EVALUATION_RETRACTED:
    case EVENT_HOLD_PLACED:
    case EVENT_INCIDENT_OPENED:
    case EVENT_KEY_REVOKED:
    case EVENT_MODEL_ARCHIVED:
    case EVENT_PRINCIPAL_SUSPENDED:
    case EVENT_READER_REVOKED:
    case EVENT_RECIPE_WITHDRAWN:
    case EVENT_ROLE_REVOKED:
    case EVENT_VERSION_DEPRECATED:
    case EVENT_VERSION_QUARANTINED:
    case EVENT_VERSION_RETIRED:
    case EVENT_VERSION_REVOKED:
        return true;
    case EVENT_BASE_MODEL_STATUS:
        return !event_releases(event);
    case EVENT_ATTESTATION_ATTACHED:
        return event_attestation_failed(event);
    case EVENT_EVALUATION_RECORDED: /* only the ledger knows whether a metric misses a limit */
        return event->judged.verdict == TALLY__RESULT__RESULT_FAILED ||
               event->metrics.count > 0;
    case EVENT_MONITORING_REPORTED: /* likewise; a breach fails a strict check */
        return event->monitoring.outcome ==
                   TALLY__MONITORING_OUTCOME__MONITORING_OUTCOME_BREACH ||
               event->metrics.count > 0;
    default:
        return false;
    }
}

bool tally_event_is_stop(const uint8_t *event, size_t event_size)
{
    struct arena *arena = NULL;
    struct event decoded;
    const bool stop =
        arena_open(0, &arena) == TALLY_OK &&
        event_decode(bytes_of(event, event_size), arena, &decoded, NULL) == TALLY_OK &&
        event_is_stop(&decoded);

    arena_close(arena);
    return stop;
}
