#include "client/workflow/forms/likely.h"

#include <ctype.h>
#include <stdio.h>
#include <string.h>

#include "base/text/text.h"
#include "client/read/mistakes.h"
#include "client/read/search.h"
#include "crypto/hash.h"
#include "formats/event/canon.h"
#include "formats/event/outcome.h"

/* ---- names ---- */

static bool is_format(const char *word, size_t size)
{
    static const char formats[] =
        "gguf ggml awq gptq exl2 mlx onnx openvino ollama bnb hf safetensors merged converted "
        "quant quantised quantized f16 f32 fp8 fp16 fp32 bf16 int4 int8 nf4 w4a16 w8a8 "
        "2bit 3bit 4bit 6bit 8bit q2 q3 q4 q5 q6 q8 iq1 iq2 iq3 iq4 q4km q5km";

    return text_word_in(formats, word, size);
}

bool likely_stem(const char *name, char to[LIKELY_STEM_SIZE])
{
    static const char separators[] = "-_.:";
    struct text stem = text_begin(to, LIKELY_STEM_SIZE);
    char lower[LIKELY_STEM_SIZE];
    bool has_format = false, in_quantisation = false;

    (void)snprintf(lower, sizeof lower, "%s", name);
    for (char *c = lower; *c != '\0'; c++) *c = (char)tolower((unsigned char)*c);
    for (const char *word = lower; *word != '\0'; word += strspn(word, separators)) {
        const size_t size = strcspn(word, separators);

        if (is_format(word, size)) {
            has_format = true;
            in_quantisation = word[0] == 'q' || text_begins(word, "iq");
        } else if (!in_quantisation || !text_word_in("0 1 k l m s nl xl xs xxs", word, size)) {
            in_quantisation = false;
            text_put(&stem, "%s%.*s", to[0] == '\0' ? "" : "-", (int)size, word);
        }
        word += size;
    }
    return has_format;
}

bool likely_by_name(const char *a, const char *b)
{
    char stem_a[LIKELY_STEM_SIZE], stem_b[LIKELY_STEM_SIZE];
    const bool in_a = likely_stem(text_last_segment(a), stem_a);
    const bool in_b = likely_stem(text_last_segment(b), stem_b);

    return (in_a || in_b) && stem_a[0] != '\0' && strcmp(stem_a, stem_b) == 0;
}

/* ---- versions ---- */

bool likely_is_untraced(const struct form *form)
{
    return form->sources.count == 0 && form->run == NULL && form->original == NULL &&
           !form->is_prompts && !form->is_hosted;
}

static bool formats_differ(const struct form *a, const struct form *b)
{
    return a->kind != b->kind || strcmp(a->schema, b->schema) != 0;
}

bool likely_by_format(const struct form *untraced, const struct form *earlier)
{
    if (earlier->is_prompts || earlier->is_hosted || !formats_differ(untraced, earlier) ||
        strcmp(untraced->model, earlier->model) != 0 || form_adds_data(untraced, earlier))
        return false;
    switch (untraced->kind) {
    case KIND_ADAPTER:
        return earlier->kind == KIND_ADAPTER;
    case KIND_FULL:
        return earlier->kind == KIND_ADAPTER && (text_same(untraced->base, earlier->base) ||
                                                 likely_by_name(untraced->base, earlier->base));
    case KIND_MERGE:
        return earlier->kind != KIND_QUANTISED;
    default:
        return untraced->kind == KIND_QUANTISED;
    }
}

const struct form **likely_namesakes(const struct forms *forms, struct arena *arena)
{
    struct first {
        const struct form *form;
        bool has_format;
    };
    const struct form **namesakes = arena_zalloc(arena, forms->count, sizeof(void *));
    MAP_OF(struct first) firsts = {0};

    for (uint32_t i = 0; namesakes != NULL && i < forms->count; i++) {
        const struct form *form = &forms->items[i];
        char model[LIKELY_STEM_SIZE], version[LIKELY_STEM_SIZE], key[2 * LIKELY_STEM_SIZE];
        const bool in_model = likely_stem(text_last_segment(form->model), model);
        const bool has_format =
            likely_stem(text_last_segment(form->subject), version) || in_model;

        (void)snprintf(key, sizeof key, "%s/%s", model, version);
        struct first *first = MAP_PUT(arena, &firsts, key);

        if (first == NULL) return NULL;
        /* Two adapters called 2026-q3 and 2026-q4 are named after quarters. */
        if (first->form == NULL)
            *first = (struct first){form, has_format};
        else if (likely_is_untraced(form) &&
                 (has_format != first->has_format ||
                  (has_format &&
                   (form->kind == KIND_QUANTISED || formats_differ(form, first->form)))))
            namesakes[i] = first->form;
    }
    return namesakes;
}

/* ---- bases ---- */

struct base_search {
    const struct event *base;
    const struct map *hinted;
    struct arena *arena;
    struct likely_bases *found;
    struct history mistakes;
    MAP_OF(bool) revoked;
    uint32_t left; /* records that the current search still reads */
};

/* The name that its registrant gave, which is often a hub id. Returns `to`. */
static const char *name_of(const struct event *base, char to[LIKELY_STEM_SIZE])
{
    enum { FIELD_OF_NAME = 1 }; /* of BaseModelRegistered in event.proto */
    const struct bytes name = canon_find(canon_find(base->bytes, base->type), FIELD_OF_NAME);

    (void)snprintf(to, LIKELY_STEM_SIZE, "%.*s", (int)name.size,
                   name.size == 0 ? "" : (const char *)name.data);
    return to;
}

static bool shares_weights(const struct event *a, const struct event *b)
{
    const struct event_artifact *x = event_own_artifact(a), *y = event_own_artifact(b);

    if (x == NULL || y == NULL) return false;
    for (uint32_t i = 0; i < x->primary_count; i++)
        if (hash_among(&x->digests[i], y->digests, y->digests_count)) return true;
    return hash_equal(&x->manifest_root, &y->manifest_root);
}

static bool is_likely_base(const struct base_search *search, const struct event *other)
{
    char name[LIKELY_STEM_SIZE], other_name[LIKELY_STEM_SIZE];

    if (shares_weights(search->base, other) ||
        mistakes_have(&search->mistakes, other->subject) ||
        MAP_GET(&search->revoked, other->subject) != NULL)
        return false;
    return map_get(search->hinted, other->subject) != NULL ||
           likely_by_name(search->base->subject, other->subject) ||
           likely_by_name(name_of(search->base, name), name_of(other, other_name));
}

static enum tally_err take_base(void *context, const struct history_event *item, bool *ret_stop)
{
    struct base_search *search = context;
    const struct event *event = &item->event;

    if (search->left-- == 0) {
        search->found->is_cut = *ret_stop = true;
        return TALLY_OK;
    }
    if (event->type == EVENT_BASE_MODEL_STATUS)
        return event->bytes_changed.status != STATUS_REVOKED ||
                       MAP_PUT(search->arena, &search->revoked, event->subject) != NULL
                   ? TALLY_OK
                   : TALLY_E_NO_MEMORY;
    if (!is_likely_base(search, event)) return TALLY_OK;
    const char *subject = arena_strdup(search->arena, event->subject);

    if (subject == NULL) return TALLY_E_NO_MEMORY;
    return ARENA_APPEND(search->arena, search->found->items, search->found->count, subject);
}

static enum tally_err read_bases(struct cluster cluster, struct base_search *search,
                                 enum event_type type, struct tally_diag *diag)
{
    const struct history_search records = {.types = SEARCH_TYPES(type), .context = search};

    search->left = FORMS_RECORDS_MAX;
    return search_each(cluster, &records, take_base, diag);
}

enum tally_err likely_bases_read(struct cluster cluster, const struct event *base,
                                 const struct map *hinted, struct arena *arena,
                                 struct likely_bases *ret_bases, struct tally_diag *diag)
{
    struct base_search search = {base, hinted, arena, .found = ret_bases};

    *ret_bases = (struct likely_bases){0};
    enum tally_err err = mistakes_read(cluster, "base", arena, &search.mistakes, diag);

    if (err == TALLY_OK) err = read_bases(cluster, &search, EVENT_BASE_MODEL_STATUS, diag);
    return err == TALLY_OK ? read_bases(cluster, &search, EVENT_BASE_MODEL_REGISTERED, diag)
                           : err;
}
