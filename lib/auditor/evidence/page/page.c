/* Generates the page: indexes the records, lists them, and calls the other sections in order.
 *
 * The page is a stored format. It is a function of the pack's files, of the code in this folder
 * and in pack/, and of formats that are themselves frozen: the encodings of events and
 * policies, the names of rules, the judgement of thresholds, the classes of files behind a
 * weight digest, the view of service periods, the summary of a policy, and compare/.
 * It must not call a report, the review or the live diff, whose wording is free to change;
 * tools/dev/layers.py enforces that, and tests/released verifies stored pages. */
#include "auditor/evidence/page/page.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "auditor/evidence/page/html.h"
#include "base/assert.h"
#include "base/count.h"
#include "base/text/text.h"
#include "crypto/hash.h"
#include "formats/event/event_inputs.h"
#include "governance/rule_table/rules.h"
#include "output/out.h"
#include "program/allocated.h"
#include "program/region.h"

char *page_time(uint64_t time_ms, char to[OUT_TIME_SIZE])
{
    (void)out_time_ms(time_ms, to);
    to[strlen("2026-12-19")] = ' ';
    to[strlen("2026-12-19 22:44:16")] = '\0';
    return to;
}

/* ---- indexing the records ---------------------------------------------------------------- */

struct page_event *page_entry(const struct page *page, const struct tally_hash *event)
{
    const json_t *position = json_object_get(page->hashes, OUT_HEX(event->bytes));

    return position == NULL ? NULL : &page->events[json_integer_value(position)];
}

struct page_event *page_record(const struct page *page, uint64_t index)
{
    const struct pack *pack = page->pack;
    /* The index is the first member of a record. */
    const struct pack_record *record =
        bsearch(&index, pack->records, pack->count, sizeof *record, pack_compare_numbers);

    return record == NULL ? NULL : &page->events[record - pack->records];
}

const struct page_event *page_policy(const struct page *page, uint64_t version)
{
    for (uint32_t i = page->pack->count; i-- > 0;)
        if (page->events[i].policy != NULL && page->events[i].policy_version == version)
            return &page->events[i];
    return NULL;
}

/* A policy that is pending, or was replaced while it was, has never been in force. A forged
 * policy replaces none, so the compromised keys must be known. */
static void learn_notice(struct page *page, struct page_event *to)
{
    static const struct page_words replaced = {
        EVENT_POLICY_PUBLISHED, PAGE_PEOPLE, "published", "publish",
        "version {version} of the policy, which was replaced before it took effect"};

    if (to->item->event.policy_published.delay_ms > page->pack->time_ms - to->time_ms)
        to->publishes = false;
    if (page_is_compromised(page, &to->item->record)) return;
    for (struct page_event *earlier = page->events; earlier < to; earlier++) {
        if (earlier->type != EVENT_POLICY_PUBLISHED || !earlier->allowed ||
            earlier->item->event.policy_published.delay_ms <= to->time_ms - earlier->time_ms)
            continue;
        earlier->publishes = false;
        earlier->words = &replaced;
    }
}

static void learn_notices(struct page *page)
{
    PAGE_EACH (page, event)
        if (event->allowed && event->type == EVENT_POLICY_PUBLISHED) learn_notice(page, event);
}

static void learn_policy(struct page *page, struct page_event *to)
{
    const struct event *event = &to->item->event;
    const bool founds = event->type == EVENT_LEDGER_GENESIS && event->genesis.policy.size > 0;
    struct tally_hash digest;

    if (!to->allowed || (!founds && event->type != EVENT_POLICY_PUBLISHED)) return;
    const struct bytes encoded =
        founds ? event->genesis.policy : event->policy_published.policy;
    struct policy *policy = region_alloc(page->region, sizeof *policy);

    to->policy = policy;
    to->policy_version = founds ? 1 : event->policy_published.version;
    to->publishes = !founds || page_has(page, EDITION_FOUNDING_POLICY);
    hash_sha256(encoded.data, encoded.size, &digest);
    if (to->publishes)
        out_put(page->policies, OUT_HEX(digest.bytes), out_json_number(to->index));
    page->err = policy_decode(encoded, region_arena(page->region), policy, NULL);
}

/* Indexes the hashes by which other records refer to this one. */
static void learn_hashes(struct page *page, uint32_t position, const struct replay_item *item)
{
    const struct event *event = &item->event;

    out_put(page->hashes, OUT_HEX(event->hash.bytes), json_integer(position));
    if (!item->record.event.decision.allowed) return;
    const struct event_artifact *artifact = event_own_artifact(event);

    if (artifact != NULL)
        out_put(page->roots, OUT_HEX(artifact->manifest_root.bytes),
                json_string(event->subject));
    if (event->type == EVENT_KEY_REVOKED && event->key_revoked.compromised)
        out_put(page->compromised, OUT_HEX(event->key_revoked.key_id.bytes),
                json_integer(position));
    (void)!event_each_key(event, out_put_owner, page->keys);
}

static void learn_record(struct page *page, uint32_t position)
{
    const struct pack_record *record = &page->pack->records[position];
    struct page_event *to = &page->events[position];
    const struct event *event = &record->item->event;

    to->item = record->item;
    to->index = record->index;
    to->time_ms = to->item->record.time_ms;
    to->type = event->type;
    to->group = page_group_of(page, event);
    to->allowed = to->item->record.event.decision.allowed;
    to->subject = event->subject;
    learn_hashes(page, position, to->item);
    learn_policy(page, to);
    if (page_has(page, EDITION_MEANINGS)) page_learn_meaning(page, event, to);
}

/* A retracted subject names a manifest root only if no other subject has that root. */
static void prefer_unretracted(struct page *page)
{
    PAGE_EACH (page, entry) {
        const struct event *event = &entry->item->event;

        if (entry->allowed && entry->retraction == NULL && event_own_artifact(event) != NULL)
            out_set_text(page->roots, OUT_HEX(event_own_artifact(event)->manifest_root.bytes),
                         event->subject);
    }
}

/* ---- the records ------------------------------------------------------------------------- */

void page_number(struct page *page, const char *before, uint64_t index, const char *after)
{
    page_put(page, "%s<a href=\"#r%llu\">%llu</a>%s", before, (unsigned long long)index,
             (unsigned long long)index, after);
}

void page_mark(struct page *page, uint64_t index)
{
    page_put(page, "\xc2\xa0<a class=mark href=\"#r%llu\">%llu</a>", (unsigned long long)index,
             (unsigned long long)index);
}

void page_separator(struct page *page, size_t position, size_t count)
{
    if (position > 0) (void)fputs(position + 1 == count ? " and " : ", ", page->to);
}

void page_rules(struct page *page, const struct record_decision *decision)
{
    const struct page_event *published = page_policy(page, decision->policy_version);
    char names[2048];
    struct text text = text_begin(names, sizeof names);

    for (uint32_t i = 0; i < decision->failed_rules_count; i++) {
        const uint16_t id = decision->failed_rules[i];
        const struct policy_rule *rule = published != NULL && id > RULES_OF_POLICY
                                             ? policy_rule_of(published->policy, id)
                                             : NULL;

        text_put(&text, "%s%s", i == 0 ? "" : " ", rule == NULL ? rule_name(id) : rule->name);
    }
    for (const char *c = names; *c != '\0'; c++)
        (void)fputs(*c == ' ' ? ", " : (const char[]){*c, '\0'}, page->to);
}

/* If the key was already compromised at this record, return the record that reports it. */
static const struct page_event *compromise_of(const struct page *page,
                                              const struct tally_hash *key_id, uint64_t index)
{
    const json_t *position = json_object_get(page->compromised, OUT_HEX(key_id->bytes));

    if (position == NULL) return NULL;
    const struct page_event *event = &page->events[json_integer_value(position)];
    return index < event->item->event.key_revoked.compromised_since || index >= event->index
               ? NULL
               : event;
}

bool page_is_compromised(const struct page *page, const struct record *record)
{
    for (uint32_t i = 0; i < record->event.signers_count; i++)
        if (compromise_of(page, &record->event.signers[i].key_id, record->index) != NULL)
            return true;
    return false;
}

void page_signers(struct page *page, const struct page_event *event)
{
    const struct replay_item *item = event->item;
    const struct record *record = &item->record;
    const uint64_t policy = record->event.decision.policy_version;
    char hex[OUT_HEX_SIZE];

    page_put(page, "<p class=signed>Signed by ");
    for (uint32_t i = 0; i < record->event.signers_count; i++) {
        const struct record_signer *signer = &record->event.signers[i];
        const char *whose = out_text_or_null(page->keys, out_hex(signer->key_id.bytes, hex));
        const char *meaning = event_meaning_name(signer->meaning);

        if (i > 0) page_put(page, ", ");
        page_actor(page, whose == NULL ? hex : whose);
        if (page_has(page, EDITION_REVISED_WORDING))
            page_put(page, " with the meaning \xe2\x80\x9c%s\xe2\x80\x9d", meaning);
        else
            page_put(page, " (%s)", meaning);
        if (signer->assertion != NULL)
            page_put(page, " by passkey (user %s, %s)",
                     webauthn_has_flag(signer->assertion, WEBAUTHN_USER_VERIFIED)
                         ? "verified"
                         : "not verified",
                     webauthn_has_flag(signer->assertion, WEBAUTHN_BACKUP_ELIGIBLE)
                         ? "may be synced"
                         : "device-bound");
        const struct page_event *reported = compromise_of(page, &signer->key_id, record->index);

        if (reported == NULL) continue;
        page_number(page, " <b class=denied>with a key that record ", reported->index, "");
        page_put(page, " %s</b>", page->edition->texts.compromised);
    }
    if (page_has(page, EDITION_ON_BEHALF_OF) && item->event.on_behalf_of[0] != '\0') {
        page_put(page, " \xc2\xb7 on behalf of ");
        page_actor(page, item->event.on_behalf_of);
    }
    const struct page_event *delegated = page_delegation_of(event);
    if (delegated != NULL) {
        page_put(page, " \xc2\xb7 within a delegation by ");
        page_actor(page, delegated->delegation->actor);
        page_mark(page, delegated->index);
    }
    if (policy > 0)
        page_put(page, " \xc2\xb7 %s version %llu of the policy", page->edition->texts.decided,
                 (unsigned long long)policy);
    page_put(page, "</p>\n");
}

static void put_record(struct page *page, const struct page_event *event)
{
    const struct replay_item *item = event->item;

    arena_reset(page->scratch);
    page_put(page,
             "<li id=r%llu%s><a class=number href=\"" PACK_RECEIPTS
             "/%llu.tlog-proof\">%llu</a><time>%s</time>\n<div><p>",
             (unsigned long long)event->index, event->allowed ? "" : " class=no",
             (unsigned long long)event->index, (unsigned long long)event->index,
             PAGE_TIME(event->time_ms) + strlen("2026-12-19 "));
    page_sentence(page, item);
    page_put(page, "</p>\n");
    if (!event->allowed) {
        page_put(page, "<p class=denied>%s ", page->edition->texts.denied_by);
        page_rules(page, &item->record.event.decision);
        page_put(page, "</p>\n");
    }
    page_details(page, item);
    page_quotes(page, event);
    page_signers(page, event);
    page_put(page, "</div></li>\n");
}

/* The records of these groups, with a line for each day. */
static void put_records(struct page *page, bool people)
{
    char day[OUT_TIME_SIZE] = "", time[OUT_TIME_SIZE];

    PAGE_EACH (page, event) {
        if ((event->group == PAGE_PEOPLE) != people) continue;
        page_time(event->time_ms, time)[strlen("2026-12-19")] = '\0';
        if (strcmp(day, time) != 0)
            page_put(page, "%s<h3>%s</h3>\n<ol class=records>\n",
                     day[0] == '\0' ? "" : "</ol>\n", time);
        memcpy(day, time, sizeof day);
        put_record(page, event);
    }
    (void)fputs(day[0] == '\0' ? "<p>None.</p>\n" : "</ol>\n", page->to);
}

/* ---- completeness and the checkpoint ----------------------------------------------------- */

const char *pack_tell_complete(const struct pack *pack, char to[PACK_TEXT_SIZE])
{
    const struct page_texts *texts = &page_edition(pack->edition)->texts;
    const char *asked = pack->question.subject;
    bool complete = false;

    for (uint32_t i = 0; i < pack->subjects_count; i++)
        complete |= pack->subjects[i].complete && strcmp(pack->subjects[i].name, asked) == 0;
    /* An environment's events are about its endpoints, and the pack may lack other
     * endpoints. */
    if (event_subject_kind(asked, NULL) == SUBJECT_VERSION)
        (void)snprintf(to, PACK_TEXT_SIZE, "%s",
                       complete ? texts->version_complete : texts->version_incomplete);
    else
        (void)snprintf(to, PACK_TEXT_SIZE, "%s %u of %u %s", texts->partly_before,
                       pack_count_complete(pack), pack->subjects_count, texts->partly_after);
    return to;
}

static void put_complete(struct page *page)
{
    const struct pack *pack = page->pack;

    page_put(page, "<section id=complete>\n<h2>%s</h2>\n", page->edition->texts.complete);
    page_recoveries(page);
    if (pack_count_complete(pack) == 0) {
        page_put(page, "<p>%s</p>\n", page->edition->texts.none_complete);
    } else {
        page_put(page,
                 "<p>%s Receipt <a href=\"" PACK_RECEIPTS
                 "/%llu.tlog-proof\">%llu</a> %s</p>\n<ul class=complete>\n",
                 page->edition->texts.listed_complete, (unsigned long long)pack->size - 1,
                 (unsigned long long)pack->size - 1, page->edition->texts.proves);
        for (uint32_t i = 0; i < pack->subjects_count; i++) {
            if (!pack->subjects[i].complete) continue;
            html_between(page->to, "<li>", pack->subjects[i].name, "");
            page_put(page, ": %llu</li>\n",
                     (unsigned long long)pack->subjects[i].story.records);
        }
        page_put(page, "</ul>\n");
    }
    if (page->edition->texts.findings != NULL)
        page_put(page, "<p>%s</p>\n", page->edition->texts.findings);
    page_put(page, "<p>%s</p>\n</section>\n", page->edition->texts.selection);
}

/* Escape each line separately, because html_text() would write a newline as [U+000A]. */
static void put_checkpoint(struct page *page)
{
    char *rest = region_strdup(page->region, (const char *)page->pack->checkpoint.data);

    page_put(page, "<section class=whole>\n<h2>%s</h2>\n<p>%s</p>\n<pre>",
             page->edition->texts.checkpoint, page->edition->texts.checkpoint_note);
    while (rest != NULL && *rest != '\0') {
        html_text(page->to, strsep(&rest, "\n"));
        (void)fputc('\n', page->to);
    }
    page_put(page, "</pre>\n</section>\n");
}

static void write_page(struct page *page)
{
    page->end = page->events + page->pack->count;
    for (uint32_t i = 0; i < page->pack->count && page->err == TALLY_OK; i++)
        learn_record(page, i);
    if (page->err != TALLY_OK) return;
    if (page_has(page, EDITION_PENDING_POLICIES)) learn_notices(page);
    prefer_unretracted(page);
    page_learn_names(page);
    if (page_has(page, EDITION_SERVICE_PERIODS)) page_learn_deployments(page);
    if (page_has(page, EDITION_APPROVAL_TERMS)) page_learn_approvals(page);
    page_opening(page);
    page_decisions(page);
    page_lineage(page);
    page_timeline(page);
    page_documents(page);
    page_put(page, "<section>\n<h2>%s</h2>\n<p>%s</p>\n", page->edition->texts.records,
             page->edition->texts.times);
    put_records(page, false);
    page_put(page, "</section>\n<section>\n<h2>%s</h2>\n", page->edition->texts.governance);
    put_records(page, true);
    page_put(page, "</section>\n");
    page_requirements(page);
    put_complete(page);
    page_omissions(page);
    put_checkpoint(page);
    page_put(page, "</body>\n</html>\n");
}

enum tally_err pack_page(const struct pack *pack, struct bytes *ret_page)
{
    ASSERT(edition_is_known(pack->edition));
    char *text = NULL;
    size_t size = 0;
    struct page page = {.to = allocated(open_memstream(&text, &size)),
                        .pack = pack,
                        .edition = page_edition(pack->edition),
                        .region = region_open(),
                        .scratch = arena_or_stop()};
    json_t **indexes[] = {&page.keys,     &page.hashes,      &page.roots,
                          &page.policies, &page.compromised, &page.people};

    for (size_t i = 0; i < COUNT(indexes); i++) *indexes[i] = json_object();
    page.events = region_zalloc(page.region, pack->count + 1, sizeof *page.events);
    write_page(&page);
    if (fclose(page.to) != 0) page.err = TALLY_E_NO_MEMORY;
    for (size_t i = 0; i < COUNT(indexes); i++) json_decref(*indexes[i]);
    arena_close(page.scratch);
    region_close(page.region);
    if (page.err == TALLY_OK)
        *ret_page = bytes_of(text, size);
    else
        free(text);
    return page.err;
}
