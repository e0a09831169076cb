#include "client/build/register/described.h"

#include <string.h>

#include "client/build/register/workflow_folder.h"
#include "client/build/remote.h"

enum tally_err described_inspect(struct workflow_run *run, struct adapter *adapter,
                                 struct kind_view *view)
{
    static const char name[] = "adapter_config.json";
    struct tally_diag diag = {""};
    struct document config;
    enum tally_err err = workflow_described(run, "adapter");

    adapter->config = adapter_nothing();
    if (err != TALLY_OK) return err;
    adapter->pickles_count = run->context->remote->artifact->pickle ? 1 : 0;
    for (size_t i = 0; i < run->manifest.files_count; i++) {
        const char *path = run->manifest.files[i].path;

        if (pickle_by_name(path) != PICKLE_NONE) adapter->pickles_count = 1;
        if (strcmp(path, name) == 0) view->adapter = name;
    }
    if (!remote_file(run, name, &config)) return TALLY_OK;
    const struct bytes json =
        config.size > ADAPTER_CONFIG_SIZE_MAX
            ? (struct bytes){0}
            : arena_copy(run->arena, bytes_of(config.data, (size_t)config.size));
    document_free(&config);
    if (json.data == NULL)
        return context_failf(run->context, TALLY_E_TOO_LARGE, "%s is too large", name);
    err = adapter_parse(json, run->arena, &adapter->config, &diag);
    adapter->config.file = name;
    return err == TALLY_OK ? err : context_failf(run->context, err, "%s: %s", name, diag.text);
}
