/* The policy's view lists only a limited number of persons, and from feature level 7 on only
 * the authors who take part. The authors are therefore the union of the view's sets and of the
 * lists from which the rules fill them. */
#include "auditor/report/approvals/promotion.h"

#include <inttypes.h>
#include <stdlib.h>

#include "base/text/text.h"
#include "crypto/hash.h"
#include "governance/policy/policy_summary.h"
#include "governance/rules/release/requests.h"
#include "governance/state/recipe.h"
#include "governance/state/terms.h"

struct work {
    const struct event *event;
    const struct facts *facts;
    const struct policy *policy; /* NULL: none was in force, and there is no view */
    const struct policy_view *view;
    struct region *region;
    struct register_row *row;
    struct principal *person; /* scratch */
    enum tally_err err;       /* the first */
};

static bool keep_ok(struct work *work, enum tally_err err)
{
    if (work->err == TALLY_OK) work->err = err;
    return work->err == TALLY_OK;
}

/* ---- people ---- */

/* `party` is a principal, a giver or a named author (governance/state/people.h). */
static const char *principal_of(struct bytes party, char to[LIMIT_SUBJECT_SIZE + 1])
{
    size_t start = party.size;

    while (start > 0 && party.data[start - 1] != '/') start--;
    (void)snprintf(to, LIMIT_SUBJECT_SIZE + 1, "principal/%.*s", (int)(party.size - start),
                   (const char *)party.data + start);
    return to;
}
#define PRINCIPAL_OF(party) principal_of(party, (char[LIMIT_SUBJECT_SIZE + 1]){""})

static bool has(const struct row_texts *texts, const char *text)
{
    return text_among(text, texts->items, texts->count);
}

static void add_person(struct region *region, struct row_texts *people, struct bytes party)
{
    const char *principal = PRINCIPAL_OF(party);

    if (has(people, principal)) return;
    REGION_APPEND(region, people->items, people->count, region_strdup(region, principal));
}

static struct row_texts people_of(const struct parties *parties, struct region *region)
{
    struct row_texts people = {.count = 0};

    for (uint32_t i = 0; i < parties->count; i++)
        add_person(region, &people, parties->items[i]);
    return people;
}

struct row_texts promotion_parties(const struct facts *facts, struct region *region)
{
    return people_of(&facts->parties, region);
}

static void sort(struct row_texts *texts)
{
    if (texts->count > 1)
        qsort((void *)texts->items, texts->count, sizeof *texts->items, text_compare);
}

static bool is_human(struct work *work, struct bytes party)
{
    bool found = false;

    return keep_ok(work, principal_get(work->facts->entries, PRINCIPAL_OF(party), &found,
                                       work->person)) &&
           found && work->person->kind == POLICY_ACTOR_HUMAN;
}

static void put_authors(struct work *work)
{
    const struct names *lineage = &work->facts->usage.authors;
    const char *version = work->event->subject;
    struct row_texts *authors = &work->row->authors;
    struct about about;

    if (!keep_ok(work, about_get(work->facts->entries, version, strlen(version), &about)))
        return;
    for (uint32_t i = 0; i < about.authors_count; i++)
        add_person(work->region, authors, about.authors[i]);
    for (uint32_t i = 0; i < lineage->count; i++)
        add_person(work->region, authors, text_bytes(lineage->items[i]));
    for (uint32_t i = 0; work->policy != NULL && i < work->view->persons_count; i++)
        if (((work->view->authors | work->view->named_authors) >> i & 1) != 0)
            add_person(work->region, authors, text_bytes(work->view->persons[i].id));
    sort(authors);
}

/* A signature on the promotion itself can fill an approval seat, as a vote does. */
static bool signature_counts(const struct work *work, const struct policy_approval *signature)
{
    struct policy_approval void_one = *signature;

    if (votes_has_lapsed(work->view, signature) ||
        !policy_vote_counts(work->policy, work->view, signature))
        return false;
    /* Where no rule asks for approvals, even a stale one is said to count. */
    void_one.stale = true;
    return signature->meaning == POLICY_MEANING_APPROVE ||
           !policy_vote_counts(work->policy, work->view, &void_one);
}

/* The terms of older feature levels also list votes that did not count. */
static void put_approvers(struct work *work, const struct terms *terms)
{
    const struct facts *facts = work->facts;
    struct row_texts *approvers = &work->row->approvers;

    for (uint32_t i = 0; terms_automatic(terms) && i < terms->voters_count; i++)
        add_person(work->region, approvers, text_bytes(terms->voters[i].principal));
    for (uint32_t i = 0; i < facts->approvals_count; i++)
        if (work->policy == NULL || votes_is_counted(facts, facts->approvals[i].index))
            add_person(work->region, approvers, facts->approvals[i].by);
    for (uint32_t i = 0;
         work->policy != NULL && i + facts->approvals_count < work->view->approvals_count;
         i++) {
        const struct policy_approval *signature = &work->view->approvals[i];

        if (signature_counts(work, signature))
            add_person(work->region, approvers,
                       text_bytes(work->view->persons[signature->person].id));
    }
    sort(approvers);
}

/* ---- separation ---- */

/* Only a machine's own statement says who started its job. */
static bool hides_a_person(struct work *work, const struct registration *registration,
                           struct bytes party)
{
    char prefix[sizeof NAMED_AUTHOR + LIMIT_SUBJECT_SIZE + 1];

    if (is_human(work, party)) return false;
    (void)snprintf(prefix, sizeof prefix, NAMED_AUTHOR "%s/",
                   text_last_segment(PRINCIPAL_OF(party)));
    for (uint32_t i = 0; i < registration->authors.count; i++) {
        const char *author = registration->authors.items[i];

        if (text_begins(author, prefix) && is_human(work, text_bytes(author))) return false;
    }
    return true;
}

/* Returns a machine that registered or trained the item or first registered its weights, and
 * named no person as an author of the item. */
static struct bytes find_machine(struct work *work, const struct provenance_item *item)
{
    struct about about;

    if (!keep_ok(work,
                 about_get(work->facts->entries, item->subject, strlen(item->subject), &about)))
        return (struct bytes){0};
    for (uint32_t i = 0; i < about.authors_count; i++)
        if (hides_a_person(work, &item->registration, about.authors[i]))
            return about.authors[i];
    for (uint32_t i = 0; i < item->registration.own_count; i++) {
        const struct names *makers = &item->contents[i].makers;

        for (uint32_t k = 0; k < makers->count; k++)
            if (hides_a_person(work, &item->registration, text_bytes(makers->items[k])))
                return text_bytes(makers->items[k]);
    }
    return (struct bytes){0};
}

/* Returns why an author may be missing from the list, or NULL. */
static const char *find_unnamed(struct work *work)
{
    const struct facts *facts = work->facts;
    struct provenance provenance = facts->usage.provenance;

    if (!facts->usage.known &&
        !keep_ok(work, provenance_read(facts->entries, facts->governance.level,
                                       work->event->subject, NULL, NULL, &provenance)))
        return NULL;
    for (uint32_t i = 0; i < provenance.count && work->err == TALLY_OK; i++) {
        const struct provenance_item *item = &provenance.items[i];

        if (i > 0 && !provenance_is_ancestor(item)) continue;
        const struct bytes machine = find_machine(work, item);

        if (machine.size == 0) continue;
        return region_printf(work->region,
                             "%s is not a person, and recorded %s%s without naming an author",
                             PRINCIPAL_OF(machine), i == 0 ? "the version" : "the source ",
                             i == 0 ? "" : item->subject);
    }
    return NULL;
}

static const char *find_author(const struct register_row *row, const struct row_texts *people)
{
    for (size_t i = 0; i < people->count; i++)
        if (has(&row->authors, people->items[i])) return people->items[i];
    return NULL;
}

/* Where nobody voted, the promotion itself was the decision. */
static void put_separation(struct work *work)
{
    struct register_row *row = work->row;
    const bool has_votes = row->approvers.count > 0;
    const char *both = find_author(row, has_votes ? &row->approvers : &row->promoters);

    if (both != NULL) {
        row->separation = SEPARATION_NO;
        row->separation_why =
            region_printf(work->region, "%s is an author and %s", both,
                          has_votes ? "an approver" : "promoted the version without a vote");
        return;
    }
    row->separation_why = find_unnamed(work);
    if (row->separation_why == NULL && !has_votes &&
        !is_human(work, text_bytes(work->event->actor)))
        row->separation_why = "nobody voted, and no person promoted the version";
    row->separation = row->separation_why == NULL ? SEPARATION_YES : SEPARATION_NOT_KNOWN;
    if (row->separation == SEPARATION_YES && !has_votes)
        row->separation_why = "nobody voted; the person who promoted the version is no author";
}

/* ---- the rule and the results ---- */

static void put_rule(struct work *work)
{
    const struct policy_view *view = work->view;
    struct register_row *row = work->row;
    struct policy_decision decision;
    struct policy_summary summary;

    if (work->policy == NULL) {
        row->rule = "no policy was in force";
        return;
    }
    const struct promotion_facts known = {
        .subject = view->subject,
        .environment = view->environment,
        .by_recipe = view->by_recipe,
        .environment_kind = view->environment_kind == NULL ? "" : view->environment_kind,
        .tier = view->tier,
        .tier_is_exact = view->tier != 0,
        .kind = view->kind,
        .actor = view->persons[view->actor].kind,
        .data_class = view->data_class,
        .knows_ancestors = true,
        .ancestors_count = view->ancestors_count,
        .ancestor_kinds = view->ancestor_kinds,
        .ancestors = view->ancestors};

    policy_summarise(work->policy, &known, &summary);
    policy_decide(work->policy, view, &decision, NULL);
    row->rule = region_strdup(work->region, summary.text);
    row->policy = (struct optional_number){true, work->facts->in_force->version};
    for (uint32_t i = 0; i < work->policy->rules_count; i++) {
        const struct policy_rule *rule = &work->policy->rules[i];

        if (rule->id == decision.permitted_by ||
            (rule->effect == POLICY_EFFECT_REQUIRE && policy_matches(work->policy, rule, view)))
            REGION_APPEND(work->region, row->rules.items, row->rules.count,
                          region_strdup(work->region, rule->name));
    }
}

static int compare_passes(const void *a, const void *b)
{
    const struct approval_pass *one = a, *other = b;

    return (one->index > other->index) - (one->index < other->index);
}

/* The terms list a result once for each requirement that it met. */
static void put_results(struct work *work, struct terms *terms)
{
    struct row_texts *results = &work->row->results;

    if (terms->passes_count > 1)
        qsort(terms->passes, terms->passes_count, sizeof *terms->passes, compare_passes);
    for (uint32_t i = 0; i < terms->passes_count; i++) {
        const struct approval_pass *pass = &terms->passes[i];

        if (i > 0 && pass->index == pass[-1].index) continue;
        REGION_APPEND(work->region, results->items, results->count,
                      region_printf(work->region, "%" PRIu64 ":%s:%s", pass->index,
                                    policy_word_text(POLICY_WORD_EVIDENCE, pass->kind),
                                    pass->suite));
    }
}

/* The rules treat the proposers of a recipe as the requesters of its approvals. */
static void put_request(struct work *work, const struct terms *terms,
                        struct tally_hash *ret_name)
{
    const struct facts *facts = work->facts;
    struct register_row *row = work->row;
    struct event_position position;
    struct recipe_entry recipe;
    bool found = false;

    if (terms_automatic(terms)) {
        row->recipe = region_strdup(work->region, terms->recipe);
        if (keep_ok(work, recipe_entry_get(facts->entries, terms->recipe, &recipe)))
            row->requesters = people_of(&recipe.by, work->region);
    }
    if (hash_is_zero(&work->event->transition.request)) return;
    *ret_name = facts->request.name;
    row->requesters = people_of(&facts->request.by, work->region);
    if (keep_ok(work, event_position_get(facts->entries, ret_name, &found, &position)) && found)
        row->request_index = (struct optional_number){true, position.index};
}

enum tally_err promotion_describe(const struct event *event, const struct facts *facts,
                                  struct region *region, struct register_row *row,
                                  struct tally_hash *ret_request)
{
    struct work work = {.event = event,
                        .facts = facts,
                        .policy = facts->facts.governed.policy,
                        .view = &facts->view.view,
                        .region = region,
                        .row = row,
                        .person = arena_alloc(facts->entries->arena, sizeof *work.person)};
    struct terms terms;

    *ret_request = (struct tally_hash){{0}};
    if (work.person == NULL) return TALLY_E_NO_MEMORY;
    if (!keep_ok(&work, terms_get(facts->entries, event->subject,
                                  text_bytes(event->environment), &terms)))
        return work.err;
    row->promoters = promotion_parties(facts, region);
    row->expires_ms = terms.expires_ms;
    put_authors(&work);
    put_request(&work, &terms, ret_request);
    put_approvers(&work, &terms);
    put_separation(&work);
    put_rule(&work);
    put_results(&work, &terms);
    return work.err;
}
