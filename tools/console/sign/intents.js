// The decisions that a person can make in the browser. Each builds its event from proven records. The console's draft
// of the same event contributes only the expected decision and the salt of the comment, and is never signed.
// The exception is an intent with `adopt`.
import { encode, equal, fromBase64, hex, refuse, unhex } from '../verify/bytes.js';
import { buildEvent, commitmentOf, newEventId, openEvent } from './pending.js';
import { contradicted, provenEvent, provenRequest, provenVersion } from './proven.js';
import { schemaNow, trustNow } from '../receipts.js';
import { post } from './submit.js';
import { word } from '../ui/words.js';

/** @typedef {import('./encoder.js').Bytes} Bytes */
/** @typedef {import('./encoder.js').Message} Message */
/** @typedef {{principal: string, publicKey: Bytes, keyId: Bytes}} Key */
/**
 * @typedef {object} Intent
 * @property {string} command The command that records the same event.
 * @property {Record<string, string | undefined>} options Its options.
 * @property {Message} fields The subject, the payload and any other field that the decision determines.
 * @property {string} meaning The meaning of the actor's signature, which the type of the event fixes.
 * @property {number} [expires] When the request that it answers expires, in milliseconds since 1970.
 * @property {'comment' | 'reason'} [textKind] The option and the commitment of the person's text; by default a comment.
 * @property {Bytes} [report] The content of the report that the event names, for the document store.
 * @property {(draft: Message) => Promise<Message>} [adopt] Verifies and returns the fields that only a node can find.
 */

const COMMENT_SIZE_MAX = 65536;

/**
 * @param {Message} request An element of the `requests` of `tally pending --json`.
 * @returns {Promise<Intent>}
 */
export async function approval(request) {
  const { event, record, payload, eventHash } = await provenRequest(request);
  const { environment, manifest_root, from_stage, to_stage } = payload;
  const policy_digest = payload.policy_digest ?? record.event.decision.policy_digest;
  return {
    command: 'approve',
    options: { environment, request: hex(eventHash) },
    fields: {
      subject: event.subject,
      approval_granted: { environment, manifest_root, from_stage, to_stage, policy_digest, request: eventHash },
    },
    meaning: 'MEANING_APPROVE',
    expires: payload.expires_ms,
  };
}

/**
 * @param {Message} request
 * @param {string} cause A value of RejectionCause.
 * @returns {Promise<Intent>}
 */
export async function rejection(request, cause) {
  const { event, payload, eventHash } = await provenRequest(request);
  return {
    command: 'reject',
    options: { request: hex(eventHash), cause: causeWord(cause) },
    fields: {
      subject: event.subject,
      approval_rejected: { request: eventHash, manifest_root: payload.manifest_root, cause },
    },
    meaning: 'MEANING_APPROVE',
    expires: payload.expires_ms,
  };
}

/** @param {Message} request @returns {Promise<Intent>} */
export async function closing(request) {
  const { event, eventHash } = await provenRequest(request);
  return {
    command: 'withdraw',
    options: { event: hex(eventHash) },
    fields: { subject: event.subject, approval_withdrawn: { withdrawn: eventHash } },
    meaning: 'MEANING_AUTHOR',
  };
}

/**
 * @param {Message} request
 * @param {Message} vote An element of its `approvals`.
 * @returns {Promise<Intent>}
 */
export async function withdrawal(request, vote) {
  const { event, eventHash } = await provenEvent(vote.event, request.version, 'approval_granted');
  if (event.actor !== vote.by || event.approval_granted.environment !== request.environment)
    contradicted('the approval that this page shows');
  return {
    command: 'withdraw',
    options: { event: hex(eventHash) },
    fields: { subject: event.subject, approval_withdrawn: { withdrawn: eventHash } },
    meaning: 'MEANING_AUTHOR',
  };
}

/**
 * @param {Message} request
 * @param {{file?: string, question?: string}} about The path of a file, and for an answer the hash of its question.
 * @returns {Promise<Intent>}
 */
export async function contribution(request, { file, question }) {
  const { event, payload, eventHash } = await provenRequest(request);
  const asked = question ? await provenEvent(question, request.version, 'approval_commented') : undefined;
  return {
    command: asked ? 'answer' : 'ask',
    options: { request: hex(eventHash), file: file || undefined, question },
    fields: {
      subject: event.subject,
      refs: asked ? [{ rel: 'REL_CAUSED_BY', event_hash: asked.eventHash }] : [],
      approval_commented: { request: eventHash, file },
    },
    meaning: 'MEANING_AUTHOR',
    expires: payload.expires_ms,
  };
}

/**
 * @param {'quarantine' | 'revoke'} command
 * @param {string} subject A version.
 * @param {string} cause A value of QuarantineCause or EndCause.
 * @param {string} incident The id of an incident, or "".
 * @returns {Promise<Intent>}
 */
export async function finding(command, subject, cause, incident) {
  const { root, head } = await provenVersion(subject);
  const payload = { manifest_root: root, cause, incident: incident && `incident/${incident}` };
  return {
    command,
    options: { cause: causeWord(cause), incident: incident || undefined },
    fields:
      command === 'revoke'
        ? { subject, expected_head: head, version_revoked: payload }
        : { subject, version_quarantined: payload },
    meaning: 'MEANING_AUTHOR',
  };
}

/** @param {string} value "END_CAUSE_SAFETY" gives "safety". */
export const causeWord = (value) => word(value.replace(/^[A-Z]+_CAUSE_/, ''));

/**
 * Returns the console's copy of a stop's comment, if it only has markers in place of parts of what was typed.
 * @param {string} typed
 * @param {unknown} masked
 */
function withoutCredentials(typed, masked) {
  if (typeof masked !== 'string') return typed;
  let at = 0;
  for (const part of masked.split(/redacted|\*+/)) {
    const found = typed.indexOf(part, at);
    if (found < 0) refuse('MISMATCH', "the console's draft has another comment");
    at = found + part.length;
  }
  return masked;
}

/**
 * Builds the event, and asks for a dry run. Throws an Error with the console's reason
 * if there is no draft, and a Refused if the draft is not the same event.
 * @param {Intent} intent
 * @param {Key[]} keys The actor's key, and then those of the co-signers.
 * @param {string} comment "" for none.
 * @returns {Promise<{pending: import('./pending.js').Pending, expected: Message, text: string, companions: Message[]}>}
 *   `text` is the comment to show and to sign.
 */
export async function prepare(intent, keys, comment) {
  if (encode(comment).length > COMMENT_SIZE_MAX)
    throw new Error(`the comment is longer than the limit of ${COMMENT_SIZE_MAX} bytes; shorten it`);
  const [types, { ledger }, now] = [schemaNow(), trustNow(), Date.now()];
  const id = newEventId(now);
  const [{ subject }, kind] = [intent.fields, intent.textKind ?? 'comment'];
  const subjectOption = subject.startsWith('model/') ? 'version' : subject.split('/')[0];
  const { status, body } = await post('drafts', {
    command: intent.command,
    options: { [subjectOption]: subject, ...intent.options, [kind]: comment || undefined },
    actor: keys[0].principal,
    signers: keys.map((key) => ({ public_key: hex(key.publicKey) })),
    event_id: hex(id),
  });
  if (status !== 200) throw new Error([body.detail, ...(body.notes ?? [])].join('; '));
  const salt = unhex(body.salts?.[0]?.salt ?? '', 32);
  if (comment && !salt) refuse('MALFORMED', 'the comment has no valid salt');
  const text = withoutCredentials(comment, body.salts?.[0]?.text);
  const attached = comment && salt ? { salt, content: encode(text) } : undefined;
  const draft = await openEvent(types, ledger, fromBase64(body.event) ?? new Uint8Array());
  if (intent.options.incident && !draft.event[draft.event.chosen].incident && !draft.event.refs?.length)
    throw new Error(`no incident has the id ${intent.options.incident}; correct it, or leave the field empty`);
  const fields = {
    ...intent.fields,
    ...(await intent.adopt?.(draft.event)),
    event_id: id,
    actor: `principal/${keys[0].principal}`,
    required_signers: keys.map((key, i) => ({
      key_id: key.keyId,
      meaning: i === 0 ? intent.meaning : 'MEANING_APPROVE',
    })),
    commitments: attached ? [{ kind, hash: await commitmentOf(attached) }] : [],
  };
  const same = await buildEvent(types, ledger, { ...fields, claimed_time_ms: draft.event.claimed_time_ms });
  if (!equal(same.bytes, draft.bytes))
    refuse('MISMATCH', "the console's draft is not the event that your browser built from the signed records");
  const pending = await buildEvent(types, ledger, { ...fields, claimed_time_ms: now });
  const { expected, companions = [] } = body;
  return { pending: { ...pending, comment: attached, report: intent.report }, expected, text, companions };
}
