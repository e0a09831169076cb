/* The texts of the table are templates. {KEY} stands for a field of the payload, or for a value
 * that values_of() adds. A part in [brackets] has one key, and is left out if the key is
 * absent. The first row that fits an event applies. */
#include "submit/event_phrase.h"

#include <inttypes.h>
#include <jansson.h>
#include <string.h>

#include "base/count.h"
#include "base/text/duration.h"
#include "base/text/text.h"
#include "client/read/catalog.h"
#include "crypto/hash.h"
#include "formats/event/event_fields.h"
#include "formats/event/event_values.h"
#include "formats/event/json/event_describe.h"
#include "output/out.h"

enum { VALUES_MAX = 32, PHRASE_SIZE = 1024 };

struct phrase_row {
    enum event_type type;
    const char *text;
    const char *when; /* "KEY" or "KEY=VALUE", which the event must have; NULL: any event */
    const char *next;
};

#define TO_RELEASE(command)                                                                    \
    "to end the quarantine, run: tally " command " --comment=TEXT --with=PERSON"

static const char see_status[] = "see what is serving: tally status";
static const char see_request[] = "see what the request needs: tally pending {subject}";

static const struct phrase_row rows[] = {
    /* The ledger. */
    {EVENT_LEDGER_GENESIS, .text = "created the ledger {name}"},
    {EVENT_LEDGER_MEMBER_CHANGED, .when = "action=add",
     .text = "authorised the addition of {member} to the cluster"},
    {EVENT_LEDGER_MEMBER_CHANGED, .when = "action=promote",
     .text = "authorised the promotion of {member} to a voter"},
    {EVENT_LEDGER_MEMBER_CHANGED, .when = "action=remove",
     .text = "authorised the removal of {member} from the cluster"},
    {EVENT_LEDGER_MEMBER_CHANGED, .text = "authorised the move of the member {member}"},
    {EVENT_LEDGER_UPGRADED, .text = "upgraded the ledger to feature level {feature_level}"},
    {EVENT_LEDGER_RECOVERED, .text = "recovered the ledger {name}"},
    {EVENT_RECOVERY_ACKNOWLEDGED, .text = "acknowledged a recovery of the ledger {name}"},
    {EVENT_READING_CHANGED, .when = "reading=open",
     .text = "removed the ledger's own restriction on who may read it"},
    {EVENT_READING_CHANGED, .text = "restricted who may read the ledger"},
    {EVENT_READER_REVOKED, .text = "revoked the selected reader certificates"},
    {EVENT_ROOT_ROTATED, .text = "replaced the ledger's root keys"},
    {EVENT_POLICY_PUBLISHED,
     .text =
         "published the policy {name} as version {version}[, to take effect after {delay}]"},
    {EVENT_AUDIT_EXPORTED, .text = "recorded an export of the log[ for {recipient}]"},

    /* People, keys and roles. */
    {EVENT_ORGANISATION_REGISTERED, .text = "registered {subject}"},
    {EVENT_PRINCIPAL_REGISTERED, .text = "registered the principal {name}",
     .next = "tally key enrol {name} --public-key=KEY --with=PERSON"},
    {EVENT_PRINCIPAL_UPDATED, .text = "updated the principal {name}"},
    {EVENT_PRINCIPAL_NAMED, .text = "recorded a name for the principal {name}"},
    {EVENT_PRINCIPAL_SUSPENDED, .text = "suspended the principal {name}",
     .next = "to end the suspension, run: tally principal reinstate {name} --with=PERSON"},
    {EVENT_PRINCIPAL_REINSTATED, .text = "ended a suspension of the principal {name}"},
    {EVENT_KEY_ENROLLED, .text = "enrolled a key for {name}"},
    {EVENT_KEY_ROTATED, .text = "replaced a key of {name}"},
    {EVENT_KEY_REVOKED, .when = "compromised", .text = "revoked a key of {name} as compromised",
     .next = see_status},
    {EVENT_KEY_REVOKED, .text = "revoked a key of {name}"},
    {EVENT_ROLE_GRANTED,
     .text = "granted {name} the role {role}[ for {scope}][ until {expires_ms}]"},
    {EVENT_ROLE_REVOKED, .when = "scope",
     .text = "revoked the grant of the role {role} to {name} for {scope}"},
    {EVENT_ROLE_REVOKED, .text = "revoked the unscoped grant of the role {role} to {name}"},
    {EVENT_DELEGATION_GRANTED, .text = "granted {name} a delegation[ until {expires_ms}]"},
    {EVENT_DELEGATION_REVOKED, .text = "ended a delegation to {name}"},

    /* Inputs. */
    {EVENT_BASE_MODEL_REGISTERED, .when = "hosted", .text = "registered the base model {name}",
     .next = "tally register MODEL/VERSION --base={name} --hosted=PROVIDER:ID"},
    {EVENT_BASE_MODEL_REGISTERED, .text = "registered the base model {name}",
     .next = "tally register MODEL/VERSION --base={name} DIR"},
    {EVENT_BASE_MODEL_STATUS, .when = "status=advisory",
     .text = "recorded an advisory about the base model {name}"},
    {EVENT_BASE_MODEL_STATUS, .when = "status=deprecated",
     .text = "deprecated the base model {name}"},
    {EVENT_BASE_MODEL_STATUS, .when = "status=quarantined",
     .text = "quarantined the base model {name}", .next = TO_RELEASE("release {subject}")},
    {EVENT_BASE_MODEL_STATUS, .when = "status=released",
     .text = "recorded the release of the base model {name} from one quarantine",
     .next = see_status},
    {EVENT_BASE_MODEL_STATUS, .text = "revoked the base model {name}", .next = see_status},
    {EVENT_DATASET_REGISTERED, .text = "registered the data set {name}",
     .next = "name it with --trained-on={name} or --tested-on={name} where it is used"},
    {EVENT_DATASET_QUARANTINED, .text = "quarantined the data set {name}",
     .next = TO_RELEASE("dataset release {name}")},
    {EVENT_DATASET_RELEASED,
     .text = "recorded the release of the data set {name} from one quarantine",
     .next = see_status},
    {EVENT_DATASET_CONSENT_WITHDRAWN,
     .text = "recorded a withdrawal of consent for {scope} of the data set {name}[, effective "
             "{effective_ms}]",
     .next = see_status},
    {EVENT_CODE_REGISTERED, .text = "registered the code {name}"},

    /* Models, versions and results. */
    {EVENT_MODEL_CREATED, .text = "created the model {name}",
     .next = "tally register {name}/1 --base=BASE DIR"},
    {EVENT_MODEL_UPDATED, .text = "updated the model {name}"},
    {EVENT_MODEL_ARCHIVED, .text = "archived the model {name}",
     .next = "see which of its versions may still run: tally list {name}"},
    {EVENT_CHANGE_REQUESTED, .text = "recorded the change request {name} for {model}"},
    {EVENT_RUN_STARTED, .text = "recorded the start of the training run {subject}",
     .next = "tally run complete {subject} --output-root=DIR --flop=NUMBER"},
    {EVENT_RUN_COMPLETED, .text = "recorded the output of the training run {subject}",
     .next = "tally register MODEL/VERSION --base=BASE --run={subject} DIR"},
    {EVENT_RUN_FAILED,
     .text = "recorded that the training run {subject} ended without a result"},
    {EVENT_VERSION_REGISTERED, .text = "registered {subject}"},
    {EVENT_ATTESTATION_ATTACHED, .when = "result=inconclusive",
     .text = "recorded that the check '{check}' of the data set {name} was inconclusive"},
    {EVENT_ATTESTATION_ATTACHED, .when = "check",
     .text = "recorded that the data set {name} {result} the check '{check}'"},
    {EVENT_ATTESTATION_ATTACHED, .when = "verdict=failed",
     .text = "attached a failed attestation to {subject}"},
    {EVENT_ATTESTATION_ATTACHED, .when = "verdict=unsigned",
     .text = "attached an unsigned document to {subject}"},
    {EVENT_ATTESTATION_ATTACHED, .text = "attached an attestation to {subject}"},
    {EVENT_ATTESTATION_RETRACTED, .text = "retracted an attestation of {subject}"},
    {EVENT_EVALUATION_RECORDED, .when = "result=failed",
     .text = "recorded that {subject} failed the {category} evaluation '{suite}'"},
    /* A stated pass can still miss a threshold of the policy. */
    {EVENT_EVALUATION_RECORDED,
     .text = "recorded the {category} evaluation '{suite}' of {subject}"},
    {EVENT_EVALUATION_RETRACTED, .text = "retracted an evaluation of {subject}"},
    {EVENT_RISK_ASSESSED, .text = "recorded an assessment of {subject} as {tier} risk"},

    /* Approvals. */
    {EVENT_APPROVAL_REQUESTED, .text = "requested approval of {subject} for {environment}",
     .next = see_request},
    {EVENT_APPROVAL_GRANTED, .text = "voted to approve {subject} for {environment}",
     .next = see_request},
    {EVENT_APPROVAL_REJECTED,
     .text = "rejected the request to approve {subject}[ for {environment}]",
     .next =
         "once the cause is fixed, run: tally request {subject}[ --environment={environment}]"},
    {EVENT_APPROVAL_WITHDRAWN, .when = "answered=approval.granted",
     .text = "withdrew a vote to approve {subject} for {environment}"},
    {EVENT_APPROVAL_WITHDRAWN, .when = "answered=approval.requested",
     .text = "withdrew a request to approve {subject} for {environment}"},
    {EVENT_APPROVAL_WITHDRAWN, .when = "answered=stage.transitioned",
     .text = "withdrew an approval of {subject} for {environment}"},
    {EVENT_APPROVAL_WITHDRAWN,
     .text = "withdrew a vote, a request or an approval of {subject}"},
    {EVENT_APPROVAL_COMMENTED, .text = "commented on the request to approve {subject}",
     .next = "read the discussion: tally pending {subject}"},
    {EVENT_STAGE_TRANSITIONED,
     .text = "approved {subject} for {environment}[ by the recipe {recipe}]",
     .next = "tally deploy start {subject} --endpoint=ENDPOINT"},
    {EVENT_RECIPE_PROPOSED, .text = "proposed the recipe {name} for {environment}",
     .next = "an approver reviews it: tally recipe show {name}"},
    {EVENT_RECIPE_APPROVED, .text = "voted to approve the recipe {name}",
     .next = "see its state: tally recipe show {name}"},
    {EVENT_RECIPE_WITHDRAWN, .text = "withdrew the recipe {name}"},

    /* Serving. Tally deploys nothing itself, so most of these are only recorded. */
    {EVENT_ENVIRONMENT_REGISTERED, .text = "registered the environment {name}",
     .next = "tally endpoint register NAME --environment={name} --kind=KIND"},
    {EVENT_ENDPOINT_REGISTERED, .text = "registered the endpoint {name} in {environment}",
     .next = "tally deploy start MODEL/VERSION --endpoint={name}"},
    {EVENT_ALIAS_SET, .text = "pointed the alias {alias} at {version}[ in {environment}]"},
    {EVENT_ALIAS_REMOVED,
     .text = "removed the alias {alias} of the model {name}[ in {environment}]"},
    {EVENT_DEPLOYMENT_STARTED,
     .text = "recorded the start of a deployment of {version} to the endpoint {name}",
     .next = "once the endpoint serves it, run: tally deploy activate {name} --root=DIR"},
    {EVENT_DEPLOYMENT_ACTIVATED, .when = "live",
     .text = "recorded that {live} is live at the endpoint {name}"},
    {EVENT_DEPLOYMENT_ACTIVATED,
     .text = "recorded that the deployment {deployment} went live at the endpoint {name}"},
    {EVENT_DEPLOYMENT_FAILED,
     .text = "recorded that the deployment {deployment} to the endpoint {name} failed"},
    {EVENT_DEPLOYMENT_ROLLED_BACK,
     .text = "recorded a rollback of the endpoint {name}[ to {live}]"},
    {EVENT_DEPLOYMENT_RETIRED,
     .text = "recorded the end of a deployment at the endpoint {name}"},
    {EVENT_DEPLOYMENT_OBSERVED, .when = "stopped",
     .text = "recorded that [the replica {replica} of ]the endpoint {name} stopped serving[ "
             "the artifact {root}]"},
    {EVENT_DEPLOYMENT_OBSERVED, .text = "recorded that [the replica {replica} of ]the endpoint "
                                        "{name} was serving the artifact {root}"},
    {EVENT_MONITORING_REPORTED, .when = "outcome=breach",
     .text = "recorded a breach in the {kind} monitoring of the endpoint {name}",
     .next = see_status},
    {EVENT_MONITORING_REPORTED,
     .text = "recorded a report on the {kind} monitoring of the endpoint {name}"},
    {EVENT_OPLOG_ANCHORED,
     .text = "recorded the hash of a segment of the {kind} log of {subject}"},

    /* Findings and corrections. */
    {EVENT_VERSION_DEPRECATED, .text = "deprecated {subject}[ in favour of {successor}]"},
    {EVENT_VERSION_QUARANTINED, .text = "quarantined {subject}",
     .next = TO_RELEASE("release {subject}")},
    {EVENT_VERSION_RELEASED, .text = "released {subject} from one quarantine"},
    {EVENT_VERSION_REVOKED, .text = "revoked {subject}", .next = see_status},
    {EVENT_VERSION_RETIRED, .text = "retired {subject}", .next = see_status},
    {EVENT_CORRECTION_RECORDED, .when = "retracts",
     .text = "retracted the registration of {subject}"},
    {EVENT_CORRECTION_RECORDED, .when = "licence",
     .text = "corrected the licence of {subject} to {licence}[, and its stated class to "
             "{data_class}]"},
    {EVENT_CORRECTION_RECORDED, .when = "data_class",
     .text = "corrected the stated class of {subject} to {data_class}"},
    {EVENT_CORRECTION_RECORDED, .when = "kind",
     .text = "corrected the kind of {subject} to {kind}"},
    {EVENT_CORRECTION_RECORDED, .when = "field=" EVENT_OVERRIDE_FOR_VERSION,
     .text = "recorded one exemption from a finding about {subject}", .next = see_status},
    {EVENT_CORRECTION_RECORDED, .when = "overrides",
     .text = "recorded an override of an event about {subject}", .next = see_status},
    {EVENT_CORRECTION_RECORDED, .text = "recorded a correction of an event about {subject}"},
    {EVENT_ANNOTATION_ADDED, .text = "added a note to {subject}"},

    /* Incidents and emergencies. */
    {EVENT_INCIDENT_OPENED, .text = "opened the incident {name}[ about {about}]",
     .next = "when it is resolved, run: tally incident close {name} --resolution=RESOLUTION "
             "--comment=TEXT"},
    {EVENT_INCIDENT_UPDATED, .text = "updated the incident {name}"},
    {EVENT_INCIDENT_CLOSED, .text = "closed the incident {name}"},
    {EVENT_BREAKGLASS_OPENED,
     .text =
         "opened an emergency for the incident {name} in {environment}[, until {expires_ms}]",
     .next = "give --emergency={name} to the permitted commands, and then run: tally "
             "breakglass close {name}"},
    {EVENT_BREAKGLASS_CLOSED, .text = "closed the emergency of the incident {name}",
     .next = "somebody else reviews it: tally breakglass review {name} "
             "--finding=FINDING --comment=TEXT"},
    {EVENT_BREAKGLASS_REVIEWED, .text = "reviewed the emergency of the incident {name}"},

    /* Retention. */
    {EVENT_ERASURE_REQUESTED, .text = "requested the erasure of documents about {subject}",
     .next = "destroy your own copies, with any FILE.salt, and then run: tally erase execute "
             "{subject} --method=destroyed --with=PERSON,PERSON"},
    {EVENT_ERASURE_EXECUTED, .text = "recorded the erasure of documents about {subject}"},
    {EVENT_HOLD_PLACED, .text = "placed the legal hold {name}[ on {scope}][ until {until_ms}]",
     .next = "to end the hold, run: tally hold release {name} --comment=TEXT --with=PERSON"},
    {EVENT_HOLD_RELEASED, .text = "released the legal hold {name}"},
    {EVENT_RETENTION_SET, .text = "set a retention period for {subject}"},
};

/* ---- the values of an event ---- */

/* A version or a run gets the short name that commands accept. `subject` may be NULL. */
static void set_subject(json_t *values, const char *key, const char *subject)
{
    if (subject == NULL) return;
    const enum event_subject_kind kind = event_subject_kind(subject, NULL);

    if (kind == SUBJECT_VERSION || kind == SUBJECT_RUN)
        out_putf(values, key, "%.*s%s", CATALOG_SHORT(subject));
    else
        out_set_text(values, key, subject);
}

/* A number or a flag that is zero counts as absent. */
static void set_field(json_t *values, const struct event_value *field)
{
    if (field->text == NULL && field->number == 0) return;
    if (field->text == NULL && text_same(field->name, "delay_ms"))
        out_set_text(values, "delay", DURATION_TEXT(field->number));
    else if (field->text == NULL && text_ends(field->name, "_ms"))
        out_set_text(values, field->name, OUT_TIME_S(field->number / 1000));
    else if (field->text == NULL)
        out_putf(values, field->name, "%" PRIu64, field->number);
    else if (text_word_in("version successor about", field->name, strlen(field->name)))
        set_subject(values, field->name, field->text);
    else
        out_set_text(values, field->name, field->text);
}

/* Returns NULL if memory runs out. */
static json_t *values_of(const struct event *event, const struct event_referents *referents,
                         struct region *region)
{
    struct event_value fields[VALUES_MAX];
    uint32_t count = 0;

    if (event_values(event->bytes, region_arena(region), fields, VALUES_MAX, &count) !=
        TALLY_OK)
        return NULL;
    json_t *values = json_object();

    for (uint32_t i = 0; i < count; i++) set_field(values, &fields[i]);
    set_subject(values, "subject", event->subject);
    out_set_text(values, "name", text_last_segment(event->subject));
    set_subject(values, "live", referents->live);
    if (referents->answered != NULL) {
        out_set_text(values, "answered", event_type_name(referents->answered->type));
        out_set_text(values, "environment", referents->answered->environment);
    }
    if (event_is_hosted(event)) out_set_text(values, "hosted", event->hosted);
    if (event->type == EVENT_LEDGER_MEMBER_CHANGED)
        out_set_text(values, "member", event->member_changed->member.name);
    if (event->type == EVENT_KEY_REVOKED && event->key_revoked.compromised)
        out_set_text(values, "compromised", "yes");
    if (event->type == EVENT_DEPLOYMENT_OBSERVED &&
        !hash_is_zero(&event->deployment.manifest_root))
        out_putf(values, "root", "%.12s", OUT_HEX(event->deployment.manifest_root.bytes));
    if (out_is(values, "field", EVENT_OVERRIDE) ||
        out_is(values, "field", EVENT_OVERRIDE_ENTIRELY))
        out_set_text(values, "overrides", "yes");
    return values;
}

/* ---- templates ---- */

/* The key ends with the text, or before a '}' or a '='. Returns NULL if it is absent. */
static const char *value_at(const json_t *values, const char *key)
{
    return json_string_value(json_object_getn(values, key, strcspn(key, "}=")));
}

static bool row_fits(const struct phrase_row *row, const json_t *values)
{
    if (row->when == NULL) return true;
    const char *value = value_at(values, row->when), *wanted = strchr(row->when, '=');

    return value != NULL && (wanted == NULL || text_same(value, wanted + 1));
}

static const char *fill(const char *pattern, const json_t *values, struct region *region)
{
    char line[PHRASE_SIZE];
    struct text text = text_begin(line, sizeof line);

    for (const char *at = pattern; *at != '\0'; at++) {
        if (*at == '{') {
            const char *value = value_at(values, at + 1);

            text_put(&text, "%s", value == NULL ? "?" : value);
            at += strcspn(at, "}");
        } else if (*at == '[') {
            if (value_at(values, at + strcspn(at, "{") + 1) == NULL) at += strcspn(at, "]");
        } else if (*at != ']') {
            text_put(&text, "%c", *at);
        }
    }
    return region_strdup(region, line);
}

static const struct phrase_row *row_of(const struct event *event, const json_t *values)
{
    for (size_t i = 0; values != NULL && i < COUNT(rows); i++)
        if (rows[i].type == event->type && row_fits(&rows[i], values)) return &rows[i];
    return NULL;
}

/* ---- the forms of a verb ---- */

static const struct event_phrase irregular_verbs[] = {
    {"withdrew", "withdrawn", "withdraws", .gerund = "withdrawing"},
    {"enrolled", "enrolled", "enrols", .gerund = "enrolling"},
    {"set", "set", "sets", .gerund = "setting"},
};
/* The present tense of these replaces "ed" with "s", and that of the others only the "d". */
static const char verbs_without_e[] = "added commented corrected ended granted opened pointed "
                                      "recorded recovered registered rejected requested "
                                      "restricted retracted reviewed suspended";

static struct event_phrase verb_of(const char *past, struct region *region)
{
    const int size = (int)strlen(past);

    for (size_t i = 0; i < COUNT(irregular_verbs); i++)
        if (text_same(irregular_verbs[i].past, past)) return irregular_verbs[i];
    const int stem = text_word_in(verbs_without_e, past, (size_t)size) ? size - 2 : size - 1;

    return (struct event_phrase){.perfect = past,
                                 .present = region_printf(region, "%.*ss", stem, past),
                                 .gerund = region_printf(region, "%.*sing", size - 2, past)};
}

struct event_phrase event_phrase_from_past(const char *past, struct region *region)
{
    const char *rest = past + strcspn(past, " ");
    const struct event_phrase verb =
        verb_of(region_printf(region, "%.*s", (int)(rest - past), past), region);

    return (struct event_phrase){.past = past,
                                 .perfect = region_printf(region, "%s%s", verb.perfect, rest),
                                 .present = region_printf(region, "%s%s", verb.present, rest),
                                 .gerund = region_printf(region, "%s%s", verb.gerund, rest)};
}

/* ---- phrases ---- */

/* `row` may be NULL. */
static struct event_phrase phrase_of_row(const struct phrase_row *row, const json_t *values,
                                         struct region *region)
{
    if (row == NULL) return event_phrase_from_past("recorded the event", region);
    struct event_phrase phrase =
        event_phrase_from_past(fill(row->text, values, region), region);

    if (row->next != NULL) phrase.next = fill(row->next, values, region);
    return phrase;
}

struct event_phrase event_phrase_of(const struct event *event,
                                    const struct event_referents *referents,
                                    struct region *region)
{
    json_auto_t *values = values_of(event, referents, region);

    return phrase_of_row(row_of(event, values), values, region);
}

/* ---- phrases for a signer ---- */

static bool has_fixed_kind(const struct event *event)
{
    return event_subject_kind(event->subject, NULL) == event_type_info(event->type)->subject;
}

/* Where any subject can stand, "base/x" could also be a version of the model "base". */
static void restore_exact_values(json_t *values, const struct event *event, json_t *payload)
{
    const char *key;
    json_t *value;

    if (!has_fixed_kind(event)) out_set_text(values, "subject", event->subject);
    out_set_text(values, "about", out_text_or_null(payload, "about"));
    json_object_foreach(payload, key, value)
    {
        if (text_ends(key, "_ms") && json_integer_value(value) % 1000 != 0)
            out_set_text(values, key, OUT_TIME_MS((uint64_t)json_integer_value(value)));
    }
}

static bool uses(const struct phrase_row *row, const char *key, struct region *region)
{
    return strstr(row->text, region_printf(region, "{%s}", key)) != NULL;
}

static bool states_subject(const struct phrase_row *row, const struct event *event,
                           struct region *region)
{
    if (uses(row, "subject", region)) return true;
    return uses(row, "name", region) && has_fixed_kind(event) &&
           strchr(event->subject, '/') == strrchr(event->subject, '/');
}

static bool states_field(const struct phrase_row *row, const json_t *values, const char *key,
                         const json_t *field, struct region *region)
{
    const char *text = out_text_or_null(values, key);
    uint64_t delay_ms = 0;

    if (text_same(key, "delay_ms"))
        return uses(row, "delay", region) &&
               duration_parse(out_text_in(values, "delay"), &delay_ms) &&
               delay_ms == (uint64_t)json_integer_value(field);
    /* values_of() gives these keys another meaning than the payload's fields of that name. */
    if (text_same(key, "name") || text_same(key, "member")) return false;
    if (text == NULL || !event_text_printable(text)) return false;
    if (uses(row, key, region)) return true;
    return text_same(row->when,
                     json_is_true(field) ? key : region_printf(region, "%s=%s", key, text));
}

struct event_phrase event_phrase_exact(const struct event *event,
                                       const struct event_referents *referents, json_t *unsaid,
                                       struct region *region)
{
    json_t *payload = json_object_get(unsaid, event_payload_name(event->type)), *field;
    json_auto_t *values = allocated(values_of(event, referents, region));
    const char *key;
    void *next;

    restore_exact_values(values, event, payload);
    const struct phrase_row *row = row_of(event, values);
    const struct event_phrase phrase = phrase_of_row(row, values, region);

    if (row == NULL || strlen(phrase.past) + 1 >= PHRASE_SIZE) return phrase;
    if (states_subject(row, event, region)) (void)json_object_del(unsaid, "subject");
    json_object_foreach_safe(payload, next, key, field)
    {
        if (states_field(row, values, key, field, region)) (void)json_object_del(payload, key);
    }
    return phrase;
}
