// Notices of a pending policy, and of the stops that nobody can record (lib/auditor/status/policy_outlook.h).
import { askJson } from '../api.js';
import { callout, capitalised, h } from '../ui/ui.js';
import { moment } from '../ui/words.js';
import { versionAddress } from './policy-versions.js';

/** @typedef {{command: string, text: string}} Gap */
/**
 * @typedef {object} Pending
 * @property {string} policy
 * @property {number} version
 * @property {string} effective
 * @property {string} [cancel]
 * @property {Gap[]} [impossible_stops]
 */
/** @typedef {{known: boolean, impossible_stops?: Gap[], pending_policy?: Pending}} Outlook */

/** @returns {Promise<Outlook>} */
export const readOutlook = () => askJson('policy-outlook');

/** @param {string} title @param {Gap[]} gaps */
const gapNotice = (title, gaps) =>
  gaps.length > 0 &&
  callout(
    'warning',
    title,
    h.ul(gaps.map(({ text }) => h.li(`${capitalised(text)}.`))),
    h.p(
      'An administrator must grant the missing ',
      h.a({ href: '#/people' }, 'roles'),
      ', or change the policy. Emergencies and the root keys are not counted.',
    ),
  );

/** @param {Outlook} outlook */
export function stopNotices({ known, impossible_stops: gaps = [], pending_policy: pending }) {
  const further = (pending?.impossible_stops ?? []).filter(({ text }) => !gaps.some((gap) => gap.text === text));
  return [
    !known &&
      callout(
        'neutral',
        'It is not known whether somebody can record every kind of stop',
        h.p('The server could not read the policy or the records about people, or there are too many people.'),
      ),
    gapNotice('Nobody can record some stops', gaps),
    gapNotice('Under the pending policy, nobody can record some stops', further),
  ];
}

/** @param {Outlook} outlook */
export const pendingNotice = ({ pending_policy: pending }) =>
  pending &&
  callout(
    'info',
    `Version ${pending.version} of the policy is pending`,
    h.p(
      'It takes effect at ',
      moment(pending.effective),
      ' UTC. ',
      h.a({ href: versionAddress(pending.version) }, 'Read it, and see what it changes'),
      '.',
    ),
    pending.cancel && h.p('The signers that a new policy needs can cancel it with ', h.code(pending.cancel), '.'),
  );
