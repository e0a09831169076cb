/* Anyone can put any certificate into a document, and a review does not have the root that the
 * recorder trusted. A name is therefore shown only if the recorded verdict must rest on its
 * certificate: the document has one signature, the certificate's key made it, and the recorder
 * did not simply trust a key.
 *
 * The digest of a trusted key cannot prove the last condition, because a key has several
 * encodings, and other keys that fit a signature can be computed. The record's `verifier`
 * therefore states it too, except in records of releases up to 0.6.0. */
#include "auditor/review/dossier_signer.h"

#include <jansson.h>
#include <string.h>

#include "artifact/statements/attest.h"
#include "base/text/out_values.h"
#include "crypto/hash.h"
#include "formats/event/json/event_json.h"
#include "formats/event/outcome.h"
#include "formats/event/signed_phrases.h"

static const char by_key[] = "the signature was verified with a public key";

/* These functions return NULL after they have set *ret_signer, and otherwise the reason. */

static const char *read_certified(const struct dsse_envelope *envelope,
                                  const struct tally_hash *trusted, struct arena *arena,
                                  struct holder *ret_signer)
{
    const struct dsse_signature *signature = &envelope->signatures[0];
    struct pem_key *key = NULL;
    struct dsse_result verified;
    struct tally_hash digest;
    bool is_valid = false;

    if (envelope->signatures_count > 1)
        return "the document has several signatures, and the record does not say which of them "
               "was verified";
    const bool is_certified =
        signature->certificates_count > 0 &&
        pem_certificate_key(signature->certificates[0], 0, &key, &is_valid, NULL) == TALLY_OK &&
        pem_key_digest(key, &digest) == TALLY_OK && !hash_equal(&digest, trusted) &&
        dsse_verify(envelope, &(struct dsse_trust){.key = key}, arena, &verified, NULL) ==
            TALLY_OK &&
        holder_read(signature->certificates[0], arena, ret_signer, NULL) == TALLY_OK;

    pem_key_free(key);
    return is_certified ? NULL : by_key;
}

static const char *read_stored(const struct document_views *views,
                               const struct documents *store, const struct tally_hash *trusted,
                               struct arena *arena, struct holder *ret_signer)
{
    struct document document = {0};
    struct attest_view view;

    /* The attested document comes before any commitment. */
    if (views->count == 0 || views->items[0].state != DOCUMENT_VIEW_PRESENT ||
        documents_get(store, &(struct document_id){.hash = views->items[0].hash}, &document,
                      NULL) != TALLY_OK)
        return "the signed document is not available";
    const bool is_signed = attest_read(bytes_of(document.data, (size_t)document.size), arena,
                                       &view, NULL) == TALLY_OK &&
                           view.has_envelope;
    const char *why = is_signed ? read_certified(&view.envelope, trusted, arena, ret_signer)
                                : "the document has no signature that Tally reads";

    document_free(&document);
    return why;
}

void dossier_signer_add(struct dossier_result *result, const struct event *event,
                        const struct documents *store, struct region *region)
{
    struct holder signer = {0};
    struct tally_hash trusted;

    if (event->type != EVENT_ATTESTATION_ATTACHED ||
        event->judged.verdict == ATTESTATION_FAILED)
        return;
    struct region *scratch = region_open();
    json_t *payload = event_json_payload(event, region_arena(scratch));

    if (signed_phrase_trusts_key(event->judged.verifier))
        result->signer_note = by_key;
    else if (out_hash_in(payload, "trust_digest", &trusted))
        result->signer_note =
            read_stored(&result->documents, store, &trusted, region_arena(scratch), &signer);
    json_decref(payload);
    for (size_t i = 0; i < signer.identities_count; i++)
        REGION_APPEND(region, result->signer_identities.items, result->signer_identities.count,
                      region_strdup(region, signer.identities[i]));
    if (signer.issuer != NULL) result->signer_issuer = region_strdup(region, signer.issuer);
    region_close(scratch);
}
