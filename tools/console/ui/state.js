// The state of a version in an environment, as one badge. Every page uses it, which keeps two invariants:
//
// 1. A version with an open incident, a rollback, a quarantine or a revocation never appears as a plain green
//    "Approved". Green requires a yes without any warning, including warnings of a type that is unknown here.
// 2. A version that may not run is always red, and never grey.
import { inert } from './inert.js';
import { badge, h } from './ui.js';
import { counted, said, word } from './words.js';

/**
 * The output of `tally check --json`, or a row of `tally status --json`.
 * @typedef {{approved?: boolean, may_run?: boolean, reason?: string, warnings?: {type: string}[]}} Answer
 */
/**
 * @typedef {object} Context
 * @property {boolean} [serving] The version is serving in this environment.
 * @property {boolean} [rolledBack] The version was rolled back, even if the answer does not warn about that.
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

/** @param {Answer} answer */
export const reasonLabel = (answer) => REASONS.get(answer.reason ?? '') ?? 'Must not run';

/**
 * @param {Answer} answer
 * @param {Context} [context]
 * @returns {{tone: import('./ui.js').Tone, label: string, variant?: 'solid' | 'outline'}}
 */
export function versionState(answer, { serving = false, rolledBack = false } = {}) {
  const types = (answer.warnings ?? []).map(({ type }) => type);
  if (rolledBack) types.push('rolled_back');
  const named = [...CONCERNS].filter(([type]) => types.includes(type)).map(([, text]) => text);
  if ((answer.approved ?? answer.may_run) !== true) {
    if (serving) return { tone: 'danger', label: 'Must not run', variant: 'solid' };
    const routine = named.length === 0 && ['not_approved', 'retired'].includes(answer.reason ?? '');
    const label = [reasonLabel(answer), ...named.slice(0, 2)].join(' \u00b7 ');
    return { tone: 'danger', label, variant: routine ? 'outline' : undefined };
  }
  if (named.length > 0) return { tone: 'warning', label: ['Approved', ...named.slice(0, 2)].join(' \u00b7 ') };
  if (types.length > 0)
    return { tone: 'warning', label: `Approved \u00b7 ${counted(types.length, 'warning')}` };
  return { tone: 'success', label: 'Approved' };
}

/**
 * @param {Answer} answer
 * @param {Context} [context]
 */
export function stateBadge(answer, context) {
  const { tone, label, variant } = versionState(answer, context);
  return badge(tone, label, { variant });
}

/** The severity of an incident, in the same colour on every page. @param {string} severity @param {boolean} [closed] */
export function severityBadge(severity, closed = false) {
  const tone = ['SEVERITY_SERIOUS', 'SEVERITY_HIGH'].includes(severity) ? 'danger' : 'warning';
  return badge(closed ? 'neutral' : tone, `Severity: ${word(severity)}`, closed ? {} : { icon: 'warning' });
}

/** The warnings that name a hosted model, a file or a base, whose underscores and slashes must stay. */
const VERBATIM = new Set(['hosted', 'movable_identifier', 'stopped_prompts', 'other_base']);

/** @typedef {{type: string, text: string, index?: number}} Warning */

/** @param {Warning} warning */
export const warningItem = ({ type, text, index }) =>
  h.li(
    h.b(word(type)),
    ': ',
    VERBATIM.has(type) ? h.bdi(inert(text)) : said(inert(text)),
    Boolean(index) && [' ', h.a({ href: `#/record/${index}` }, 'Show record')],
  );

/** Returns false if there is no warning. @param {Warning[]} warnings */
export const warningList = (warnings) => warnings.length > 0 && h.ul({ class: 'warnings' }, warnings.map(warningItem));
