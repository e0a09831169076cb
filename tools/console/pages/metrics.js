// The table of an evaluation's metrics, each beside another version's value and its threshold. To compare two versions:
//
//   evaluationsOf(rows, otherRows).map((evaluation) => evaluationSection(evaluation, { own: 'Version 5', other: 'Version 2' }))
import { subtract } from '../ui/decimals.js';
import { isUnmet, outcomeOf } from './evaluations.js';
import { groupCharts } from './fairness.js';
import { fold } from '../ui/folds.js';
import { decodedName, inert } from '../ui/inert.js';
import { personLink, subjectLink } from '../ui/names.js';
import { rowMark } from '../ui/records.js';
import { badge, callout, capitalised, dataTable, h } from '../ui/ui.js';
import { ago, counted, word } from '../ui/words.js';

/** @typedef {import('./evaluations.js').Metric} Metric */
/** @typedef {{own: string, other?: string}} Labels The names of the two versions; without `other`, nothing is compared. */

const UNLIMITED_MAX = 6; // metrics without a threshold that a brief section still shows in full
const UNLIMITED_FIRST = 2; // and those that it shows if there are more

const LIMITS = new Map([
  ['at_least', 'at least'],
  ['at_most', 'at most'],
  ['max_gap', 'gap at most'],
  ['max_drop', 'drop at most'],
  ['max_rise', 'rise at most'],
  ['min_samples', 'at least'],
]);
const UNMET = new Map([
  ['lacking', 'Not measured'],
  ['too_few', 'Too few'],
  ['no_baseline', 'No baseline'],
]);

/** "at least 0.8" @param {Metric} metric */
export const limitText = ({ threshold = '', limit }) => `${LIMITS.get(threshold) ?? word(threshold)} ${limit}`;

/** @param {Metric} metric */
export const metricName = ({ name, group, threshold }) => [
  h.bdi(decodedName(name)),
  (group || threshold === 'max_gap') && [' ', h.bdi({ class: 'note' }, group ? decodedName(group) : 'between groups')],
];

/** @param {Metric} metric */
function outcomeBadge({ outcome = '' }) {
  if (outcome === 'not_judged') return badge('neutral', 'Not compared');
  if (outcome === 'met') return badge('success', 'Met');
  return badge('danger', UNMET.get(outcome) ?? 'Missed', { variant: 'solid' });
}

/** Only a threshold tells which direction is better, so other differences have no colour. @param {Metric} metric */
function difference({ value, value_in_use: before, threshold }) {
  const change = value && before && subtract(value, before);
  if (!change || change === '0') return change ?? '\u2013';
  const fell = change.startsWith('-');
  const text = fell ? `\u2212${change.slice(1)}` : `+${change}`;
  if (!threshold) return text;
  const better = fell !== (threshold === 'at_least' || threshold === 'max_drop');
  return h.span(
    { class: better ? 'better' : 'worse' },
    text,
    ' ',
    h.span({ class: 'verdict-word' }, better ? 'better' : 'worse'),
  );
}

/**
 * One row for each value. A value with several thresholds lists them all.
 * @param {Metric[]} metrics @param {Labels} labels
 */
function metricTable(metrics, { own, other }) {
  /** @type {Map<string, Metric[]>} */
  const byValue = new Map();
  for (const metric of metrics) {
    const key = JSON.stringify([
      metric.name,
      metric.group,
      metric.value,
      metric.value_in_use,
      metric.threshold === 'max_gap',
    ]);
    byValue.set(key, [...(byValue.get(key) ?? []), metric]);
  }
  const limited = metrics.some(({ threshold }) => threshold);
  const lines = [...byValue.values()];
  /** @param {Metric} metric */
  const limit = (metric) => h.div({ class: 'limit' }, h.span(limitText(metric)), outcomeBadge(metric));
  const table = dataTable(
    ['Metric', own, ...(other ? [other, 'Difference'] : []), ...(limited ? ['Threshold'] : [])],
    lines.map((same) => [
      metricName(same[0]),
      h.b(same[0].value ?? '\u2013'),
      ...(other ? [same[0].value_in_use ?? '\u2013', difference(same[0])] : []),
      ...(limited ? [same[0].threshold ? same.map(limit) : h.span({ class: 'quiet' }, 'none')] : []),
    ]),
  );
  table.classList.add('metrics');
  lines.forEach((same, i) => table.tBodies[0].rows[i].classList.toggle('missed', same.some(isUnmet)));
  return table;
}

/** A threshold can overrule a recorded "passed", so that result is not green. @param {string} result */
function resultBadge(result) {
  if (result === 'failed') return badge('danger', 'Failed', { variant: 'solid' });
  return result === 'inconclusive' ? badge('warning', 'Inconclusive') : null;
}

/**
 * Says whose result it is if it is not the version's own, and why it does not count.
 * @param {import('./evaluations.js').Row} row
 */
export function judgement({ judged, subject }) {
  /** @type {Record<string, string>} */
  const relations = { copy: 'is a copy with the same behaviour', relative: 'has the same weights, or is a source' };
  const { version, artifact, note } = judged ?? {};
  const relation = relations[artifact] ?? 'has the same artifact';
  return (
    (version || note) &&
    h.p(
      { class: 'judgement' },
      version && ['This is a result of ', subjectLink(subject), `, which ${relation}. `],
      note && h.b(`${capitalised(inert(note))}.`),
    )
  );
}

/**
 * An evaluation with its table, its charts by group, and the marks of the records that the values come from.
 * @param {import('./evaluations.js').Evaluation} evaluation @param {Labels} labels @param {unknown} [footer]
 * @param {{brief?: boolean}} [options] `brief` folds a long list of metrics without a threshold.
 */
export function evaluationSection({ row, metrics, otherTests }, labels, footer, { brief = false } = {}) {
  const { category, suite, result, tool, samples, measured_model: measured } = row.payload;
  const { charts, charted } = groupCharts(metrics, labels, (groups) => metricTable(groups, labels));
  const listed = metrics.filter((metric) => metric.threshold || !charted.has(metric));
  const unlimited = listed.filter(({ threshold }) => !threshold);
  const folded = brief && unlimited.length > UNLIMITED_MAX ? unlimited.slice(UNLIMITED_FIRST) : [];
  const baselines = [...new Set(metrics.map(({ baseline }) => baseline).filter(Boolean))];
  const faults = metrics.filter(({ fault }) => fault).map((metric) => h.p(metricName(metric), `: ${metric.fault}.`));
  return h.section(
    { class: 'evaluation' },
    h.div(
      { class: 'row' },
      h.h3(h.span({ class: 'category' }, word(category)), ' ', h.span({ class: 'note' }, suite)),
      resultBadge(outcomeOf(row)),
      h.span(
        { class: 'note marks' },
        [row.judged?.version ? subjectLink(row.subject) : labels.own, ' ', rowMark(row)],
        baselines.length > 0 && [` \u00b7 ${labels.other}`, baselines.map((baseline) => [' ', rowMark(baseline)])],
      ),
    ),
    judgement(row),
    measured && h.p({ class: 'judgement' }, 'Measured model: ', h.bdi(inert(decodedName(measured)))),
    faults.length > 0 && callout('danger', 'Verification failed', faults),
    listed.length > 0 &&
      metricTable(
        listed.filter((metric) => !folded.includes(metric)),
        labels,
      ),
    folded.length > 0 &&
      fold(`${counted(folded.length, 'more metric')} without a threshold`, () => metricTable(folded, labels)),
    charts,
    otherTests &&
      h.p({ class: 'note' }, `${labels.other} was evaluated with different tests, so no value is compared.`),
    h.p(
      { class: 'note' },
      `Recorded as ${word(result)} by `,
      personLink(row.actor),
      tool && ` with ${tool}`,
      samples && ` on ${Number(samples).toLocaleString('en')} ${Number(samples) === 1 ? 'sample' : 'samples'}`,
      ', ',
      ago(row.time),
    ),
    footer,
  );
}
