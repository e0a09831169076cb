#include "server/api/write_request.h"

#include <ctype.h>
#include <jansson.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>

#include "artifact/manifest.h"
#include "base/count.h"
#include "base/os/clock.h"
#include "base/text/base64.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/workflow/register/contents.h"
#include "crypto/hash.h"
#include "crypto/pubkey.h"
#include "crypto/secret.h"
#include "formats/record/batch.h"
#include "formats/record/record.h"
#include "server/api/call.h"
#include "server/api/schemas.h"
#include "server/api/writer.h"

enum { WRITE_BATCH_EVENTS_MAX = 64 };

/* Returns no bytes unless the member is hex that fits into `to`. */
static struct bytes hex_in(const json_t *object, const char *key, uint8_t *to, size_t capacity)
{
    const char *text = out_text_or_null(object, key);
    const size_t size = strlen(text) / 2;

    return bytes_of(to,
                    size <= capacity && bytes_unhex(text, strlen(text), to, size) ? size : 0);
}

/* The schema has checked that the text is base64. NULL gives no bytes. The result has no data
 * if memory runs out. A NUL follows the data. */
static struct bytes from_base64(struct call *call, const char *text)
{
    if (text == NULL) return bytes_of("", 0);
    const size_t length = strlen(text), size = base64_decoded_size(text, length);
    uint8_t *data = arena_zalloc(call->arena, size + 1, 1);

    if (data == NULL) return (struct bytes){0};
    (void)base64_decode(text, length, data);
    return bytes_of(data, size);
}

/* ---- schemas --------------------------------------------------------------------------- */

SCHEMA(file_schema, "ArtifactFile", "One file of an artifact.",
       TEXT("path", "The path below the folder, with / as the separator."),
       NUMBER("size", "The size in bytes."), HASH("sha256", "The SHA-256 of the content."));

SCHEMA(weights_schema, "WeightDigests",
       "At most 64 distinct digests, by which findings follow repackaged weights.",
       HASH("primary", "The digests of the weights that a loader would use.", .list = true,
            .min = 1, .max = WEIGHTS_DIGESTS_MAX),
       HASH("secondary", "The digests of other weights in the folder.", MAYBE, .list = true,
            .max = WEIGHTS_DIGESTS_MAX - 1));

static const char *const content_kinds[] = {MODEL_CARD_KIND, MODEL_CARD_FILES, CONTENTS_TEXTS,
                                            CONTENTS_TENSORS, NULL};
static const char *const described_words[] = {"version", "base", "prompts", NULL};

SCHEMA(content_schema, "ArtifactDocument",
       "A document that shows approvers a folder's contents.",
       TEXT("kind", "The kind of the commitment.", .words = content_kinds),
       BASE64("content", "The content of the document."));

SCHEMA(inspection_schema, "ArtifactInspection",
       "What `tally adapter root --describe` has read from the files. Send it unchanged.",
       TEXT("describes", "What the folder is registered as.", .words = described_words),
       TEXT("adapter_file", "A file that indicates an adapter.", MAYBE),
       TEXT("model_file", "A file that indicates a whole model.", MAYBE),
       TEXT("merge_file", "A file that indicates a merge.", MAYBE),
       TEXT("quantisation_file", "A file that indicates quantised weights.", MAYBE),
       TEXT("config_file", "The adapter's configuration file.", MAYBE),
       TEXT("config",
            "The event's `config` as JSON text, so that no client rounds its numbers.", MAYBE),
       HASH("indexed_weights",
            "Further weight digests, which are recorded from feature level 6.", MAYBE,
            .list = true, .max = WEIGHTS_DIGESTS_MAX - 1),
       TEXT("withhold", "The patterns of the files whose text the documents omit.", MAYBE),
       LIST("documents", &content_schema, "At most one document of each kind.", MAYBE,
            .max = COUNT(content_kinds) - 1));

SCHEMA(artifact_schema, "Artifact",
       "The folder that a command registers, which needs `files` or `manifest_root`. For "
       "`evaluate`, the `files` of the folder whose root is the option `tests`.",
       LIST("files", &file_schema, "The files, in any order.", MAYBE, .min = 1),
       HASH("manifest_root", "The root, which must agree with `files`.", MAYBE),
       PART("weights", &weights_schema,
            "The weight digests of a version or a base, as `tally adapter root --json` prints "
            "them.",
            MAYBE),
       HASH("behaviour",
            "The behaviour digest of a version or a base, as `tally adapter root --json` "
            "prints it. It needs `weights`.",
            MAYBE),
       FLAG("pickle", "A file of the version can run code when it is loaded.", MAYBE),
       PART("inspection", &inspection_schema,
            "The other facts that `tally register` records. It needs `files`, `weights` and "
            "`pickle`.",
            MAYBE));

#define EVENT_ID(rule)                                                                         \
    TEXT("event_id", "A UUID of version 7, with or without hyphens. " rule, MAYBE,             \
         .example = "019b7a3e-5c00-7d41-8a55-0c6f2b9e1d37")
#define OPTIONS PART("options", &options_schema, "The command's options.")
#define ARTIFACT                                                                               \
    PART("artifact", &artifact_schema, "The folder that is registered, or the tests.", MAYBE)
#define PUBLIC_KEY                                                                             \
    TEXT("public_key",                                                                         \
         "The key in hex: 32 bytes of Ed25519, 01 and a P-256 point, or a passkey as it "      \
         "was enrolled.")
/* In the order of enum remote_addition. */
static const char *const addition_words[] = {"uninspected", "links", "expected_head", NULL};

#define ACCEPT                                                                                 \
    TEXT("accept", "The optional fields that the server may add to the event.", MAYBE,         \
         .list = true, .words = addition_words)
#define SKIP_EFFECTS FLAG("skip_effects", "Leave the effects unknown, which is faster.", MAYBE)

SHARED_SCHEMA(command_request_schema, "CommandRequest",
              "An event for the sidecar to sign and record.",
              EVENT_ID("Give either this or the option `once`."), OPTIONS, ARTIFACT,
              FLAG("record_denial", "Record a denial even if only a precondition fails.",
                   MAYBE),
              SKIP_EFFECTS, ACCEPT);

SCHEMA(signer_schema, "DraftSigner", "A key that must sign the event.", PUBLIC_KEY,
       TEXT("meaning", "The meaning of its signature, if it is not the default.", MAYBE,
            .example = "approve"));

/* If the path names the command, the body has all of these members but the first. */
static const struct api_field draft_fields[] = {
    TEXT("command", "The command, with a hyphen for a space.", .example = "model-create"),
    OPTIONS,
    ARTIFACT,
    TEXT("actor", "The id of the principal that acts.", .example = "ci"),
    LIST("signers", &signer_schema, "The keys that must sign. The first is the actor's.",
         .min = 1, .max = LIMIT_EVENT_SIGNERS),
    EVENT_ID("It cannot be combined with the option `once`."),
    SKIP_EFFECTS,
    ACCEPT,
};
const struct api_schema draft_request_schema = {
    "DraftRequest", "An event for the gateway to build.", API_FIELDS(draft_fields)};
const struct api_schema named_draft_request_schema = {
    "NamedDraftRequest", "An event for the gateway to build. The path names the command.",
    .fields = draft_fields + 1, .fields_count = COUNT(draft_fields) - 1};

SHARED_SCHEMA(dry_run_request_schema, "DryRunRequest", "An event to evaluate.",
              BASE64("event", "The encoded event."), SKIP_EFFECTS);

SHARED_SCHEMA(warnings_request_schema, "WarningsRequest", "An event to find warnings for.",
              BASE64("event", "The encoded event."),
              LIST("files", &file_schema,
                   "The files of a version, a data set or an evaluation's tests, in any order.",
                   MAYBE, .min = 1),
              TEXT("config_file", "The path of the adapter's configuration file.", MAYBE),
              FLAG("recorded", "The ledger has already allowed the event.", MAYBE),
              FLAG("ran_again", "The test ran again, although its report is already recorded.",
                   MAYBE));

SCHEMA(signature_schema, "BatchSignature", "One signature of a batch.", PUBLIC_KEY,
       TEXT("signature",
            "The signature in hex: 64 bytes, DER for ECDSA, or 256 bytes for RS256."),
       BASE64("authenticator_data", "For a passkey: the authenticator data of its assertion.",
              MAYBE),
       BASE64("client_data",
              "For a passkey: the client data JSON of its assertion, whose challenge is the "
              "SHA-256 of the message to sign.",
              MAYBE));

SHARED_SCHEMA(attached_schema, "BatchDocument", "A document that an event commits to.",
              HASH("salt", "The salt of the commitment. A report has none.", MAYBE),
              BASE64("content", "The content of the document."));

SHARED_SCHEMA(batch_request_schema, "BatchRequest", "A signed batch.",
              BASE64("events", "Encoded events that require the same signers.", .list = true,
                     .min = 1, .max = WRITE_BATCH_EVENTS_MAX),
              LIST("signatures", &signature_schema, "One signature by each required signer.",
                   .min = 1, .max = LIMIT_EVENT_SIGNERS),
              LIST("documents", &attached_schema,
                   "Documents to store once their event is allowed.", MAYBE,
                   .max = WRITE_BATCH_EVENTS_MAX),
              WRITER_STORE_CREDENTIALS, SKIP_EFFECTS);

/* ---- commands -------------------------------------------------------------------------- */

static const struct workflow *row_at(size_t n)
{
    return n == 0 ? &workflow_register : workflow_row(n - 1);
}

const struct workflow *write_command_at(size_t n)
{
    const struct workflow *row;

    for (size_t i = 0; (row = row_at(i)) != NULL; i++)
        if (remote_offers(row) && n-- == 0) break;
    return row;
}

const char *write_command_name(const struct workflow *row, char to[WRITE_NAME_SIZE])
{
    (void)snprintf(to, WRITE_NAME_SIZE, "%s", row->name);
    for (char *c = to; *c != '\0'; c++)
        if (*c == ' ') *c = '-';
    return to;
}

const char *write_command_summary(const struct workflow *row)
{
    return row->summary != NULL ? row->summary : "register a version";
}

static const struct workflow *command_named(const char *name)
{
    const struct workflow *row;
    char own[WRITE_NAME_SIZE];

    for (size_t i = 0; (row = row_at(i)) != NULL; i++)
        if (row->name[0] == name[0] && strcmp(write_command_name(row, own), name) == 0) break;
    return row != NULL && remote_offers(row) ? row : NULL;
}

static int compare_options(const void *a, const void *b)
{
    const struct tally_option *x = a, *y = b;

    return strcmp(x->name, y->name);
}

static enum tally_err take_options(struct call *call, json_t *object,
                                   struct write_request *request)
{
    struct tally_option *options =
        arena_zalloc(call->arena, json_object_size(object), sizeof *options);
    const char *name;
    json_t *value;

    if (options == NULL) return TALLY_E_NO_MEMORY;
    json_object_foreach(object, name, value)
    {
        const char *text = json_is_true(value) ? "" : json_string_value(value);

        if (json_is_false(value)) continue;
        if (json_is_integer(value)) {
            text = arena_printf(call->arena, "%lld", (long long)json_integer_value(value));
            if (text == NULL) return TALLY_E_NO_MEMORY;
        } else if (!json_is_true(value) && json_string_length(value) == 0) {
            return call_fail(
                call, TALLY_E_INVALID,
                "the option '%.60s' must be a string that is not empty, an integer "
                "or a boolean",
                name);
        }
        options[request->options_count++] = (struct tally_option){name, text};
    }
    qsort(options, request->options_count, sizeof *options, compare_options);
    request->options = options;
    return TALLY_OK;
}

static enum tally_err take_id(struct call *call, const char *text,
                              uint8_t ret_id[EVENT_ID_BYTES])
{
    char hex[2 * EVENT_ID_BYTES + 4];
    size_t digits = 0;

    if (text == NULL) {
        uint8_t random[10];

        secret_random(random, sizeof random);
        event_id_make(clock_wall_ms(), random, ret_id);
        return TALLY_OK;
    }
    const size_t size = strlen(text);
    for (size_t i = 0; size <= sizeof hex && i < size; i++)
        if (size != sizeof hex || text[i] != '-' || (i != 8 && i != 13 && i != 18 && i != 23))
            hex[digits++] = (char)tolower((unsigned char)text[i]);
    if (digits > 0 && bytes_unhex(hex, digits, ret_id, EVENT_ID_BYTES) && ret_id[6] >> 4 == 7 &&
        ret_id[8] >> 6 == 2)
        return TALLY_OK;
    return call_fail(
        call, TALLY_E_INVALID,
        "'event_id' must be a UUID of version 7, such as 019b7a3e-5c00-7d41-8a55-0c6f2b9e1d37");
}

/* ---- artifacts ------------------------------------------------------------------------- */

enum tally_err write_request_files(struct call *call, const json_t *list,
                                   struct tally_manifest *ret_manifest)
{
    const size_t count = json_array_size(list);
    struct tally_manifest_file *files = arena_zalloc(call->arena, count, sizeof *files);

    if (files == NULL) return TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < count; i++) {
        const json_t *file = json_array_get(list, i);

        files[i].path = out_text_or_null(file, "path");
        files[i].size = (uint64_t)out_number_in(file, "size");
        (void)out_hash_in(file, "sha256", &files[i].digest);
    }
    return manifest_of_list(files, count, ret_manifest, &call->diag);
}

static enum tally_err take_digests(struct call *call, const json_t *list,
                                   struct weight_digests *weights)
{
    for (size_t i = 0; i < json_array_size(list); i++) {
        const char *text = json_string_value(json_array_get(list, i));
        struct tally_hash digest = {{0}};

        if (!bytes_unhex(text, strlen(text), digest.bytes, sizeof digest.bytes) ||
            hash_is_zero(&digest) || weights->count >= WEIGHTS_DIGESTS_MAX ||
            hash_among(&digest, weights->digests, weights->count))
            return call_fail(
                call, TALLY_E_INVALID,
                "'weights' must list at most 64 distinct digests that are not zero");
        weights->digests[weights->count++] = digest;
    }
    return TALLY_OK;
}

static enum tally_err take_documents(struct call *call, const json_t *list,
                                     struct remote_inspection *inspection)
{
    struct remote_document *documents =
        arena_zalloc(call->arena, json_array_size(list), sizeof *documents);

    if (documents == NULL) return TALLY_E_NO_MEMORY;
    inspection->documents = documents;
    JSON_EACH (list, item) {
        const struct remote_document document = {
            out_text_in(item, "kind"), from_base64(call, out_text_in(item, "content"))};

        if (document.content.data == NULL) return TALLY_E_NO_MEMORY;
        if (out_find(list, "kind", document.kind) != item)
            return call_fail(call, TALLY_E_INVALID,
                             "'documents' has the kind %s twice; send each kind once",
                             document.kind);
        documents[inspection->documents_count++] = document;
    }
    return TALLY_OK;
}

static int hash_text(const char *text, size_t size, void *state)
{
    hash_update(state, text, size);
    return 0;
}

/* `parent` is the artifact's object, whose other members are already in `artifact`. */
static enum tally_err take_inspection(struct call *call, const json_t *parent,
                                      struct remote_artifact *artifact)
{
    const json_t *object = json_object_get(parent, "inspection");
    const uint32_t listed = artifact->weights.count;
    struct hash_state state;

    if (object == NULL) return TALLY_OK;
    if (artifact->manifest.files_count == 0 || listed == 0 ||
        json_object_get(parent, "pickle") == NULL)
        return call_fail(call, TALLY_E_INVALID,
                         "'inspection' needs 'files', 'weights' and 'pickle'; send the whole "
                         "artifact that 'tally adapter root --describe' prints");
    if (json_string_length(json_object_get(object, "config")) > LIMIT_EVENT_SIZE)
        return call_fail(call, TALLY_E_TOO_LARGE, "'config' is larger than an event");
    struct remote_inspection *inspection = arena_alloc(call->arena, sizeof *inspection);

    if (inspection == NULL) return TALLY_E_NO_MEMORY;
    *inspection =
        (struct remote_inspection){.describes = out_text_in(object, "describes"),
                                   .adapter = out_text_or_null(object, "adapter_file"),
                                   .whole = out_text_or_null(object, "model_file"),
                                   .merged = out_text_or_null(object, "merge_file"),
                                   .quantised = out_text_or_null(object, "quantisation_file"),
                                   .config_file = out_text_or_null(object, "config_file"),
                                   .config = out_text_or_null(object, "config"),
                                   .withhold = out_text_or_null(object, "withhold")};
    artifact->inspection = inspection;
    hash_begin(&state);
    const int failed =
        json_dump_callback(object, hash_text, &state, JSON_COMPACT | JSON_SORT_KEYS);

    hash_finish(&state, &inspection->fingerprint);
    if (failed != 0) return TALLY_E_NO_MEMORY;
    const enum tally_err err =
        take_digests(call, json_object_get(object, "indexed_weights"), &artifact->weights);

    if (err != TALLY_OK) return err;
    artifact->weights.indexed_count = artifact->weights.count - listed;
    artifact->weights.count = listed;
    return take_documents(call, json_object_get(object, "documents"), inspection);
}

static enum tally_err take_artifact(struct call *call, const json_t *object,
                                    struct write_request *request)
{
    const json_t *files = json_object_get(object, "files"),
                 *weights = json_object_get(object, "weights");
    struct remote_artifact *artifact = arena_zalloc(call->arena, 1, sizeof *artifact);
    struct tally_hash root;

    if (artifact == NULL) return TALLY_E_NO_MEMORY;
    const bool has_root = out_hash_in(object, "manifest_root", &root);
    if (files == NULL && !has_root)
        return call_fail(call, TALLY_E_INVALID, "'artifact' needs 'files' or 'manifest_root'");
    enum tally_err err =
        files == NULL ? TALLY_OK : write_request_files(call, files, &artifact->manifest);
    if (err != TALLY_OK) return err;
    if (files == NULL) artifact->manifest.root = root;
    if (has_root && !hash_equal(&root, &artifact->manifest.root))
        return call_fail(call, TALLY_E_INVALID,
                         "'manifest_root' is not the root of 'files', which is %s",
                         OUT_HEX(artifact->manifest.root.bytes));
    if (out_hash_in(object, "behaviour", &artifact->weights.behaviour) &&
        (weights == NULL || hash_is_zero(&artifact->weights.behaviour)))
        return call_fail(call, TALLY_E_INVALID,
                         "'behaviour' must not be zero, and needs 'weights'; "
                         "'tally adapter root --json' prints both");
    artifact->pickle = out_true_in(object, "pickle");
    artifact->is_draft = json_object_get(call->body, "signers") != NULL;
    request->artifact = artifact;
    err = take_digests(call, json_object_get(weights, "primary"), &artifact->weights);
    artifact->weights.primary_count = artifact->weights.count;
    if (err == TALLY_OK)
        err = take_digests(call, json_object_get(weights, "secondary"), &artifact->weights);
    return err == TALLY_OK ? take_inspection(call, object, artifact) : err;
}

/* ---- signers --------------------------------------------------------------------------- */

static enum tally_err take_key(struct call *call, const json_t *object, struct pubkey *ret_key)
{
    ret_key->size =
        (uint16_t)hex_in(object, "public_key", ret_key->data, sizeof ret_key->data).size;
    return pubkey_type(pubkey_bytes(ret_key)) != PUBKEY_UNKNOWN
               ? TALLY_OK
               : call_fail(call, TALLY_E_INVALID,
                           "'public_key' must be lower-case hex: 32 bytes of Ed25519, 01 and "
                           "an uncompressed P-256 point, or a passkey with its origin");
}

static enum tally_err take_signers(struct call *call, struct write_request *request)
{
    const json_t *list = json_object_get(call->body, "signers");
    const size_t count = json_array_size(list);
    const char *actor =
        workflow_bare_name(SUBJECT_PRINCIPAL, out_text_or_null(call->body, "actor"));
    struct tally_signer *signers = arena_zalloc(call->arena, count, sizeof *signers);
    struct pubkey_wrapped *keys = arena_zalloc(call->arena, count, sizeof *keys);

    if (signers == NULL || keys == NULL) return TALLY_E_NO_MEMORY;
    if (!event_segment_valid(actor))
        return call_fail(call, TALLY_E_INVALID, "'actor' must be the id of a principal");
    for (size_t i = 0; i < count; i++) {
        const char *meaning = out_text_or_null(json_array_get(list, i), "meaning");
        struct pubkey key;
        const enum tally_err err = take_key(call, json_array_get(list, i), &key);

        if (err != TALLY_OK) return err;
        if (meaning != NULL && event_meaning_named(meaning) == 0)
            return call_fail(
                call, TALLY_E_INVALID,
                "'meaning' must be author, review, approve, responsibility, witness or "
                "execute");
        pubkey_wrap(pubkey_bytes(&key), &keys[i]);
        signers[i] = (struct tally_signer){
            .name = actor, .public_key = keys[i].bytes, .meaning = meaning};
    }
    request->signers = signers;
    request->signers_count = (uint32_t)count;
    return TALLY_OK;
}

/* ---- requests -------------------------------------------------------------------------- */

/* A caller that signs compares the draft byte by byte, so it must accept each addition. A
 * sidecar signs its own event, but can build it again after a race only if the caller has not
 * chosen its id. */
static unsigned refused_additions(const json_t *body, bool once)
{
    unsigned refused = once ? 0 : REMOTE_ADDS_HEAD;

    if (json_object_get(body, "signers") != NULL)
        refused = REMOTE_ADDS_UNINSPECTED | REMOTE_ADDS_LINKS | REMOTE_ADDS_HEAD;
    JSON_EACH (json_object_get(body, "accept"), word)
        for (unsigned i = 0; addition_words[i] != NULL; i++)
            if (text_same(json_string_value(word), addition_words[i])) refused &= ~(1U << i);
    return refused;
}

enum tally_err write_request_decode(struct call *call, const char *command,
                                    struct write_request *ret_request)
{
    const json_t *artifact = json_object_get(call->body, "artifact");

    *ret_request = (struct write_request){.row = command_named(command)};
    if (ret_request->row == NULL)
        return call_fail(call, TALLY_E_NOT_FOUND,
                         "the gateway has no command '%.60s'; /v1/openapi.json lists its "
                         "commands, such as model-create",
                         command);
    ret_request->once = out_true_in(json_object_get(call->body, "options"), "once");
    if (ret_request->once && json_object_get(call->body, "event_id") != NULL)
        return call_fail(call, TALLY_E_INVALID,
                         "the option 'once' chooses the event's id; omit 'event_id'");
    ret_request->refused = refused_additions(call->body, ret_request->once);
    enum tally_err err =
        take_id(call, out_text_or_null(call->body, "event_id"), ret_request->id);

    if (err == TALLY_OK)
        err = take_options(call, json_object_get(call->body, "options"), ret_request);
    if (err == TALLY_OK && artifact != NULL) err = take_artifact(call, artifact, ret_request);
    if (err == TALLY_OK && json_object_get(call->body, "signers") != NULL)
        err = take_signers(call, ret_request);
    return err;
}

/* Each part is preceded by its size, so that no two requests have the same input. */
static void add_part(struct hash_state *state, const void *data, size_t size)
{
    const uint64_t prefix = htobe64(size);

    hash_update(state, &prefix, sizeof prefix);
    hash_update(state, data, size);
}

void write_request_fingerprint(const struct write_request *request,
                               const struct tally_hash *ledger_id, struct tally_hash *ret_hash)
{
    const struct remote_artifact *artifact = request->artifact;
    const struct bytes key = pubkey_unwrap(request->signers[0].public_key);
    struct hash_state state;

    hash_begin(&state);
    add_part(&state, ledger_id->bytes, TALLY_HASH_BYTES);
    add_part(&state, key.data, key.size);
    add_part(&state, request->row->name, strlen(request->row->name));
    add_part(&state, artifact == NULL ? NULL : artifact->manifest.root.bytes,
             artifact == NULL ? 0 : TALLY_HASH_BYTES);
    if (artifact != NULL) {
        const struct weight_digests *weights = &artifact->weights;
        const uint8_t facts[] = {artifact->manifest.files_count > 0, artifact->pickle,
                                 (uint8_t)weights->primary_count};

        add_part(&state, facts, sizeof facts);
        add_part(&state, weights->digests, weights->count * sizeof weights->digests[0]);
        if (!hash_is_zero(&weights->behaviour))
            add_part(&state, weights->behaviour.bytes, TALLY_HASH_BYTES);
        if (artifact->inspection != NULL)
            add_part(&state, artifact->inspection->fingerprint.bytes, TALLY_HASH_BYTES);
    }
    for (size_t i = 0; i < request->options_count; i++) {
        add_part(&state, request->options[i].name, strlen(request->options[i].name));
        add_part(&state, request->options[i].value, strlen(request->options[i].value));
    }
    hash_finish(&state, ret_hash);
}

/* ---- batches --------------------------------------------------------------------------- */

enum tally_err write_request_event(struct call *call, struct event *ret_event)
{
    const struct bytes event = from_base64(call, out_text_or_null(call->body, "event"));

    return event.data == NULL ? TALLY_E_NO_MEMORY
                              : event_decode(event, call->arena, ret_event, &call->diag);
}

static enum tally_err take_assertion(struct call *call, const json_t *object,
                                     struct bytes signature, struct batch_signer *signer)
{
    const struct bytes first =
                           from_base64(call, out_text_or_null(object, "authenticator_data")),
                       second = from_base64(call, out_text_or_null(object, "client_data"));

    if (first.data == NULL || second.data == NULL) return TALLY_E_NO_MEMORY;
    const enum tally_err err = record_signature_of(signature, first, second, call->arena,
                                                   signer->signature, &signer->assertion);
    if (err == TALLY_E_NO_MEMORY) return err;
    if (err == TALLY_OK && (signer->assertion != NULL) == pubkey_is_passkey(signer->public_key))
        return TALLY_OK;
    return call_fail(
        call, TALLY_E_INVALID, "%s",
        pubkey_is_passkey(signer->public_key)
            ? "a passkey's signature needs 'authenticator_data' of 37 to 128 bytes and "
              "'client_data' of 1 to 512 bytes"
            : "only a passkey's signature has 'authenticator_data' and 'client_data'");
}

/* The meaning of a signature is the one that the event requires of its key. */
static enum tally_err take_signature(struct call *call, const json_t *object,
                                     const struct event *event, struct batch_signer *signer)
{
    uint8_t *buffer = arena_alloc(call->arena, RS256_BYTES);
    struct pubkey key;
    enum tally_err err = take_key(call, object, &key);

    if (err != TALLY_OK) return err;
    if (buffer == NULL) return TALLY_E_NO_MEMORY;
    const struct bytes given = hex_in(object, "signature", buffer, RS256_BYTES);
    const size_t size = pubkey_signature_size(pubkey_bytes(&key));
    if (size == RS256_BYTES
            ? given.size != size
            : pubkey_signature_import(pubkey_bytes(&key), given, buffer) != TALLY_OK)
        return call_fail(call, TALLY_E_INVALID,
                         "'signature' must be lower-case hex: 64 bytes, DER for ECDSA, or 256 "
                         "bytes for RS256");
    signer->public_key = arena_copy(call->arena, pubkey_bytes(&key));
    if (signer->public_key.data == NULL) return TALLY_E_NO_MEMORY;
    err = take_assertion(call, object, bytes_of(buffer, size), signer);
    if (err != TALLY_OK) return err;
    pubkey_id(pubkey_bytes(&key), &signer->key_id);
    for (uint32_t i = 0; i < event->signers_count; i++) {
        signer->meaning = event->signers[i].meaning;
        if (hash_equal(&event->signers[i].key_id, &signer->key_id)) return TALLY_OK;
    }
    return call_fail(call, TALLY_E_SIGNERS,
                     "the first event does not require a signature by the key %.64s",
                     out_text_or_null(object, "public_key"));
}

enum tally_err write_request_batch(struct call *call, struct bytes *ret_batch)
{
    const json_t *texts = json_object_get(call->body, "events"),
                 *signatures = json_object_get(call->body, "signatures");
    const uint32_t count = (uint32_t)json_array_size(texts),
                   signers_count = (uint32_t)json_array_size(signatures);
    struct bytes events[WRITE_BATCH_EVENTS_MAX] = {{0}};
    struct batch_signer signers[LIMIT_EVENT_SIGNERS] = {0};
    struct event first;

    for (uint32_t i = 0; i < count; i++) {
        events[i] = from_base64(call, json_string_value(json_array_get(texts, i)));
        if (events[i].data == NULL) return TALLY_E_NO_MEMORY;
    }
    enum tally_err err = event_decode(events[0], call->arena, &first, &call->diag);
    for (uint32_t i = 0; err == TALLY_OK && i < signers_count; i++) {
        err = take_signature(call, json_array_get(signatures, i), &first, &signers[i]);
        for (uint32_t k = 0; err == TALLY_OK && k < i; k++)
            if (hash_equal(&signers[k].key_id, &signers[i].key_id))
                err = call_fail(call, TALLY_E_INVALID,
                                "'signatures' contains a key twice; each key signs once");
    }
    if (err != TALLY_OK) return err;
    *ret_batch = batch_encode(events, count, signers, signers_count, call->arena);
    return ret_batch->data == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

enum tally_err write_request_document(struct call *call, const json_t *object,
                                      struct document *ret_document)
{
    const struct bytes content = from_base64(call, out_text_or_null(object, "content"));
    uint8_t salt[DOCUMENT_SALT_SIZE] = {0};
    struct document document = {0};

    if (content.data == NULL) return TALLY_E_NO_MEMORY;
    const bool salted = out_text_or_null(object, "salt") != NULL;

    if (salted) (void)hex_in(object, "salt", salt, sizeof salt);
    const enum tally_err err =
        document_of(content, salted ? salt : NULL, &document, &call->diag);

    *ret_document = document;
    ret_document->data = (uint8_t *)content.data;
    document_free(&document);
    return err;
}
