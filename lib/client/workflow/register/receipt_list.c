#include "client/workflow/register/receipt_list.h"

#include <limits.h>
#include <stdio.h>

#include "artifact/file_list.h"
#include "base/os/disk.h"
#include "base/os/setting.h"

enum tally_err receipt_list_read(const struct event *event, const struct tally_hash *root,
                                 struct arena *arena, struct tally_manifest *ret_list)
{
    char name[NAME_MAX + 1], path[PATH_MAX + NAME_MAX + 1];
    const char *receipts = setting("TALLY_RECEIPTS");

    (void)snprintf(name, sizeof name, "%.150s.%.64s.tlog-proof.files", event->subject,
                   event_type_name(event->type));
    for (char *c = name; *c != '\0'; c++)
        if (*c == '/') *c = '-';
    (void)snprintf(path, sizeof path, "%s/%s", receipts != NULL ? receipts : ".", name);
    return file_list_read(disk_exists(path) ? path : name, root->bytes, arena, ret_list, NULL);
}
