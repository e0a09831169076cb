#include "base/assert.h"
#include "base/fail.h"
#include "base/text/lines.h"
#include "base/text/out_values.h"
#include "crypto/hash.h"
#include "formats/note/trust.h"
#include "formats/note/trust_history.h"
#include "formats/note/trust_text.h"
#include <inttypes.h>
#include <stdio.h>
#include <string.h>

void trust_put_key_line(struct bytes_writer *writer, const char *name, const struct vkey *key,
                        const char *url)
{
    if (name == NULL)
        bytes_put_text(writer, "log");
    else
        trust_printf(writer, "witness %s", name);
    trust_put_key(writer, key, url);
    bytes_put_text(writer, "\n");
}

/* Write the `# tally` lines, which only Tally reads. */
static void put_comments(struct bytes_writer *writer, const struct trust *trust)
{
    if (trust->has_ledger)
        trust_printf(writer, "# tally ledger %s\n", OUT_HEX(trust->ledger_id.bytes));
    if (trust->config_version != 0)
        trust_printf(writer, "# tally config %" PRIu64 "\n", trust->config_version);
    if (trust->roots_count > 0) {
        trust_printf(writer, "# tally root %u", (unsigned)trust->roots_threshold);
        for (uint32_t i = 0; i < trust->roots_count; i++)
            trust_printf(writer, " %s", OUT_HEX(trust->roots[i].bytes));
        bytes_put_text(writer, "\n");
    }
    if (trust->has_checkpoint) {
        trust_printf(writer, "# tally checkpoint %" PRIu64 " ", trust->checkpoint_size);
        checkpoint_put_base64(writer, "",
                              bytes_of(trust->checkpoint_root.bytes, TALLY_HASH_BYTES));
    }
    if (trust->expires_s != 0)
        trust_printf(writer, "# tally expires %" PRIu64 "\n", trust->expires_s);
    for (uint32_t i = 0; i < trust->tls_count; i++)
        trust_printf(writer, "# tally-tls %s %s\n", trust->tls[i].name,
                     OUT_HEX(trust->tls[i].key));
}

void trust_put_definitions(struct bytes_writer *writer, const struct trust *trust)
{
    ASSERT(trust_valid(trust));
    if (trust->needs_proofs) bytes_put_text(writer, TRUST_REQUIRE_LINE "\n");
    put_comments(writer, trust);
    for (uint32_t i = 0; i < trust->logs_count; i++)
        trust_put_key_line(writer, NULL, &trust->logs[i].key, trust->log_url);
    for (uint32_t i = 0; i < trust->witnesses_count; i++)
        trust_put_key_line(writer, trust->witnesses[i].name, &trust->witnesses[i].key,
                           trust->witnesses[i].url);
    for (uint32_t g = 0; g < trust->groups_count; g++) {
        const struct trust_group *group = &trust->groups[g];

        trust_printf(writer, "group %s %d", group->name, group->threshold);
        for (uint32_t i = 0; i < group->members_count; i++)
            trust_printf(writer, " %s", trust_member_name(trust, group->members[i]));
        bytes_put_text(writer, "\n");
    }
}

void trust_put(struct bytes_writer *writer, const struct trust *trust)
{
    trust_put_definitions(writer, trust);
    trust_printf(writer, "quorum %s\n", trust_member_name(trust, trust->quorum));
}

/* ---- updating an existing file for the current members --------------------------------- */

struct updating {
    const struct trust_update *update;
    const struct trust *old, *now;
    struct bytes_writer *writer;
    struct tally_diag *diag;
};

/* Return the key's index among the witnesses, or their count if it is absent. */
static uint32_t find_witness(const struct trust *trust, const struct vkey *key)
{
    uint32_t i = 0;

    while (i < trust->witnesses_count &&
           memcmp(trust->witnesses[i].key.public_key, key->public_key, SIGN_PUBLIC_BYTES) != 0)
        i++;
    return i;
}

static bool has_log(const struct trust *trust, const struct vkey *key)
{
    for (uint32_t i = 0; i < trust->logs_count; i++) {
        if (memcmp(trust->logs[i].key.public_key, key->public_key, SIGN_PUBLIC_BYTES) == 0)
            return true;
    }
    return false;
}

/* Is witness or group `i` of the old file a member that is not a current voter? */
static bool has_left(const struct updating *updating, uint32_t i)
{
    if (i >= TRUST_GROUP) return false;
    const struct vkey *key = &updating->old->witnesses[i].key;

    return trust_is_member(updating->old, key) &&
           find_witness(updating->now, key) == updating->now->witnesses_count;
}

/* Choose the name of current voter `i` in the new file: its name in the old file, or else its
 * member name, or, if that is taken, the name of its key. */
static const char *voter_name(const struct updating *updating, uint32_t i)
{
    const struct trust *old = updating->old;
    const struct trust_witness *voter = &updating->now->witnesses[i];
    const uint32_t known = find_witness(old, &voter->key);

    if (known < old->witnesses_count) return old->witnesses[known].name;
    const uint8_t owner = trust_find_name(old, text_bytes(voter->name));

    return owner == TRUST_NOBODY || has_left(updating, owner) ? voter->name : voter->key.name;
}

static void put_new_logs(const struct updating *updating)
{
    for (uint32_t i = 0; i < updating->now->logs_count; i++) {
        const struct vkey *key = &updating->now->logs[i].key;

        if (!has_log(updating->old, key))
            trust_put_key_line(updating->writer, NULL, key, updating->old->log_url);
    }
}

static void put_new_voters(const struct updating *updating)
{
    for (uint32_t i = 0; i < updating->now->witnesses_count; i++) {
        const struct vkey *key = &updating->now->witnesses[i].key;

        if (find_witness(updating->old, key) < updating->old->witnesses_count) continue;
        trust_put_key_line(updating->writer, voter_name(updating, i), key, "");
    }
}

/* Convert a threshold of `k` of `n` old voters to the current voters. A threshold that followed
 * the ledger's formula follows it again; any other keeps tolerating the same number of
 * compromised keys. */
static int threshold_now(const struct updating *updating, int k, int n)
{
    const struct trust_update *update = updating->update;
    const int stolen = (int)update->stolen_keys;
    const bool own = !update->stolen_keys_asked && k != (n + stolen) / 2 + 1;
    const int sum = (int)updating->now->witnesses_count + (own ? 2 * k - n - 1 : stolen);

    return sum < 0 ? 1 : sum / 2 + 1;
}

/* Return what follows the first `count` words of a line. */
static struct bytes behind_words(struct bytes line, uint32_t count)
{
    for (uint32_t word = 0; word < count; word++) (void)trust_take_word(&line);
    return line;
}

static enum tally_err put_voters_group(const struct updating *updating,
                                       const struct trust_group *group)
{
    const uint32_t count = updating->now->witnesses_count;
    const int threshold = threshold_now(updating, group->threshold, group->members_count);

    if (threshold > (int)count)
        return fail(updating->diag, TALLY_E_INVALID,
                    "line %u: %u members cannot tolerate as many compromised keys as the "
                    "group %s did; choose a number with `--stolen-keys`",
                    (unsigned)group->line, (unsigned)count, group->name);
    trust_printf(updating->writer, "group %s %d", group->name, threshold);
    for (uint32_t i = 0; i < count; i++)
        trust_printf(updating->writer, " %s", voter_name(updating, i));
    return TALLY_OK;
}

/* Write a user-defined group without the members that have left. Fails if the remaining members
 * cannot reach its threshold. */
static enum tally_err put_own_group(const struct updating *updating,
                                    const struct trust_group *group, uint32_t left)
{
    if (group->threshold + left > group->members_count)
        return fail(updating->diag, TALLY_E_INVALID,
                    "line %u: the group %s needs members that have left the ledger; edit "
                    "the file to replace them",
                    (unsigned)group->line, group->name);
    trust_printf(updating->writer, "group %s %d", group->name, group->threshold);
    for (uint32_t i = 0; i < group->members_count; i++) {
        if (has_left(updating, group->members[i])) continue;
        trust_printf(updating->writer, " %s",
                     trust_member_name(updating->old, group->members[i]));
    }
    return TALLY_OK;
}

static enum tally_err put_group(const struct updating *updating,
                                const struct trust_group *group, struct bytes line)
{
    const bool of_voters = trust_group_of_voters(updating->old, group);
    uint32_t left = 0;
    enum tally_err err;

    for (uint32_t i = 0; i < group->members_count; i++)
        left += has_left(updating, group->members[i]) ? 1 : 0;
    const bool same =
        left == 0 && (!of_voters || (!updating->update->stolen_keys_asked &&
                                     group->members_count == updating->now->witnesses_count));
    if (same) {
        trust_put_line(updating->writer, line);
        return TALLY_OK;
    }
    err = of_voters ? put_voters_group(updating, group) : put_own_group(updating, group, left);
    trust_put_line(updating->writer,
                   behind_words(line, 3u + group->members_count)); /* its comment */
    return err;
}

/* Does this line name a member that has left? */
static bool names_former_member(const struct updating *updating, uint32_t number)
{
    const struct trust *old = updating->old;

    for (uint32_t i = 0; i < old->logs_count; i++) {
        if (old->logs[i].line == number) return !has_log(updating->now, &old->logs[i].key);
    }
    for (uint32_t i = 0; i < old->witnesses_count; i++) {
        if (old->witnesses[i].line == number) return has_left(updating, i);
    }
    return false;
}

/* Is this a `log` line that must take over the log's URL, because another one is removed? */
static bool inherits_url(const struct updating *updating, uint32_t number, struct bytes line)
{
    const struct trust *old = updating->old;
    bool is_log = false, removes = false;

    for (uint32_t i = 0; i < old->logs_count; i++) {
        is_log = is_log || old->logs[i].line == number;
        removes = removes || !has_log(updating->now, &old->logs[i].key);
    }
    if (!is_log || !removes || old->log_url[0] == '\0') return false;
    const struct bytes rest = trust_unindent(behind_words(line, 2));

    return rest.size == 0 || rest.data[0] == '#';
}

static enum tally_err put_line(const struct updating *updating, uint32_t number,
                               struct bytes line)
{
    const struct trust *old = updating->old;

    for (uint32_t i = 0; i < old->groups_count; i++)
        if (old->groups[i].line == number) return put_group(updating, &old->groups[i], line);
    if (inherits_url(updating, number, line)) {
        const struct bytes comment = behind_words(line, 2);

        bytes_put(updating->writer, line.data, line.size - comment.size);
        trust_printf(updating->writer, " %s", old->log_url);
        line = comment;
    }
    trust_put_line(updating->writer, line);
    return TALLY_OK;
}

enum tally_err trust_update(const struct trust_update *update, struct bytes_writer *writer,
                            struct tally_diag *diag)
{
    const struct updating updating = {update, update->old, update->now, writer, diag};
    /* New lines are inserted after these two. */
    const uint32_t last_log = update->old->logs[update->old->logs_count - 1].line;
    uint32_t last_voter = 0;
    const uint8_t quorum = update->old->quorum;
    struct bytes rest = update->text, line;
    enum tally_err err = TALLY_OK;
    bool comments_written = false;

    if (has_left(&updating, quorum))
        return fail(diag, TALLY_E_INVALID,
                    "the quorum is the member %s, which has left the ledger; edit the file "
                    "to name another quorum",
                    update->old->witnesses[quorum].name);
    for (uint32_t i = 0; i < update->old->witnesses_count; i++)
        if (trust_is_member(update->old, &update->old->witnesses[i].key))
            last_voter = update->old->witnesses[i].line;
    for (uint32_t number = 1; err == TALLY_OK && trust_take_line(&rest, &line); number++) {
        if (trust_generated_line(line)) {
            if (comments_written) continue;
            put_comments(writer, update->now);
            bytes_put(writer, update->history.data, update->history.size);
            comments_written = true;
        } else if (!trust_history_line(line) && !names_former_member(&updating, number)) {
            err = put_line(&updating, number, line);
        }
        if (number == last_log) put_new_logs(&updating);
        if (number == last_voter) put_new_voters(&updating);
    }
    if (err == TALLY_OK && writer->bad)
        return fail(diag, TALLY_E_TOO_LARGE, "the updated trust file would be too large");
    return err;
}

/* ---- the fingerprint ------------------------------------------------------------------- */

static bool is_white_space(uint8_t byte)
{
    return byte == ' ' || byte == '\t' || byte == '\r';
}

/* Tally adds no blank line or trailing space, so its own files keep their plain SHA-256. */
const char *trust_fingerprint(struct bytes text, char to[TRUST_FINGERPRINT_SIZE])
{
    struct hash_state state;
    struct tally_hash hash;

    (void)!lines_utf8(&text, NULL);
    hash_begin(&state);
    for (struct bytes line; trust_take_line(&text, &line);) {
        while (line.size > 0 && is_white_space(line.data[line.size - 1])) line.size--;
        if (line.size == 0) continue;
        hash_update(&state, line.data, line.size);
        hash_update(&state, "\n", 1);
    }
    hash_finish(&state, &hash);
    for (size_t group = 0; group < TRUST_FINGERPRINT_SIZE / 5; group++) {
        bytes_hex(hash.bytes + 2 * group, 2, to + 5 * group);
        if (group > 0) to[5 * group - 1] = ' ';
    }
    return to;
}
