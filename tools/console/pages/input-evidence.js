// Shows the quality checks, documents and signatures of a data set or a base, on its own page and in a review. The server
// selects them, as lib/auditor/review/input_evidence.h describes.
import { askJson } from '../api.js';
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
const resultOf = ({ payload }) =>
  payload.verifier?.endsWith('-signature-only')
    ? 'not compared'
    : word(payload.result ?? payload.verdict.replace('_VERDICT', ''));

/** @param {Row} row */
const section = (row) =>
  h.section(
    { class: 'evaluation' },
    h.div({ class: 'row' }, h.h3(titleOf(word(row.payload.kind), row.payload.check)), resultBadge(resultOf(row))),
    h.p({ class: 'note' }, 'Recorded by ', personLink(row.actor), ' on ', moment(row.time), ' ', rowMark(row)),
    reportsOf(row),
  );

/** An attestation whose record the page has not read. @param {any} item */
const unreadSection = ({ kind, check, result, by }) =>
  h.section(
    { class: 'evaluation' },
    h.div({ class: 'row' }, h.h3(titleOf(word(kind), check)), resultBadge(word(result))),
    h.p({ class: 'note' }, 'Recorded by ', personLink(by), ' ', unverified()),
  );

/** @param {string} subject @param {Row[]} history It may lack older results. */
export async function inputEvidenceCard(subject, history) {
  /** @type {{evidence: any[], evidence_partial?: boolean}} */
  const { evidence, evidence_partial: isPartial } = await askJson('input-evidence', { subject });
  const rows = new Map(history.filter((row) => row.allowed && row.subject === subject).map((row) => [row.hash, row]));
  const failedFirst = evidence.sort((a, b) => Number(b.result === 'failed') - Number(a.result === 'failed'));
  const show = (/** @type {any} */ item) => (rows.has(item.event) ? section(rows.get(item.event)) : unreadSection(item));
  return card(
    { title: 'Evidence', id: 'evidence' },
    evidence.length > 0 && stepwiseList(failedFirst, show, FIRST),
    evidence.length === 0 && !isPartial && h.p({ class: 'quiet' }, 'No check, document or signature counts.'),
    isPartial && h.p({ class: 'note' }, 'The history is long, so older attestations were not read.'),
    h.p({ class: 'note' }, 'The server says which attestations still count. ', unverified()),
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
