/* Addresses the numbers of a JSON document by paths such as "results/sums/acc" or "runs/0/f1":
 * it adds those that --select names, and lists them for an error. */
#include "artifact/results/plain.h"
#include "base/text/text.h"

enum { LIST_SIZE = 300, LISTED_PER_OBJECT = 4, PATH_SIZE_MAX = 100, VISITS_MAX = 2000 };

static bool is_value(struct reader *reader, struct element item)
{
    enum results_number kind = RESULTS_MISSING;
    char number[NUMBER_TEXT_SIZE];

    return item.kind == JSON_KIND_NUMBER || item.kind == JSON_KIND_NULL ||
           (item.kind == JSON_KIND_STRING &&
            number_parse(element_text(reader, item), &kind, number) && kind != RESULTS_MISSING);
}

void paths_add_members(struct reader *reader, const char *suite, struct elements object,
                       const char *prefix, const char *group, bool strict)
{
    for (uint32_t i = 0; reader->err == TALLY_OK && i < object.count; i++) {
        const struct element item = object.items[i];

        if (!strict && prefix[0] == '\0' &&
            reader_word_in("suite tool tests incomplete groups", item.key))
            continue;
        const char *name = reader_text(reader, "%s%s", prefix, item.key);

        if (item.kind == JSON_KIND_OBJECT)
            paths_add_members(reader, suite, element_open(reader, item),
                              reader_text(reader, "%s/", name), group, strict);
        else if (is_value(reader, item) || (strict && item.kind == JSON_KIND_STRING))
            reader_add(reader, reader_task(reader, suite), name, group,
                       element_text(reader, item));
        else if (strcmp(name, "model") != 0 || reader->results->model[0] == '\0')
            reader_ignore(reader, name);
    }
}

/* ---- selecting ----------------------------------------------------------------------- */

/* Keys can contain "/" and commas, so the longest key that matches wins. */
static struct element step(struct elements items, bool is_array, const char **at)
{
    struct element found = {0};
    size_t longest = 0;

    if (is_array) {
        uint64_t index = 0;

        for (; (*at)[longest] >= '0' && (*at)[longest] <= '9' && index < items.count; longest++)
            index = index * 10 + (uint64_t)((*at)[longest] - '0');
        if (longest > 0 && index < items.count && strchr("/,", (*at)[longest]) != NULL)
            found = items.items[index];
    }
    for (uint32_t i = 0; !is_array && i < items.count; i++) {
        const size_t size = strlen(items.items[i].key);

        if (size <= longest || strncmp(*at, items.items[i].key, size) != 0 ||
            strchr("/,", (*at)[size]) == NULL)
            continue;
        found = items.items[i];
        longest = size;
    }
    *at += longest;
    return found;
}

/* Returns the value at the path that begins at *at, and advances *at only if there is one. */
static struct element follow(struct reader *reader, struct elements items, bool is_array,
                             const char **at)
{
    const char *rest = *at;
    struct element found = step(items, is_array, &rest);

    while (found.kind != JSON_KIND_BAD && *rest == '/') {
        rest++;
        found = step(element_open(reader, found), found.kind == JSON_KIND_ARRAY, &rest);
    }
    if (found.kind != JSON_KIND_BAD) *at = rest;
    return found;
}

/* Resolves one selector. *ret_name receives its NAME, or else its path. */
static struct element resolve(struct reader *reader, struct elements document, bool is_array,
                              const char **at, const char **ret_name)
{
    const char *path = *at;
    const struct element found = follow(reader, document, is_array, at);

    if (found.kind != JSON_KIND_BAD) {
        *ret_name = reader_text(reader, "%.*s", (int)(*at - path), path);
        return found;
    }
    *ret_name = selector_name(reader, at);
    return *ret_name == NULL ? found : follow(reader, document, is_array, at);
}

bool paths_match(struct reader *reader, struct elements document, bool is_array)
{
    const char *at = reader->select, *name = NULL;

    return resolve(reader, document, is_array, &at, &name).kind != JSON_KIND_BAD;
}

void paths_select(struct reader *reader, struct elements document, bool is_array,
                  const char *suite)
{
    reader->results->is_selected = true;
    for (const char *at = reader->select; reader->err == TALLY_OK; at++) {
        const char *selector = at, *name = "";
        const struct element found = resolve(reader, document, is_array, &at, &name);
        const int size = (int)(at - selector) + (int)strcspn(at, ",");
        struct results_task *task = reader_task(reader, suite);

        if (task == NULL) return;
        const uint32_t before = task->metrics_count;

        if (found.kind == JSON_KIND_OBJECT)
            paths_add_members(reader, suite, element_open(reader, found),
                              reader_text(reader, "%s/", name), "", false);
        else if (is_value(reader, found))
            reader_add(reader, task, name, "", element_text(reader, found));
        if (reader->err == TALLY_OK && task->metrics_count == before)
            paths_fail(reader, document, is_array,
                       reader_text(reader,
                                   "%s names '%.*s', which is neither a number nor an "
                                   "object of numbers in it",
                                   reader->results->select_name,
                                   size > PATH_SIZE_MAX ? PATH_SIZE_MAX : size, selector));
        if (*at == '\0') return;
    }
}

/* ---- listing ------------------------------------------------------------------------- */

struct listing {
    struct reader *reader;
    struct text text;
    const char *first; /* the path for the example, or NULL */
    uint32_t visits;
    bool all;  /* also list what looks like settings */
    bool more; /* some numbers are not listed */
};

static bool holds_settings(const char *key)
{
    return plain_is_setting(key) || strncmp(key, "config", 6) == 0 ||
           reader_word_in("args arguments params parameters hyperparameters settings meta "
                          "metadata env environment versions tests",
                          key);
}

/* Lists only paths that can be typed between single quotes. */
static void list_path(struct listing *listing, const char *path)
{
    bool fits = listing->text.at + strlen(path) + 3 < listing->text.size;

    for (const char *c = path; *c != '\0'; c++) fits &= *c >= ' ' && *c <= '~' && *c != '\'';
    listing->more |= !fits;
    if (!fits) return;
    text_put(&listing->text, "%s%s", listing->first == NULL ? "" : ", ", path);
    if (listing->first == NULL || plain_is_count(listing->first)) listing->first = path;
}

static void list_items(struct listing *listing, struct elements items, bool is_array,
                       const char *prefix)
{
    struct reader *reader = listing->reader;
    uint32_t listed = 0;

    for (uint32_t i = 0; reader->err == TALLY_OK && i < items.count; i++) {
        const struct element item = items.items[i];

        if (++listing->visits > VISITS_MAX || (is_array && i == 2)) {
            listing->more = true;
            return;
        }
        const char *path = is_array ? reader_text(reader, "%s%u", prefix, i)
                                    : reader_text(reader, "%s%s", prefix, item.key);

        if (strlen(path) > PATH_SIZE_MAX || (!is_array && item.key[0] == '\0') ||
            (!listing->all && holds_settings(item.key)) ||
            (item.kind == JSON_KIND_NUMBER && listed++ >= LISTED_PER_OBJECT))
            listing->more = true;
        else if (item.kind == JSON_KIND_NUMBER)
            list_path(listing, path);
        else
            list_items(listing, element_open(reader, item), item.kind == JSON_KIND_ARRAY,
                       reader_text(reader, "%s/", path));
    }
}

void paths_fail(struct reader *reader, struct elements document, bool is_array,
                const char *cause)
{
    char paths[LIST_SIZE];
    struct listing listing = {.reader = reader, .text = text_begin(paths, sizeof paths)};
    const char *option = reader->results->select_name;

    list_items(&listing, document, is_array, "");
    if (listing.first == NULL) {
        listing = (struct listing){.reader = reader, .text = listing.text, .all = true};
        list_items(&listing, document, is_array, "");
    }
    if (listing.first == NULL)
        reader_fail(reader, TALLY_E_INVALID, "%s; name the metrics with %s", cause, option);
    else
        reader_fail(reader, TALLY_E_INVALID,
                    "%s; name the metrics, as in %s%s'%s' (a path may name a whole "
                    "object, and NAME=PATH renames it). It has %s%s",
                    cause, option, option[0] == '-' ? "=" : " = ", listing.first, paths,
                    listing.more ? " and more" : "");
}
