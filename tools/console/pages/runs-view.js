// Shows how the tests of a version went: for each suite the counts, the runs over time with the limits and the
// failures, and tables of those runs. Repeating a test until it passes must not go unnoticed, so no failure is folded
// away without its number.
import { decimalText, subtract } from '../ui/decimals.js';
import { outcomeOf, valueIn } from './evaluations.js';
import { fold, stepwiseTable } from '../ui/folds.js';
import { inert } from '../ui/inert.js';
import { judgement, limitText, metricName } from './metrics.js';
import { grouped, unverifiedNote } from '../ui/mirrored.js';
import { personLink, subjectLink } from '../ui/names.js';
import { rowMark } from '../ui/records.js';
import { allRuns, countsText, isRelative, missesIn, runCount } from './runs.js';
import { breachKey, seriesKey, trendChart } from '../ui/trend.js';
import { badge, capitalised, card, h } from '../ui/ui.js';
import { counted, moment } from '../ui/words.js';

/** @typedef {import('./evaluations.js').Metric} Metric */
/** @typedef {import('./runs.js').Run} Run */
/** @typedef {import('./runs.js').Suite} Suite */

const VALUES_MAX = 2; // in a row of a table, apart from those with a limit
const SHORT = 5; // runs of a suite that needs only one table
const MISSES_FIRST = 3;
const RUNS_FIRST = 20;
const CHARTS_MAX = 2; // of a suite; the others are folded
const SUITES_MAX = 6; // the others show only their counts at first
const HEADINGS = ['Recorded (UTC)', 'Result', 'By'];
const SERIES = ['The newest tests', 'Other tests of this suite', 'The same weights under other names'];

/** @param {{name: string, group?: string, threshold?: string}} metric */
const measureKey = ({ name, group = '', threshold }) =>
  JSON.stringify([name.replace(/,none$/, ''), group, threshold === 'max_gap']);

/**
 * What the runs measure: first what has a limit, and then their overall metrics.
 * @param {Suite} suite @param {Run[]} runs
 */
function measuresOf({ limits }, runs) {
  const overall = runs.flatMap(({ row }) => row.payload.metrics ?? []).filter(({ group }) => !group);
  /** @type {Map<string, Metric>} */
  const measures = new Map();
  for (const metric of [...limits, ...overall])
    if (!measures.has(measureKey(metric))) measures.set(measureKey(metric), metric);
  return [...measures.values()];
}

// ---- the charts ----

/** The value at which a limit lies, if that is known. @param {Metric} metric */
function boundOf(metric) {
  const { threshold, limit = '0', value_in_use: before } = metric;
  if (!isRelative(metric)) return limit;
  return before && subtract(before, threshold === 'max_drop' ? limit : (subtract('0', limit) ?? '0'));
}

/** @param {Suite} suite */
function charts(suite) {
  const runs = allRuns({ ...suite, older: [] }).reverse();
  if (runs.length < 2) return null;
  const tests = (suite.counted[0] ?? suite.others[0]).row.payload.suite_digest;
  const seriesOf = (/** @type {Run} */ run) =>
    suite.others.includes(run) ? 2 : Number(run.row.payload.suite_digest !== tests);

  /** A miss is drawn even if it lacks the value. @param {Metric} [measure] Without it, only the outcomes are drawn. */
  function chart(measure) {
    const points = runs
      .map((run) => ({
        time: run.row.time,
        value: measure && valueIn(run.row, measure),
        series: seriesOf(run),
        breach: run.missed,
      }))
      .filter(({ value, breach }) => !measure || breach || value !== undefined);
    const limits = suite.limits
      .filter((limit) => measure && measureKey(limit) === measureKey(measure))
      .flatMap((limit) =>
        [boundOf(limit) ?? []].flat().map((value) => ({ value, text: `Limit: ${limitText(limit)}` })),
      );
    const description = `${runCount(runs)} over time, ${grouped(missesIn(runs).length)} marked; the table below lists them`;
    return trendChart(measure ? metricName(measure) : 'Outcomes', points, { limits, description });
  }
  const measures = measuresOf(suite, [...runs].reverse()).filter((measure) =>
    runs.some(({ row }) => valueIn(row, measure) !== undefined),
  );
  const count = Math.max(1, Math.min(CHARTS_MAX, measures.filter(({ threshold }) => threshold).length));
  const rest = measures.slice(count);
  const series = [...new Set(runs.map(seriesOf))].sort();
  const grid = (/** @type {Metric[]} */ some) =>
    h.div({ class: 'charts' }, some.length > 0 ? some.map(chart) : chart());
  return [
    grid(measures.slice(0, count)),
    h.ul(
      { class: 'trend-legend note' },
      series.length > 1 && series.map((one) => seriesKey(one, SERIES[one])),
      runs.some(({ missed }) => missed) && breachKey('The run failed or missed a limit'),
    ),
    rest.length > 0 && fold(`Charts of ${counted(rest.length, 'more metric')}`, () => grid(rest)),
  ];
}

// ---- the tables ----

/** @param {Run} run @param {Suite} suite */
function valuesOf({ row }, { limits }) {
  const limited = new Set(limits.map(measureKey));
  const all = (row.payload.metrics ?? []).filter(
    (/** @type {any} */ one) => !one.group || limited.has(measureKey(one)),
  );
  const first = all.filter((/** @type {any} */ metric) => limited.has(measureKey(metric)));
  const shown = first.length > 0 ? first : all.slice(0, VALUES_MAX);
  return [
    shown.map((/** @type {any} */ metric, /** @type {number} */ i) => [
      i > 0 ? ', ' : ' with ',
      metricName(metric),
      ` ${decimalText(metric.value)}`,
    ]),
    all.length > shown.length &&
      h.a(
        { class: 'note plain', href: `#/record/${row.index}` },
        ` and ${counted(all.length - shown.length, 'more value')}`,
      ),
  ];
}

/** @param {Run} run */
function whyMissed({ row, exceeded, told }) {
  if (row.judged?.note) return null;
  if (exceeded.length > 0)
    return exceeded.map((limit) =>
      h.div({ class: 'note' }, 'The limit of ', metricName(limit), ` is ${limitText(limit)}.`),
    );
  return (
    told?.missed &&
    row.payload.result !== 'RESULT_FAILED' &&
    h.div({ class: 'note' }, `${capitalised(inert(told.missed))}.`)
  );
}

/** @param {Suite} suite @param {Run[]} runs @param {number} first */
function table(suite, runs, first) {
  /** @param {Run} run */
  function cells(run) {
    const { row, missed, retracted } = run;
    const [outcome, measured] = [outcomeOf(row), row.payload.measured_model];
    return [
      [moment(row.time), ' ', rowMark(row)],
      [
        missed ? badge('danger', outcome === 'failed' ? 'Failed' : 'Missed') : h.b(capitalised(outcome)),
        [valuesOf(run, suite), retracted && [' ', badge('neutral', 'Retracted')]],
        [whyMissed(run), judgement(row)],
        measured && h.div({ class: 'note' }, 'Measured model: ', h.bdi(inert(measured))),
      ],
      [personLink(row.actor), suite.others.includes(run) && !row.judged && [' for ', subjectLink(row.subject)]],
    ];
  }
  return stepwiseTable(HEADINGS, runs, cells, first);
}

/** @param {Suite} suite */
function tables(suite) {
  const runs = allRuns(suite);
  if (runs.length <= SHORT) return table(suite, runs, SHORT);
  const misses = missesIn(runs);
  const which = suite.cut || suite.others.length > 0 ? `the ${runCount(runs, 'listed ')}` : `all ${runCount(runs)}`;
  return [
    misses.length > 0 &&
      h.div({ class: 'misses' }, h.h4('Failures and missed limits, newest first'), table(suite, misses, MISSES_FIRST)),
    fold(`Table of ${which}, newest first`, () => table(suite, runs, RUNS_FIRST)),
  ];
}

// ---- the card ----

/** @param {Suite} suite @param {number} position */
function section(suite, position) {
  const content = () => [charts(suite), tables(suite)];
  return h.section(
    { class: 'suite' },
    h.h3(`${suite.name}: `, h.span({ class: 'counts' }, countsText(suite))),
    position < SUITES_MAX ? content() : fold('Show the runs', content),
  );
}

/** One line for each suite that ran more than once, for the top of a page. @param {Suite[]} suites */
export function runsSummary(suites) {
  const repeated = suites.filter((suite) => allRuns(suite).length > 1);
  /** @param {Suite} suite */
  function line(suite) {
    const runs = allRuns(suite);
    const [last] = missesIn(runs);
    const when =
      last === runs[0]
        ? h.b({ class: 'no' }, ' The newest run is among them.')
        : last && [' The last of those was on ', moment(last.row.time), '.'];
    return h.li(h.b(suite.name), `: ${countsText(suite)}.`, when);
  }
  const rest = repeated.slice(SUITES_MAX);
  const missing = rest.filter((suite) => missesIn(allRuns(suite)).length > 0).length;
  return (
    repeated.length > 0 &&
    h.ul(
      { class: 'runs-summary' },
      repeated.slice(0, SUITES_MAX).map(line),
      rest.length > 0 && h.li(`${counted(rest.length, 'more suite')}, ${missing} with failures or missed limits.`),
    )
  );
}

/**
 * Leaves out a suite whose only runs the page shows elsewhere.
 * @param {Suite[]} suites @param {import('./evaluations.js').Row[]} shown
 * @param {{abridged: boolean, limits?: string}} options `limits` says where the limits come from.
 */
export function runsCard(suites, shown, { abridged, limits }) {
  const listed = suites.filter((suite) => allRuns(suite).length > 1 || !shown.includes(allRuns(suite)[0].row));
  const hasLimits = listed.some((suite) => suite.limits.length > 0);
  return (
    listed.length > 0 &&
    card(
      { title: 'Test runs', id: 'other-results', aside: hasLimits && h.span({ class: 'note' }, limits) },
      listed.map(section),
      abridged &&
        unverifiedNote(
          'The server listed these runs, and nothing proves that it omitted none. A value has a proof only in a table. ',
          listed[0].cut && 'To count the older runs too, choose "Read and verify all records".',
        ),
    )
  );
}
