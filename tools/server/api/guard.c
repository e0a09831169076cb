/* Every decision reads the mirror, so it rests on verified records. A guard opens the mirror
 * when it is first asked, and a caller whose scope is unlimited never asks.
 *
 * An upload leaves its proof in the store as a holder's note, so replicas share it. A note is a
 * salted document with the caller's name (erase.h). Its salt is derived from the uploaded
 * content, so nobody can forge one from the hash alone. */
#include "server/api/guard.h"

#include <stdlib.h>
#include <string.h>

#include "base/fail.h"
#include "base/os/clock.h"
#include "base/text/out_values.h"
#include "client/workflow/erase.h"
#include "crypto/hash.h"
#include "formats/event/delegation.h"
#include "governance/authority/compromise.h"
#include "governance/authority/person.h"
#include "program/allocated.h"
#include "server/api/api_mirror.h"
#include "server/api/erased.h"
#include "server/api/uploads.h"

struct guard {
    const struct documents *store;
    struct documents guarded;
    const struct caller *caller;
    struct call *call; /* through which `reader` is opened; NULL: it is borrowed */
    struct mirror_reader *reader;
    struct ledger_replay *replay; /* at the reader's size, or NULL */
    struct arena *arena;          /* for one decision */
    enum tally_err err;           /* the first failure, after which the mirror admits nobody */
    struct tally_diag diag;
};

static bool is_ok(struct guard *guard, enum tally_err err)
{
    if (guard->err == TALLY_OK) guard->err = err;
    return guard->err == TALLY_OK;
}

/* A role that was revoked a moment ago must not count, so the reader has every record. */
static bool has_reader(struct guard *guard)
{
    if (guard->reader == NULL && guard->err == TALLY_OK &&
        !is_ok(guard, api_mirror_current(guard->call, &guard->reader)))
        guard->diag = guard->call->diag;
    return guard->err == TALLY_OK;
}

/* ---- subjects ---- */

/* A role that depends on a compromised key is not live in the result. */
static bool read_principal(struct guard *guard, const char *name,
                           struct principal *ret_principal)
{
    struct governance governance;
    bool known = false;

    if (!has_reader(guard) ||
        (guard->replay == NULL &&
         !is_ok(guard, mirror_replay_at(guard->reader, mirror_reader_size(guard->reader), NULL,
                                        &guard->replay, &guard->diag))))
        return false;
    const struct entries *entries = replay_entries(guard->replay, &guard->diag);

    if (!is_ok(guard, governance_get(entries, &governance)) ||
        !is_ok(guard, principal_get(entries, name, &known, ret_principal)))
        return false;
    const struct compromises compromises = compromises_of(&governance);

    return is_ok(guard,
                 compromise_check_principal(entries, &compromises, ret_principal, &known));
}

static bool roles_cover(struct guard *guard, const char *holder, const char *subject)
{
    struct principal principal;
    bool covers = false;

    if (!read_principal(guard, holder, &principal)) return false;
    for (uint32_t i = 0; i < principal.roles_count && !covers; i++)
        covers = role_is_live(&principal.roles[i], clock_wall_ms()) &&
                 role_covers(principal.roles[i].scope, subject);
    return covers;
}

static bool covers_subject(struct guard *guard, const struct caller *caller,
                           const char *subject)
{
    return caller->by_roles ? roles_cover(guard, caller->name, subject)
                            : scope_covers(caller->scope, subject);
}

/* A change request and a deployment also belong to the model that they name. */
static bool covers(struct guard *guard, const struct caller *caller, const struct event *event)
{
    return covers_subject(guard, caller, event->subject) ||
           covers_subject(guard, caller, delegation_named(event));
}

/* ---- holders' notes ---- */

static enum tally_err make_note(const struct caller *holder, const struct document *document,
                                struct document *ret_note)
{
    static const uint8_t purpose[DOCUMENT_SALT_SIZE] = "tally/holder/v1";
    char text[sizeof holder->name + sizeof holder->scope + 128];
    struct document proof = {0};
    enum tally_err err =
        document_of(bytes_of(document->data, (size_t)document->size), purpose, &proof, NULL);

    (void)snprintf(text, sizeof text, ERASE_NOTE "%s\n%s\n%s\n",
                   OUT_HEX(document->id.hash.bytes), holder->name, holder->scope);
    if (err == TALLY_OK)
        err = document_of(text_bytes(text), proof.id.hash.bytes, ret_note, NULL);
    document_free(&proof);
    return err;
}

/* A bucket that fails does not show that the note is missing. */
static bool holds(struct guard *guard, const struct caller *holder,
                  const struct document_id *id)
{
    struct document document = {0}, note = {0};
    struct tally_diag diag = {""};
    enum tally_err err =
        id->salted ? TALLY_E_NOT_FOUND : documents_get(guard->store, id, &document, &diag);

    if (err == TALLY_OK) err = make_note(holder, &document, &note);
    if (err == TALLY_OK) err = documents_verify(guard->store, &note.id, &diag);
    if (err == TALLY_E_IO && guard->store->bucket != NULL && !is_ok(guard, err))
        guard->diag = diag;
    document_free(&document);
    document_free(&note);
    return err == TALLY_OK;
}

/* ---- events ---- */

/* The index also lists the erasures of a hash. The form does not matter, because a plain
 * document with the hash of a commitment contains the salted one. */
static bool names(struct guard *guard, const struct event *event, struct arena *arena,
                  const struct tally_hash *hash)
{
    struct event_documents named = {0};

    (void)is_ok(guard, event_documents(event, arena, &named));
    for (uint32_t i = 0; i < named.count; i++)
        if (hash_equal(&named.items[i].id.hash, hash)) return true;
    return false;
}

static bool actor_has_content(struct guard *guard, const struct event *event,
                              const struct event *first, const struct document_id *id)
{
    struct caller actor = {.by_roles = true};

    (void)snprintf(actor.name, sizeof actor.name, "%s", event->actor);
    return strcmp(event->actor, first->actor) == 0 || covers(guard, &actor, first) ||
           holds(guard, &actor, id);
}

/* A denied event can be the first, because it publishes the hash too. */
static bool is_named_in_scope(struct guard *guard, const struct document_id *id)
{
    const struct mirror_query query = {.index = MIRROR_DOCUMENT, .hash = &id->hash};
    struct inventory erased = {0};
    struct mirror_matches found = {0};
    struct replay_item first, item;
    struct arena *scratch = NULL;
    bool has_first = false, admitted = false;

    arena_reset(guard->arena);
    if (has_reader(guard) && is_ok(guard, arena_open(0, &scratch)))
        (void)is_ok(guard,
                    mirror_find(guard->reader, &query, guard->arena, &found, &guard->diag));
    for (size_t i = 0; i < found.count; i++)
        if (found.items[i].allowed && found.items[i].type == EVENT_ERASURE_EXECUTED)
            (void)is_ok(guard, erased_add_record(guard->reader, found.items[i].index, &erased,
                                                 &guard->diag));
    for (size_t i = 0; i < found.count && !admitted && guard->err == TALLY_OK; i++) {
        struct arena *arena = has_first ? scratch : guard->arena;

        arena_reset(scratch);
        if (!is_ok(guard, mirror_record(guard->reader, found.items[i].index, arena, &item,
                                        &guard->diag)) ||
            !names(guard, &item.event, arena, &id->hash))
            continue;
        if (!has_first) first = item;
        has_first = true;
        admitted = found.items[i].allowed && covers(guard, guard->caller, &item.event) &&
                   !erasure_index_find(&erased.erasures, &item.event.hash, &id->hash, NULL) &&
                   actor_has_content(guard, &item.event, &first.event, id);
    }
    arena_close(scratch);
    inventory_close(&erased);
    return admitted && guard->err == TALLY_OK;
}

/* ---- the guard ---- */

/* Only a global role covers the empty subject. */
static enum tally_err admit(void *context, const struct document_id *id,
                            struct tally_diag *diag)
{
    struct guard *guard = context;
    const struct caller *caller = guard->caller;

    if (covers_subject(guard, caller, "") || is_named_in_scope(guard, id) ||
        holds(guard, caller, id))
        return TALLY_OK;
    /* A store's caller would take most errors for a statement about the document. */
    if (guard->err != TALLY_OK)
        return fail(diag, problem_status(guard->err) == 500 ? TALLY_E_IO : TALLY_E_BUSY,
                    "the server cannot check your scope now; try again later: %s",
                    guard->diag.text);
    return fail(diag, TALLY_E_ACCESS, "the document is outside the scope of %.80s; ask for %s",
                caller->name,
                caller->by_roles
                    ? "a role that covers the subject of the first event that names it"
                    : "a token or a link whose scope covers the first event that names it");
}

struct guard *guard_open(const struct documents *store, const struct caller *caller,
                         struct mirror_reader *reader)
{
    struct guard *guard = alloc_or_stop(sizeof *guard);

    *guard = (struct guard){.store = store, .caller = caller, .reader = reader};
    guard->arena = arena_or_stop();
    if (store != NULL) guard->guarded = *store;
    guard->guarded.guard = admit;
    guard->guarded.guard_context = guard;
    return guard;
}

const struct documents *guard_documents(const struct guard *guard)
{
    return guard->store == NULL ? NULL : &guard->guarded;
}

void guard_close(struct guard *guard)
{
    if (guard == NULL) return;
    replay_close(guard->replay);
    if (guard->call != NULL) mirror_reader_close(guard->reader);
    arena_close(guard->arena);
    free(guard);
}

/* A call moves when it is deferred, so its address is taken each time. */
static struct guard *guard_of(struct call *call)
{
    if (call->guard == NULL) call->guard = guard_open(call->api->documents, NULL, NULL);
    call->guard->call = call;
    call->guard->caller = &call->caller;
    return call->guard;
}

const struct documents *call_documents(struct call *call)
{
    return guard_documents(guard_of(call));
}

bool call_has_role(struct call *call, const char *name, const char *scope)
{
    struct guard *guard = guard_of(call);
    struct principal principal;

    if (!read_principal(guard, call->caller.name, &principal)) return false;
    const struct held_role *role =
        role_find(principal.roles, principal.roles_count, name, scope);

    return role != NULL && role_is_live(role, clock_wall_ms());
}

enum tally_err call_covers(struct call *call, const struct event *event, bool *ret_covers)
{
    struct guard *guard = guard_of(call);

    *ret_covers = covers(guard, &call->caller, event);
    return guard->err;
}

/* A key reads its new document through the event that follows. A token needs its upload
 * earlier, for a draft. The mirror is not asked, because the upload of a stop must not wait. */
enum tally_err call_note_holder(struct call *call, const struct document *document,
                                bool was_stored)
{
    struct document note = {0};

    if (document->id.salted ||
        (call->caller.by_roles ? !was_stored : scope_covers(call->caller.scope, "")))
        return TALLY_OK;
    enum tally_err err = make_note(&call->caller, document, &note);

    if (err == TALLY_OK) err = uploads_put(call, call->api->documents, &note, &call->diag);
    document_free(&note);
    return err;
}
