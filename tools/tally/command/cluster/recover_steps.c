#include "command/cluster/recover_steps.h"

#include <jansson.h>

#include "cluster/publication.h"
#include "output/out.h"

enum { LOSSES_MAX = NEW_TRUST_LOSSES_MAX + 3 };

static uint32_t list_losses(const struct recovery_build *build,
                            const char *ret_losses[LOSSES_MAX])
{
    uint32_t count = 0;

    for (; count < build->trust.losses_count; count++)
        ret_losses[count] = build->trust.losses[count].text;
    if (publication_is_custom(&build->former, build->stolen_keys))
        ret_losses[count++] = "the custom publication policy named former members, so the new "
                              "members have the default one";
    ret_losses[count++] =
        "the nodes' configuration files are not in the snapshot; copy any `readers`, "
        "`rate_limits`, `tls` and `watch` settings into the new files before you start the "
        "nodes";
    if (build->reader_authorities.size > 0) return count;
    ret_losses[count++] =
        build->restricted
            ? "reading stays restricted, but changes of its rules after the snapshot are lost; "
              "only --authority keeps them"
            : "the snapshot records no restriction of reading, so anyone can read from a new "
              "node that has no `readers` setting";
    return count;
}

void recover_steps_warn_of_readers(const struct recovery_build *build, struct output *output)
{
    char time[OUT_TIME_SIZE];

    if (build->reader_authorities.size > 0) return;
    output_note(
        output,
        "warning: the recovered ledger has the snapshot's rules for reading, as of %s: %s, "
        "start no node from this recovery; delete its files, and repeat the command with "
        "--authority=DIR[,DIR], naming only the authorities that are current",
        out_time_ms(build->newest_ms, time),
        build->restricted ? "it is restricted, but admits readers and authorities that were "
                            "revoked or retired later. If there are any"
                          : "it is open to anyone. If reading was restricted later");
}

void recover_steps_print_settings(const struct recovery_build *build, struct output *output)
{
    const struct trust *trust = build->trust.trust;
    const char *losses[LOSSES_MAX];
    const uint32_t count = list_losses(build, losses);

    if (trust_outsiders(trust) != 0)
        out_line(output, "outside", "%u of %d witnesses must also cosign, as before",
                 trust_outsiders_needed(trust), __builtin_popcount(trust_outsiders(trust)));
    for (uint32_t i = 0; i < count; i++) out_line(output, "not kept", "%s", losses[i]);
    (void)fputc('\n', output->out);
}

void recover_steps_print_witnesses(const struct recovery_build *build,
                                   const struct event *event, struct output *output)
{
    const struct trust *trust = build->trust.trust;
    char hex[OUT_HEX_SIZE];

    if (trust_outsiders(trust) == 0) return;
    (void)fputs(
        "\nPoint the tile server at the new nodes. These outside witnesses cosign nothing "
        "new until\ntheir operators act:\n",
        output->out);
    for (uint32_t i = 0; i < trust->witnesses_count; i++)
        if (!trust_is_member(trust, &trust->witnesses[i].key))
            out_line(output, NULL, "    %s%s%s", trust->witnesses[i].name,
                     trust->witnesses[i].url[0] != '\0' ? " at " : "", trust->witnesses[i].url);
    (void)fputs(
        "The operator of a 'tally witness' waits for its alert 'recovery', confirms this "
        "id with the\nholders of the root keys, runs this command, and restarts the "
        "witness:\n",
        output->out);
    out_line(output, NULL, "    tally witness accept --recovery=%s DIR",
             out_hex(event->hash.bytes, hex));
    (void)fprintf(
        output->out,
        "For any other witness, run 'tally trust update' when the new nodes are up. Its "
        "operator\nreplaces the log's key with the one in that file's `log` line. If "
        "the witness has cosigned\nmore than %llu records, they also reset it to that size "
        "and the root above.\n",
        (unsigned long long)build->size);
}

void recover_steps_add_json(const struct recovery_build *build, const struct event *event,
                            json_t *object)
{
    const struct trust *trust = build->trust.trust;
    json_t *witnesses = json_array(), *lost = json_array();
    const char *losses[LOSSES_MAX];
    const uint32_t count = list_losses(build, losses);

    for (uint32_t i = 0; i < trust->witnesses_count; i++) {
        const struct trust_witness *witness = &trust->witnesses[i];

        if (trust_is_member(trust, &witness->key)) continue;
        (void)json_array_append_new(witnesses,
                                    json_pack("{s:s, s:s?}", "name", witness->name, "url",
                                              witness->url[0] != '\0' ? witness->url : NULL));
    }
    for (uint32_t i = 0; i < count; i++)
        (void)json_array_append_new(lost, json_string(losses[i]));
    (void)json_object_update_new(
        object,
        json_pack("{s:o, s:o, s:i, s:o}", "recovery_id",
                  out_json_hex(event->hash.bytes, TALLY_HASH_BYTES), "witnesses", witnesses,
                  "witnesses_needed", (int)trust_outsiders_needed(trust), "not_kept", lost));
}
