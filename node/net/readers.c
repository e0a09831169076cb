/* OpenSSL verifies a reader's chain against each rule, and the highest level wins, unless one
 * of the rules finds a revocation.
 *
 * A rule never changes. A reload or a new record of the ledger replaces it and increases
 * `generation`, while a verification in progress keeps its own reference. Each connection
 * caches its verdict for one generation and at most a minute, and never beyond the expiry of
 * its chain. Lock order: a reader's lock, then that of the rules, which is not held while a
 * chain is verified. */
#include "net/readers.h"

#include <ctype.h>
#include <openssl/err.h>
#include <openssl/pem.h>
#include <openssl/x509v3.h>
#include <stdio.h>
#include <stdlib.h>
#include <string.h>
#include <tally/client.h>
#include <time.h>

#include "base/count.h"
#include "base/os/file.h"
#include "base/os/watched_file.h"
#include "crypto/hash.h"
#include "crypto/x509/issuer.h"
#include "crypto/x509/pem.h"

/* ---- one rule -------------------------------------------------------------------------- */

enum {
    FILE_SIZE_MAX = 4 * 1024 * 1024,
    SECURITY_LEVEL = 2, /* 112 bits: RSA keys have at least 2048 bits, and SHA-1 is refused */
};

/* One entry of a node's `readers` with the contents of its files, or one access level of the
 * authorities that the ledger records. A rule is immutable and thread-safe. */
struct reader_rule {
    const struct node_config_reader *config;
    X509_STORE *store;    /* the issuers and their revocation lists; NULL: none */
    uint32_t checksum;    /* of the files' contents, the names and the access level */
    struct expiry expiry; /* of the issuer that is announced first */
};

static uint32_t checksum_of(const char *tag, const void *data, size_t size)
{
    struct tally_hash hash = {{0}};
    struct bytes_reader reader = bytes_reader(hash.bytes, sizeof hash.bytes);

    hash_tagged(tag, data, size, &hash);
    return bytes_get_u32(&reader);
}

/* Parse a whole PEM file, so that a partly written one is an error. Returns NULL on error. */
static STACK_OF(X509_INFO) *
    read_file(const char *path, uint32_t *checksum, struct tally_diag *diag)
{
    struct tally_diag why = {""};
    STACK_OF(X509_INFO) *items = NULL;
    uint8_t *text = NULL;
    size_t size = 0;

    if (file_read(path, FILE_SIZE_MAX, &text, &size, &why) != TALLY_OK) {
        tally_diag_set(diag,
                       "cannot read a file of 'readers': %.150s; copy it from the readers' "
                       "certificate authority",
                       why.text);
        return NULL;
    }
    BIO *bio = BIO_new_mem_buf(text, (int)size);

    if (bio != NULL) items = PEM_X509_INFO_read_bio(bio, NULL, pem_no_passphrase, NULL);
    if (items == NULL) tally_diag_set(diag, "%.140s is not a complete PEM file", path);
    *checksum += checksum_of("readers file", text, size);
    BIO_free(bio);
    free(text);
    return items;
}

static bool add_issuers(struct reader_rule *rule, STACK_OF(X509_INFO) * issuers,
                        struct tally_diag *diag)
{
    bool found = false, good = true;

    for (int i = 0; i < sk_X509_INFO_num(issuers) && good; i++) {
        X509 *cert = sk_X509_INFO_value(issuers, i)->x509;

        if (cert == NULL) continue;
        found = true;
        rule->expiry = expiry_first(rule->expiry, expiry_of_certificate(cert));
        good = X509_STORE_add_cert(rule->store, cert) == 1;
    }
    if (!found || !good)
        tally_diag_set(diag, "%.140s contains no usable certificate", rule->config->ca.text);
    return found && good;
}

static bool is_signed(X509_CRL *crl, STACK_OF(X509_INFO) * issuers)
{
    for (int i = 0; i < sk_X509_INFO_num(issuers); i++) {
        const X509 *cert = sk_X509_INFO_value(issuers, i)->x509;

        if (cert != NULL && X509_CRL_verify(crl, X509_get0_pubkey(cert)) == 1) return true;
    }
    return false;
}

/* Lists of intermediate issuers are verified when a client presents such an issuer. */
static bool add_lists(struct reader_rule *rule, STACK_OF(X509_INFO) * issuers,
                      struct tally_diag *diag)
{
    const struct node_config_reader *config = rule->config;
    STACK_OF(X509_INFO) *lists = read_file(config->crl.text, &rule->checksum, diag);
    bool found = false, good = true;

    if (lists == NULL) return false;
    for (int i = 0; i < sk_X509_INFO_num(lists) && good; i++) {
        X509_CRL *crl = sk_X509_INFO_value(lists, i)->crl;

        if (crl == NULL) continue;
        /* OpenSSL would sort the entries at their first use, while other threads read them. */
        sk_X509_REVOKED_sort(X509_CRL_get_REVOKED(crl));
        found = found || is_signed(crl, issuers);
        good = X509_STORE_add_crl(rule->store, crl) == 1;
    }
    sk_X509_INFO_pop_free(lists, X509_INFO_free);
    if (!found || !good)
        tally_diag_set(diag, "%.80s contains no revocation list that is signed by %.80s",
                       config->crl.text, config->ca.text);
    return found && good;
}

/* A zeroed rule is accepted. */
static void reader_rule_release(struct reader_rule *rule)
{
    X509_STORE_free(rule->store);
    rule->store = NULL;
}

/* Read the rule's files. `config` must outlive the rule. Errors: TALLY_E_IO (`diag` names the
 * unusable file). */
static enum tally_err reader_rule_load(const struct node_config_reader *config,
                                       struct reader_rule *ret_rule, struct tally_diag *diag)
{
    struct reader_rule rule = {.config = config, .store = X509_STORE_new()};
    STACK_OF(X509_INFO) *issuers = read_file(config->ca.text, &rule.checksum, diag);
    const bool good = rule.store != NULL && issuers != NULL &&
                      add_issuers(&rule, issuers, diag) &&
                      (config->crl.text == NULL || add_lists(&rule, issuers, diag));

    sk_X509_INFO_pop_free(issuers, X509_INFO_free);
    ERR_clear_error();
    if (!good) {
        reader_rule_release(&rule);
        return TALLY_E_IO;
    }
    for (uint32_t i = 0; i < config->names.count; i++)
        rule.checksum += checksum_of("readers name", config->names.items[i].text,
                                     strlen(config->names.items[i].text));
    rule.checksum = checksum_of(config->access.text, &rule.checksum, sizeof rule.checksum);
    *ret_rule = rule;
    return TALLY_OK;
}

/* Make a rule for the issuers in a PEM text. If that is unusable, the rule admits nobody. */
static struct reader_rule reader_rule_of(const struct node_config_reader *config,
                                         struct bytes issuers)
{
    struct reader_rule rule = {.config = config,
                               .store = X509_STORE_new(),
                               .checksum =
                                   checksum_of("readers file", issuers.data, issuers.size)};
    BIO *bio = issuers.size == 0 ? NULL : BIO_new_mem_buf(issuers.data, (int)issuers.size);
    STACK_OF(X509_INFO) *items =
        bio == NULL ? NULL : PEM_X509_INFO_read_bio(bio, NULL, pem_no_passphrase, NULL);

    if (rule.store == NULL || items == NULL || !add_issuers(&rule, items, NULL))
        reader_rule_release(&rule);
    sk_X509_INFO_pop_free(items, X509_INFO_free);
    BIO_free(bio);
    ERR_clear_error();
    return rule;
}

/* ---- matching a chain ------------------------------------------------------------------ */

static bool is_listed(const struct config_texts *names, const GENERAL_NAME *name)
{
    if (name->type != GEN_DNS && name->type != GEN_URI && name->type != GEN_EMAIL) return false;
    const struct bytes text =
        bytes_of(ASN1_STRING_get0_data(name->d.ia5), (size_t)ASN1_STRING_length(name->d.ia5));

    for (uint32_t i = 0; i < names->count; i++)
        if (bytes_equal(text_bytes(names->items[i].text), text)) return true;
    return false;
}

/* Does the certificate have one of the alternative names of `config`? */
static bool reader_rule_names(const struct node_config_reader *config, const X509 *cert)
{
    const struct config_texts *names = &config->names;
    GENERAL_NAMES *all = X509_get_ext_d2i(cert, NID_subject_alt_name, NULL, NULL);
    bool found = names->count == 0;

    for (int i = 0; i < sk_GENERAL_NAME_num(all) && !found; i++)
        found = is_listed(names, sk_GENERAL_NAME_value(all, i));
    GENERAL_NAMES_free(all);
    return found;
}

/* Returns NULL unless the error is about the node's revocation lists. */
static const char *list_fault(int error)
{
    switch (error) {
    case X509_V_ERR_CRL_HAS_EXPIRED:
        return "its revocation list has expired";
    case X509_V_ERR_CRL_NOT_YET_VALID:
        return "its revocation list is not valid yet";
    case X509_V_ERR_UNABLE_TO_GET_CRL:
    case X509_V_ERR_DIFFERENT_CRL_SCOPE:
        return "it lacks an issuer's revocation list";
    case X509_V_ERR_CRL_SIGNATURE_FAILURE:
    case X509_V_ERR_CRL_PATH_VALIDATION_ERROR:
    case X509_V_ERR_ERROR_IN_CRL_LAST_UPDATE_FIELD:
    case X509_V_ERR_ERROR_IN_CRL_NEXT_UPDATE_FIELD:
    case X509_V_ERR_KEYUSAGE_NO_CRL_SIGN:
    case X509_V_ERR_UNABLE_TO_GET_CRL_ISSUER:
    case X509_V_ERR_UNHANDLED_CRITICAL_CRL_EXTENSION:
        return "its revocation list is unusable";
    default:
        return NULL;
    }
}

/* Verification continues after a fault of a list, so that it still finds an entry in that list
 * and every defect of the chain. The first such fault is kept in the context's data.
 *
 * The configuration trusts the last certificate of a chain, so it needs no list of its own
 * issuer. */
static int on_error(int good, X509_STORE_CTX *context)
{
    const int depth = X509_STORE_CTX_get_error_depth(context);
    const int error = X509_STORE_CTX_get_error(context);
    int *list_error = X509_STORE_CTX_get_app_data(context);

    if (good != 0 || list_fault(error) == NULL) return good;
    const bool needless = error == X509_V_ERR_UNABLE_TO_GET_CRL && depth > 0 &&
                          depth == sk_X509_num(X509_STORE_CTX_get0_chain(context)) - 1;

    if (!needless && *list_error == X509_V_OK) *list_error = error;
    return 1;
}

static uint64_t end_of(STACK_OF(X509) * chain)
{
    uint64_t first_s = UINT64_MAX;

    for (int i = 0; i < sk_X509_num(chain); i++)
        first_s = min_u64(first_s, expiry_of_certificate(sk_X509_value(chain, i)).end_s);
    return first_s;
}

static int verify_chain(const struct reader_rule *rule, X509_STORE_CTX *context, uint64_t now_s)
{
    X509_VERIFY_PARAM *param = X509_STORE_CTX_get0_param(context);
    const unsigned long lists =
        rule->config->crl.text == NULL ? 0 : X509_V_FLAG_CRL_CHECK | X509_V_FLAG_CRL_CHECK_ALL;

    if (X509_VERIFY_PARAM_set_flags(param, X509_V_FLAG_PARTIAL_CHAIN | lists) != 1 ||
        X509_STORE_CTX_set_purpose(context, X509_PURPOSE_SSL_CLIENT) != 1)
        return X509_V_ERR_UNSPECIFIED;
    X509_VERIFY_PARAM_set_time(param, (time_t)now_s);
    X509_VERIFY_PARAM_set_auth_level(param, SECURITY_LEVEL);
    X509_STORE_CTX_set_verify_cb(context, on_error);
    if (X509_verify_cert(context) == 1) return X509_V_OK;
    const int error = X509_STORE_CTX_get_error(context);

    return error == X509_V_OK ? X509_V_ERR_UNSPECIFIED : error;
}

/* Return X509_V_OK if the rule admits `chain`, whose first certificate is the client's, at
 * `now_s` (seconds since 1970). *ret_end_s is then the earliest expiry in the verified chain.
 * Otherwise return OpenSSL's error, which is X509_V_ERR_HOSTNAME_MISMATCH if the certificate is
 * valid but has none of the rule's names. It is a list_fault() only if all else is right. */
static int reader_rule_match(const struct reader_rule *rule, STACK_OF(X509) * chain,
                             uint64_t now_s, uint64_t *ret_end_s)
{
    if (rule->store == NULL) return X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT;
    X509_STORE_CTX *context = X509_STORE_CTX_new();
    X509 *cert = sk_X509_value(chain, 0);
    int error = X509_V_ERR_OUT_OF_MEM, list_error = X509_V_OK;

    if (context != NULL && X509_STORE_CTX_init(context, rule->store, cert, chain) == 1 &&
        X509_STORE_CTX_set_app_data(context, &list_error) == 1)
        error = verify_chain(rule, context, now_s);
    if (error == X509_V_OK && !reader_rule_names(rule->config, cert))
        error = X509_V_ERR_HOSTNAME_MISMATCH;
    if (error == X509_V_OK) error = list_error;
    if (error == X509_V_OK) *ret_end_s = end_of(X509_STORE_CTX_get0_chain(context));
    X509_STORE_CTX_free(context);
    ERR_clear_error();
    return error;
}

/* ---- comparing with the ledger --------------------------------------------------------- */

static bool lists_more(X509_CRL *crl, STACK_OF(X509) * issuers, reader_revoked *revoked,
                       void *context)
{
    STACK_OF(X509_REVOKED) *entries = X509_CRL_get_REVOKED(crl);
    bool recorded = false;

    for (int i = 0; i < sk_X509_num(issuers); i++)
        recorded |= X509_CRL_verify(crl, X509_get0_pubkey(sk_X509_value(issuers, i))) == 1;
    for (int i = 0; recorded && i < sk_X509_REVOKED_num(entries); i++) {
        const X509_REVOKED *entry = sk_X509_REVOKED_value(entries, i);
        uint64_t serial = 0;

        if (ASN1_INTEGER_get_uint64(&serial, X509_REVOKED_get0_serialNumber(entry)) != 1 ||
            revoked(context, serial) == TALLY_OK)
            return true;
    }
    return false;
}

/* Does `rule` revoke a certificate of one of `recorded`'s issuers that the ledger has not? */
static bool reader_rule_revokes_more(const struct reader_rule *rule,
                                     const struct reader_rule *recorded,
                                     reader_revoked *revoked, void *context)
{
    if (recorded->store == NULL || X509_STORE_lock(rule->store) != 1) return false;
    STACK_OF(X509) *issuers = X509_STORE_get1_all_certs(recorded->store);
    STACK_OF(X509_OBJECT) *objects = X509_STORE_get0_objects(rule->store);
    bool more = false;

    for (int i = 0; i < sk_X509_OBJECT_num(objects) && !more; i++) {
        X509_CRL *crl = X509_OBJECT_get0_X509_CRL(sk_X509_OBJECT_value(objects, i));

        more = crl != NULL && lists_more(crl, issuers, revoked, context);
    }
    (void)X509_STORE_unlock(rule->store);
    sk_X509_pop_free(issuers, X509_free);
    ERR_clear_error();
    return more;
}

/* ---- certificates in use --------------------------------------------------------------- */

enum { RENEWED_USE_S = 60 * 60 };

struct expiry reader_expiry(const struct reader *reader)
{
    struct expiry first = {0};

    for (int i = 0; i < sk_X509_num(reader->chain); i++)
        first = expiry_first(first, expiry_of_certificate(sk_X509_value(reader->chain, i)));
    return first;
}

/* Returns true if `a` should be overwritten rather than `b`. */
static bool matters_less(const struct reader_in_use *a, const struct reader_in_use *b,
                         uint64_t now_s)
{
    if (a->until_s <= now_s || b->until_s <= now_s) return a->until_s < b->until_s;
    return a->expiry.notice_s > b->expiry.notice_s;
}

/* Returns the certificate's item, or NULL if the table is full of more urgent ones. */
static struct reader_in_use *item_of(struct readers_in_use *table, const char *name,
                                     struct expiry expiry, uint64_t now_s)
{
    struct reader_in_use *own = NULL, *spare = &table->items[0];

    for (size_t i = 0; i < READERS_IN_USE_MAX; i++) {
        struct reader_in_use *item = &table->items[i];
        const bool same = strcmp(item->name, name) == 0;

        if (same && item->expiry.end_s == expiry.end_s) own = item;
        if (same && item->expiry.end_s < expiry.end_s && !item->renewed) {
            item->renewed = true;
            item->until_s = now_s;
        }
        if (matters_less(item, spare, now_s)) spare = item;
    }
    if (own != NULL) return own;
    if (spare->until_s > now_s && spare->expiry.notice_s <= expiry.notice_s) return NULL;
    *spare = (struct reader_in_use){.expiry = expiry};
    (void)snprintf(spare->name, sizeof spare->name, "%s", name);
    return spare;
}

bool readers_in_use_note(struct readers_in_use *table, const char *name, struct expiry expiry,
                         uint64_t now_s)
{
    const uint64_t notice_s = expiry.end_s - expiry.notice_s;
    bool tell = false;

    pthread_mutex_lock(&table->lock);
    struct reader_in_use *item = item_of(table, name, expiry, now_s);

    if (item != NULL) {
        const uint64_t use_s = item->renewed ? RENEWED_USE_S : EXPIRY_DAY_S;

        item->until_s = now_s + (notice_s < use_s ? notice_s : use_s);
        tell = expiry_due(expiry, now_s) && now_s >= item->told_s + EXPIRY_DAY_S;
        if (tell) item->told_s = now_s;
    }
    pthread_mutex_unlock(&table->lock);
    return tell;
}

struct reader_in_use readers_in_use_first(struct readers_in_use *table, uint64_t now_s)
{
    struct reader_in_use first = {.until_s = 0};

    pthread_mutex_lock(&table->lock);
    for (size_t i = 0; i < READERS_IN_USE_MAX; i++) {
        const struct reader_in_use *item = &table->items[i];

        if (item->until_s > now_s &&
            (first.until_s == 0 || item->expiry.notice_s < first.expiry.notice_s))
            first = *item;
    }
    pthread_mutex_unlock(&table->lock);
    return first;
}

/* ---- all rules ------------------------------------------------------------------------- */

/* How long a verdict is reused while the rules stay the same. A revocation list can expire,
 * and a certificate can become valid. */
enum { ADMITTED_S = 60, REFUSED_S = 1 };

struct slot {
    struct reader_rule rule;      /* guarded by the lock */
    struct watched_file files[2]; /* the authority and the revocation list */
    bool stale;                   /* the last attempt to reload failed */
};

/* The ledger's authorities give the level that a certificate names. */
enum { LEVELS = 2 };
static struct config_text level_names[LEVELS] = {{.text = "tally:full"},
                                                 {.text = "tally:gate"}};
static const struct node_config_reader levels[LEVELS] = {
    {.ca.text = "the ledger",
     .names = {.items = &level_names[0], .count = 1},
     .access.text = "full"},
    {.ca.text = "the ledger",
     .names = {.items = &level_names[1], .count = 1},
     .access.text = "gate"},
};

struct readers {
    pthread_mutex_t lock;
    _Atomic uint64_t generation; /* from 1; grows after each change of a rule */
    const struct node_config_reader *configs;
    uint32_t count;
    struct slot slots[NODE_CONFIG_READERS_MAX];
    atomic_bool recorded; /* the ledger restricts reading */
    /* Guarded by the lock: */
    struct reader_rule ledger[LEVELS];
    reader_revoked *revoked;
    void *context;
    struct readers_summary summary;
};

/* ---- a reader -------------------------------------------------------------------------- */

static void put_name(const ASN1_STRING *name, struct reader *reader)
{
    const uint8_t *text = ASN1_STRING_get0_data(name);

    for (size_t i = 0; i < (size_t)ASN1_STRING_length(name) && i < sizeof reader->name - 1; i++)
        reader->name[i] =
            (char)(isalnum(text[i]) || (text[i] != 0 && strchr("._-@:/", text[i]) != NULL)
                       ? text[i]
                       : '_');
}

/* Use the common name, or else the first alternative name. */
static void find_name(const X509 *cert, struct reader *reader)
{
    const X509_NAME *subject = X509_get_subject_name(cert);
    const int at = X509_NAME_get_index_by_NID(subject, NID_commonName, -1);
    GENERAL_NAMES *names = X509_get_ext_d2i(cert, NID_subject_alt_name, NULL, NULL);

    if (at >= 0) put_name(X509_NAME_ENTRY_get_data(X509_NAME_get_entry(subject, at)), reader);
    for (int i = 0; i < sk_GENERAL_NAME_num(names) && reader->name[0] == '\0'; i++) {
        const GENERAL_NAME *name = sk_GENERAL_NAME_value(names, i);

        if (name->type == GEN_DNS || name->type == GEN_URI || name->type == GEN_EMAIL)
            put_name(name->d.ia5, reader);
    }
    GENERAL_NAMES_free(names);
}

static void describe(const X509 *cert, struct reader *reader)
{
    struct issued issued = {0};

    find_name(cert, reader);
    if (issuer_describe(cert, &issued))
        (void)snprintf(reader->person, sizeof reader->person, "%s", issued.person);
    reader->issued_ms = certificate_issued_ms(cert);
    ERR_clear_error();
}

struct reader *reader_open(STACK_OF(X509) * chain, const char *address)
{
    struct reader *reader = calloc(1, sizeof *reader);

    if (reader == NULL) {
        sk_X509_pop_free(chain, X509_free);
        return NULL;
    }
    (void)pthread_mutex_init(&reader->lock, NULL);
    reader->chain = chain;
    if (chain != NULL) describe(sk_X509_value(chain, 0), reader);
    if (reader->name[0] == '\0') reader->name[0] = '-';
    (void)snprintf(reader->address, sizeof reader->address, "%s", address);
    return reader;
}

void reader_close(struct reader *reader)
{
    if (reader == NULL) return;
    sk_X509_pop_free(reader->chain, X509_free);
    (void)pthread_mutex_destroy(&reader->lock);
    free(reader);
}

/* ---- loading and reloading ------------------------------------------------------------- */

/* Does the rule only give a level to the certificates that name it, as the ledger does? */
static bool repeats_ledger(const struct node_config_reader *config)
{
    for (size_t i = 0; i < LEVELS && config->names.count == 1; i++)
        if (strcmp(config->names.items[0].text, level_names[i].text) == 0)
            return strcmp(config->access.text, levels[i].access.text) == 0;
    return false;
}

/* Under the lock, after each change of a rule. */
static void summarise(struct readers *readers)
{
    const bool recorded = atomic_load(&readers->recorded);
    struct readers_summary *summary = &readers->summary;

    summary->expiry = readers->ledger[0].expiry;
    summary->flags = recorded ? TALLY_READING_RECORDED : 0;
    summary->checksum = recorded ? readers->ledger[0].checksum : 0;
    for (uint32_t i = 0; i < readers->count; i++) {
        const struct reader_rule *rule = &readers->slots[i].rule;
        uint32_t flags =
            recorded && repeats_ledger(rule->config) ? 0 : TALLY_READING_LOCAL_RULES;

        if (reader_rule_revokes_more(rule, &readers->ledger[0], readers->revoked,
                                     readers->context))
            flags |= TALLY_READING_LOCAL_REVOCATIONS;
        if (flags != 0) summary->checksum += rule->checksum;
        summary->flags |= flags;
        summary->expiry = expiry_first(summary->expiry, rule->expiry);
    }
    if (summary->checksum == 0 && readers_restricted(readers)) summary->checksum = 1;
    atomic_fetch_add(&readers->generation, 1);
}

enum tally_err readers_open(const struct config_maps *rules, struct readers **ret_readers,
                            struct tally_diag *diag)
{
    struct readers *readers = calloc(1, sizeof *readers);
    enum tally_err err = TALLY_OK;

    if (readers == NULL) return TALLY_E_NO_MEMORY;
    (void)pthread_mutex_init(&readers->lock, NULL);
    atomic_init(&readers->generation, 1);
    readers->configs = rules->items;
    readers->count = rules->count;
    for (uint32_t i = 0; i < readers->count && err == TALLY_OK; i++) {
        readers->slots[i].files[0].path = readers->configs[i].ca.text;
        readers->slots[i].files[1].path = readers->configs[i].crl.text;
        (void)watched_files_differ(readers->slots[i].files, 2);
        err = reader_rule_load(&readers->configs[i], &readers->slots[i].rule, diag);
    }
    if (err == TALLY_OK) summarise(readers);
    if (err == TALLY_OK)
        *ret_readers = readers;
    else
        readers_close(readers);
    return err;
}

void readers_close(struct readers *readers)
{
    if (readers == NULL) return;
    for (uint32_t i = 0; i < readers->count; i++) reader_rule_release(&readers->slots[i].rule);
    for (size_t i = 0; i < LEVELS; i++) reader_rule_release(&readers->ledger[i]);
    (void)pthread_mutex_destroy(&readers->lock);
    free(readers);
}

void readers_reload(struct readers *readers, readers_tell *tell, void *context)
{
    for (uint32_t i = 0; i < readers->count; i++) {
        struct slot *slot = &readers->slots[i];
        const bool changed = watched_files_differ(slot->files, 2);
        struct tally_diag diag = {"out of memory"};
        struct reader_rule rule;

        if (!changed && !slot->stale) continue;
        slot->stale = reader_rule_load(&readers->configs[i], &rule, &diag) != TALLY_OK;
        if (slot->stale) {
            if (changed) tell(context, i + 1, diag.text);
            continue;
        }
        pthread_mutex_lock(&readers->lock);
        reader_rule_release(&slot->rule);
        slot->rule = rule;
        summarise(readers);
        pthread_mutex_unlock(&readers->lock);
        tell(context, i + 1, NULL);
    }
}

void readers_record(struct readers *readers, struct bytes authorities, reader_revoked *revoked,
                    void *context)
{
    pthread_mutex_lock(&readers->lock);
    for (size_t i = 0; i < LEVELS; i++) {
        reader_rule_release(&readers->ledger[i]);
        readers->ledger[i] = reader_rule_of(&levels[i], authorities);
    }
    readers->revoked = revoked;
    readers->context = context;
    atomic_store(&readers->recorded, authorities.size > 0);
    summarise(readers);
    pthread_mutex_unlock(&readers->lock);
}

bool readers_restricted(struct readers *readers)
{
    return readers->count > 0 || atomic_load(&readers->recorded);
}

struct readers_summary readers_summary(struct readers *readers)
{
    pthread_mutex_lock(&readers->lock);
    const struct readers_summary summary = readers->summary;
    pthread_mutex_unlock(&readers->lock);
    return summary;
}

/* ---- verdicts -------------------------------------------------------------------------- */

/* Returns NULL if the error only means that the rule is for other issuers. */
static const char *reason_of(int error)
{
    if (list_fault(error) != NULL)
        return "cannot be checked, because the node has no current revocation list for it";
    switch (error) {
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT:
    case X509_V_ERR_UNABLE_TO_GET_ISSUER_CERT_LOCALLY:
    case X509_V_ERR_UNABLE_TO_VERIFY_LEAF_SIGNATURE:
    case X509_V_ERR_DEPTH_ZERO_SELF_SIGNED_CERT:
    case X509_V_ERR_SELF_SIGNED_CERT_IN_CHAIN:
        return NULL;
    case X509_V_ERR_CERT_REVOKED:
        return "is revoked";
    case X509_V_ERR_CERT_HAS_EXPIRED:
        return "has expired";
    case X509_V_ERR_CERT_NOT_YET_VALID:
        return "is not valid yet";
    case X509_V_ERR_HOSTNAME_MISMATCH:
        return "has no name that the node lists";
    case X509_V_ERR_INVALID_PURPOSE:
        return "is not for client authentication";
    default:
        return "is invalid, or its key or signature is too weak";
    }
}

/* What some rules say about a reader. */
struct finding {
    struct reader_verdict verdict;
    bool known;     /* one of the rules is for the reader's issuer */
    bool revoked;   /* a list of one of the rules revokes a certificate of the chain */
    uint64_t end_s; /* of an admitted chain */
};

static void apply_rule(struct readers *readers, const struct reader_rule *shared,
                       const struct reader *reader, uint64_t now_s, struct finding *finding)
{
    pthread_mutex_lock(&readers->lock);
    struct reader_rule rule = *shared;
    if (rule.store != NULL) (void)X509_STORE_up_ref(rule.store);
    pthread_mutex_unlock(&readers->lock);
    const enum reader_access access =
        strcmp(rule.config->access.text, "full") == 0 ? READER_FULL : READER_GATE;
    uint64_t end_s = 0;
    const int error = reader_rule_match(&rule, reader->chain, now_s, &end_s);

    finding->revoked |= error == X509_V_ERR_CERT_REVOKED;
    if (list_fault(error) != NULL && access > finding->verdict.withheld) {
        finding->verdict.withheld = access;
        finding->verdict.fault = list_fault(error);
    }
    if (error == X509_V_OK && access > finding->verdict.access) {
        finding->verdict.access = access;
        finding->end_s = end_s;
    } else if (access > finding->verdict.access && reason_of(error) != NULL) {
        /* A rule for other names must not replace the reason that another rule gave. */
        if (!finding->known || error != X509_V_ERR_HOSTNAME_MISMATCH)
            finding->verdict.why = reason_of(error);
    }
    finding->known |= reason_of(error) != NULL;
    reader_rule_release(&rule);
}

/* A revocation stays in force on a node with `readers` after the ledger has been opened. */
static enum tally_err ask_ledger(struct readers *readers, const X509 *cert)
{
    uint64_t serial = 0;

    /* The ledger could never revoke a longer serial number. */
    if (ASN1_INTEGER_get_uint64(&serial, X509_get0_serialNumber(cert)) != 1)
        return atomic_load(&readers->recorded) ? TALLY_E_REVOKED : TALLY_OK;
    pthread_mutex_lock(&readers->lock);
    const enum tally_err err =
        readers->revoked == NULL ? TALLY_OK : readers->revoked(readers->context, serial);
    pthread_mutex_unlock(&readers->lock);
    return err;
}

/* Under the reader's lock. */
static void renew_verdict(struct readers *readers, struct reader *reader, uint64_t now_s)
{
    const X509 *cert = sk_X509_value(reader->chain, 0);
    const bool named =
        reader_rule_names(&levels[0], cert) || reader_rule_names(&levels[1], cert);
    struct finding found = {.verdict.why = "has an issuer that the node does not trust"};
    struct finding ledger = {.verdict.why = "has an issuer that the ledger does not trust"};

    for (uint32_t i = 0; i < readers->count; i++)
        apply_rule(readers, &readers->slots[i].rule, reader, now_s, &found);
    if (named && atomic_load(&readers->recorded)) {
        for (size_t i = 0; i < LEVELS; i++)
            apply_rule(readers, &readers->ledger[i], reader, now_s, &ledger);
        if (ledger.verdict.access == READER_NONE || !found.known) found = ledger;
    }
    const enum reader_access level = reader_verdict_level(found.verdict);
    const enum tally_err err =
        level != READER_NONE && named ? ask_ledger(readers, cert) : TALLY_OK;

    if (level != READER_NONE && (found.revoked || err == TALLY_E_REVOKED))
        found.verdict = (struct reader_verdict){.why = "is revoked"};
    else if (err != TALLY_OK)
        found.verdict = (struct reader_verdict){.why = "cannot be checked",
                                                .withheld = level,
                                                .fault = "it cannot read the ledger's state"};
    reader->verdict = found.verdict;
    reader->from_s = now_s;
    reader->until_s = now_s + (found.verdict.access == READER_NONE ? REFUSED_S : ADMITTED_S);
    if (found.verdict.access != READER_NONE && found.end_s < reader->until_s)
        reader->until_s = found.end_s;
}

struct reader_verdict readers_judge(struct readers *readers, struct reader *reader,
                                    uint64_t now_s)
{
    if (reader->chain == NULL) return (struct reader_verdict){.why = "is missing"};
    pthread_mutex_lock(&reader->lock);
    /* Read first, so that a reload during the verification invalidates its result. */
    const uint64_t generation = atomic_load(&readers->generation);

    if (generation != reader->generation || now_s < reader->from_s || now_s >= reader->until_s)
        renew_verdict(readers, reader, now_s);
    reader->generation = generation;
    const struct reader_verdict verdict = reader->verdict;
    pthread_mutex_unlock(&reader->lock);
    return verdict;
}
