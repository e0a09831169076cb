/* The policy, the members and the feature level, and the files that a real node starts from. */
#include <inttypes.h>
#include <stdio.h>

#include "ageing/organisation.h"
#include "base/assert.h"
#include "base/os/disk.h"
#include "base/os/file.h"
#include "formats/event/level.h"
#include "governance/policy/policy.h"
#include "run/jobs/jobs.h"
#include "run/peers/config_proofs.h"
#include "support/command/cli_run.h"
#include "support/ledger/paper_ledger.h"
#include "support/ledger/policy_run.h"

#define LEDGER "ledger/" FIXTURE_LEDGER_NAME

static const char *node_folder; /* or NULL */
static unsigned policy_version = 1;
static struct tally_hash policy_in_force;

/* ---- the policy ---- */

/* The installed policy `pipeline` with further rules. Each version raises a limit slightly. */
static const char *policy_yaml(void)
{
    struct arena *arena = NULL;
    struct bytes installed;

    must(arena_open(0, &arena));
    must(disk_read("tools/policies/level7/pipeline.yaml", LIMIT_CONFIG_FILE_SIZE, arena,
                   &installed, &last_diag));
    const char *yaml =
        text("%.*s"
             "  - id: 4000\n"
             "    require: tested_and_renewed\n"
             "    events: [stage.transitioned]\n"
             "    environments: [production]\n"
             "    clauses:\n"
             "      - valid_for: %dd\n"
             "      - evidence: {kind: safety, max_age: 30d, by: [evaluator],\n"
             "                   metrics: [{name: score, at_least: 0.7%03u}]}\n"
             "  - id: 4001\n"
             "    require: no_regression\n"
             "    events: [stage.transitioned]\n"
             "    environments: [production]\n"
             "    clauses:\n"
             "      - evidence: {kind: quality, metrics: [{name: score, max_drop: 0.05}]}\n"
             "keep_withdrawn: %dd\n",
             (int)installed.size, (const char *)installed.data, APPROVAL_DAYS, policy_version,
             GRACE_DAYS);

    arena_close(arena);
    return yaml;
}

const char *administration_policy_digest(void)
{
    return hex(&policy_in_force, sizeof policy_in_force);
}

void administration_change_policy(void)
{
    const char *previous = administration_policy_digest();

    policy_version++;
    const struct bytes policy = policy_run_compile(recorder_run(), policy_yaml());

    policy_digest(policy, &policy_in_force);
    record_by_two("policy.published", &staff[ADMINS], "policy/pipeline",
                  "{'version': %u, 'previous_digest': '%s', 'policy': '%s'}", policy_version,
                  previous, hex(policy.data, policy.size));
}

/* ---- the cluster ---- */

/* A node stores the proof of each Config, and adds these proofs to its responses. */
static void keep_config_proof(uint64_t index)
{
    struct ledger_run *run = recorder_run();
    struct ledger_leaf leaf = {0};
    struct bytes proof;

    const struct bytes checkpoint =
        paper_note(&run->fixture, run->result.size, &run->result.root, PAPER_EVERYBODY);

    must(job_receipt(run->store, index, checkpoint, run->fixture.arena, &leaf, &proof,
                     &last_diag));
    must(run_follow_keep(node_folder, run->fixture.config.version, proof, &last_diag));
}

static void change_member(const char *action, uint32_t id)
{
    struct ledger_member member;
    struct node_keys keys;

    fixture_member(id, &member, &keys);
    record_by_two("ledger.member_changed", &staff[ADMINS], LEDGER,
                  "{'action': 'MEMBER_ACTION_%s', 'config_version': %" PRIu64 ", "
                  "'publication_policy': 'group members 1 node-1\\nquorum members\\n', "
                  "'member': {'id': %u, 'name': '%s', 'site': '%s', 'log_key': '%s', "
                  "'cosign_key': '%s', 'peer_key': '%s', 'tls_key': '%s', "
                  "'incarnation': %" PRIu64 ", 'role': 'MEMBER_ROLE_LEARNER'}}",
                  action, recorder_run()->fixture.config.version + 1, id, member.name,
                  member.site, hex(member.log_key, SIGN_PUBLIC_BYTES),
                  hex(member.cosign_key, SIGN_PUBLIC_BYTES),
                  hex(member.peer_key, SIGN_PUBLIC_BYTES),
                  hex(keys.tls.public_key, SIGN_PUBLIC_BYTES), member.incarnation);
    const uint64_t index = recorder_complete_change();

    recorder_checkpoint();
    if (node_folder != NULL) keep_config_proof(index);
}

/* A learner joins and leaves. The only voter stays, so that one node can serve the result. */
void administration_replace_node(void)
{
    uint32_t id;

    must(ledger_read_next_member(recorder_run()->store, &id, &last_diag));
    change_member("ADD", id);
    change_member("REMOVE", id);
}

void administration_upgrade(void)
{
    const struct fixture *fixture = &recorder_run()->fixture;
    const uint32_t level = recorder_level() + 1;
    uint8_t message[LEVEL_MESSAGE_BYTES], signature[SIGN_SIGNATURE_BYTES];

    level_message(&fixture->ledger_id, level, message);
    sign_detached(&fixture->members[0].peer, message, sizeof message, signature);
    record_by_two("ledger.upgraded", &staff[ADMINS], LEDGER,
                  "{'feature_level': %u, 'support': [{'member': 1, 'signature': '%s'}]}", level,
                  hex(signature, sizeof signature));
    ASSERT(recorder_level() == level);
}

/* ---- the beginning and the end ---- */

static void write_file(const char *name, struct bytes content)
{
    must(file_write(text("%s/%s", node_folder, name), content, 0600, &last_diag));
}

static void write_key(const char *name, const struct actor *principal)
{
    cli_run_write_key(text("%s/%s.key", node_folder, name), principal->name, &principal->key);
}

void administration_begin(uint32_t level, uint64_t time_ms, const char *folder)
{
    const struct recorder_start start = {.level = level,
                                         .time_ms = time_ms,
                                         .policy = policy_yaml(),
                                         .admins = {&staff[ADMINS], &staff[ADMINS + 1]},
                                         .database =
                                             folder == NULL ? NULL : text("%s/db", folder)};

    node_folder = folder;
    recorder_open(&start);
    if (folder != NULL) write_file("ledger.genesis", recorder_run()->fixture.genesis_file);
    policy_digest(policy_run_compile(recorder_run(), start.policy), &policy_in_force);
    record_by_two("environment.registered", &staff[ADMINS], "environment/production",
                  "{'kind': 'ENVIRONMENT_KIND_PRODUCTION'}");
}

static void write_node_files(void)
{
    struct fixture *fixture = &recorder_run()->fixture;
    const struct node_keys *node = &fixture->members[0];
    const struct tally_hash seed = fixture_hash(1000); /* as in fixture_member() */
    const char *live = "";

    write_file("ledger.trust", paper_trust_of(fixture, 0));
    write_file(
        "node.key",
        text_bytes(text("tally-key v1\nkind node\nname %s\nincarnation %" PRIu64 "\nseed %s\n",
                        node->name, node->incarnation, hex(&seed, sizeof seed))));
    write_key("admin", &staff[ADMINS]);
    write_key("second-admin", &staff[ADMINS + 1]);
    write_key("author", staff_author(MODEL_UNCHANGED));
    write_key("approver", &staff[REVIEWERS]);
    write_key("second-approver", &staff[REVIEWERS + 1]);
    write_key("deployer", &staff[DEPLOYER]);
    write_key("evaluator", &staff[TESTER]);
    for (const struct model *model = models; model < models + MODEL_KINDS; model++)
        live = text("%s%s %s %s\n", live, model->name, model->live->input.subject,
                    model->live->input.root);
    write_file("live.txt", text_bytes(live));
}

void administration_withhold(void)
{
    write_node_files();
    recorder_withhold(node_folder);
    node_folder = NULL;
}

void administration_end(void)
{
    if (node_folder != NULL) write_node_files();
    recorder_close();
}
