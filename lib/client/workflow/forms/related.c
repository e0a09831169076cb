/* Each version belongs to two groups, which are named by their oldest version. Its `family`
 * follows what the ledger shows: conversions and copies. Its `kin` also follows names. Formats
 * are weaker evidence, so they link two groups of kin, and are not followed any further. */
#include "client/workflow/forms/related.h"

#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/workflow/forms/likely.h"
#include "crypto/hash.h"

struct groups {
    struct groups *family, *kin;
    bool is_stopped; /* the stop names it, or one of its direct inputs */
    /* Only for the oldest of a group: a stopped version that the group has, or resembles. */
    const struct form *in_family, *in_kin, *by_format;
};

struct search {
    const struct forms *forms;
    const struct event *stop;
    struct groups *groups;
    struct related *related;
};

static struct groups *groups_of(const struct search *search, const struct form *form)
{
    return &search->groups[form - search->forms->items];
}

static bool is_stopped(const struct form *form, const struct event *stop,
                       const struct tally_hash *input)
{
    if (text_begins(stop->subject, "dataset/"))
        return hash_among(input, form->data.items, form->data.count);
    return text_same(form->subject, stop->subject) || text_same(form->base, stop->subject);
}

/* ---- groups ---- */

static void join_groups(const struct search *search, const struct form *form,
                        const struct form *namesake)
{
    const struct form *source = form_converted_from(form);
    const struct form *parent = source != NULL ? source : form->original;
    struct groups *own = groups_of(search, form);

    own->family = parent != NULL ? groups_of(search, parent)->family : own;
    if (parent == NULL) parent = namesake;
    own->kin = parent != NULL ? groups_of(search, parent)->kin : own;
    if (!own->is_stopped) return;
    if (own->family->in_family == NULL) own->family->in_family = form;
    if (own->kin->in_kin == NULL) own->kin->in_kin = form;
}

static void compare_formats(const struct search *search, uint32_t position)
{
    const struct form *forms = search->forms->items;
    struct groups *own = &search->groups[position];

    if (own->kin != own || !likely_is_untraced(&forms[position])) return;
    for (uint32_t i = 0; i < position; i++) {
        struct groups *earlier = &search->groups[i];

        if (earlier->kin != earlier || (earlier->in_kin == NULL) == (own->in_kin == NULL) ||
            !likely_by_format(&forms[position], &forms[i]))
            continue;
        if (earlier->in_kin != NULL)
            own->by_format = earlier->in_kin;
        else
            earlier->by_format = own->in_kin;
    }
}

static struct related relate(const struct search *search, const struct form *form)
{
    const struct groups *own = groups_of(search, form);
    const struct form *stopped = own->family->in_family;

    if (own->is_stopped) return (struct related){RELATION_NONE, form, true};
    if (stopped != NULL) {
        const enum relation relation =
            form_is_conversion_of(stopped, form)            ? RELATION_SOURCE
            : form_is_conversion_of(form, stopped)          ? RELATION_CONVERSION
            : hash_equal(&form->weights, &stopped->weights) ? RELATION_COPY
                                                            : RELATION_SIBLING;

        return (struct related){relation, .stopped = stopped};
    }
    if (form->is_prompts && form->source != NULL && text_same(form->model, form->source->model))
        stopped = groups_of(search, form->source)->family->in_family;
    if (stopped != NULL) return (struct related){RELATION_PROMPTS, .stopped = stopped};
    if (own->kin->in_kin != NULL)
        return (struct related){RELATION_NAMESAKE, .stopped = own->kin->in_kin};
    if (own->kin->by_format != NULL)
        return (struct related){RELATION_FORMAT, .stopped = own->kin->by_format};
    return (struct related){RELATION_NONE, .stopped = NULL};
}

/* ---- what the rules stop ---- */

/* A finding follows weights, and the sources of a version. */
static bool follow_finding(const struct search *search, struct arena *arena)
{
    const struct forms *forms = search->forms;
    MAP_OF(bool) weights = {0};

    for (uint32_t i = 0; i < forms->count; i++)
        if (search->groups[i].is_stopped &&
            MAP_PUT(arena, &weights, OUT_HEX(forms->items[i].weights.bytes)) == NULL)
            return false;
    for (uint32_t i = 0; i < forms->count; i++) {
        const struct form *form = &forms->items[i];
        bool *reached = &search->related[i].is_reached;

        *reached |= MAP_GET(&weights, OUT_HEX(form->weights.bytes)) != NULL;
        if (form->original != NULL)
            *reached |= search->related[form->original - forms->items].is_reached;
        for (uint32_t k = 0; k < form->sources.count; k++) {
            const struct form *source = forms_registered(forms, &form->sources.items[k]);

            if (source != NULL) *reached |= search->related[source - forms->items].is_reached;
        }
    }
    return true;
}

/* A withdrawal also ends the approvals of the model's copies that behave the same. */
static void follow_withdrawal(const struct search *search)
{
    for (uint32_t i = 0; i < search->forms->count; i++) {
        const struct form *form = &search->forms->items[i],
                          *stopped = search->related[i].stopped;

        if (stopped != NULL && text_same(form->model, stopped->model) &&
            hash_equal(&form->weights, &stopped->weights) &&
            (hash_equal(&form->behaviour, &stopped->behaviour) ||
             hash_is_zero(&form->behaviour) || hash_is_zero(&stopped->behaviour)))
            search->related[i].is_reached = true;
    }
}

struct related *related_find(const struct forms *forms, const struct event *stop,
                             const struct tally_hash *input, struct arena *arena)
{
    const struct form **namesakes = likely_namesakes(forms, arena);
    const struct search search = {forms, stop,
                                  arena_zalloc(arena, forms->count, sizeof(struct groups)),
                                  arena_zalloc(arena, forms->count, sizeof(struct related))};

    if (namesakes == NULL || search.groups == NULL || search.related == NULL) return NULL;
    for (uint32_t i = 0; i < forms->count; i++) {
        search.groups[i].is_stopped = is_stopped(&forms->items[i], stop, input);
        join_groups(&search, &forms->items[i], namesakes[i]);
    }
    for (uint32_t i = 0; i < forms->count; i++) compare_formats(&search, i);
    for (uint32_t i = 0; i < forms->count; i++)
        search.related[i] = relate(&search, &forms->items[i]);
    if (stop->type == EVENT_APPROVAL_WITHDRAWN)
        follow_withdrawal(&search);
    else if (stop->type != EVENT_VERSION_RETIRED && !follow_finding(&search, arena))
        return NULL;
    return search.related;
}
