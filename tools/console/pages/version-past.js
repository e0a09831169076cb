// The past of a version, which its page states before the present: whether it was recorded and approved, and what has
// stopped it. A past approval is never green, because only the state of today says whether the version may run.
// The rules and the hidden stops come from the server's copy of the log (tools/server/console/version_past.h).
import { askJson } from '../api.js';
import { reviewAddress } from './attention.js';
import { stepwiseList } from '../ui/folds.js';
import { groupsOf } from '../ui/groups.js';
import { inert } from '../ui/inert.js';
import { mirrored, unverifiedNote } from '../ui/mirrored.js';
import { personLink, prose, subjectLink } from '../ui/names.js';
import { rowMark } from '../ui/records.js';
import { allRecords } from './registry.js';
import { recordsOf } from './review-data.js';
import { valueWord } from './sentences.js';
import { canBeOrdinary, readStops, reasonLabel, stopLabel } from '../ui/state.js';
import { callout, card, fields, h } from '../ui/ui.js';
import { moment } from '../ui/words.js';

/** @typedef {import('./registry.js').Row} Row */
/** @typedef {import('./version-facts.js').Version} Version */
/** @typedef {import('./version-state.js').State} State */

const APPROVALS_FIRST = 4;
const EVENTS_FIRST = 5;

/** The version's own allowed records of one type, newest first. @param {Version} version @param {string} type */
const ownRecords = ({ rows, subject }, type) =>
  rows.filter((row) => row.allowed && row.subject === subject && row.type === type);

/** "a, b and c" @param {unknown[]} items */
const listed = (items) => items.map((item, i) => [i > 0 && (i === items.length - 1 ? ' and ' : ', '), item]);

/** @param {Row} row */
const onAndBy = (row) => [' on ', moment(row.time), ' by ', personLink(row.actor)];

// ---- approvals ----

/** @param {Row} promotion @param {any} told The response of /api/approval-rule. */
function consent({ payload: { recipe }, actor }, { policy, policy_version: number, rule, rules, voters, cosigners = [] }) {
  const people = voters ? listed(voters.map(personLink)) : 'Not known';
  const by = recipe
    ? ['The recipe ', subjectLink(`recipe/${recipe}`), voters?.length > 0 && [', which ', people, ' approved'], '. Nobody voted on this version.']
    : voters?.length === 0
      ? 'None'
      : people;
  const source = [`Version ${number} of the policy ${policy}`, rules?.length > 0 && `: ${rules.join(', ')}`];
  return fields([
    [voters?.length === 0 && !recipe ? 'Votes' : 'Approved by', by],
    ['Rule', policy ? [h.bdi(inert(rule)), h.div({ class: 'note' }, source)] : 'No policy was in force, so roles alone decided.'],
    ['Promoted by', [personLink(actor), cosigners.length > 0 && [', with the signature of ', listed(cosigners.map(personLink))]]],
  ]);
}

/** @param {Version} version @param {Row} promotion */
function approval(version, promotion) {
  const { index, time, payload } = promotion;
  const review = `${reviewAddress({ version: version.subject, environment: payload.environment })}/${index}`;
  const read = () => Promise.all([askJson('approval-rule', { index }), readStops(version.subject, [])]);
  /** @param {[any, import('../ui/state.js').Stops]} responses */
  const view = ([told, { compromised }]) => [
    compromised.includes(index) && h.p({ class: 'no' }, 'This approval rests on a compromised key.'),
    consent(promotion, told),
  ];
  return h.section(
    { class: 'past-approval', 'data-record': index },
    h.p(h.b(`It was approved for ${payload.environment} on `, moment(time)), '. ', rowMark(promotion), ' ', h.a({ href: review }, 'Show the review')),
    mirrored('The approvers and the rule', read, view),
  );
}

/** @param {State[]} states */
function presentLine(states) {
  const allowed = states.filter(({ answer }) => answer.approved);
  const warned = allowed.some(({ answer }) => answer.warnings.length > 0);
  const where = [listed(allowed.map(({ environment }) => environment)), warned && ', and it has warnings'];
  const now = allowed.length > 0 ? ['Now it may run only in ', where, '.'] : 'Now it may not run anywhere.';
  return h.footer('A past approval alone is not a permission to run. ', h.b(now));
}

/** @param {Version} version @param {State[]} states */
export function approvalsCard(version, states) {
  const promotions = ownRecords(version, 'stage.transitioned');
  const [retired] = ownRecords(version, 'version.retired');
  return card(
    { title: 'Was it recorded and approved?', id: 'approved' },
    h.p('It was recorded', onAndBy(version.registered), '. ', promotions.length === 0 && h.b('It has not been approved.')),
    promotions.length > 0 && stepwiseList(promotions, (one) => approval(version, one), APPROVALS_FIRST),
    retired && h.p('It was retired', onAndBy(retired), ` (cause: ${valueWord(retired.payload.cause)}). `, rowMark(retired)),
    promotions.length > 0 && [unverifiedNote('The server derived the approvers and the rule from its copy of the log.'), presentLine(states)],
  );
}

// ---- stops ----

/** @typedef {{environment: string, why: string, label: string}} Stop */

/** One callout for each kind of stop. @param {Stop[]} stops */
const stopCallouts = (stops) =>
  groupsOf(stops, ({ label }) => label).map((same) =>
    callout(
      'danger',
      same[0].label,
      groupsOf(same, ({ why }) => why).map((group) =>
        h.p('In ', listed(group.map(({ environment }) => environment)), ': ', prose(group[0].why), '.'),
      ),
    ),
  );

/** @param {Version} version @param {number[]} indexes */
const compromisedCallout = (version, indexes) =>
  indexes.length > 0 &&
  callout(
    'danger',
    `${indexes.length === 1 ? 'An approval rests' : `${indexes.length} approvals rest`} on a compromised key`,
    ownRecords(version, 'stage.transitioned')
      .filter(({ index }) => indexes.includes(index))
      .map((row) => h.p(`Do not rely on the approval for ${row.payload.environment} of `, moment(row.time), '. ', rowMark(row))),
  );

/**
 * What stops the version now. The nodes' answers are shown at once, but each has only its first reason, so that a
 * retirement or an expiry can hide a stop.
 * @param {Version} version @param {State[]} states
 */
export function presentStops(version, states) {
  const refused = states.filter(({ answer }) => !answer.approved && !canBeOrdinary(answer));
  // The page has another callout for a version that serves although it must not.
  const idle = refused.filter(({ places }) => places.length === 0);
  const isShown = (/** @type {any} */ stop) =>
    refused.some(({ environment, answer }) => environment === stop.environment && answer.reason === stop.reason);
  /** @param {import('../ui/state.js').Stops} told */
  const hidden = (told) => [
    compromisedCallout(version, told.compromised),
    stopCallouts(
      told.stops
        .filter((stop) => !isShown(stop) && !(stop.reason === 'key_compromised' && told.compromised.includes(stop.record)))
        .map((stop) => ({ ...stop, label: stopLabel(stop, told) })),
    ),
  ];
  const environments = states.map(({ environment }) => environment);
  const hasPast = ['stage.transitioned', 'version.retired'].some((type) => ownRecords(version, type).length > 0);
  return h.div(
    { id: 'stops' },
    stopCallouts(idle.map(({ environment, answer }) => ({ environment, why: answer.why, label: reasonLabel(answer) }))),
    hasPast && mirrored('The stops of this version', () => readStops(version.subject, environments), hidden),
  );
}

/** @param {Row} row @returns {string | undefined} */
const causeOf = (row) => row.event.refs?.find((/** @type {any} */ { rel }) => rel === 'REL_CAUSED_BY')?.event_hash;

/** The records that took a version out of service, by type. @type {Record<string, (row: Row) => unknown>} */
const SETBACKS = {
  'version.quarantined': () => 'It was quarantined',
  'approval.withdrawn': () => 'Its approval, or a vote for it, was withdrawn',
  'deployment.rolled_back': (row) => ['It was rolled back at ', subjectLink(row.subject)],
  'deployment.failed': (row) => ['Its deployment at ', subjectLink(row.subject), ' failed'],
  'deployment.retired': (row) => ['It was taken out of service at ', subjectLink(row.subject)],
};

/**
 * A callout with the version's quarantines, withdrawals, rollbacks, failed deployments and emergencies, even if they no
 * longer stop it; or false if it had none.
 * @param {Version} version @param {import('./registry.js').Setbacks} setbacks
 */
export async function pastStops(version, { rollbacks }) {
  const ends = await allRecords({ subject: version.subject, related: 1, type: 'deployment.failed,deployment.retired' });
  const promotions = ownRecords(version, 'stage.transitioned');
  const withdrawals = ownRecords(version, 'approval.withdrawn').filter(({ index, payload }) =>
    promotions.some((one) => one.index < index && [one.hash, ...(one.payload.approvals ?? [])].includes(payload.withdrawn)),
  );
  const rows = [...ownRecords(version, 'version.quarantined'), ...withdrawals, ...rollbacks, ...ends.filter((row) => row.allowed)];
  const emergencies = (await recordsOf(rows.flatMap((row) => causeOf(row) ?? []))).filter(({ type }) => type === 'breakglass.opened');
  const emergencyOf = (/** @type {Row} */ row) => emergencies.find(({ hash }) => hash === causeOf(row));
  /** @param {Row} row */
  function line(row) {
    const emergency = emergencyOf(row);
    const release = ownRecords(version, 'version.released').find(({ payload, undone }) => payload.quarantine === row.hash && !undone);
    return h.p(
      [SETBACKS[row.type](row), onAndBy(row), row.payload.cause && ` (cause: ${valueWord(row.payload.cause)})`],
      [emergency && [', citing an ', h.b('emergency'), ' of the incident ', subjectLink(emergency.subject)], '. ', rowMark(row)],
      release && [' It was released', onAndBy(release), '.'],
    );
  }
  const shown = rows
    .filter((row) => row.type !== 'deployment.retired' || emergencyOf(row))
    .sort((a, b) => Number(Boolean(emergencyOf(b))) - Number(Boolean(emergencyOf(a))) || b.index - a.index);
  const title = emergencies.length > 0 ? 'An emergency was cited to stop this version' : 'This version was stopped or taken out of service';
  return shown.length > 0 && callout(emergencies.length > 0 ? 'danger' : 'warning', title, stepwiseList(shown, line, EVENTS_FIRST));
}
