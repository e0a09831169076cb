// Finds the people who can be the second signer of an event, by asking the ledger for a dry run with each key.
import { hex, toBase64 } from '../verify/bytes.js';
import { person } from '../ui/names.js';
import { buildEvent } from './pending.js';
import { ledgerKeys } from './proven.js';
import { passkeyOrigin } from '../verify/pubkey.js';
import { schemaNow } from '../receipts.js';
import { post } from './submit.js';

/** @typedef {import('./encoder.js').Message} Message */
/** @typedef {import('./proven.js').LedgerKey} LedgerKey */

const AT_ONCE = 6; // dry runs; a request that waits in the browser's queue would use up its timeout

/**
 * @param {Message} event
 * @param {LedgerKey} key
 */
async function isAccepted(event, key) {
  const signers = [...event.required_signers, { key_id: key.keyId, meaning: 'MEANING_APPROVE' }];
  const { bytes } = await buildEvent(schemaNow(), event.ledger_id, { ...event, required_signers: signers });
  const { status, body } = await post('dry-runs', { event: toBase64(bytes), skip_effects: true });
  if (status !== 200) throw new Error(`cannot find out whether ${person(key.principal)} may sign: ${body.detail}`);
  return body.verdict === 'allow';
}

/**
 * Returns the unverified current keys of everybody but the event's actor.
 * @param {Message} event
 */
export const otherKeys = async (event) =>
  (await ledgerKeys()).filter((key) => !key.revoked && `principal/${key.principal}` !== event.actor);

/**
 * Returns the unverified keys of other people with whose signature the ledger would allow the event now.
 * @param {Message} event It requires only its actor's signature.
 */
export async function acceptedKeys(event) {
  const keys = await otherKeys(event);
  /** @type {LedgerKey[]} */
  const accepted = [];
  for (let at = 0; at < keys.length; at += AT_ONCE) {
    const part = keys.slice(at, at + AT_ONCE);
    const verdicts = await Promise.all(part.map((key) => isAccepted(event, key)));
    accepted.push(...part.filter((_, i) => verdicts[i]));
  }
  return accepted;
}

/**
 * Returns a key as an option of a list.
 * @param {LedgerKey} key
 * @returns {[value: string, text: string]}
 */
export function keyOption({ principal, publicKey, keyId }) {
  const origin = passkeyOrigin(publicKey);
  const kind = origin === null ? 'key file' : origin === location.origin ? 'passkey' : `passkey for ${origin}`;
  return [hex(keyId), `${person(principal)}, ${kind} ${hex(keyId).slice(0, 8)}`];
}
