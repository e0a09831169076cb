// Collects the metrics of a version from its records, beside those of another version and the policy's thresholds.
// The values come from records that the browser can verify. Only the limits are unverified responses of a node, and the
// browser judges each value by its limit again. metrics.js and fairness.js display the result.
import { compare, decimalText, subtract } from '../ui/decimals.js';
import { word } from '../ui/words.js';

/** @typedef {any} Row A record, as rowOf() of api.js returns it. */
/**
 * @typedef {object} Metric An element of `metrics` in `tally pending --json`, with two more keys.
 * @property {string} category
 * @property {string} suite
 * @property {string} name
 * @property {string} [group]
 * @property {string} [value] For max_gap, the gap between the groups.
 * @property {string} [value_in_use] The value of the other version in the same tests.
 * @property {string} [threshold] at_least, at_most, max_gap, max_drop, max_rise or min_samples.
 * @property {string} [limit]
 * @property {string} [outcome] met, missed, lacking, too_few, no_baseline or not_judged.
 * @property {Row} [baseline] The record that has `value_in_use`.
 * @property {string} [fault] How the node's response contradicts the records.
 */
/**
 * @typedef {object} Evaluation
 * @property {Row} row
 * @property {Metric[]} metrics
 * @property {boolean} otherTests The other version ran this suite, but with different tests.
 */

/** The results that a node has judged, as in `facts` of `tally pending --json`. @param {any} facts @returns {any[]} */
export const judgedIn = (facts) => [
  ...(facts?.results ?? []).map((/** @type {any} */ result) => ({ ...result, deciding: true })),
  ...(facts?.other_results ?? []),
];

/** @param {Row[]} rows All records of one version. @returns {{subject?: string, root?: string}} */
function versionOf(rows) {
  const registered = rows.find((row) => row.allowed && row.type === 'version.registered');
  const artifact = registered?.event.artifacts.find((/** @type {any} */ { role }) => role === 'adapter');
  return { subject: registered?.subject, root: artifact?.manifest_root };
}

/**
 * Sets `judged` of the records that a node has judged, and returns all. The record itself, and not the node, tells
 * whether it is of another version or artifact.
 * @param {Row[]} rows @param {any} facts
 */
export function markJudged(rows, facts) {
  const { subject, root } = versionOf(rows);
  const told = new Map(judgedIn(facts).map((result) => [result.event, result]));
  for (const row of rows.filter(({ allowed, hash }) => allowed && told.has(hash))) {
    const result = told.get(row.hash);
    const artifact = row.payload.manifest_root === root ? undefined : result.artifact === 'copy' ? 'copy' : 'relative';
    row.judged = { ...result, version: row.subject === subject ? undefined : row.subject, artifact };
  }
  return rows;
}

/** The ledger's outcome of an evaluation. A node cannot turn a recorded failure into anything else. @param {Row} row */
export function outcomeOf({ payload, judged }) {
  const recorded = word(payload.result);
  if (judged?.outcome === 'inconclusive' && recorded !== 'failed') return judged.outcome;
  return judged?.outcome === 'failed' || (recorded === 'measured' && judged?.outcome === 'passed')
    ? judged.outcome
    : recorded;
}

/**
 * The allowed records of a type that are about the version's own artifact, or that a node has judged. A retracted one is
 * among them only if it still blocks an approval.
 * @param {Row[]} rows All records of one version. @param {string} type @returns {Row[]}
 */
export function resultsOf(rows, type) {
  const allowed = rows.filter((row) => row.allowed);
  const { root } = versionOf(rows);
  const retracted = allowed
    .filter((row) => row.type.endsWith('.retracted'))
    .flatMap((row) => row.event.refs ?? [])
    .filter((ref) => ref.rel === 'REL_CORRECTS')
    .map((ref) => ref.event_hash);
  return allowed
    .filter((row) => row.type === type && (row.judged || row.payload.manifest_root === root))
    .filter((row) => row.judged?.blocks || !retracted.includes(row.hash));
}

/**
 * Divides risk assessments and attestations into the newest of each kind with those that failed or decide, and the rest.
 * @param {Row[]} rows Newest first. @returns {[Row[], Row[]]}
 */
export function currentAndEarlier(rows) {
  const kindOf = (/** @type {Row} */ { type, payload }) => `${type} ${payload.kind}`;
  const newest = new Map([...rows].reverse().map((row) => [kindOf(row), row]));
  const isCurrent = (/** @type {Row} */ row) =>
    newest.get(kindOf(row)) === row ||
    row.judged?.deciding ||
    row.judged?.blocks ||
    /_FAILED$/.test(row.payload.verdict);
  return [rows.filter(isCurrent), rows.filter((row) => !isCurrent(row))];
}

/** @param {Row} a @param {Row} b */
const sameSuite = (a, b) => a.payload.category === b.payload.category && a.payload.suite === b.payload.suite;

/** @param {{name: string, group?: string}} metric */
const keyOf = ({ name, group = '' }) => `${name}\n${group}`;

/** @param {string} name */
const synonymOf = (name) => (name.endsWith(',none') ? name.slice(0, -',none'.length) : `${name},none`);

/** @param {Row} row @returns {Metric[]} */
const recorded = ({ payload }) =>
  (payload.metrics ?? []).map((/** @type {any} */ { name, group, value }) => ({
    category: word(payload.category),
    suite: payload.suite,
    name,
    group,
    value: decimalText(value),
  }));

/** The number of samples in the form of a metric, if the record has it. @param {Row} row @returns {Metric[]} */
const samplesOf = ({ payload: { category, suite, samples } }) =>
  samples ? [{ category: word(category), suite, name: 'samples', value: String(samples) }] : [];

/**
 * The difference between the highest and the lowest group, if the metric has two or more groups.
 * @param {Metric[]} metrics @param {string} name
 */
function gapOf(metrics, name) {
  const groups = metrics.filter((metric) => metric.name === name && metric.group);
  const values = groups.map((metric) => String(metric.value)).sort(compare);
  return new Set(groups.map(({ group }) => group)).size < 2
    ? undefined
    : subtract(values[values.length - 1], values[0]);
}

/**
 * The value of a metric in a record, or its gap if the threshold is max_gap. As in the rules, acc also finds acc,none.
 * @param {Row} row @param {{name: string, group?: string, threshold?: string}} wanted @returns {string | undefined}
 */
export function valueIn(row, { name, group = '', threshold }) {
  /** @type {any[]} */
  const all = row.payload.metrics ?? [];
  const found = all.some((metric) => metric.name === name) ? name : synonymOf(name);
  if (threshold === 'max_gap') return gapOf(recorded(row), found);
  const metric = all.find((one) => one.name === found && (one.group ?? '') === group);
  return metric && decimalText(metric.value);
}

/** Returns whether the values of the metric exceed its limit. @param {Metric} metric */
export function exceeds({ threshold, limit = '', value, value_in_use: before }) {
  if (value === undefined) return false;
  if (threshold === 'at_least' || threshold === 'min_samples') return compare(value, limit) < 0;
  if (threshold === 'at_most' || threshold === 'max_gap') return compare(value, limit) > 0;
  const change = before && (threshold === 'max_drop' ? subtract(before, value) : subtract(value, before));
  return change !== undefined && compare(change, limit) > 0;
}

/**
 * A threshold for acc also finds acc,none, so the other version can have the metric under the other name. Renames it in
 * each record that lacks the name of this version.
 * @param {Metric[]} earlier @param {string} name
 */
function renamed(earlier, name) {
  const synonym = synonymOf(name);
  const exact = new Set(earlier.filter((metric) => metric.name === name).map(({ baseline }) => baseline));
  return earlier.map((one) => (one.name === synonym && !exact.has(one.baseline) ? { ...one, name } : one));
}

/**
 * Compares a threshold that a node reported with the recorded values.
 * @param {Metric} told @param {Metric[]} own @param {Metric[]} earlier @returns {Metric}
 */
function checkThreshold(told, own, earlier) {
  /** @param {Metric[]} metrics @param {string} [value] */
  const find = (metrics, value) => {
    const same = metrics.filter((metric) => keyOf(metric) === keyOf(told));
    return same.find((metric) => metric.value === value) ?? same[0];
  };
  const isGap = told.threshold === 'max_gap';
  const other = isGap
    ? earlier.find(({ name, group }) => name === told.name && group)
    : find(earlier, told.value_in_use);
  const sameRecord = earlier.filter(({ baseline }) => baseline === other?.baseline);
  const value = isGap ? gapOf(own, told.name) : find(own, told.value)?.value;
  // A policy can exclude the other version's result, in which case a relative limit has no baseline.
  const excluded = told.outcome === 'no_baseline';
  const before = excluded ? undefined : isGap ? gapOf(sameRecord, told.name) : other?.value;
  const metric = { ...told, value, value_in_use: before, baseline: other?.baseline };
  /** @param {string | undefined} said @param {string | undefined} found */
  const differs = (said, found) => said !== undefined && (found === undefined || compare(said, found) !== 0);
  if (differs(told.value, value)) metric.fault = `the node reported ${told.value}, which no record has`;
  else if (differs(told.value_in_use, before))
    metric.fault = `the node reported ${told.value_in_use} for the other version, which no record has`;
  // Only a relative limit can lack something to compare with.
  const isRelative = told.threshold === 'max_drop' || told.threshold === 'max_rise';
  const claimsPass = told.outcome === 'met' || (told.outcome === 'not_judged' && !isRelative);
  if (claimsPass && isRelative && before === undefined) metric.outcome = 'not_judged';
  if (claimsPass && (value === undefined || exceeds(metric))) {
    metric.outcome = told.threshold === 'min_samples' ? 'too_few' : value === undefined ? 'lacking' : 'missed';
    metric.fault ??= 'the node reported that the recorded value meets the threshold';
  }
  return metric;
}

/**
 * The evaluations that represent a suite or block an approval, with their metrics. The version's own newest one of each
 * suite is among them, whatever a node says. Values are compared only if the tests are the same.
 * @param {Row[]} rows The records of the version, newest first.
 * @param {Row[]} [otherRows] The same for the version to compare with.
 * @param {Metric[]} [told] The `metrics` of an open request, which have the thresholds.
 * @returns {Evaluation[]}
 */
export function evaluationsOf(rows, otherRows = [], told = []) {
  const others = resultsOf(otherRows, 'evaluation.recorded');
  const all = resultsOf(rows, 'evaluation.recorded');
  /** @param {Row} row @param {(one: Row) => boolean} wanted */
  const first = (row, wanted) => all.find((one) => sameSuite(one, row) && wanted(one));
  const newestOwn = (/** @type {Row} */ row) => first(row, ({ judged }) => !judged?.version);
  const deciding = (/** @type {Row} */ row) => first(row, ({ judged }) => judged?.deciding) ?? newestOwn(row);
  const newest = all.filter((row) => row.judged?.blocks || row === deciding(row) || row === newestOwn(row));
  const evaluations = newest.reverse().map((row) => {
    const { category, suite, suite_digest: tests } = row.payload;
    const comparable = others.filter((other) => sameSuite(other, row) && other.payload.suite_digest === tests);
    const earlier = comparable.flatMap((baseline) => recorded(baseline).map((metric) => ({ ...metric, baseline })));
    const latest = new Map([...earlier].reverse().map((metric) => [keyOf(metric), metric]));
    const own = recorded(row);
    const limited = (row === deciding(row) ? told : [])
      .filter((metric) => metric.threshold && metric.category === word(category) && metric.suite === suite)
      .map((metric) =>
        metric.threshold === 'min_samples'
          ? checkThreshold(metric, samplesOf(row), [])
          : checkThreshold(metric, own, renamed(earlier, metric.name)),
      );
    const rest = own
      .filter(
        (metric) =>
          !limited.some(
            (one) => one.threshold !== 'max_gap' && keyOf(one) === keyOf(metric) && one.value === metric.value,
          ),
      )
      .map((metric) => ({
        ...metric,
        value_in_use: latest.get(keyOf(metric))?.value,
        baseline: latest.get(keyOf(metric))?.baseline,
      }));
    const otherTests = comparable.length === 0 && others.some((other) => sameSuite(other, row));
    return { row, metrics: [...limited, ...rest], otherTests };
  });
  return evaluations.sort((a, b) => Number(b.metrics.some(isUnmet)) - Number(a.metrics.some(isUnmet)));
}

/** @param {Metric} metric */
export const isUnmet = ({ outcome }) => outcome !== undefined && outcome !== 'met' && outcome !== 'not_judged';
