#include "submit/genesis_build.h"

#include <stdio.h>
#include <string.h>

#include "auditor/cluster/publication.h"
#include "auditor/explain/builtin_policies.h"
#include "base/fail.h"
#include "base/os/disk.h"
#include "base/text/spelling.h"
#include "base/text/text.h"
#include "config/genesis_config.h"
#include "config/policy_config.h"
#include "crypto/keys/keyfile.h"
#include "formats/event/event_types.h"
#include "formats/event/feature.h"
#include "formats/event/level.h"
#include "formats/event/member_line.h"
#include "formats/event/roles.h"
#include "formats/receipt/trust_file.h"
#include "governance/policy/policy_gate.h"
#include "governance/policy/policy_renewal.h"

static const char segment_rule[] =
    "'%.80s' is not a valid name; use only a-z 0-9 . _ -, and not dots alone%s";

static void check_segment(struct config *config, const struct config_text *text)
{
    if (text->text != NULL && !event_segment_valid(text->text))
        config_fault(config, text->location, segment_rule, text->text, NAME_REMEDY(text->text));
}

/* Reads public key files, and adds their faults to `config`. NULL if memory runs out. */
static uint8_t (*load_user_keys(struct config *config, const struct config_texts *paths,
                                struct arena *arena))[SIGN_PUBLIC_BYTES]
{
    uint8_t(*keys)[SIGN_PUBLIC_BYTES] = arena_zalloc(arena, paths->count, sizeof *keys);

    for (uint32_t i = 0; keys != NULL && i < paths->count; i++) {
        const struct config_text *path = &paths->items[i];
        struct tally_diag diag = {""};
        struct vkey vkey;

        if (text_or_null(path->text) == NULL) continue;
        if (keyfile_user_public_load(path->text, &vkey, &diag) != TALLY_OK) {
            config_fault(config, path->location, "cannot load the public key file: %s",
                         diag.text);
            continue;
        }
        memcpy(keys[i], vkey.public_key, SIGN_PUBLIC_BYTES);
        for (uint32_t j = 0; j < i; j++)
            if (memcmp(keys[i], keys[j], SIGN_PUBLIC_BYTES) == 0)
                config_fault(config, paths->items[i].location,
                             "this key is the same as '%.80s'; list each key only once",
                             paths->items[j].text);
    }
    return keys;
}

static void build_member(struct config *config, const struct genesis_config_member *from,
                         uint32_t id, struct ledger_member *to)
{
    struct tally_diag diag = {""};
    struct node_public keys;

    check_segment(config, &from->site);
    if (from->name.text != NULL && !keyfile_name_valid(from->name.text))
        config_fault(config, from->name.location, segment_rule, from->name.text,
                     NAME_REMEDY(from->name.text));
    if (from->name.text == NULL || from->site.text == NULL || from->key.text == NULL) return;
    if (keyfile_node_public_load(from->key.text, &keys, &diag) != TALLY_OK) {
        config_fault(config, from->key.location, "cannot load the node's public key file: %s",
                     diag.text);
        return;
    }
    if (strcmp(keys.name, from->name.text) != 0)
        config_fault(config, from->key.location,
                     "the key file belongs to the node '%s', not to '%.80s'", keys.name,
                     from->name.text);
    *to = (struct ledger_member){.id = id, .voter = true};
    member_line_name(to, &keys);
    (void)snprintf(to->site, sizeof to->site, "%s", from->site.text);
}

/* Builds a member from the line that `tallyd setup` printed on the node. */
static void build_node(struct config *config, const struct config_text *line, uint32_t id,
                       struct ledger_config *members)
{
    struct ledger_member *to = &members->members[id - 1];
    struct tally_diag diag = {""};

    if (line->text == NULL) return;
    if (member_line_take(line->text, to, &diag) != TALLY_OK) {
        config_fault(config, line->location, "%s", diag.text);
        return;
    }
    to->id = id;
    to->voter = true;
    for (uint32_t i = 0; i + 1 < id; i++)
        if (strcmp(members->members[i].name, to->name) == 0)
            config_fault(config, line->location,
                         "two nodes are named '%s'; each node needs a unique name", to->name);
}

/* Loads the policy that the file names. *ret_policy is NULL if there is none or it is invalid.
 * The name of a built-in policy selects its variant for `level`. */
static enum tally_err load_policy(struct config *config, const struct config_text *path,
                                  uint32_t level, struct arena *arena,
                                  const struct policy **ret_policy, struct bytes *ret_encoded)
{
    struct policy *policy = arena_zalloc(arena, 1, sizeof *policy);
    struct config *yaml = NULL;
    struct policy_file file = {.locations = NULL};
    struct tally_diag diag = {""};

    *ret_policy = NULL;
    if (policy == NULL) return TALLY_E_NO_MEMORY;
    if (path->text == NULL || path->text[0] == '\0') return TALLY_OK;
    const char *name = text_last_segment(path->text);
    enum tally_err err =
        disk_exists(path->text) || builtin_policy_text(name, level).data == NULL
            ? config_open(path->text, &yaml, &diag)
            : config_open_text(name, builtin_policy_text(name, level), &yaml, &diag);
    if (err == TALLY_OK) err = policy_config_read(yaml, arena, &file);
    /* The decoded policy must outlive `yaml`. */
    if (err == TALLY_OK) err = policy_decode(file.encoded, arena, policy, &diag);
    config_close(yaml);
    if (err == TALLY_OK) *ret_policy = policy;
    if (err == TALLY_OK) *ret_encoded = file.encoded;
    if (err == TALLY_OK || err == TALLY_E_NO_MEMORY) return err;
    config_fault(
        config, path->location, "%s",
        err == TALLY_E_MALFORMED
            ? "the policy file is invalid; run 'tally policy check' on it to list the errors"
            : diag.text);
    return TALLY_OK;
}

/* Below level 3 a genesis holds no policy, and the file only supplies the names of roles. */
static void check_level(struct config *config, const struct config_text *path,
                        const struct policy *policy, uint32_t level)
{
    if (policy == NULL || !level_has(level, FEATURE_GENESIS_POLICY) ||
        policy_level(policy) <= level)
        return;
    config_fault(
        config, path->location,
        "the policy %s requires feature level %u, but the ledger starts at level %u; raise the "
        "level, or name a built-in policy to get its variant for this level",
        policy->name, policy_level(policy), level);
}

/* The initial principals must be able to change the policy later. */
static enum tally_err check_lock_out(struct config *config, const struct config_text *path,
                                     const struct policy *policy,
                                     const struct event_principal *principals, uint32_t count,
                                     uint32_t level, bool founder, struct arena *arena)
{
    struct policy_findings *findings = arena_zalloc(arena, 1, sizeof *findings);
    struct policy_person *persons = arena_zalloc(arena, count + 1, sizeof *persons);

    if (findings == NULL || persons == NULL) return TALLY_E_NO_MEMORY;
    for (uint32_t i = 0; i < count; i++) {
        persons[i] = (struct policy_person){.id = "", .unit = "", .site = ""};
        persons[i].kind = (enum policy_actor)principals[i].kind;
        persons[i].active = principals[i].kind == POLICY_ACTOR_HUMAN;
        for (uint32_t k = 0; k < principals[i].roles_count; k++)
            persons[i].roles |= policy_role_bit(policy, principals[i].roles[k]);
    }
    if (founder && count > 0 && count < POLICY_PERSONS_MAX) persons[count++] = persons[0];
    if (level_has(level, FEATURE_POLICIES_STAY_RENEWABLE)
            ? !policy_renewable(policy, persons, NULL, count)
            : !policy_gate_publishable(policy, persons, count, findings))
        config_fault(config, path->location,
                     "the initial principals could never change this policy; the installed "
                     "policies require two admins, and 'tally policy check --persons=FILE' "
                     "checks other policies");
    return TALLY_OK;
}

/* A role must be defined by the policy, or be a built-in role if there is no policy. */
static void check_role(struct config *config, const struct policy *policy,
                       const struct config_text *role)
{
    char known[256];
    struct text text = text_begin(known, sizeof known);

    if (role->text[0] == '\0') return;
    if (policy != NULL && policy_role_bit(policy, role->text) == 0) {
        for (uint32_t i = 0; i < policy->roles_count; i++)
            text_put(&text, "%s%s", i == 0 ? "" : ", ", policy->roles[i]);
        config_fault(config, role->location,
                     "the role '%.80s' is not defined in the policy %s, whose roles are %s",
                     role->text, policy->name, known);
    }
    if (policy == NULL && role_named(role->text, strlen(role->text)) == ROLE_NONE)
        config_fault(config, role->location,
                     "unknown role '%.80s'; use admin, author, evaluator, approver, deployer "
                     "or auditor, or add 'policy: FILE' with a policy that defines it",
                     role->text);
}

/* The values are those of PrincipalKind in proto/event.proto. The parser reports any other
 * text. */
static uint8_t principal_kind_of(const char *text)
{
    if (text_same(text, "human")) return POLICY_ACTOR_HUMAN;
    if (text_same(text, "service")) return POLICY_ACTOR_SERVICE;
    return POLICY_ACTOR_ROBOT;
}

static enum tally_err build_principal(struct config *config, const struct policy *policy,
                                      const struct genesis_config_principal *from,
                                      struct arena *arena, struct event_principal *to)
{
    const char **roles = arena_zalloc(arena, from->roles.count, sizeof *roles);
    uint8_t(*keys)[SIGN_PUBLIC_BYTES] = load_user_keys(config, &from->keys, arena);

    if (roles == NULL || keys == NULL) return TALLY_E_NO_MEMORY;
    check_segment(config, &from->id);
    for (uint32_t i = 0; i < from->roles.count; i++) {
        roles[i] = from->roles.items[i].text;
        check_role(config, policy, &from->roles.items[i]);
    }
    *to = (struct event_principal){
        .id = from->id.text,
        .kind = principal_kind_of(from->kind.text),
        .keys_count = from->keys.count,
        .public_keys = (const uint8_t(*)[EVENT_KEY_BYTES])keys,
        .roles_count = from->roles.count,
        .roles = roles,
    };
    return TALLY_OK;
}

/* A key may belong to only one principal. */
static void check_shared_keys(struct config *config, const struct genesis_config *file,
                              const struct event_principal *principals, uint32_t at)
{
    const struct genesis_config_principal *from = file->principals.items;

    for (uint32_t i = 0; i < principals[at].keys_count; i++)
        for (uint32_t other = 0; other < at; other++)
            for (uint32_t j = 0; j < principals[other].keys_count; j++)
                if (memcmp(principals[at].public_keys[i], principals[other].public_keys[j],
                           EVENT_KEY_BYTES) == 0)
                    config_fault(config, from[at].keys.items[i].location,
                                 "this key already belongs to the principal '%.80s'; "
                                 "principals cannot share a key",
                                 from[other].id.text == NULL ? "?" : from[other].id.text);
}

/* Returns the configured feature level, or by default the newest. */
static uint32_t feature_level(struct config *config, const struct config_number *configured)
{
    if (configured->value == 0) return LEVEL_NEWEST;
    if (configured->value > LEVEL_NEWEST)
        config_fault(config, configured->location,
                     "unsupported feature level; this program supports levels 1 to %d",
                     LEVEL_NEWEST);
    return (uint32_t)configured->value;
}

/* Adds the publication policy and, from level 4, the log key. */
static enum tally_err finish_members(struct ledger_config *members, uint32_t level,
                                     uint32_t stolen_keys, struct arena *arena,
                                     struct bytes *ret_sealed, struct tally_diag *diag)
{
    char policy[LEDGER_PUBLICATION_SIZE];
    for (uint32_t i = 0;
         i < members->members_count && !level_has(level, FEATURE_MEMBER_TLS_KEYS); i++)
        memset(members->members[i].tls_key, 0, SIGN_PUBLIC_BYTES);
    /* This fails if there are too few voters for `stolen_keys`. */
    const enum tally_err err = trust_file_policy(members, stolen_keys, policy, diag);

    if (err != TALLY_OK) return err;
    publication_default(members, stolen_keys, members->publication);
    return !level_has(level, FEATURE_GENESIS_LOG_KEY)
               ? TALLY_OK
               : genesis_key_new(members, arena, ret_sealed);
}

static enum tally_err check_leader_site(const char *site, const struct ledger_config *members,
                                        uint32_t level, struct tally_diag *diag)
{
    char names[160];
    struct text sites = text_begin(names, sizeof names);
    bool found = false;

    if (site == NULL) return TALLY_OK;
    for (uint32_t i = 0; i < members->members_count; i++) {
        const struct ledger_member *member = &members->members[i];
        uint32_t first = 0;

        while (strcmp(members->members[first].site, member->site) != 0) first++;
        if (first == i) text_put(&sites, "%s%s", i == 0 ? "" : ", ", member->site);
        found = found || strcmp(member->site, site) == 0;
    }
    if (!found)
        return fail(diag, TALLY_E_INVALID,
                    "--leader-site: no node is at the site '%.64s'; choose one of %s", site,
                    names);
    if (strlen(site) > GENESIS_LEADER_SITE_MAX)
        return fail(diag, TALLY_E_INVALID,
                    "--leader-site: the site's name has more than %d characters; give "
                    "'tallyd setup --site' a shorter one",
                    (int)GENESIS_LEADER_SITE_MAX);
    if (!level_has(level, FEATURE_LEADER_PRIORITY))
        return fail(diag, TALLY_E_INVALID,
                    "--leader-site requires feature level %d or later; raise --feature-level",
                    FEATURE_LEVEL(FEATURE_LEADER_PRIORITY));
    return TALLY_OK;
}

enum tally_err genesis_build(struct config *config, uint32_t stolen_keys, struct bytes readers,
                             const char *leader_site, bool founder, uint64_t time_ms,
                             struct arena *arena, struct bytes *ret_file,
                             const char **ret_policy, struct tally_diag *diag)
{
    struct genesis_config file;
    struct ledger_config *members = arena_zalloc(arena, 1, sizeof *members);
    enum tally_err err = genesis_config_read(config, &file);

    if (members == NULL || err == TALLY_E_NO_MEMORY) return TALLY_E_NO_MEMORY;
    const struct genesis_config_member *from = file.members.items;
    const struct genesis_config_principal *people = file.principals.items;
    struct event_principal *principals =
        arena_zalloc(arena, file.principals.count, sizeof *principals);
    uint8_t(*roots)[SIGN_PUBLIC_BYTES] = load_user_keys(config, &file.root.keys, arena);
    const struct policy *rules = NULL;
    struct bytes encoded = {0}, sealed = {0};
    if (principals == NULL || roots == NULL) return TALLY_E_NO_MEMORY;

    const uint32_t level = feature_level(config, &file.feature_level);
    err = load_policy(config, &file.policy, level, arena, &rules, &encoded);
    if (err != TALLY_OK) return err;
    check_level(config, &file.policy, rules, level);
    check_segment(config, &file.name);
    members->version = 1;
    members->members_count = file.members.count + file.nodes.count;
    for (uint32_t i = 0; i < file.members.count; i++)
        build_member(config, &from[i], i + 1, &members->members[i]);
    for (uint32_t i = 0; i < file.nodes.count && file.members.count == 0; i++)
        build_node(config, &file.nodes.items[i], i + 1, members);
    for (uint32_t i = 0; i < file.principals.count; i++) {
        if (build_principal(config, rules, &people[i], arena, &principals[i]) != TALLY_OK)
            return TALLY_E_NO_MEMORY;
        check_shared_keys(config, &file, principals, i);
    }
    if (rules != NULL && config_result(config) == TALLY_OK)
        err = check_lock_out(config, &file.policy, rules, principals, file.principals.count,
                             level, founder, arena);
    if (err != TALLY_OK) return err;
    if (config_result(config) != TALLY_OK) return TALLY_E_MALFORMED;

    err = check_leader_site(leader_site, members, level, diag);
    if (err == TALLY_OK)
        err = finish_members(members, level, stolen_keys, arena, &sealed, diag);
    if (err != TALLY_OK) return err;
    const struct genesis_spec spec = {
        .name = file.name.text,
        .time_ms = time_ms,
        .feature_level = level,
        .config = members,
        .policy = level_has(level, FEATURE_GENESIS_POLICY) ? encoded : (struct bytes){0},
        .sealed_log_key = sealed,
        .reader_authorities =
            level_has(level, FEATURE_RECORDED_READERS) ? readers : (struct bytes){0},
        .leader_site = leader_site,
        .root_threshold = (uint32_t)file.root.threshold.value,
        .stolen_keys = stolen_keys,
        .root_keys_count = file.root.keys.count,
        .root_keys = (const uint8_t(*)[SIGN_PUBLIC_BYTES])roots,
        .principals_count = file.principals.count,
        .principals = principals,
    };
    *ret_policy = rules == NULL || spec.policy.size > 0 ? NULL : rules->name;
    err = genesis_new(&spec, arena, ret_file, diag);
    return err == TALLY_E_MALFORMED ? TALLY_E_INVALID : err;
}

enum tally_err genesis_trust_make(const struct genesis *genesis, struct arena *arena,
                                  struct genesis_trust *ret_trust, struct tally_diag *diag)
{
    struct trust *trust = arena_zalloc(arena, 1, sizeof *trust);
    char *text = arena_alloc(arena, TRUST_TEXT_MAX);
    struct bytes_writer writer = bytes_writer(text, TRUST_TEXT_MAX);
    struct bytes record = {0}, block = {0};
    const struct event_genesis *facts = &genesis->event.genesis;
    char policy[LEDGER_PUBLICATION_SIZE];

    if (trust == NULL || text == NULL) return TALLY_E_NO_MEMORY;
    enum tally_err err =
        genesis_seal(genesis, arena, &record, &ret_trust->ledger_id, &block, diag);
    if (err == TALLY_OK)
        err = trust_file_policy(&genesis->config, facts->stolen_keys, policy, diag);
    if (err == TALLY_OK)
        err = trust_file_make(facts->name, &ret_trust->ledger_id, &genesis->config, policy,
                              trust, diag);
    if (err != TALLY_OK) return err;
    trust->needs_proofs = level_has(facts->feature_level, FEATURE_STATUS_PROOFS);
    trust->roots_threshold = facts->root_threshold;
    trust->roots_count = facts->root_keys_count;
    for (uint32_t i = 0; i < facts->root_keys_count; i++)
        sign_key_id(facts->root_keys[i], &trust->roots[i]);
    trust_put(&writer, trust);
    ret_trust->trust = trust;
    ret_trust->text = bytes_of(text, writer.at);
    return writer.bad ? TALLY_E_TOO_LARGE : TALLY_OK;
}
