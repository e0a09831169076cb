/* Event types for the ledger itself: genesis, members, feature level, root keys and
 * policies. */
#include <string.h>

#include "base/assert.h"
#include "base/limits.h"
#include "crypto/seal.h"
#include "event.pb-c.h"
#include "formats/event/canon.h"
#include "formats/event/feature.h"
#include "formats/event/ledger_config.h"
#include "formats/event/rows/rows.h"

static const struct event_field member[] = {
    FIELD_NUMBER("id", 1, 0, "4", "the member's id; ids start at 1 and are never reused"),
    FIELD_SEGMENT("name", "n4", "the member's name"),
    FIELD_SEGMENT("site", "oslo", "the member's site"),
    FIELD_KEY("log_key", "the key that signs checkpoints"),
    FIELD_KEY("cosign_key", "the key that cosigns checkpoints"),
    FIELD_KEY("peer_key", "the key that signs block headers and peer handshakes"),
    FIELD_NUMBER("incarnation", 1, 0, "7234",
                 "a random number generated together with the node's keys"),
    FIELD_ENUM("role", "whether the member is a voter or a learner"),
    FIELD_TEXT("peer_url", NULL, "the URL at which other members reach it", MAYBE,
               .max = LIMIT_URL_SIZE),
    FIELD_TEXT("client_url", NULL, "the URL at which clients reach it", MAYBE,
               .max = LIMIT_URL_SIZE),
    FIELD_KEY("tls_key", "the key of its TLS certificate; requires feature level 3", MAYBE),
};
static const struct event_message part_member = EVENT_MESSAGE(member, member);

enum { POLICY_TEXT_MAX = 4095 };
#define POLICY_LINES                                                                           \
    FIELD_TEXT("publication_policy", "group g 1 n1\nquorum g\n",                               \
               "the complete 'group' and 'quorum' lines of the publication policy",            \
               .max = POLICY_TEXT_MAX)

static const struct event_field config[] = {
    FIELD_NUMBER("version", 1, 0, "1", "the version of the membership configuration"),
    FIELD_BYTES("previous_digest", 0, 32,
                "the SHA-256 of the previous membership configuration", MAYBE),
    FIELD_NUMBER("authorising_index", 0, 0, NULL,
                 "the index of the record that authorised this configuration"),
    FIELD_PART("members", &part_member, "all members, sorted by id"),
    POLICY_LINES,
    FIELD_KEY("log_key", "the ledger's log key, with which all members sign checkpoints",
              MAYBE),
};
static const struct event_message part_config = EVENT_MESSAGE(config, config);

static const struct event_field genesis_principal[] = {
    FIELD_SEGMENT("id", "alice", "the <id> in principal/<id>"),
    FIELD_ENUM("kind", "the kind of principal"),
    FIELD_KEY("public_keys", "the principal's public keys", MAYBE),
    FIELD_SEGMENT("roles", "admin", "the principal's roles, without scope or expiry", MAYBE,
                  SORTED),
};
static const struct event_message part_genesis_principal =
    EVENT_MESSAGE(genesis_principal, genesis_principal);

static const struct event_field ledger_genesis[] = {
    FIELD_SEGMENT("name", "acme-ledger", "the name of the ledger", INTO(genesis.name)),
    FIELD_NUMBER("feature_level", 1, LEVEL_NEWEST, "1",
                 "the feature level, which selects the rules that apply",
                 INTO(genesis.feature_level)),
    FIELD_PART("config", &part_config,
               "the members, and the quorum needed to publish a checkpoint"),
    FIELD_KEY("root_keys", "the 1 to 16 Ed25519 public root keys",
              INTO_LIST(genesis.root_keys)),
    FIELD_NUMBER("root_threshold", 1, LIMIT_ROOT_THRESHOLD, "1",
                 "the number of root keys that must sign together",
                 INTO(genesis.root_threshold)),
    FIELD_PART("principals", &part_genesis_principal, "the initial principals, sorted by id",
               MAYBE, SHOWN),
    FIELD_NUMBER("stolen_keys", 0, 0, NULL,
                 "the number of compromised node keys that a verifier's trust file tolerates",
                 INTO(genesis.stolen_keys)),
    FIELD_BYTES("policy", 0, 40960, "the compiled policy that is in force from the start",
                MAYBE, INTO(genesis.policy)),
    FIELD_BYTES("sealed_log_key", 0, LIMIT_MEMBERS *SEAL_SEALED_BYTES,
                "the log key's secret, encrypted to each member; requires feature level 4",
                MAYBE, INTO(genesis.sealed_log_key)),
    FIELD_BYTES("reader_authorities", 0, LIMIT_READER_AUTHORITIES_SIZE,
                "the PEM certificates of the readers' authorities, if reading is restricted; "
                "requires feature level 5",
                MAYBE, INTO(genesis.reader_authorities)),
};
static const char *check_genesis(const Tally__Event *event)
{
    const Tally__LedgerGenesis *genesis = event->ledger_genesis;

    if (genesis->n_root_keys > LIMIT_GENESIS_SIGNERS) {
        return "ledger_genesis.root_keys must have 1 to 16 elements";
    }
    if (!level_known(genesis->feature_level)) {
        return "ledger_genesis.feature_level is not supported by this version of Tally";
    }
    if (genesis->policy.len > 0 && !level_has(genesis->feature_level, FEATURE_GENESIS_POLICY))
        return "ledger_genesis.policy needs feature level 3";
    if (genesis->reader_authorities.len > 0 &&
        !level_has(genesis->feature_level, FEATURE_RECORDED_READERS))
        return "ledger_genesis.reader_authorities needs feature level 5";
    if (genesis->config->log_key.len > 0 &&
        !level_has(genesis->feature_level, FEATURE_GENESIS_LOG_KEY))
        return "ledger_genesis.config.log_key needs feature level 4";
    if (genesis->sealed_log_key.len !=
        (genesis->config->log_key.len > 0 ? genesis->config->n_members * SEAL_SEALED_BYTES : 0))
        return "ledger_genesis.sealed_log_key must have 80 bytes for each member if "
               "config.log_key "
               "is present, and must otherwise be absent";
    for (size_t i = 0; i < genesis->config->n_members; i++) {
        if (genesis->config->members[i]->tls_key.len > 0 &&
            !level_has(genesis->feature_level, FEATURE_MEMBER_TLS_KEYS))
            return "ledger_genesis.config.members.tls_key needs feature level 3";
    }
    if (genesis->root_threshold > genesis->n_root_keys) {
        return "ledger_genesis.root_threshold must be between 1 and the number of root keys";
    }
    for (size_t i = 1; i < genesis->n_principals; i++) {
        if (strcmp(genesis->principals[i - 1]->id, genesis->principals[i]->id) >= 0) {
            return "ledger_genesis.principals must be sorted by id, without duplicates";
        }
    }
    for (size_t i = 0; i < genesis->n_principals; i++) {
        if (genesis->principals[i]->n_public_keys > LIMIT_PRINCIPAL_KEYS) {
            return "ledger_genesis.principals must have at most 16 public_keys each";
        }
    }
    return NULL;
}
/* Fill in the parts of the view that the field rows cannot express. */
static bool view_genesis(const Tally__Event *event, struct arena *arena, struct event *to)
{
    const Tally__LedgerGenesis *from = event->ledger_genesis;
    struct event_principal *principals =
        arena_zalloc(arena, from->n_principals, sizeof *principals);

    for (size_t i = 0; principals != NULL && i < from->n_principals; i++) {
        const Tally__GenesisPrincipal *principal = from->principals[i];
        uint8_t(*keys)[EVENT_KEY_BYTES] =
            arena_zalloc(arena, principal->n_public_keys, sizeof *keys);

        if (keys == NULL) return false;
        for (size_t k = 0; k < principal->n_public_keys; k++)
            memcpy(keys[k], principal->public_keys[k].data, sizeof keys[k]);
        principals[i] = (struct event_principal){
            .id = principal->id,
            .kind = (uint32_t)principal->kind,
            .keys_count = (uint32_t)principal->n_public_keys,
            .public_keys = (const uint8_t(*)[EVENT_KEY_BYTES])keys,
            .roles_count = (uint32_t)principal->n_roles,
            .roles = (const char *const *)principal->roles,
        };
    }
    to->genesis.principals_count = (uint32_t)from->n_principals;
    to->genesis.principals = principals;
    to->genesis.config = canon_pack(from->config, arena);
    return principals != NULL && to->genesis.config.data != NULL;
}
EVENT_TYPE(ledger_genesis, "ledger.genesis", "the ledger was created",
           .subject = SUBJECT_LEDGER, .need = NEED_NOTHING, .head = HEAD_MOVES,
           .effect = EFFECT_REGISTERS,
           .closed = "this event occurs only once, and 'tally genesis' creates it", .policy = 0,
           .check = check_genesis, .view = view_genesis);

static const struct event_field ledger_member_changed[] = {
    FIELD_ENUM("action", "the kind of membership change"),
    FIELD_PART("member", &part_member,
               "the member after the change or, for a removal, before it"),
    POLICY_LINES,
    FIELD_NUMBER("config_version", 2, 0, "2",
                 "the version of the resulting membership configuration"),
    FIELD_FLAG("new_log_key",
               "whether the leader generates a new log key; requires feature level 3"),
};
static const char *check_member_changed(const Tally__Event *event)
{
    struct ledger_member taken;

    if (ledger_member_take(event->ledger_member_changed->member, &taken, NULL) == TALLY_OK) {
        return NULL;
    }
    return "ledger_member_changed.member needs an id, a name and a site (a-z 0-9 . _ -), three "
           "different 32-byte keys, an incarnation and a role; URLs may have at most 256 "
           "characters";
}
static bool view_member_changed(const Tally__Event *event, struct arena *arena,
                                struct event *to)
{
    const Tally__LedgerMemberChanged *from = event->ledger_member_changed;
    struct member_change *change = arena_zalloc(arena, 1, sizeof *change);

    if (change == NULL) return false;
    change->action = (enum member_action)from->action;
    change->publication = from->publication_policy;
    change->config_version = from->config_version;
    change->new_log_key = from->new_log_key != 0;
    if (ledger_member_take(from->member, &change->member, NULL) != TALLY_OK) {
        UNREACHABLE("event_check accepted an invalid member");
    }
    to->member_changed = change;
    return true;
}
EVENT_TYPE(ledger_member_changed, "ledger.member_changed", "a membership change was authorised",
           .subject = SUBJECT_LEDGER, .roles = ADMIN, .need = NEED_NOTHING, .head = HEAD_MOVES,
           .policy = 1, .check = check_member_changed, .view = view_member_changed);

static const struct event_field level_support[] = {
    FIELD_NUMBER("member", 1, 0, "1", "the member's id"),
    FIELD_BYTES(
        "signature", SIGN_SIGNATURE_BYTES, SIGN_SIGNATURE_BYTES,
        "a signature by the member's peer key, stating that its tallyd supports the level"),
};
static const struct event_message part_level_support =
    EVENT_MESSAGE(level_support, level_support);

static const struct event_field ledger_upgraded[] = {
    FIELD_NUMBER("feature_level", 2, 0, "2", "the next feature level", INTO(upgraded.level)),
    FIELD_PART("support", &part_level_support,
               "a statement of support from every voter, sorted by member id"),
};
static const char *check_upgraded(const Tally__Event *event)
{
    const Tally__LedgerUpgraded *upgraded = event->ledger_upgraded;

    for (size_t i = 1; i < upgraded->n_support; i++) {
        if (upgraded->support[i - 1]->member >= upgraded->support[i]->member)
            return "ledger_upgraded.support must be sorted by member, without duplicates";
    }
    return NULL;
}
static bool view_upgraded(const Tally__Event *event, struct arena *arena, struct event *to)
{
    const Tally__LedgerUpgraded *from = event->ledger_upgraded;
    struct event_support *support = arena_zalloc(arena, from->n_support, sizeof *support);

    for (size_t i = 0; support != NULL && i < from->n_support; i++) {
        support[i].member = from->support[i]->member;
        memcpy(support[i].signature, from->support[i]->signature.data,
               sizeof support[i].signature);
    }
    to->upgraded.support = support;
    to->upgraded.support_count = (uint32_t)from->n_support;
    return support != NULL;
}
EVENT_TYPE(ledger_upgraded, "ledger.upgraded",
           "the ledger was upgraded to the next feature level", .subject = SUBJECT_LEDGER,
           .roles = ADMIN, .head = HEAD_MOVES, .policy = 2, .check = check_upgraded,
           .view = view_upgraded);

static const struct event_field ledger_recovered[] = {
    FIELD_NUMBER("size", 1, 0, "1", "the number of records from which the ledger continues",
                 INTO(recovered.size)),
    FIELD_HASH("root", "the Merkle root of those records", INTO(recovered.root)),
    FIELD_TIME("time_ms", "1700000000000", "the time of the recovery", INTO(recovered.time_ms)),
    FIELD_PART("config", &part_config, "the members of the new cluster, and their quorum"),
    /* As in an upgrade, an unknown level decodes, so that a replay can report TALLY_E_LEVEL. */
    FIELD_NUMBER("feature_level", FEATURE_LEVEL(FEATURE_RECOVERY), 0, "4",
                 "the feature level that applies from the next record on",
                 INTO(recovered.level)),
    FIELD_KEY("root_keys", "the current 1 to 16 root keys, sorted", SORTED,
              INTO_LIST(recovered.keys)),
    FIELD_NUMBER("root_threshold", 1, LIMIT_ROOT_THRESHOLD, "1",
                 "the number of root keys that must sign together", INTO(recovered.threshold)),
    FIELD_BYTES("reader_authorities", 0, LIMIT_READER_AUTHORITIES_SIZE,
                "the PEM certificates of the authorities that replace those of the snapshot",
                MAYBE, INTO(recovered.reader_authorities)),
    FIELD_BYTES("revoked_readers", 0, LIMIT_READER_SERIALS_SIZE,
                "the serial numbers of further revoked certificates, of 8 bytes each", MAYBE,
                INTO(recovered.revoked_readers)),
};
static const char *check_recovered(const Tally__Event *event)
{
    const Tally__LedgerRecovered *recovered = event->ledger_recovered;

    if (recovered->n_root_keys > LIMIT_GENESIS_SIGNERS)
        return "ledger_recovered.root_keys must have 1 to 16 elements";
    if (recovered->root_threshold > recovered->n_root_keys)
        return "ledger_recovered.root_threshold must be between 1 and the number of root keys";
    if (recovered->reader_authorities.len > 0 &&
        !level_has(recovered->feature_level, FEATURE_RECORDED_READERS))
        return "ledger_recovered.reader_authorities needs feature level 5";
    if (recovered->revoked_readers.len > 0 && recovered->reader_authorities.len == 0)
        return "ledger_recovered.revoked_readers needs reader_authorities";
    if (recovered->revoked_readers.len % sizeof(uint64_t) != 0)
        return "ledger_recovered.revoked_readers must have 8 bytes for each serial number";
    return NULL;
}
static bool view_recovered(const Tally__Event *event, struct arena *arena, struct event *to)
{
    to->recovered.config = canon_pack(event->ledger_recovered->config, arena);
    return to->recovered.config.data != NULL;
}
EVENT_TYPE(ledger_recovered, "ledger.recovered",
           "a new cluster continued the ledger from a snapshot", .subject = SUBJECT_LEDGER,
           .head = HEAD_MOVES, .policy = 71, .level = FEATURE_LEVEL(FEATURE_RECOVERY),
           .closed = "this event starts a new cluster, and 'tally cluster recover' creates it",
           .check = check_recovered, .view = view_recovered);

static const struct event_field recovery_acknowledged[] = {
    FIELD_HASH("recovery", "the hash of the ledger.recovered event",
               INTO(recovery_acknowledged.recovery)),
};
EVENT_TYPE(recovery_acknowledged, "recovery.acknowledged",
           "an administrator acknowledged that a recovery may have lost records",
           .subject = SUBJECT_LEDGER, .roles = ADMIN, .policy = 72,
           .level = FEATURE_LEVEL(FEATURE_RECOVERY), .by_role = true);

static const struct event_field reading_changed[] = {
    FIELD_ENUM("reading", "whether anyone may read, or only clients with a reader certificate"),
    FIELD_BYTES("authorities", 0, LIMIT_READER_AUTHORITIES_SIZE,
                "the PEM certificates of all authorities whose readers are admitted", MAYBE,
                INTO(reading.authorities)),
    FIELD_BYTES("revoked", 0, LIMIT_READER_SERIALS_SIZE,
                "the serial numbers of further revoked certificates, of 8 bytes each", MAYBE,
                INTO(reading.revoked)),
};
static const char *check_reading(const Tally__Event *event)
{
    const Tally__ReadingChanged *changed = event->reading_changed;

    if ((changed->reading == TALLY__READING__READING_RESTRICTED) !=
        (changed->authorities.len > 0))
        return "reading_changed.authorities must be present exactly if reading is restricted";
    if (changed->revoked.len % sizeof(uint64_t) != 0)
        return "reading_changed.revoked must have 8 bytes for each serial number";
    return NULL;
}
EVENT_TYPE(reading_changed, "reading.changed",
           "reading was restricted to the readers of some authorities, or opened to anyone",
           .subject = SUBJECT_LEDGER, .roles = ADMIN, .policy = 79,
           .level = FEATURE_LEVEL(FEATURE_RECORDED_READERS), .by_role = true,
           .check = check_reading);

static const struct event_field reader_revoked[] = {
    FIELD_BYTES("serials", sizeof(uint64_t), LIMIT_READER_SERIALS_SIZE,
                "the serial numbers of the certificates, of 8 bytes each",
                INTO(reading.revoked)),
};
static const char *check_reader_revoked(const Tally__Event *event)
{
    if (event->reader_revoked->serials.len % sizeof(uint64_t) == 0) return NULL;
    return "reader_revoked.serials must have 8 bytes for each serial number";
}
EVENT_TYPE(reader_revoked, "reader.revoked", "reader certificates were revoked",
           .subject = SUBJECT_LEDGER, .roles = ADMIN, .policy = 80,
           .level = FEATURE_LEVEL(FEATURE_RECORDED_READERS), .by_role = true,
           .check = check_reader_revoked);

static const struct event_field root_rotated[] = {
    FIELD_KEY("root_keys", "the complete new set of 1 to 16 root keys, sorted", SORTED,
              INTO_LIST(root_rotated.keys)),
    FIELD_NUMBER("root_threshold", 1, LIMIT_ROOT_THRESHOLD, "1",
                 "the number of root keys that must sign together",
                 INTO(root_rotated.threshold)),
    FIELD_HASH("previous", "the hash of the event that set the previous root keys",
               INTO(root_rotated.previous)),
};
static const char *check_root(const Tally__Event *event)
{
    const Tally__RootRotated *root = event->root_rotated;

    if (root->n_root_keys > LIMIT_GENESIS_SIGNERS) {
        return "root_rotated.root_keys must have 1 to 16 elements";
    }
    if (root->root_threshold > root->n_root_keys) {
        return "root_rotated.root_threshold must be between 1 and the number of root keys";
    }
    /* This ensures that its record is never truncated, and always shows the new keys that
     * signed it. */
    if (event->n_artifacts > 0 || event->n_refs > 0 || event->n_commitments > 0) {
        return "artifacts, refs and commitments must be absent from root.rotated";
    }
    return NULL;
}
EVENT_TYPE(root_rotated, "root.rotated", "the root keys were replaced",
           .subject = SUBJECT_LEDGER, .head = HEAD_MOVES, .policy = 3,
           .level = FEATURE_LEVEL(FEATURE_ROOT_KEY_EVENTS), .check = check_root);

static const struct event_field policy_published[] = {
    FIELD_NUMBER("version", 1, 0, "1", "the policy's version number, counted from 1",
                 INTO(policy_published.version)),
    FIELD_HASH("previous_digest", "the SHA-256 of the previous policy; absent in version 1",
               MAYBE, INTO(policy_published.previous_digest)),
    FIELD_BYTES("policy", 1, 40960, "the complete compiled policy",
                INTO(policy_published.policy)),
    FIELD_NUMBER("delay_ms", 0, 0, "86400000",
                 "the delay between this record and the policy taking effect",
                 INTO(policy_published.delay_ms), .duration = true),
};
static const char *check_policy(const Tally__Event *event)
{
    const Tally__PolicyPublished *policy = event->policy_published;

    if ((policy->version == 1) == (policy->previous_digest.len == 0)) return NULL;
    return policy->version == 1 ? "policy_published.previous_digest must be absent in version 1"
                                : "policy_published.previous_digest is missing; give the "
                                  "SHA-256 of the previous policy";
}
EVENT_TYPE(policy_published, "policy.published",
           "a policy version was published, and takes effect after its delay",
           .subject = SUBJECT_POLICY, .roles = ADMIN, .need = NEED_NOTHING, .head = HEAD_MOVES,
           .policy = 4, .check = check_policy);

static const struct event_field audit_exported[] = {
    FIELD_NUMBER("from_size", 0, 0, NULL, "the index of the first exported record"),
    FIELD_NUMBER("to_size", 1, 0, "1",
                 "the index after the last exported record; at most the size of the ledger",
                 INTO(audit_exported.to_size)),
    FIELD_HASH("root", "the Merkle root of the first to_size records"),
    FIELD_ENUM("purpose", "the purpose of the export"),
    FIELD_SUBJECT("recipient", SUBJECT_ORGANISATION, "organisation/acme",
                  "the organisation that receives the export", MAYBE,
                  INTO(audit_exported.recipient)),
};
static const char *check_exported(const Tally__Event *event)
{
    if (event->audit_exported->from_size < event->audit_exported->to_size) return NULL;
    return "audit_exported.to_size must be greater than from_size; the exported range is "
           "[from_size, to_size)";
}
EVENT_TYPE(audit_exported, "audit.exported", "a range of the log was exported",
           .subject = SUBJECT_LEDGER, .roles = AUDITOR | ADMIN, .policy = 18,
           .check = check_exported);
