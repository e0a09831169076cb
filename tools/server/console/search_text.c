#include "server/console/search_text.h"

#include <string.h>
#include <utf8proc.h>

#include "base/text/inert.h"
#include "crypto/hash.h"

/* ---- case ---- */

static bool is_ascii(const char *string)
{
    while (*string != '\0' && (unsigned char)*string < 0x80) string++;
    return *string == '\0';
}

/* Returns a copy in which only the letters of ASCII are in lower case. */
static char *fold_ascii(struct bytes bytes, struct region *region)
{
    char *copy = region_zalloc(region, bytes.size + 1, 1);

    for (size_t i = 0; i < bytes.size; i++) {
        const uint8_t byte = bytes.data[i];

        copy[i] = (char)(byte >= 'A' && byte <= 'Z' ? byte - 'A' + 'a' : byte);
    }
    return copy;
}

const char *search_text_fold(const char *string, struct region *region)
{
    struct bytes rest = text_bytes(string);

    if (is_ascii(string) || !bytes_utf8(rest.data, rest.size)) return fold_ascii(rest, region);
    /* A letter in lower case can need three bytes in place of two. */
    uint8_t *folded = region_zalloc(region, 2 * rest.size + 1, 1);

    /* Some capitals, such as the Greek sigma, have two forms in lower case. */
    for (uint8_t *end = folded; rest.size > 0;) {
        const int32_t capital = utf8proc_toupper((int32_t)inert_take(&rest));

        end += utf8proc_encode_char(utf8proc_tolower(capital), end);
    }
    return (const char *)folded;
}

/* ---- the text ---- */

/* Commands write a version as scorer/7, and pages as "scorer 7". */
static const char *version_of(const char *folded, struct region *region)
{
    const size_t model = strcspn(folded, "/ ");

    if (folded[model] == '\0') return NULL;
    const char *subject =
        region_printf(region, "model/%.*s/version/%s", (int)model, folded, folded + model + 1);

    return event_subject_kind(subject, NULL) == SUBJECT_VERSION ? subject : NULL;
}

enum tally_err search_text_read(struct call *call, struct search_text *ret_text)
{
    const char *given = call_text(call, "text");

    *ret_text = (struct search_text){.folded = NULL};
    if (given == NULL) return TALLY_OK;
    if (strlen(given) > SEARCH_TEXT_SIZE_MAX)
        return call_fail(call, TALLY_E_INVALID,
                         "the text has more than %d bytes; search for a part of it",
                         SEARCH_TEXT_SIZE_MAX);
    ret_text->folded = search_text_fold(given, call->region);
    ret_text->version = version_of(ret_text->folded, call->region);
    return TALLY_OK;
}

/* ---- records ---- */

static bool has_bytes(struct bytes all, const void *part, size_t size)
{
    return memmem(all.data, all.size, part, size) != NULL;
}

/* The names of fields and of enum values, numbers and hexadecimal digits are only in the JSON.
 * None has a slash, a space or an inner hyphen, so such a text can only be part of a string. */
static bool is_only_in_strings(const char *folded)
{
    return is_ascii(folded) && strpbrk(folded, "\"\\:,[") == NULL &&
           (strpbrk(folded, "/ ") != NULL || strchr(folded + 1, '-') != NULL);
}

bool search_text_may_match(const struct search_text *text, struct bytes record,
                           const struct event *event, struct region *scratch)
{
    const size_t size = strlen(text->folded);
    struct tally_hash hash, leaf;
    const bool is_hash = bytes_unhex(text->folded, size, hash.bytes, sizeof hash.bytes);

    if (!is_hash && (size == 0 || !is_only_in_strings(text->folded))) return true;
    if (has_bytes(bytes_of(fold_ascii(record, scratch), record.size), text->folded, size))
        return true;
    if (!is_hash)
        return text->version != NULL && has_bytes(record, text->version, strlen(text->version));
    hash_leaf(record.data, record.size, &leaf);
    return has_bytes(record, hash.bytes, sizeof hash.bytes) || hash_equal(&hash, &leaf) ||
           (event != NULL && hash_equal(&hash, &event->hash));
}

bool search_text_matches(const struct search_text *text, const char *json,
                         struct region *scratch)
{
    if (strstr(search_text_fold(json, scratch), text->folded) != NULL) return true;
    /* The quotes keep version 7 apart from version 70. */
    return text->version != NULL &&
           strstr(json, region_printf(scratch, "\"%s\"", text->version)) != NULL;
}
