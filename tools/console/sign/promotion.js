// The steps before and after the votes: requesting an approval or its renewal, and promoting a version.
import { abridgedWarning, actionButton, commandOf, commentBox, decide, fillIn, labelled, versionOption } from './actions.js';
import { equal, hex } from '../verify/bytes.js';
import { person, subjectName } from '../ui/names.js';
import { contradicted, provenEvent, provenRequest, provenVersion } from './proven.js';
import { receiptOf } from '../receipts.js';
import { callout, h } from '../ui/ui.js';
import { counted } from '../ui/words.js';

/** @typedef {import('./encoder.js').Message} Message */

const RESULTS = new Map([
  ['evaluation_recorded', 'An evaluation'],
  ['attestation_attached', 'An attestation'],
  ['risk_assessed', 'A risk assessment'],
]);

/**
 * @param {Message} request
 * @param {import('./actions.js').VerifyPage} verifyPage
 * @returns {Promise<import('./actions.js').Decision>}
 */
async function promotion(request, verifyPage) {
  /** @type {string[]} */
  const hashes = request.approvals.filter((/** @type {Message} */ vote) => !vote.lost).map((/** @type {Message} */ vote) => vote.event).sort();
  const [{ event, record, payload, eventHash }, { head }, votes, { outdated, abridged }] = await Promise.all([
    provenRequest(request),
    provenVersion(request.version),
    Promise.all(hashes.map((hash) => provenEvent(hash, request.version, 'approval_granted'))),
    verifyPage(),
  ]);
  const { environment, manifest_root, from_stage, to_stage } = payload;
  for (const { approval_granted: vote } of votes.map((one) => one.event))
    if (vote.environment !== environment || !equal(vote.manifest_root, manifest_root))
      contradicted('the approvals that this page shows');
  const policy_digest = payload.policy_digest ?? record.event.decision.policy_digest;
  const approvals = votes.map((vote) => vote.eventHash);
  const bound = { environment, manifest_root, from_stage, to_stage, policy_digest };
  const voters = votes.map((vote) => person(vote.event.actor));
  return {
    intent: {
      command: 'promote',
      options: { environment, request: hex(eventHash) },
      fields: {
        subject: event.subject,
        expected_head: head,
        stage_transitioned: { ...bound, request: eventHash, approvals },
      },
      meaning: 'MEANING_EXECUTE',
      expires: payload.expires_ms,
    },
    comment: '',
    notes: [
      h.p(`The promotion relies on ${voters.length > 0 ? `${counted(voters.length, 'vote')}, by ${voters.join(' and ')}` : 'no vote'}.`),
      abridged && abridgedWarning(),
      outdated &&
        callout('warning', 'This version has new records', h.p('To read them first, cancel and reload the page.')),
    ],
  };
}

/**
 * @param {Message} request An element of the `requests` of `tally pending --json` that is ready.
 * @param {import('./actions.js').VerifyPage} verifyPage
 */
export function promoteButton(request, verifyPage) {
  const title = `Promote ${subjectName(request.version)} for ${request.environment}`;
  const promote = () => decide(title, commandOf('promote', request.options), () => promotion(request, verifyPage));
  const options = { version: request.version, environment: request.environment, request: request.request };
  return actionButton('promote', 'Promote', promote, 'primary', { command: 'promote', options });
}

/**
 * Describes a result that a request lists, from its receipt.
 * @param {import('./encoder.js').Bytes} hash
 */
async function provenResult(hash) {
  const { allowed, event, index } = await receiptOf({ event: hex(hash) });
  if (!allowed || !RESULTS.has(event.chosen)) contradicted('the results that the console lists for this request');
  return h.li(`${RESULTS.get(event.chosen)} of ${subjectName(event.subject)} by ${person(event.actor)} (record ${index})`);
}

/**
 * A node chooses the results and the policy. The person sees the results, and the ledger denies any other policy than
 * the one in force.
 * @param {string} subject
 * @param {string} environment
 * @param {string} reason
 * @returns {Promise<import('./actions.js').Decision>}
 */
async function approvalRequest(subject, environment, reason) {
  const { root } = await provenVersion(subject);
  const notes = h.div();
  /** @param {Message} draft */
  async function adopt(draft) {
    const { evidence = [], policy_digest } = draft.approval_requested ?? {};
    const results = await Promise.all(evidence.map(provenResult));
    notes.replaceChildren(h.p(`The request lists ${counted(results.length, 'result')} for the approvers.`), h.ul(results));
    notes.append(h.p('If a usable request is already open, this changes nothing: its results, votes and expiry stay.'));
    const stages = { from_stage: 'registered', to_stage: 'approved' };
    return { approval_requested: { environment, manifest_root: root, ...stages, evidence, policy_digest } };
  }
  return {
    intent: { command: 'request', options: { environment }, fields: { subject }, meaning: 'MEANING_AUTHOR', textKind: 'reason', adopt },
    comment: reason,
    notes,
  };
}

/**
 * @param {string} subject A version.
 * @param {string} environment
 * @param {boolean} renews The version has an approval there, which may have expired.
 */
export function requestButton(subject, environment, renews) {
  function request() {
    const reason = commentBox('reason');
    const title = `${renews ? 'Renew the' : 'Request'} approval of ${subjectName(subject)} for ${environment}`;
    const command = commandOf('request', `${versionOption(subject)} --environment=${environment}`);
    return decide(title, command, async (steps) => {
      await fillIn(steps, labelled('Why should it be approved? (optional)', reason));
      return approvalRequest(subject, environment, reason.value);
    });
  }
  const [action, text] = renews ? ['renew', 'Start a renewal'] : ['request', 'Request approval'];
  return actionButton(action, text, request, '', { command: 'request', options: { version: subject, environment } });
}

/**
 * Returns requestButton(), or null if the version's state rules out a request.
 * @param {string} subject @param {string} environment @param {Message} answer The output of `tally check --json`.
 */
export const requestAction = (subject, environment, { approved, reason }) =>
  ['revoked', 'retired', 'quarantined'].includes(reason)
    ? null
    : h.p(requestButton(subject, environment, approved || reason === 'approval_expired'));
