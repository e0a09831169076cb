/* tally_killed - `tally`, but killed with SIGKILL at the sync that $TALLY_KILL_AT_SYNC counts,
 * from 1 and over all threads.
 *
 * A durable write syncs its data before the rename and its directory afterwards, so the kills
 * reach both sides of every write. The other syncs do nothing, because a killed process does
 * not lose the page cache. These functions take the place of libc's. */
#include <signal.h>
#include <stdatomic.h>
#include <stdlib.h>
#include <unistd.h>

#include "cli/cli.h"

static atomic_long syncs_left;

static int count_sync(int fd)
{
    (void)fd;
    if (--syncs_left == 0) (void)kill(getpid(), SIGKILL);
    return 0;
}

int fsync(int fd)
{
    return count_sync(fd);
}

int fdatasync(int fildes)
{
    return count_sync(fildes);
}

int syncfs(int fd)
{
    return count_sync(fd);
}

int main(int argc, char **argv)
{
    const char *at = getenv("TALLY_KILL_AT_SYNC");

    syncs_left = at == NULL ? 0 : strtol(at, NULL, 10);
    return cli_main(argc, (const char *const *)argv, stdout, stderr);
}
