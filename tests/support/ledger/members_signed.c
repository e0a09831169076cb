#include "support/ledger/members_signed.h"

#include <stdio.h>
#include <string.h>

#include "base/assert.h"
#include "formats/note/cosignature.h"
#include "formats/receipt/trust_file.h"
#include "formats/record/genesis.h"
#include "support/note_signed.h"

static void require(enum tally_err err)
{
    ASSERT(err == TALLY_OK);
}

void members_config(struct ledger_config *config, uint64_t version, uint32_t voters,
                    uint32_t stolen_keys)
{
    struct node_keys keys;

    *config = (struct ledger_config){.version = version,
                                     .has_previous = version > 1,
                                     .previous_digest = fixture_hash(version),
                                     .authorising_index = version - 1};
    for (uint32_t id = 1; id < 32; id++)
        if ((voters >> id & 1) != 0)
            fixture_member(id, &config->members[config->members_count++], &keys);
    require(trust_file_policy(config, stolen_keys, config->publication, NULL));
}

struct bytes members_trust(struct fixture *fixture, uint64_t version, uint32_t voters,
                           uint32_t stolen_keys)
{
    static struct ledger_config config;
    static struct trust trust;
    struct bytes_writer writer = bytes_writer(arena_zalloc(fixture->arena, 1, 8192), 8192);

    members_config(&config, version, voters, stolen_keys);
    require(trust_file_make(FIXTURE_LEDGER_NAME, &fixture->ledger_id, &config,
                            config.publication, &trust, NULL));
    trust.roots_threshold = trust.roots_count = 1;
    sign_key_id(fixture->root.public_key, &trust.roots[0]);
    trust_put(&writer, &trust);
    return bytes_of(writer.data, writer.at);
}

struct bytes members_note(struct fixture *fixture, struct checkpoint checkpoint,
                          uint32_t signers)
{
    char origin[GENESIS_ORIGIN_SIZE], name[LIMIT_KEY_NAME_SIZE + 1];
    uint8_t text[CHECKPOINT_TEXT_MAX], cosignature[COSIGNATURE_BYTES];
    struct bytes_writer body = bytes_writer(text, sizeof text);
    struct bytes_writer note = bytes_writer(arena_alloc(fixture->arena, 4096), 4096);

    genesis_origin(FIXTURE_LEDGER_NAME, &fixture->ledger_id, origin);
    checkpoint.origin = bytes_of(origin, strlen(origin));
    checkpoint_put(&body, &checkpoint);
    note_put_text(&note, bytes_of(text, body.at));
    for (uint32_t id = 1; id < 32; id++) {
        struct ledger_member member;
        struct node_keys keys;
        struct vkey vkey;

        if ((signers >> id & 1) == 0) continue;
        fixture_member(id, &member, &keys);
        (void)snprintf(name, sizeof name, "%s/%s", origin, keys.name);
        require(vkey_make(name, VKEY_COSIGNATURE, member.cosign_key, &vkey));
        cosignature_sign(&keys.cosign, bytes_of(text, body.at), 1, cosignature);
        note_put_line(&note, &vkey, cosignature, sizeof cosignature);
        require(vkey_make(origin, VKEY_ED25519, member.log_key, &vkey));
        note_put_signed(&note, &vkey, &keys.log, bytes_of(text, body.at));
    }
    return bytes_of(note.data, note.at);
}
