#include "formats/receipt/links.h"

const struct links_report *links_report_of(const struct link_set *links, uint32_t member)
{
    for (uint32_t i = 0; i < links->count; i++)
        if (links->reports[i].member == member) return &links->reports[i];
    return NULL;
}

void links_add(struct link_set *links, const struct links_report *report)
{
    if (links->count < LIMIT_MEMBERS && links_report_of(links, report->member) == NULL)
        links->reports[links->count++] = *report;
}

const struct tally_link_status *links_end(const struct link_set *links, uint32_t from,
                                          uint32_t to)
{
    const struct links_report *report = links_report_of(links, from);

    for (uint32_t i = 0; report != NULL && i < report->count; i++)
        if (report->links[i].member == to) return &report->links[i];
    return NULL;
}

enum links_state links_state(const struct link_set *links, uint32_t a, uint32_t b)
{
    const struct tally_link_status *ends[] = {links_end(links, a, b), links_end(links, b, a)};
    bool confirmed = ends[0] != NULL && ends[1] != NULL;

    for (size_t i = 0; i < 2; i++) {
        if (ends[i] == NULL) continue;
        if (!ends[i]->heard || !ends[i]->connected) return LINKS_DOWN;
        confirmed |= ends[i]->round_trip_us > 0;
    }
    return confirmed ? LINKS_UP : LINKS_UNKNOWN;
}

uint32_t links_round_trip_us(const struct link_set *links, uint32_t a, uint32_t b)
{
    const struct tally_link_status *one = links_end(links, a, b), *two = links_end(links, b, a);
    const uint32_t first = one == NULL ? 0 : one->round_trip_us;
    const uint32_t second = two == NULL ? 0 : two->round_trip_us;

    if (links_state(links, a, b) != LINKS_UP) return 0;
    return first == 0 || (second != 0 && second < first) ? second : first;
}

static bool times_out(const struct links_report *report, uint32_t round_trip_us)
{
    return report != NULL && report->election_ms > 0 &&
           round_trip_us / 1000 >= report->election_ms;
}

bool links_is_slow(const struct link_set *links, uint32_t a, uint32_t b)
{
    const uint32_t round_trip_us = links_round_trip_us(links, a, b);

    return times_out(links_report_of(links, a), round_trip_us) ||
           times_out(links_report_of(links, b), round_trip_us);
}

bool links_reach(const struct link_set *links, uint32_t member)
{
    for (uint32_t i = 0; i < links->count; i++) {
        const uint32_t from = links->reports[i].member;

        if (links_end(links, from, member) != NULL &&
            links_state(links, from, member) != LINKS_DOWN)
            return true;
    }
    return false;
}
