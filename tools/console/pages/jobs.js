// The CI jobs that a version's run, registration, results and request name. A job document is a statement of the
// event's actor, and the ledger cannot tell whether a signer checked it, so each line names that actor.
import { documentOf, loadDocument, showDocument } from '../ui/documents.js';
import { later } from '../ui/dom.js';
import { inert } from '../ui/inert.js';
import { personLink } from '../ui/names.js';
import { rowMark } from '../ui/records.js';
import { allowedRecords } from './review-data.js';
import { card, h } from '../ui/ui.js';

/** @typedef {import('./evaluations.js').Row} Row */

const TEXT_MAX = 300; // characters

/** @type {Record<string, string>} */
const STEPS = {
  'run.started': 'Start of the run',
  'run.completed': 'End of the run',
  'version.registered': 'Registration',
  'approval.requested': 'Request',
};

/** A URL with a user name could make another host look like the platform. @param {unknown} url */
const isLink = (url) => typeof url === 'string' && /^https:\/\/[\w.:[\]-]+(\/[!-[\]-~]*)?$/.test(url);

/** A link to the job, or else what its document says. @param {string} text */
function jobView(text) {
  let facts;
  try {
    facts = Object(JSON.parse(text));
  } catch {
    facts = {};
  }
  if (isLink(facts.url)) return h.a({ href: facts.url, rel: 'noopener noreferrer', target: '_blank' }, facts.url);
  const said = Object.entries(facts).flatMap(([key, value]) => (typeof value === 'string' ? `${key} ${value}` : []));
  return h.bdi(inert(said.join(', ').slice(0, TEXT_MAX) || 'The job document describes no job.'));
}

/** @param {Row} row */
async function jobLine(row) {
  const named = /** @type {import('../ui/documents.js').Named} */ (documentOf(row, 'job'));
  const loaded = await loadDocument(named);
  const step = STEPS[row.type] ?? ['Result of ', h.bdi(inert(row.payload.suite ?? row.type))];
  return h.div(
    { class: 'job', 'data-key': row.hash, 'data-state': loaded.state },
    h.p({ class: 'note' }, step, ', as ', personLink(row.actor), ' states ', rowMark(row)),
    loaded.state === 'text' ? h.p(jobView(loaded.text ?? '')) : showDocument(named, loaded),
  );
}

/** The records of the run that a registration names, oldest first. @param {Row} registered */
async function runOf({ subject: version, payload }) {
  const run = payload.run && version.replace(/\/version\/.*/, `/run/${payload.run}`);
  const rows = run ? await allowedRecords(run) : [];
  return rows.filter(({ subject, type }) => subject === run && STEPS[type]).reverse();
}

/**
 * The card appears once the documents are verified, and only if a record names a job.
 * @param {Row} registered @param {(Row | undefined)[]} others The results and the request.
 */
export function jobsCard(registered, others) {
  const holder = h.div({ hidden: true });
  const fill = async () => {
    const rows = [...(await runOf(registered)), registered, ...others].flatMap((row) =>
      row && documentOf(row, 'job') ? [row] : [],
    );
    if (rows.length > 0) holder.replaceWith(card({ title: 'Jobs', id: 'jobs' }, later(Promise.all(rows.map(jobLine)))));
  };
  fill().catch((error) => holder.replaceWith(card({ title: 'Jobs', id: 'jobs' }, later(Promise.reject(error)))));
  return holder;
}
