// The monitoring reports of a model or an endpoint, as a trend for each endpoint, kind and metric. A policy's thresholds
// overrule the outcome that a report states, so the server says which reports the ledger counted as breaches.
import { askJson } from '../api.js';
import { decimalText } from '../ui/decimals.js';
import { artifactView } from '../ui/deployments.js';
import { longTable } from '../ui/dom.js';
import { groupsOf } from '../ui/groups.js';
import { growingList } from '../ui/growing.js';
import { unverifiedNote } from '../ui/mirrored.js';
import { subjectLink } from '../ui/names.js';
import { rowMark } from '../ui/records.js';
import { SERIES_MAX, breachKey, seriesKey, trendChart } from '../ui/trend.js';
import { badge, capitalised, card, dataRow, h } from '../ui/ui.js';
import { counted, moment, word } from '../ui/words.js';
import { metricName } from './metrics.js';
import { recordPage } from './registry.js';

/** @typedef {any} Report A record as rowOf() returns it, with `breach`. */

const PAGE = 200;
const ROWS = 5; // before "Show more"
const METRICS_MAX = 6; // the others are folded
const HEADINGS = ['Monitored until (UTC)', 'Artifact', 'Outcome', 'Values'];

/** @param {string} subject @param {number} [to] */
async function readReports(subject, to) {
  const related = subject.startsWith('model/') ? 1 : undefined;
  const { rows, next } = await recordPage({ subject, related, type: 'monitoring.reported', limit: PAGE }, to);
  const reports = rows.filter((row) => row.allowed);
  if (reports.length === 0) return { items: [], next };
  const adverse = new Set((await askJson('adverse', { from: reports.at(-1).index })).indexes);
  for (const row of reports) row.breach = adverse.has(row.index) || row.payload.outcome === 'MONITORING_OUTCOME_BREACH';
  return { items: reports, next };
}

/** As in the rules, a period is cut off at the time at which its report was recorded. @param {Report} report */
const endOf = ({ payload, time }) => Math.min(Number(payload.to_ms), time);

/** Draws the first metrics, and the others on demand. @template T @param {T[]} items @param {(items: T[]) => Node} view */
function folded(items, view) {
  const rest = items.slice(METRICS_MAX);
  const more = h.details(h.summary(counted(rest.length, 'more metric')));
  more.addEventListener('toggle', () => more.append(view(rest)), { once: true });
  return [view(items.slice(0, METRICS_MAX)), rest.length > 0 && more];
}

// ---- the charts ----

/** @param {Report[][]} artifacts The reports about each artifact. */
function charts(artifacts) {
  /** @param {Report} report @param {number} series */
  const pointsOf = (report, series) =>
    (report.payload.metrics ?? []).map((/** @type {any} */ metric) => {
      const { index, breach } = report;
      return { metric, series, index, breach, time: endOf(report), value: decimalText(metric.value) };
    });
  const points = artifacts.flatMap((reports, series) => reports.flatMap((report) => pointsOf(report, series)));
  if (points.length === 0) return null;
  const metrics = groupsOf(points, ({ metric }) => [metric.name, metric.group]);
  for (const list of metrics) list.sort((a, b) => a.time - b.time || a.index - b.index);
  const chart = (/** @type {any[]} */ list) => trendChart(metricName(list[0].metric), list);
  return [
    folded(metrics, (some) => h.div({ class: 'charts' }, some.map(chart))),
    h.ul(
      { class: 'trend-legend note' },
      artifacts.slice(0, SERIES_MAX).map(([newest], series) => seriesKey(series, artifactView(newest))),
      artifacts.length > SERIES_MAX && seriesKey(SERIES_MAX, 'Other artifacts'),
      points.some(({ breach }) => breach) && breachKey(),
    ),
  ];
}

// ---- the table ----

/** @param {Report} report */
function outcomeBadge({ breach, payload: { outcome } }) {
  if (breach) return badge('danger', 'Breach');
  if (outcome === 'MONITORING_OUTCOME_WARNING') return badge('warning', 'Warning');
  return badge('neutral', outcome === 'MONITORING_OUTCOME_WITHIN' ? 'Reported within limits' : 'Measured');
}

/** @param {any[]} metrics */
const valueList = (metrics) =>
  h.span(metrics.map((metric, i) => [i > 0 && ', ', metricName(metric), ` ${decimalText(metric.value)}`]));

/** @param {Report} report */
const reportRow = (report) =>
  dataRow(HEADINGS, [
    [moment(endOf(report)), ' ', rowMark(report)],
    artifactView(report),
    outcomeBadge(report),
    report.payload.metrics && folded(report.payload.metrics, valueList),
  ]);

// ---- the card ----

/**
 * @param {Report[]} reports Of one endpoint and kind, the latest period first.
 * @param {boolean} cut There may be more.
 */
function trend(reports, cut) {
  const [{ subject, payload }] = reports;
  const breaches = reports.filter(({ breach }) => breach).length;
  const totals = `${cut ? 'the newest ' : ''}${counted(reports.length, 'report')}, ${counted(breaches, 'breach', 'breaches')}`;
  const [table, more] = longTable(HEADINGS, reports, reportRow, ROWS);
  table.className = 'stacked';
  return h.section(
    h.h3(`${capitalised(word(payload.kind))} at `, subjectLink(subject), ' ', h.span({ class: 'note' }, totals)),
    reports.length > 1 && charts(groupsOf(reports, (report) => [report.payload.manifest_root])),
    [table, more],
  );
}

/** @param {import('../ui/growing.js').Page} all */
function trends({ items, next }) {
  if (items.length === 0 && !next) return h.p({ class: 'quiet' }, 'No monitoring report has been recorded.');
  const reports = [...items].sort((a, b) => endOf(b) - endOf(a) || b.index - a.index);
  return [
    next > 0 && h.p({ class: 'quiet' }, `This covers only the ${counted(items.length, 'report')} recorded last.`),
    groupsOf(reports, ({ subject, payload }) => [subject, payload.kind]).map((some) => trend(some, next > 0)),
    unverifiedNote(
      'The server selected these reports, and says which were breaches under the policy of their time. ',
      'A value has a proof only in the table.',
    ),
  ];
}

/** @param {string} subject A model or an endpoint. */
export function monitoringCard(subject) {
  const load = (/** @type {number | undefined} */ to) => readReports(subject, to);
  const list = growingList('The monitoring reports', { load, view: trends, more: 'Show earlier reports' });
  return card({ title: 'Monitoring', id: 'monitoring' }, list);
}
