// The past of a version, which its page states before the present: whether it was recorded and approved, and what has
// stopped it. A past approval is never green, because only the state of today says whether the version may run.
// The rules and the hidden stops come from the server's copy of the log (tools/server/console/version_past.h).
import { askJson, askRoute, isQuarantine, lastOfSeries } from '../api.js';
import { isOverdue } from './observed.js';
import { reviewAddress } from './attention.js';
import { outcomeOf } from './evaluations.js';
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
const PERIODS_READ = 100;
const REACTION_MS = 60 * 1000; // as PACK_REACTION_MS in pack_account.h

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
  const isIdle = allowed.length > 0 && allowed.every(({ places }) => places.length === 0);
  return h.footer('A past approval alone is not a permission to run. ', h.b(now), isIdle && ' It does not serve, but only a retirement, a stop or an expiry ends an approval.');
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
    promotions.length > 0 && [unverifiedNote(
        'The server derived the approvers and the rule from its copy of the log. ',
        'Only the evidence pack shows service between an expiry or a rollback and a new approval, or under any other ended stop of an input than a quarantine.',
      ), presentLine(states)],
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

/** @typedef {{periods: any[], isCut: boolean, findings: Row[]}} Service */

/**
 * The version's newest periods, and the quarantines, releases and corrections of it and its inputs.
 * @param {Version} version @returns {Promise<Service>}
 */
async function readService({ subject, facts, registered }) {
  const type = 'base_model.status,dataset.quarantined,dataset.released,version.quarantined,version.released,correction.recorded';
  const [page, rows] = await Promise.all([askRoute('service-periods', { version: subject, limit: PERIODS_READ }), allRecords({ type })]);
  const inputs = new Set([subject, registered.payload.base_model, ...[...facts.data, ...facts.sources].map((input) => input.subject)]);
  return {
    periods: [...page.items, ...page.undeployed_periods],
    isCut: page.items.length === PERIODS_READ || Boolean(page.undeployed_next),
    findings: rows.filter((row) => row.allowed && inputs.has(row.subject)),
  };
}

/** @param {string | number} time */
const msOf = (time) => new Date(time).getTime();

/** Were all replicas reported stopped in time, and for the rest of the period? @param {any} period @param {number} stopMs */
function stoppedPromptly(period, stopMs) {
  const since = period.undeployed ? period.ended === 'stopped' && period.until : period.observed_stopped_since;
  return Boolean(since) && msOf(since) < stopMs + REACTION_MS;
}

/** Was it only observed, by gates that fell silent before the stop? @param {any} period @param {number} stopMs */
const wasSilentBy = (period, stopMs) => period.undeployed && isOverdue(period) && msOf(period.last_confirmed) < stopMs;

/**
 * Service after the version's retirement or expiry, or during a quarantine that has been released.
 * @param {Version} version @param {import('../ui/state.js').Stops} told @param {Service} service
 */
function serviceCallout(version, { expiries }, { periods, isCut, findings }) {
  /** @param {unknown} words @param {string | number} from @param {{until?: string | number, environment?: string}} [limits] */
  function cases(words, from, { until, environment } = {}) {
    const overlapping = periods.filter(
      (period) =>
        (!period.until || msOf(period.until) > msOf(from)) &&
        (!until || msOf(period.from) < msOf(until)) &&
        (!environment || period.environment === environment),
    );
    return groupsOf(overlapping, (period) => period.endpoint ?? period.alias).map((same) => {
      const [{ endpoint, alias }] = same;
      const worked = same.every((period) => stoppedPromptly(period, msOf(from)));
      // A period does not tell when its replicas were stopped, if they started again after a release.
      const mayHaveWorked = Boolean(until) && same.every((period) => period.observed_stopped_ms > 0);
      const place = endpoint ? ['at ', subjectLink(endpoint)] : `behind the alias ${alias.split('@')[1]}`;
      if (same.every((period) => wasSilentBy(period, msOf(from)))) {
        const last = ['Its gates last confirmed it at ', moment(same[0].last_confirmed), '.'];
        return { isGrave: false, line: h.p('It is not known whether it was still in service ', place, ' ', words, '. ', last) };
      }
      const reaction = worked
        ? ' By the replicas’ reports the control worked within a minute.'
        : mayHaveWorked && ' Its replicas were reported stopped for a time; the evidence pack says whether that was prompt.';
      return { isGrave: !reaction, line: h.p('It was still in service ', place, ' ', words, '.', reaction) };
    });
  }
  const quarantines = findings.filter(isQuarantine).sort((a, b) => a.index - b.index);
  /** @param {Row} release */
  function during(release) {
    const stop = quarantines.find((row) => lastOfSeries(row, quarantines).hash === release.payload.quarantine);
    return stop ? cases(['during a quarantine of ', subjectLink(stop.subject)], stop.time, { until: release.time }) : [];
  }
  const failure = ownRecords(version, 'evaluation.recorded').find((row) => outcomeOf(row) === 'failed');
  const found = [
    ...ownRecords(version, 'version.retired').flatMap((row) => cases('after its retirement', row.time)),
    ...expiries.flatMap(({ environment, time }) => cases('after its approval had expired', time, { environment })),
    ...findings.flatMap(during),
    ...(failure ? cases('when it last failed a test', failure.time, { until: failure.time }) : []),
  ];
  const title = 'This version was recorded as in service while a stop applied';
  return [
    found.length > 0 && callout(found.some(({ isGrave }) => isGrave) ? 'danger' : 'warning', title, found.map(({ line }) => line)),
    isCut && h.p({ class: 'note' }, `Only its newest ${PERIODS_READ} service periods were compared with its stops.`),
  ];
}

/** An exemption names the registration that it is for. @param {Version} version @param {Service} service */
function overridesCallout({ registered }, { findings }) {
  const isOwn = (/** @type {Row} */ row) => row.event.refs?.some((/** @type {any} */ ref) => ref.event_hash === registered.hash);
  const overrides = findings.filter(
    (row) => ['set_aside', 'set_aside_entirely'].includes(row.payload.field) || (row.payload.field === 'set_aside_for_version' && isOwn(row)),
  );
  /** @param {Row} row */
  const line = (row) => h.p('A finding against ', subjectLink(row.subject), ' was overridden', onAndBy(row), '. ', rowMark(row));
  const title = 'A finding against this version or an input was overridden';
  return overrides.length > 0 && callout('warning', title, stepwiseList(overrides, line, EVENTS_FIRST));
}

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
  /** @param {[import('../ui/state.js').Stops, Service]} responses */
  const hidden = ([told, service]) => [
    compromisedCallout(version, told.compromised),
    stopCallouts(
      told.stops
        .filter((stop) => !isShown(stop) && !(stop.reason === 'key_compromised' && told.compromised.includes(stop.record)))
        .map((stop) => ({ ...stop, label: stopLabel(stop, told) })),
    ),
    serviceCallout(version, told, service),
    overridesCallout(version, service),
  ];
  const environments = states.map(({ environment }) => environment);
  const hasPast = ['stage.transitioned', 'version.retired'].some((type) => ownRecords(version, type).length > 0);
  return h.div(
    { id: 'stops' },
    stopCallouts(idle.map(({ environment, answer }) => ({ environment, why: answer.why, label: reasonLabel(answer) }))),
    hasPast && mirrored('The stops of this version', () => Promise.all([readStops(version.subject, environments), readService(version)]), hidden),
  );
}

/** @param {Row} row @returns {string | undefined} */
const causeOf = (row) => row.event.refs?.find((/** @type {any} */ { rel }) => rel === 'REL_CAUSED_BY')?.event_hash;

/** The records that took a version out of service, by type. @type {Record<string, (row: Row) => unknown>} */
const SETBACKS = {
  'version.quarantined': () => 'It was quarantined',
  'approval.withdrawn': () => 'Its approval, or a vote for it, was withdrawn',
  'approval.rejected': () => 'A request for its approval was rejected',
  'evaluation.recorded': () => 'It failed a test after an approval, as recorded',
  'incident.opened': (row) => ['It had the incident ', subjectLink(row.subject), ', which is closed. That was opened'],
  'deployment.rolled_back': (row) => ['It was rolled back at ', subjectLink(row.subject)],
  'deployment.failed': (row) => ['Its deployment at ', subjectLink(row.subject), ' failed'],
  'deployment.retired': (row) => ['It was taken out of service at ', subjectLink(row.subject)],
};

/** The version's failures after an approval, and the rejections that no approval answered. @param {Version} version */
function ownSetbacks(version) {
  const promotions = ownRecords(version, 'stage.transitioned');
  /** @param {Row} row */
  function isAnswered(row) {
    const request = version.rows.find(({ hash }) => hash === row.payload.request);
    return promotions.some(({ index, payload }) => index > row.index && payload.environment === request?.payload.environment);
  }
  return [
    ...ownRecords(version, 'approval.rejected').filter((row) => !isAnswered(row)),
    ...ownRecords(version, 'evaluation.recorded').filter((row) => outcomeOf(row) === 'failed' && promotions.some(({ index }) => index < row.index)),
  ];
}

/**
 * A callout with the exceptions that the version's pack takes from its records (pack_history.c), even if they no longer
 * stop it; or false if it had none.
 * @param {Version} version @param {import('./registry.js').Setbacks} setbacks
 */
export async function pastStops(version, { rollbacks, incidents }) {
  const ends = await allRecords({ subject: version.subject, related: 1, type: 'deployment.failed,deployment.retired' });
  const promotions = ownRecords(version, 'stage.transitioned');
  const withdrawals = ownRecords(version, 'approval.withdrawn').filter(({ index, payload }) =>
    promotions.some((one) => one.index < index && [one.hash, ...(one.payload.approvals ?? [])].includes(payload.withdrawn)),
  );
  const closed = incidents.filter((one) => one.closed && one.opened.payload.about === version.subject).map(({ opened }) => opened);
  const faults = ends.filter((row) => row.allowed && !/(CAPACITY|CANCELLED)$/.test(row.payload.cause ?? ''));
  const rows = [...ownRecords(version, 'version.quarantined'), ...withdrawals, ...ownSetbacks(version), ...closed, ...rollbacks, ...faults];
  const emergencies = (await recordsOf(rows.flatMap((row) => causeOf(row) ?? []))).filter(({ type }) => type === 'breakglass.opened');
  const emergencyOf = (/** @type {Row} */ row) => emergencies.find(({ hash }) => hash === causeOf(row));
  /** @param {Row} row */
  function line(row) {
    const emergency = emergencyOf(row);
    const { hash } = lastOfSeries(row, version.rows);
    const release = ownRecords(version, 'version.released').find(({ payload, undone }) => payload.quarantine === hash && !undone);
    return h.p(
      [SETBACKS[row.type](row), onAndBy(row), row.payload.cause && ` (cause: ${valueWord(row.payload.cause)})`],
      [emergency && [', citing an ', h.b('emergency'), ' of the incident ', subjectLink(emergency.subject)], '. ', rowMark(row)],
      release && [' That quarantine was released', onAndBy(release), '.'],
    );
  }
  const shown = rows
    .filter((row) => row.type !== 'deployment.retired' || emergencyOf(row))
    .sort((a, b) => Number(Boolean(emergencyOf(b))) - Number(Boolean(emergencyOf(a))) || b.index - a.index);
  const title = emergencies.length > 0 ? 'An emergency was cited to stop this version' : 'This version has exceptions in its past';
  return shown.length > 0 && callout(emergencies.length > 0 ? 'danger' : 'warning', title, stepwiseList(shown, line, EVENTS_FIRST));
}
