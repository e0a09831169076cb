#include "auditor/status/effects.h"

#include <jansson.h>

#include "auditor/status/answer.h"
#include "auditor/status/serving_list.h"
#include "base/text/text.h"
#include "output/out.h"

static json_t *answer_or_null(const struct tally_answer *answer)
{
    return answer == NULL ? json_null() : serving_answer_json(answer);
}

static json_t *effect_json(const struct tally_effect *effect)
{
    const uint64_t from_ms = effect->from_ms;
    json_t *object = json_pack("{s:s}", "effect", tally_effect_kind_name(effect->kind));

    object = out_extended(object, serving_place_json(&effect->item));
    if (effect->item.how == TALLY_SERVING_OBSERVED && effect->kind != TALLY_EFFECT_STARTS)
        object = out_extended(object, json_pack("{s:o}", "last_confirmed",
                                                out_json_time_or_null(effect->item.time_ms)));
    return out_extended(object, json_pack("{s:o, s:o, s:o, s:o}", "from",
                                          out_json_time_or_null(from_ms), "from_ms",
                                          from_ms == 0 ? json_null() : out_json_number(from_ms),
                                          "before", answer_or_null(effect->item.answer),
                                          "after", answer_or_null(effect->item.next_answer)));
}

static json_t *unseen_json(const struct tally_unseen_stop *stop)
{
    return json_pack("{s:s, s:s?, s:s?, s:o, s:s}", "subject", stop->subject, "environment",
                     text_or_null(stop->environment), "endpoint", text_or_null(stop->endpoint),
                     "from", out_json_time_or_null(stop->from_ms), "text", stop->text);
}

json_t *effects_json(const struct tally_effects *effects)
{
    if (effects == NULL)
        return json_pack("{s:b, s:b, s:n, s:n, s:n}", "known", 0, "complete", 0, "total",
                         "refused", "items");
    json_t *items = json_array();

    for (size_t i = 0; i < effects->items_count; i++)
        items = out_extended(items, effect_json(&effects->items[i]));
    json_t *object = json_pack("{s:b, s:b, s:o, s:o, s:o}", "known", 1, "complete",
                               effects->complete, "total", out_json_number(effects->total),
                               "refused", out_json_number(effects->refused), "items", items);

    if (!effects->searches_unseen)
        object = out_extended(object, json_pack("{s:b}", "unseen_unknown", 1));
    if (effects->unseen_total == 0) return object;
    json_t *unseen = json_array();

    for (size_t i = 0; i < effects->unseen_count; i++)
        unseen = out_extended(unseen, unseen_json(&effects->unseen[i]));
    return out_extended(object, json_pack("{s:o, s:o}", "unseen", unseen, "unseen_total",
                                          out_json_number(effects->unseen_total)));
}

/* ---- text ---- */

bool effects_none(const json_t *effects)
{
    return out_true_in(effects, "complete") && out_number_in(effects, "total") == 0;
}

void effects_print_answer(struct output *output, const char *when, const json_t *answer)
{
    const char *until = out_text_or_null(answer, "valid_until");

    if (!json_is_object(answer)) return;
    out_line(output, "", "%s %s%s%s: %s", when, out_true_in(answer, "may_run") ? "yes" : "no",
             until == NULL ? "" : " until ", until == NULL ? "" : until,
             out_text_in(answer, "why"));
    JSON_EACH (json_object_get(answer, "warnings"), warning)
        answer_print_warning(output, "", "        but ", out_text_in(warning, "type"),
                             out_text_in(warning, "text"));
}

/* The remarks of the dry run give the reason for each. */
static void print_unseen(struct output *output, const json_t *effects)
{
    enum { LINES_MAX = 20 };
    const long long total = out_number_in(effects, "unseen_total");
    long long shown = 0;

    JSON_EACH (json_object_get(effects, "unseen"), stop) {
        if (shown == LINES_MAX) break;
        out_line(output, shown++ == 0 ? "effects" : "", "%s", out_text_in(stop, "text"));
    }
    if (total > shown)
        out_line(output, "", "Stops %lld more that may be running unseen.", total - shown);
}

/* The new no then says all that has changed. */
static bool ends_plain_yes(const json_t *before, const json_t *after)
{
    return out_true_in(before, "may_run") && !out_true_in(after, "may_run") &&
           json_array_size(json_object_get(before, "warnings")) == 0;
}

void effects_print(struct output *output, const json_t *effects)
{
    const json_t *items = json_object_get(effects, "items");
    const unsigned long long total =
        (unsigned long long)(out_number_in(effects, "total") -
                             out_number_in(effects, "unseen_total"));
    const bool is_unseen_unknown = out_true_in(effects, "unseen_unknown");

    if (!out_true_in(effects, "known")) {
        out_line(output, "effects",
                 "unknown, because the node did not report them; compare 'tally status' "
                 "before and after the event");
        return;
    }
    if (effects_none(effects))
        out_detail(output, "effects", "none on what is %s",
                   is_unseen_unknown ? "recorded as serving" : "serving");
    JSON_EACH (items, effect) {
        const char *from = out_text_or_null(effect, "from");
        const char *confirmed = out_text_or_null(effect, "last_confirmed");
        const json_t *before = json_object_get(effect, "before");
        const json_t *after = json_object_get(effect, "after");

        serving_print_json(output, out_text_in(effect, "effect"), effect);
        if (confirmed != NULL) out_line(output, "", "last confirmed %s", confirmed);
        if (!json_is_object(after)) continue;
        if (from != NULL) out_line(output, "", "when the policy takes effect, at %s", from);
        if (output->verbose || !ends_plain_yes(before, after))
            effects_print_answer(output, "before:", before);
        effects_print_answer(output, "after: ", after);
    }
    if (total > json_array_size(items))
        out_line(output, "effects", "%llu more are not listed; %lld of all %llu are a new no",
                 total - json_array_size(items), out_number_in(effects, "refused"), total);
    print_unseen(output, effects);
    if (is_unseen_unknown)
        out_line(output, "effects",
                 "this older node does not search for what may be running unseen, so the event "
                 "may also stop an approved version or a gate");
    if (!out_true_in(effects, "complete"))
        out_line(output, "effects",
                 "not all are known, because the node had no time to examine everything that "
                 "may be running; compare 'tally status' before and after the event");
}
