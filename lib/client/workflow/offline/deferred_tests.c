#include "client/workflow/offline/deferred_tests.h"

#include <jansson.h>

#include "base/scoped.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/documents/documents_client.h"
#include "client/workflow/defaults/defaults.h"
#include "client/workflow/make.h"
#include "client/workflow/offline/document_spool.h"
#include "client/workflow/register/data_files.h"
#include "formats/event/json/event_describe.h"
#include "formats/event/json/event_json.h"
#include "formats/event/signed_phrases.h"

static constexpr size_t FILES_MAX = 8192; /* more would not fit into an outbox's entry */

json_t *deferred_tests_json(const struct workflow_run *run)
{
    json_auto_t *store = document_spool_destination(run->context);
    const struct data_files *folder = run->test_folder;
    const bool is_too_large = folder != nullptr && folder->count > FILES_MAX;
    json_auto_t *files = folder == nullptr || is_too_large ? nullptr : json_array();

    if (store == nullptr) return nullptr;
    if (folder != nullptr && !is_too_large)
        for (size_t i = 0; i < folder->count; i++)
            if (json_array_append_new(files, json_string(OUT_HEX(folder->digests[i].bytes))) !=
                0)
                return nullptr;
    return json_pack("{s:O, s:b, s:b, s:O*}", "store", store, "are_files", run->tests_are_files,
                     "is_too_large", is_too_large, "files", files);
}

static enum tally_err read_folder(const json_t *list, struct arena *arena,
                                  struct data_files *folder)
{
    JSON_EACH (list, item) {
        struct tally_hash digest;

        if (!bytes_unhex(json_string_value(item), json_string_length(item), digest.bytes,
                         sizeof digest.bytes))
            return TALLY_E_MALFORMED;
        TRY(ARENA_APPEND(arena, folder->digests, folder->count, digest));
    }
    return TALLY_OK;
}

enum tally_err deferred_tests_check(struct workflow_run *run, const struct event *pass,
                                    const json_t *deferred, struct text *objection)
{
    const json_t *store = json_object_get(deferred, "store");
    const json_t *files = json_object_get(deferred, "files");
    const struct tally_option location = {"documents", out_text_or_null(store, "documents")};
    SCOPED(documents_client_close)
    struct documents_client documents = {.trust_file = out_text_or_null(store, "trust"),
                                         .signer = run->signer};
    const struct command_context context = {.options = &location,
                                            .options_count = location.value == nullptr ? 0 : 1,
                                            .documents = &documents};
    json_auto_t *event = event_json_tree(pass->bytes, run->arena);
    struct data_files folder = {};
    struct workflow_run own = *run;
    const char *unnamed = nullptr, *refusal = nullptr;

    if (event == nullptr) return TALLY_E_NO_MEMORY;
    TRY(read_folder(files, run->arena, &folder));
    make_follow_server(&documents, run->cluster.client);
    own.context = &context;
    own.event = event;
    own.payload = json_object_get(event, event_payload_name(pass->type));
    own.test_folder = files == nullptr ? nullptr : &folder;
    own.tests_are_files = out_true_in(deferred, "are_files");
    const enum tally_err err = find_test_data_fault(&own, &unnamed, &refusal);

    run->diag = own.diag;
    if (err != TALLY_OK) return err;
    if (unnamed != nullptr)
        text_put(objection, "it does not name its test data, %s; record it again", unnamed);
    else if (refusal != nullptr)
        text_put(objection, "of its tests: %s", refusal);
    else if (out_true_in(deferred, "is_too_large") &&
             !signed_phrase_waives_tests(pass->measured_model))
        text_put(objection, "its tests have too many files for the outbox; record it again");
    return TALLY_OK;
}
