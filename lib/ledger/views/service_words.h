/* service_words - The words and sentences for service periods and deployment events.
 *
 * Commands, reports, notifications and the API share them. Evidence packs have their own,
 * because a released page must never change. Thread-safe. */
#ifndef VIEWS_SERVICE_WORDS_H
#define VIEWS_SERVICE_WORDS_H

#include "ledger/views/undeployed_periods.h"

enum { SERVICE_TEXT_SIZE = 1536 };

/* By enum service_start and enum service_end. SERVICE_NOT_ENDED is "". Both end with NULL. */
extern const char *const service_start_words[];
extern const char *const service_end_words[];
/* Returns the word for a DeploymentFault, or NULL for 0. */
const char *service_cause_word(uint32_t cause);

/* Names the version as MODEL/VERSION, or else its artifact. */
const char *service_name_text(const struct service_period *period, char to[SERVICE_TEXT_SIZE]);
/* Says why the period ended, as in "replaced by m/2". Returns NULL if it has not ended. */
const char *service_end_text(const struct service_period *period, char to[SERVICE_TEXT_SIZE]);
/* Says what an event did to each version, without a final full stop. */
const char *service_change_text(const struct service_change *change,
                                char to[SERVICE_TEXT_SIZE]);

/* By enum undeployed_kind and enum undeployed_end, like the lists above. */
extern const char *const undeployed_kind_words[];
extern const char *const undeployed_end_words[];
/* Names the place as endpoint/NAME or model/NAME@ALIAS. */
const char *undeployed_place_text(const struct undeployed_period *period,
                                  char to[SERVICE_TEXT_SIZE]);
/* Says why the period ended. Returns NULL if it has not ended. */
const char *undeployed_end_text(const struct undeployed_period *period,
                                char to[SERVICE_TEXT_SIZE]);

/* Writes a duration in its two largest units, rounded down, as in "3 days 4 hours". */
const char *service_duration_text(uint64_t ms, char to[SERVICE_TEXT_SIZE]);

#define OBSERVED_STOPPED_MEANS "every known replica had been reported as stopped"
/* Says what was observed in a time of service, without a final full stop, as in "observed
 * running for 2 seconds and observed stopped for 3 days 4 hours (every known replica had been
 * reported as stopped)". Without any observation it says "not observed". */
const char *observed_time_text(struct observed_time time, char to[SERVICE_TEXT_SIZE]);
/* Says "last confirmed at TIME". If that is overdue at `time_ms`, it begins "unknown since". */
const char *observed_last_text(struct observed_last last, uint64_t time_ms,
                               char to[SERVICE_TEXT_SIZE]);

#endif
