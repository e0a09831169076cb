/* Goal: of a cluster in trouble the right thing is said first, with what to do. Method: answers
 * of nodes made by hand, each row with other faults of a cluster of three. */
#include <check.h>
#include <jansson.h>
#include <stdio.h>
#include <string.h>

#include "auditor/cluster/cluster_view.h"
#include "auditor/cluster/link_view.h"
#include "formats/receipt/sites.h"
#include "support/check_main.h"

enum { COUNT = 3 };

/* What each node is: L leads, F follows, C knows no leader, x does not answer; f has no space,
 * t is late by its clock, m gets back what it lost, o is of an older version and in trouble,
 * u is not heard by the leader; r still reads its ledger; w has little space, l has and leads,
 * O leads and is like o. */
static const struct {
    const char *nodes;
    enum tally_err err;
    const char *why, *todo;
} rows[] = {
    {"LFF", TALLY_OK, "accepted: n1 is the leader, 3 of 3 voters are available, so 1 may fail",
     ""},
    {"FLx", TALLY_OK,
     "accepted: n2 is the leader, 2 of 3 voters are available, so no further failure can be "
     "tolerated",
     "start n3"},
    {"LFu", TALLY_OK,
     "accepted: n1 is the leader, 2 of 3 voters are available, so no further failure can be "
     "tolerated",
     "the leader has no contact with n3 (check the address and firewall, or wait if the node "
     "has just started)"},
    {"LFf", TALLY_OK,
     "accepted: n1 is the leader, 2 of 3 voters are available, so no further failure can be "
     "tolerated",
     "free disk space on n3"},
    {"LFw", TALLY_OK,
     "accepted: n1 is the leader, 3 of 3 voters are available, but the failure of n1 can stop "
     "the ledger",
     "free disk space on n3"},
    {"LFr", TALLY_OK,
     "accepted: n1 is the leader, 3 of 3 voters are available, but the failure of n1 can stop "
     "the ledger",
     "wait for the ledger to be loaded on n3"},
    {"Lfx", TALLY_E_QUORUM, "not accepted: 1 of 3 voters is available, but a quorum needs 2",
     "start n3; free disk space on n2"},
    {"Ftx", TALLY_E_QUORUM, "not accepted: 1 of 3 voters is available, but a quorum needs 2",
     "start n3; check the clock on n2"},
    {"Fmx", TALLY_E_QUORUM, "not accepted: 1 of 3 voters is available, but a quorum needs 2",
     "start n3; wait for n2 to recover the lost part of the log"},
    {"LFo", TALLY_OK,
     "accepted: n1 is the leader, 2 of 3 voters are available, so no further failure can be "
     "tolerated",
     "check the problem reported by n3"},
    {"lFF", TALLY_E_BUSY, "not accepted: the leader n1 has a problem: it has trouble",
     "free disk space on n1"},
    {"lfx", TALLY_E_BUSY, "not accepted: the leader n1 has a problem: it has trouble",
     "start n3; free disk space on n1, n2"},
    {"OFF", TALLY_E_BUSY, "not accepted: the leader n1 has a problem: it has trouble",
     "check the problem reported by n1"},
    {"Cxx", TALLY_E_QUORUM,
     "not accepted: 1 of 3 voters is available, but a quorum needs 2, unless the others are "
     "running and only cut off from here",
     "start n2, n3"},
    {"CCx", TALLY_E_QUORUM, "not accepted: 2 of 3 voters are available, but there is no leader",
     "start n3; too few other voters are reachable from n1, n2 (check the addresses and "
     "firewalls); repair the link between n1 and n2 (check the peer addresses and firewalls)"},
    {"xxx", TALLY_E_TIMEOUT, "probably not accepted: no node responds",
     "start the nodes; if they are running, check --cluster and any firewall in between"},
};

static struct tally_status_result answers[COUNT];
static struct tally_member_status members[COUNT][COUNT];
static struct tally_link_status own_links[COUNT][COUNT - 1];
static struct tally_link_report own_reports[COUNT];

/* What node `i` says, as one of `nodes`. */
static void answer(const char *nodes, uint32_t i, struct node *node)
{
    static const char *const names[COUNT] = {"n1", "n2", "n3"};
    const char *leader = strpbrk(nodes, "LlO");

    *node = (struct node){.err = nodes[i] == 'x' ? TALLY_E_TIMEOUT : TALLY_OK};
    if (nodes[i] == 'x') return;
    for (uint32_t k = 0; k < COUNT; k++)
        members[i][k] = (struct tally_member_status){
            .id = k + 1,
            .name = names[k],
            .voter = true,
            .reachable = strchr("xuC", nodes[k]) == NULL || k == i,
        };
    answers[i] = (struct tally_status_result){
        .ledger = "acme",
        .node_id = i + 1,
        .node_name = names[i],
        .role = strchr("LlO", nodes[i]) != NULL ? "leader" : "follower",
        .term = 2,
        .leader_id = leader == NULL ? 0 : (uint32_t)(leader - nodes) + 1,
        .members = members[i],
        .members_count = COUNT,
        .trouble = strchr("ftmorwOl", nodes[i]) != NULL ? "it has trouble" : "",
        .trouble_kind = nodes[i] == 'f'                  ? TALLY_TROUBLE_DISK_FULL
                        : nodes[i] == 't'                ? TALLY_TROUBLE_CLOCK_LATE
                        : nodes[i] == 'm'                ? TALLY_TROUBLE_LOG_LOST
                        : nodes[i] == 'r'                ? TALLY_TROUBLE_READS
                        : strchr("lw", nodes[i]) != NULL ? TALLY_TROUBLE_DISK_LOW
                                                         : TALLY_TROUBLE_NONE,
    };
    for (uint32_t k = 0, at = 0; k < COUNT; k++)
        if (k != i)
            own_links[i][at++] =
                (struct tally_link_status){.member = k + 1,
                                           .heard = members[i][k].reachable,
                                           .connected = members[i][k].reachable};
    if (strchr("oO", nodes[i]) != NULL) answers[i].trouble_kind = UINT32_MAX; /* a newer kind */
    own_reports[i] = (struct tally_link_report){.member = i + 1,
                                                .trouble_kind = answers[i].trouble_kind,
                                                .links = own_links[i],
                                                .links_count = COUNT - 1};
    answers[i].reports = &own_reports[i];
    answers[i].reports_count = 1;
    node->status = &answers[i];
}

START_TEST(said)
{
    struct nodes nodes = {.count = COUNT};
    struct health health;

    for (uint32_t i = 0; i < COUNT; i++) answer(rows[_i].nodes, i, &nodes.list[i]);
    health_of(&nodes, &health);
    ck_assert_str_eq(health.why, rows[_i].why);
    ck_assert_str_eq(health.todo, rows[_i].todo);
    ck_assert_int_eq(health.err, rows[_i].err);
}
END_TEST

/* Somebody who asks one follower alone hears that a leader is there. */
START_TEST(one_follower_asked)
{
    struct nodes nodes = {.count = 1};
    struct health health;

    answer("FLF", 0, &nodes.list[0]);
    health_of(&nodes, &health);
    ck_assert_int_eq(health.err, TALLY_OK);
    ck_assert_str_eq(health.why,
                     "accepted: n2 is the leader, up to 3 of 3 voters are available, "
                     "but it is unknown whether a failure can be tolerated");
    ck_assert_ptr_nonnull(strstr(health.unknown, "of n2, n3, for which"));
}
END_TEST

/* Members outside --cluster count, and one end's report suffices to show a missing link. */
START_TEST(a_link_between_followers_is_down)
{
    struct nodes nodes = {.count = 1, .others = COUNT - 1};
    struct health health;

    for (uint32_t i = 0; i < COUNT; i++) answer("LFF", i, &nodes.list[i]);
    own_links[2][1] = (struct tally_link_status){.member = 2};
    health_of(&nodes, &health);
    ck_assert_str_eq(health.why, "accepted: n1 is the leader, 3 of 3 voters are available, but "
                                 "the failure of n1 can stop the ledger");
    ck_assert_ptr_nonnull(strstr(health.todo, "repair the link between n2 and n3"));
    json_t *links = link_view_json(&health.links, health.view);

    ck_assert_str_eq(json_string_value(json_object_get(json_array_get(links, 2), "why")),
                     "n3 receives nothing from n2, although n2 hears n3");
    json_decref(links);

    /* A node of another ledger says nothing about this one. */
    answers[2].ledger_id[0] = 1;
    health_of(&nodes, &health);
    ck_assert_uint_eq(health.failures, 0);
    ck_assert_ptr_nonnull(strstr(health.unknown, "of n3, for which"));
}
END_TEST

/* With round trips that are too long, a leader resigns before any follower's reply arrives. */
START_TEST(a_leader_counts_only_once_a_quorum_follows_it)
{
    struct nodes nodes = {.count = _i == 0 ? COUNT : 1, .others = _i == 0 ? 0 : COUNT - 1};
    struct health health;

    for (uint32_t i = 0; i < COUNT; i++) answer("FLF", i, &nodes.list[i]);
    answers[1].blocks_last = 9;
    health_of(&nodes, &health);
    ck_assert_int_eq(health.err, TALLY_E_QUORUM);
    ck_assert_str_eq(health.why,
                     "not accepted: the leader is changing, and no quorum follows n2");
    ck_assert_ptr_nonnull(strstr(health.todo, "profile: wan"));

    members[1][2].match = 9;
    health_of(&nodes, &health);
    ck_assert_int_eq(health.err, TALLY_OK);

    answers[1].role = "follower";
    answers[1].leader_id = 0;
    health_of(&nodes, &health);
    ck_assert_int_eq(health.err, TALLY_E_QUORUM);
}
END_TEST

/* ---- the loss of a site ---------------------------------------------------------------- */

/* The sites "a" to "c" can be named. No voter names the last one. */
enum { PLACES = 4, LAYOUTS = 1500 };

struct layout {
    struct ledger_config config;
    uint32_t voters, stolen_keys, down;
    uint32_t place[LIMIT_MEMBERS]; /* PLACES: not named */
    uint32_t essential;            /* the member that a custom policy requires, or UINT32_MAX */
};

static uint32_t draw(uint32_t below)
{
    static uint64_t state = 71;

    state = state * 6364136223846793005U + 1442695040888963407U;
    return (uint32_t)(state >> 33) % below;
}

static void draw_layout(struct layout *layout)
{
    struct ledger_config *config = &layout->config;

    *layout = (struct layout){.config.members_count = 1 + draw(LIMIT_VOTERS),
                              .stolen_keys = draw(3),
                              .essential = UINT32_MAX};
    for (uint32_t i = 0; i < config->members_count; i++) {
        struct ledger_member *member = &config->members[i];

        member->voter = draw(5) > 0 || (layout->voters == 0 && i + 1 == config->members_count);
        member->id = 1 + i;
        member->log_key[0] = (uint8_t)(1 + i);
        member->cosign_key[0] = (uint8_t)(101 + i);
        layout->voters += member->voter;
        layout->down |= (uint32_t)(draw(8) == 0) << i;
        layout->place[i] = draw(6) == 0 ? PLACES : draw(PLACES - 1);
        (void)snprintf(member->name, sizeof member->name, "n%u", i);
        member->site[0] = (char)('a' + layout->place[i]);
        if (layout->place[i] == PLACES) memcpy(member->site, member->name, sizeof member->site);
        if (member->voter && draw(16) == 0) layout->essential = i;
    }
    if (layout->essential == UINT32_MAX)
        publication_default(config, layout->stolen_keys, config->publication);
    else
        (void)snprintf(config->publication, sizeof config->publication, "quorum n%u\n",
                       layout->essential);
}

/* Tries every choice of the unnamed members that are at the lost site. */
static enum site_outcome brute_force(const struct layout *layout, uint32_t lost, bool proofs)
{
    bool continues = false, stops = false;

    for (uint32_t there = 0; there < 1U << layout->config.members_count; there++) {
        uint32_t left = 0;
        bool published = layout->essential == UINT32_MAX;

        for (uint32_t i = 0; i < layout->config.members_count; i++) {
            if (!layout->config.members[i].voter || (layout->down >> i & 1) != 0 ||
                layout->place[i] == lost ||
                (layout->place[i] == PLACES && (there >> i & 1) != 0))
                continue;
            left++;
            published |= i == layout->essential;
        }
        /* Two sets of cosigners must share more voters than can be compromised. */
        const bool cosigned =
            left == layout->voters || 2 * left > layout->voters + layout->stolen_keys;
        const bool works = 2 * left > layout->voters && (!proofs || (cosigned && published));

        continues |= works;
        stops |= !works;
    }
    return !stops ? SITE_CONTINUE : continues ? SITE_UNKNOWN : SITE_STOP;
}

START_TEST(losses_of_sites_match_brute_force)
{
    static struct layout layout;
    uint32_t seen[3][3] = {{0}};

    for (int round = 0; round < LAYOUTS; round++) {
        struct sites sites;
        struct topology topology = {.count = 0};
        uint32_t voters = 0, listed = 0;

        draw_layout(&layout);
        for (uint32_t i = 0; i < layout.config.members_count; i++)
            topology_add(&topology, 1 + i, layout.config.members[i].voter);
        topology.down = layout.down;
        sites_judge(&layout.config, layout.stolen_keys, &topology, &sites);
        for (uint32_t k = 0; k < sites.count; k++) {
            const struct site_loss *loss = &sites.losses[k];
            const uint32_t lost =
                loss->site[0] == '\0' ? PLACES - 1 : (uint32_t)(loss->site[0] - 'a');

            ck_assert_msg(lost < PLACES && (listed >> lost & 1) == 0 &&
                              loss->events == brute_force(&layout, lost, false) &&
                              loss->proofs == brute_force(&layout, lost, true),
                          "round %d, site '%s'", round, loss->site);
            listed |= 1U << lost;
            voters += loss->voters;
            seen[loss->events][loss->proofs]++;
        }
        ck_assert_uint_eq(voters, layout.voters);
    }
    for (int events = SITE_STOP; events <= SITE_CONTINUE; events++)
        for (int proofs = SITE_STOP; proofs <= events; proofs++)
            ck_assert_uint_gt(seen[events][proofs], 0);
}
END_TEST

static Suite *make_suite(void)
{
    Suite *suite = suite_create("health");
    TCase *all = tcase_create("all");

    tcase_add_loop_test(all, said, 0, (int)(sizeof rows / sizeof rows[0]));
    tcase_add_test(all, one_follower_asked);
    tcase_add_test(all, a_link_between_followers_is_down);
    tcase_add_loop_test(all, a_leader_counts_only_once_a_quorum_follows_it, 0, 2);
    tcase_add_test(all, losses_of_sites_match_brute_force);
    suite_add_tcase(suite, all);
    return suite;
}

int main(void)
{
    return check_main(make_suite());
}
