#include "formats/note/export_checkpoint.h"

#include <stdio.h>

#include "base/fail.h"
#include "base/limits.h"
#include "base/os/disk.h"
#include "formats/note/note.h"

enum tally_err export_checkpoint_parse(struct bytes note,
                                       struct export_checkpoint *ret_checkpoint,
                                       struct tally_diag *diag)
{
    struct tally_diag why = {""};
    struct note parsed;
    enum tally_err err = note_parse(note.data, note.size, &parsed, &why);

    if (err == TALLY_OK) err = checkpoint_parse(parsed.text, &ret_checkpoint->checkpoint, &why);
    if (err != TALLY_OK) return fail(diag, err, "checkpoint: %s", why.text);
    ret_checkpoint->note = note;
    return TALLY_OK;
}

enum tally_err export_checkpoint_read(const char *directory, struct arena *arena,
                                      struct export_checkpoint *ret_checkpoint,
                                      struct tally_diag *diag)
{
    char path[DISK_PATH_MAX];
    struct bytes note = {0};
    const int size = snprintf(path, sizeof path, "%s/checkpoint", directory);

    if (size < 0 || (size_t)size >= sizeof path)
        return fail(diag, TALLY_E_IO, "the directory path is longer than %d characters",
                    DISK_PATH_MAX);
    const enum tally_err err = disk_read_note(path, LIMIT_NOTE_SIZE, arena, &note, diag);
    return err != TALLY_OK ? err : export_checkpoint_parse(note, ret_checkpoint, diag);
}
