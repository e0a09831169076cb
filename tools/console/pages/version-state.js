// The state of a version in each environment. Whether it may run is always the answer of `tally check`. Records only
// add to that answer: a request, a rejection, or an earlier incident or rollback, which turns green into a warning.
import { askJson } from '../api.js';
import { groupsOf } from '../ui/groups.js';
import { reviewAddress } from './attention.js';
import { confirmedNote } from './observed.js';
import { person, prose } from '../ui/names.js';
import { warningsOf } from './serving.js';
import { stateBadge } from '../ui/state.js';
import { badge, h } from '../ui/ui.js';
import { counted, moment, placeName, word } from '../ui/words.js';

/** @typedef {import('./registry.js').Setbacks} Setbacks */
/**
 * @typedef {object} State
 * @property {string} version
 * @property {string} environment
 * @property {any} answer The output of `tally check --json`.
 * @property {any[]} places The rows of `tally status` in which the version is serving there.
 * @property {Setbacks} setbacks
 * @property {{approvals_missing: number, unmet: boolean, stuck: string}} [request]
 * @property {{by: string, cause: string}} [rejection]
 * @property {import('./evaluations.js').Metric[]} [thresholds] Those of the policy in force, if they were asked for.
 */

/** @type {Record<string, string>} */
const SERVING = { live: 'Live at ', rollout: 'Rolling out to ', observed: 'Observed at ', alias: 'Target of ' };

const PLACES_MAX = 3;

/** "Live at north (12 replicas), and in 2 more places" @param {any[]} places Rows of `tally status`. */
export function placesText(places) {
  const textOf = (/** @type {any} */ place) => SERVING[place.how] + placeName({ ...place, replica: undefined });
  const texts = groupsOf(places, textOf).map((same) => {
    const replicas = new Set(same.map(({ replica }) => replica).filter(Boolean)).size;
    return replicas > 1 ? `${textOf(same[0])} (${replicas} replicas)` : SERVING[same[0].how] + placeName(same[0]);
  });
  const more = texts.length - PLACES_MAX;
  return texts.slice(0, PLACES_MAX).join(', ') + (more > 0 ? `, and in ${counted(more, 'more place')}` : '');
}

/**
 * The shared badge for an answer. The ledger stops warning about an incident when it is closed, and about a rollback
 * after a newer approval; the badge still names both.
 * @param {any} answer @param {string} version @param {Setbacks} setbacks @param {boolean} serving
 */
export function versionBadge(answer, version, { incidents, rollbacks }, serving) {
  const tookItDown = (/** @type {any} */ row) => row.from === version || row.payload.from_root === answer.manifest_root;
  const earlier = [
    ...rollbacks.filter(tookItDown).map(() => 'rolled_back'),
    ...incidents
      .filter(({ opened }) => opened.concerns === version)
      .filter(({ closed }) => closed?.payload.resolution !== 'INCIDENT_RESOLUTION_UNFOUNDED')
      .map(({ closed }) => (closed ? 'closed_incident' : 'incident')),
  ];
  return stateBadge({ ...answer, version, warnings: [...answer.warnings, ...earlier.map((type) => ({ type }))] }, { serving });
}

/**
 * @param {string} version @param {string[]} environments
 * @param {Promise<any[]>} serving @param {Promise<Setbacks>} setbacks @param {{thresholds?: 1}} [options]
 * @returns {Promise<State[]>} One state for each environment.
 */
export async function readStates(version, environments, serving, setbacks, options = {}) {
  const [states, rows, found] = await Promise.all([
    askJson('states', { version, environments: environments.join(','), ...options }),
    serving,
    setbacks,
  ]);
  return environments.map((environment) => ({
    ...states[environment],
    version,
    environment,
    places: rows.filter((row) => row.version === version && row.environment === environment),
    setbacks: found,
  }));
}

/** @param {State} state */
function requestLine({ request, version, environment }) {
  if (!request) return null;
  const href = reviewAddress({ version, environment });
  if (request.stuck) return h.div({ class: 'note' }, 'A request cannot be completed: ', prose(request.stuck));
  const count = request.approvals_missing;
  if (count === 0 && request.unmet)
    return h.a({ class: 'waiting', href }, badge('warning', 'Requirements not met'), ' Review');
  const text = count === 0 ? 'Waiting for promotion' : `Waiting for ${counted(count, 'vote')}`;
  return h.a({ class: 'waiting', href }, badge('info', text, { icon: 'clock' }), ' Review');
}

/**
 * @param {State} state
 * @param {{detailed?: boolean}} [options] `detailed` adds the ledger's explanation and all warnings.
 */
export function stateView(state, { detailed = false } = {}) {
  const { answer, version, places, rejection, setbacks } = state;
  const rejected = rejection && answer.reason === 'not_approved' && places.length === 0;
  const repeatsBadge = answer.cause?.kind === 'never_approved';
  const isDecided = !state.request && (rejection || answer.reason !== 'not_approved');
  return h.div(
    { class: 'state', 'data-environment': state.environment },
    rejected ? badge('danger', 'Rejected') : versionBadge(answer, version, setbacks, places.length > 0),
    places.length > 0 && h.b(placesText(places)),
    confirmedNote(places),
    answer.approved &&
      h.div({ class: 'note' }, answer.valid_until ? ['until ', moment(answer.valid_until)] : 'with no end date'),
    requestLine(state),
    rejection && h.div({ class: 'note' }, `Rejected by ${person(rejection.by)} because of ${word(rejection.cause)}`),
    !answer.approved && !repeatsBadge && (detailed || places.length > 0) && h.div({ class: 'note' }, prose(answer.why)),
    detailed && warningsOf(answer),
    detailed && isDecided && h.div({ class: 'note' }, h.a({ href: reviewAddress(state) }, 'Show the review')),
  );
}
