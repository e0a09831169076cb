#include "submit/signing/signed_summary.h"

#include <ctype.h>
#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "auditor/explain/policy_change.h"
#include "auditor/explain/policy_lines.h"
#include "auditor/log/cluster.h"
#include "base/count.h"
#include "base/text/inert.h"
#include "base/text/text.h"
#include "client/read/history.h"
#include "crypto/hash.h"
#include "crypto/keys/public_file.h"
#include "formats/event/event_fields.h"
#include "formats/event/event_inputs.h"
#include "formats/event/event_values.h"
#include "formats/event/json/event_describe.h"
#include "formats/event/json/event_json.h"
#include "governance/policy/policy.h"
#include "output/out.h"

struct summariser {
    const struct signed_sources *sources;
    struct region *region;
    json_t *lines;
};

/* An event, and its fields that no line has stated yet. */
struct statement {
    const struct event *event;
    json_t *envelope, *payload; /* the first owns the second */
};

static struct statement statement_open(const struct event *event, struct region *region)
{
    json_t *tree = allocated(event_json_tree(event->bytes, region_arena(region)));

    return (struct statement){event, tree,
                              json_object_get(tree, event_payload_name(event->type))};
}

static const char *actor_name(const struct event *event)
{
    return event->actor[0] == '\0' ? "A root key" : text_last_segment(event->actor);
}

/* It releases `lines`. */
static void add_indented(const struct summariser *summariser, json_t *lines)
{
    JSON_EACH (lines, line) {
        char *text = region_printf(summariser->region, "  %s", json_string_value(line));

        (void)inert_copy(text_bytes(text), false, text);
        out_push(summariser->lines, json_string(text));
    }
    json_decref(lines);
}

/* ---- fields as they are ---- */

static bool is_plain(const json_t *value)
{
    const char *text = json_string_value(value);

    return text_or_null(text) != NULL && event_text_printable(text) &&
           strpbrk(text, "\",") == NULL;
}

static const char *json_text(const json_t *value, struct region *region)
{
    char *dumped = allocated(json_dumps(value, JSON_ENCODE_ANY));
    const char *text = region_strdup(region, dumped);

    free(dumped);
    return text;
}

/* Returns JSON, without the quotation marks and brackets that are not needed. */
static const char *value_text(const json_t *value, struct region *region)
{
    const char *list = NULL;

    if (is_plain(value)) return json_string_value(value);
    JSON_EACH (value, item) {
        if (!is_plain(item)) return json_text(value, region);
        list = list == NULL ? json_string_value(item)
                            : region_printf(region, "%s, %s", list, json_string_value(item));
    }
    return list != NULL ? list : json_text(value, region);
}

/* Adds either the hashes or the other fields, which a person wants to read first. */
static void add_payload(const struct summariser *summariser, const struct statement *statement,
                        bool hashes)
{
    const struct event *event = statement->event;
    const struct event_message *rows = event_payload(event->type);
    struct region *region = summariser->region;

    for (const struct event_field *row = rows->fields; row < rows->fields + rows->fields_count;
         row++) {
        const json_t *value = json_object_get(statement->payload, row->name);
        const char *text = NULL;

        if (value == NULL || (row->form == FORM_HASH) != hashes) continue;
        if (row->form == FORM_ENUM)
            text = event_value_text(event->bytes, row->name, region_arena(region));
        if (row->form == FORM_TIME && json_is_integer(value))
            text = region_strdup(region, OUT_TIME_MS((uint64_t)json_integer_value(value)));
        out_pushf(summariser->lines, "  %s: %s", row->name,
                  text != NULL ? text : value_text(value, region));
    }
}

/* Does the actor sign as the type requires, and everybody else with `approve`? */
static bool has_usual_meanings(const struct event *event)
{
    const uint8_t own = event_actor_meaning(event->type);
    uint32_t owns = 0;

    for (uint32_t i = 0; i < event->signers_count; i++) {
        if (event->signers[i].meaning == own)
            owns++;
        else if (event->signers[i].meaning != MEANING_APPROVE)
            return false;
    }
    return event->actor[0] == '\0' || own == MEANING_APPROVE ? owns == event->signers_count
                                                             : owns == 1;
}

/* Adds the fields that remain, and releases the statement. */
static void statement_close(const struct summariser *summariser, struct statement *statement)
{
    static const char *const identity[] = {"schema", "ledger_id", "event_id",
                                           "claimed_time_ms"};
    const struct event *event = statement->event;
    const char *key;
    json_t *value;

    out_put_readers(statement->payload, event);
    add_payload(summariser, statement, false);
    add_payload(summariser, statement, true);
    (void)json_object_del(statement->envelope, event_payload_name(event->type));
    for (size_t i = 0; i < COUNT(identity); i++)
        (void)json_object_del(statement->envelope, identity[i]);
    if (has_usual_meanings(event))
        (void)json_object_del(statement->envelope, "required_signers");
    json_object_foreach(statement->envelope, key, value)
    {
        out_pushf(summariser->lines, "  %s: %s", key, value_text(value, summariser->region));
    }
    json_decref(statement->envelope);
}

static void add_every_field(const struct summariser *summariser, const struct event *event)
{
    struct statement statement = statement_open(event, summariser->region);
    const char *key;
    json_t *value;
    struct policy policy;

    if (event->type == EVENT_POLICY_PUBLISHED &&
        policy_decode(event->policy_published.policy, region_arena(summariser->region), &policy,
                      NULL) == TALLY_OK) {
        out_push(summariser->lines, json_string("The whole policy is:"));
        add_indented(summariser, policy_lines_whole(&policy));
    }
    out_pushf(summariser->lines,
              "The event %s, with the hash %s, has these fields:", event_type_name(event->type),
              OUT_HEX(event->hash.bytes));
    json_object_foreach(statement.envelope, key, value)
    {
        out_pushf(summariser->lines, "  %s: %s", key, json_text(value, summariser->region));
    }
    json_decref(statement.envelope);
}

/* ---- one event ---- */

static enum tally_err add_key(void *context, const char *owner, struct bytes key)
{
    const struct summariser *summariser = context;
    const struct public_file file = {.key = pubkey_of(key)};
    const struct bytes origin = pubkey_origin(key);
    char code[PUBLIC_FILE_CODE_SIZE];
    struct tally_hash id;

    out_pushf(summariser->lines, "  %s%.*s: %s; compare this code with %s by telephone",
              origin.size > 0 ? "passkey for " : "key", (int)origin.size,
              origin.size > 0 ? (const char *)origin.data : "", public_file_code(&file, code),
              text_same(owner, "root") ? "its holder" : text_last_segment(owner));
    pubkey_id(key, &id);
    if (summariser->sources->verbose)
        out_pushf(summariser->lines, "  key id: %s", OUT_HEX(id.bytes));
    return TALLY_OK;
}

static void add_policy(const struct summariser *summariser, const struct event *event)
{
    const struct signed_sources *sources = summariser->sources;
    const struct policy_change_query query = {.cluster = cluster_of(sources->client),
                                              .why_unconnected = sources->why_unconnected,
                                              .trust_file = sources->trust_file,
                                              .with_requests = sources->with_requests};
    struct tally_hash digest;

    add_indented(summariser, policy_change_lines(&query, event));
    policy_digest(event->policy_published.policy, &digest);
    out_pushf(summariser->lines, "  digest: %s", OUT_HEX(digest.bytes));
}

/* Returns the recorded event with this hash, or NULL. */
static const struct event *find_event(const struct summariser *summariser,
                                      const struct tally_hash *hash)
{
    struct tally_client *client = summariser->sources->client;

    if (client == NULL) return NULL;
    struct history_event *found = region_zalloc(summariser->region, 1, sizeof *found);
    const enum tally_err err =
        history_event(cluster_of(client), hash, region_arena(summariser->region), found, NULL);

    return err == TALLY_OK && hash_equal(&found->event.hash, hash) ? &found->event : NULL;
}

/* Returns "rolls back" for "REL_ROLLS_BACK". */
static const char *relation_of(const json_t *reference, struct region *region)
{
    char *words = region_strdup(region, out_text_in(reference, "rel") + strlen("REL_"));

    for (char *at = words; *at != '\0'; at++)
        *at = *at == '_' ? ' ' : (char)tolower((unsigned char)*at);
    return words;
}

static void add_references(const struct summariser *summariser, json_t *envelope)
{
    const json_t *references = json_object_get(envelope, "refs");
    struct region *region = summariser->region;
    json_auto_t *lines = allocated(json_array());

    JSON_EACH (references, reference) {
        struct tally_hash hash;

        if (!text_begins(out_text_in(reference, "rel"), "REL_") ||
            !out_hash_in(reference, "event_hash", &hash))
            return;
        const struct event *earlier = find_event(summariser, &hash);
        const char *action =
            earlier == NULL
                ? ""
                : region_printf(region, ", in which %s %s",
                                earlier->actor[0] == '\0' ? "a root key" : actor_name(earlier),
                                signed_headline(earlier, 1, region).past);

        out_pushf(lines, "%s: the event %s%s", relation_of(reference, region),
                  OUT_HEX(hash.bytes), action);
    }
    add_indented(summariser, json_incref(lines));
    (void)json_object_del(envelope, "refs");
}

/* Adds all that follows the sentence, which has named the actor, and releases the statement. */
static void add_details(struct summariser *summariser, struct statement *statement)
{
    const struct signed_sources *sources = summariser->sources;
    const struct event *event = statement->event;

    (void)json_object_del(statement->envelope, "actor");
    if (event->type == EVENT_POLICY_PUBLISHED) {
        add_policy(summariser, event);
        (void)json_object_del(statement->payload, "policy");
        (void)json_object_del(statement->payload, "previous_digest");
    }
    add_references(summariser, statement->envelope);
    (void)!event_each_key(event, add_key, summariser);
    if (event->type == EVENT_KEY_ENROLLED || event->type == EVENT_KEY_ROTATED)
        (void)json_object_del(statement->payload, "public_key");
    signed_documents_add(summariser->lines, event, &sources->store, statement->envelope,
                         summariser->region);
    statement_close(summariser, statement);
}

static void add_event(struct summariser *summariser, const char *opening,
                      const struct event *event)
{
    struct region *region = summariser->region;
    struct statement statement = statement_open(event, region);
    const bool answers =
        event->type == EVENT_APPROVAL_WITHDRAWN || event->type == EVENT_APPROVAL_REJECTED;
    const struct event_referents referents = {
        .answered = answers ? find_event(summariser, &event->transition.request) : NULL};
    const struct event_phrase phrase =
        event_phrase_exact(event, &referents, statement.envelope, region);
    char *sentence =
        region_printf(region, "%s%s %s.", opening, actor_name(event), phrase.present);

    (void)inert_copy(text_bytes(sentence), false, sentence);
    out_push(summariser->lines, json_string(sentence));
    add_details(summariser, &statement);
}

/* ---- a newcomer ---- */

static const char *kind_of(const struct event *registration, struct region *region)
{
    return event_value_text(registration->bytes, "kind", region_arena(region));
}

static const char *added_phrase(const struct event *registration, struct region *region)
{
    const char *kind = kind_of(registration, region);

    return region_printf(region, "added the %s %s",
                         kind == NULL               ? "principal"
                         : text_same(kind, "human") ? "person"
                                                    : kind,
                         text_last_segment(registration->subject));
}

/* Can the event be told in the lines below the registration's sentence? */
static bool describes_newcomer(const struct event *registration, const struct event *event)
{
    if (!text_same(event->subject, registration->subject) ||
        !text_same(event->actor, registration->actor))
        return false;
    return event->type == EVENT_KEY_ENROLLED || event->type == EVENT_ROLE_GRANTED ||
           event->type == EVENT_PRINCIPAL_NAMED ||
           (event->type == EVENT_PRINCIPAL_UPDATED &&
            event->principal_updated.responsible[0] != '\0');
}

static const char *terms_of_grant(const struct event *grant, struct region *region)
{
    const char *scope = grant->role.scope;
    const uint64_t expires_ms = grant->role.expires_ms;

    if (scope[0] == '\0' && expires_ms == 0) return ", unlimited";
    return region_printf(region, "%s%s%s%s", scope[0] == '\0' ? "" : " for ", scope,
                         expires_ms == 0 ? "" : " until ",
                         expires_ms == 0 ? "" : OUT_TIME_MS(expires_ms));
}

/* Returns the number of events that it has told. The first is the registration. */
static uint32_t add_newcomer(struct summariser *summariser, const struct event *events,
                             uint32_t count)
{
    struct region *region = summariser->region;
    json_auto_t *roles = allocated(json_object()); /* their names for each scope and expiry */
    const char *terms;
    json_t *names;
    uint32_t at = 0;

    out_pushf(summariser->lines, "%s %s.", actor_name(events),
              event_phrase_from_past(added_phrase(events, region), region).present);
    for (; at < count && (at == 0 || describes_newcomer(events, &events[at])); at++) {
        const struct event *event = &events[at];
        struct statement statement = statement_open(event, region);

        (void)json_object_del(statement.envelope, "subject");
        if (at == 0) (void)json_object_del(statement.payload, "kind");
        if (event->type == EVENT_ROLE_GRANTED) {
            out_append(roles, terms_of_grant(event, region), json_string(event->role.role));
            (void)json_object_del(statement.payload, "role");
            (void)json_object_del(statement.payload, "scope");
            (void)json_object_del(statement.payload, "expires_ms");
        }
        add_details(summariser, &statement);
    }
    json_object_foreach(roles, terms, names)
    {
        out_pushf(summariser->lines, "  roles%s: %s", terms, value_text(names, region));
    }
    if (json_object_size(roles) > 0 && !text_same(kind_of(events, region), "human"))
        out_pushf(summariser->lines, "  Under a policy, it acts unattended only within a "
                                     "delegation, which is signed separately.");
    return at;
}

/* ---- summaries ---- */

json_t *signed_summary(struct signed_events signing, const struct signed_sources *sources,
                       struct region *region)
{
    struct summariser summariser = {sources, region, allocated(json_array())};

    for (uint32_t at = 0; at < signing.count;) {
        if (signing.events[at].type == EVENT_PRINCIPAL_REGISTERED)
            at += add_newcomer(&summariser, &signing.events[at], signing.count - at);
        else
            add_event(&summariser, "", &signing.events[at++]);
    }
    if (signing.sequel != NULL)
        add_event(&summariser, "With the last signature, ", signing.sequel);
    for (uint32_t at = 0; sources->verbose && at < signing.count; at++)
        add_every_field(&summariser, &signing.events[at]);
    if (sources->verbose && signing.sequel != NULL)
        add_every_field(&summariser, signing.sequel);
    return summariser.lines;
}

void signed_summary_print(struct output *output, const char *label, const json_t *lines)
{
    JSON_EACH (lines, line) {
        if (label != NULL) (void)fprintf(output->out, "%-10s ", line_at == 0 ? label : "");
        out_json_text(output->out, json_string_value(line));
        (void)fputc('\n', output->out);
    }
}

struct event_phrase signed_headline(const struct event *events, uint32_t count,
                                    struct region *region)
{
    if (count == 1) return event_phrase_of(events, &(struct event_referents){}, region);
    for (uint32_t i = 0; i < count; i++)
        if (events[i].type == EVENT_PRINCIPAL_REGISTERED)
            return event_phrase_from_past(added_phrase(&events[i], region), region);
    return event_phrase_from_past(region_printf(region, "recorded %u changes to %s", count,
                                                text_last_segment(events[count - 1].subject)),
                                  region);
}
