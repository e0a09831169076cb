// Sends a signed event through the console, and learns its outcome from a receipt that the browser verifies.
import { equal, hex, refuse, toBase64 } from '../verify/bytes.js';
import { signaturesOf, writePending } from './pending.js';
import { checkFresh, lacksCosignatures, receiptOf, schemaNow } from '../receipts.js';

/** @typedef {import('./encoder.js').Message} Message */
/** @typedef {import('./pending.js').Pending} Pending */
/**
 * Only `allowed` and `denied` are proven. After `refused`, the console says that nothing was recorded.
 * @typedef {{state: 'allowed' | 'denied', index: number, receipt: string, unwitnessed: boolean, rules: Message[],
 *   unstored: boolean}} Recorded `unstored`: the console recorded a stop, but could not store its comment.
 * @typedef {Recorded | {state: 'refused' | 'unknown', why: string}} Outcome
 */

const TIMEOUT_MS = 30000;
const FAULT = 33; // the error code of an event that the leader could not apply in its trial
export const ATTACHED_MAX = 1 << 20; // bytes of a report that fit into a request with its event

/**
 * Posts to a route of the HTTP API. It never throws: the status is 0 if there was no usable response. The body of a
 * failure has a `detail` for people.
 * @param {string} route
 * @param {Message} request
 * @returns {Promise<{status: number, body: Message}>}
 */
export async function post(route, request) {
  try {
    const response = await fetch(`v1/${route}`, {
      method: 'POST',
      headers: { 'Content-Type': 'application/json' },
      body: JSON.stringify(request),
      signal: AbortSignal.timeout(TIMEOUT_MS),
    });
    const { status } = response;
    if (status === 401) globalThis.dispatchEvent?.(new Event('refused')); // for session.js
    if (status === 401) return { status, body: { detail: 'your session has ended; reload the page' } };
    if (!response.headers.get('Content-Type')?.includes('json') && !response.ok)
      return { status, body: { detail: `the console or its proxy answered with the status ${status}` } };
    return { status, body: { ...(await response.json()) } };
  } catch {
    return { status: 0, body: { detail: 'the console is not responding' } };
  }
}

/** Returns whether the console lacks the routes that record events. If that is unknown, it returns false. */
export const isReadOnly = () =>
  fetch('v1/openapi.json')
    .then(async (response) => !(await response.json()).paths['/v1/batches'])
    .catch(() => false);

/** @param {Pending} pending */
const documentOf = ({ comment }) => comment && { salt: hex(comment.salt), content: toBase64(comment.content) };

/**
 * Returns the report as a document of a request. A larger report is uploaded instead, which not every server accepts;
 * the signer was told so.
 * @param {Pending} pending
 */
async function reportOf({ event, report }) {
  if (!report) return undefined;
  if (report.length <= ATTACHED_MAX) return { content: toBase64(report) };
  const request = { method: 'PUT', headers: { 'Content-Type': 'application/octet-stream' }, body: report };
  const address = `v1/documents/${hex(event[event.chosen].report_digest)}`;
  await fetch(address, { ...request, signal: AbortSignal.timeout(TIMEOUT_MS) }).catch(() => {});
  return undefined;
}

/**
 * Asks the console to keep an event for its missing signers. Returns the response, as post() does.
 * @param {Pending} pending
 */
export const requestSignatures = async (pending) =>
  post('signature-requests', {
    pending: toBase64(writePending(schemaNow(), pending)),
    comment: documentOf(pending),
    report: await reportOf(pending),
  });

/**
 * Verifies that a receipt holds exactly this event.
 * @param {Pending} pending
 * @param {string} text
 */
async function verified(pending, text) {
  const found = await checkFresh(text).then(
    (/** @type {Message} */ result) => ({ ...result, text }),
    // The browser's trust file may require more cosignatures than the console's.
    (/** @type {any} */ error) =>
      lacksCosignatures(error) ? receiptOf({ event: hex(pending.hash) }) : Promise.reject(error),
  );
  // A denied event can be truncated in its record, which then has only the hash of the complete event.
  if (!equal(found.eventHash ?? [], pending.hash) || (found.allowed && !equal(found.record.event.event, pending.bytes)))
    refuse('MISMATCH', 'it is the receipt of another event');
  return found;
}

/**
 * Sends the event once. Sending it again is safe, because the ledger records an event id only once.
 * @param {Pending} pending It must have all of its signatures.
 * @returns {Promise<Outcome>}
 */
export async function submit(pending) {
  const documents = [documentOf(pending), await reportOf(pending)].filter(Boolean);
  const { status, body } = await post('batches', {
    events: [toBase64(pending.bytes)],
    signatures: signaturesOf(pending).map((signer) => ({
      public_key: hex(signer.public_key),
      signature: hex(signer.signature),
      authenticator_data: signer.authenticator_data && toBase64(signer.authenticator_data),
      client_data: signer.client_data && toBase64(signer.client_data),
    })),
    documents: documents.length > 0 ? documents : undefined,
    skip_effects: true, // the signer has seen them
  });
  const outcome = body.outcomes?.[0];
  if (!outcome) {
    if (status === 404) return { state: 'refused', why: 'this console is read-only' };
    if (body.code === FAULT) return { state: 'refused', why: body.detail };
    const refused = status >= 400 && status < 500 && status !== 408;
    return { state: refused ? 'refused' : 'unknown', why: body.detail ?? 'the response has no receipt' };
  }
  try {
    const {
      allowed,
      index,
      text,
      checkpoint: { unwitnessed },
    } = await verified(pending, outcome.receipt);
    return {
      state: allowed ? 'allowed' : 'denied',
      index,
      receipt: text,
      unwitnessed,
      rules: outcome.failed_rules ?? [],
      unstored: body.notes?.length > 0,
    };
  } catch (error) {
    return {
      state: 'unknown',
      why: `the console's receipt failed verification: ${/** @type {Error} */ (error).message}`,
    };
  }
}
