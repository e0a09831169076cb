/* The workflow commands of the help group "Manage people, keys and roles". */
#include "client/build/defaults/find.h"
#include "client/build/notes.h"
#include "client/build/rows/rows.h"

static const struct workflow_option person_name[] = {
    {.name = "name",
     .required = true,
     .argument = "TEXT",
     .text = "the name, as people write it"},
    {.name = ""},
};

static const struct workflow_option delegated[] = {
    {.name = "scope",
     .required = true,
     .argument = "SCOPE[,...]",
     .text = "the subjects that it covers, such as dataset, model/credit-scorer or "
             "model/support-*"},
    {.name = "events",
     .required = true,
     .argument = "TYPE[,...]",
     .text = "event types, or the tasks train, evaluate, release, deploy, monitor and retire"},
    {.name = ""},
};

const struct workflow workflow_rows_people[] = {
    {.name = "organisation register",
     .type = EVENT_ORGANISATION_REGISTERED,
     .found = "kind",
     .find = find_organisation_kind,
     .summary = "register an organisation, or one of its units or sites",
     .text = "Write a unit as acme/unit/credit and a site as acme/site/oslo.",
     .example = "--organisation=acme/unit/credit"},
    {.name = "principal register",
     .type = EVENT_PRINCIPAL_REGISTERED,
     .next = "tally key enrol --principal={principal} --public-key=FILE.pub, and tally role "
             "grant --principal={principal} --role=ROLE",
     .summary = "register a principal: a person, service or robot",
     .text = "The id can never be removed from the ledger, so use a random id instead of a "
             "person's name, and record the name with 'tally principal name'.",
     .example = "--principal=p7f3 --kind=human"},
    {.name = "principal update",
     .type = EVENT_PRINCIPAL_UPDATED,
     .filled = "unit site responsible",
     .find = find_principal_facts,
     .summary = "change a principal's unit, site or responsible person",
     .text = "An omitted option keeps its current value. --unit=none, --site=none and "
             "--responsible=none clear the value.",
     .example = "--principal=p7f3 --unit=acme/unit/credit"},
    {.name = "principal name",
     .type = EVENT_PRINCIPAL_NAMED,
     .found = "commitment",
     .more = person_name,
     .take = notes_take_name,
     .summary = "record the name of the person or service behind a principal",
     .text = "The name goes into the document store, and the ledger records only a salted hash "
             "of it. 'tally pending' and the reports then show the name beside the id. The "
             "newest name counts, and 'tally erase request' can erase it. The role admin is "
             "enough, whatever the policy is. The command needs feature level 4.",
     .example = "--principal=p7f3 --name='Ada Example'"},
    {.name = "principal suspend",
     .type = EVENT_PRINCIPAL_SUSPENDED,
     .next = "tally principal reinstate --principal={principal} ends the suspension",
     .summary = "suspend a principal until it is reinstated",
     .text = "",
     .example = "--principal=p7f3 --cause=investigation"},
    {.name = "principal reinstate",
     .type = EVENT_PRINCIPAL_REINSTATED,
     .filled = "suspension",
     .answers_field = "suspension",
     .answers = EVENT_PRINCIPAL_SUSPENDED,
     .summary = "end the suspension of a principal",
     .text = "",
     .example = "--principal=p7f3"},
    {.name = "key enrol",
     .type = EVENT_KEY_ENROLLED,
     .found = "credential_id",
     .take = take_passkey,
     .summary = "enrol a key that signs for a principal",
     .text = "'tally keygen' creates the secret key FILE and the public key FILE.pub. Only the "
             "public key is needed here; the secret key stays with its owner. For a passkey, "
             "FILE.pub comes from the page of 'tally key invite'. A person who has had a key "
             "must consent to another one: name one of their keys in --with.",
     .example = "--principal=p7f3 --public-key=p7f3.pub"},
    {.name = "key rotate",
     .type = EVENT_KEY_ROTATED,
     .found = "credential_id",
     .filled = "old_key_id",
     .take = take_passkey,
     .find = find_own_key,
     .summary = "replace a principal's key with a new one",
     .text = "The key that is replaced is the one of --key, unless --old-key-id names another.",
     .example = "--principal=p7f3 --public-key=new.pub"},
    {.name = "key revoke",
     .type = EVENT_KEY_REVOKED,
     .summary = "revoke a key, so that it cannot sign further events",
     .text = "If the key was compromised, --compromised-since names the first record that an "
             "attacker may have signed. The key's signatures on that record and on later ones "
             "stop counting.",
     .example = "--principal=p7f3 --public-key=p7f3.pub"},
    {.name = "role grant",
     .type = EVENT_ROLE_GRANTED,
     .summary = "grant a role to a principal",
     .text = "",
     .example = "--principal=p7f3 --role=approver --scope=model/credit-scorer --expires=365d"},
    {.name = "role revoke",
     .type = EVENT_ROLE_REVOKED,
     .summary = "revoke a role of a principal",
     .text = "Give the role and the scope exactly as they were granted.",
     .example = "--principal=p7f3 --role=approver --scope=model/credit-scorer"},
    {.name = "delegation grant",
     .type = EVENT_DELEGATION_GRANTED,
     .found = "scopes types",
     .more = delegated,
     .take = take_delegation,
     .summary = "let a service record events without a person's signature",
     .text = "Only the person responsible for the service can grant a delegation. That person "
             "counts as an author of what the service trains. The service still needs its own "
             "roles. The task train covers registering inputs, models, runs, versions and "
             "attestations; evaluate covers evaluations; release covers requests, promotions "
             "and aliases; deploy covers deployments; monitor covers observations, monitoring "
             "reports, log anchors and opening incidents; and retire covers deprecating, "
             "retiring and archiving. The other types that can be delegated are "
             "endpoint.registered, dataset.quarantined, version.quarantined and "
             "annotation.added.",
     .example = "--principal=ci --scope=model/credit-scorer,dataset --events=train,evaluate "
                "--expires=90d"},
    {.name = "delegation revoke",
     .type = EVENT_DELEGATION_REVOKED,
     .filled = "delegation",
     .find = find_delegation,
     .summary = "end a delegation before it expires",
     .text = "The person who granted it or an admin can revoke it, whatever the policy is. By "
             "default the service's only current delegation is revoked. Events that the "
             "delegation has already covered stay valid.",
     .example = "--principal=ci"},
    {.name = "root rotate",
     .type = EVENT_ROOT_ROTATED,
     .filled = "previous",
     .find = find_root_keys,
     .summary = "replace the ledger's root keys",
     .text = "The root keys are the last resort: with --as-root they can do whatever an admin "
             "may do, and the policy is not consulted. A rotation must be signed by the "
             "current threshold of the current keys, and by --threshold of the new keys. "
             "--keys lists the complete new set.",
     .example = "--ledger=acme --keys=r1.pub,r2.pub,r3.pub --threshold=2 --with=r1,r2"},
    {0},
};
