#include "auditor/status/facts_json.h"

#include <jansson.h>

#include "base/text/text.h"
#include "formats/event/fact_kinds.h"
#include "output/out.h"

static json_t *late_json(const struct tally_ask_result *dry_run)
{
    return json_pack("{s:o, s:o, s:o}", "claimed_time_ms",
                     out_json_number(dry_run->late_claimed_time_ms), "restriction_time_ms",
                     out_json_number(dry_run->late_restriction_time_ms), "restriction_index",
                     out_json_number(dry_run->late_restriction_index));
}

json_t *facts_json_put_miss(json_t *object, const struct tally_ask_result *dry_run)
{
    out_put(object, "miss", json_string(dry_run->miss));
    out_put(object, "miss_of_approval", json_boolean(dry_run->miss_of_approval));
    if (dry_run->late_restriction_index != 0) out_put(object, "late", late_json(dry_run));
    return object;
}

json_t *facts_json_remarks(const struct tally_ask_result *dry_run)
{
    json_t *list = json_array();

    for (size_t i = 0; i < dry_run->remarks_count; i++) {
        const struct tally_remark_facts *facts = &dry_run->remark_facts[i];

        out_push_pack(list, "{s:s, s:b, s:s*, s:s*}", "kind", facts->kind, "stops",
                      facts->stops, "subject", text_or_null(facts->subject), "environment",
                      text_or_null(facts->environment));
    }
    return list;
}

json_t *facts_json_put_demand(json_t *object, const struct tally_demand_facts *facts)
{
    out_put(object, "kind", json_string(facts->kind));
    out_set_text(object, "lack", facts->lack);
    if (text_same(facts->lack, LACK_COUNT)) {
        out_put(object, "found", out_json_number(facts->found));
        out_put(object, "needed", out_json_number(facts->needed));
    }
    if (facts->by_class) out_put(object, "by_class", json_true());
    if (facts->valid_for_ms != 0)
        out_put(object, "valid_for_ms", out_json_number(facts->valid_for_ms));
    if (facts->record != 0) out_put(object, "record", out_json_number(facts->record));
    out_set_text(object, "subject", facts->subject);
    return object;
}
