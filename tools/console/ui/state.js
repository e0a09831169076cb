// The state of a version in an environment, as one badge. Every page uses it, which keeps two invariants:
//
// 1. A version with an open incident, a rollback, a quarantine or a revocation never appears as a plain green
//    "Approved". Green requires a yes without any warning, including warnings of a type that is unknown here.
// 2. A version that may not run is never green. It is red if it serves or was stopped, and grey only if its no is
//    known to be ordinary: it has no approval yet, its approval has expired, or it was retired for replacement or age.
import { askJson } from '../api.js';
import { whenSeen } from '../receipts.js';
import { inert } from './inert.js';
import { plainProse } from './names.js';
import { badge, h } from './ui.js';
import { counted, said, word } from './words.js';

/**
 * The output of `tally check --json`, or a row of `tally status --json`.
 * @typedef {{approved?: boolean, may_run?: boolean, reason?: string, cause?: {kind: string} | null,
 *   warnings?: {type: string}[], version?: string, environment?: string}} Answer
 */
/** @typedef {{environment: string, reason: string, kind: string, record: number, why: string}} Stop */
/** @typedef {{stops: Stop[], expiries: {environment: string, time: string}[], compromised: number[], retired_for?: string}} Stops
 * As in tools/server/console/version_past.h. */
/**
 * @typedef {object} Context
 * @property {boolean} [serving] The version is serving in this environment.
 * @property {boolean} [rolledBack] The version was rolled back, even if the answer does not warn about that.
 * @property {Stops} [stops] The stops of the version in this environment.
 */

const REASONS = new Map([
  ['unknown', 'Not registered'],
  ['revoked', 'Revoked'],
  ['quarantined', 'Quarantined'],
  ['input_revoked', 'Input revoked'],
  ['input_quarantined', 'Input quarantined'],
  ['data_quarantined', 'Data quarantined'],
  ['data_withdrawn', 'Data withdrawn'],
  ['evaluation_failed', 'Evaluation failed'],
  ['retired', 'Retired'],
  ['rolled_back', 'Rolled back'],
  ['not_approved', 'Not approved'],
  ['approval_expired', 'Approval expired'],
  ['key_compromised', 'Key compromised'],
  ['evidence_retracted', 'Evidence retracted'],
  ['model_archived', 'Model archived'],
  ['other_base', 'Wrong base model'],
]);

// The warnings that a badge names, most serious first. It counts the others.
const CONCERNS = new Map([
  ['not_deployed', 'not deployed here'],
  ['rolled_back', 'rolled back'],
  ['incident', 'open incident'],
  ['outside_finding', 'adverse finding'],
  ['monitoring_breach', 'monitoring breach'],
  ['weights_retired', 'weights retired'],
  ['approval_withdrawn', 'approval of weights withdrawn'],
  ['data_withdrawal', 'data withdrawn'],
  ['missed_other_tests', 'limit missed on other tests'],
  ['missed_small_run', 'limit missed in a small run'],
  ['tested_on_stopped_data', 'test data stopped'],
  ['reused_report', 'reused report'],
  ['closed_incident', 'earlier incident'], // added by the pages of models
  ['closed_incident', 'past incident'], // added by version-state.js
]);

const KINDS = new Map([
  ['approval_withdrawn', 'Approval withdrawn'],
  ['registration_retracted', 'Registration retracted'],
]);

/** @param {Answer} answer */
export const reasonLabel = ({ reason = '', cause }) => KINDS.get(cause?.kind ?? '') ?? REASONS.get(reason) ?? 'Must not run';

/** @param {Stops} stops */
const retiredLabel = ({ retired_for: cause }) =>
  cause ? `Retired for ${cause === 'replaced' ? 'replacement' : cause}` : 'Retired';

/** @param {Stop} stop @param {Stops} stops */
export const stopLabel = ({ reason, kind }, stops) =>
  kind === 'retired' ? retiredLabel(stops) : reasonLabel({ reason, cause: { kind } });

/** Is the no ordinary, unless its reason hides a stop? @param {Answer} answer */
export const canBeOrdinary = ({ reason = '', cause }) =>
  ['not_approved', 'retired', 'approval_expired'].includes(reason) && !KINDS.has(cause?.kind ?? '');

/** An answer has only its first reason, and not the cause of a retirement. @param {Answer} answer */
const canHideStop = (answer) => canBeOrdinary(answer) && answer.cause?.kind !== 'never_approved';

/** @param {string} version @param {string[]} environments @returns {Promise<Stops>} */
export const readStops = (version, environments) =>
  askJson('version-stops', { version, environments: environments.join(',') });

/**
 * The state of a version that may not run, and does not serve.
 * @param {Answer} answer @param {string[]} named Its concerns. @param {Stops} [told]
 * @returns {{tone: import('./ui.js').Tone, label: string}}
 */
function idleState(answer, named, told) {
  const stops = told?.stops.map((stop) => stopLabel(stop, told)) ?? [];
  const first = told && canBeOrdinary(answer) && answer.reason === 'retired' ? retiredLabel(told) : reasonLabel(answer);
  const hidden = stops.filter((label) => label !== first).map((label) => label.toLowerCase());
  const others = named.filter((text) => ![first.toLowerCase(), ...hidden].includes(text));
  const label = [first, ...hidden, ...others.slice(0, 2)].join(' \u00b7 ');
  if (!canBeOrdinary(answer) || stops.length > 0 || named.includes(CONCERNS.get('rolled_back') ?? ''))
    return { tone: 'danger', label };
  return { tone: named.length > 0 || (canHideStop(answer) && !told) ? 'warning' : 'neutral', label };
}

/**
 * @param {Answer} answer
 * @param {Context} [context]
 * @returns {{tone: import('./ui.js').Tone, label: string, variant?: 'solid'}}
 */
export function versionState(answer, { serving = false, rolledBack = false, stops } = {}) {
  const types = (answer.warnings ?? []).map(({ type }) => type);
  if (rolledBack) types.push('rolled_back');
  const named = [...CONCERNS].filter(([type]) => types.includes(type)).map(([, text]) => text);
  if ((answer.approved ?? answer.may_run) !== true) {
    if (serving) return { tone: 'danger', label: 'Must not run', variant: 'solid' };
    return idleState(answer, named, stops);
  }
  if (named.length > 0) return { tone: 'warning', label: ['Approved', ...named.slice(0, 2)].join(' \u00b7 ') };
  if (types.length > 0)
    return { tone: 'warning', label: `Approved \u00b7 ${counted(types.length, 'warning')}` };
  return { tone: 'success', label: 'Approved' };
}

/**
 * A no that can hide a stop has a warning's colour, until the server has listed the version's stops.
 * @param {Answer} answer
 * @param {Context} [context]
 * @returns {HTMLElement}
 */
export function stateBadge(answer, context = {}) {
  const { tone, label, variant } = versionState(answer, context);
  const element = badge(tone, label, { variant });
  const { version, environment } = answer;
  if (context.serving || context.stops || !version || !environment || !canHideStop(answer)) return element;
  return whenSeen(element, () =>
    readStops(version, [environment]).then(
      (stops) => element.replaceWith(stateBadge(answer, { ...context, stops })),
      (error) => (element.title = `It is not known whether the version was also stopped: ${error.message}`),
    ),
  );
}

/** The severity of an incident, in the same colour on every page. @param {string} severity @param {boolean} [closed] */
export function severityBadge(severity, closed = false) {
  const tone = ['SEVERITY_SERIOUS', 'SEVERITY_HIGH'].includes(severity) ? 'danger' : 'warning';
  return badge(closed ? 'neutral' : tone, `Severity: ${word(severity)}`, closed ? {} : { icon: 'warning' });
}

/** The warnings that name a hosted model, a file or a base, whose underscores and slashes must stay. */
const VERBATIM = new Set(['hosted', 'movable_identifier', 'stopped_prompts', 'other_base']);

/** @typedef {{type: string, text: string, index?: number}} Warning */

/** @param {string} type @param {string} text */
function warningText(type, text) {
  // These name a subject or a file, whose underscores must stay too.
  if (type === 'known_weights' || type === 'idle_adapter') return h.bdi(inert(plainProse(text)));
  return VERBATIM.has(type) ? h.bdi(inert(text)) : said(inert(text));
}

/** @param {Warning} warning */
export const warningItem = ({ type, text, index }) =>
  h.li(
    h.b(word(type)),
    ': ',
    warningText(type, text),
    Boolean(index) && [' ', h.a({ href: `#/record/${index}` }, 'Show record')],
  );

/** Returns false if there is no warning. @param {Warning[]} warnings */
export const warningList = (warnings) => warnings.length > 0 && h.ul({ class: 'warnings' }, warnings.map(warningItem));
