/* A node may lie, so the lists of a response are cut to LIMIT_MEMBERS. */
#include "auditor/cluster/link_view.h"

#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "base/count.h"
#include "base/text/text.h"
#include "output/out.h"

enum { WHY_SIZE = 4 * LIMIT_NAME_SIZE + 128, CELL_SIZE = 16 };
enum { ROW_SIZE = (LIMIT_MEMBERS + 1) * (LIMIT_NAME_SIZE + CELL_SIZE) };

static const char *const states[] = {
    [LINKS_DOWN] = "down", [LINKS_UNKNOWN] = "unknown", [LINKS_UP] = "up"};

static size_t bounded(size_t count)
{
    return min_u64(count, LIMIT_MEMBERS);
}

/* ---- the reports ------------------------------------------------------------------------- */

static void add_report(struct link_set *links, const struct tally_link_report *from)
{
    struct links_report report = {.member = from->member,
                                  .trouble_kind = from->trouble_kind,
                                  .election_ms = from->election_ms,
                                  .count = (uint32_t)bounded(from->links_count)};

    for (uint32_t i = 0; i < report.count; i++) report.links[i] = from->links[i];
    links_add(links, &report);
}

void link_view_add_own(struct link_set *links, const struct tally_status_result *status)
{
    if (status->reports_count > 0 && status->reports[0].member == status->node_id)
        add_report(links, &status->reports[0]);
}

void link_view_add_relayed(struct link_set *links, const struct tally_status_result *status)
{
    for (size_t i = 0; i < bounded(status->reports_count); i++)
        add_report(links, &status->reports[i]);
}

/* ---- why a link is not up ---------------------------------------------------------------- */

/* Writes what is known if only the direction from `a` to `b` fails, and returns whether it is
 * so. A session needs both directions, so a link that never worked shows only in the
 * connections. */
static bool put_one_way(struct text *why, const struct link_set *links,
                        const struct tally_member_status *a,
                        const struct tally_member_status *b)
{
    const struct tally_link_status *at_a = links_end(links, a->id, b->id);
    const struct tally_link_status *at_b = links_end(links, b->id, a->id);

    if (at_a == NULL || at_b == NULL) return false;
    if (at_a->heard && !at_b->heard)
        text_put(why, "%s receives nothing from %s, although %s hears %s", b->name, a->name,
                 a->name, b->name);
    else if (!at_a->connected && at_b->connected && at_a->heard == at_b->heard)
        text_put(why, "%s cannot connect to %s, although %s connects to %s", a->name, b->name,
                 b->name, a->name);
    return why->at > 0;
}

/* Returns "" for a link that is up. */
static const char *explain(const struct link_set *links, const struct tally_member_status *a,
                           const struct tally_member_status *b, char buffer[WHY_SIZE])
{
    const struct tally_link_status *at_a = links_end(links, a->id, b->id);
    const struct tally_link_status *at_b = links_end(links, b->id, a->id);
    const enum links_state state = links_state(links, a->id, b->id);
    struct text why = text_begin(buffer, WHY_SIZE);

    if (state == LINKS_UP) return "";
    if (at_a == NULL && at_b == NULL) return "neither has reported on it";
    if (at_a == NULL || at_b == NULL) {
        const char *one = (at_a != NULL ? a : b)->name, *other = (at_a != NULL ? b : a)->name;

        text_put(&why, "%s %s %s, which has not reported on it", one,
                 state == LINKS_DOWN ? "cannot reach" : "hears", other);
    } else if (!put_one_way(&why, links, a, b) && !put_one_way(&why, links, b, a)) {
        return at_a->connected && at_b->connected ? "both connect, but no message is accepted"
                                                  : "neither reaches the other";
    }
    return buffer;
}

/* ---- output ------------------------------------------------------------------------------ */

static bool is_present(const struct link_set *links, uint32_t member)
{
    return links_report_of(links, member) != NULL || links_reach(links, member);
}

void link_view_print_missing(struct output *output, const struct link_set *links,
                             const struct tally_status_result *members)
{
    const size_t count = bounded(members->members_count);
    const char *label = "links";
    char why[WHY_SIZE];

    for (size_t i = 0; i < count; i++) {
        for (size_t k = i + 1; k < count; k++) {
            const struct tally_member_status *a = &members->members[i];
            const struct tally_member_status *b = &members->members[k];

            if (links_state(links, a->id, b->id) != LINKS_DOWN || !is_present(links, a->id) ||
                !is_present(links, b->id))
                continue;
            out_line(output, label, "the link between %s and %s is down: %s", a->name, b->name,
                     explain(links, a, b, why));
            label = "";
        }
    }
}

static const char *cell(const struct link_set *links, uint32_t a, uint32_t b,
                        char buffer[CELL_SIZE])
{
    if (a == b) return "-";
    const uint32_t us = links_round_trip_us(links, a, b);

    if (us == 0) return states[links_state(links, a, b)];
    const unsigned tenths = (us - 1) / 100 + 1; /* rounded up, so that it is never 0.0 */

    (void)snprintf(buffer, CELL_SIZE, "%u.%u", tenths / 10, tenths % 10);
    return buffer;
}

static int column_width(const struct tally_member_status *member)
{
    return (int)max_u64(strnlen(member->name, LIMIT_NAME_SIZE), strlen("unknown"));
}

void link_view_print_table(struct output *output, const struct link_set *links,
                           const struct tally_status_result *members)
{
    static const char title[] = "round trip ms";
    const struct tally_member_status *list = members->members;
    const size_t count = bounded(members->members_count);
    char line[ROW_SIZE], buffer[CELL_SIZE];
    int first = (int)strlen(title);

    if (count < 2) return;
    for (size_t i = 0; i < count; i++)
        if (column_width(&list[i]) > first) first = column_width(&list[i]);
    struct text row = text_begin(line, sizeof line);

    for (size_t k = 0; k < count; k++)
        text_put(&row, " %*s", column_width(&list[k]), list[k].name);
    out_line(output, NULL, "%s", "");
    out_line(output, NULL, "%-*s%s", first, title, line);
    for (size_t i = 0; i < count; i++) {
        row = text_begin(line, sizeof line);
        for (size_t k = 0; k < count; k++)
            text_put(&row, " %*s", column_width(&list[k]),
                     cell(links, list[i].id, list[k].id, buffer));
        out_line(output, NULL, "%-*s%s", first, list[i].name, line);
    }
}

struct json_t *link_view_json(const struct link_set *links,
                              const struct tally_status_result *members)
{
    const size_t count = bounded(members->members_count);
    json_t *list = json_array();
    char why[WHY_SIZE];

    for (size_t i = 0; i < count; i++) {
        for (size_t k = i + 1; k < count; k++) {
            const struct tally_member_status *a = &members->members[i];
            const struct tally_member_status *b = &members->members[k];
            const uint32_t us = links_round_trip_us(links, a->id, b->id);

            out_push_pack(list, "{s:[s, s], s:s, s:o, s:s}", "members", a->name, b->name,
                          "state", states[links_state(links, a->id, b->id)], "round_trip_us",
                          us == 0 ? json_null() : out_json_number(us), "why",
                          explain(links, a, b, why));
        }
    }
    return list;
}
