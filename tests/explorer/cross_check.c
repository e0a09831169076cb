#include "explorer/cross_check.h"

#include "base/text/text.h"
#include "explorer/real_ledger.h"
#include "explorer/trouble.h"
#include "support/ledger/paper_ledger.h"
#include "support/ledger/status_run.h"

/* Returns false at the first event that the ledger treats differently. */
static bool apply_history(struct player *player, struct ledger_run *run)
{
    for (int i = 0; i < player->history.count; i++) {
        const struct step *step = &player->history.steps[i];
        const struct move *move = &player->moves[i];

        run->chain.time_ms = step->time_ms;
        if (move->action == NULL || move->action->type == NULL) continue;
        const struct ledger_event_result *result = real_ledger_apply(
            run, player->scenario.world, events_get(&player->events, &move->particulars));

        if (result->outcome != LEDGER_RECORDED || result->index != move->index ||
            result->allowed == step->denied)
            return false;
    }
    ledger_run_batches(run, NULL, 0, true);
    must(ledger_flush(run->ledger, &player->diag), &player->diag);
    return true;
}

/* The result borrows from the argument. */
static struct tally_question for_clients(const struct eligibility_question *question)
{
    const char *environment = (const char *)question->environment.data;

    return (struct tally_question){
        .check = {.manifest_root = question->root.bytes,
                  .environment = question->endpoint == NULL ? environment : NULL,
                  .endpoint = question->endpoint,
                  .model = question->model}};
}

/* After a denied step, this also shows that the record of the denial changes no answer.
 * Only the node warns that an artifact is not deployed at an endpoint. */
static bool node_agrees(struct player *player, struct ledger_run *run, int number)
{
    const struct eligibility_question question = player_question(player, number);
    const struct tally_question asked = for_clients(&question);
    const struct tally_answer expected = player_answer(player, number);
    struct tally_answer answer;

    must(ledger_check(run->store, run->fixture.arena, &asked, question.time_ms, &answer, NULL,
                      &player->diag),
         &player->diag);
    return answer.check.answer == expected.check.answer &&
           text_same(answer.reason, expected.reason) &&
           text_same(answer.check.version, expected.check.version) &&
           answer.valid_until_ms == expected.valid_until_ms &&
           (question.endpoint != NULL || answer.warnings_count == expected.warnings_count);
}

static struct history_answer ask_verifier(const struct player *player, struct ledger_run *run,
                                          const struct eligibility_question *question)
{
    const struct tally_question asked = for_clients(question);
    struct history_answer described = {.asked = true};
    struct proof_extra shown = {.shown_count = 0};
    struct tally_status *status = NULL;
    struct tally_answer unverified;

    if (ledger_run_prove(run, run->fixture.arena, &asked, run->result.size, question->time_ms,
                         &unverified, &shown, NULL) != TALLY_OK)
        return described;
    const struct bytes proof = status_run_file(run, &shown);
    const struct bytes trust = paper_trust_of(&run->fixture, 0);

    if (tally_status_verify_at(trust.data, trust.size, proof.data, proof.size, &asked,
                               question->time_ms, &status, NULL) == TALLY_OK)
        described = player_describe(player, status->details);
    tally_status_free(status);
    return described;
}

static void ask_others(struct player *player, struct ledger_run *run)
{
    struct ledger_replay *replay = ledger_run_replay(run);

    for (int i = 0; i < player->history.questions_count; i++) {
        const struct eligibility_question question = player_question(player, i);
        struct history_answer *answers = player_last(player)->answers[i];
        struct eligibility replayed;

        must(replay_eligibility(replay, &question, &replayed, &player->diag), &player->diag);
        answers[FROM_REPLAY] = player_describe(player, &replayed.answer);
        answers[FROM_PROOF] = ask_verifier(player, run, &question);
    }
    replay_close(replay);
}

const char *cross_check(struct player *player)
{
    const char *difference = NULL;
    struct ledger_run run;

    real_ledger_open(&player->fixture, &run);
    if (!apply_history(player, &run))
        difference = "ledger_apply() decides an event differently";
    for (int i = 0; i < player->history.questions_count && difference == NULL; i++)
        if (!node_agrees(player, &run, i)) difference = "ledger_check() gives another answer";
    if (difference == NULL && !player_last(player)->denied) ask_others(player, &run);
    real_ledger_close(&run);
    return difference;
}
