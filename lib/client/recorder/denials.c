#include "client/recorder/denials.h"

#include <dirent.h>
#include <jansson.h>
#include <limits.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <sys/stat.h>
#include <tally/record.h>
#include <unistd.h>

#include "base/os/file.h"
#include "base/text/json_tree.h"
#include "base/text/out_values.h"
#include "base/text/text.h"

enum { PATH_SIZE = PATH_MAX + 512, WHY_SIZE = 2048, REPORT_SIZE_MAX = 64 * 1024 };

static const char *path_of(const char *outbox, const char *name, char to[PATH_SIZE])
{
    (void)snprintf(to, PATH_SIZE, "%s.denied%s%s", outbox, name[0] == '\0' ? "" : "/", name);
    return to;
}

/* A truncated message may end inside a character, which JSON does not allow. */
static json_t *why_of(const struct tally_recorded *recorded)
{
    char why[WHY_SIZE];
    struct text text = text_begin(why, sizeof why);

    text_put(&text, "%s", recorded->why);
    for (size_t i = 0; i < recorded->failed_rules_count; i++)
        text_put(&text, "%s%s", i == 0 ? ": " : ", ",
                 tally_rule(recorded->failed_rules[i]).name);
    json_t *json = json_string(why);

    return json != NULL ? json : json_string(tally_err_text(recorded->err));
}

enum tally_err denials_add(const char *outbox, enum event_type type, const char *subject,
                           bool is_stop, const struct tally_recorded *recorded)
{
    json_t *report = json_pack(
        "{s:s, s:s, s:s, s:b, s:o, s:o*}", "event_hash", OUT_HEX(recorded->event_hash), "type",
        event_type_name(type), "subject", subject, "is_stop", is_stop, "why", why_of(recorded),
        "index", recorded->receipt.size > 0 ? out_json_number(recorded->index) : NULL);
    char path[PATH_SIZE], *text = report == NULL ? NULL : json_tree_text(report, JSON_COMPACT);
    enum tally_err err = text == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;

    if (err == TALLY_OK && mkdir(path_of(outbox, "", path), 0700) == 0)
        err = file_sync_directory(path, NULL);
    if (err == TALLY_OK)
        err = file_write(path_of(outbox, OUT_HEX(recorded->event_hash), path), text_bytes(text),
                         0600, NULL);
    free(text);
    json_decref(report);
    return err;
}

/* A report that cannot be read still shows that its event has failed. */
static json_t *read_report(const char *outbox, const char *name)
{
    char path[PATH_SIZE];
    json_t *report = NULL;
    uint8_t *data = NULL;
    size_t size = 0;

    if (file_read(path_of(outbox, name, path), REPORT_SIZE_MAX, &data, &size, NULL) == TALLY_OK)
        report = json_tree_of(bytes_of(data, size));
    free(data);
    if (out_is(report, "event_hash", name)) return report;
    json_decref(report);
    return json_pack("{s:s, s:s, s:s, s:b, s:s}", "event_hash", name, "type", "", "subject", "",
                     "is_stop", false, "why", "the report cannot be read");
}

json_t *denials_list(const char *outbox)
{
    char path[PATH_SIZE];
    DIR *listing = opendir(path_of(outbox, "", path));
    json_t *reports = json_array();
    uint8_t hash[TALLY_HASH_BYTES];

    if (listing == NULL) return reports;
    for (const struct dirent *entry; reports != NULL && (entry = readdir(listing)) != NULL;) {
        if (!bytes_unhex(entry->d_name, strlen(entry->d_name), hash, sizeof hash) ||
            json_array_append_new(reports, read_report(outbox, entry->d_name)) == 0)
            continue;
        json_decref(reports);
        reports = NULL;
    }
    (void)closedir(listing);
    return reports;
}

bool denials_remove(const char *outbox, const uint8_t event_hash[32])
{
    char path[PATH_SIZE];

    return unlink(path_of(outbox, OUT_HEX(event_hash), path)) == 0;
}
