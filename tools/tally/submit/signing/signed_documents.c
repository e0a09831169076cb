#include "submit/signing/signed_documents.h"

#include <jansson.h>
#include <string.h>

#include "base/fail.h"
#include "base/scoped.h"
#include "base/text/inert.h"
#include "base/text/text.h"
#include "client/workflow/workflow_documents.h"
#include "command/shell_word.h"
#include "crypto/hash.h"
#include "formats/event/json/event_describe.h"
#include "output/out.h"
#include "submit/absent_signers.h"

enum { QUOTED_LINES = 8, QUOTED_CHARACTERS = 800 };

struct quoter {
    json_t *lines;
    const struct event *event;
    const struct signed_store *store;
    struct region *region;
};

/* Returns "report" for "report_digest". */
static const char *noun_of(const struct event_document *named, struct region *region)
{
    const char *role = named->role;

    /* The actor chooses the kind of a commitment, which must not pass for a field. */
    if (named->id.salted)
        return text_word_in("comment reason name file", role, strlen(role))
                   ? role
                   : region_printf(region, "%s document", role);
    if (!text_ends(role, "_digest")) return "document";
    return region_printf(region, "%.*s", (int)(strlen(role) - strlen("_digest")), role);
}

/* A field's document that was given as a comment is the actor's reason. */
static const char *noun_for(const struct document *document, const char *noun)
{
    return document->data != NULL && workflow_text_of(document).size < document->size ? "reason"
                                                                                      : noun;
}

static const char *command_for(const struct quoter *quoter, const char *words,
                               const struct tally_hash *hash)
{
    const char *location = quoter->store->location;
    const bool is_option = location != NULL && !text_same(location, documents_configured(NULL));

    return region_printf(quoter->region, "tally %s %s%s%s", words, OUT_HEX(hash->bytes),
                         is_option ? " --documents=" : "",
                         is_option ? shell_word(quoter->region, location) : "");
}

/* Returns the beginning of a text that fits the limits, or nothing if it is not text. */
static struct bytes excerpt_of(struct bytes text)
{
    struct bytes rest = text;
    uint32_t lines = 0;

    for (size_t taken = 0; rest.size > 0 && lines < QUOTED_LINES && taken < QUOTED_CHARACTERS;
         taken++) {
        const uint32_t character = inert_take(&rest);

        if (character == INERT_INVALID) return (struct bytes){};
        if (character == '\n') lines++;
    }
    return bytes_of(text.data, text.size - rest.size);
}

/* Every line of a longer text has a mark, so that none can pass for a line of the summary. */
static void add_text(const struct quoter *quoter, const char *noun, struct bytes excerpt)
{
    char *text = region_alloc(quoter->region, excerpt.size + 1);
    size_t size = inert_copy(excerpt, true, text);

    while (size > 0 && text[size - 1] == '\n') text[--size] = '\0';
    if (strchr(text, '\n') == NULL) {
        out_pushf(quoter->lines, "  %s: \"%s\"", noun, text);
        return;
    }
    out_pushf(quoter->lines, "  %s:", noun);
    for (const char *line = text; line <= text + size; line += strcspn(line, "\n") + 1)
        out_pushf(quoter->lines, "    | %.*s", (int)strcspn(line, "\n"), line);
}

static void add_excerpt(const struct quoter *quoter, const char *noun,
                        const struct document *document, const char *command)
{
    const struct bytes content = workflow_text_of(document);
    const struct bytes excerpt = excerpt_of(content);

    if (excerpt.size == 0) {
        out_pushf(quoter->lines, "  %s: %llu bytes without text; read it with '%s'", noun,
                  (unsigned long long)document->size, command);
        return;
    }
    add_text(quoter, noun, excerpt);
    if (excerpt.size < content.size)
        out_pushf(quoter->lines, "    The %s continues; read it with '%s'.", noun, command);
}

/* No store may show this comment yet, so only `tally sign` can print the rest of it. */
static void add_comment(const struct quoter *quoter, const char *noun)
{
    const struct document *comment = quoter->store->comment;

    if (quoter->store->whole_comment)
        add_text(quoter, noun, workflow_text_of(comment));
    else
        add_excerpt(quoter, noun, comment,
                    command_for(quoter, "sign --dry-run --verbose", &quoter->event->hash));
}

/* A stop must not wait long for its documents. */
static enum tally_err get(const struct quoter *quoter, const struct documents *store,
                          const struct document_id *id, struct document *ret_document,
                          struct tally_diag *diag)
{
    struct documents_client *client = quoter->store->credentials;

    if (client == NULL) return documents_get(store, id, ret_document, diag);
    const uint32_t timeout_ms = client->timeout_ms;

    client->timeout_ms = absent_signers_timeout_ms(quoter->event, timeout_ms);
    const enum tally_err err = documents_get(store, id, ret_document, diag);

    client->timeout_ms = timeout_ms;
    return err;
}

/* Errors: those of documents_choose() and documents_get(). */
static enum tally_err fetch(const struct quoter *quoter, const struct document_id *id,
                            struct document *ret_document, struct tally_diag *diag)
{
    struct documents store;

    if (quoter->store->is_skipped)
        return fail(diag, TALLY_E_NOT_FOUND, "the command has --no-documents");
    TRY(documents_choose(quoter->store->credentials, quoter->store->location,
                         &quoter->event->ledger_id, &store, diag));
    const enum tally_err err = get(quoter, &store, id, ret_document, diag);

    if (err == TALLY_E_NOT_FOUND)
        return fail(diag, err, "your document store does not have it");
    if (documents_out_of_scope(&store, err)) return fail(diag, err, "it is outside your scope");
    return err;
}

static void add_document(const struct quoter *quoter, const struct event_document *named)
{
    const struct document *comment = quoter->store->comment;
    const char *noun = noun_of(named, quoter->region);
    struct tally_diag diag = {""};
    struct document document = {};

    if (comment != NULL && comment->data != NULL &&
        hash_equal(&comment->id.hash, &named->id.hash)) {
        add_comment(quoter, noun_for(comment, noun));
        return;
    }
    /* Nothing proves that a policy's source matches the signed rules, which are shown. */
    if (quoter->event->type == EVENT_POLICY_PUBLISHED &&
        text_same(named->role, "policy_source")) {
        out_pushf(quoter->lines, "  A policy file is attached for exports, and has no effect.");
        return;
    }
    if (fetch(quoter, &named->id, &document, &diag) == TALLY_OK) {
        add_excerpt(quoter, noun_for(&document, noun), &document,
                    command_for(quoter, "documents get", &named->id.hash));
        document_free(&document);
        return;
    }
    (void)inert_copy(text_bytes(diag.text), false, diag.text);
    out_pushf(quoter->lines, "  %s: not shown (%s); ask the event's actor for the document %s",
              noun, diag.text, OUT_HEX(named->id.hash.bytes));
}

/* The kind of a commitment labels its line. One with a date for its erasure stays. */
static void remove_commitments(json_t *unsaid)
{
    JSON_EACH (json_object_get(unsaid, "commitments"), commitment)
        if (json_object_size(commitment) > 2) return;
    (void)json_object_del(unsaid, "commitments");
}

void signed_documents_add(json_t *lines, const struct event *event,
                          const struct signed_store *store, json_t *unsaid,
                          struct region *region)
{
    const struct quoter quoter = {lines, event, store, region};
    json_t *payload = json_object_get(unsaid, event_payload_name(event->type));
    struct event_documents named;

    if (event_documents(event, region_arena(region), &named) != TALLY_OK) return;
    for (const struct event_document *at = named.items; at < named.items + named.count; at++) {
        add_document(&quoter, at);
        if (!at->id.salted) (void)json_object_del(payload, at->role);
        if (event->type == EVENT_PRINCIPAL_NAMED &&
            out_is(payload, "commitment", OUT_HEX(at->id.hash.bytes)))
            (void)json_object_del(payload, "commitment");
    }
    remove_commitments(unsaid);
}
