/* A dry run takes a round trip, so there is one only for a command that would be printed. A
 * list prints no votes, and tries its other steps only if the person has a role for them. */
#include "auditor/review/review_advice.h"

#include <inttypes.h>
#include <string.h>

#include "auditor/review/candidates.h"
#include "auditor/review/forecast.h"
#include "base/scoped.h"
#include "base/text/text.h"
#include "crypto/hash.h"

enum {
    VOTERS_ASKED_MAX = 12,  /* for one request */
    NAMED_MAX = 3,          /* of the people for whom a request waits */
    OTHERS_TRIED_MAX = 8,   /* dry runs for other people, in one review */
    GRANTS_ADVISED_MAX = 5, /* the earliest roles and delegations, in one review */
};

/* It stands for the file that the user will give. An encoder refuses plain placeholders. */
#define ANY_DIGEST  "845e91831319e89c4d656bdb80c278ac09a7230d61e5dfd2e1b1fbb436ac8917"

#define RENEWED_FOR "90d" /* the suggested lifetime of a role or a delegation */

struct adviser {
    struct cluster cluster;
    const struct review_query *query;
    struct review_reader reader;
    const char *name;           /* of the person, without "principal/"; NULL: nobody */
    struct tally_signer signer; /* the person's key; without one, it has no name */
    struct candidates candidates;
    size_t others_tried;
    struct region *region;
    struct tally_diag *diag;
};

/* ---- forecasts ---- */

static struct forecast forecast_of(const char *command, const char *version,
                                   const char *environment)
{
    return (struct forecast){command,
                             .options = {{"version", version}, {"environment", environment}}};
}

static enum tally_err try_own(struct adviser *adviser, struct forecast forecast,
                              struct forecast_outcome *ret_outcome)
{
    const bool is_anybody = adviser->name == nullptr && !adviser->reader.cannot_sign;

    *ret_outcome = (struct forecast_outcome){.allowed = is_anybody, .why = ""};
    if (adviser->name == nullptr) return TALLY_OK;
    if (adviser->signer.name == nullptr)
        TRY(candidates_signer(&adviser->candidates, adviser->name, &adviser->signer));
    if (adviser->signer.name == nullptr) return TALLY_OK;
    forecast.signers[0] = adviser->signer;
    return forecast_run(adviser->cluster, &forecast, adviser->region, ret_outcome,
                        adviser->diag);
}

static const char *command_line(const struct adviser *adviser, const char *command,
                                const char *arguments)
{
    return region_printf(adviser->region, "tally %s %s%s", command, arguments,
                         adviser->reader.options);
}

/* Sets *command if the ledger would allow it. */
static enum tally_err advise(struct adviser *adviser, struct forecast forecast,
                             const char *arguments, const char **command)
{
    struct forecast_outcome outcome;

    TRY(try_own(adviser, forecast, &outcome));
    if (outcome.allowed) *command = command_line(adviser, forecast.command, arguments);
    return TALLY_OK;
}

static enum tally_err has_role_for(struct adviser *adviser, enum event_type type,
                                   const char *subject, bool *ret_has)
{
    struct dossier_texts names = {};

    if (adviser->name != nullptr)
        TRY(candidates_for(&adviser->candidates,
                           (struct candidate_step){type, .subject = subject}, &names));
    *ret_has = adviser->name == nullptr || text_among(adviser->name, names.items, names.count);
    return TALLY_OK;
}

/* Finds up to `most` other people who could be the command's actor, or its second signer. */
static enum tally_err try_others(struct adviser *adviser, struct forecast forecast,
                                 struct candidate_step step, size_t most,
                                 struct review_people *ret_people)
{
    struct tally_signer *other = &forecast.signers[step.consents ? 1 : 0];
    struct review_people people = {};
    struct dossier_texts names;
    size_t at = 0;

    TRY(candidates_for(&adviser->candidates, step, &names));
    forecast.signers[0] = adviser->signer;
    for (; at < names.count && people.names.count < most &&
           adviser->others_tried < OTHERS_TRIED_MAX;
         at++) {
        struct forecast_outcome outcome;

        if (text_same(names.items[at], adviser->name)) continue;
        TRY(candidates_signer(&adviser->candidates, names.items[at], other));
        if (other->name == nullptr) continue;
        adviser->others_tried++;
        TRY(forecast_run(adviser->cluster, &forecast, adviser->region, &outcome,
                         adviser->diag));
        if (outcome.allowed)
            dossier_texts_add(&people.names, adviser->region, "%s", other->name);
    }
    people.is_complete = at == names.count;
    *ret_people = people;
    return TALLY_OK;
}

/* ---- for whom a request waits ---- */

struct request_state {
    bool is_open; /* and it can be completed */
    bool waits;   /* for the vote of the person */
};

/* `name` may be NULL. */
static enum tally_err ask_request(struct adviser *adviser, const char *version,
                                  const char *environment, const char *name,
                                  struct request_state *ret_state)
{
    const struct cluster cluster = adviser->cluster;
    const struct tally_approvals_query query = {
        .version = version,
        .environment = environment,
        .person = name == nullptr ? "" : region_printf(adviser->region, "principal/%s", name)};
    const struct tally_approvals_result *result = nullptr;
    const enum tally_err err =
        cluster.calls->approvals(cluster.client, &query, &result, adviser->diag);

    *ret_state = (struct request_state){};
    if (err != TALLY_OK) return cluster_tolerate(cluster, err);
    for (size_t i = 0; i < result->approvals_count; i++) {
        const struct tally_approval *row = &result->approvals[i];

        if (!hash_is_zero((const struct tally_hash *)row->request) && row->stuck[0] == '\0')
            *ret_state = (struct request_state){.is_open = true, .waits = row->waits};
    }
    cluster.calls->free_result(result);
    return TALLY_OK;
}

static enum tally_err find_voters(struct adviser *adviser, const struct review_heading *heading,
                                  struct review_people *ret_people)
{
    const struct candidate_step vote = {EVENT_STAGE_TRANSITIONED, heading->version, true};
    struct review_people people = {};
    struct dossier_texts names;
    size_t at = 0;

    TRY(candidates_for(&adviser->candidates, vote, &names));
    for (; at < names.count && at < VOTERS_ASKED_MAX; at++) {
        struct request_state state;

        TRY(ask_request(adviser, heading->version, heading->environment, names.items[at],
                        &state));
        if (!state.waits || text_same(names.items[at], adviser->name)) continue;
        if (people.names.count == NAMED_MAX) break;
        dossier_texts_add(&people.names, adviser->region, "%s", names.items[at]);
    }
    people.is_complete = at == names.count;
    *ret_people = people;
    return TALLY_OK;
}

static enum tally_err name_others(struct adviser *adviser, struct review_request *request)
{
    const struct review_heading *heading = &request->heading;
    struct review_advice *advice = &request->advice;

    if (adviser->name == nullptr || advice->promote != nullptr) return TALLY_OK;
    if (request->votes_missing > 0 && request->turn == REVIEW_WAITS) return TALLY_OK;
    if (request->votes_missing > 0) {
        advice->waits_for = REVIEW_FOR_VOTES;
        return find_voters(adviser, heading, &advice->others);
    }
    if (!review_meets_policy(request)) return TALLY_OK;
    advice->waits_for = REVIEW_FOR_PROMOTION;
    return try_others(
        adviser, forecast_of("promote", heading->version, heading->environment),
        (struct candidate_step){EVENT_STAGE_TRANSITIONED, .subject = heading->version},
        NAMED_MAX, &advice->others);
}

/* ---- requests ---- */

static enum tally_err advise_vote(struct adviser *adviser, struct review_request *request)
{
    const struct review_heading *heading = &request->heading;
    struct forecast rejection = forecast_of("reject", heading->version, heading->environment);
    struct forecast_outcome outcome;

    if (request->turn != REVIEW_WAITS) return TALLY_OK;
    TRY(try_own(adviser, forecast_of("approve", heading->version, heading->environment),
                &outcome));
    if (outcome.allowed)
        request->advice.approve = command_line(adviser, "approve", heading->arguments);
    else if (adviser->name != nullptr)
        request->advice.denial = outcome.why;
    rejection.options[2] = (struct tally_option){"cause", "quality"};
    return advise(adviser, rejection,
                  region_printf(adviser->region, "%s --cause=CAUSE", heading->arguments),
                  &request->advice.reject);
}

static enum tally_err advise_promotion(struct adviser *adviser, struct review_request *request,
                                       bool has_page)
{
    const struct review_heading *heading = &request->heading;
    bool has_role = true;

    if (request->votes_missing > 0 || !review_meets_policy(request)) return TALLY_OK;
    if (!has_page)
        TRY(has_role_for(adviser, EVENT_STAGE_TRANSITIONED, heading->version, &has_role));
    if (!has_role) return TALLY_OK;
    return advise(adviser, forecast_of("promote", heading->version, heading->environment),
                  heading->arguments, &request->advice.promote);
}

/* The command must name the question if several are open. */
static enum tally_err advise_answer(struct adviser *adviser, struct review_request *request)
{
    const struct review_discussion *discussion = &request->discussion;
    const struct review_heading *heading = &request->heading;
    struct forecast forecast = forecast_of("answer", heading->version, heading->environment);
    const char *arguments = heading->arguments;

    if (!discussion->to_answer) return TALLY_OK;
    forecast.options[2] = (struct tally_option){"comment", "An answer."};
    for (size_t i = 0; discussion->unanswered > 1 && i < discussion->count; i++) {
        const struct review_message *message = &discussion->items[i];

        if (message->kind != REVIEW_OPEN_QUESTION ||
            text_same(message->act.by, adviser->query->person))
            continue;
        const char *number = region_printf(adviser->region, "%" PRIu64, message->index);

        forecast.options[3] = (struct tally_option){"question", number};
        arguments = region_printf(adviser->region, "%s --question=%s", arguments, number);
        break;
    }
    return advise(adviser, forecast,
                  region_printf(adviser->region, "%s --comment=TEXT", arguments),
                  &request->advice.answer);
}

static bool is_own(const struct adviser *adviser, const struct review_request *request)
{
    return text_same(request->heading.act.by, adviser->query->person);
}

static enum tally_err advise_request(struct adviser *adviser, struct review_request *request,
                                     bool has_page)
{
    request->advice.review = command_line(adviser, "pending", request->heading.arguments);
    if (has_page) TRY(advise_vote(adviser, request));
    TRY(advise_promotion(adviser, request, has_page));
    TRY(advise_answer(adviser, request));
    return has_page || is_own(adviser, request) ? name_others(adviser, request) : TALLY_OK;
}

/* With --conversions, a vote skips the requests that do not wait for it. */
static enum tally_err advise_group(struct adviser *adviser, struct review_request *first)
{
    const struct review_group *group = first->group;
    const char *arguments = region_printf(adviser->region, "%s --conversions --environment=%s",
                                          group->source, first->heading.environment);
    bool may_promote = true;

    for (size_t i = 0; i < group->count; i++) {
        const struct review_heading *heading = &first[i].heading;

        may_promote &= first[i].advice.promote != nullptr;
        if (first->advice.approve_group == nullptr && first[i].turn == REVIEW_WAITS &&
            first[i].votes_missing > 0)
            TRY(advise(adviser, forecast_of("approve", heading->version, heading->environment),
                       arguments, &first->advice.approve_group));
    }
    if (may_promote) first->advice.promote_group = command_line(adviser, "promote", arguments);
    return TALLY_OK;
}

static enum tally_err advise_requests(struct adviser *adviser, struct review *review)
{
    const bool has_pages = review_has_pages(adviser->query, review);

    for (size_t i = 0; i < review->requests_count; i++)
        TRY(advise_request(adviser, &review->requests[i], has_pages));
    for (size_t i = 0; i < review->requests_count; i++) {
        struct review_request *request = &review->requests[i];

        if (request->group != nullptr && (i == 0 || request[-1].group != request->group))
            TRY(advise_group(adviser, request));
    }
    for (size_t i = 0; i < review->stuck_count; i++) {
        struct review_stuck *stuck = &review->stuck[i];
        const struct review_heading *heading = &stuck->heading;

        TRY(advise(adviser,
                   forecast_of(stuck->may_ask_again ? "request" : "withdraw", heading->version,
                               heading->environment),
                   heading->arguments, &stuck->advice));
    }
    return TALLY_OK;
}

/* Keeps the person's own requests, and those that the person can promote. */
static enum tally_err select_unlisted(struct adviser *adviser, struct review *review)
{
    size_t kept = 0;

    for (size_t i = 0; i < review->unlisted_count; i++) {
        struct review_request *request = &review->unlisted[i];

        TRY(advise_request(adviser, request, false));
        if (is_own(adviser, request) || request->advice.promote != nullptr)
            review->unlisted[kept++] = *request;
    }
    review->unlisted_count = kept;
    review->hidden -= kept;
    return TALLY_OK;
}

/* ---- tasks and renewals ---- */

/* Sets *command if the ledger would allow it, alone or with a second signer for the step.
 * Otherwise it sets *denial. */
static enum tally_err advise_cosigned(struct adviser *adviser, struct forecast forecast,
                                      struct candidate_step step, const char *arguments,
                                      const char **command, const char **denial)
{
    struct review_people second = {};
    struct forecast_outcome outcome;

    TRY(try_own(adviser, forecast, &outcome));
    /* It is the policy that asks for a second administrator, and no precondition. */
    const bool may_lack_admin =
        step.type == EVENT_ROLE_GRANTED && !outcome.allowed && adviser->signer.name != nullptr;

    if (outcome.is_fixable || may_lack_admin)
        TRY(try_others(adviser, forecast, step, 1, &second));
    if (second.names.count > 0)
        arguments =
            region_printf(adviser->region, "%s --with=%s", arguments, second.names.items[0]);
    if (outcome.allowed || second.names.count > 0)
        *command = command_line(adviser, forecast.command, arguments);
    else
        *denial = outcome.why;
    return TALLY_OK;
}

static enum tally_err advise_duty(struct adviser *adviser, struct review_duty *duty)
{
    const struct review_duty_form *form = review_duty_form(duty->type);
    struct forecast forecast = {form->command,
                                .options = {{form->subject_option, duty->subject}}};
    const char *arguments = region_printf(adviser->region, "--%s=%s%s", form->subject_option,
                                          duty->subject, form->required);

    if (duty->type == EVENT_BREAKGLASS_OPENED) {
        forecast.options[1] = (struct tally_option){"finding", "justified"};
        forecast.options[2] = (struct tally_option){"report", ANY_DIGEST};
    } else if (duty->type == EVENT_ERASURE_REQUESTED) {
        forecast.options[1] = (struct tally_option){"method", "destroyed"};
    }
    return advise_cosigned(adviser, forecast,
                           (struct candidate_step){form->completed_by, duty->subject, true},
                           arguments, &duty->advice, &duty->denial);
}

static bool shows_all(const struct adviser *adviser)
{
    return adviser->query->all || adviser->name == nullptr;
}

/* A person with a role for a task sees its deadline even while the ledger denies its
 * completion, for example during a legal hold. */
static enum tally_err select_duties(struct adviser *adviser, struct review *review)
{
    size_t kept = 0;

    for (size_t i = 0; i < review->duties_count; i++) {
        struct review_duty *duty = &review->duties[i];
        bool has_role = false;

        TRY(has_role_for(adviser, review_duty_form(duty->type)->completed_by, duty->subject,
                         &has_role));
        if (has_role) TRY(advise_duty(adviser, duty));
        if (has_role || shows_all(adviser)) review->duties[kept++] = *duty;
    }
    review->hidden_tasks += review->duties_count - kept;
    review->duties_count = kept;
    return TALLY_OK;
}

static enum tally_err select_expiring(struct adviser *adviser, struct review *review)
{
    struct expiring_approvals *list = &review->expiring;
    size_t kept = 0;

    for (size_t i = 0; i < list->count; i++) {
        struct expiring_approval *item = &list->items[i];
        struct request_state state = {};
        bool has_role = false;

        if (item->is_superseded) {
            if (adviser->query->all) list->items[kept++] = *item;
            continue;
        }
        TRY(has_role_for(adviser, EVENT_APPROVAL_REQUESTED, item->version, &has_role));
        if (!has_role && !shows_all(adviser)) continue;
        TRY(ask_request(adviser, item->version, item->environment, nullptr, &state));
        item->is_requested = state.is_open;
        if (has_role && !state.is_open)
            TRY(advise(adviser, forecast_of("request", item->version, item->environment),
                       review_arguments(item->version, item->environment, adviser->region),
                       &item->command));
        list->items[kept++] = *item;
    }
    review->hidden_tasks += list->count - kept;
    list->count = kept;
    return TALLY_OK;
}

/* A valid scope or name needs quotes only for its wildcard. */
static enum tally_err advise_grant(struct adviser *adviser, struct expiring_grant *grant)
{
    const bool is_role = grant->role != nullptr;
    const char *name = text_last_segment(grant->principal), *denial = nullptr;
    const struct tally_option what = {is_role ? "role" : "events",
                                      is_role ? grant->role : grant->events};
    struct forecast forecast = {
        is_role ? "role grant" : "delegation grant",
        .options = {{"principal", name}, what, {"expires", RENEWED_FOR}}};
    const char *arguments = region_printf(adviser->region, "%s --%s=%s --expires=" RENEWED_FOR,
                                          name, what.name, what.value);

    if (grant->scope != nullptr) {
        const char *quote = strchr(grant->scope, '*') == nullptr ? "" : "'";

        forecast.options[3] = (struct tally_option){"scope", grant->scope};
        arguments = region_printf(adviser->region, "%s --scope=%s%s%s", arguments, quote,
                                  grant->scope, quote);
    }
    if (!is_role) return advise(adviser, forecast, arguments, &grant->command);
    return advise_cosigned(adviser, forecast,
                           (struct candidate_step){EVENT_ROLE_GRANTED, grant->principal, true},
                           arguments, &grant->command, &denial);
}

/* A grant concerns its holder, the person responsible for that, and whoever can renew it. */
static enum tally_err select_grants(struct adviser *adviser, struct review *review)
{
    struct expiring_grants *list = &review->grants;
    const char *person = adviser->query->person;
    size_t kept = 0, advised = 0;

    for (size_t i = 0; i < list->count; i++) {
        struct expiring_grant *grant = &list->items[i];
        const bool is_responsible =
            grant->responsible != nullptr && text_same(grant->responsible, person);
        bool may_renew = is_responsible || adviser->name == nullptr;

        if (grant->role != nullptr)
            TRY(has_role_for(adviser, EVENT_ROLE_GRANTED, grant->principal, &may_renew));
        if (may_renew && (adviser->name == nullptr || advised++ < GRANTS_ADVISED_MAX))
            TRY(cluster_tolerate(adviser->cluster, advise_grant(adviser, grant)));
        if (may_renew || is_responsible || shows_all(adviser) ||
            text_same(grant->principal, person))
            list->items[kept++] = *grant;
    }
    review->hidden_tasks += list->count - kept;
    list->count = kept;
    return TALLY_OK;
}

enum tally_err review_advise(struct cluster cluster, const struct review_query *query,
                             struct review_reader reader, struct review *review,
                             struct tally_diag *diag)
{
    const char *person = text_or_null(query->person);
    struct adviser adviser = {
        .cluster = cluster,
        .query = query,
        .reader = reader,
        .name = person == nullptr ? nullptr : text_last_segment(person),
        .candidates = {cluster, review->region, .diag = diag},
        .region = review->region,
        .diag = diag,
    };

    if (reader.signer != nullptr) adviser.signer = *reader.signer;
    TRY(cluster_tolerate(cluster, advise_requests(&adviser, review)));
    TRY(cluster_tolerate(cluster, select_unlisted(&adviser, review)));
    TRY(cluster_tolerate(cluster, select_duties(&adviser, review)));
    TRY(cluster_tolerate(cluster, select_grants(&adviser, review)));
    return select_expiring(&adviser, review);
}
