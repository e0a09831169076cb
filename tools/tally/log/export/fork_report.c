#include "log/export/fork_report.h"

#include <jansson.h>

#include "output/out.h"

static const char *const side_names[] = {"first", "second"};

/* Returns the size of the history from which the recovery dropped records. */
static uint64_t dropped_end(const struct fork_verdict *verdict)
{
    const int side = verdict->recovered_side == FORK_FIRST ? FORK_SECOND : FORK_FIRST;

    return verdict->sides[side].checkpoint.size;
}

static const char *key_kind(const struct fork_verdict *verdict, const struct vkey *key)
{
    if (key->type == VKEY_ED25519) return "log";
    return trust_is_member(&verdict->sides[FORK_FIRST].trust, key) ? "member" : "witness";
}

static json_t *json_side(const struct fork_signed *side)
{
    json_t *cosigners = json_array();

    for (uint32_t i = 0; i < side->trust.witnesses_count; i++)
        if ((side->witnesses >> i & 1) != 0)
            (void)json_array_append_new(cosigners, json_string(side->trust.witnesses[i].name));
    return json_pack("{s:o, s:o, s:o}", "size", out_json_number(side->checkpoint.size), "root",
                     out_json_hex(side->checkpoint.root.bytes, TALLY_HASH_BYTES), "cosigners",
                     cosigners);
}

static json_t *json_recovery(const struct fork_verdict *verdict)
{
    return json_pack("{s:o, s:o, s:s, s:{s:o, s:o}}", "id",
                     out_json_hex(verdict->recovery_hash.bytes, TALLY_HASH_BYTES), "time",
                     out_json_time(verdict->recovery_ms), "recovered",
                     side_names[verdict->recovered_side], "dropped", "first",
                     out_json_number(verdict->divergence), "count",
                     out_json_number(dropped_end(verdict) - verdict->divergence));
}

json_t *fork_report_json(const struct fork_verdict *verdict)
{
    json_t *keys = json_array();
    char text[VKEY_TEXT_MAX];

    for (uint32_t i = 0; i < verdict->keys_count; i++) {
        const struct vkey *key = verdict->keys[i];

        vkey_format(key, text);
        (void)json_array_append_new(keys,
                                    json_pack("{s:s, s:s, s:s}", "name", key->name, "kind",
                                              key_kind(verdict, key), "key", text));
    }
    return json_pack("{s:s, s:s, s:o, s:o, s:o, s:o*, s:o*}", "verdict",
                     verdict->authorised ? "recovery" : "fork", "origin",
                     trust_origin(&verdict->sides[FORK_FIRST].trust), "first",
                     json_side(&verdict->sides[FORK_FIRST]), "second",
                     json_side(&verdict->sides[FORK_SECOND]), "signed_both", keys, "divergence",
                     verdict->has_divergence ? out_json_number(verdict->divergence) : NULL,
                     "recovery", verdict->authorised ? json_recovery(verdict) : NULL);
}

static void print_side(struct output *output, const char *label, const struct fork_signed *side)
{
    char hex[OUT_HEX_SIZE], names[TRUST_WITNESSES_MAX * (LIMIT_KEY_NAME_SIZE + 2) + 1] = "";
    struct bytes_writer writer = bytes_writer((uint8_t *)names, sizeof names - 1);

    for (uint32_t i = 0; i < side->trust.witnesses_count; i++) {
        if ((side->witnesses >> i & 1) == 0) continue;
        if (writer.at > 0) bytes_put_text(&writer, ", ");
        bytes_put_text(&writer, side->trust.witnesses[i].name);
    }
    out_line(output, label, "%llu records, root %s", (unsigned long long)side->checkpoint.size,
             out_hex(side->checkpoint.root.bytes, hex));
    if (writer.at > 0) out_line(output, "", "cosigned by %s", names);
}

void fork_report_print(struct output *output, const struct fork_verdict *verdict)
{
    char text[VKEY_TEXT_MAX], time[OUT_TIME_SIZE], hex[OUT_HEX_SIZE];

    out_line(output, "ledger", "%s", trust_origin(&verdict->sides[FORK_FIRST].trust));
    for (int i = 0; i < FORK_SIDES; i++) print_side(output, side_names[i], &verdict->sides[i]);
    if (verdict->authorised) {
        out_line(output, "recovery", "%s", out_hex(verdict->recovery_hash.bytes, hex));
        out_line(output, "", "at %s; the %s history continues from it",
                 out_time_ms(verdict->recovery_ms, time), side_names[verdict->recovered_side]);
        out_line(output, "dropped", "records %llu to %llu, and any later ones",
                 (unsigned long long)verdict->divergence,
                 (unsigned long long)dropped_end(verdict) - 1);
        return;
    }
    if (verdict->has_divergence)
        out_line(output, "recovery",
                 "none explains why the histories differ from record %llu on",
                 (unsigned long long)verdict->divergence);
    for (uint32_t i = 0; i < verdict->keys_count; i++) {
        vkey_format(verdict->keys[i], text);
        out_line(output, key_kind(verdict, verdict->keys[i]), "%s signed both", text);
    }
    if (verdict->keys_count == 0)
        out_line(output, "keys",
                 "none signed both; each note has the quorum of its own members");
}

enum tally_err fork_report_conclusion(const struct fork_verdict *verdict,
                                      struct tally_diag *ret_sentence)
{
    if (verdict->authorised) {
        tally_diag_set(ret_sentence,
                       "this is no fork: the root keys authorised a recovery that dropped "
                       "records %llu to %llu",
                       (unsigned long long)verdict->divergence,
                       (unsigned long long)dropped_end(verdict) - 1);
        return TALLY_E_LOST;
    }
    tally_diag_set(ret_sentence,
                   "a fork is proven: the members signed two histories that differ within "
                   "their first %llu records",
                   (unsigned long long)verdict->sides[FORK_FIRST].checkpoint.size);
    return TALLY_E_SPLIT_VIEW;
}
