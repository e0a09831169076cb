/* The part of scratch.h that needs Linux, and that the WebAssembly verifier omits. */
#include <linux/magic.h>
#include <stdlib.h>
#include <sys/vfs.h>
#include <unistd.h>

#include "base/fail.h"
#include "base/os/scratch.h"

const char *scratch_disk_directory(void)
{
    const char *path = getenv("TMPDIR");
    struct statfs status;

    if (path != NULL && path[0] != '\0') return path;
    if (access("/tmp", W_OK) == 0 && statfs("/tmp", &status) == 0 &&
        status.f_type != TMPFS_MAGIC)
        return "/tmp";
    return access("/var/tmp", W_OK) == 0 ? "/var/tmp" : "/tmp";
}

enum tally_err scratch_failed(const char *cause, struct tally_diag *diag)
{
    return fail(diag, TALLY_E_IO,
                "cannot use a temporary file in '%.80s': %s; set TMPDIR to a writable "
                "directory with more free space",
                scratch_disk_directory(), cause);
}
