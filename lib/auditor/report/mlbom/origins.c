/* States what a base or a data set is outside the ledger: its name, location and revision.
 *
 * These are the registrar's claims. Tools match CycloneDX's own fields against outside lists,
 * so such a field is set only for a value that has the required form. The properties always
 * have the recorded text. */
#include <jansson.h>
#include <string.h>

#include "auditor/report/mlbom/mlbom.h"
#include "base/text/leak.h"
#include "base/text/text.h"
#include "formats/event/event_values.h"
#include "output/out.h"
#include "wire/http/url.h"

#define HUB        "https://huggingface.co/"
#define HEX_DIGITS "0123456789abcdef"
enum { COMMIT_DIGITS = 40 };

static bool consists_of(const char *text, const char *characters)
{
    return text[strspn(text, characters)] == '\0';
}

/* Accepts only URLs with an authority that need no escaping. A user name may be a secret. */
static bool is_plain_url(const char *text)
{
    const size_t scheme = strspn(text, "abcdefghijklmnopqrstuvwxyz0123456789+");

    if (text[0] < 'a' || text[0] > 'z' || strncmp(text + scheme, "://", 3) != 0) return false;
    const char *rest = text + scheme + 3;
    const size_t host = strspn(rest, HTTP_ALPHANUMERIC "-._");
    const char *path = rest + host;

    if (*path == ':') path += 1 + strspn(path + 1, "0123456789");
    if (host == 0 || (*path != '\0' && *path != '/')) return false;
    for (const char *escape = path; (escape = strchr(escape, '%')) != NULL; escape++)
        if (strspn(escape + 1, HEX_DIGITS "ABCDEF") < 2) return false;
    return consists_of(path, HTTP_ALPHANUMERIC "-._~!$&'()*+,;=:@/?%");
}

/* Returns the package URL of a commit of a model on the Hugging Face Hub, or NULL. */
static json_t *purl_of(const char *source, const char *revision)
{
    if (strncmp(source, HUB, strlen(HUB)) != 0 || revision == NULL) return NULL;
    const char *owner = source + strlen(HUB);
    const size_t owner_size = strspn(owner, HTTP_ALPHANUMERIC "-._");

    if (owner_size == 0 || owner[owner_size] != '/') return NULL;
    const char *name = owner + owner_size + 1;
    const char *end = name + strspn(name, HTTP_ALPHANUMERIC "-._");

    if (end == name || end[strspn(end, "/")] != '\0' || strlen(revision) != COMMIT_DIGITS ||
        !consists_of(revision, HEX_DIGITS))
        return NULL;
    return json_sprintf("pkg:huggingface/%.*s@%s", (int)(end - owner), owner, revision);
}

/* Adds a field of the payload as a property, and returns its text or NULL. */
static const char *put_field(struct mlbom *bom, json_t *details, const struct event *event,
                             const char *field, const char *property)
{
    const char *recorded = event_value_text(event->bytes, field, bom->report->arena);

    if (text_or_null(recorded) == NULL) return NULL;
    char *text = region_strdup(bom->report->region, recorded);
    const bool is_masked = leak_mask(text) != NULL;

    mlbom_property(bom, details, property, text);
    return is_masked ? NULL : text;
}

void mlbom_put_origin(struct mlbom *bom, json_t *details, const struct event *event)
{
    (void)put_field(bom, details, event, "name", "source_name");
    const char *source = put_field(bom, details, event, "source", "source");
    const char *revision = put_field(bom, details, event, "revision", "source_revision");

    if (revision != NULL) out_put(details, "version", json_string(revision));
    if (source == NULL || !is_plain_url(source)) return;
    out_put_pack(details, "externalReferences", "[{s:s, s:s}]", "type", "distribution", "url",
                 source);
    const bool is_model = event_subject_kind(event->subject, NULL) == SUBJECT_BASE;
    json_t *purl = is_model ? purl_of(source, revision) : NULL;

    if (purl != NULL) out_put(details, "purl", purl);
}
