#include "submit/signers.h"

#include <jansson.h>
#include <stdlib.h>
#include <string.h>

#include "base/fail.h"
#include "base/text/text.h"
#include "crypto/keys/public_file.h"
#include "formats/event/draft.h"
#include "formats/event/event.h"

enum tally_err signers_load_own(const char *path, struct user_key *ret_key,
                                struct tally_diag *diag)
{
    const char *variable = getenv("TALLY_KEY");
    const enum tally_err err = keyfile_user_load(path, ret_key, diag);

    if (err != TALLY_E_NOT_FOUND && err != TALLY_E_IO) return err;
    const struct tally_diag cause = *diag;

    return fail(diag, err, "cannot read the secret key: %s; correct --key%s", cause.text,
                variable != NULL && strstr(variable, path) != NULL ? " or TALLY_KEY" : "");
}

enum tally_err signers_load(struct output *output, const char *option, char *text,
                            struct signer *signer)
{
    char *colon = strrchr(text, ':');
    const uint8_t meaning = colon == NULL ? 0 : event_meaning_named(colon + 1);
    struct tally_diag diag = {""}, other = {""};
    struct public_file file;

    if (meaning != 0) {
        signer->meaning = event_meaning_name(meaning);
        *colon = '\0';
    }
    enum tally_err err = public_file_load(text, &file, &diag);
    if (err == TALLY_OK) {
        pubkey_wrap(pubkey_bytes(&file.key), &signer->public_key);
        return TALLY_OK;
    }
    if (err == TALLY_E_MALFORMED) err = keyfile_user_load(text, &signer->key, &other);
    if (err != TALLY_OK)
        return output_failf(output, err, "--%s: %s", option,
                            err == TALLY_E_INVALID ? other.text : diag.text);
    pubkey_wrap(pubkey_unwrap(signer->key.signer.public_key), &signer->public_key);
    signer->signs_now = true;
    return TALLY_OK;
}

static enum tally_err open_all(struct submit *submit, struct signers *signers)
{
    const char *with = submit->options.with;
    enum tally_err err = TALLY_OK;
    char text[DISK_PATH_MAX];

    signers->submit = submit;
    while (err == TALLY_OK && text_part(&with, text, sizeof text)) {
        if (signers->count + 1 == LIMIT_EVENT_SIGNERS)
            return output_failf(
                submit->output, TALLY_E_INVALID,
                "--with lists too many keys; an event can have at most %d additional signers",
                LIMIT_EVENT_SIGNERS - 1);
        err = signers_load(submit->output, "with", text, &signers->items[signers->count++]);
    }
    return err;
}

/* Lists the signers in the event: the key of --key first, then those of --with. */
static enum tally_err list_signers(struct submit *submit, enum event_type type, json_t *event,
                                   const struct signers *signers)
{
    struct tally_signer list[LIMIT_EVENT_SIGNERS] = {
        {.public_key = submit->key.signer.public_key}};

    if (!submit->has_key)
        return output_failf(submit->output, TALLY_E_INVALID,
                            "--with requires --key, the key of the event's actor");
    for (uint32_t i = 0; i < signers->count; i++) {
        list[i + 1].public_key = signers->items[i].public_key.bytes;
        list[i + 1].meaning = signers->items[i].meaning;
    }
    const enum tally_err err = draft_signers(event, type, list, signers->count + 1);
    return err == TALLY_OK ? err : output_fail(submit->output, err, NULL);
}

enum tally_err signers_open(struct submit *submit, enum event_type type, struct json_t *event,
                            struct signers *ret_signers)
{
    const enum tally_err err = open_all(submit, ret_signers);

    if (err != TALLY_OK) return err;
    if (submit->options.as_root && json_object_set_new(event, "actor", json_string("")) != 0)
        return output_fail(submit->output, TALLY_E_NO_MEMORY, NULL);
    if (ret_signers->count == 0) return TALLY_OK; /* submit_draft() lists the key of --key */
    return list_signers(submit, type, event, ret_signers);
}

enum tally_err signers_open_listed(struct submit *submit, struct signers *ret_signers)
{
    const enum tally_err err = open_all(submit, ret_signers);

    for (uint32_t i = 0; err == TALLY_OK && i < ret_signers->count; i++)
        if (!ret_signers->items[i].signs_now || ret_signers->items[i].meaning != NULL)
            return output_failf(
                submit->output, TALLY_E_INVALID,
                "the event already lists its required_signers, so --with accepts only their "
                "secret key files, without :MEANING; to add a signer, change that list");
    return err;
}

enum tally_err signers_sign(struct signers *signers)
{
    enum tally_err err = TALLY_OK;

    for (uint32_t i = 0; i < signers->count && err == TALLY_OK; i++)
        if (signers->items[i].signs_now)
            err = submit_sign(signers->submit, &signers->items[i].key.signer);
    return err;
}

void signers_close(struct signers *signers)
{
    for (uint32_t i = 0; i < signers->count; i++) keyfile_user_wipe(&signers->items[i].key);
}

enum tally_err signers_draft(struct submit *submit, enum event_type type, struct json_t *event)
{
    struct signers signers = {0};
    enum tally_err err = event == NULL ? output_fail(submit->output, TALLY_E_NO_MEMORY, NULL)
                                       : signers_open(submit, type, event, &signers);

    if (err == TALLY_OK) err = submit_draft(submit, event);
    if (err == TALLY_OK) err = signers_sign(&signers);
    signers_close(&signers);
    json_decref(event);
    return err;
}

enum tally_err signers_append(struct submit *submit, enum event_type type, struct json_t *event)
{
    const enum tally_err err = signers_draft(submit, type, event);

    return err == TALLY_OK ? submit_send(submit) : err;
}
