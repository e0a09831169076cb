// Shows what a signature will say: a plain sentence, and then every field of the event. Both come from the decoded
// bytes of a Pending, never from the values with which a page built them.
import { hex } from '../verify/bytes.js';
import { effectsView } from './effects.js';
import { INCIDENT_ACTS, INCIDENT_MEANINGS } from './incident-words.js';
import { causeWord } from './intents.js';
import { person, subjectName } from '../ui/names.js';
import { otherVersions } from './other-versions.js';
import { missingSigners } from './pending.js';
import { typeOf } from '../ui/proof.js';
import { badge, h } from '../ui/ui.js';
import { eventName } from '../ui/event-names.js';
import { counted, word } from '../ui/words.js';

/** @typedef {import('./encoder.js').Message} Message */
/** @typedef {import('./pending.js').Pending} Pending */
/** @typedef {Map<string, {principal: string}>} Owners The result of provenSigners(). */

/** The cause as a noun, and the incident if the payload names one. @param {Message} payload */
const grounds = ({ cause = '', incident }) =>
  `on grounds of ${cause === 'END_CAUSE_REPLACED' ? 'replacement' : causeWord(cause)}` +
  (incident ? `, as part of the incident ${subjectName(incident)}` : '');

/** @param {number | bigint} ms */
const timeText = (ms) => (ms < 8e15 ? `${new Date(Number(ms)).toISOString().replace('T', ' ').replace(/\.\d+Z$/, '')} UTC` : `${ms} ms`);

/** @type {Record<string, (name: string, payload: Message, event: Message) => string>} */
const ACTS = {
  ...INCIDENT_ACTS,
  approval_commented: (name, { file }, { refs = [] }) =>
    `${refs.some((/** @type {Message} */ ref) => ref.rel === 'REL_CAUSED_BY') ? 'reply to' : 'ask'} a question about ${name}` +
    (file ? `, concerning the file ${file}` : ''),
  approval_granted: (name, { environment }) => `approve ${name} for ${environment}`,
  approval_rejected: (name, payload) => `reject the request for ${name} ${grounds(payload)}`,
  approval_requested: (name, { environment }) => `request approval of ${name} for ${environment}`,
  approval_withdrawn: (name) => `withdraw a vote, a request or an approval for ${name}`,
  dataset_consent_withdrawn: (name, { scope, records_count: count, effective_ms: from = 0 }) =>
    `record that consent is withdrawn for ${scope === 'CONSENT_SCOPE_ALL' ? 'all' : 'part'} of the data set ${name}` +
    `${count ? ` (${counted(count, 'data record')})` : ''}, with effect from ${timeText(from)}`,
  incident_closed: (name, { resolution = '' }) => `close the incident ${name} with the resolution "${word(resolution)}"`,
  incident_opened: (name, { severity = '', kind = '', about, occurred_ms: occurred }) =>
    `open the incident ${name}${about ? ` about ${about}` : ''}, of the kind "${word(kind)}" and with the severity "${word(severity)}"` +
    (occurred ? `, which occurred at ${timeText(occurred)}` : ''),
  key_enrolled: (name) => `enrol a new key for ${name}`,
  principal_registered: (name, { kind = '' }) => `register ${name} as a principal of the kind "${word(kind)}"`,
  principal_suspended: (name, payload) => `suspend ${name} ${grounds(payload)}`,
  recipe_approved: (name) => `approve the recipe ${name}`,
  risk_assessed: (name, { tier = '', substantial_modification: answer }) =>
    `assess ${name} as ${word(tier)} risk, and as ${answer === 'ANSWER_YES' ? 'a' : 'no'} substantial modification of its base`,
  role_granted: (name, { role, scope, expires_ms: end }) =>
    `give ${name} the role ${role}${scope ? ` for ${scope}` : ''}${end ? ` until ${timeText(end)}` : ''}`,
  stage_transitioned: (name, { environment, recipe }) =>
    `promote ${name} for ${environment}${recipe ? ` under the recipe ${recipe}` : ''}`,
  version_quarantined: (name, payload) => `quarantine ${name} ${grounds(payload)}`,
  version_released: (name) => `release ${name} from a quarantine`,
  version_revoked: (name, payload) => `revoke ${name} permanently ${grounds(payload)}`,
};

/** @type {Record<string, string>} */
const MEANINGS = {
  ...INCIDENT_MEANINGS,
  approval_commented: 'This is not a vote, and does not change the request.',
  approval_granted:
    'Your vote applies only to the files that are registered for this version. You can withdraw it until the version is promoted.',
  approval_rejected: 'A rejection closes the request. The requester can make a new one.',
  approval_requested:
    'A request approves nothing, and does not change an approval that is in force. The version needs the votes that the policy requires, and then a promotion.',
  approval_withdrawn: 'The withdrawn event no longer counts, but stays in the history.',
  dataset_consent_withdrawn:
    "From that time, even if only a part is withdrawn, no run can start on the data set, and no version that was " +
    "trained on it can be approved. Within the authority of this decision, artifacts stop then, except where they " +
    "have already served: there, the policy's grace period runs from that time.",
  incident_closed:
    "Closing an incident lifts any block that it causes, but does not end a quarantine or a revocation.",
  incident_opened:
    "An incident does not stop a running version; a quarantine does. While it is open, it can block automatic " +
    "approvals and whatever the policy specifies.",
  principal_suspended: 'They cannot act until they are reinstated, and their votes on open requests and their approvals of recipes lapse permanently.',
  recipe_approved:
    "Once the recipe has the approvals that the policy requires, its service can get every matching version approved, and no person reviews that version.",
  risk_assessed: "The policy can use the tier to decide what the version's approval requires.",
  stage_transitioned: 'The version becomes approved for this environment, in place of any earlier approval of it there. This does not deploy it.',
  version_released:
    "This ends one quarantine where the authority of this decision reaches. It can remain for the same weights " +
    "under another model. Other findings stay in force.",
  version_quarantined:
    "Until they are released, these weights get no new approval. Versions that use them stop where the " +
    "authority of this decision covers them or their declared inputs.",
  version_revoked:
    "This version may never run again, and these weights get no new approval. Other versions that use them stop " +
    "where the authority of this decision covers them or their declared inputs.",
};

/**
 * Makes control characters and invisible formatting, such as a change of direction, visible.
 * @param {string} text
 */
const visible = (text) => text.replace(/[\p{C}\p{Zl}\p{Zp}]/gu, (one) => `\\u{${one.codePointAt(0)?.toString(16)}}`);

/**
 * What the event does, as the words after "to", such as "approve scorer 2 for production".
 * @param {Message} event
 */
export function actOf(event) {
  const act = ACTS[event.chosen]?.(subjectName(event.subject), event[event.chosen], event);
  return visible(act ?? `record the event "${eventName(typeOf(event))}" about ${event.subject}`);
}

/**
 * @param {string} name
 * @param {any} value
 */
function valueOf(name, value) {
  if (value instanceof Uint8Array) return h.code(hex(value));
  const date = name.endsWith('_ms') && value > 1e11 && value < 8e15 && new Date(Number(value));
  return date ? date.toISOString() : visible(String(value));
}

/**
 * Flattens a message to one row for each value.
 * @param {Message} message
 * @param {string} prefix
 * @returns {Element[]}
 */
const rowsOf = (message, prefix = '') =>
  Object.entries(message).flatMap(([name, found]) => {
    if (name === 'chosen') return [];
    const values = Array.isArray(found) ? found : [found];
    return values.flatMap((value, i) => {
      const label = `${prefix}${name.replace(/^claimed_time_ms$/, 'claimed time').replaceAll('_', ' ')}${values.length > 1 ? ` ${i + 1}` : ''}`;
      const nested = value.constructor === Object;
      if (nested && Object.keys(value).length > 0) return rowsOf(value, `${label}: `);
      return [h.dt(label), h.dd(nested ? '(empty)' : valueOf(name, value))];
    });
  });

/**
 * @param {Message} event
 * @param {boolean} open
 */
export function everyField(event, open) {
  const { chosen, [event.chosen]: payload, subject, ...envelope } = event;
  return h.details(
    { class: 'every-field', open },
    h.summary('Every field of the event'),
    h.dl({ class: 'decoded' }, rowsOf({ type: typeOf({ chosen }), subject }), rowsOf(payload), rowsOf(envelope)),
  );
}

/**
 * @param {Pending} pending
 * @param {Owners} owners
 */
export const signerList = ({ event, signatures }, owners) =>
  h.ul(
    { class: 'signers' },
    event.required_signers.map((/** @type {Message} */ { key_id: key, meaning }) =>
      h.li(
        signatures.has(hex(key)) ? badge('success', 'Signed') : badge('neutral', 'Not signed yet', { icon: 'clock' }),
        ' ',
        owners.has(hex(key)) ? person(owners.get(hex(key))?.principal) : event.actor ? 'a key that belongs to no principal' : `the key ${hex(key).slice(0, 24)}`,
        h.span({ class: 'note' }, `, with the meaning "${word(meaning)}"`),
      ),
    ),
  );

/**
 * @param {Pending} pending
 * @param {Owners} owners
 * @param {{signer?: string, comment?: string, notes?: unknown, concerns?: unknown, expected?: Message}} parts
 *   `signer` is the principal who is about to sign. The caller has checked `comment` against the event's commitment.
 *   `expected` is the result of a dry run, or an empty object without one. Omit it only if the event cannot be signed.
 */
export function statement(pending, owners, { signer, comment, notes, concerns, expected }) {
  const { chosen, ...envelope } = pending.event;
  const actor = person(envelope.actor);
  const act = actOf(pending.event) + (envelope.on_behalf_of ? `, on behalf of ${person(envelope.on_behalf_of)}` : '');
  const othersFollow = signer !== undefined && missingSigners(pending).length > 1;
  const sentence =
    signer === undefined
      ? `${envelope.actor ? `${actor} proposes` : 'The root keys propose'} to ${act}.`
      : `principal/${signer}` === envelope.actor
        ? `You, ${actor}, ${act}.`
        : `You, ${person(signer)}, agree with ${actor} to ${act}.`;
  return h.div(
    { class: 'statement' },
    h.p({ class: 'sentence' }, sentence),
    MEANINGS[chosen] && h.p(MEANINGS[chosen]),
    othersFollow && h.p('The other signers can complete this decision later. You can take it off their overview, but you cannot withdraw your signature.'),
    concerns,
    expected && [effectsView(expected), otherVersions(pending.event, expected)],
    notes,
    comment ? [h.h3('Comment'), h.blockquote({ dir: 'auto' }, comment)] : null,
    envelope.required_signers.length > 1 && [h.h3('Signatures'), signerList(pending, owners)],
    everyField(pending.event, !(chosen in MEANINGS)), // only the fields explain any other event
    h.p({ class: 'note' }, 'The hash of these fields, which a signature covers, is ', h.code(hex(pending.hash)), '.'),
  );
}
