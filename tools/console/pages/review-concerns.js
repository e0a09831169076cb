// The concerns at the top of the review page.
//
// The server sends one typed list (lib/auditor/review/concerns.h), which no proof covers. A dishonest server could omit
// a concern, or change its severity or its text. The page therefore ignores the entries of each kind that follows from
// signed records, and shows that kind from the records, which verifyReview() proves. Other kinds are shown as listed.
import { concernCallouts } from '../ui/concerns.js';
import { diffConcerns } from './diff.js';
import { isUnmet, outcomeOf } from './evaluations.js';
import { limitText, metricName } from './metrics.js';
import { retractionCallouts } from './retractions.js';
import { unansweredCallout } from './review-discussion.js';
import { missesCallout, setbacksCallout } from './review-history.js';
import { incidentsCallout, incidentsOf, warnsOf } from './review-incidents.js';
import { callout, h } from '../ui/ui.js';
import { warnsOfOtherModel } from '../wording.js';
import { counted } from '../ui/words.js';

/** @typedef {import('./review-data.js').Review} Review */
/** @typedef {import('./evaluations.js').Evaluation} Evaluation */
/** @typedef {import('./evaluations.js').Row} Row */

const FROM_RECORDS = new Set([
  'missed_threshold',
  'failed_evaluation',
  'pickle',
  'other_model',
  'files_unknown',
  'content_unknown',
  'setbacks',
  'open_questions',
]);
/** The decision card lists the unmet requirements, and retractionCallouts() has the details of retracted claims. */
const IN_DETAIL = new Set(['finding', 'unmet_requirement', 'retracted_claims']);

/** @param {Row[]} rows */
const suitesText = (rows) => [...new Set(rows.map(({ payload }) => payload.suite))].join(', ');

/** @param {import('./evaluations.js').Metric} metric */
function miss(metric) {
  const { outcome, value, value_in_use: before, threshold } = metric;
  const against = before && (threshold === 'max_drop' || threshold === 'max_rise') ? `, and was ${before}` : '';
  const found =
    outcome === 'lacking' || (outcome === 'too_few' && value === undefined)
      ? 'was not measured'
      : outcome === 'no_baseline'
        ? 'has no baseline'
        : `is ${value}${against}`;
  return h.li(h.b(metricName(metric)), ` ${found}. Threshold: ${limitText(metric)}.`);
}

/** @param {Evaluation[]} evaluations */
function thresholdsCallout(evaluations) {
  const unmet = evaluations.flatMap(({ metrics }) => metrics.filter(isUnmet));
  const title = `This version misses ${counted(unmet.length, 'threshold')}`;
  return unmet.length > 0 && callout('danger', title, h.ul(unmet.map(miss)));
}

/** @param {Row[]} failed */
function failureCallouts(failed) {
  const [own, shared] = [false, true].map((other) => failed.filter((row) => Boolean(row.judged?.version) === other));
  return [
    own.length > 0 && callout('danger', `This version failed ${suitesText(own)}`),
    shared.length > 0 && callout('danger', `A version with the same weights, or a source, failed ${suitesText(shared)}`),
  ];
}

/**
 * The listed concerns that no other part of the page shows.
 * @param {Review} review @param {Row[]} failed The evaluations that failureCallouts() shows.
 */
function listedCallouts(review, failed) {
  const incidents = incidentsOf(review);
  const rest = review.concerns
    .filter(({ kind }) => !FROM_RECORDS.has(kind) && !IN_DETAIL.has(kind))
    .filter(({ kind, event }) => kind !== 'blocking_result' || !failed.some(({ hash }) => hash === event))
    .filter((concern) => !incidents.some((incident) => warnsOf(concern, incident)));
  return concernCallouts(rest, (count) => (count === 1 ? 'Warning' : counted(count, 'warning')));
}

/**
 * @param {Review} review @param {Evaluation[]} evaluations @param {import('./runs.js').Suite[]} suites
 * @param {import('./diff.js').Comparison} comparison
 */
export function concernsView(review, evaluations, suites, comparison) {
  const rows = evaluations.map(({ row }) => row);
  const failed = rows.filter((row) => outcomeOf(row) === 'failed');
  const doubted = rows.filter(({ payload }) => warnsOfOtherModel(payload));
  return [
    incidentsCallout(review),
    !review.unavailable && diffConcerns(comparison),
    thresholdsCallout(evaluations),
    failureCallouts(failed),
    review.registered.payload.pickle &&
      callout('danger', 'This artifact has a file that can execute code when it is loaded'),
    doubted.length > 0 && callout('warning', `The result of ${suitesText(doubted)} may be about another model`),
    listedCallouts(review, failed),
    missesCallout(review, suites),
    setbacksCallout(review),
    retractionCallouts(review.facts),
    unansweredCallout(review),
  ];
}
