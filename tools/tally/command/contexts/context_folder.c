#include "command/contexts/context_folder.h"

#include <dirent.h>
#include <errno.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>

#include "base/fail.h"
#include "base/os/file.h"
#include "base/os/home.h"
#include "base/os/setting.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "crypto/keys/key_spec.h"
#include "crypto/secret.h"

#define TRUST_FILE     "ledger.trust"
#define AUTHORITY_FILE "server.crt"
#define NO_HOME        "there is no folder for contexts; set HOME"

enum { FILE_SIZE_MAX = 1024 * 1024 };

/* ---- reading ---- */

const char *const *context_names(struct cli *cli)
{
    const char **names = nullptr;
    struct dirent **entries = nullptr;
    char home[PATH_MAX];
    uint32_t count = 0;
    const int found = home_config("", home) ? scandir(home, &entries, nullptr, alphasort) : 0;

    for (int i = 0; i < found; i++) {
        const char *name = entries[i]->d_name;

        if (saved_context_is_name(name) &&
            disk_exists(region_printf(cli->region, "%s%s/" SAVED_CONTEXT_SETTINGS, home, name)))
            REGION_APPEND(cli->region, names, count, region_strdup(cli->region, name));
        free(entries[i]);
    }
    free(entries);
    REGION_APPEND(cli->region, names, count, nullptr);
    return names;
}

const char *context_person(struct cli *cli, const struct saved_context *context)
{
    const char *key = saved_context_value(context, "TALLY_KEY"), *name = nullptr;
    struct key_spec spec;

    if (key != nullptr && key_spec_read(key, &spec, nullptr) == TALLY_OK)
        name = region_strdup(cli->region, spec.name);
    secret_wipe(&spec, sizeof spec);
    return name;
}

const char *context_word(const char *folder)
{
    const char *name = text_last_segment(folder);
    char named[PATH_MAX];

    return saved_context_is_name(name) && home_config(name, named) && text_same(named, folder)
               ? name
               : folder;
}

/* ---- writing ---- */

enum tally_err context_claim(struct cli *cli, const char *ledger, const char **ret_folder,
                             struct tally_diag *diag)
{
    const char *stem = region_printf(cli->region, "%.*s", SAVED_CONTEXT_NAME_MAX - 8, ledger);
    char folder[PATH_MAX];

    if (!saved_context_is_name(stem)) stem = "ledger";
    for (unsigned n = 1;; n++) {
        if (!home_config(n == 1 ? stem : region_printf(cli->region, "%s-%u", stem, n), folder))
            return fail(diag, TALLY_E_INVALID, NO_HOME);
        file_make_parents(folder);
        if (mkdir(folder, 0700) == 0) break;
        if (errno != EEXIST)
            return fail(diag, TALLY_E_IO, "cannot create %.150s: %s", folder, strerror(errno));
    }
    *ret_folder = region_strdup(cli->region, folder);
    return file_sync_directory(folder, diag);
}

enum tally_err context_copy(struct cli *cli, const char *from, const char *folder,
                            const char *name, struct tally_diag *diag)
{
    uint8_t *data = nullptr;
    size_t size = 0;

    TRY(file_read_private(from, FILE_SIZE_MAX, &data, &size, diag));
    const enum tally_err err = file_create(region_printf(cli->region, "%s/%s", folder, name),
                                           bytes_of(data, size), 0600, diag);

    secret_wipe(data, size);
    free(data);
    return err;
}

static enum tally_err put_file(struct cli *cli, const char *folder, const char *name,
                               struct bytes content, struct tally_diag *diag)
{
    return file_write(region_printf(cli->region, "%s/%s", folder, name), content, 0644, diag);
}

enum tally_err context_write(struct cli *cli, const char *folder,
                             const struct context_content *content, struct tally_diag *diag)
{
    const struct saved_context *former = content->former;
    const bool pins = content->authority.size > 0;
    const char *const settings[][2] = {
        {"TALLY_CLUSTER", content->cluster},
        {"TALLY_TRUST", TRUST_FILE},
        {"TALLY_LOG_CA", pins ? AUTHORITY_FILE : nullptr},
        {"TALLY_KEY", content->key},
        {"TALLY_ENDPOINT", content->endpoint != nullptr
                               ? content->endpoint
                               : saved_context_value(former, "TALLY_ENDPOINT")},
        {"TALLY_CERT", content->cert},
        {"TALLY_CERT_KEY", saved_context_value(former, "TALLY_CERT_KEY")},
        {"TALLY_CA", saved_context_value(former, "TALLY_CA")},
        {"TALLY_RECEIPTS",
         former == nullptr ? "receipts" : saved_context_value(former, "TALLY_RECEIPTS")}};
    const char *text = "";

    for (size_t i = 0; i < COUNT(settings); i++) {
        const char *value = settings[i][1];

        if (value == nullptr) continue;
        if (text_is_below(value, folder)) value += strlen(folder) + 1;
        text = region_printf(cli->region, "%s%s=%s\n", text, settings[i][0], value);
    }
    TRY(put_file(cli, folder, TRUST_FILE, content->trust, diag));
    if (pins) TRY(put_file(cli, folder, AUTHORITY_FILE, content->authority, diag));
    return put_file(cli, folder, SAVED_CONTEXT_SETTINGS, text_bytes(text), diag);
}

/* ---- the current context ---- */

enum tally_err context_switch(const char *name, struct tally_diag *diag)
{
    char path[PATH_MAX], line[SAVED_CONTEXT_NAME_MAX + 2];

    if (!home_config(SAVED_CONTEXT_CURRENT, path)) return fail(diag, TALLY_E_INVALID, NO_HOME);
    if (name[0] == '\0') return disk_exists(path) ? disk_remove(path, diag) : TALLY_OK;
    (void)snprintf(line, sizeof line, "%s\n", name);
    return file_write(path, text_bytes(line), 0644, diag);
}

const char *context_offer(struct cli *cli, const char *folder)
{
    const struct saved_context *used = nullptr;
    const char *word = context_word(folder);
    char path[PATH_MAX], current[SAVED_CONTEXT_NAME_MAX + 1] = "";

    if (word != folder && home_config(SAVED_CONTEXT_CURRENT, path) && !disk_exists(path))
        (void)!context_switch(word, nullptr);
    if (saved_context_read(nullptr, false, &used, nullptr) == TALLY_OK && used != nullptr &&
        text_same(used->folder, folder))
        return nullptr;
    if (word == folder)
        return region_printf(cli->region, "To use it, set TALLY_CONTEXT=%s", folder);
    if (saved_context_current(current, nullptr) != TALLY_OK || !text_same(current, word))
        return region_printf(
            cli->region, "Another context is current. To switch, run: tally context %s", word);
    return "This shell has other settings. To use the context, open a new one, or unset the "
           "TALLY_ variables.";
}
