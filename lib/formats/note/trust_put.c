#include "base/assert.h"
#include "base/count.h"
#include "base/fail.h"
#include "base/text/base64.h"
#include "base/text/decimal.h"
#include "base/text/lines.h"
#include "base/text/out_values.h"
#include "crypto/hash.h"
#include "formats/note/trust.h"
#include "formats/note/trust_history.h"
#include <stdio.h>
#include <string.h>

/* Write the end of a `log` or `witness` line. `url` may be "". */
static void put_key(struct bytes_writer *writer, const struct vkey *key, const char *url)
{
    char text[VKEY_TEXT_MAX];

    vkey_format(key, text);
    bytes_put_text(writer, text);
    if (url[0] != '\0') bytes_put_text(writer, " ");
    bytes_put_text(writer, url);
    bytes_put_text(writer, "\n");
}

/* Write the `# tally` lines, which only Tally reads. */
static void put_comments(struct bytes_writer *writer, const struct trust *trust)
{
    if (trust->has_ledger) {
        bytes_put_text(writer, "# tally ledger ");
        bytes_put_text(writer, OUT_HEX(trust->ledger_id.bytes));
        bytes_put_text(writer, "\n");
    }
    if (trust->config_version != 0) {
        bytes_put_text(writer, "# tally config ");
        decimal_put(writer, trust->config_version);
        bytes_put_text(writer, "\n");
    }
    if (trust->roots_count > 0) {
        bytes_put_text(writer, "# tally root ");
        decimal_put(writer, trust->roots_threshold);
        for (uint32_t i = 0; i < trust->roots_count; i++) {
            bytes_put_text(writer, " ");
            bytes_put_text(writer, OUT_HEX(trust->roots[i].bytes));
        }
        bytes_put_text(writer, "\n");
    }
    if (trust->has_checkpoint) {
        char root[BASE64_TEXT_SIZE(TALLY_HASH_BYTES)];

        base64_encode(trust->checkpoint_root.bytes, TALLY_HASH_BYTES, root);
        bytes_put_text(writer, "# tally checkpoint ");
        decimal_put(writer, trust->checkpoint_size);
        bytes_put_text(writer, " ");
        bytes_put(writer, root, sizeof root);
        bytes_put_text(writer, "\n");
    }
    if (trust->expires_s != 0) {
        bytes_put_text(writer, "# tally expires ");
        decimal_put(writer, trust->expires_s);
        bytes_put_text(writer, "\n");
    }
    for (uint32_t i = 0; i < trust->tls_count; i++) {
        char hex[2 * SIGN_PUBLIC_BYTES + 1];

        bytes_hex(trust->tls[i].key, SIGN_PUBLIC_BYTES, hex);
        bytes_put_text(writer, "# tally-tls ");
        bytes_put_text(writer, trust->tls[i].name);
        bytes_put_text(writer, " ");
        bytes_put_text(writer, hex);
        bytes_put_text(writer, "\n");
    }
}

void trust_put_definitions(struct bytes_writer *writer, const struct trust *trust)
{
    ASSERT(trust_valid(trust));
    if (trust->needs_proofs) bytes_put_text(writer, TRUST_REQUIRE_LINE "\n");
    put_comments(writer, trust);
    for (uint32_t i = 0; i < trust->logs_count; i++) {
        bytes_put_text(writer, "log ");
        put_key(writer, &trust->logs[i].key, trust->log_url);
    }
    for (uint32_t i = 0; i < trust->witnesses_count; i++) {
        bytes_put_text(writer, "witness ");
        bytes_put_text(writer, trust->witnesses[i].name);
        bytes_put_text(writer, " ");
        put_key(writer, &trust->witnesses[i].key, trust->witnesses[i].url);
    }
    for (uint32_t g = 0; g < trust->groups_count; g++) {
        const struct trust_group *group = &trust->groups[g];

        bytes_put_text(writer, "group ");
        bytes_put_text(writer, group->name);
        bytes_put_text(writer, " ");
        decimal_put(writer, group->threshold);
        for (uint32_t i = 0; i < group->members_count; i++) {
            bytes_put_text(writer, " ");
            bytes_put_text(writer, trust_member_name(trust, group->members[i]));
        }
        bytes_put_text(writer, "\n");
    }
}

void trust_put(struct bytes_writer *writer, const struct trust *trust)
{
    trust_put_definitions(writer, trust);
    bytes_put_text(writer, "quorum ");
    bytes_put_text(writer, trust_member_name(trust, trust->quorum));
    bytes_put_text(writer, "\n");
}

/* Only `group` and `quorum` lines, and empty ones. */
static bool policy_valid(const char *policy)
{
    while (*policy != '\0') {
        const size_t size = strcspn(policy, "\n");

        if (size > 0 && strncmp(policy, "group ", 6) != 0 &&
            strncmp(policy, "quorum ", 7) != 0) {
            return false;
        }
        policy += size + (policy[size] == '\n' ? 1 : 0);
    }
    return true;
}

static enum tally_err put_member_key(struct bytes_writer *writer, const char *name,
                                     enum vkey_type type, const uint8_t *public_key)
{
    struct vkey key;
    const enum tally_err err = vkey_make(name, type, public_key, &key);

    if (err == TALLY_OK) put_key(writer, &key, "");
    return err;
}

enum tally_err trust_put_members(struct bytes_writer *writer, const char *origin,
                                 const uint8_t *log_key, const struct trust_member *members,
                                 uint32_t members_count, const char *policy,
                                 struct tally_diag *diag)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < (log_key == NULL ? members_count : 1) && err == TALLY_OK; i++) {
        bytes_put_text(writer, "log ");
        err = put_member_key(writer, origin, VKEY_ED25519,
                             log_key == NULL ? members[i].log_key : log_key);
    }
    for (uint32_t i = 0; i < members_count && err == TALLY_OK; i++) {
        char name[LIMIT_KEY_NAME_SIZE + 1];

        if (!members[i].voter) continue;
        (void)snprintf(name, sizeof name, "%s/%s", origin, members[i].name);
        bytes_put_text(writer, "witness ");
        bytes_put_text(writer, members[i].name);
        bytes_put_text(writer, " ");
        err = put_member_key(writer, name, VKEY_COSIGNATURE, members[i].cosign_key);
    }
    bytes_put_text(writer, policy);
    if (err == TALLY_OK && !writer->bad && policy_valid(policy)) return TALLY_OK;
    return fail(
        diag, TALLY_E_MALFORMED,
        "the publication policy is too long, or has lines other than `group` and `quorum`");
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

/* Is witness `i` of the old file a member that is not a current voter? */
static bool has_left(const struct updating *updating, uint32_t i)
{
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
    for (uint32_t j = 0; j < old->witnesses_count; j++) {
        if (strcmp(old->witnesses[j].name, voter->name) == 0 && !has_left(updating, j))
            return voter->key.name;
    }
    for (uint32_t j = 0; j < old->groups_count; j++) {
        if (strcmp(old->groups[j].name, voter->name) == 0) return voter->key.name;
    }
    return voter->name;
}

static void put_new_logs(const struct updating *updating)
{
    for (uint32_t i = 0; i < updating->now->logs_count; i++) {
        const struct vkey *key = &updating->now->logs[i].key;

        if (has_log(updating->old, key)) continue;
        bytes_put_text(updating->writer, "log ");
        put_key(updating->writer, key, updating->old->log_url);
    }
}

static void put_new_voters(const struct updating *updating)
{
    for (uint32_t i = 0; i < updating->now->witnesses_count; i++) {
        const struct vkey *key = &updating->now->witnesses[i].key;

        if (find_witness(updating->old, key) < updating->old->witnesses_count) continue;
        bytes_put_text(updating->writer, "witness ");
        bytes_put_text(updating->writer, voter_name(updating, i));
        bytes_put_text(updating->writer, " ");
        put_key(updating->writer, key, "");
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
    size_t at = 0;

    for (uint32_t word = 0; word < count; word++) {
        while (at < line.size && (line.data[at] == ' ' || line.data[at] == '\t')) at++;
        while (at < line.size && line.data[at] != ' ' && line.data[at] != '\t') at++;
    }
    return bytes_of(line.data + at, line.size - at);
}

static void put_group_head(struct bytes_writer *writer, const struct trust_group *group,
                           uint32_t threshold)
{
    bytes_put_text(writer, "group ");
    bytes_put_text(writer, group->name);
    bytes_put_text(writer, " ");
    decimal_put(writer, threshold);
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
    put_group_head(updating->writer, group, (uint32_t)threshold);
    for (uint32_t i = 0; i < count; i++) {
        bytes_put_text(updating->writer, " ");
        bytes_put_text(updating->writer, voter_name(updating, i));
    }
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
    put_group_head(updating->writer, group, group->threshold);
    for (uint32_t i = 0; i < group->members_count; i++) {
        if (group->members[i] < TRUST_GROUP && has_left(updating, group->members[i])) continue;
        bytes_put_text(updating->writer, " ");
        bytes_put_text(updating->writer, trust_member_name(updating->old, group->members[i]));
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
        left +=
            group->members[i] < TRUST_GROUP && has_left(updating, group->members[i]) ? 1 : 0;
    const bool same =
        left == 0 && (!of_voters || (!updating->update->stolen_keys_asked &&
                                     group->members_count == updating->now->witnesses_count));
    if (same) {
        bytes_put(updating->writer, line.data, line.size);
        return TALLY_OK;
    }
    err = of_voters ? put_voters_group(updating, group) : put_own_group(updating, group, left);
    const struct bytes comment = behind_words(line, 3u + group->members_count);
    bytes_put(updating->writer, comment.data, comment.size);
    return err;
}

bool trust_generated_line(struct bytes line)
{
    static const char *const words[] = {" ledger ",     " config ",  " root ",
                                        " checkpoint ", " expires ", "-tls "};
    static const char ours[] = "# tally";

    while (line.size > 0 && (line.data[0] == ' ' || line.data[0] == '\t'))
        line = bytes_of(line.data + 1, line.size - 1);
    for (size_t i = 0; i < COUNT(words); i++) {
        const size_t size = sizeof ours - 1 + strlen(words[i]);

        if (line.size > size && memcmp(line.data, ours, sizeof ours - 1) == 0 &&
            memcmp(line.data + sizeof ours - 1, words[i], strlen(words[i])) == 0)
            return true;
    }
    return false;
}

/* The lines after which new ones are inserted. */
struct last_lines {
    uint32_t log, voter;
};

static struct last_lines find_last(const struct trust *old)
{
    struct last_lines last = {.log = old->logs[old->logs_count - 1].line};

    for (uint32_t i = 0; i < old->witnesses_count; i++) {
        if (trust_is_member(old, &old->witnesses[i].key)) last.voter = old->witnesses[i].line;
    }
    return last;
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
    const struct bytes rest = behind_words(line, 2);
    size_t at = 0;

    while (at < rest.size && (rest.data[at] == ' ' || rest.data[at] == '\t')) at++;
    return at == rest.size || rest.data[at] == '#';
}

static enum tally_err put_line(const struct updating *updating, uint32_t number,
                               struct bytes line)
{
    const struct trust *old = updating->old;
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < old->groups_count; i++) {
        if (old->groups[i].line != number) continue;
        err = put_group(updating, &old->groups[i], line);
        bytes_put_text(updating->writer, "\n");
        return err;
    }
    if (inherits_url(updating, number, line)) {
        const struct bytes comment = behind_words(line, 2);

        bytes_put(updating->writer, line.data, line.size - comment.size);
        bytes_put_text(updating->writer, " ");
        bytes_put_text(updating->writer, old->log_url);
        line = comment;
    }
    bytes_put(updating->writer, line.data, line.size);
    bytes_put_text(updating->writer, "\n");
    return TALLY_OK;
}

enum tally_err trust_update(const struct trust_update *update, struct bytes_writer *writer,
                            struct tally_diag *diag)
{
    const struct updating updating = {update, update->old, update->now, writer, diag};
    const struct last_lines last = find_last(update->old);
    const uint8_t quorum = update->old->quorum;
    struct bytes rest = update->text, line;
    enum tally_err err = TALLY_OK;
    bool comments_written = false;

    if (quorum < TRUST_GROUP && has_left(&updating, quorum))
        return fail(diag, TALLY_E_INVALID,
                    "the quorum is the member %s, which has left the ledger; edit the file "
                    "to name another quorum",
                    update->old->witnesses[quorum].name);
    for (uint32_t number = 1; err == TALLY_OK && rest.size > 0; number++) {
        if (!lines_take(&rest, &line)) { /* the last line lacks its newline */
            line = rest;
            rest.size = 0;
        }
        if (trust_generated_line(line)) {
            if (comments_written) continue;
            put_comments(writer, update->now);
            bytes_put(writer, update->history.data, update->history.size);
            comments_written = true;
        } else if (!trust_history_line(line) && !names_former_member(&updating, number)) {
            err = put_line(&updating, number, line);
        }
        if (number == last.log) put_new_logs(&updating);
        if (number == last.voter) put_new_voters(&updating);
    }
    if (err == TALLY_OK && writer->bad)
        return fail(diag, TALLY_E_TOO_LARGE, "the updated trust file would be too large");
    return err;
}

/* ---- the fingerprint ------------------------------------------------------------------- */

const char *trust_fingerprint(struct bytes text, char to[TRUST_FINGERPRINT_SIZE])
{
    struct hash_state state;
    struct tally_hash hash;

    (void)!lines_utf8(&text, NULL);
    hash_begin(&state);
    for (struct bytes line; text.size > 0;) {
        if (!lines_take(&text, &line)) {
            line = text;
            text.size = 0;
        }
        if (line.size > 0 && line.data[line.size - 1] == '\r') line.size--;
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
