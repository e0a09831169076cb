/* Classifies records, and builds the messages about them and about changed answers.
 *
 * A message depends only on the log, so every target and every replica gets the same one, with
 * the same id. Each string from the ledger enters the text through server/runtime/plain.h. The
 * text of a comment is never sent, because a message cannot be erased. */
#include "server/notify/message.h"

#include <inttypes.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "auditor/log/mirror/mirror.h"
#include "base/os/clock.h"
#include "base/text/inert.h"
#include "base/text/out_values.h"
#include "base/text/text.h"
#include "client/read/cause_json.h"
#include "crypto/hash.h"
#include "crypto/secret.h"
#include "formats/event/outcome.h"
#include "governance/state/registration.h"
#include "governance/state/serving.h"
#include "governance/state/stage.h"
#include "ledger/views/judged_results.h"
#include "ledger/views/service_words.h"
#include "output/out.h"
#include "program/allocated.h"
#include "server/runtime/plain.h"

/* ---- questions and answers about a request ---- */

enum { NAMES_IN_TEXT = 8 };

static void put_people(struct text *text, const char *before, const json_t *people)
{
    for (size_t i = 0; i < json_array_size(people) && i < NAMES_IN_TEXT; i++)
        delivery_put_quoted(text, i == 0 ? before : ", ",
                            json_string_value(json_array_get(people, i)) +
                                PRINCIPAL_PREFIX_SIZE);
}

/* Nobody is told of their own comment. */
static void add_person(json_t *people, const struct event *event, struct bytes person)
{
    json_t *name = json_stringn((const char *)person.data, person.size);

    if (!bytes_equal(person, text_bytes(event->actor)) && !out_has(people, name))
        out_push(people, json_incref(name));
    json_decref(name);
}

/* `author` is a party or a named author (governance/state/people.h). */
static void add_author(json_t *people, const struct event *event, const char *author)
{
    char principal[LIMIT_SUBJECT_SIZE + 1];

    (void)snprintf(principal, sizeof principal, "principal/%s", text_last_segment(author));
    add_person(people, event, text_bytes(author_is_named(author) ? principal : author));
}

static enum tally_err add_asker(struct notify_log *log, const struct event *event,
                                const struct tally_hash *question, json_t *people)
{
    struct tally_diag *diag = &log->report.refusal;
    struct arena *arena = arena_or_stop();
    struct replay_item item;
    uint64_t index = 0;
    enum tally_err err = mirror_find_event(log->reader, question, &index, diag);

    if (err == TALLY_OK) err = mirror_record(log->reader, index, arena, &item, diag);
    if (err == TALLY_OK) add_person(people, event, text_bytes(item.event.actor));
    arena_close(arena);
    return err;
}

/* Write the start of the message's text, set `waiting_for` in `data`, and copy the name of the
 * request's environment. `event` is an allowed approval.commented. */
static enum tally_err describe_comment(struct notify_log *log, const struct event *event,
                                       struct text *text, struct json_t *data,
                                       char ret_environment[LIMIT_NAME_SIZE + 1])
{
    const struct entries *entries = report_entries(&log->report);
    const struct event_ref *question = event_ref(event, REL_CAUSED_BY);
    struct request request = {.environment = text_bytes("")};
    json_t *people = json_array();
    bool found = false;
    enum tally_err err = request_get(entries, &event->transition.request, &found, &request);

    out_put(data, "waiting_for", people);
    if (err == TALLY_OK && question != NULL)
        err = add_asker(log, event, &question->event_hash, people);
    if (err == TALLY_OK && json_array_size(people) == 0) { /* a question, or an addition */
        struct registration version;

        err = registration_get(entries, event->subject, &version);
        for (uint32_t i = 0; i < request.by.count && err == TALLY_OK; i++)
            add_person(people, event, request.by.items[i]);
        for (uint32_t i = 0; err == TALLY_OK && i < version.authors.count; i++)
            add_author(people, event, version.authors.items[i]);
    }
    if (err != TALLY_OK) return err;
    (void)snprintf(ret_environment, LIMIT_NAME_SIZE + 1, "%.*s", (int)request.environment.size,
                   (const char *)request.environment.data);
    delivery_put_quoted(text, question == NULL ? "Question: " : "Answer: ", event->subject);
    delivery_put_quoted(text, " for ", ret_environment);
    put_people(text, ", to ", people);
    return err;
}

/* ---- classifying records ---- */

enum tally_err notify_log_open(struct output *output, const struct notify_settings *settings,
                               struct notify_log *ret_log)
{
    *ret_log =
        (struct notify_log){.settings = settings,
                            .principals = json_array(),
                            .service = {.periods.arena = arena_or_stop(), .forgets = true}};
    return report_open(output, NULL, &ret_log->report);
}

void notify_log_close(struct notify_log *log)
{
    report_close(&log->report);
    json_decref(log->principals);
    arena_close(log->service.periods.arena);
}

enum tally_err notify_log_prepare(struct notify_log *log, const struct replay_item *item)
{
    struct ledger_replay *replay = log->report.replay;
    struct tally_diag *diag = &log->report.refusal;
    const enum tally_err err = protections_prepare(&log->protections, replay, item, diag);

    return err == TALLY_OK ? service_replay_before(&log->service, replay, item, diag) : err;
}

enum tally_err notify_log_learn(struct notify_log *log, const struct replay_item *item)
{
    const struct event *event = &item->event;

    if (item->record.time_ms > log->report.last_ms) log->report.last_ms = item->record.time_ms;
    if (!report_allowed(item)) return TALLY_OK;
    if (event->type == EVENT_PRINCIPAL_REGISTERED)
        out_push(log->principals, json_string(event->subject));
    if (event->type == EVENT_LEDGER_GENESIS)
        for (uint32_t i = 0; i < event->genesis.principals_count; i++)
            out_pushf(log->principals, "principal/%s", event->genesis.principals[i].id);
    const enum tally_err err = protections_learn(&log->protections, log->report.arena, event);

    return err == TALLY_OK ? report_learn(&log->report, item) : err;
}

enum tally_err notify_topic_of(struct notify_log *log, const struct replay_item *item,
                               struct notify_topic *ret_topic, struct announcement *ret_how)
{
    const struct event *event = &item->event;
    const struct event_type_info *info = event_type_info(event->type);
    struct judgement judgement;
    struct request request;
    bool found = false;

    *ret_topic =
        (struct notify_topic){NOTIFY_DENIAL, info == NULL ? "" : info->name, event->subject};
    *ret_how = (struct announcement){.words = NULL};
    if (!report_allowed(item)) return TALLY_OK;
    enum tally_err err =
        judgement_of(report_entries(&log->report), event, item->record.index, &judgement);

    if (err == TALLY_OK && event->type == EVENT_APPROVAL_REQUESTED)
        err = request_get(report_entries(&log->report), &event->hash, &found, &request);
    /* A request that repeats an open one asks nobody for anything new. */
    const bool repeats = err == TALLY_OK && found && !hash_equal(&request.name, &event->hash);

    if (event->type == EVENT_APPROVAL_REQUESTED || event->type == EVENT_RECIPE_PROPOSED)
        ret_topic->type = repeats ? NOTIFY_RECORD : NOTIFY_REQUEST;
    else if (event->type == EVENT_APPROVAL_COMMENTED)
        ret_topic->type =
            event_ref(event, REL_CAUSED_BY) == NULL ? NOTIFY_QUESTION : NOTIFY_ANSWER;
    else if (event->type == EVENT_LEDGER_RECOVERED)
        ret_topic->type = NOTIFY_RECOVERY;
    else if (judgement.adverse || protections_is_adverse(event))
        ret_topic->type =
            event->type == EVENT_MONITORING_REPORTED ? NOTIFY_BREACH : NOTIFY_FAILURE;
    else if (err == TALLY_OK) {
        err = protections_classify(&log->protections, log->report.replay, item, ret_how,
                                   &log->report.refusal);
        ret_topic->type = ret_how->type;
    }
    return err;
}

/* ---- messages ---- */

/* Returns the address of a console page, or NULL if no console is configured. */
static json_t *link_to(const struct notify_settings *settings, const char *page)
{
    const char *console = settings->console.text;

    if (console == NULL) return NULL;
    return json_sprintf("%s%s#/%s", console, text_ends(console, "/") ? "" : "/", page);
}

/* Appends one percent-encoded segment of a page's address. */
static void put_segment(struct text *text, const char *segment, size_t size)
{
    text_put(text, "/");
    text_put_percent(text, segment, size, "-");
}

static void put_page(struct text *text, const struct notify_head *head)
{
    if (head->subject == NULL) {
        text_put(text, "record/%" PRIu64, head->index);
    } else if (head->environment != NULL) {
        const char *model = head->subject + strlen("model/");
        const char *version = strrchr(head->subject, '/') + 1;

        text_put(text, "review");
        put_segment(text, model, strcspn(model, "/"));
        put_segment(text, version, strlen(version));
        put_segment(text, head->environment, strlen(head->environment));
    } else if (head->subject[0] != '\0') {
        text_put(text, "subject");
        put_segment(text, head->subject, strlen(head->subject));
    }
}

json_t *notify_message_new(const struct notify_log *log, const struct notify_head *head,
                           json_t *data)
{
    const char *ledger = OUT_HEX(replay_ledger_id(log->report.replay)->bytes);
    char page[3 * (LIMIT_SUBJECT_SIZE + LIMIT_NAME_SIZE) + 32];
    struct text text = text_begin(page, sizeof page);

    put_page(&text, head);
    return json_pack("{s:o, s:s, s:o, s:s, s:s, s:o*, s:o}", "id",
                     json_sprintf("%.16s-%s", ledger, head->id), "type",
                     notify_type_names[head->type], "timestamp", out_json_time(head->time_ms),
                     "ledger", ledger, "text", head->text, "link", link_to(log->settings, page),
                     "data", data);
}

json_t *notify_message_test(const struct notify_settings *settings)
{
    return json_pack("{s:o, s:s, s:o, s:s, s:o*, s:{}}", "id",
                     json_sprintf("test-%016" PRIx64, secret_random_u64()), "type", "test",
                     "timestamp", out_json_time(clock_wall_ms()), "text",
                     "Test: this target can receive messages from Tally", "link",
                     link_to(settings, ""), "data");
}

static enum tally_err describe_request(struct notify_log *log, const struct event *event,
                                       struct text *text, json_t *data)
{
    json_t *waiting = json_array();
    enum tally_err err = TALLY_OK;

    out_put(data, "waiting_for", waiting);
    for (size_t i = 0; i < json_array_size(log->principals) && err == TALLY_OK; i++) {
        json_t *principal = json_array_get(log->principals, i);
        bool waits = false;

        err = replay_waits_for(log->report.replay, event, json_string_value(principal), &waits,
                               &log->report.refusal);
        if (waits) out_push(waiting, json_incref(principal));
    }
    const size_t count = json_array_size(waiting);

    delivery_put_quoted(text, "Approval requested: ", event->subject);
    if (event->type == EVENT_APPROVAL_REQUESTED)
        delivery_put_quoted(text, " for ", event->environment);
    put_people(text, " waits for ", waiting);
    if (count > NAMES_IN_TEXT) text_put(text, " and %zu more", count - NAMES_IN_TEXT);
    return err;
}

/* Describes a failure or a breach. */
static enum tally_err describe_result(struct notify_log *log, const struct replay_item *item,
                                      struct text *text, json_t *data)
{
    const struct event *event = &item->event;
    const bool monitors = event->type == EVENT_MONITORING_REPORTED;
    char miss[DELIVERY_TEXT_SIZE];
    struct judgement judgement;
    const enum tally_err err =
        judgement_of(report_entries(&log->report), event, item->record.index, &judgement);

    if (err != TALLY_OK) return err;
    delivery_put_quoted(text, monitors ? "Breach: " : "Failure: ", event->subject);
    if (event->type == EVENT_EVALUATION_RECORDED)
        delivery_put_quoted(text, " failed the suite ", event->judged.suite);
    else if (event_checks_data(event))
        delivery_put_quoted(text, " failed the check ", event->judged.check);
    else
        text_put(text, monitors ? " is outside its limits" : " has an attestation that failed");
    /* The text may have been shortened within a character, which JSON would refuse. */
    const struct bytes stored =
        bytes_of(judgement.miss, strnlen(judgement.miss, sizeof miss - 1));

    if (inert_copy(stored, false, miss) > 0) delivery_put_sentence(text, ", because ", miss);
    out_put(data, "missed_threshold", json_string(miss));
    return TALLY_OK;
}

static void describe_other(const struct event *event, const struct notify_topic *topic,
                           const char *words, const json_t *record, struct text *text)
{
    static const char *const headings[NOTIFY_TYPES] = {[NOTIFY_FINDING] = "Finding: ",
                                                       [NOTIFY_GOVERNANCE] = "Governance: ",
                                                       [NOTIFY_REVERSAL] = "Reversal: "};
    const char *status = out_text_in(json_object_get(record, "details"), "status");

    if (topic->type == NOTIFY_RECOVERY) {
        text_put(text,
                 "Recovery: the ledger was recovered with its first %" PRIu64
                 " records, and any later ones are lost",
                 event->recovered.size);
    } else if (words != NULL) {
        delivery_put_quoted(text, headings[topic->type], event->subject);
        text_put(text, "%s", words);
        if (status[0] != '\0') delivery_put_quoted(text, ", ", status);
    } else {
        text_put(text, topic->type == NOTIFY_DENIAL ? "Denied: " : "Recorded: ");
        if (topic->event[0] == '\0')
            text_put(text, "an event");
        else
            delivery_put_quoted(text, "", topic->event);
        delivery_put_quoted(text, " about ", event->subject);
        if (topic->type == NOTIFY_DENIAL)
            delivery_put_quoted(text, " failed the rules ",
                                out_text_in(record, "failed_rules"));
    }
}

static enum tally_err describe_monitored(struct notify_log *log, const struct event *event,
                                         struct text *text)
{
    const char *before = ": the report is about ";
    struct endpoint endpoint;
    const enum tally_err err =
        endpoint_get(report_entries(&log->report), event->subject, &endpoint);

    for (uint32_t i = 0; err == TALLY_OK && i < endpoint.count; i++) {
        const struct served *item = &endpoint.items[i];

        if (item->how != SERVED_LIVE) continue;
        if (!hash_equal(&item->manifest_root, &event->monitoring.manifest_root)) continue;
        delivery_put_quoted(text, before, item->version);
        before = ", ";
    }
    return err;
}

/* Names the versions that an allowed event concerns, if its subject is an endpoint or a
 * model. */
static enum tally_err describe_versions(struct notify_log *log, const struct replay_item *item,
                                        struct text *text)
{
    const struct event *event = &item->event;
    const struct service_change *change =
        service_replay_change(&log->service, item->record.index);
    char sentence[SERVICE_TEXT_SIZE];

    if (event->type == EVENT_MONITORING_REPORTED) return describe_monitored(log, event, text);
    if (event->type == EVENT_ALIAS_SET) {
        delivery_put_quoted(text, ": the alias ", event->alias.alias);
        delivery_put_quoted(text, " now points to ", event->alias.version);
    }
    if (change != NULL)
        delivery_put_sentence(text, ": ", service_change_text(change, sentence));
    return TALLY_OK;
}

enum tally_err notify_message_of(struct notify_log *log, const struct replay_item *item,
                                 const struct notify_topic *topic, const char *words,
                                 json_t **ret_message)
{
    char line[DELIVERY_TEXT_SIZE], id[NOTIFY_ID_SIZE];
    char discussed[LIMIT_NAME_SIZE + 1] = ""; /* the environment of a comment's request */
    struct text text = text_begin(line, sizeof line);
    json_t *record = event_row_json(&log->report, item, NULL);
    json_t *data = json_pack("{s:o}", "record", record);
    enum tally_err err = TALLY_OK;

    if (data == NULL) return TALLY_E_NO_MEMORY;
    if (topic->type == NOTIFY_REQUEST)
        err = describe_request(log, &item->event, &text, data);
    else if (topic->type == NOTIFY_QUESTION || topic->type == NOTIFY_ANSWER)
        err = describe_comment(log, &item->event, &text, data, discussed);
    else if (topic->type == NOTIFY_FAILURE || topic->type == NOTIFY_BREACH)
        err = describe_result(log, item, &text, data);
    else
        describe_other(&item->event, topic, words, record, &text);
    if (err == TALLY_OK && report_allowed(item)) err = describe_versions(log, item, &text);
    if (err != TALLY_OK) {
        json_decref(data);
        return err;
    }
    delivery_put_quoted(&text, "; by ", out_actor(item->event.actor));
    text_put(&text, ", record %" PRIu64, item->record.index);
    /* A recovery reuses indexes, so the id also contains the leaf hash. */
    (void)snprintf(id, sizeof id, "%" PRIu64 "-%.16s", item->record.index,
                   OUT_HEX(item->hash.bytes));
    struct notify_head head = {.id = id,
                               .type = topic->type,
                               .time_ms = item->record.time_ms,
                               .text = line,
                               .subject = topic->type == NOTIFY_REQUEST ? "" : NULL,
                               .index = item->record.index,
                               .environment = text_or_null(discussed)};

    if (topic->type == NOTIFY_REQUEST && item->event.type == EVENT_APPROVAL_REQUESTED)
        head.environment = item->event.environment;
    if (head.environment != NULL) head.subject = item->event.subject;
    *ret_message = notify_message_new(log, &head, data);
    return *ret_message == NULL ? TALLY_E_NO_MEMORY : TALLY_OK;
}

/* ---- changed answers ---- */

/* The id names the cause and the item. It does not depend on when the change was noticed. */
static void put_change_id(const struct answer_change *change, enum notify_type type,
                          char id[NOTIFY_ID_SIZE])
{
    const struct answer_item *item = change->item;
    char line[4 * LIMIT_SUBJECT_SIZE];
    struct text text = text_begin(line, sizeof line);
    struct tally_hash hash;

    text_put(&text, "%s %s %s %s %s", item->endpoint, item->alias, item->environment,
             item->model, OUT_HEX(item->root.bytes));
    if (change->record != NULL) text_put(&text, " %s", OUT_HEX(change->record->hash.bytes));
    hash_leaf((const uint8_t *)line, strlen(line), &hash);
    (void)snprintf(id, NOTIFY_ID_SIZE, "%s-%" PRIu64 "-%.32s", notify_type_names[type],
                   change->record != NULL ? change->size - 1 : change->time_ms,
                   OUT_HEX(hash.bytes));
}

json_t *notify_message_change(const struct notify_log *log, const struct answer_change *change)
{
    const struct answer_item *item = change->item;
    const struct tally_answer *answer = change->answer;
    const bool may_run = answer->check.answer == TALLY_OK;
    const enum notify_type type = may_run ? NOTIFY_ELIGIBLE : NOTIFY_INELIGIBLE;
    const char *place = item->endpoint[0] != '\0' ? item->endpoint : item->alias;
    char line[DELIVERY_TEXT_SIZE], why[DELIVERY_TEXT_SIZE], id[NOTIFY_ID_SIZE];
    const char *root = OUT_HEX(item->root.bytes);
    struct text text = text_begin(line, sizeof line);

    /* As for a missed threshold, the text may end within a character. */
    (void)inert_copy(bytes_of(answer->check.why, strnlen(answer->check.why, sizeof why - 1)),
                     false, why);
    delivery_put_quoted(&text, may_run ? "May run again: " : "May not run: ",
                        change->version[0] != '\0' ? change->version : root);
    delivery_put_quoted(&text, " in ", item->environment);
    /* An observation can be overdue, so it does not show that the artifact still serves. */
    const bool is_observed = item->model[0] == '\0' && item->endpoint[0] != '\0';

    delivery_put_quoted(&text, is_observed ? ", which was observed at " : ", which ", place);
    delivery_put_sentence(&text, is_observed ? ", because " : " serves, because ", why);
    if (change->record != NULL)
        text_put(&text, "; record %" PRIu64, change->size - 1);
    else
        text_put(&text, "; since %s", OUT_TIME_S(change->time_ms / 1000));
    put_change_id(change, type, id);
    const char *subject = change->version[0] != '\0' ? change->version : place;
    const struct notify_head head = {id, type, change->time_ms, line, .subject = subject};

    return notify_message_new(
        log, &head,
        json_pack("{s:s, s:s, s:s, s:s, s:s, s:s, s:o, s:s, s:o?}", "endpoint", item->endpoint,
                  "alias", item->alias, "environment", item->environment, "manifest_root", root,
                  "version", change->version, "reason", answer->reason, "cause",
                  cause_json(&answer->cause), "why", why, "index",
                  change->record != NULL ? out_json_number(change->size - 1) : NULL));
}
