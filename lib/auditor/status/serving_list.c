#include "auditor/status/serving_list.h"

#include <jansson.h>
#include <string.h>

#include "auditor/log/cluster.h"
#include "auditor/status/answer.h"
#include "auditor/status/nearness.h"
#include "output/out.h"

enum tally_err serving_each(struct output *output, struct tally_client *client,
                            struct tally_serving_query query, serving_visit *visit,
                            void *context)
{
    struct tally_diag diag = {""};
    struct pages pages = {cluster_of(client), .diag = &diag};

    while (pages_serving(&pages, query))
        for (size_t i = 0; i < pages.serving->items_count && pages.err == TALLY_OK; i++)
            if (!visit(context, &pages.serving->items[i])) pages.err = TALLY_E_NO_MEMORY;
    return pages.err == TALLY_OK ? TALLY_OK : cluster_fail(output, pages.err, &diag);
}

const char *serving_version(const struct tally_serving *item)
{
    const struct tally_answer *answer = item->answer != NULL ? item->answer : item->next_answer;

    return item->version[0] != '\0' ? item->version : answer->check.version;
}

bool serving_has_grace_period(const struct tally_answer *answer)
{
    for (size_t i = 0; i < answer->warnings_count; i++)
        if (strcmp(answer->warnings[i].type, "data_withdrawal") == 0) return true;
    return false;
}

/* A grace period needs a replacement from its start, whereas an approval is renewed late. */
uint64_t serving_end_nears_ms(const struct tally_answer *answer)
{
    const uint64_t start_ms = serving_has_grace_period(answer) ? 0 : answer->check.time_ms;

    return nearness_begins_ms(start_ms, answer->valid_until_ms, NEARNESS_MS_MAX);
}

/* Where and how an item serves, in words. Those that do not apply are "". */
struct place_words {
    const char *how, *endpoint, *deployment, *replica, *alias, *environment, *version;
};

static struct place_words words_of(const struct tally_serving *item)
{
    const bool alias = item->how == TALLY_SERVING_ALIAS;
    const bool observed = item->how == TALLY_SERVING_OBSERVED;

    return (struct place_words){
        .how = tally_serving_how_name(item->how),
        .endpoint = alias ? "" : item->subject,
        .deployment = alias || observed ? "" : item->name,
        .replica = observed ? item->name : "",
        .alias = alias ? item->name : "",
        .environment = item->environment,
        .version = serving_version(item),
    };
}

/* ---- JSON ---- */

json_t *serving_answer_json(const struct tally_answer *answer)
{
    return answer_add_json(json_pack("{s:b}", "may_run", answer->check.answer == TALLY_OK),
                           answer);
}

json_t *serving_place_json(const struct tally_serving *item)
{
    const struct place_words words = words_of(item);

    return json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:s, s:o}", "how", words.how, "endpoint",
                     words.endpoint, "deployment", words.deployment, "replica", words.replica,
                     "alias", words.alias, "environment", words.environment, "version",
                     words.version, "manifest_root",
                     out_json_hex(item->manifest_root, sizeof item->manifest_root));
}

json_t *serving_json(const struct tally_serving *item)
{
    return out_extended(serving_place_json(item), serving_answer_json(item->answer));
}

/* ---- text ---- */

static void print_place(struct output *output, const char *label,
                        const struct place_words *words, const char *root)
{
    const char *what = words->version[0] != '\0' ? words->version : root;
    const char *environment = words->environment;

    if (words->alias[0] != '\0')
        out_line(output, label, "alias %s  %s  environment/%s", words->alias, words->version,
                 environment);
    else if (strcmp(words->how, "approved") == 0)
        out_line(output, label, "%s  environment/%s  approved", words->version, environment);
    else if (strcmp(words->how, "live") == 0)
        out_line(output, label, "%s  %s  environment/%s", words->endpoint, what, environment);
    else
        out_line(output, label, "%s  %s  environment/%s  %s%s%s", words->endpoint, what,
                 environment, words->how, words->replica[0] == '\0' ? "" : " at replica ",
                 words->replica);
}

void serving_print(struct output *output, const char *label, const struct tally_serving *item)
{
    const struct place_words words = words_of(item);

    print_place(output, label, &words, OUT_HEX(item->manifest_root));
}

void serving_print_json(struct output *output, const char *label, const json_t *place)
{
    const struct place_words words = {
        .how = out_text_in(place, "how"),
        .endpoint = out_text_in(place, "endpoint"),
        .deployment = out_text_in(place, "deployment"),
        .replica = out_text_in(place, "replica"),
        .alias = out_text_in(place, "alias"),
        .environment = out_text_in(place, "environment"),
        .version = out_text_in(place, "version"),
    };

    print_place(output, label, &words, out_text_in(place, "manifest_root"));
}
