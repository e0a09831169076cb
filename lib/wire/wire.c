#include "wire/wire.h"

#include <pthread.h>
#include <string.h>

#include "base/fail.h"
#include "base/limits.h"
#include "base/text/text.h"

static struct {
    pthread_mutex_t lock;
    wire_tell *tell;
    void *context;
} listening = {.lock = PTHREAD_MUTEX_INITIALIZER};

void wire_tls_heard(const char *reason)
{
    pthread_mutex_lock(&listening.lock);
    if (listening.tell != NULL) listening.tell(listening.context, reason);
    pthread_mutex_unlock(&listening.lock);
}

void wire_tls_tell(wire_tell *tell, void *context)
{
    pthread_mutex_lock(&listening.lock);
    listening.tell = tell;
    listening.context = context;
    pthread_mutex_unlock(&listening.lock);
}

bool wire_url_tls(const char *url)
{
    return text_begins(url, "tls+tcp://");
}

enum tally_err wire_url_check(const char *url, struct tally_diag *diag)
{
    const bool tcp = text_begins(url, "tcp://");
    const char *colon = strrchr(url, ':');
    const bool port = colon != NULL && colon[1] >= '0' && colon[1] <= '9';

    if ((tcp || wire_url_tls(url)) && port && strlen(url) <= LIMIT_URL_SIZE) return TALLY_OK;
    return fail(diag, TALLY_E_INVALID,
                "invalid URL '%.80s': expected tls+tcp://HOST:PORT or tcp://HOST:PORT, at "
                "most %d characters",
                url, LIMIT_URL_SIZE);
}

const char *wire_url_address(const char *url)
{
    return strstr(url, "://") + 3;
}
