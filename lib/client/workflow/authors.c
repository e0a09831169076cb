#include "client/workflow/authors.h"

#include <jansson.h>

#include "base/scoped.h"
#include "base/text/text.h"
#include "client/workflow/defaults/defaults.h"
#include "crypto/keys/job_key.h"
#include "formats/event/feature.h"

/* A job often names one person twice, for example as the committer and as its initiator. */
static void remove_repeated(json_t *sorted)
{
    for (size_t i = json_array_size(sorted); i > 1; i--)
        if (json_equal(json_array_get(sorted, i - 1), json_array_get(sorted, i - 2)) != 0)
            (void)json_array_remove(sorted, i - 1);
}

enum tally_err authors_find_fault(struct workflow_run *run, const char *actor,
                                  const char **ret_refusal)
{
    const json_t *list = json_object_get(run->payload, "authors");
    bool is_machine = false;

    if (json_array_size(list) != 1 ||
        !text_same(text_last_segment(json_string_value(json_array_get(list, 0))), actor))
        return TALLY_OK;
    TRY(find_is_machine(run, actor, &is_machine));
    if (is_machine)
        *ret_refusal =
            "a service cannot be its own only author; name the person who started the "
            "job or, for a scheduled job, the person who is responsible for the service";
    return TALLY_OK;
}

static enum tally_err refuse_own_name(struct workflow_run *run)
{
    const char *refusal = NULL;

    if (run->signer == NULL || job_key_of(run->signer) != NULL) return TALLY_OK;
    TRY(authors_find_fault(run, run->signer->name, &refusal));
    return refusal == NULL ? TALLY_OK
                           : context_failf(run->context, TALLY_E_INVALID, "%s", refusal);
}

enum tally_err authors_take(struct workflow_run *run)
{
    const char *text = context_text(run->context, "authors");
    const struct event_field *field = run->fields->fields;
    json_t *list = NULL;

    if (text == NULL && job_key_of(run->signer) != NULL)
        return find_require_level(run, FEATURE_LEVEL(FEATURE_NAMED_AUTHORS),
                                  "naming the job's starter");
    if (text == NULL) return TALLY_OK;
    /* A job's unset variable must not silently leave its initiator free to vote. */
    if (text[0] == '\0')
        return context_failf(run->context, TALLY_E_INVALID,
                             "--authors is empty; name a principal, or omit the option");
    while (!text_same(field->name, "authors")) field++;
    enum tally_err err = workflow_value(run, field, "authors", text, &list);

    if (err != TALLY_OK) return err;
    remove_repeated(list);
    err = workflow_set(run, "authors", list);
    if (err == TALLY_OK) err = refuse_own_name(run);
    if (err != TALLY_OK) return err;
    return find_require_level(run, FEATURE_LEVEL(FEATURE_NAMED_AUTHORS), "--authors");
}
