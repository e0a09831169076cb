// What happened before the request: every run of each suite, and earlier rejections and withdrawals. The version's own
// are taken from its records, of which none can be omitted unless the history is abridged.
// A node adds those of the same weights under other names.
import { decimalText } from '../ui/decimals.js';
import { outcomeOf } from './evaluations.js';
import { inert } from '../ui/inert.js';
import { judgement, metricName } from './metrics.js';
import { personLink, subjectLink } from '../ui/names.js';
import { rowMark, undoneNote } from '../ui/records.js';
import { badge, callout, capitalised, h } from '../ui/ui.js';
import { ago, counted, word } from '../ui/words.js';

/** @typedef {import('./evaluations.js').Row} Row */
/** @typedef {import('./review-data.js').Review} Review */

const METRICS_MAX = 8;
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

/** The runs of each suite, oldest first. @param {Review} review */
function suitesOf(review) {
  const told = new Map(
    (review.facts?.runs ?? []).flatMap((/** @type {any} */ { runs }) =>
      runs.map((/** @type {any} */ run) => [run.event, run]),
    ),
  );
  const retracted = review.rows
    .filter(({ type }) => type === 'evaluation.retracted')
    .flatMap(({ event }) =>
      (event.refs ?? []).map((/** @type {any} */ ref) => ref.rel === 'REL_CORRECTS' && ref.event_hash),
    );
  /** @type {Map<string, {row: Row, missed?: string, retracted: boolean}[]>} */
  const suites = new Map();
  for (const row of recordsOf(review).filter(({ type }) => type === 'evaluation.recorded')) {
    const name = `${capitalised(word(row.payload.category))} suite ${row.payload.suite}`;
    const run = /** @type {any} */ (told.get(row.hash));
    const missed = run?.missed ?? (outcomeOf(row) === 'failed' ? '' : undefined);
    if (!suites.has(name)) suites.set(name, []);
    suites.get(name)?.push({ row, missed, retracted: retracted.includes(row.hash) || Boolean(run?.retracted) });
  }
  return suites;
}

/**
 * Lists each suite that has other runs than the one that the page shows, so that repeating a test until it passes does
 * not go unnoticed.
 * @param {Review} review @param {Row[]} shown
 */
export function runsView(review, shown) {
  /** @param {{row: Row, missed?: string, retracted: boolean}} run */
  function line({ row, missed, retracted }) {
    const { metrics = [], measured_model: measured } = row.payload;
    const values = metrics
      .filter((/** @type {any} */ { group }) => !group)
      .slice(0, METRICS_MAX)
      .map((/** @type {any} */ metric, /** @type {number} */ i) => [
        i > 0 ? ', ' : ' with ',
        metricName(metric),
        ` ${decimalText(metric.value)}`,
      ]);
    const isOther = row.subject !== review.version && !row.judged;
    return h.li(
      missed === undefined
        ? h.b(capitalised(outcomeOf(row)))
        : badge('danger', outcomeOf(row) === 'failed' ? 'Failed' : 'Missed'),
      [values, retracted && [' ', badge('neutral', 'Retracted')]],
      missed && !row.judged?.note && h.div(`${capitalised(inert(missed))}.`),
      judgement(row),
      h.div(
        { class: 'note' },
        ['By ', personLink(row.actor), isOther && [' for ', subjectLink(row.subject)], ', ', ago(row.time)],
        [shown.includes(row) && ', shown above', ' ', rowMark(row)],
        measured && h.div('Measured model: ', h.bdi(inert(measured))),
      ),
    );
  }
  const suites = [...suitesOf(review)].filter(([, runs]) => runs.some(({ row }) => !shown.includes(row)));
  const omitted = (review.facts?.runs ?? []).some((/** @type {any} */ suite) => suite.omitted > 0);
  const limits = [
    ...(review.facts?.limits ?? []),
    ...(review.abridged ? ['Older runs are neither listed nor counted.'] : []),
    ...(omitted && !review.abridged ? ['Older runs under other names are not listed.'] : []),
  ];
  return [
    suites.length > 0 &&
      h.section(
        { id: 'other-results' },
        suites.map(([name, runs]) => [
          h.h3(`${name}: ${counted(runs.length, 'run')}, oldest first`),
          h.ol(runs.map(line)),
        ]),
      ),
    limits.map((text) => h.p({ class: 'note' }, capitalised(inert(text)))),
  ];
}

/** Warns about misses that a later run hides, unless a node has warned already. @param {Review} review */
export function missesCallout(review) {
  if (review.told?.warnings?.some((/** @type {any} */ { type }) => type === 'passed_after_misses')) return false;
  const lines = [...suitesOf(review)]
    .map(([name, runs]) => ({ name, runs, misses: runs.filter(({ missed }) => missed !== undefined).length }))
    .filter(({ runs, misses }) => misses > 0 && runs.at(-1)?.missed === undefined)
    .map(({ name, runs, misses }) => h.li(`${name}: ${misses} of ${runs.length} ${review.abridged ? 'listed ' : ''}runs missed.`));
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
        ? 'an approval of '
        : type === 'approval.withdrawn' && 'a request or an approval of ';
    const releases = recordsOf(review).filter((one) => one.type === 'version.released' && one.payload.quarantine === row.hash);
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
