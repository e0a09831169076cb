// An event with the signatures that it has so far, and the .pending file that carries it (docs/spec/formats.md,
// "Pending files"). `event` and `hash` always come from `bytes`, so a page that shows `event` shows what is signed.
// This module does not use the page or the network. Its functions throw a Refused for bad input.
import { encode, equal, hex, join, number, refuse, tagged } from '../verify/bytes.js';
import { writeMessage } from './encoder.js';
import { keyId, keyType, verifySigner } from '../verify/pubkey.js';
import { leafHash, nodeHash, signedMessage } from '../verify/proof.js';
import { readMessage } from '../verify/schema.js';

/** @typedef {import('./encoder.js').Bytes} Bytes */
/** @typedef {import('./encoder.js').Message} Message */
/** @typedef {import('./encoder.js').Types} Types */
/** @typedef {{salt: Bytes, content: Bytes}} Comment */
/** @typedef {{key_id: Bytes, meaning: string}} RequiredSigner */
/**
 * @typedef {object} Pending
 * @property {Bytes} bytes The encoded event.
 * @property {Message} event
 * @property {Bytes} hash
 * @property {Map<string, Message>} signatures Verified BatchSigner messages, by key id in hex.
 * @property {Comment} [comment] The comment that the event commits to, which the console stores only once the event
 *   is allowed. A .pending file does not contain it.
 * @property {Bytes} [report] The report that the event names, if this browser has it and the console should store it.
 */

const MAGIC = encode('tally-pending v1\n');
const EVENT_SIZE_MAX = 49152;
const SIGNERS_MAX = 8;
const BATCH_EVENTS_MAX = 32;
export const FILE_SIZE_MAX = 65536;

/**
 * @param {Comment} comment
 * @returns {Promise<Bytes>}
 */
export const commitmentOf = ({ salt, content }) => tagged('tally/commitment/v1', salt, content);

/**
 * Returns a UUID of version 7.
 * @param {number} timeMs
 */
export function newEventId(timeMs) {
  const id = join(number(timeMs, 6), crypto.getRandomValues(new Uint8Array(10)));
  id[6] = 0x70 | (id[6] & 0x0f);
  id[8] = 0x80 | (id[8] & 0x3f);
  return id;
}

/**
 * Decodes an event that has no signatures yet.
 * @param {Types} types
 * @param {Bytes} ledger The ledger id of the trust file.
 * @param {Bytes} bytes
 * @returns {Promise<Pending>}
 */
export async function openEvent(types, ledger, bytes) {
  if (bytes.length > EVENT_SIZE_MAX) refuse('MALFORMED', `the event is larger than ${EVENT_SIZE_MAX} bytes`);
  /** @type {Message} */
  const event = readMessage(types, 'Event', bytes);
  if (event.schema !== 1 || !event.chosen || !event.subject || event.event_id?.length !== 16)
    refuse('MALFORMED', 'the event lacks its id, its subject or its payload, or has an unknown schema');
  if (!equal(event.ledger_id ?? [], ledger)) refuse('WRONG_LEDGER', 'the event is for another ledger');
  /** @type {RequiredSigner[]} */
  const signers = event.required_signers ?? [];
  const valid = signers.every(
    (one, i) => one.key_id?.length === 32 && one.meaning && (i === 0 || hex(signers[i - 1].key_id) < hex(one.key_id)),
  );
  if (!valid || signers.length === 0 || signers.length > SIGNERS_MAX)
    refuse('MALFORMED', "the event's list of required signers is invalid");
  return { bytes, event, hash: await leafHash(bytes), signatures: new Map() };
}

/**
 * Encodes an event, and decodes it again. It sets the schema and the ledger id, and sorts the signers.
 * @param {Types} types
 * @param {Bytes} ledger
 * @param {Message} fields
 */
export function buildEvent(types, ledger, fields) {
  const signers = [...fields.required_signers].sort((a, b) => (hex(a.key_id) < hex(b.key_id) ? -1 : 1));
  const event = { ...fields, schema: 1, ledger_id: ledger, required_signers: signers };
  return openEvent(types, ledger, writeMessage(types, 'Event', event));
}

/**
 * @param {Pending} pending
 * @returns {RequiredSigner[]}
 */
export const missingSigners = ({ event, signatures }) =>
  event.required_signers.filter((/** @type {RequiredSigner} */ one) => !signatures.has(hex(one.key_id)));

/**
 * Returns the message that a key signs.
 * @param {Pending} pending
 * @param {string} meaning
 * @returns {Bytes}
 */
export const messageOf = ({ event, hash }, meaning) => signedMessage(event.ledger_id, meaning, 1, hash);

/**
 * Verifies a signature and adds it.
 * @param {Pending} pending
 * @param {Message} signer A BatchSigner message.
 * @param {Bytes} [message] What the key has signed, if that is not this event alone.
 */
export async function addSignature(pending, signer, message) {
  if (!signer.public_key || !keyType(signer.public_key)) refuse('MALFORMED', 'a signature has an invalid public key');
  const id = await keyId(signer.public_key);
  if (!missingSigners(pending).some((one) => equal(one.key_id, id) && one.meaning === signer.meaning))
    refuse('SIGNERS', 'the file contains a duplicate signature, or one that the event does not require');
  if (!(await verifySigner(signer.public_key, message ?? messageOf(pending, signer.meaning), signer)))
    refuse('SIGNATURE', 'a signature in the file does not verify');
  pending.signatures.set(hex(id), signer);
}

/**
 * Returns the signatures in the order of the event's required signers.
 * @param {Pending} pending
 */
export const signaturesOf = ({ signatures }) =>
  [...signatures].sort(([a], [b]) => (a < b ? -1 : 1)).map(([, signer]) => signer);

/**
 * Returns the root of the Merkle tree over the events.
 * @param {Pending[]} events
 * @returns {Promise<Bytes>}
 */
async function rootOf(events) {
  if (events.length === 1) return events[0].hash;
  const left = 2 ** Math.floor(Math.log2(events.length - 1));
  return nodeHash(await rootOf(events.slice(0, left)), await rootOf(events.slice(left)));
}

/**
 * Returns the events of a file, and verifies its signatures. The first event has those of a whole batch, so none of
 * several events can be signed or sent.
 * @param {Types} types
 * @param {Bytes} ledger
 * @param {Bytes} file
 * @returns {Promise<Pending[]>}
 */
export async function readEvents(types, ledger, file) {
  if (!equal(file.subarray(0, MAGIC.length), MAGIC))
    refuse('MALFORMED', "it is not a .pending file, because it does not begin with 'tally-pending v1'");
  if (file.length > FILE_SIZE_MAX) refuse('MALFORMED', 'it is too large to be a .pending file');
  /** @type {Message} */
  const { events = [], signers = [] } = readMessage(types, 'Batch', file.subarray(MAGIC.length));
  if (events.length === 0 || events.length > BATCH_EVENTS_MAX || signers.length === 0)
    refuse('MALFORMED', `a .pending file must contain 1 to ${BATCH_EVENTS_MAX} events and at least one signature`);
  const all = await Promise.all(events.map((/** @type {Bytes} */ bytes) => openEvent(types, ledger, bytes)));
  if (all.some(({ event }) => event.actor !== all[0].event.actor))
    refuse('MALFORMED', 'the events of the file have different actors');
  const root = await rootOf(all);
  for (const signer of signers)
    await addSignature(all[0], signer, signedMessage(ledger, signer.meaning ?? '', all.length, root));
  return all;
}

/**
 * As readEvents(), for a file of one event.
 * @param {Types} types
 * @param {Bytes} ledger
 * @param {Bytes} file
 */
export async function readPending(types, ledger, file) {
  const [pending, ...others] = await readEvents(types, ledger, file);
  if (others.length > 0) refuse('MALFORMED', 'the file must contain exactly one event');
  return pending;
}

/**
 * Decodes the events of a .pending file for a list, without verifying anything.
 * @param {Types} types
 * @param {Bytes} file
 * @returns {Message[]}
 */
export function unverifiedEvents(types, file) {
  /** @type {Message} */
  const { events } = readMessage(types, 'Batch', file.subarray(MAGIC.length));
  return events.map((/** @type {Bytes} */ bytes) => readMessage(types, 'Event', bytes));
}

/**
 * @param {Types} types
 * @param {Pending} pending
 * @returns {Bytes}
 */
export const writePending = (types, pending) =>
  join(MAGIC, writeMessage(types, 'Batch', { events: [pending.bytes], signers: signaturesOf(pending) }));
