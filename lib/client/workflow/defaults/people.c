/* Completes the events about who may act, and under which rules: principals, keys, delegations
 * and policies.
 *
 * The checks here only give an early and specific message for what the ledger would deny or
 * call malformed, or for a passkey that could never sign once it is enrolled. */
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/count.h"
#include "base/os/disk.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/read/history.h"
#include "client/read/validity.h"
#include "client/workflow/defaults/defaults.h"
#include "crypto/hash.h"
#include "crypto/keys/public_file.h"
#include "crypto/pubkey.h"
#include "formats/event/delegation.h"
#include "formats/event/event_values.h"
#include "formats/event/feature.h"
#include "formats/event/level.h"

/* ---- organisations, principals and root keys --------------------------------------------- */

enum tally_err find_organisation_kind(struct workflow_run *run)
{
    const enum event_subject_kind kind = event_subject_kind(run->subject, NULL);
    const char *word = kind == SUBJECT_UNIT   ? "ORGANISATION_KIND_UNIT"
                       : kind == SUBJECT_SITE ? "ORGANISATION_KIND_SITE"
                                              : "ORGANISATION_KIND_ORGANISATION";

    return workflow_set(run, "kind", json_string(word));
}

enum tally_err find_principal_facts(struct workflow_run *run)
{
    struct history history;
    enum tally_err err = find_history(run, run->subject, EVENT_PRINCIPAL_UPDATED, &history);

    if (err != TALLY_OK || history.count == 0) return err;
    const struct event *last = &history.events[history.count - 1].event;
    const char *const facts[][2] = {{"unit", last->principal_updated.unit},
                                    {"site", last->principal_updated.site},
                                    {"responsible", last->principal_updated.responsible}};

    /* A field whose option is absent keeps its current value. */
    for (size_t i = 0; err == TALLY_OK && i < COUNT(facts); i++)
        if (context_text(run->context, facts[i][0]) == NULL && facts[i][1][0] != '\0')
            err = workflow_set(run, facts[i][0], json_string(facts[i][1]));
    return err;
}

enum tally_err find_own_key(struct workflow_run *run)
{
    struct tally_hash key_id;

    if (workflow_has(run, "old_key_id")) return TALLY_OK;
    pubkey_id(pubkey_unwrap(run->signer->public_key), &key_id);
    return workflow_set_hash(run, "old_key_id", key_id.bytes);
}

enum tally_err find_root_keys(struct workflow_run *run)
{
    struct history history = {0};

    if (workflow_has(run, "previous")) return TALLY_OK;
    const struct history_search changes = {
        run->subject, .types = SEARCH_TYPES(EVENT_ROOT_ROTATED, EVENT_LEDGER_GENESIS)};
    const enum tally_err err = find_more(run, &changes, SEARCH_ALL, &history, NULL);
    if (err != TALLY_OK) return err;
    const struct history_event *set_by = history_newest(&history, EVENT_ROOT_ROTATED);
    if (set_by == NULL) set_by = history_newest(&history, EVENT_LEDGER_GENESIS);
    if (set_by == NULL)
        return context_failf(run->context, TALLY_E_NOT_FOUND,
                             "%s is not the name of this ledger; check --ledger", run->subject);
    return workflow_set_hash(run, "previous", set_by->event.hash.bytes);
}

enum tally_err find_recovery(struct workflow_run *run)
{
    struct history history = {0};

    if (workflow_has(run, "recovery")) return TALLY_OK;
    const enum tally_err err =
        find_history(run, run->subject, EVENT_LEDGER_RECOVERED, &history);
    if (err != TALLY_OK) return err;
    const struct history_event *newest = history_newest(&history, EVENT_LEDGER_RECOVERED);
    if (newest == NULL)
        return context_failf(run->context, TALLY_E_NOT_FOUND,
                             "%s has no recovery to acknowledge; check --ledger", run->subject);
    return workflow_set_hash(run, "recovery", newest->event.hash.bytes);
}

/* ---- delegations ------------------------------------------------------------------------- */

static enum tally_err add_types(struct workflow_run *run, const char *word, json_t *list)
{
    bool found = false;

    for (size_t i = 0; i < EVENT_TYPES_COUNT; i++) {
        if (!delegation_word_covers(word, event_types[i])) continue;
        if (!delegation_type_allowed(event_types[i]))
            return context_failf(run->context, TALLY_E_INVALID,
                                 "--events: %s cannot be delegated; a person must sign each "
                                 "such event",
                                 event_types[i]->name);
        (void)out_insert_sorted(list, event_types[i]->name);
        found = true;
    }
    if (found) return TALLY_OK;
    return context_failf(
        run->context, TALLY_E_INVALID,
        "--events: '%.200s' is neither an event type nor one of " DELEGATION_TASKS "%s", word,
        delegation_word_hint(word, (char[DELEGATION_HINT_SIZE]){}));
}

static enum tally_err add_scope(struct workflow_run *run, const char *scope, json_t *list)
{
    if (!delegation_scope_valid(scope))
        return context_failf(run->context, TALLY_E_INVALID,
                             "--scope: '%.200s' is not the start of a subject, such as "
                             "dataset, model/credit-scorer or model/support-*",
                             scope);
    (void)out_insert_sorted(list, scope);
    if (json_array_size(list) <= DELEGATION_SCOPES_MAX) return TALLY_OK;
    return context_failf(run->context, TALLY_E_INVALID,
                         "--scope: a delegation has at most %d scopes; use a wider scope or a "
                         "second delegation",
                         DELEGATION_SCOPES_MAX);
}

static enum tally_err take_list(struct workflow_run *run, const char *option, const char *field,
                                enum tally_err (*add)(struct workflow_run *, const char *,
                                                      json_t *))
{
    const char *text = context_text(run->context, option);
    char one[2 * LIMIT_SUBJECT_SIZE];
    json_t *list = workflow_list(run->payload, field);
    enum tally_err err = TALLY_OK;

    if (list == NULL) return context_fail(run->context, TALLY_E_NO_MEMORY, NULL);
    while (err == TALLY_OK && text_part(&text, one, sizeof one)) err = add(run, one, list);
    return err;
}

enum tally_err take_delegation(struct workflow_run *run)
{
    enum tally_err err = take_list(run, "scope", "scopes", add_scope);

    if (err == TALLY_OK) err = take_list(run, "events", "types", add_types);
    return err == TALLY_OK
               ? find_require_level(run, FEATURE_LEVEL(FEATURE_DELEGATIONS), "a delegation")
               : err;
}

enum tally_err find_delegation(struct workflow_run *run)
{
    struct find_choice choice = {.count = 0};
    struct validity_list list;
    enum tally_err err;

    if (workflow_has(run, "delegation")) return TALLY_OK;
    err = validity_read(run->cluster, EVENT_DELEGATION_GRANTED, run->subject, run->arena, &list,
                        &run->diag);
    if (err != TALLY_OK) return find_checked(run, err);
    for (uint32_t i = 0; i < list.count; i++)
        if (!delegation_has_ended(list.items[i].delegation.status))
            find_add(&choice, &list.items[i].record);
    err = find_choose(run, &choice, "delegation", "it has no current delegation");
    if (err != TALLY_OK) return err;
    return workflow_set_hash(run, "delegation", choice.items[0]->event.hash.bytes);
}

/* ---- passkeys ---------------------------------------------------------------------------- */

static enum tally_err check_passkey_ledger(struct workflow_run *run, const char *path,
                                           const struct public_file *file)
{
    struct tally_hash ledger_id;
    enum tally_err err = TALLY_OK;

    if (run->ledger_id != NULL)
        ledger_id = *run->ledger_id;
    else
        err = cluster_ledger_id(run->cluster, &ledger_id, &run->diag);
    if (err != TALLY_OK) return find_checked(run, err);
    if (memcmp(&ledger_id, &file->ledger_id, sizeof ledger_id) == 0) return TALLY_OK;
    return context_failf(run->context, TALLY_E_INVALID,
                         "%s: the passkey was created for ledger %.16s, but this is ledger "
                         "%.16s; invite the person to a console of this ledger",
                         path, OUT_HEX(file->ledger_id.bytes), OUT_HEX(ledger_id.bytes));
}

/* A passkey whose trial assertion the ledger would refuse could never sign. */
static enum tally_err check_passkey_level(struct workflow_run *run, const char *path,
                                          const struct public_file *file)
{
    uint32_t level = 0;
    const enum tally_err err = file->json_fault == NULL ? TALLY_OK : find_level(run, &level);

    if (err != TALLY_OK) return err;
    if (level_has(level, FEATURE_CLIENT_DATA_AS_JSON))
        return context_failf(run->context, TALLY_E_MALFORMED,
                             "%s: the passkey's trial signature is invalid (%s); ask its owner "
                             "to use another browser or device",
                             path, file->json_fault);
    if (pubkey_type(pubkey_bytes(&file->key)) == PUBKEY_PASSKEY_RS256)
        return find_require_level(run, FEATURE_LEVEL(FEATURE_RS256_PASSKEYS),
                                  "an RS256 passkey");
    if (file->prefix_fault != NULL)
        return find_require_level(run, FEATURE_LEVEL(FEATURE_CLIENT_DATA_AS_JSON),
                                  "the client data of this passkey's browser or device");
    return find_require_level(run, FEATURE_LEVEL(FEATURE_TYPED_KEYS), "a passkey");
}

enum tally_err take_passkey(struct workflow_run *run)
{
    const char *path = context_text(run->context, "public-key");
    const char *principal = workflow_bare_name(SUBJECT_PRINCIPAL, run->subject);
    char code[PUBLIC_FILE_CODE_SIZE];
    struct public_file file;

    if (run->context->remote != NULL) return TALLY_OK; /* the option is not a path */
    enum tally_err err = public_file_load(path, &file, &run->diag);
    if (err != TALLY_OK) return context_fail(run->context, err, &run->diag);
    const struct bytes origin = pubkey_origin(pubkey_bytes(&file.key));
    if (origin.size == 0) return TALLY_OK;
    if (file.credential_size == 0)
        return context_failf(run->context, TALLY_E_INVALID,
                             "%s only names a passkey, and cannot be enrolled; use the file "
                             "that the page of 'tally key invite' saved",
                             path);
    if (strcmp(file.name, principal) != 0)
        return context_failf(run->context, TALLY_E_INVALID,
                             "%s: the passkey was created for the principal %s, not %s; check "
                             "--principal, or send a new link from 'tally key invite'",
                             path, file.name, principal);
    err = check_passkey_ledger(run, path, &file);
    if (err == TALLY_OK) err = check_passkey_level(run, path, &file);
    if (err != TALLY_OK) return err;
    context_note(run->context, "the passkey has the code %s, and signs only at %.*s",
                 public_file_code(&file, code), (int)origin.size, (const char *)origin.data);
    return workflow_set(run, "credential_id",
                        out_json_hex(file.credential_id, file.credential_size));
}

/* ---- policies ---------------------------------------------------------------------------- */

/* A policy that 'tally policy compile' wrote. */
static enum tally_err read_compiled(struct workflow_run *run, const char *path,
                                    struct bytes *ret_policy)
{
    if (path == NULL)
        return context_failf(
            run->context, TALLY_E_INVALID,
            "--file=POLICY is missing; give a file that 'tally policy compile' wrote");
    const enum tally_err err =
        disk_read(path, POLICY_SIZE_MAX, run->arena, ret_policy, &run->diag);
    return err == TALLY_OK ? TALLY_OK : context_fail(run->context, err, &run->diag);
}

/* An older ledger accepts such a policy, but its events can never have the field. */
static bool tests_named_authors(const struct policy *policy)
{
    for (uint32_t i = 0; i < policy->rules_count; i++)
        for (uint32_t k = 0; k < policy->rules[i].clauses_count; k++) {
            const struct policy_clause *clause = &policy->rules[i].clauses[k];

            if (clause->type == POLICY_CLAUSE_FIELD &&
                text_same(clause->field.name, EVENT_VALUE_AUTHORS))
                return true;
        }
    return false;
}

/* The ledger would only call the policy malformed, so explain what it needs. */
static enum tally_err check_policy_level(struct workflow_run *run, struct bytes encoded,
                                         uint32_t level)
{
    struct policy policy;
    const enum tally_err err = policy_decode(encoded, run->arena, &policy, &run->diag);

    if (err != TALLY_OK) return context_fail(run->context, err, &run->diag);
    if (tests_named_authors(&policy) && !level_has(level, FEATURE_NAMED_AUTHORS))
        context_note(run->context,
                     "warning: a clause on the field authors never holds below feature level "
                     "%d; run 'tally cluster upgrade' first",
                     FEATURE_LEVEL(FEATURE_NAMED_AUTHORS));
    if (policy_level(&policy) <= level) return TALLY_OK;
    return context_failf(run->context, TALLY_E_LEVEL,
                         "the policy %s needs feature level %u, but the ledger is at level %u: "
                         "run 'tally cluster upgrade' first, or omit --file to publish a "
                         "built-in policy in the variant for this level",
                         policy.name, policy_level(&policy), level);
}

enum tally_err find_compiled(struct workflow_run *run, struct tally_hash *ret_digest)
{
    const char *path = context_text(run->context, "file");
    struct bytes policy = {0};
    uint32_t level = LEVEL_NEWEST; /* a retry needs no node */
    enum tally_err err = run->earlier == NULL ? find_level(run, &level) : TALLY_OK;

    if (err != TALLY_OK) return err;
    err = run->policy == NULL
              ? read_compiled(run, path, &policy)
              : run->policy(run->context->context, path, strrchr(run->subject, '/') + 1, level,
                            run->arena, &policy);
    if (err == TALLY_OK) err = check_policy_level(run, policy, level);
    if (err != TALLY_OK) return err;
    policy_digest(policy, ret_digest);
    return workflow_set(run, "policy", out_json_hex(policy.data, policy.size));
}

static bool may_have_forged(void *index, const struct history_event *item)
{
    return item->event.key_revoked.compromised &&
           item->event.key_revoked.compromised_since <= *(const uint64_t *)index;
}

/* A forged first policy stays in force, so the admins must be able to publish it again. */
static enum tally_err find_forgery(struct workflow_run *run, uint64_t index,
                                   const struct history_event **ret_declaration)
{
    const struct history_search search = {.types = SEARCH_TYPES(EVENT_KEY_REVOKED),
                                          .from = index,
                                          .accept = may_have_forged,
                                          .context = &index};

    return search_first(run->cluster, &search, run->arena, ret_declaration, &run->diag);
}

/* A pending policy is cancelled by publishing the one in force again. */
static enum tally_err find_in_force(struct workflow_run *run, const struct history *history,
                                    struct tally_hash *ret_digest)
{
    const struct history_event *last = history_newest(history, EVENT_POLICY_PUBLISHED);
    struct history_policy now;

    if (context_text(run->context, "file") != NULL)
        return context_failf(run->context, TALLY_E_INVALID,
                             "--cancel publishes the policy in force again; leave out --file");
    const enum tally_err err = history_policy_now(run->cluster, run->arena, &now, &run->diag);

    if (err != TALLY_OK) return find_checked(run, err);
    if (last == NULL || last->event.policy_published.version == now.version)
        return context_failf(
            run->context, TALLY_E_NOT_FOUND,
            "no policy is pending, so there is nothing to cancel; to return to "
            "an earlier policy, publish its file");
    if (now.is_any && strcmp(now.policy.name, strrchr(run->subject, '/') + 1) != 0)
        return context_failf(run->context, TALLY_E_INVALID,
                             "--cancel needs the name of the policy in force; give --policy=%s",
                             now.policy.name);
    for (uint32_t i = 0; i < history->count; i++) {
        const struct event *event = &history->events[i].event;
        const struct bytes policy = event->policy_published.policy;

        if (event->policy_published.version != now.version) continue;
        *ret_digest = now.digest;
        return workflow_set(run, "policy", out_json_hex(policy.data, policy.size));
    }
    return context_failf(run->context, TALLY_E_INVALID,
                         "a first policy cannot be cancelled; publish another in its place");
}

enum tally_err find_policy(struct workflow_run *run)
{
    struct history history;
    struct history_policy now;
    struct tally_hash digest, previous;
    const struct history_event *declaration = NULL;
    enum tally_err err = history_policies(run->cluster, run->arena, &history, &run->diag);

    if (err != TALLY_OK) return find_checked(run, err);
    const struct history_event *last = history_newest(&history, EVENT_POLICY_PUBLISHED);
    const uint64_t version = last == NULL ? 0 : last->event.policy_published.version;

    err = context_flag(run->context, "cancel") ? find_in_force(run, &history, &digest)
                                               : find_compiled(run, &digest);
    if (err == TALLY_OK) err = workflow_set(run, "version", out_json_number(version + 1));
    if (err != TALLY_OK || last == NULL) return err;
    policy_digest(last->event.policy_published.policy, &previous);
    err = workflow_set_hash(run, "previous_digest", previous.bytes);
    if (err != TALLY_OK || !hash_equal(&previous, &digest)) return err;
    /* The newest policy needs no second record if it is in force, and not only scheduled. */
    err = history_policy_now(run->cluster, run->arena, &now, &run->diag);
    if (err == TALLY_OK && version == 1 && last->index > 0)
        err = find_forgery(run, last->index, &declaration);
    if (err == TALLY_OK && now.version == version && declaration == NULL)
        (void)snprintf(run->unchanged, sizeof run->unchanged,
                       "this policy is already in force as version %llu",
                       (unsigned long long)version);
    return find_checked(run, err);
}

enum tally_err find_is_machine(struct workflow_run *run, const char *name, bool *ret_is_machine)
{
    enum { KIND_HUMAN = 1 }; /* of PrincipalKind */
    char principal[LIMIT_SUBJECT_SIZE + 1];
    struct history history = {0};

    *ret_is_machine = false;
    (void)snprintf(principal, sizeof principal, "principal/%s", name);
    enum tally_err err = find_history(run, principal, EVENT_PRINCIPAL_REGISTERED, &history);

    if (err == TALLY_OK && history.count == 0)
        err = find_history(run, NULL, EVENT_LEDGER_GENESIS, &history);
    if (err != TALLY_OK || history.count == 0) return err;
    const struct event *event = &history.events[0].event;
    const bool is_genesis = event->type == EVENT_LEDGER_GENESIS;
    uint32_t kind = is_genesis ? KIND_HUMAN : event->principal_registered.kind;

    for (uint32_t i = 0; is_genesis && i < event->genesis.principals_count; i++)
        if (strcmp(event->genesis.principals[i].id, name) == 0)
            kind = event->genesis.principals[i].kind;
    *ret_is_machine = kind != KIND_HUMAN;
    return TALLY_OK;
}
