// Puts the answer for a version in an environment into words, whether it comes from a status proof or a pack.
import { capital, counted, listOf, nameOf, personOf, timeOf } from './words.js';

/**
 * @typedef {import('./examine.js').Findings} Findings
 * @typedef {import('./verdict.js').Line} Line
 * @typedef {{version: string, environment: string, yes: boolean, reason: string, why: string, recipe: string,
 *   approvers: string[], votes_counted?: boolean, warnings: string[], incident: boolean, until: string | null,
 *   must_stop?: boolean, outcome?: Outcome | null}} Answer
 * @typedef {{kind: string, text: string, stops: boolean, time: string | null, count: number,
 *   grave?: boolean}} Exception
 * @typedef {{retirement: {time: string, text: string} | null, ordinary_end: boolean, exceptions: Exception[],
 *   ever_approved?: boolean}} Outcome All that a pack proves against a version, from edition 7 on.
 */

/** @type {Record<string, string>} */
const REASONS = {
  unknown: 'it was never registered as a version',
  revoked: 'it is revoked',
  quarantined: 'it is in quarantine',
  input_revoked: 'something that it was built from is revoked',
  input_quarantined: 'a model that it was built from is in quarantine',
  data_quarantined: 'its training data are in quarantine',
  data_withdrawn: 'its training data were withdrawn',
  evaluation_failed: 'it, or something that it was built from, failed a test',
  retired: 'it is retired or was revoked',
  rolled_back: 'it was rolled back there for safety or fairness',
  not_approved: 'it has no approval there',
  approval_expired: 'its approval has expired',
  key_compromised: 'its approval depends on a compromised key',
  evidence_retracted: 'a test result that its approval needed no longer counts',
  model_archived: 'the model is archived',
  other_base: 'it was approved on another base model',
  wrong_behaviour: 'its registration misdescribes its files',
  warning: 'it has a warning, and you asked for none',
};

/**
 * Returns why a version may not run. Only an outcome tells a retirement from a revocation, and what it hides.
 * @type {(answer: Answer) => string | undefined}
 */
export function reasonOf({ reason, outcome }) {
  if (reason !== 'retired' || !outcome) return REASONS[reason];
  const stops = outcome.exceptions.filter((exception) => exception.stops).map(({ text }) => text);
  return listOf([...new Set([...(outcome.retirement ? [outcome.retirement.text] : []), ...stops])]);
}

/**
 * Unless the evidence says that the votes counted, one of them may have lapsed before the approval.
 * @type {(answer: Answer) => string}
 */
export function approvalOf({ recipe, approvers, votes_counted: allCounted }) {
  const people = listOf(approvers.map(personOf));
  if (recipe) return `approved automatically under ${nameOf(recipe)}${people && `, which ${people} approved`}`;
  if (!people) return 'approved without a vote that this evidence names';
  return allCounted ? `approved by ${people}` : `approved after ${people} voted for it`;
}

/**
 * Adds an open incident to a label.
 * @type {(label: string, answers: Answer[]) => string}
 */
export function headlineOf(label, answers) {
  if (!answers.some(({ incident }) => incident)) return label;
  return label === 'Yes, but' ? 'Yes, but an incident is open' : `${label}; an incident is open`;
}

/**
 * The words that follow the version's name.
 * @type {(answer: Answer) => string}
 */
export function predicateOf(answer) {
  const { environment, yes, reason, warnings, until } = answer;
  if (reason === 'verdict_expired')
    return `could run in ${environment}, but that answer has expired${until ? ` (it held until ${timeOf(until)} at most)` : ''}`;
  const cause = reasonOf(answer);
  const live = answer.must_stop ? ', but is still live there' : '';
  if (!yes) return `may not run in ${environment}${cause ? `, because ${cause}` : ''}${live}`;
  const warned = warnings.length > 0 ? `, but with ${counted(warnings.length, 'warning')}` : '';
  return `may run in ${environment}, ${approvalOf(answer)}${warned}`;
}

/**
 * A no is red, unless the pack proves that nothing but an ordinary retirement or an expiry stops the version.
 * @type {(answer: Answer) => Pick<Line, 'tone' | 'label' | 'notes'>}
 */
function gradeOfNo({ reason, why, outcome, must_stop: mustStop }) {
  const isTold = reason === 'retired' && outcome; // by reasonOf()
  const untold = (outcome?.exceptions ?? []).filter(({ kind, stops }) => !stops || (!isTold && kind !== reason));
  const notes = untold.map(({ text }) => text);
  const kinds = new Set(outcome?.exceptions.map(({ kind }) => kind));
  if (kinds.size === 1 && kinds.has('approval_expired') && !mustStop) return { tone: 'plain', label: 'No; expired', notes: [] };
  if (!outcome?.ordinary_end || mustStop) return { tone: 'bad', label: 'No', notes: isTold ? notes : [why, ...notes] };
  return notes.length > 0 ? { tone: 'warn', label: 'Retired, but', notes } : { tone: 'plain', label: 'Retired', notes };
}

/** @type {(answer: Answer) => Line} */
export function lineOf(answer) {
  const text = `${capital(nameOf(answer.version))} ${predicateOf(answer)}.`;
  const { yes, reason, warnings, until } = answer;
  const warned = warnings.map((warning) => `warning: ${warning}`);
  if (reason === 'verdict_expired') return { tone: 'warn', label: 'Out of date', text, notes: warned };
  if (!yes) {
    const refusal = gradeOfNo(answer);
    return { ...refusal, text, notes: [...refusal.notes, ...warned] };
  }
  const notes = [...warned, ...(until ? [`this answer ends on ${timeOf(until)}`] : [])];
  return warnings.length > 0
    ? { tone: 'warn', label: 'Yes, but', text, notes }
    : { tone: 'good', label: 'Yes', text, notes };
}

/** @type {(findings: Findings) => string} */
export function filesClause({ model }) {
  if (!model) return 'no model files were compared';
  if (!model.matches) return 'this record names no files, so yours were not compared';
  return model.json.version === '' ? 'this answer is about your files' : 'your files are the recorded ones';
}

/** @type {(findings: Findings, time: string) => string[]} */
export const generalLimits = ({ model }, time) => [
  `Anything that happened after ${timeOf(time)}, such as a revocation.`,
  ...(model ? [] : ['That any particular files are the recorded ones. Add the model’s folder to compare it.']),
  'That the trust file is the ledger’s. Confirm its fingerprint with the operator.',
];
