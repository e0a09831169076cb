/* The grammar of subjects. */
#include <stdio.h>
#include <string.h>

#include "base/limits.h"
#include "formats/event/event_types.h"

/* The segments of each form, with NULL for a name. */
static const struct {
    enum event_subject_kind kind;
    const char *text;
    const char *words[4];
    size_t count;
    const char *example;
} forms[] = {
    {SUBJECT_LEDGER, "ledger/<name>", {"ledger"}, 2, "ledger/acme-ledger"},
    {SUBJECT_PRINCIPAL, "principal/<id>", {"principal"}, 2, "principal/alice"},
    {SUBJECT_BASE, "base/<name>", {"base"}, 2, "base/acme-base-7b"},
    {SUBJECT_DATASET, "dataset/<name>", {"dataset"}, 2, "dataset/loans-2025"},
    {SUBJECT_CODE, "code/<name>", {"code"}, 2, "code/trainer-1.2"},
    {SUBJECT_MODEL, "model/<name>", {"model"}, 2, "model/credit-scorer"},
    {SUBJECT_VERSION,
     "model/<name>/version/<version>",
     {"model", NULL, "version"},
     4,
     "model/credit-scorer/version/7"},
    {SUBJECT_RUN,
     "model/<name>/run/<run>",
     {"model", NULL, "run"},
     4,
     "model/credit-scorer/run/r12"},
    {SUBJECT_ORGANISATION, "organisation/<o>", {"organisation"}, 2, "organisation/acme"},
    {SUBJECT_UNIT,
     "organisation/<o>/unit/<u>",
     {"organisation", NULL, "unit"},
     4,
     "organisation/acme/unit/credit"},
    {SUBJECT_SITE,
     "organisation/<o>/site/<s>",
     {"organisation", NULL, "site"},
     4,
     "organisation/acme/site/oslo"},
    {SUBJECT_ENVIRONMENT, "environment/<name>", {"environment"}, 2, "environment/production"},
    {SUBJECT_ENDPOINT, "endpoint/<name>", {"endpoint"}, 2, "endpoint/scoring-eu"},
    {SUBJECT_REQUEST, "request/<id>", {"request"}, 2, "request/2026-4"},
    {SUBJECT_INCIDENT, "incident/<id>", {"incident"}, 2, "incident/2026-17"},
    {SUBJECT_POLICY, "policy/<name>", {"policy"}, 2, "policy/main"},
    {SUBJECT_HOLD, "hold/<id>", {"hold"}, 2, "hold/2026-1"},
    {SUBJECT_RECIPE, "recipe/<name>", {"recipe"}, 2, "recipe/customer-lora"},
};
enum { FORMS_COUNT = sizeof forms / sizeof forms[0], SEGMENTS_MAX = 4 };

/* Count the leading characters that are allowed in a segment. */
static size_t segment_span(const char *text)
{
    size_t size = 0;

    for (char c = text[0];
         (c >= 'a' && c <= 'z') || (c >= '0' && c <= '9') || c == '.' || c == '_' || c == '-';
         c = text[size]) {
        size++;
    }
    return size;
}

/* The characters must already have been checked. */
static bool segment_valid(const char *segment, size_t size)
{
    if (size == 0 || size > LIMIT_NAME_SIZE) return false;
    return segment[0] != '.' || (size > 1 && (size > 2 || segment[1] != '.'));
}

bool event_segment_valid(const char *segment)
{
    const size_t size = segment_span(segment);

    return segment[size] == '\0' && segment_valid(segment, size);
}

/* The segments of a subject; they point into it. */
struct path {
    const char *segments[SEGMENTS_MAX];
    size_t sizes[SEGMENTS_MAX];
    size_t count;
};

/* Returns NULL on success, or the reason why the subject is invalid. */
static const char *split(const char *subject, struct path *path)
{
    path->count = 0;
    for (const char *at = subject;; at++) {
        const size_t size = segment_span(at);

        if (!segment_valid(at, size) || (at[size] != '/' && at[size] != '\0')) {
            return "each segment must be 1 to 64 characters from a-z 0-9 . _ - (and not . or "
                   "..)";
        }
        if (path->count == SEGMENTS_MAX) return "it has too many segments";
        path->segments[path->count] = at;
        path->sizes[path->count++] = size;
        at += size;
        if (*at == '\0') return NULL;
    }
}

static bool is_word(const struct path *path, size_t position, const char *word)
{
    const char *segment = path->segments[position];

    return word == NULL || (word[0] == segment[0] && strlen(word) == path->sizes[position] &&
                            memcmp(segment, word, path->sizes[position]) == 0);
}

enum event_subject_kind event_subject_kind(const char *subject, const char **ret_fault)
{
    const char *fault = "it is longer than 256 characters";
    struct path path;

    if (strlen(subject) <= LIMIT_SUBJECT_SIZE) fault = split(subject, &path);
    if (fault == NULL) {
        fault = "its first segment is not a known kind of subject";
        for (size_t i = 0; i < FORMS_COUNT; i++) {
            if (!is_word(&path, 0, forms[i].words[0])) continue;
            if (path.count == forms[i].count &&
                (path.count < 4 || is_word(&path, 2, forms[i].words[2]))) {
                return forms[i].kind;
            }
            fault = path.count == 1
                        ? "it needs a name after its kind, as in model/credit-scorer"
                        : "its segments do not match the form of its kind, such as "
                          "model/m/version/1";
        }
    }
    if (ret_fault != NULL) *ret_fault = fault;
    return SUBJECT_NONE;
}

bool event_subject_fits(enum event_subject_kind asked, enum event_subject_kind is)
{
    if (is == SUBJECT_NONE) return false;
    if (asked == SUBJECT_ORGANISATION && (is == SUBJECT_UNIT || is == SUBJECT_SITE))
        return true;
    return asked == SUBJECT_ANY || asked == is;
}

const char *event_subject_form(enum event_subject_kind kind)
{
    for (size_t i = 0; i < FORMS_COUNT; i++) {
        if (forms[i].kind == kind) return forms[i].text;
    }
    return kind == SUBJECT_ANY ? "any" : "none";
}

const char *event_subject_word(enum event_subject_kind kind)
{
    for (size_t i = 0; i < FORMS_COUNT; i++) {
        if (forms[i].kind == kind) return forms[i].words[forms[i].count - 2];
    }
    return "subject";
}

const char *event_subject_example(enum event_subject_kind kind)
{
    for (size_t i = 0; i < FORMS_COUNT; i++) {
        if (forms[i].kind == kind) return forms[i].example;
    }
    return "model/credit-scorer/version/7";
}

bool event_scope_valid(const char *scope)
{
    char longer[LIMIT_SUBJECT_SIZE + 3];

    if (event_subject_kind(scope, NULL) != SUBJECT_NONE) return true;
    return snprintf(longer, sizeof longer, "%s/x", scope) < (int)sizeof longer &&
           event_subject_kind(longer, NULL) != SUBJECT_NONE;
}
