// The facts that go into an event or its description, each read from a receipt that the browser has verified. The
// console's responses only say where to look. Every function needs a trust file, and throws if the proof disagrees.
import { askJson, every, rowOf } from '../api.js';
import { equal, hex, refuse, unhex } from '../verify/bytes.js';
import { artifactRoot } from '../ui/proof.js';
import { keyId } from '../verify/pubkey.js';
import { receiptOf } from '../receipts.js';

/** @typedef {import('./encoder.js').Bytes} Bytes */
/** @typedef {import('./encoder.js').Message} Message */
/**
 * A key as the console reports it.
 * @typedef {{principal: string, publicKey: Bytes, keyId: Bytes, index: number, revoked: boolean}} LedgerKey
 */

/** @param {string} what */
export const contradicted = (what) => refuse('MISMATCH', `the ledger's signed records contradict ${what}`);

/**
 * Returns the verified receipt of an allowed event about this subject.
 * @param {string} hash
 * @param {string} subject
 * @param {string} [payload] The required payload, such as "approval_requested".
 * @returns {Promise<{event: Message, record: Message, eventHash: Bytes, index: number}>}
 */
export async function provenEvent(hash, subject, payload) {
  const found = await receiptOf({ event: hash });
  if (!found.allowed || found.event.subject !== subject || (payload && found.event.chosen !== payload))
    contradicted(`what the console reports about ${subject}`);
  return found;
}

/**
 * Returns the manifest root with which a version, a data set or a base was registered, and the hash of its last change.
 * @param {string} subject
 * @returns {Promise<{root: Bytes, head: Bytes}>}
 */
export async function provenVersion(subject) {
  const reported = await askJson('subject', { subject });
  const kind = { base: 'base_model', dataset: 'dataset' }[subject.split('/')[0]] ?? 'version';
  const [registration, head] = await Promise.all([
    provenEvent(reported.event_hash, subject, `${kind}_registered`),
    provenEvent(reported.head, subject),
  ]);
  return { root: /** @type {Bytes} */ (unhex(artifactRoot(registration.event), 32)), head: head.eventHash };
}

/**
 * Returns the verified request. Its environment and its artifact must be those that the page shows.
 * @param {Message} request An element of the `requests` of `tally pending --json`.
 */
export async function provenRequest(request) {
  const [found, { root }] = await Promise.all([
    provenEvent(request.request, request.version, 'approval_requested'),
    provenVersion(request.version),
  ]);
  const payload = found.event.approval_requested;
  if (payload.environment !== request.environment) contradicted('the environment that this page shows');
  if (!equal(payload.manifest_root, root) || (request.facts && request.facts.manifest_root !== hex(root)))
    contradicted('the artifact that this page shows');
  return { ...found, payload };
}

/**
 * Returns all keys that principals have or had, from the oldest on. The list is unverified; see proveKey().
 * @returns {Promise<LedgerKey[]>}
 */
export async function ledgerKeys() {
  const [genesis, ...lists] = await Promise.all([
    askJson('record', { index: 0 }),
    ...['key.enrolled', 'key.rotated', 'key.revoked'].map((type) => every({ type })),
  ]);
  /** @type {Message[]} */
  const changes = lists.flat().filter((row) => row.allowed);
  const ended = new Set(changes.map(({ payload }) => payload.key_id ?? payload.old_key_id));
  /** @type {[principal: string, key: string, index: number][]} */
  const keys = [];
  for (const { id, public_keys: first = [] } of rowOf(genesis).payload.principals ?? [])
    for (const key of first) keys.push([id, key, 0]);
  for (const { subject, payload, index } of changes.sort((a, b) => a.index - b.index))
    if (payload.public_key) keys.push([subject.replace('principal/', ''), payload.public_key, index]);
  return Promise.all(
    keys.map(async ([principal, text, index]) => {
      const publicKey = unhex(text, text.length / 2) ?? new Uint8Array();
      const id = await keyId(publicKey);
      return { principal, publicKey, keyId: id, index, revoked: ended.has(hex(id)) };
    }),
  );
}

/**
 * Verifies that record `index` gave this key to this principal.
 * @param {{principal: string, publicKey: Bytes, index: number}} key
 */
export async function proveKey({ principal, publicKey, index }) {
  const { event, allowed } = await receiptOf({ index });
  const own = allowed && event.subject === `principal/${principal}` && (event.key_enrolled ?? event.key_rotated);
  const founder = event?.ledger_genesis?.principals?.find((/** @type {Message} */ one) => one.id === principal);
  /** @type {Bytes[]} */
  const keys = own ? [own.public_key] : (founder?.public_keys ?? []);
  if (!keys.some((key) => equal(key, publicKey))) contradicted(`the key that the console reports for ${principal}`);
}

/**
 * Returns the verified owners of an event's signing keys, by key id in hex. A key that no principal has is absent.
 * @param {Message} event
 * @returns {Promise<Map<string, LedgerKey>>}
 */
export async function provenSigners(event) {
  const required = new Set(event.required_signers.map((/** @type {Message} */ one) => hex(one.key_id)));
  const keys = (await ledgerKeys()).filter((key) => required.has(hex(key.keyId)));
  await Promise.all(keys.map(proveKey));
  return new Map(keys.map((key) => [hex(key.keyId), key]));
}
