// Shows the quality checks, documents and signatures of a data set or a base: on its own page from its records, and in a
// review from the dossier. Both select them as lib/auditor/review/input_evidence.h describes.
import { unverified } from './diff-files.js';
import { reportsOf } from '../ui/documents.js';
import { stepwiseList } from '../ui/folds.js';
import { inert } from '../ui/inert.js';
import { personLink } from '../ui/names.js';
import { rowMark } from '../ui/records.js';
import { badge, capitalised, card, h } from '../ui/ui.js';
import { moment, word } from '../ui/words.js';

/** @typedef {import('./evaluations.js').Row} Row */

const FIRST = 20;
const DECISIVE = ['passed', 'verified', 'failed'];
const TITLES = new Map([
  ['data quality', 'Quality check'],
  ['dpia', 'Data protection impact assessment'],
  ['fria', 'Fundamental rights impact assessment'],
  ['oms', 'Model signature'],
]);

/** @param {string} kind In words. @param {string} [check] */
const titleOf = (kind, check) => inert([TITLES.get(kind) ?? capitalised(kind), ...(check ? [check] : [])].join(' '));

/** @param {string} result In words. */
const resultBadge = (result) =>
  badge(result === 'failed' ? 'danger' : result === 'inconclusive' ? 'warning' : 'neutral', capitalised(inert(result)));

/** @param {Row} row */
const resultOf = ({ payload }) => word(payload.result ?? payload.verdict.replace('_VERDICT', ''));

/** Only its recorder can take back a failure. @param {Row} row @param {Row[]} retractions */
const isRetracted = (row, retractions) =>
  retractions.some(
    ({ actor, event }) =>
      event.refs?.some((/** @type {any} */ ref) => ref.rel === 'REL_CORRECTS' && ref.event_hash === row.hash) &&
      (actor === row.actor || resultOf(row) !== 'failed'),
  );

/**
 * Each recorder's newest attestation of each kind and check. An inconclusive one hides no earlier pass or failure.
 * @param {Row[]} rows The allowed records of one subject, newest first.
 */
function currentOf(rows) {
  const retractions = rows.filter(({ type }) => type === 'attestation.retracted');
  /** Whether the newest listed one is decisive. @type {Map<string, boolean>} */
  const listed = new Map();
  return rows.filter((row) => {
    if (row.type !== 'attestation.attached' || isRetracted(row, retractions)) return false;
    const key = [row.payload.kind, row.payload.check, row.actor].join(' ');
    const isDecisive = DECISIVE.includes(resultOf(row));
    if (isDecisive ? listed.get(key) : listed.has(key)) return false;
    listed.set(key, isDecisive);
    return true;
  });
}

/** @param {Row} row */
const section = (row) =>
  h.section(
    { class: 'evaluation' },
    h.div({ class: 'row' }, h.h3(titleOf(word(row.payload.kind), row.payload.check)), resultBadge(resultOf(row))),
    h.p({ class: 'note' }, 'Recorded by ', personLink(row.actor), ' on ', moment(row.time), ' ', rowMark(row)),
    reportsOf(row),
  );

/** @param {string} subject @param {Row[]} history Newest first. @param {boolean} abridged It lacks older results. */
export function inputEvidenceCard(subject, history, abridged) {
  const current = currentOf(history.filter((row) => row.allowed && row.subject === subject));
  const failedFirst = current.sort((a, b) => Number(resultOf(b) === 'failed') - Number(resultOf(a) === 'failed'));
  return card(
    { title: 'Evidence', id: 'evidence' },
    current.length > 0 && stepwiseList(failedFirst, section, FIRST),
    current.length === 0 && !abridged && h.p({ class: 'quiet' }, 'No check, document or signature is attached.'),
    abridged && h.p({ class: 'note' }, 'The history is long, so older documents and passes may be missing here.'),
  );
}

/** @param {string} subject @param {any} facts A version's dossier. @returns {any[]} */
const evidenceOf = (subject, facts) =>
  [facts?.base, ...(facts?.data ?? []), ...(facts?.sources ?? [])].find((input) => input?.subject === subject)
    ?.evidence ?? [];

/** @param {string} subject @param {any} facts */
export const hasFailure = (subject, facts) => evidenceOf(subject, facts).some(({ result }) => result === 'failed');

/** The lines below an input of a version. @param {string} subject @param {any} facts */
export const evidenceNotes = (subject, facts) =>
  evidenceOf(subject, facts).map(({ kind, check, result, by }) =>
    h.div(
      { class: 'note input-evidence' },
      [titleOf(word(kind), check), ' ', resultBadge(word(result))],
      [' by ', personLink(by), ' ', unverified()],
    ),
  );
