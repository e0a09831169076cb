// What a receipt proves, for people: the record, read from the bytes that were checked, and each step of the check.
import { hex } from '../verify/bytes.js';
import { h } from './dom.js';
import { keyType, passkeyFlags, passkeyOrigin } from '../verify/pubkey.js';
import { eventTitle } from './event-names.js';
import { counted, hash, moment, person, show, table, versionName, word } from './words.js';

// The type of a verified event: approval_granted is approval.granted.
export const typeOf = (event) => (event.chosen ?? '').replace(/^(base_model|[a-z]+)_/, '$1.');

export const artifactRoot = (event) => event.artifacts?.[0] && hex(event.artifacts[0].manifest_root);

const step = (title, ...text) => h.li(h.b(title), ' ', text);

const ALGORITHMS = { 'passkey-es256': 'ES256', 'passkey-ed25519': 'Ed25519', 'passkey-rs256': 'RS256' };

// How a passkey signed. The flags are the authenticator's claims; a signature without UV does not verify.
function passkeyNote(key, signer) {
  const flags = passkeyFlags(signer);
  if (flags === null) return null;
  return [
    `, a passkey (${ALGORITHMS[keyType(key)]}) at ${passkeyOrigin(key)}. `,
    'Its device reported that it verified the user (UV), and that the passkey ',
    flags.synced ? 'may be synced to other devices (BE)' : 'cannot be synced to other devices (no BE)',
  ];
}

function steps({ record, event, checkpoint, index, leaf, extra }) {
  const members = checkpoint.cosigners.map(({ name }) => name).join(', ');
  return h.ol(
    { class: 'steps' },
    step(
      'This is record ' + index + ' of the ledger.',
      'Its hash is ',
      hash(hex(leaf)),
      ', and the receipt links that hash to the root hash of a checkpoint.',
    ),
    step(
      "The ledger's members signed that checkpoint.",
      `It covers ${counted(Number(checkpoint.size), 'record')}`,
      members && ` and was cosigned by ${members}`,
      '.',
    ),
    event &&
      step(
        `${record.event.signers.length === 1 ? 'The signature on the event is' : 'All signatures on the event are'} valid.`,
        record.event.signers.map((signer, i) => [
          i > 0 && '; ',
          'Meaning: ',
          word(signer.meaning),
          ', key: ',
          hash(hex(signer.key_id)),
          passkeyNote(extra.public_keys[i], signer),
        ]),
        '.',
      ),
    event &&
      event.actor &&
      step(
        `The ledger identified the signer as ${person(event.actor)}.`,
        'Its members checked who owns the key before they signed the checkpoint.',
      ),
  );
}

function decision({ decision = {} }) {
  if (decision.verdict === 'VERDICT_ALLOW') return h.span({ class: 'yes' }, 'allowed');
  return h.span({ class: 'no' }, `denied by rule ${(decision.failed_rules ?? []).join(', ')}`);
}

// What is told of every event, or matters to the check alone.
const ENVELOPE = [
  'schema',
  'ledger_id',
  'event_id',
  'subject',
  'expected_head',
  'actor',
  'on_behalf_of',
  'required_signers',
  'claimed_time_ms',
  'artifacts',
  'reason',
  'chosen',
];

// The encoding of a policy tells a reader nothing, and only the server can put its rules into words.
function payloadOf({ record, event }) {
  const payload = event[event.chosen];
  if (!(payload?.policy instanceof Uint8Array)) return payload;
  const place = `The console shows them on its page of record ${record.index ?? 0}.`;
  return { ...payload, policy: `This page does not show the rules (${counted(payload.policy.length, 'byte')}). ${place}` };
}

// The result of checkReceipt() as elements. `names` shows a principal and a subject; a receipt alone has only their ids.
export function showProof(result, names = { person, subject: versionName }) {
  const { record, event } = result;
  if (!event) {
    const { index, time_ms: time, ...body } = record;
    return [h.p('The ledger itself wrote this record at ', moment(time), '.'), steps(result), table(body)];
  }
  const more = Object.entries(event).filter(([name]) => !ENVELOPE.includes(name) && name !== event.chosen);
  const facts = [
    ['event', [eventTitle(typeOf(event) || 'truncated'), ' ', h.code(typeOf(event))]],
    ['subject', names.subject(event.subject)],
    ['actor', [names.person(event.actor), event.on_behalf_of && [' on behalf of ', names.person(event.on_behalf_of)]]],
    ['time (UTC)', moment(record.time_ms)],
    ['decision', decision(record.event)],
    ...(event.artifacts ?? []).map((artifact) => [`artifact hash (${artifact.role})`, show(artifact.manifest_root)]),
    event.reason && ['reason', event.reason],
  ].filter(Boolean);
  return [
    h.dl(
      { class: 'fields' },
      facts.map(([name, value]) => [h.dt(name), h.dd(value)]),
    ),
    [h.h3('Details'), table({ ...payloadOf(result), ...Object.fromEntries(more) })],
    h.h3('What the receipt proves'),
    steps(result),
  ];
}
