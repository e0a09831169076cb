/* Any bytes as the body of a draft or a batch: they are refused with a caller's error, or give
 * an event with the requested type and id. Drafts are built against a ledger in memory. */
#include <jansson.h>
#include <string.h>

#include "base/assert.h"
#include "formats/event/level.h"
#include "formats/record/batch.h"
#include "log/cluster.h"
#include "server/api/call.h"
#include "server/api/write_draft.h"
#include "support/command/ledger_cluster.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static const struct tally_hash ledger_id = {{1}};

static enum tally_err try_draft(json_t *body, struct arena *arena, struct tally_diag *diag)
{
    struct write_request request;
    struct tally_hash fingerprint;
    enum tally_err err = write_request_decode(
        json_string_value(json_object_get(body, "command")), body, arena, &request, diag);

    if (err != TALLY_OK) return err;
    struct write_draft draft = {.cluster = cluster_of(NULL),
                                .ledger_id = &ledger_id,
                                .arena = arena,
                                .notes = json_array(),
                                .diag = diag};

    write_request_fingerprint(&request, &ledger_id, &fingerprint);
    err = write_draft_make(&draft, &request);
    ASSERT(err != TALLY_OK || (draft.event.type == request.row->type &&
                               memcmp(draft.event.id, request.id, sizeof request.id) == 0));
    write_draft_end(&draft);
    return err;
}

static enum tally_err try_batch(json_t *body, struct arena *arena, struct tally_diag *diag)
{
    struct bytes bytes = {0};
    struct batch batch;
    const enum tally_err err = write_request_batch(body, arena, &bytes, diag);

    return err == TALLY_OK ? batch_decode(bytes, &ledger_id, arena, &batch, diag) : err;
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    static bool opened;
    struct tally_diag diag = {""};
    struct arena *arena = NULL;
    json_t *body = NULL;
    enum tally_err err = TALLY_OK;

    if (!opened) ledger_cluster_open_level(LEVEL_NEWEST);
    opened = true;
    ASSERT(arena_open(0, &arena) == TALLY_OK);
    if (schema_parse_body(&draft_request_schema, bytes_of(data, size), &body, &diag) ==
        TALLY_OK)
        err = try_draft(body, arena, &diag);
    else if (schema_parse_body(&batch_request_schema, bytes_of(data, size), &body, &diag) ==
             TALLY_OK)
        err = try_batch(body, arena, &diag);
    ASSERT(err == TALLY_OK || problem_status(err) < 500);
    json_decref(body);
    arena_close(arena);
    ledger_cluster_free_results();
    return 0;
}
