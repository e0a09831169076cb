#include "server/notify/settings.h"

#include <jansson.h>
#include <string.h>

#include "auditor/report/monitoring.h"
#include "base/count.h"
#include "base/text/address.h"
#include "base/text/duration.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "formats/event/event_types.h"
#include "formats/record/validity.h"
#include "governance/authority/person.h"

enum { FILTERS_MAX = 256, DAY_MS = 24 * 60 * 60 * 1000 };

const char *const notify_type_names[NOTIFY_TYPES] = {
    "request",    "finding",  "failure",    "breach",   "mismatch", "denial",
    "deadline",   "recovery", "ineligible", "question", "answer",   "signature",
    "governance", "reversal", "eligible",   "record"};

static const char *const starts[] = {"now", "beginning", NULL};

#define FIELD(owner, member, kind, most)                                                       \
    .key = #member, .type = (kind), .min = 1, .max = (most),                                   \
    .offset = offsetof(struct owner, member)

static const struct config_field target_fields[] = {
    DELIVERY_TARGET_FIELDS,
    {FIELD(notify_target, types, CONFIG_TEXTS, FILTERS_MAX)},
    {FIELD(notify_target, events, CONFIG_TEXTS, FILTERS_MAX)},
    {FIELD(notify_target, subjects, CONFIG_TEXTS, FILTERS_MAX)},
    {FIELD(notify_target, waiting_for, CONFIG_TEXTS, FILTERS_MAX)},
    {FIELD(notify_target, start, CONFIG_CHOICE, 16), .choices = starts},
};
static const struct config_table target_table = {target_fields, COUNT(target_fields),
                                                 sizeof(struct notify_target)};
static const struct config_field fields[] = {
    {FIELD(notify_settings, state, CONFIG_PATH, 1024), .required = true},
    {FIELD(notify_settings, console, CONFIG_TEXT, 512)},
    {FIELD(notify_settings, metrics, CONFIG_TEXT, 256)},
    {FIELD(notify_settings, notice, CONFIG_TEXTS, NOTIFY_NOTICES_MAX)},
    {FIELD(notify_settings, monitoring_max_age, CONFIG_TEXT, 32)},
    {FIELD(notify_settings, targets, CONFIG_MAPS, NOTIFY_TARGETS_MAX), .required = true,
     .table = &target_table},
};
static const struct config_table table = {fields, COUNT(fields),
                                          offsetof(struct notify_settings, notices_ms)};
static const struct config_field section_fields[] = {
    {FIELD(notify_settings, enabled, CONFIG_BOOL, 1)},
    CONFIG_KEY("folder", struct notify_settings, state, PATH, .min = 1, .max = 1024),
    {FIELD(notify_settings, console, CONFIG_TEXT, 512)},
    {FIELD(notify_settings, notice, CONFIG_TEXTS, NOTIFY_NOTICES_MAX)},
    {FIELD(notify_settings, monitoring_max_age, CONFIG_TEXT, 32)},
    {FIELD(notify_settings, targets, CONFIG_MAPS, NOTIFY_TARGETS_MAX), .table = &target_table},
};
const struct config_table notify_section_table = {section_fields, COUNT(section_fields),
                                                  sizeof(struct notify_settings)};

/* ---- filters ---- */

static bool lists(const struct config_texts *list, const char *text)
{
    for (uint32_t i = 0; i < list->count; i++)
        if (strcmp(list->items[i].text, text) == 0) return true;
    return false;
}

/* A target that names event types gets them whatever their message type is. */
bool notify_wants_type(const struct notify_target *target, enum notify_type type)
{
    if (target->types.count > 0) return lists(&target->types, notify_type_names[type]);
    return type != NOTIFY_RECORD || target->events.count > 0;
}

bool notify_wants(const struct notify_target *target, const struct notify_topic *topic)
{
    bool covered = target->subjects.count == 0;

    if (!notify_wants_type(target, topic->type)) return false;
    if (topic->type == NOTIFY_RECOVERY) return true; /* it concerns every subject */
    for (uint32_t i = 0; i < target->subjects.count && !covered; i++)
        covered = role_covers(text_bytes(target->subjects.items[i].text), topic->subject);
    return covered && (target->events.count == 0 || lists(&target->events, topic->event));
}

bool notify_wants_any(const struct notify_target *target, struct notify_topic topic,
                      uint32_t also)
{
    const uint32_t types = also | UINT32_C(1) << topic.type;

    for (topic.type = 0; topic.type < NOTIFY_TYPES; topic.type++)
        if ((types >> topic.type & 1) != 0 && notify_wants(target, &topic)) return true;
    return false;
}

bool notify_wants_version(const struct notify_target *target, const char *version)
{
    bool names_models = false;

    for (uint32_t i = 0; i < target->subjects.count; i++) {
        const char *scope = target->subjects.items[i].text;

        if (role_covers(text_bytes(scope), version)) return true;
        names_models |= text_begins(scope, "model/");
    }
    return !names_models;
}

bool notify_wants_request(const struct notify_target *target, const json_t *principals)
{
    JSON_EACH (principals, item) {
        const char *subject = json_string_value(item);

        if (lists(&target->waiting_for, subject) ||
            lists(&target->waiting_for, subject + PRINCIPAL_PREFIX_SIZE))
            return true;
    }
    return target->waiting_for.count == 0;
}

/* ---- checks ---- */

static bool is_type(const char *text)
{
    return text_among(text, notify_type_names, NOTIFY_TYPES);
}

static bool is_event(const char *text)
{
    return event_type_named(text) != NULL;
}

static bool is_principal(const char *text)
{
    char subject[LIMIT_SUBJECT_SIZE + 1];

    return snprintf(subject, sizeof subject, "%s%s", strchr(text, '/') ? "" : "principal/",
                    text) < (int)sizeof subject &&
           event_subject_kind(subject, NULL) == SUBJECT_PRINCIPAL;
}

static void check_each(struct config *config, const struct config_texts *list,
                       bool (*valid)(const char *), const char *complaint)
{
    for (uint32_t i = 0; i < list->count; i++)
        if (!valid(list->items[i].text))
            config_fault(config, list->items[i].location, "'%s' %s", list->items[i].text,
                         complaint);
}

static void check_target(struct config *config, const struct notify_settings *settings,
                         size_t n)
{
    const struct notify_target *target = notify_target_at(settings, n);
    const struct config_text *name = &target->delivery.name;

    delivery_target_check(config, &target->delivery);
    for (size_t i = 0; i < n; i++)
        if (strcmp(notify_target_at(settings, i)->delivery.name.text, name->text) == 0)
            config_fault(config, name->location, "another target has the name '%s'",
                         name->text);
    check_each(config, &target->types, is_type,
               "is not a message type; use request, finding, failure, breach, mismatch, "
               "denial, deadline, recovery, ineligible, question, answer, signature, "
               "governance, reversal, eligible or record");
    check_each(config, &target->events, is_event,
               "is not an event type; run 'tally events' to list the types");
    check_each(config, &target->subjects, event_scope_valid,
               "is neither a subject, such as model/scorer, nor the first segments of one");
    check_each(config, &target->waiting_for, is_principal, "is not the id of a principal");
}

static void read_duration(struct config *config, struct config_text value, uint64_t *ret_ms)
{
    if (!duration_parse(value.text, ret_ms) || *ret_ms < 1000)
        config_fault(config, value.location,
                     "'%s' is not a duration of at least 1s, such as 14d", value.text);
}

void notify_settings_check(struct config *config, struct notify_settings *settings)
{
    const char *console = settings->console.text, *metrics = settings->metrics.text;
    struct config_text max_age = settings->monitoring_max_age;
    struct address address;

    if (metrics != NULL && !address_parse(metrics, &address))
        config_fault(config, settings->metrics.location,
                     "'%s' is not an IP address with a port, such as 127.0.0.1:7790", metrics);
    if (console != NULL) {
        bool plain = text_begins(console, "http://") || text_begins(console, "https://");

        for (const char *at = console; *at != '\0'; at++)
            plain = plain && *at > ' ' && *at <= '~' && strchr("?#@<>\"", *at) == NULL;
        if (!plain)
            config_fault(config, settings->console.location,
                         "'console' must be an address such as https://tally.example.com/, "
                         "without a user, a query or a fragment");
    }
    if (max_age.text == NULL) max_age.text = MONITORING_MAX_AGE;
    read_duration(config, max_age, &settings->monitoring_max_age_ms);
    for (uint32_t i = 0; i < settings->notice.count; i++)
        read_duration(config, settings->notice.items[i],
                      &settings->notices_ms[settings->notices_count++]);
    settings->has_default_notices = settings->notices_count == 0;
    if (settings->has_default_notices) {
        settings->notices_ms[settings->notices_count++] = DELEGATIONS_NOTICE_MS;
        settings->notices_ms[settings->notices_count++] = DAY_MS;
    }
    for (size_t i = 0; i < settings->targets.count; i++) check_target(config, settings, i);
}

enum tally_err notify_settings_load(struct output *output, const char *path,
                                    struct notify_settings *ret_settings)
{
    struct tally_diag diag = {""};

    *ret_settings = (struct notify_settings){.config = NULL};
    enum tally_err err = config_open(path, &ret_settings->config, &diag);

    if (err == TALLY_OK) err = config_read(ret_settings->config, &table, ret_settings);
    if (err == TALLY_OK) {
        notify_settings_check(ret_settings->config, ret_settings);
        err = config_result(ret_settings->config);
    }
    if (err == TALLY_E_MALFORMED && ret_settings->config != NULL)
        (void)fputs(config_faults(ret_settings->config), output->err);
    else if (err != TALLY_OK)
        (void)output_fail(output, err, &diag);
    return err;
}

void notify_settings_close(struct notify_settings *settings)
{
    config_close(settings->config);
}
