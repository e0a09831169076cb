/* event - Decodes and validates events, the statements that principals sign.
 *
 * An encoded event is canonical protobuf (proto/event.proto, canon.h). It is kept exactly as
 * received, because hashes and signatures cover the encoding. A struct event is a view that
 * borrows from the arena it was decoded into. Thread-safe: no shared state. */
#ifndef EVENT_EVENT_H
#define EVENT_EVENT_H

#include <stdbool.h>
#include <stddef.h>
#include <stdint.h>
#include <tally/err.h>
#include <tally/verify.h>

#include "base/arena.h"
#include "base/bytes.h"
#include "crypto/sign.h"
#include "formats/event/event_types.h"
#include "formats/event/ledger_config.h"
#include "formats/event/metric.h"
#include "formats/event/recipe.h"

enum { EVENT_ID_BYTES = 16, EVENT_KEY_BYTES = 32 };

/* The meaning of a signature. The values are part of the signed message. */
enum event_meaning {
    MEANING_AUTHOR = 1,
    MEANING_REVIEW = 2,
    MEANING_APPROVE = 3,
    MEANING_RESPONSIBILITY = 4,
    MEANING_WITNESS = 5,
    MEANING_EXECUTE = 6,
};

enum event_rel {
    REL_BASE = 1,
    REL_TRAINED_ON = 2,
    REL_TESTED_ON = 3,
    REL_PRODUCED_BY = 4,
    REL_EVALUATES = 5,
    REL_APPROVES = 6,
    REL_SUPERSEDES = 7,
    REL_CORRECTS = 8,
    REL_ROLLS_BACK = 9,
    REL_CAUSED_BY = 10,
    REL_MERGES = 11,
};

struct event_signer {
    struct tally_hash key_id;
    uint8_t meaning; /* enum event_meaning */
};

struct event_artifact {
    const char *role;
    struct tally_hash manifest_root;
    /* The root of its file list. It differs from `manifest_root` only for a hosted model, where
     * zeros mean that there are no files. */
    struct tally_hash files_root;
    struct tally_hash weights;     /* its alias "weights"; zeros: it has none */
    struct tally_hash behaviour;   /* its alias "behaviour"; zeros: it has none */
    struct tally_hash contents;    /* its alias "contents"; zeros: it has none */
    struct tally_hash uninspected; /* its alias "uninspected"; zeros: it has none */
    /* Its "weights-primary" aliases, followed by its "weights-secondary" aliases. */
    const struct tally_hash *digests;
    uint32_t primary_count, digests_count;
    const struct tally_hash *files; /* its "data-file" aliases */
    uint32_t files_count;
    uint64_t size, file_count;
};

struct event_subjects {
    uint32_t count;
    const char *const *items;
};

struct event_ref {
    enum event_rel rel;
    struct tally_hash event_hash;
};

/* A salted hash of something that is kept off the ledger. */
struct event_commitment {
    struct tally_hash hash;
    uint64_t erase_not_before_ms;
};

struct event_principal {
    const char *id; /* path segment */
    uint32_t kind;
    uint32_t keys_count, roles_count;
    const uint8_t (*public_keys)[EVENT_KEY_BYTES];
    const char *const *roles;
};

/* The payload fields that rules use. Other fields are only informational. */
struct event_genesis {
    const char *name;
    uint32_t feature_level, root_threshold, stolen_keys;
    struct bytes config;         /* encoded Config, see ledger_config.h */
    struct bytes policy;         /* version 1, in force from the beginning; size 0: none is */
    struct bytes sealed_log_key; /* see record/genesis.h; size 0: none */
    struct bytes reader_authorities; /* PEM; size 0: anyone may read */
    uint32_t root_keys_count, principals_count;
    const uint8_t (*root_keys)[EVENT_KEY_BYTES];
    const struct event_principal *principals;
};

/* ledger.upgraded */
struct event_upgrade {
    uint32_t level, support_count;
    const struct event_support {
        uint32_t member;
        uint8_t signature[SIGN_SIGNATURE_BYTES];
    } *support; /* ascending by member, each once */
};

struct event_rotation {
    uint32_t keys_count, threshold;
    const uint8_t (*keys)[EVENT_KEY_BYTES]; /* ascending */
    struct tally_hash previous;             /* event */
};

/* ledger.recovered */
struct event_recovery {
    uint64_t size, time_ms;
    struct tally_hash root;
    struct bytes config; /* encoded Config, see ledger_config.h */
    uint32_t level, keys_count, threshold;
    const uint8_t (*keys)[EVENT_KEY_BYTES]; /* the root keys, ascending */
    struct bytes reader_authorities;        /* PEM; size 0: the snapshot's rules stay */
    struct bytes revoked_readers;           /* serial numbers, of 8 bytes each */
};

struct event_breakglass {
    /* opened */
    uint32_t actions; /* 1 << BreakglassAction */
    uint32_t uses_max;
    uint64_t expires_ms, review_due_ms;
    /* closed, reviewed */
    struct tally_hash opening; /* event */
    uint32_t uses, finding;    /* finding: Finding */
};

/* base_model.status, dataset.quarantined, .released, .consent_withdrawn, version.deprecated,
 * .quarantined, .released, .revoked, .retired. */
struct event_change_of_bytes {
    struct tally_hash manifest_root;
    uint32_t status;              /* BaseStatus of base_model.status */
    struct tally_hash quarantine; /* the hash of the event to end */
    const char *named;            /* incident or successor; "" or NULL: none */
    uint64_t effective_ms;        /* consent_withdrawn */
    uint32_t cause;               /* QuarantineCause or EndCause */
};

struct event_merged {
    const char *version; /* model/<name>/version/<version> */
    struct tally_hash manifest_root;
};

struct event_transition {
    const char *from_stage, *to_stage;
    const char *recipe; /* transitioned: its name; "" or NULL: none */
    const char *file;   /* commented: a path in the artifact; "": none */
    struct tally_hash manifest_root, policy_digest;
    /* granted, rejected, commented, transitioned; withdrawn: the withdrawn event */
    struct tally_hash request;
    uint64_t expires_ms; /* requested */
    uint32_t cause;      /* rejected: RejectionCause */
    uint32_t named_count;
    const struct tally_hash
        *named; /* requested: evidence; transitioned: approvals; ascending */
};

struct event_alias {
    const char *alias;
    const char *version; /* set */
    struct tally_hash old_root, new_root;
};

struct event_deployment {
    const char *deployment;
    const char *version;             /* started */
    struct tally_hash transition;    /* started: the event that allows it */
    struct tally_hash manifest_root; /* rolled_back: what was live */
    struct tally_hash to_root;       /* rolled_back: what is live again */
    uint32_t cause;                  /* failed, rolled_back: DeploymentFault */
    uint32_t mode;                   /* activated, observed: ServingMode; 0: it replaces */
    uint64_t observed_ms;            /* observed: the time that the event states */
    const char *replica;             /* observed; "": the observation names none */
    bool stopped;                    /* observed; with a zero root: everything of the replica */
    uint32_t gate_mode;              /* observed: GateMode; 0: none is stated */
    uint64_t renew_within_ms;        /* observed; 0: no renewal is announced */
};

struct event_erasure {
    /* requested: the event with the commitments; executed: the request. */
    struct tally_hash event;
    uint32_t commitments_count;
    const struct tally_hash *commitments; /* ascending */
    uint64_t due_ms;                      /* requested */
};

/* delegation.granted; see delegation.h. */
struct event_delegation {
    uint32_t scopes_count, types_count;
    const char *const *scopes, *const *types; /* ascending */
    uint64_t expires_ms;
};

struct event {
    struct bytes bytes;
    struct tally_hash hash; /* SHA-256(0x00 || bytes), from before any truncation */
    enum event_type type;   /* 0 if the event was truncated */
    uint8_t id[EVENT_ID_BYTES];
    struct tally_hash ledger_id;
    const char *subject, *on_behalf_of; /* "" when absent */
    const char *actor;                  /* "" means the root keys */
    bool has_expected_head;
    struct tally_hash expected_head;
    uint64_t claimed_time_ms;
    uint32_t data_class; /* DataClass; 0 if absent */
    /* The payload's environment: a path segment, "" if unset, NULL if there is no such
     * field. */
    const char *environment;
    struct metrics metrics; /* of an evaluation, a monitoring report or a run */
    const char *tool; /* that measured them; "" if unset, NULL if there is no such field */
    const char *measured_model; /* as the report names it; likewise */
    uint32_t signers_count, artifacts_count, refs_count, commitments_count;
    const struct event_signer *signers; /* required, ascending by key id */
    const struct event_artifact *artifacts;
    const struct event_ref *refs;
    const struct event_commitment *commitments;
    /* Of a base or a version; see event_is_hosted(). */
    const char *hosted;
    struct tally_hash files_root;
    struct event_subjects authors; /* that a run.started or a version.registered names */
    /* The payload, as far as rules use it. An absent hash is zeros and an absent string is "".
     * A string that the payload has no field for is NULL. */
    union {
        struct event_genesis genesis;
        const struct member_change *member_changed;
        struct {
            uint64_t version, delay_ms;
            struct tally_hash previous_digest; /* zeros in version 1 */
            struct bytes policy;               /* compiled */
        } policy_published;
        struct {
            uint32_t kind;
        } principal_registered;
        struct {
            const char *unit, *site, *responsible; /* "": none */
        } principal_updated;
        struct {
            struct tally_hash suspension; /* the hash of the event to end */
        } principal_reinstated;
        struct {
            struct bytes public_key;      /* of any type: crypto/pubkey.h */
            struct bytes credential_id;   /* empty unless the key is a passkey */
            struct tally_hash old_key_id; /* rotated */
        } key_enrolled;                   /* key.enrolled, key.rotated */
        struct {
            struct tally_hash key_id;
            bool compromised;
            uint64_t compromised_since;
        } key_revoked;
        struct {
            const char *role, *scope;
            uint64_t expires_ms; /* granted only; 0: never */
        } role;
        struct {
            const char *owner; /* "" when model.updated leaves it as it is */
            uint32_t tier;     /* RiskTier; 0 when model.updated leaves it as it is */
        } model;               /* model.created, model.updated */
        struct {
            uint32_t kind; /* VersionKind */
            const char *base;
            const char *run; /* path segment, or "" */
            bool pickle;
            uint32_t merged_count;
            const struct event_merged *merged; /* the sources of its merge recipe */
        } version_registered;
        struct {
            const char *licence; /* base_model.registered, dataset.registered */
            struct event_subjects derived_from, shares_files_with; /* dataset.registered */
            uint32_t stated_class; /* dataset.registered: DataClass of the data, or 0 */
        };
        struct {
            struct tally_hash output_root;
        } run_completed;
        struct {
            struct tally_hash manifest_root; /* zeros if the attested subject has no artifact */
            uint32_t kind;                   /* Category of an evaluation, AttestationKind */
            uint32_t verdict;                /* Result of an evaluation, AttestationVerdict */
            const char *suite;               /* of an evaluation */
            struct tally_hash suite_digest;  /* of an evaluation */
            struct tally_hash report_digest; /* of an evaluation */
            uint32_t tier;                   /* RiskTier of a risk assessment */
            const char *verifier;            /* of an attestation */
            const char *check;               /* of an attestation; "" unless it checks data */
            uint32_t result;                 /* Result of that check; otherwise 0 */
        } judged; /* evaluation.recorded, risk.assessed, attestation.attached */
        struct {
            const char *site; /* organisation/<o>/site/<s>, or "" */
            uint32_t kind;    /* EnvironmentKind */
        } environment_registered;
        struct {
            const char *model;
        } change_requested;
        struct {
            uint32_t severity;    /* Severity; 0 when incident.updated leaves it as it is */
            const char *about;    /* opened: a subject, or "" */
            uint64_t occurred_ms; /* opened; 0: unknown */
        } incident;               /* incident.opened, incident.updated */
        struct {
            struct tally_hash manifest_root;
            uint32_t kind, outcome; /* MonitoringKind, MonitoringOutcome */
            uint64_t from_ms, to_ms;
        } monitoring;
        struct {
            uint64_t to_size;
            const char *recipient; /* organisation/<o>..., or "" */
        } audit_exported;
        struct event_delegation delegation_granted;
        struct {
            struct tally_hash delegation; /* the hash of the event to end */
        } delegation_revoked;
        struct event_upgrade upgraded;
        struct event_rotation root_rotated;
        struct event_recovery recovered;
        struct {
            struct tally_hash recovery; /* the hash of the ledger.recovered event */
        } recovery_acknowledged;
        struct {
            struct bytes authorities;       /* PEM; size 0: anyone may read */
            struct bytes revoked;           /* serial numbers of 8 bytes each */
        } reading;                          /* reading.changed, reader.revoked */
        struct event_breakglass breakglass; /* breakglass.* */
        struct {
            const char *field;
            const char *licence; /* the correct one, or "" */
            uint32_t kind;       /* the correct EnvironmentKind, or 0 */
            uint32_t data_class; /* the correct DataClass, or 0 */
            bool retracts;       /* the registration was entered in error */
        } correction_recorded;
        struct event_change_of_bytes bytes_changed;
        struct event_transition transition; /* approval.*, stage.transitioned */
        struct event_alias alias;           /* alias.* */
        struct event_deployment deployment; /* deployment.* */
        struct event_erasure erasure;       /* erasure.* */
        struct {
            const char *scope;
            uint64_t until_ms; /* 0: until it is released */
        } hold_placed;
        struct {
            uint32_t retention, data_class; /* Retention; DataClass, or 0 */
            uint64_t keep_until_ms;         /* 0: the class decides */
        } retention_set;
        struct recipe recipe; /* recipe.proposed */
        struct {
            struct tally_hash proposal; /* event */
        } recipe_answer;                /* recipe.approved, recipe.withdrawn */
    };
};

/* Kinds of an artifact's aliases that name its weights (docs/reference/model-folders.md). */
#define EVENT_ALIAS_PRIMARY   "weights-primary"
#define EVENT_ALIAS_SECONDARY "weights-secondary"
/* The kind of the aliases that hold the SHA-256 of one file of a data set each. */
#define EVENT_ALIAS_DATA_FILE "data-file"
/* The kind of the alias that holds a model's behaviour digest. */
#define EVENT_ALIAS_BEHAVIOUR "behaviour"
/* The digest that prompts, or the files of a hosted model, would have as a data set. */
#define EVENT_ALIAS_CONTENTS "contents"
/* The alias that repeats the root of a version's files if nobody has inspected them. */
#define EVENT_ALIAS_UNINSPECTED "uninspected"

/* Values of correction_recorded.field that make the event an override. The last two begin with
 * feature level 4. An override for one version names the registration of that version in its
 * REL_APPROVES reference. */
#define EVENT_OVERRIDE             "set_aside"
#define EVENT_OVERRIDE_ENTIRELY    "set_aside_entirely"
#define EVENT_OVERRIDE_FOR_VERSION "set_aside_for_version"

/* Does the event register a model that runs at a provider? */
static inline bool event_is_hosted(const struct event *event)
{
    return event->hosted != NULL && event->hosted[0] != '\0';
}

/* Does the event correct a licence, a data class, or the kind of an environment? */
static inline bool event_corrects_registration(const struct event *event)
{
    return event->type == EVENT_CORRECTION_RECORDED &&
           (event->correction_recorded.kind != 0 ||
            event->correction_recorded.data_class != 0 ||
            (event->correction_recorded.licence != NULL &&
             event->correction_recorded.licence[0] != '\0'));
}

/* The DataClass that the event registers or corrects for a data set, or 0. */
static inline uint32_t event_stated_class(const struct event *event)
{
    if (event->type == EVENT_DATASET_REGISTERED) return event->stated_class;
    return event->type == EVENT_CORRECTION_RECORDED ? event->correction_recorded.data_class : 0;
}

/* The value of correction_recorded.field in the retraction of a registration. */
#define EVENT_RETRACTION "registration"

/* Does the event mark the registration of its subject as entered in error? */
static inline bool event_retracts_registration(const struct event *event)
{
    return event->type == EVENT_CORRECTION_RECORDED && event->correction_recorded.retracts;
}

/* SHA-256(0x00 || bytes). */
void event_hash(struct bytes event, struct tally_hash *ret_hash);

/* Decode and check everything that needs no state: canonical form, limits, grammar of the
 * subject, its kind for this type, ids, hashes (32 bytes and no placeholders), required fields,
 * required signers (1..8, ascending, unique; genesis: none). The diag names the field and the
 * remedy. `bytes` must outlive the view. Errors: TALLY_E_TOO_LARGE (over LIMIT_EVENT_SIZE),
 * TALLY_E_MALFORMED, TALLY_E_NO_MEMORY. */
TALLY_NODISCARD enum tally_err event_decode(struct bytes bytes, struct arena *arena,
                                            struct event *ret_event, struct tally_diag *diag);
/* As event_decode(), for an event whose hash is known. `cut` means that it was truncated after
 * a denial (record.h), and has no payload, artifacts, refs or commitments. */
TALLY_NODISCARD enum tally_err event_decode_known(struct bytes bytes,
                                                  const struct tally_hash *hash, bool cut,
                                                  struct arena *arena, struct event *ret_event,
                                                  struct tally_diag *diag);
/* Return the truncated form of a valid event. `data` is NULL if out of memory. */
struct bytes event_cut(struct bytes event, struct arena *arena);

/* A new event id: UUIDv7 (RFC 9562) of this time and these 10 random bytes. */
void event_id_make(uint64_t time_ms, const uint8_t random[10], uint8_t ret_id[EVENT_ID_BYTES]);

/* Could this be a real hash? It must have 32 bytes that are not all equal, and must not be the
 * SHA-256 of empty input. */
bool event_hash_plausible(struct bytes hash);
/* The artifact that the event registers, or NULL, as for a truncated denial. */
const struct event_artifact *event_own_artifact(const struct event *event);
/* The artifact with this role, or NULL. */
const struct event_artifact *event_artifact(const struct event *event, const char *role);
/* The only ref of this kind, or NULL when there is none or more than one. */
const struct event_ref *event_ref(const struct event *event, enum event_rel rel);
/* The name of the recipe by which a stage.transitioned approves its version, or NULL. */
static inline const char *event_recipe(const struct event *event)
{
    const char *name =
        event->type == EVENT_STAGE_TRANSITIONED ? event->transition.recipe : NULL;

    return name == NULL || name[0] == '\0' ? NULL : name;
}
/* Did an attestation's verifier compare the artifact's files? If not, the verifier's name ends
 * in '-signature-only'. */
bool event_is_compared(const struct event *event);
bool event_is_stop(const struct event *event);   /* see tally_event_is_stop() */
const char *event_meaning_name(uint8_t meaning); /* "author"; "?" when it is not registered */
uint8_t event_meaning_named(const char *name);   /* 0: there is none with this name */

#endif
