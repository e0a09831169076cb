#include "command/everyday/receipt_output.h"

#include <jansson.h>
#include <string.h>

#include "crypto/webauthn.h"
#include "output/out.h"

enum { TEXT_SIZE = 2048 };

static const char *verdict_name(enum tally_verdict verdict)
{
    switch (verdict) {
    case TALLY_VERDICT_NONE:
        return "none";
    case TALLY_VERDICT_ALLOWED:
        return "allow";
    case TALLY_VERDICT_DENIED:
        return "deny";
    case TALLY_VERDICT_VOID:
        return "void";
    }
    return "?";
}

/* Returns NULL for a key that is not a passkey. */
static json_t *json_passkey(const struct tally_receipt_key *key)
{
    if (key->origin == NULL) return NULL;
    return json_pack("{s:s, s:b, s:b}", "origin", key->origin, "user_verified",
                     key->user_verified, "backup_eligible", key->backup_eligible);
}

static json_t *json_people(const struct tally_receipt *receipt, json_t *cosigners)
{
    json_t *signers = json_array();

    for (size_t i = 0; i < receipt->signers_count; i++)
        (void)json_array_append_new(
            signers,
            json_pack("{s:o, s:o, s:s, s:s, s:o*}", "key_id",
                      out_json_hex(receipt->signers[i].key_id, 32), "public_key",
                      out_json_hex(receipt->signer_keys[i].data, receipt->signer_keys[i].size),
                      "key_type", receipt->signer_keys[i].type, "meaning",
                      receipt->signers[i].meaning, "passkey",
                      json_passkey(&receipt->signer_keys[i])));
    for (size_t i = 0; i < receipt->cosigners_count; i++)
        (void)json_array_append_new(
            cosigners, json_pack("{s:s, s:o, s:o}", "name", receipt->cosigners[i].name,
                                 "time_s", out_json_number(receipt->cosigners[i].time_s),
                                 "time", out_json_time(receipt->cosigners[i].time_s * 1000)));
    return signers;
}

enum tally_err receipt_output_json(struct cli *cli, const struct tally_receipt *receipt)
{
    json_t *cosigners = json_array();
    json_t *signers = json_people(receipt, cosigners);
    json_t *object = json_pack(
        "{s:s, s:s, s:o, s:o, s:o, s:s, s:s, s:s, s:s}", "verdict",
        verdict_name(receipt->verdict), "kind", receipt->kind, "index",
        out_json_number(receipt->index), "time_ms", out_json_number(receipt->time_ms), "time",
        out_json_time(receipt->time_ms), "type", receipt->type, "subject", receipt->subject,
        "actor", receipt->actor, "on_behalf_of", receipt->on_behalf_of);

    if (object == NULL) return out_json(cli->output, NULL);
    (void)json_object_set_new(
        object, "failed_rules",
        out_json_rules(receipt->failed_rules, receipt->failed_rules_count));
    (void)json_object_set_new(object, "event_hash", out_json_hex(receipt->event_hash, 32));
    (void)json_object_set_new(object, "claimed_time_ms",
                              out_json_number(receipt->claimed_time_ms));
    (void)json_object_set_new(object, "signers", signers);
    if (receipt->has_manifest_root)
        (void)json_object_set_new(object, "manifest_root",
                                  out_json_hex(receipt->manifest_root, 32));
    (void)json_object_set_new(object, "ledger_id", out_json_hex(receipt->ledger_id, 32));
    (void)json_object_set_new(object, "origin", json_string(receipt->origin));
    (void)json_object_set_new(object, "size", out_json_number(receipt->size));
    (void)json_object_set_new(object, "root", out_json_hex(receipt->root, 32));
    (void)json_object_set_new(object, "cosigners", cosigners);
    (void)json_object_set_new(object, "tolerates", out_json_number(receipt->tolerated));
    if (receipt->outsiders_count > 0)
        (void)json_object_set_new(object, "outside_witnesses",
                                  out_json_number(receipt->outsiders_count));
    return out_json(cli->output, object);
}

static void print_signers(struct cli *cli, const struct tally_receipt *receipt)
{
    char hex[OUT_HEX_SIZE];

    for (size_t i = 0; i < receipt->signers_count; i++) {
        const struct tally_receipt_key *key = &receipt->signer_keys[i];

        out_line(cli->output, i == 0 ? "signed" : "", "%s by the key %s",
                 receipt->signers[i].meaning, out_hex(receipt->signers[i].key_id, hex));
        if (key->origin != NULL)
            out_line(cli->output, "", "a passkey for %s (%s)", key->origin,
                     webauthn_flags_text(key->user_verified, key->backup_eligible));
    }
}

static void print_cosigners(struct cli *cli, const struct tally_receipt *receipt)
{
    const uint32_t keys = receipt->tolerated;
    char time[OUT_TIME_SIZE];
    for (size_t i = 0; i < receipt->cosigners_count; i++)
        out_line(cli->output, i == 0 ? "cosigned" : "", "%s at %s", receipt->cosigners[i].name,
                 out_time_s(receipt->cosigners[i].time_s, time));
    out_line(cli->output, "tolerates", "%u compromised node key%s", keys, keys == 1 ? "" : "s");
    if (receipt->outsiders_count > 0)
        out_line(cli->output, "witnessed", "by %u outside witness%s", receipt->outsiders_count,
                 receipt->outsiders_count == 1 ? "" : "es");
}

/* Is the receipt for an allowed event that registers or approves a version? */
static bool is_of_version(const struct tally_receipt *receipt)
{
    return receipt->verdict == TALLY_VERDICT_ALLOWED &&
           (strcmp(receipt->type, "version.registered") == 0 ||
            strcmp(receipt->type, "approval.granted") == 0 ||
            strcmp(receipt->type, "stage.transitioned") == 0);
}

void receipt_output_text(struct cli *cli, const struct tally_receipt *receipt)
{
    char time[OUT_TIME_SIZE], hex[OUT_HEX_SIZE], text[TEXT_SIZE];
    const bool event = strcmp(receipt->kind, "event") == 0;

    out_line(cli->output, "record", "%llu of the %llu in %s",
             (unsigned long long)receipt->index, (unsigned long long)receipt->size,
             receipt->origin);
    if (!event)
        out_line(cli->output, "what", "%s (an internal record of the ledger, not an event)",
                 receipt->kind);
    if (event) {
        out_line(cli->output, "what", "%s", receipt->type[0] == '\0' ? "(cut)" : receipt->type);
        out_line(cli->output, "subject", "%s", receipt->subject);
        out_line(cli->output, "by", "%s%s%s", out_actor(receipt->actor),
                 receipt->on_behalf_of[0] == '\0' ? "" : " on behalf of ",
                 receipt->on_behalf_of);
        print_signers(cli, receipt);
    }
    out_line(cli->output, "when", "%s", out_time_ms(receipt->time_ms, time));
    if (event)
        out_line(cli->output, "decision", "%s",
                 out_decision(receipt->verdict == TALLY_VERDICT_ALLOWED, receipt->failed_rules,
                              receipt->failed_rules_count, text, sizeof text));
    if (is_of_version(receipt))
        out_line(cli->output, "today",
                 "not shown by a receipt; run 'tally check' to find out whether the version "
                 "may run");
    if (receipt->has_manifest_root)
        out_line(cli->output, "adapter", "%s", out_hex(receipt->manifest_root, hex));
    print_cosigners(cli, receipt);
}
