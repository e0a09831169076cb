/* A member of the wrong JSON type is left alone, because the event's decoder reports it. */
#include "formats/event/draft_job.h"

#include <jansson.h>
#include <string.h>

#include "base/fail.h"
#include "base/text/out_values.h"
#include "formats/event/event_documents.h"
#include "formats/event/job_document.h"
#include "formats/event/json/event_describe.h"

/* Returns the member, which is added as an empty list if it is absent; NULL without memory. */
static json_t *list_in(json_t *object, const char *key)
{
    if (json_object_get(object, key) == NULL)
        (void)json_object_set_new(object, key, json_array());
    return json_object_get(object, key);
}

static enum tally_err add_commitment(json_t *draft, const struct tally_hash *hash,
                                     struct tally_diag *diag)
{
    json_t *list = list_in(draft, "commitments");

    if (!json_is_array(list)) return list == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
    JSON_EACH (list, item) {
        if (!out_is(item, "kind", JOB_DOCUMENT_KIND)) continue;
        if (out_is(item, "hash", OUT_HEX(hash->bytes))) return TALLY_OK;
        return fail(diag, TALLY_E_INVALID,
                    "the event already has a commitment of the kind '" JOB_DOCUMENT_KIND
                    "'; remove it, because the signer's own is added");
    }
    json_t *item =
        json_pack("{s:s, s:s}", "kind", JOB_DOCUMENT_KIND, "hash", OUT_HEX(hash->bytes));

    return json_array_append_new(list, item) == 0 ? TALLY_OK : TALLY_E_NO_MEMORY;
}

/* The format requires a sorted list without repetitions. */
static int insert_author(json_t *list, const char *author)
{
    size_t at = 0;

    JSON_EACH (list, item) {
        const int order = json_is_string(item) ? strcmp(json_string_value(item), author) : -1;

        if (order == 0) return 0;
        if (order < 0) at++;
    }
    return json_array_insert_new(list, at, json_string(author));
}

static enum tally_err add_authors(json_t *payload, const char *const *authors, size_t count)
{
    if (!json_is_object(payload) || count == 0) return TALLY_OK;
    json_t *list = list_in(payload, "authors");
    int status = list == NULL ? -1 : 0;

    for (size_t i = 0; i < count && json_is_array(list); i++)
        status |= insert_author(list, authors[i]);
    return status == 0 ? TALLY_OK : TALLY_E_NO_MEMORY;
}

/* The earlier attempt may be that of another job, which has already signed it. */
static enum tally_err repeat_earlier(json_t *draft, enum event_type type,
                                     const struct event *earlier, struct arena *arena,
                                     struct tally_diag *diag)
{
    struct event_documents named;
    enum tally_err err = event_documents(earlier, arena, &named);
    const struct event_document *job =
        err == TALLY_OK ? event_document(&named, JOB_DOCUMENT_KIND) : NULL;

    if (job == NULL || earlier->type != type) return err;
    err = add_commitment(draft, &job->id.hash, diag);
    if (err != TALLY_OK) return err;
    return add_authors(json_object_get(draft, event_payload_name(type)), earlier->authors.items,
                       earlier->authors.count);
}

enum tally_err draft_job_add(struct json_t *draft, enum event_type type,
                             const struct job_key *key, const struct event *earlier,
                             struct arena *arena, struct tally_diag *diag)
{
    if (earlier != NULL) return repeat_earlier(draft, type, earlier, arena, diag);
    const enum tally_err err = add_commitment(draft, &key->commitment, diag);

    if (err != TALLY_OK || (type != EVENT_VERSION_REGISTERED && type != EVENT_RUN_STARTED))
        return err;
    if (key->authors_problem != NULL)
        return fail(diag, TALLY_E_ACCESS, "the signer cannot name the job's starter: %s",
                    key->authors_problem);
    return add_authors(json_object_get(draft, event_payload_name(type)), key->authors,
                       key->authors_count);
}
