/* The part of scratch.h that needs Linux. A module has only one place for temporary files. */
#include "base/fail.h"
#include "base/os/scratch.h"

const char *scratch_disk_directory(void)
{
    return scratch_directory();
}

enum tally_err scratch_failed(const char *cause, struct tally_diag *diag)
{
    return fail(diag, TALLY_E_IO, "cannot use a temporary file: %s", cause);
}
