// Reads the evaluations of a version, sorts them into suites, and counts them. A count covers all runs of the version,
// or its text says which ones it covers. The browser judges each run by the limits that the page has, because a node
// judges only the newest runs. runs-view.js displays the result.
import { groupsOf } from '../ui/groups.js';
import { grouped } from '../ui/mirrored.js';
import { exceeds, outcomeOf, valueIn } from './evaluations.js';
import { recordPage } from './registry.js';
import { capitalised } from '../ui/ui.js';
import { word } from '../ui/words.js';

/** @typedef {import('./evaluations.js').Row} Row */
/** @typedef {import('./evaluations.js').Metric} Metric */
/** @typedef {{rows: Row[], from: number}} Runs They include every evaluation since the record `from`. */
/**
 * @typedef {object} Run
 * @property {Row} row
 * @property {boolean} missed It failed, or missed a limit.
 * @property {Metric[]} exceeded The limits that the browser finds missed.
 * @property {any} [told] The node's entry for it, in `facts.runs`.
 * @property {boolean} retracted
 */
/**
 * @typedef {object} Suite All lists are newest first.
 * @property {string} name
 * @property {Metric[]} limits
 * @property {Run[]} counted The version's own runs, without a gap.
 * @property {Run[]} older A selection of its runs before those.
 * @property {Run[]} others The runs of the same weights under other names, as a node lists them.
 * @property {boolean} cut `counted` may lack older runs.
 * @property {boolean} undercounted A node knows of limits that the page lacks, such as those of a recipe.
 */
/**
 * @typedef {object} Source
 * @property {string} version
 * @property {Row[]} rows Allowed records. If a record occurs twice, the first has the node's judgement.
 * @property {number} from As in Runs.
 * @property {any} facts The node's dossier of the version.
 * @property {Metric[]} metrics Those of them that have a threshold are the limits.
 */

const PAGE = 200;
const PAGES_MAX = 15;

/** The runs of a history that was read as a whole. @type {Runs} */
export const NO_FURTHER_RUNS = { rows: [], from: 0 };

/** Reads the newest allowed evaluations before the record `end`. @param {string} version @returns {Promise<Runs>} */
export async function readRuns(version, end = Infinity) {
  const rows = [];
  let to = Number.isFinite(end) ? end : undefined;
  for (let i = 0; i < PAGES_MAX && to !== 0; i++) {
    const page = await recordPage({ subject: version, type: 'evaluation.recorded', limit: PAGE }, to);
    rows.push(...page.rows.filter((row) => row.allowed && row.subject === version));
    to = page.next;
  }
  return { rows, from: to ?? 0 };
}

/** @param {{threshold?: string}} limit */
export const isRelative = ({ threshold }) => threshold === 'max_drop' || threshold === 'max_rise';

/** The hashes of the retracted evaluations. @param {Row[]} rows */
const retractedIn = (rows) =>
  new Set(
    rows
      .filter(({ type }) => type === 'evaluation.retracted')
      .flatMap(({ event }) => event.refs ?? [])
      .filter(({ rel }) => rel === 'REL_CORRECTS')
      .map((ref) => ref.event_hash),
  );

/** @param {Row[]} rows The runs of one suite, newest first. @param {Source} source @param {Set<string>} retracted */
function suiteOf(rows, { version, from, facts, metrics }, retracted) {
  const [kind, suite] = [word(rows[0].payload.category), rows[0].payload.suite];
  const limits = metrics.filter(
    (one) => one.category === kind && one.suite === suite && one.threshold && one.threshold !== 'min_samples',
  );
  const dossier = facts?.runs?.find((/** @type {any} */ one) => one.kind === kind && one.suite === suite);
  const listed = new Map((dossier?.runs ?? []).map((/** @type {any} */ run) => [run.event, run]));
  // The value of the version in use applies only to the tests in which a node has compared it.
  const compared = (rows.find(({ judged }) => judged?.deciding) ?? rows[0]).payload.suite_digest;

  /** @param {Row} row @returns {Run} */
  function runOf(row) {
    const told = listed.get(row.hash);
    const exceeded = limits
      .filter((limit) => !isRelative(limit) || row.payload.suite_digest === compared)
      .filter((limit) => exceeds({ ...limit, value: valueIn(row, limit) }));
    const missed = Boolean(told?.missed) || exceeded.length > 0 || outcomeOf(row) === 'failed';
    return { row, missed, exceeded, told, retracted: retracted.has(row.hash) || Boolean(told?.retracted) };
  }
  const runs = rows.map(runOf);
  const own = runs.filter(({ row }) => row.subject === version);
  const isUnexplained = (/** @type {Run} */ { row, missed, exceeded }) =>
    missed && exceeded.length === 0 && word(row.payload.result) !== 'failed';
  const knowsMore = !facts?.same_weights?.length && dossier?.misses > missesIn(runs).length;
  return {
    name: `${capitalised(kind)} suite ${suite}`,
    limits,
    counted: own.filter(({ row }) => row.index >= from),
    older: own.filter(({ row }) => row.index < from),
    others: runs.filter(({ row }) => row.subject !== version),
    cut: from > 0,
    undercounted: knowsMore || (own.some(isUnexplained) && own.some(({ told }) => !told)),
  };
}

/** The suites with misses come first. @param {Source} source @returns {Suite[]} */
export function suitesOf(source) {
  const distinct = new Map([...source.rows].reverse().map((row) => [row.index, row]));
  const runs = [...distinct.values()].filter(({ type }) => type === 'evaluation.recorded');
  runs.sort((a, b) => b.index - a.index);
  const retracted = retractedIn(source.rows);
  const hasMisses = (/** @type {Suite} */ suite) => Number(missesIn(allRuns(suite)).length > 0);
  return groupsOf(runs, ({ payload }) => [payload.category, payload.suite])
    .map((rows) => suiteOf(rows, source, retracted))
    .sort((a, b) => hasMisses(b) - hasMisses(a) || a.name.localeCompare(b.name));
}

/** Newest first. @param {Suite} suite */
export const allRuns = ({ counted, older, others }) =>
  [...counted, ...older, ...others].sort((a, b) => b.row.index - a.row.index);

/** @param {Run[]} runs */
export const missesIn = (runs) => runs.filter(({ missed }) => missed);

/** "1,022 runs", or "3 older runs". @param {Run[]} runs */
export const runCount = ({ length }, adjective = '') =>
  `${grouped(length)} ${adjective}${length === 1 ? 'run' : 'runs'}`;

/** "5 failed, 1 inconclusive" @param {Run[]} runs @param {boolean} [undercounted] */
function outcomesText(runs, undercounted = false) {
  const misses = missesIn(runs);
  const verb = misses.every(({ row }) => word(row.payload.result) === 'failed') ? 'failed' : 'failed or missed a limit';
  const inconclusive = runs.filter(({ row, missed }) => !missed && word(row.payload.result) === 'inconclusive');
  const retracted = runs.filter((run) => run.retracted);
  const count = misses.length > 0 ? grouped(misses.length) : 'none';
  return [
    undercounted ? `at least ${grouped(Math.max(misses.length, 1))} failed or missed a limit` : `${count} ${verb}`,
    inconclusive.length > 0 && `${grouped(inconclusive.length)} inconclusive`,
    retracted.length > 0 && `${grouped(retracted.length)} retracted`,
  ]
    .filter(Boolean)
    .join(', ');
}

/** "370 runs, 5 failed", and what else the page knows of the suite. @param {Suite} suite */
export function countsText({ counted, older, others, cut, undercounted }) {
  return [
    counted.length > 0 && `${cut ? 'the newest ' : ''}${runCount(counted)}, ${outcomesText(counted, undercounted)}`,
    older.length > 0 && `${runCount(older, 'selected older ')}, ${outcomesText(older)}`,
    others.length > 0 && `${runCount(others, 'listed ')} under other names, ${outcomesText(others)}`,
  ]
    .filter(Boolean)
    .join('; ');
}
