// The words of the badge above every page. It counts only records whose receipts this browser has verified for the
// present page, and it is green only if no check has failed or remained without a result.
import { counted } from './words.js';

/**
 * @typedef {object} Checks
 * @property {number} proven The records of this page that were verified.
 * @property {number} unproven Those for which the browser got no current proof.
 * @property {number} bad Those that contradict their receipts.
 * @property {boolean} failed Another verification has failed.
 * @property {boolean} expired The trust file has expired.
 * @property {'checking' | 'verified' | 'unverified' | 'refused'} checkpoint The state of the newest checkpoint.
 */

/** @param {Checks} checks @returns {{tone: import('./ui.js').Tone, label: string}} */
export function trustState({ proven, unproven, bad, failed, expired, checkpoint }) {
  const all = counted(proven + unproven + bad, 'record');
  if (bad > 0) return { tone: 'danger', label: `${bad} of ${all} failed verification` };
  if (failed || checkpoint === 'refused') return { tone: 'danger', label: 'Verification failed' };
  if (expired) return { tone: 'warning', label: 'The trust file has expired' };
  if (unproven > 0) return { tone: 'warning', label: `${unproven} of ${all} unverified` };
  if (checkpoint === 'unverified') return { tone: 'warning', label: 'Newest checkpoint unverified' };
  if (proven === 0) return { tone: 'neutral', label: 'As the server reports it' };
  return { tone: checkpoint === 'verified' ? 'success' : 'neutral', label: `${all} verified` };
}
