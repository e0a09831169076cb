/* Goal: the scope of a version links exactly the incidents that its records connect with it.
 * Method: decoded events are passed to the view directly. */
#include "ledger/views/incident_scope.h"
#include "support/check_main.h"

static const char version[] = "model/m/version/1";
static struct incident_scope scope;

static void setup(void)
{
    scope = (struct incident_scope){.subject = version};
    ck_assert_int_eq(arena_open(0, &scope.arena), TALLY_OK);
}

static void teardown(void)
{
    arena_close(scope.arena);
}

/* These three return the incident's link afterwards. */

static const char *open_about(const char *incident, const char *about)
{
    const struct event event = {
        .type = EVENT_INCIDENT_OPENED, .subject = incident, .incident.about = about};

    ck_assert_int_eq(incident_scope_learn(&scope, &event), TALLY_OK);
    return incident_scope_find(&scope, incident);
}

static const char *quarantine_for(const char *incident, const char *subject)
{
    const struct event event = {
        .type = EVENT_VERSION_QUARANTINED, .subject = subject, .bytes_changed.named = incident};

    ck_assert_int_eq(incident_scope_learn(&scope, &event), TALLY_OK);
    return incident_scope_find(&scope, incident);
}

static const char *link_to(const char *incident, const char *concerned)
{
    ck_assert_int_eq(incident_scope_link(&scope, incident, concerned), TALLY_OK);
    return incident_scope_find(&scope, incident);
}

static void roll_out(const char *subject, const char *endpoint)
{
    const struct event event = {
        .type = EVENT_DEPLOYMENT_STARTED, .subject = endpoint, .deployment.version = subject};

    ck_assert_int_eq(incident_scope_learn(&scope, &event), TALLY_OK);
}

START_TEST(an_opening_links_only_a_covered_subject)
{
    ck_assert_int_eq(incident_scope_add(&scope, "dataset/d"), TALLY_OK);
    roll_out(version, "endpoint/own");
    roll_out("model/m/version/10", "endpoint/other");

    ck_assert_pstr_eq(open_about("incident/1", version), version);
    ck_assert_pstr_eq(open_about("incident/2", "model/m"), "model/m");
    ck_assert_pstr_eq(open_about("incident/3", "dataset/d"), "dataset/d");
    ck_assert_pstr_eq(open_about("incident/4", "endpoint/own"), "endpoint/own");
    ck_assert_ptr_null(open_about("incident/5", "endpoint/other"));
    ck_assert_ptr_null(open_about("incident/6", "model/m/version/10"));
}
END_TEST

START_TEST(a_finding_links_an_opened_incident_that_has_no_link)
{
    ck_assert_ptr_null(quarantine_for("incident/1", version));
    ck_assert_ptr_null(open_about("incident/1", ""));
    ck_assert_ptr_null(quarantine_for("incident/1", "model/m/version/2"));
    ck_assert_pstr_eq(quarantine_for("incident/1", version), version);

    (void)open_about("incident/2", "model/m");
    ck_assert_pstr_eq(quarantine_for("incident/2", version), "model/m");
}
END_TEST

START_TEST(an_incident_of_several_versions_concerns_the_model)
{
    scope.subject = "model/m";
    (void)link_to("incident/1", version);
    ck_assert_pstr_eq(link_to("incident/1", version), version);
    ck_assert_pstr_eq(link_to("incident/1", "model/m/version/2"), "model/m");
}
END_TEST

int main(void)
{
    Suite *suite = suite_create("incident_scope");
    TCase *tcase = tcase_create("all");

    tcase_add_checked_fixture(tcase, setup, teardown);
    tcase_add_test(tcase, an_opening_links_only_a_covered_subject);
    tcase_add_test(tcase, a_finding_links_an_opened_incident_that_has_no_link);
    tcase_add_test(tcase, an_incident_of_several_versions_concerns_the_model);
    suite_add_tcase(suite, tcase);
    return check_main(suite);
}
