#include "auditor/report/statement/gates.h"

#include "auditor/report/statement/tables.h"
#include "ledger/views/service_words.h"

static bool is_production(const struct period_facts *facts, const struct gate_summary *one)
{
    return MAP_GET(&facts->productions, one->environment) != NULL;
}

const char *gates_answer(struct writer *writer)
{
    const struct period_facts *facts = writer->facts;
    uint32_t counts[GATE_STATES] = {0}, all = 0;
    bool was_weaker = false; /* a gate is known not to have enforced */
    char text[GATE_COUNTS_TEXT_SIZE];

    for (uint32_t i = 0; i < facts->gates.count; i++) {
        const struct gate_summary *one = &facts->gates.items[i];

        if (!is_production(facts, one)) continue;
        for (size_t state = GATE_STATE_FAIL_OPEN; state <= GATE_STATE_REPORTING; state++)
            was_weaker |= one->durations_ms[state] > 0 || one->replicas[state] > 0;
        counts[one->state]++;
        all++;
    }
    if (all == 0) return "No production endpoint in this statement is known to have served.";
    if (counts[GATE_STATE_ENFORCING] == all)
        return PHRASE(writer,
                      "The gates claim so for every known replica, at %s. See section 3.",
                      phrase_count(writer, all, "production endpoint"));
    return PHRASE(writer, "%s Of %s, by the weakest state at any time: %s. See section 3.",
                  was_weaker ? "No." : "Not known.",
                  phrase_count(writer, all, "production endpoint"),
                  gate_counts_text(counts, text));
}

static const char *durations_text(struct writer *writer, const struct gate_summary *one)
{
    const char *text = "";
    char duration[SERVICE_TEXT_SIZE];

    for (size_t state = GATE_STATES; state-- > 0;)
        if (one->durations_ms[state] > 0)
            text =
                phrase_add(writer, text, ", ",
                           PHRASE(writer, "%s for %s", gate_state_words[state].text,
                                  service_duration_text(one->durations_ms[state], duration)));
    return text;
}

static const char *ungated_text(struct writer *writer, const struct gate_summary *one)
{
    enum { NAMES_MAX = 3 };
    const struct row_texts names = {one->ungated_count, one->ungated};

    if (names.count == 0) return NULL;
    return PHRASE(writer, "No gate reported %s.", phrase_list(writer, names, NAMES_MAX));
}

static void put_endpoint(struct writer *writer, const struct gate_summary *one)
{
    char counts[GATE_COUNTS_TEXT_SIZE];

    SHEET_ROW(&writer->sheet, SHEET_PLAIN,
              PHRASE(writer, "%s\n%s", one->endpoint, one->environment),
              PHRASE(writer, "%s\n%s", gate_state_words[one->state].text,
                     phrase_add(writer, durations_text(writer, one), "\n",
                                ungated_text(writer, one))),
              one->replicas_count == 0 ? "none" : gate_counts_text(one->replicas, counts),
              one->renewed_ms == 0 ? "none" : phrase_time(writer, one->renewed_ms));
}

void gates_table(struct writer *writer, size_t max)
{
    static const struct sheet_column columns[] = {{"Endpoint", 24, false},
                                                  {"Weakest gate state", 34, false},
                                                  {"Known replicas", 20, false},
                                                  {"Last renewal", 22, false},
                                                  {0}};
    const struct period_facts *facts = writer->facts;
    size_t shown = 0;

    sheet_table(&writer->sheet, columns);
    for (int pass = 0; pass < 2; pass++)
        for (uint32_t i = 0; i < facts->gates.count; i++)
            if (is_production(facts, &facts->gates.items[i]) == (pass == 0) && shown++ < max)
                put_endpoint(writer, &facts->gates.items[i]);
    sheet_table_end(&writer->sheet);
    sheet_put(
        &writer->sheet, SHEET_NOTE,
        GATE_COVERAGE_CAVEAT
        " A gate is overdue after two intervals without a renewal. No gate is known for "
        "an older gate, for a live artifact without its own observation, or for an alias. A "
        "gap of up to an hour before or after an observation, as in a restart, is listed "
        "but does not decide the state.%s",
        shown > max ? " " APPENDIX_GATES " has all endpoints." : "");
}
