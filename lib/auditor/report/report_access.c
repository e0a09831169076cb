/* The report `access`: who had which keys, roles, delegations and read access, and when. */
#include "auditor/report/report_access.h"

#include "auditor/report/access_spans.h"
#include "auditor/report/report.h"
#include "client/read/delegations.h"
#include "governance/state/people.h"
#include "ledger/views/delegations.h"

static const struct row_column columns[] = {
    {"principal", TEXT_AT(struct span, holding.principal)},
    {"what", WORD_AT(struct span, holding.what, held_words)},
    {"name", TEXT_AT(struct span, holding.name)},
    {"scope", TEXT_AT(struct span, holding.scope)},
    {"from", TIME_AT(struct span, from.time_ms)},
    {"until", TIME_AT(struct span, until.time_ms)},
    {"note", TEXT_AT(struct span, note)},
    {"from_index", OPTIONAL_NUMBER_AT(struct span, from.index)},
    {"from_by", TEXT_AT(struct span, from.actor)},
    {"expires", TIME_AT(struct span, holding.expires_ms)},
    {"until_index", OPTIONAL_NUMBER_AT(struct span, until.index)},
    {"until_by", TEXT_AT(struct span, until.actor)},
};
static const char *const json_order[] = {
    "what",    "principal",   "name",  "scope",    "from_index", "from", "from_by",
    "expires", "until_index", "until", "until_by", "note",       NULL};
static const struct row_layout layout = {ROW_LAYOUT(struct span, columns), .head_count = 7,
                                         .json_order = json_order};

static enum tally_err access_record(struct report *report, const struct replay_item *item)
{
    struct access *access = report->state;

    access->region = report->region;
    access->lists_authorities = true;
    access_add(access, item);
    return TALLY_OK;
}

/* The ledger does not store when a delegation lapsed, so the span only gets a note. */
static enum tally_err note_lapse(struct report *report, struct span *span)
{
    struct delegation_validity delegation = {.lapsed = false};
    const enum tally_err err =
        delegation_view(report_entries(report), span->holding.principal, span->from.index.value,
                        report_now(report), &delegation);

    if (err == TALLY_OK && delegation.lapsed)
        span->note = region_printf(report->region, "lapsed, because its giver %s",
                                   delegation_lapse_text(delegation.status));
    return err;
}

static enum tally_err note_compromise(struct report *report, struct span *span)
{
    bool compromised = false;
    const enum tally_err err = replay_compromised(report->replay, span->from.index.value,
                                                  &compromised, &report->refusal);

    if (compromised)
        span->note = region_printf(report->region, "%s%sdepends on a compromised key",
                                   span->note, span->note[0] == '\0' ? "" : "; ");
    return err;
}

/* A suspension stays in force while the principal's newest reinstatement depends on a
 * compromised key. */
static enum tally_err note_void_reinstatement(struct report *report, struct span *span)
{
    struct principal principal;
    bool compromised = false, found = false;

    if (span->holding.what != HELD_SUSPENSION || !span->until.index.present) return TALLY_OK;
    const uint64_t index = span->until.index.value;
    enum tally_err err =
        replay_compromised(report->replay, index, &compromised, &report->refusal);

    if (err != TALLY_OK || !compromised) return err;
    span->note = "its reinstatement depends on a compromised key";
    err = principal_get(report_entries(report), span->holding.principal, &found, &principal);
    if (err == TALLY_OK && found && principal.reinstated_index == index)
        span->until = (struct bound){.actor = NULL};
    return err;
}

/* Marks the spans that do not count: lapsed delegations, and whatever depends on a compromised
 * key until it is confirmed. */
static enum tally_err access_state(struct report *report)
{
    const struct access *access = report->state;
    enum tally_err err = TALLY_OK;

    for (struct span *span = access->first; span != NULL && err == TALLY_OK;
         span = span->next) {
        if (span->holding.what == HELD_DELEGATION) err = note_lapse(report, span);
        if (err == TALLY_OK) err = note_void_reinstatement(report, span);
        if (err == TALLY_OK) err = note_compromise(report, span);
    }
    return err;
}

/* Returns principal/NAME if the ledger has that principal, or else "". */
static const char *principal_named(struct report *report, const char *name)
{
    const char *subject = region_printf(report->region, "principal/%s", name);

    return access_open_span(report->state, HELD_PRINCIPAL, subject) == NULL ? "" : subject;
}

/* Ends the span of a certificate that the ledger revokes, and returns the start of its note. */
static const char *judge_certificate(struct report *report, const struct read_credential *one,
                                     struct span *span)
{
    const char *serial = access_serial_text(report->state, one->serial);
    const struct span *revocation = access_open_span(report->state, HELD_REVOCATION, serial);
    const char *state = "";

    if (revocation != NULL) {
        span->until = revocation->from;
        state = "revoked; ";
    } else if (one->in_revocation_list) {
        state = "only readers.crl revokes it, so the nodes may still admit it; ";
    } else if (access_open_span(report->state, HELD_AUTHORITY, one->authority) == NULL) {
        state = "the ledger does not list its authority now; ";
    }
    return region_printf(report->region, "%sserial %s; ", state, serial);
}

static void add_credential(struct report *report, const struct read_credential *one,
                           const text_set *suspended)
{
    struct access *access = report->state;
    const enum held what = one->authority == NULL ? HELD_TOKEN : HELD_CERTIFICATE;
    const char *person = principal_named(report, one->person),
               *namesake = principal_named(report, one->name), *warning = "";

    access_add_credential(access,
                          (struct holding){what, person[0] == '\0' ? namesake : person,
                                           one->name, one->scope, one->expires_ms},
                          one->issued_ms);
    struct span *span = access->last;
    const char *state = what == HELD_TOKEN ? "" : judge_certificate(report, one, span);

    if (span_end_ms(span) > report_now(report) &&
        (MAP_GET(suspended, person) != NULL || MAP_GET(suspended, namesake) != NULL))
        warning = "refused while its holder is suspended, except for checks; ";
    span->note = region_printf(report->region, "%s%sread from '%s', not proven by the ledger",
                               warning, state, one->file);
}

static void add_account(struct report *report, const struct read_credential *one,
                        const text_set *suspended)
{
    struct access *access = report->state;
    const bool bound = one->person[0] != '\0';
    const char *person =
        bound ? region_printf(report->region, "principal/%s", one->person) : "";

    access_add_credential(access,
                          (struct holding){bound ? HELD_ACCOUNT : HELD_BLOCKED_ACCOUNT, person,
                                           one->name, one->scope, 0},
                          one->issued_ms);
    access->last->note = region_printf(
        report->region, "%sread from '%s', not proven by the ledger",
        MAP_GET(suspended, person) != NULL ? "refused while its holder is suspended; " : "",
        one->file);
}

static const char *unseen_files(struct report *report, const char *paths, const char *option)
{
    return paths == NULL ? option : region_printf(report->region, "outside %s", paths);
}

static void add_read_access(struct report *report, const struct read_credentials *all)
{
    const struct access *access = report->state;
    text_set suspended = {0};

    for (const struct span *span = access->first; span != NULL; span = span->next)
        if (span->holding.what == HELD_SUSPENSION && !span->until.index.present)
            (void)text_set_add(report->region, &suspended, span->holding.principal);
    for (size_t i = 0; i < all->count; i++)
        (all->items[i].is_account ? add_account : add_credential)(report, &all->items[i],
                                                                  &suspended);
    report->reading =
        access->restricted
            ? "restricted at the end of the log: the nodes require a reader certificate"
            : "open at the end of the log: anyone who reaches a node reads it, unless the "
              "node's configuration has 'readers'";
    /* Without an accounts file, "sign-ins" covers the bound accounts. */
    const char *accounts =
        all->account_files == NULL
            ? ""
            : region_printf(report->region, "bound accounts outside %s, ", all->account_files);

    report->unseen =
        region_printf(report->region,
                      "reader certificates %s, tokens %s, %srevoked tokens, access links, "
                      "sign-ins, and whomever the configuration of a node or server admits",
                      unseen_files(report, all->authorities, "(pass --authority)"),
                      unseen_files(report, all->token_files, "(pass --tokens)"), accounts);
}

/* Keeps only the spans that overlap the interval. */
static enum tally_err access_end(struct report *report)
{
    const struct access *access = report->state;
    enum tally_err err = TALLY_OK;

    if (report->credentials != NULL) add_read_access(report, report->credentials);
    for (struct span *span = access->first; span != NULL && err == TALLY_OK;
         span = span->next) {
        if (report->has_to && span->from.time_ms >= report->to_ms) continue;
        if (report->has_from && span_end_ms(span) <= report->from_ms) continue;
        err = report_add(report, span);
    }
    return err;
}

const struct report_kind report_access = {.command = "report access",
                                          .layout = &layout,
                                          .state_size = sizeof(struct access),
                                          .types = access_types,
                                          .record = access_record,
                                          .state = access_state,
                                          .end = access_end};
