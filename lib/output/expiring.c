#include "output/expiring.h"

#include <limits.h>
#include <pthread.h>

#include "base/os/clock.h"
#include "base/os/setting.h"
#include "base/text/text.h"

static struct expiry find(const struct expiring *expiring, enum expiry_kind kind,
                          char ret_name[PATH_MAX])
{
    const char *path = expiring->files[kind];

    ret_name[0] = '\0';
    if (kind == EXPIRY_TOKEN && expiring->token != NULL)
        return expiring->token(expiring->context, ret_name, PATH_MAX);
    if (path == NULL && kind == EXPIRY_READER && expiring->reads_nodes)
        path = setting("TALLY_CERT");
    if (path != NULL) (void)snprintf(ret_name, PATH_MAX, "%s", path);
    return expiry_notice_read(kind, path);
}

struct expiry expiring_find(const struct expiring *expiring, enum expiry_kind kind)
{
    char name[PATH_MAX];

    return find(expiring, kind, name);
}

static bool is_news(enum expiry_kind kind, uint64_t end_s, uint64_t now_s)
{
    static pthread_mutex_t lock = PTHREAD_MUTEX_INITIALIZER;
    static struct {
        uint64_t end_s, at_s;
    } told[EXPIRY_KINDS];

    (void)pthread_mutex_lock(&lock);
    const bool news = told[kind].end_s != end_s || now_s >= told[kind].at_s + EXPIRY_DAY_S;

    told[kind].end_s = end_s;
    if (news) told[kind].at_s = now_s;
    (void)pthread_mutex_unlock(&lock);
    return news;
}

void expiring_warn(struct output *output, const struct expiring *expiring, bool expired)
{
    const uint64_t now_s = clock_wall_ms() / 1000;

    for (enum expiry_kind kind = 0; kind < EXPIRY_KINDS; kind++) {
        char name[PATH_MAX];
        const struct expiry expiry = find(expiring, kind, name);
        struct tally_diag text;

        if (!expiry_due(expiry, now_s) || (!expired && expiry.end_s <= now_s) ||
            !is_news(kind, expiry.end_s, now_s))
            continue;
        expiry_notice_text(kind, name, expiry, now_s, &text);
        output_note(output, "warning: %s", text.text);
    }
}
