/* Bases, code and data sets, and the digests that their registrations list. */
#include <inttypes.h>
#include <stdio.h>

#include "ageing/organisation.h"
#include "formats/event/hosted.h"

struct input input_named(const char *subject)
{
    struct input input = {0};

    (void)snprintf(input.subject, NAME_SIZE, "%s", subject);
    (void)snprintf(input.root, HEX_SIZE, "%s", digest(subject));
    return input;
}

const char *input_host(struct input *input, const char *prompts)
{
    struct tally_hash identifier, files, root;

    hosted_digest(HOSTED_MODEL, &identifier);
    hosted_no_files(&files);
    if (prompts != NULL) files = hash_of(prompts);
    hosted_root(&identifier, &files, &root);
    bytes_hex(root.bytes, sizeof root.bytes, input->root);
    return text("'hosted': '" HOSTED_MODEL "', 'files_root': '%s'",
                prompts == NULL ? "" : digest(prompts));
}

const char *reference(const char *relation, const struct recorded *event)
{
    return text("{'rel': 'REL_%s', 'event_hash': '%s'}", relation, event->hash);
}

static const char *alias(const char *kind, const char *hash)
{
    return text("{'kind': '%s', 'digest': '%s'}", kind, hash);
}

/* An alias that no other input has. */
static const char *own_alias(const char *kind, const struct input *input)
{
    return alias(kind, digest(text("%s of %s", kind, input->subject)));
}

static const char *artifacts(const struct input *input, const char *role, unsigned files,
                             const char *aliases)
{
    return text("'artifacts': [{'role': '%s', 'manifest_root': '%s', 'size': 1000000, "
                "'file_count': %u, 'aliases': [%s]}]",
                role, input->root, files, aliases);
}

const char *input_weights(const struct input *input, const char *role)
{
    return artifacts(input, role, 2,
                     text("%s, %s, %s", own_alias("weights", input),
                          own_alias("weights-primary", input), own_alias("behaviour", input)));
}

const char *input_hosted_weights(const struct input *input, const char *role,
                                 const char *prompts)
{
    struct hosted hosted;

    must(hosted_parse(HOSTED_MODEL, &hosted, &last_diag));
    const char *aliases =
        text("%s, %s", alias("weights-primary", hex(&hosted.weights, TALLY_HASH_BYTES)),
             alias("behaviour", input->root));

    if (prompts != NULL) aliases = text("%s, %s", aliases, own_alias("contents", input));
    return artifacts(input, role, 1, aliases);
}

struct input inputs_register_base(const char *name)
{
    struct input base = input_named(text("base/%s", name));

    base.registration = record("base_model.registered", &staff[STEWARD], base.subject,
                               "{'name': '%s', 'licence': 'apache-2.0'}, %s", name,
                               input_weights(&base, "weights"));
    return base;
}

struct input inputs_register_hosted_base(void)
{
    struct input base = input_named("base/hosted");
    const char *identity = input_host(&base, NULL);

    base.registration = record("base_model.registered", &staff[STEWARD], base.subject,
                               "{'name': 'hosted', %s}, %s", identity,
                               input_hosted_weights(&base, "weights", NULL));
    return base;
}

struct input inputs_register_code(void)
{
    struct input code = input_named("code/trainer");

    code.registration = record("code.registered", &staff[STEWARD], code.subject,
                               "{'name': 'trainer'}, %s", artifacts(&code, "code", 1, ""));
    return code;
}

void inputs_register_edition(struct series *series)
{
    const unsigned number = series->editions++;
    const bool grows = series->kind == SERIES_GROWING;
    const bool is_derived = series->kind != SERIES_SEPARATE && number > 0;
    /* A registration prefers the files that earlier ones list. */
    const unsigned first_file = grows ? 0 : number;
    struct input data = input_named(text("dataset/%s.%u", series->name, number));
    const char *aliases = own_alias("weights-primary", &data);

    for (unsigned i = first_file; i < first_file + series->files; i++)
        aliases = text("%s, %s", aliases,
                       alias("data-file", digest(text("file %u of %s", i, series->name))));
    data.registration =
        record("dataset.registered", &staff[STEWARD], data.subject,
               "{'name': '%s', 'licence': 'cc-by-4.0', 'derived_from': [%s]}, %s", series->name,
               is_derived ? text("'%s'", series->newest.subject) : "",
               artifacts(&data, "data", series->files + (grows ? number : 0), aliases));
    if (data.registration.allowed) series->newest = data;
}

struct recorded inputs_withdraw(const struct input *data, uint64_t effective_ms)
{
    return record("dataset.consent_withdrawn", &staff[STEWARD], data->subject,
                  "{'manifest_root': '%s', 'scope': 'CONSENT_SCOPE_PART', 'records_count': 1, "
                  "'effective_ms': %" PRIu64 "}",
                  data->root, effective_ms);
}

void inputs_clean(struct series *series)
{
    const struct input old = series->newest;
    const struct recorded withdrawal = inputs_withdraw(&old, now_ms());

    inputs_register_edition(series);
    record_by_two("correction.recorded", &staff[REVIEWERS], old.subject,
                  "{'field': 'set_aside_for_version', 'digest': '%s'}, 'refs': [%s, %s]",
                  digest("the rows were removed"), reference("CORRECTS", &withdrawal),
                  reference("APPROVES", &series->newest.registration));
}
