#include "server/console/download_order.h"

#include <string.h>

#include "auditor/report/approvals/register.h"
#include "base/count.h"
#include "base/text/text.h"
#include "server/api/routes.h"

enum parameter { FROM = 1, ENVIRONMENT = 2, FORMAT = 4, DOCUMENTS = 8 }; /* all take `to` */

static const struct offer {
    const char *name;
    const struct report_kind *kind;
    unsigned parameters;
    enum download_format format; /* the default */
} offers[] = {
    {"approvals", &report_approvals, FROM | ENVIRONMENT | FORMAT, DOWNLOAD_EXCEL},
    {"access", &report_access, FROM | FORMAT, DOWNLOAD_EXCEL},
    {"emergencies", &report_breakglass, FROM | ENVIRONMENT | FORMAT, DOWNLOAD_EXCEL},
    {"periods", &report_periods, FROM | ENVIRONMENT | FORMAT, DOWNLOAD_EXCEL},
    {"overdue", &report_overdue, ENVIRONMENT | FORMAT, DOWNLOAD_EXCEL},
    {"totals", &report_statement, FROM | ENVIRONMENT, DOWNLOAD_JSON},
    {"pack", &report_pack, FROM | ENVIRONMENT, DOWNLOAD_ZIP},
    {"log", &download_log, DOCUMENTS, DOWNLOAD_ZIP},
};

static enum tally_err find_offer(struct call *call, const struct offer **ret_offer)
{
    char list[128];
    struct text names = text_begin(list, sizeof list);

    for (size_t i = 0; i < COUNT(offers); i++) {
        *ret_offer = &offers[i];
        if (strcmp(offers[i].name, call_text(call, "report")) == 0) return TALLY_OK;
        text_put(&names, "%s%s", i == 0 ? "" : ", ", offers[i].name);
    }
    return call_fail(call, TALLY_E_INVALID, "there is no report '%.60s'; use one of %s",
                     call_text(call, "report"), list);
}

static enum tally_err refuse_others(struct call *call, const struct offer *offer)
{
    static const char *const names[] = {"from", "environment", "format", "documents"};

    for (size_t i = 0; i < COUNT(names); i++)
        if ((offer->parameters >> i & 1) == 0 && call_text(call, names[i]) != NULL)
            return call_fail(call, TALLY_E_INVALID, "'%s' does not apply to the download '%s'",
                             names[i], offer->name);
    return TALLY_OK;
}

/* Sets *position, unless the parameter is absent. */
static enum tally_err read_choice(struct call *call, const char *name,
                                  const char *const words[3], unsigned *position)
{
    const char *text = call_text(call, name);

    if (text == NULL) return TALLY_OK;
    for (*position = 0; *position < 3; ++*position)
        if (strcmp(words[*position], text) == 0) return TALLY_OK;
    return call_fail(call, TALLY_E_INVALID, "'%s' must be %s, %s or %s", name, words[0],
                     words[1], words[2]);
}

static enum tally_err read_interval(struct call *call, struct download_order *order)
{
    enum tally_err err = routes_read_time(call, "from", &order->has_from, &order->from_ms);

    if (err == TALLY_OK) err = routes_read_time(call, "to", &order->has_to, &order->to_ms);
    if (err != TALLY_OK || !order->has_to || order->from_ms < order->to_ms) return err;
    return call_fail(call, TALLY_E_INVALID,
                     "'to' must be later than 'from'; the interval includes 'from' and "
                     "excludes 'to'");
}

static enum tally_err require_trust(struct call *call, const char *what)
{
    if (call->api->settings.cluster.trust_file != NULL) return TALLY_OK;
    return call_fail(call, TALLY_E_NOT_FOUND,
                     "%s needs a trust file; ask the console's operator to start it with "
                     "--trust=FILE",
                     what);
}

enum tally_err download_order_read(struct call *call, struct download_order *ret_order)
{
    static const char *const formats[] = {
        [DOWNLOAD_EXCEL] = "excel", [DOWNLOAD_CSV] = "csv", [DOWNLOAD_JSON] = "json"};
    static const char *const amounts[] = {[DOWNLOAD_NO_DOCUMENTS] = "none",
                                          [DOWNLOAD_TEXTS] = "texts",
                                          [DOWNLOAD_ALL_DOCUMENTS] = "all"};
    const struct offer *offer = NULL;
    const char *environment = NULL;
    enum tally_err err = find_offer(call, &offer);
    unsigned format = offer->format, documents = DOWNLOAD_NO_DOCUMENTS;

    *ret_order = (struct download_order){.kind = offer->kind};
    if (err == TALLY_OK) err = refuse_others(call, offer);
    if (err == TALLY_OK) err = read_choice(call, "format", formats, &format);
    if (err == TALLY_OK) err = read_choice(call, "documents", amounts, &documents);
    if (err == TALLY_OK) err = read_interval(call, ret_order);
    if (err == TALLY_OK)
        err = call_subject(call, "environment", SUBJECT_ENVIRONMENT, &environment);
    if (err != TALLY_OK) return err;
    ret_order->format = format;
    ret_order->documents = documents;
    if (environment != NULL)
        (void)snprintf(ret_order->environment, sizeof ret_order->environment, "%s",
                       environment);
    if (offer->kind == &report_statement) return require_trust(call, "a statement");
    if (offer->kind != &report_pack) return TALLY_OK;
    if (environment == NULL)
        return call_fail(call, TALLY_E_INVALID, "the pack of an interval needs 'environment'");
    return require_trust(call, "an evidence pack");
}

enum tally_err download_order_read_version(struct call *call, struct download_order *ret_order)
{
    const char *subject = call_text(call, "subject");

    *ret_order = (struct download_order){.kind = &report_pack, .format = DOWNLOAD_ZIP};
    if (strlen(subject) > LIMIT_SUBJECT_SIZE)
        return call_fail(call, TALLY_E_INVALID, "'subject' is too long; use MODEL/VERSION");
    (void)snprintf(ret_order->version, sizeof ret_order->version, "%s", subject);
    return require_trust(call, "an evidence pack");
}

bool download_order_equal(const struct download_order *one, const struct download_order *other)
{
    return one->kind == other->kind && one->format == other->format &&
           one->documents == other->documents && one->has_from == other->has_from &&
           one->has_to == other->has_to && one->from_ms == other->from_ms &&
           one->to_ms == other->to_ms && strcmp(one->version, other->version) == 0 &&
           strcmp(one->environment, other->environment) == 0;
}
