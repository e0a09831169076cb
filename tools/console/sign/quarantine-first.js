// The quarantine that stops a version while its revocation waits for a second signature. It is signed first, because a
// ledger below feature level 8 denies a revocation that a quarantine has overtaken.
import { finding, prepare } from './intents.js';
import { subjectName } from '../ui/names.js';
import { provenSigners } from './proven.js';
import { commandLine, confirmAndSign, sendAndGoOn } from './signing.js';
import { callout, h } from '../ui/ui.js';

/** @typedef {import('./encoder.js').Message} Message */

/** @param {string} subject @param {string} title */
const quarantined = (subject, title) =>
  callout(
    'info',
    title,
    h.p('If you abandon the revocation, two people end the quarantine with this command:'),
    commandLine(`tally release ${subjectName(subject).replace(' ', '/')} --report=FILE --with=KEY`),
  );

const unstopped = () =>
  callout(
    'warning',
    'This revocation stops nothing yet',
    h.p('You may not quarantine the version. To stop it before the second signature, ask somebody who may.'),
  );

/**
 * Records the quarantine, unless it is needless or would be denied.
 * @param {import('./steps.js').Steps} steps
 * @param {import('./identity.js').Passkey} key
 * @param {Message} revocation The event.
 * @param {Message} companion The element of `companions` in the console's draft of that event.
 * @returns {Promise<Element | null>} What the later steps say about it; null if another person wants to sign.
 */
export async function quarantineFirst(steps, key, { subject, version_revoked: revoked }, { state, cause }) {
  if (state === 'in_force') return quarantined(subject, 'The version is already in quarantine');
  if (state === 'denied') return unstopped();
  const incident = revoked.incident?.replace('incident/', '') ?? '';
  const intent = await finding('quarantine', subject, `QUARANTINE_CAUSE_${cause.toUpperCase()}`, incident);
  const { pending, expected } = await prepare(intent, [key], '');
  const notes = h.p('A revocation takes effect only with its second signature, so you first sign a quarantine.');
  const owners = await provenSigners(pending.event);
  if (!(await confirmAndSign(steps, pending, owners, key, { notes, expected, others: true }))) return null;
  await sendAndGoOn(steps, pending, key);
  const content = quarantined(subject, 'The version is in quarantine now');
  await steps.ask('quarantined', content, [{ text: 'Continue with the revocation', id: 'continue' }], 'Close');
  steps.wait('Your browser is verifying the records.');
  return content;
}
