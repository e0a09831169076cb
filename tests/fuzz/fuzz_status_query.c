/* Any lines of the form NAME=VALUE as the decoded query of `GET /status`: an accepted query has
 * no parameter that the question ignores, and its names fit the ledger's limits. */
#include <stdlib.h>
#include <string.h>

#include "base/assert.h"
#include "server/tiles/status.h"

enum { FIELDS_MAX = 8 };

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static bool fits(const char *subject)
{
    return subject == NULL || (strncmp(subject, "model/", strlen("model/")) == 0 &&
                               strlen(subject) <= LIMIT_SUBJECT_SIZE);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    char *text = calloc(size + 1, 1), *rest = text;
    struct http_field fields[FIELDS_MAX];
    struct eligibility_question question;
    size_t count = 0;

    ASSERT(text != NULL);
    if (size > 0) memcpy(text, data, size);
    while (rest != NULL && *rest != '\0' && count < FIELDS_MAX) {
        char *value = strsep(&rest, "\n");
        const char *name = strsep(&value, "=");

        fields[count++] = (struct http_field){name, value == NULL ? "" : value};
    }
    const struct http_request request = {.query = {fields, count}};

    if (status_query_parse(&request, &question) == NULL) {
        ASSERT(count == 2u + (question.model != NULL) + (question.version != NULL));
        ASSERT((question.environment.size > 0) != (question.endpoint != NULL));
        ASSERT(question.environment.size <= LIMIT_NAME_SIZE);
        ASSERT(question.endpoint == NULL || strlen(question.endpoint) <= LIMIT_SUBJECT_SIZE);
        ASSERT(fits(question.model) && fits(question.version));
    }
    free(text);
    return 0;
}
