#include "crypto/keys/passphrase.h"

#include <fcntl.h>
#include <poll.h>
#include <signal.h>
#include <stdlib.h>
#include <sys/stat.h>
#include <termios.h>
#include <unistd.h>

#include "base/fail.h"
#include "base/os/file.h"
#include "crypto/secret.h"

enum { FILE_SIZE_MAX = 4 * PASSPHRASE_SIZE_MAX, SIGNALS = 4, PIPE_WAIT_S = 5 };

static const int fatal_signals[SIGNALS] = {SIGINT, SIGTERM, SIGHUP, SIGQUIT};

/* The state that the signal handler restores. */
static struct {
    int fd;
    struct termios modes;
    struct sigaction handlers[SIGNALS];
} before;

static bool take_line(const uint8_t *text, size_t size, struct passphrase *ret_secret)
{
    const uint8_t *end = memchr(text, '\n', size);

    if (end != NULL) size = (size_t)(end - text);
    if (size > 0 && text[size - 1] == '\r') size--;
    if (size == 0 || size > PASSPHRASE_SIZE_MAX) return false;
    memcpy(ret_secret->data, text, size);
    ret_secret->size = size;
    return true;
}

enum tally_err passphrase_read(const char *path, struct passphrase *ret_secret,
                               struct tally_diag *diag)
{
    uint8_t *text = NULL;
    size_t size = 0;
    const enum tally_err err = file_read_private(path, FILE_SIZE_MAX, &text, &size, diag);

    if (err != TALLY_OK) return err;
    const bool good = take_line(text, size, ret_secret);
    secret_wipe(text, size);
    free(text);
    if (good) return TALLY_OK;
    return fail(diag, TALLY_E_INVALID, "%s: the first line must have 1 to %d bytes", path,
                PASSPHRASE_SIZE_MAX);
}

enum tally_err passphrase_read_unattended(const char *path, struct passphrase *ret_secret,
                                          struct tally_diag *diag)
{
    struct pollfd end = {.fd = -1}; /* without events, it reports only that the writer left */
    struct tally_diag why = {""};
    struct stat status;

    /* The descriptor also keeps the pipe's content until it is read. */
    if (stat(path, &status) == 0 && S_ISFIFO(status.st_mode))
        end.fd = open(path, O_RDONLY | O_NONBLOCK | O_CLOEXEC);
    const enum tally_err err =
        end.fd >= 0 && poll(&end, 1, PIPE_WAIT_S * 1000) <= 0
            ? fail(&why, TALLY_E_INVALID, "%s: no writer closed the pipe within %d seconds",
                   path, PIPE_WAIT_S)
            : passphrase_read(path, ret_secret, &why);

    if (end.fd >= 0) close(end.fd);
    if (err == TALLY_OK) return TALLY_OK;
    return fail(diag, TALLY_E_INVALID, "cannot read the passphrase: %s", why.text);
}

static void restore(void)
{
    (void)tcsetattr(before.fd, TCSANOW, &before.modes);
    for (int i = 0; i < SIGNALS; i++)
        (void)sigaction(fatal_signals[i], &before.handlers[i], NULL);
}

static void on_signal(int number)
{
    restore();
    (void)raise(number);
}

static void hide_input(void)
{
    const struct sigaction handler = {.sa_handler = on_signal};
    struct termios modes = before.modes;

    for (int i = 0; i < SIGNALS; i++) {
        (void)sigaction(fatal_signals[i], NULL, &before.handlers[i]);
        if (before.handlers[i].sa_handler != SIG_IGN)
            (void)sigaction(fatal_signals[i], &handler, NULL);
    }
    modes.c_lflag = (modes.c_lflag & ~(tcflag_t)ECHO) | ECHONL | ICANON;
    (void)tcsetattr(before.fd, TCSAFLUSH, &modes);
}

enum tally_err passphrase_ask(const char *prompt, struct passphrase *ret_secret,
                              struct tally_diag *diag)
{
    uint8_t
        line[FILE_SIZE_MAX]; /* a terminal's longest line, so that none of it stays unread */
    ssize_t got = -1;

    before.fd = open("/dev/tty", O_RDWR | O_CLOEXEC);
    if (before.fd < 0) return TALLY_E_NOT_FOUND;
    if (tcgetattr(before.fd, &before.modes) == 0) {
        hide_input();
        if (file_write_on(before.fd, text_bytes(prompt)))
            got = read(before.fd, line, sizeof line);
        restore();
    }
    close(before.fd);
    const bool good = got > 0 && take_line(line, (size_t)got, ret_secret);
    secret_wipe(line, sizeof line);
    if (good) return TALLY_OK;
    return fail(diag, TALLY_E_INVALID, "the input was empty or longer than %d bytes",
                PASSPHRASE_SIZE_MAX);
}
