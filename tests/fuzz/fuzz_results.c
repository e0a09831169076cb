/* Any bytes as a result file: they are refused with a printable reason, or give sorted metrics
 * whose numbers are well-formed. As a data quality check, a pass needs an executed test. */
#include <stdint.h>
#include <stdio.h>
#include <string.h>
#include <sys/mman.h>
#include <unistd.h>

#include "artifact/results/check_repeat.h"
#include "artifact/results/data_check.h"
#include "artifact/results/results.h"
#include "base/assert.h"
#include "formats/event/event_types.h"

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size);

static void check_task(const struct results_task *task)
{
    ASSERT(!hash_is_zero(&task->digest));
    for (uint32_t i = 0; i < task->metrics_count; i++) {
        const struct results_metric *metric = &task->metrics[i];

        if (metric->kind == RESULTS_FINITE)
            ASSERT(metric->number[strspn(metric->number, "-0123456789e")] == '\0');
        if (i == 0) continue;
        const int order = strcmp(metric[-1].name, metric->name);

        ASSERT(order < 0 || (order == 0 && strcmp(metric[-1].group, metric->group) < 0));
    }
}

static void check_data_check(struct bytes file, struct arena *arena)
{
    struct tally_diag diag = {""};
    struct data_check check;

    if (data_check_parse(file, arena, &check, &diag) != TALLY_OK) {
        ASSERT(diag.text[0] != '\0');
        return;
    }
    ASSERT(event_segment_valid(check.name));
    ASSERT(event_segment_valid(check.tool));
    ASSERT((check.result == DATA_CHECK_FAILED) == (check.failed > 0));
    ASSERT((check.result == DATA_CHECK_INCONCLUSIVE) == (check.why != NULL));
    if (check.result == DATA_CHECK_FAILED) {
        char name[LIMIT_NAME_SIZE + 1];

        check_repeat_name(&check, name);
        ASSERT(event_segment_valid(name));
        (void)check_repeat_by_name(&check, name);
    }
    if (check.result != DATA_CHECK_PASSED) return;
    ASSERT(check.passed + check.warned > 0);
    ASSERT(check.not_run == 0);
}

int LLVMFuzzerTestOneInput(const uint8_t *data, size_t size)
{
    const int fd = memfd_create("fuzz", MFD_CLOEXEC);
    struct arena *arena = NULL;
    struct results results;
    char path[64];

    ASSERT(fd >= 0 && write(fd, data, size) == (ssize_t)size);
    (void)snprintf(path, sizeof path, "/proc/self/fd/%d", fd);
    ASSERT(arena_open(RESULTS_MEMORY_MAX, &arena) == TALLY_OK);
    /* The size chooses the selectors, so that a sample stays an ordinary file. */
    static const char *const selectors[] = {NULL, NULL, ".", "metrics,x=0/value", "auc,x=f1"};
    const char *select = selectors[size % (sizeof selectors / sizeof *selectors)];
    enum tally_err err = results_read_selected(path, select, "--select", arena, &results);

    if (err == TALLY_OK && results.format != RESULTS_OTHER)
        err = results_narrow(&results, 0, select, arena);
    if (err == TALLY_OK && results.format != RESULTS_OTHER) {
        ASSERT(results.tasks_count > 0);
        for (uint32_t i = 0; i < results.tasks_count; i++) check_task(&results.tasks[i]);
    } else {
        ASSERT(err == TALLY_OK || err == TALLY_E_INVALID || err == TALLY_E_TOO_LARGE);
        ASSERT(results.why[0] != '\0');
        for (const char *c = results.why; *c != '\0'; c++) ASSERT(*c >= ' ' && *c <= '~');
    }
    arena_reset(arena);
    check_data_check(bytes_of(data, size), arena);
    arena_close(arena);
    (void)close(fd);
    return 0;
}
