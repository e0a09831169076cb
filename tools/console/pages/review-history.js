// What happened before the request: misses that a later run hides, and earlier rejections and withdrawals. The
// version's own are taken from its records, of which none can be omitted unless the history is abridged.
// A node adds those of the same weights under other names.
import { lastOfSeries } from '../api.js';
import { personLink, subjectLink } from '../ui/names.js';
import { rowMark, undoneNote } from '../ui/records.js';
import { allRuns, countsText, missesIn } from './runs.js';
import { callout, h } from '../ui/ui.js';
import { ago, word } from '../ui/words.js';

/** @typedef {import('./evaluations.js').Row} Row */
/** @typedef {import('./review-data.js').Review} Review */

const SETBACKS_MAX = 5;
/** @type {Record<string, string>} */
const SETBACKS = {
  'approval.rejected': 'rejected',
  'approval.withdrawn': 'withdrew',
  'version.quarantined': 'quarantined',
  'version.revoked': 'revoked',
};

/** The version's records and those of its other names, oldest first. @param {Review} review */
const recordsOf = ({ evidence, related }) => [...evidence, ...related].sort((a, b) => a.index - b.index);

/**
 * Warns about misses that a later run hides, unless a node has warned of that suite already.
 * @param {Review} review @param {import('./runs.js').Suite[]} suites
 */
export function missesCallout({ concerns }, suites) {
  /** @param {import('./runs.js').Suite} suite */
  const isWarned = ({ name }) =>
    concerns.some(({ type, suite }) => type === 'passed_after_misses' && suite?.toLowerCase() === name.toLowerCase());
  const lines = suites
    .filter((suite) => missesIn(allRuns(suite)).length > 0 && !allRuns(suite)[0].missed && !isWarned(suite))
    .map((suite) => h.li(`${suite.name}: ${countsText(suite)}.`));
  return lines.length > 0 && callout('warning', 'A suite was run again after a miss', h.ul(lines));
}

/** @param {Row} row */
const releaseSentence = (row) => [
  [' ', personLink(row.actor), ' ', h.b('released'), ' it from that quarantine ', ago(row.time), '.'],
  [undoneNote(row), ' ', rowMark(row)],
];

/** @param {Review} review */
export function setbacksCallout(review) {
  const rows = recordsOf(review).filter((row) => SETBACKS[row.type]);
  /** @param {Row} row */
  function line(row) {
    const { type, payload, subject } = row;
    const target = review.rows.find(({ hash }) => hash === (payload.request ?? payload.withdrawn));
    const isRequest = type === 'approval.rejected' || target?.type === 'approval.requested';
    const what = isRequest
      ? 'a request for '
      : target
        ? target.type === 'approval.granted' ? 'a vote for ' : 'an approval of '
        : type === 'approval.withdrawn' && 'a request, a vote or an approval of ';
    const { hash } = lastOfSeries(row, rows);
    const releases = recordsOf(review).filter((one) => one.type === 'version.released' && one.payload.quarantine === hash);
    return h.li(
      [personLink(row.actor), ' ', h.b(SETBACKS[type]), ' ', what],
      subject === review.version ? 'this version' : [subjectLink(subject), ', which has the same weights'],
      [target?.payload.environment && ` in ${target.payload.environment}`, ', ', ago(row.time)],
      [payload.cause && `, with the cause ${word(payload.cause)}`, '. ', rowMark(row)],
      releases.map(releaseSentence),
    );
  }
  const older = rows.slice(0, -SETBACKS_MAX);
  return (
    rows.length > 0 &&
    callout(
      'warning',
      'Earlier decisions against this version',
      older.length > 0 && h.details(h.summary(`${older.length} older`), h.ul(older.map(line))),
      h.ul(rows.slice(-SETBACKS_MAX).map(line)),
    )
  );
}
