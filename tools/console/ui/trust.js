// The box above every page: a badge that explains itself on demand, the choice of a trust file, and failures.
//
// A failure is kept in the browser's storage and shown on every page until the reader dismisses it, so that a server
// cannot make it disappear by answering correctly afterwards. No failure or warning is inside the part that folds.
import { Refused } from '../verify/bytes.js';
import {
  LOCAL,
  checkGrown,
  hasExpired,
  localTrust,
  markCounts,
  trustNow,
  useTrust,
  watchMarks,
  watchRecoveries,
} from '../receipts.js';
import { dismissRecoveries, seenOf } from '../seen.js';
import { trustState } from './trust-badge.js';
import { badge, button, callout, h } from './ui.js';
import { ago, moment } from './words.js';

// Consoles under different paths of one host share the browser's storage.
const FAILURE = `tally.failure${location.pathname.replace(/\/[^/]*$/, '')}`;
const ORIGIN_SUFFIX_SIZE = 24; // the characters of a checkpoint's origin that identify the ledger by a hash
const HISTORY_CHANGED = 'The history of this ledger was changed.';

const failureBox = h.div({ id: 'failure', role: 'alert' });
const recoveryBox = h.div({ id: 'recovery', role: 'status' });
const marks = h.span({ id: 'marks' });

/** @type {import('./trust-badge.js').Checks['checkpoint']} */
let checkpoint = 'checking';
/** The address of the page with the newest failure, which a dismissal does not make correct. @type {string | null} */
let failedPage = null;

/** @returns {{title: string, text: string, page: string, time: number} | null} */
const keptFailure = () => JSON.parse(localStorage.getItem(FAILURE) ?? 'null');

function showBadge() {
  const failed = keptFailure() !== null || failedPage === location.hash;
  const { tone, label } = trustState({ ...markCounts(), failed, expired: hasExpired(), checkpoint });
  marks.replaceChildren(badge(tone, label));
}

function dismiss() {
  localStorage.removeItem(FAILURE);
  showFailure();
}

function showFailure() {
  const failure = keptFailure();
  showBadge();
  if (!failure) return failureBox.replaceChildren();
  failureBox.replaceChildren(
    callout(
      'danger',
      failure.title,
      h.p(
        failure.text,
        ' This happened ',
        h.a({ href: `#/${failure.page}` }, 'on this page'),
        ' at ',
        moment(failure.time),
        ' UTC.',
      ),
      h.p(
        "Do not decide anything in this console. Inform an auditor, and do not clear this browser's data, which is evidence.",
      ),
      h.p(button('I have reported this: dismiss', dismiss, 'danger')),
    ),
  );
}

/** Turns the badge of this page red, for a failure that the page itself explains. */
export function failPage() {
  failedPage = location.hash;
  showBadge();
}

/**
 * Reports a failed verification. The first one is kept, unless a later one shows that the history was changed.
 * @param {string} text One or more sentences.
 * @param {string} [title]
 */
export function reportFailure(text, title = 'Verification failed in this browser.') {
  const kept = keptFailure();
  failPage();
  if (kept && (title !== HISTORY_CHANGED || kept.title === title)) return;
  localStorage.setItem(FAILURE, JSON.stringify({ title, text, page: location.hash.slice(2), time: Date.now() }));
  showFailure();
}

watchMarks(() => {
  if (markCounts().bad > 0) reportFailure('A record had an invalid receipt, or differed from what the page showed.');
  else showBadge();
});

/** @param {import('../seen.js').Notice} notice */
const describeRecovery = ({ time, kept, lost }) =>
  h.p(
    'At ',
    moment(time),
    ' UTC, the holders of its root keys restored it from an earlier backup. ',
    lost === 0
      ? 'It kept the records from before your last visit preceding the recovery. Later records may have been lost.'
      : `Of the ${kept + lost} records that it had at the start of an earlier visit, the last ` +
          `${lost === 1 ? 'one was' : `${lost} were`} lost. Later records may also have been lost.`,
  );

function showRecoveries() {
  const notices = (trustNow() && seenOf(trustNow().origin)?.notices) || [];
  if (notices.length === 0) return recoveryBox.replaceChildren();
  const understood = () => {
    dismissRecoveries(trustNow().origin);
    showRecoveries();
  };
  recoveryBox.replaceChildren(
    callout(
      'warning',
      'This ledger was recovered.',
      notices.map(describeRecovery),
      h.p('Check that your recent decisions are still recorded, and repeat any that are missing.'),
      h.p(button('Dismiss', understood)),
    ),
  );
}

/** @param {HTMLElement} place Receives a good result. @param {HTMLElement} problem Receives the lack of a result. */
async function showGrowth(place, problem) {
  try {
    const seen = await checkGrown();
    const start = seen?.interrupted ? 'your first visit after the recovery' : 'your first visit';
    const intact = 'No record that existed at the start of a visit has been changed or removed';
    if (seen) place.replaceChildren(`${intact} since ${start}, `, ago(seen.since), '.');
    checkpoint = 'verified';
    problem.replaceChildren();
    showRecoveries();
  } catch (caught) {
    const error = /** @type {Error & {kind?: string}} */ (caught);
    checkpoint = caught instanceof Refused && error.kind !== 'STALE' ? 'refused' : 'unverified';
    place.replaceChildren();
    if (checkpoint === 'refused')
      reportFailure(
        `The newest checkpoint was refused: ${error.message}.`,
        error.kind === 'SPLIT_VIEW' ? HISTORY_CHANGED : undefined,
      );
    else problem.replaceChildren(`The newest checkpoint could not be verified: ${error.message}`);
  }
  showBadge();
}

/** @param {HTMLElement} label The badge. @param {...unknown} explanation */
const explained = (label, ...explanation) =>
  h.details(h.summary(label, h.span({ class: 'hint' }, 'What does this mean?')), h.div({ class: 'card' }, explanation));

/** @param {(text: string | null) => Promise<void>} take */
function inUse(take) {
  const [growth, problem] = [h.p(), h.div({ class: 'no', role: 'status' })];
  // One check at a time, because each stores its result for the next.
  let shown = showGrowth(growth, problem);
  watchRecoveries(() => (shown = shown.then(() => showGrowth(growth, problem))));
  const details = explained(
    marks,
    h.p(
      'Your browser checks the signatures and the receipt of each record that comes into view. ',
      'The badge counts these records. One that passes gets the link "proof", and any other is marked.',
    ),
    h.p(h.b('States, warnings and lists are as the server reports them.'), ' The badge does not cover them.'),
    growth,
    h.p(
      'Using the trust file of ',
      h.b(trustNow().origin.slice(0, -ORIGIN_SUFFIX_SIZE)),
      trustNow().needsProofs && ', which requires status proofs',
      [' (', button('stop using it', () => take(null), 'link'), ').'],
    ),
  );
  return h.div({ class: 'trust-line' }, details, problem);
}

/** @param {(text: string | null) => Promise<void>} take */
async function offer(take) {
  const local = await localTrust().catch(() => null);
  const file = h.input({ type: 'file', id: 'trust' });
  file.addEventListener('change', () => file.files?.[0]?.text().then(take));
  const details = explained(
    badge('warning', 'Not verified yet'),
    h.p("The page shows what the server reports. With the ledger's trust file, your browser checks each record itself."),
    h.p("A file that you got directly from the ledger's operator does not depend on this server."),
  );
  const choices = h.div(
    { class: 'row' },
    local && h.button({ type: 'button', id: 'use-local', onclick: () => take(LOCAL) }, "Use this console's trust file"),
    h.label({ class: 'button' }, 'Choose a trust file', file),
  );
  return h.div({ class: 'trust-line' }, details, choices);
}

/**
 * Fills the box.
 * @param {HTMLElement} box
 * @param {() => unknown} changed Called after the reader has changed the trust file.
 */
export async function showTrust(box, changed) {
  const told = h.div({ id: 'told', role: 'status', class: 'no' });
  /** @param {string | null} text */
  async function take(text) {
    try {
      await useTrust(text);
    } catch (error) {
      told.textContent = `Cannot use this trust file: ${/** @type {Error} */ (error).message}`;
      return;
    }
    await showTrust(box, changed);
    changed();
  }
  checkpoint = 'checking';
  showFailure();
  showRecoveries();
  box.replaceChildren(failureBox, recoveryBox, trustNow() ? inUse(take) : await offer(take), told);
}
