// Shows what a signature will say: a plain sentence, and then every field of the event. Both come from the decoded
// bytes of a Pending, never from the values with which a page built them.
import { hex } from '../verify/bytes.js';
import { effectsView } from './effects.js';
import { causeWord } from './intents.js';
import { person, subjectName } from '../ui/names.js';
import { typeOf } from '../ui/proof.js';
import { badge, h } from '../ui/ui.js';
import { word } from '../ui/words.js';

/** @typedef {import('./encoder.js').Message} Message */
/** @typedef {import('./pending.js').Pending} Pending */
/** @typedef {Map<string, {principal: string}>} Owners The result of provenSigners(). */

/** The cause as a noun. @param {string} cause */
const grounds = (cause) => `on grounds of ${cause === 'END_CAUSE_REPLACED' ? 'replacement' : causeWord(cause)}`;

/** @type {Record<string, (name: string, payload: Message, event: Message) => string>} */
const ACTS = {
  approval_commented: (name, { file }, { refs = [] }) =>
    `${refs.some((/** @type {Message} */ ref) => ref.rel === 'REL_CAUSED_BY') ? 'reply to' : 'ask'} a question about ${name}` +
    (file ? `, concerning the file ${file}` : ''),
  approval_granted: (name, { environment }) => `approve ${name} for ${environment}`,
  approval_rejected: (name, { cause = '' }) => `reject the request for ${name} ${grounds(cause)}`,
  approval_withdrawn: (name) => `withdraw an approval or a request for ${name}`,
  key_enrolled: (name) => `enrol a new key for ${name}`,
  version_quarantined: (name, { cause = '' }) => `quarantine ${name} ${grounds(cause)}`,
  version_revoked: (name, { cause = '' }) => `revoke ${name} permanently ${grounds(cause)}`,
};

/** @type {Record<string, string>} */
const MEANINGS = {
  approval_commented: 'This is not a vote, and does not change the request.',
  approval_granted:
    'Your approval applies only to the files that are registered for this version. You can withdraw it until the version is promoted.',
  approval_rejected: 'A rejection closes the request. The requester can make a new one.',
  approval_withdrawn: 'The withdrawn event no longer counts, but stays in the history.',
  version_quarantined: 'The artifact may not run, under any name, until an approver releases it.',
  version_revoked: 'The artifact may not run again, under any name, and the version cannot be restored.',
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
  return visible(act ?? `record the event "${word(typeOf(event))}" about ${event.subject}`);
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
 * @param {Pending} pending
 * @param {Owners} owners
 */
const signerList = ({ event, signatures }, owners) =>
  h.ul(
    { class: 'signers' },
    event.required_signers.map((/** @type {Message} */ { key_id: key, meaning }) =>
      h.li(
        signatures.has(hex(key)) ? badge('success', 'Signed') : badge('neutral', 'Not signed yet', { icon: 'clock' }),
        ' ',
        owners.has(hex(key)) ? person(owners.get(hex(key))?.principal) : 'a key that belongs to no principal',
        h.span({ class: 'note' }, `, with the meaning "${word(meaning)}"`),
      ),
    ),
  );

/**
 * @param {Pending} pending
 * @param {Owners} owners
 * @param {{signer?: string, comment?: string, notes?: unknown, expected?: Message}} parts `signer` is the principal who
 *   is about to sign. The caller has checked `comment` against the event's commitment. `expected` is the result of a
 *   dry run, or an empty object without one. Omit it only if the event cannot be signed.
 */
export function statement(pending, owners, { signer, comment, notes, expected }) {
  const { chosen, [pending.event.chosen]: payload, ...envelope } = pending.event;
  const [actor, act] = [person(envelope.actor), actOf(pending.event)];
  const sentence =
    signer === undefined
      ? `${actor} proposes to ${act}.`
      : `principal/${signer}` === envelope.actor
        ? `You, ${actor}, ${act}.`
        : `You, ${person(signer)}, agree with ${actor} to ${act}.`;
  return h.div(
    { class: 'statement' },
    h.p({ class: 'sentence' }, sentence),
    MEANINGS[chosen] && h.p(MEANINGS[chosen]),
    expected && effectsView(expected),
    notes,
    comment ? [h.h3('Comment'), h.blockquote({ dir: 'auto' }, comment)] : null,
    envelope.required_signers.length > 1 && [h.h3('Signatures'), signerList(pending, owners)],
    h.details(
      { class: 'every-field', open: !(chosen in MEANINGS) }, // only the fields explain any other event
      h.summary('Every field of the event'),
      h.dl(
        { class: 'decoded' },
        rowsOf({ type: typeOf({ chosen }), subject: envelope.subject }),
        rowsOf(payload),
        rowsOf(Object.fromEntries(Object.entries(envelope).filter(([name]) => name !== 'subject'))),
      ),
    ),
    h.p({ class: 'note' }, 'The hash of these fields, which a signature covers, is ', h.code(hex(pending.hash)), '.'),
  );
}
