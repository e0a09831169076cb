#include "command/events/sign_choice.h"

#include <jansson.h>
#include <string.h>

#include "base/count.h"
#include "base/text/text.h"
#include "command/everyday/pending_signatures.h"
#include "output/out.h"
#include "submit/confirm.h"

enum { PREFIX_DIGITS_MIN = 4, HASH_DIGITS = 2 * TALLY_HASH_BYTES };

/* ---- a prefix ---- */

bool sign_choice_is_hash(const char *word)
{
    const size_t size = strspn(word, "0123456789abcdef");

    return size > 0 && size <= HASH_DIGITS && word[size] == '\0';
}

/* Returns the items and notices whose hash has the prefix, each hash once. */
static json_t *find_matches(struct cli *cli, const json_t *list, const char *prefix)
{
    static const char *const members[] = {"items", "out_of_scope", "dropped"};
    json_t *matches = cli_keep(cli, allocated(json_array()));
    struct tally_hash hash;

    for (size_t i = 0; i < COUNT(members); i++)
        JSON_EACH (json_object_get(list, members[i]), item) {
            const char *hex = out_text_in(item, "event_hash");

            if (out_hash_in(item, "event_hash", &hash) && text_begins(hex, prefix) &&
                out_find(matches, "event_hash", hex) == NULL)
                out_push(matches, json_incref(item));
        }
    return matches;
}

enum tally_err sign_choice_complete(struct cli *cli, const struct waiting_source *source,
                                    const char *prefix, struct tally_hash *ret_hash)
{
    struct tally_diag diag = {""};
    json_t *list = NULL;

    if (bytes_unhex(prefix, strlen(prefix), ret_hash->bytes, TALLY_HASH_BYTES)) return TALLY_OK;
    if (strlen(prefix) < PREFIX_DIGITS_MIN)
        return cli_invalid(cli,
                           "'%s' is no file, and too short for a hash; give at least %d digits",
                           prefix, PREFIX_DIGITS_MIN);
    const enum tally_err err = waiting_list(source, &list, &diag);

    if (err != TALLY_OK)
        return cli_failf(cli, err, "'%s' is no file, and the hash cannot be completed: %s",
                         prefix, diag.text);
    const json_t *matches = find_matches(cli, cli_keep(cli, list), prefix);

    if (json_array_size(matches) > 1) {
        JSON_EACH (matches, match)
            cli_note(cli, "candidate: %s", out_text_in(match, "event_hash"));
        return cli_invalid(cli, "the hashes of %zu events begin with %s; give more digits",
                           json_array_size(matches), prefix);
    }
    if (out_hash_in(json_array_get(matches, 0), "event_hash", ret_hash)) return TALLY_OK;
    return cli_failf(
        cli, TALLY_E_NOT_FOUND,
        "no event that waits for you has a hash that begins with %s, and no file has "
        "that name; the event may be recorded already, and 'tally pending' lists "
        "what waits",
        prefix);
}

/* ---- a list ---- */

static enum tally_err only_list(struct cli *cli, json_t *result)
{
    if (cli->output->json && out_json(cli->output, json_incref(result)) != TALLY_OK)
        return TALLY_E_IO;
    if (!cli->output->json) (void)pending_signatures_print(cli->output, result);
    if (cli_flag(cli, "dry-run")) return (enum tally_err)OUTPUT_DONE;
    (void)fflush(cli->output->out);
    return cli_failf(cli, TALLY_E_SIGNERS,
                     "nothing was signed; run the command of an event above");
}

/* Returns NULL if the person chooses none. */
static const json_t *choose(struct cli *cli, const json_t *items)
{
    if (json_array_size(items) == 1) return json_array_get(items, 0);
    JSON_EACH (items, item)
        cli_line(cli, NULL, "%2zu  %.8s  %s", item_at + 1, out_text_in(item, "event_hash"),
                 json_string_value(json_array_get(json_object_get(item, "summary"), 0)));
    const size_t number =
        confirm_number(cli->output, "Which event do you want to read?", json_array_size(items));

    return number == 0 ? NULL : json_array_get(items, number - 1);
}

enum tally_err sign_choice_offer(struct cli *cli, struct tally_hash *ret_hash)
{
    const struct review_query query = {
        .person = cli_flag(cli, "key")
                      ? region_printf(cli->region, "principal/%s", cli->key.name)
                      : "",
        .with_documents = true,
        .documents = cli_text(cli, "documents")};
    const char *note = NULL;
    bool is_partial = false;
    json_t *result = pending_signatures_read(cli, &query, &note, &is_partial);
    const json_t *items = json_object_get(result, "items");

    if (json_array_size(items) == 0 && note != NULL)
        return cli_failf(cli, is_partial ? TALLY_E_IO : TALLY_E_NOT_FOUND, "%s", note);
    if (json_array_size(items) + json_array_size(json_object_get(result, "out_of_scope")) == 0)
        return cli_failf(cli, TALLY_E_NOT_FOUND, "no event waits for your signature");
    if (note != NULL) cli_note(cli, "%s", note);
    if (json_array_size(items) == 0 || !confirm_can_ask(cli->output))
        return only_list(cli, result);
    if (out_hash_in(choose(cli, items), "event_hash", ret_hash)) return TALLY_OK;
    return cli_failf(cli, TALLY_E_SIGNERS, "nothing was signed, because no event was chosen");
}
