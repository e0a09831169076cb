// The concerns and the open questions that the dialog shows before a vote or a promotion. They are read when the dialog
// opens, because the page may have been loaded long before. A failure to read them is shown, and prevents nothing.
// Nothing is a link to another page, because it would leave the dialog.
import { askJson, rowOf } from '../api.js';
import { hex } from '../verify/bytes.js';
import { concernCallouts, shortfalls } from '../ui/concerns.js';
import { documentOf, documentView } from '../ui/documents.js';
import { later } from '../ui/dom.js';
import { inert } from '../ui/inert.js';
import { person } from '../ui/names.js';
import { checkRow } from '../receipts.js';
import { callout, capitalised, h } from '../ui/ui.js';
import { counted, policyText, said } from '../ui/words.js';

/** @typedef {import('./encoder.js').Message} Message */

/** How long the dialog waits for them, in milliseconds. A rejection is a stop, which must not be delayed. */
const PATIENCE = new Map([
  ['approval_granted', 30000],
  ['stage_transitioned', 30000],
  ['approval_rejected', 2000],
]);

/**
 * Returns the open request that the event is about. Without one, the server reviews a promotion in its place.
 * @param {Message} event
 * @returns {Promise<Message>}
 */
async function read({ subject: version, chosen, ...event }) {
  const { environment, request } = event[chosen]; // a rejection has no environment
  /** @type {{requests: Message[]}} */
  const { requests } = await askJson('review', { version, environment, unrequested: Boolean(environment) });
  const open = requests.find((one) => environment || one.request === hex(request));
  if (open || !environment) return open ?? {};
  throw new Error('the node did not report on this version');
}

/** The author and the text come from the verified record. @param {string} hash @param {string} subject */
async function question(hash, subject) {
  /** @type {any} */
  const row = rowOf(await askJson('record', { event: hash }));
  await checkRow(row);
  if (!row.allowed || row.type !== 'approval.commented' || row.subject !== subject)
    throw new Error('The node has listed a record that is no question about this version.');
  return [
    h.p(`${person(row.actor)} asked`, row.payload.file && [' about ', h.code(row.payload.file)], ':'),
    documentView(documentOf(row, 'comment')),
  ];
}

/** @param {Message} event @param {Message} request */
function view(event, request) {
  /** @type {import('../ui/concerns.js').Concern[]} */
  const concerns = (request.concerns ?? []).map((/** @type {Message} */ one) => ({ ...one, record: undefined }));
  const questions = (request.discussion ?? []).filter((/** @type {Message} */ one) => one.answered === false);
  const unmet = event.chosen === 'approval_granted' ? shortfalls({ concerns }) : [];
  const rest = concerns.filter((one) => !unmet.includes(one) && one.kind !== 'open_questions');
  return [
    unmet.length > 0 &&
      callout(
        'warning',
        'Even with your vote, this version cannot be promoted yet',
        h.ul(unmet.map(({ text }) => h.li(said(capitalised(policyText(text)))))),
      ),
    concernCallouts(rest, (count) => `A node reports ${counted(count, 'warning')} about this version`),
    rest.filter(({ kind }) => kind === 'incomplete').map(({ text }) => h.p({ class: 'note' }, capitalised(inert(text)))),
    questions.length > 0 &&
      callout(
        'warning',
        `${counted(questions.length, 'question')} ${questions.length === 1 ? 'has' : 'have'} no answer yet`,
        questions.map((/** @type {Message} */ one) => later(question(one.event, event.subject))),
      ),
  ];
}

/**
 * Returns null for any other event than a vote, a rejection or a promotion. It never throws.
 * @param {Message} event
 */
export async function concernsNow(event) {
  const patience = PATIENCE.get(event.chosen);
  if (!patience) return null;
  /** @type {Promise<never>} */
  const late = new Promise((_, reject) => void setTimeout(reject, patience, new Error('the server did not answer in time')));
  const content = await Promise.race([read(event), late])
    .then((request) => view(event, request))
    .catch((error) =>
      callout('warning', 'The warnings and the open questions are unknown', h.p(`They could not be read: ${inert(error.message)}.`)),
    );
  return h.div({ class: 'concerns' }, content);
}
