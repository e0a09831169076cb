// Puts the findings into words. Only a proven, current yes without a warning is green, and only if the files matched.
// A receipt is never green, because it may record a revocation, and does not show what happened later.
import { STATUS } from './examine.js';

/**
 * @typedef {import('./examine.js').Findings} Findings
 * @typedef {'good' | 'plain' | 'warn' | 'bad'} Tone
 * @typedef {{tone: Tone, label: string, text: string, notes: string[]}} Line
 *
 * @typedef {object} Verdict
 * @property {Tone} tone
 * @property {string} label One to three words.
 * @property {string} sentence
 * @property {Line[]} [lines] The single answers of a pack that has several.
 * @property {string[]} notes Reasons and warnings, in the words of `tally verify`.
 * @property {string[]} [unverified] What the verdict does not cover.
 *
 * The answer for a version in an environment, from a status proof or a pack.
 * @typedef {{version: string, environment: string, yes: boolean, reason: string, why: string, recipe: string,
 *   approvers: string[], warnings: string[], until: string | null}} Answer
 */

// ---- words ----

/** @type {(words: string[]) => string} */
const listOf = (words) => new Intl.ListFormat('en-GB').format(words);
/** @type {(count: number, noun: string) => string} */
const counted = (count, noun) => `${count} ${noun}${count === 1 ? '' : 's'}`;
/** @type {(text: string) => string} */
const capital = (text) => text.charAt(0).toUpperCase() + text.slice(1);

/** @type {(time: string | number) => string} */
export function timeOf(time) {
  const date = new Date(time);
  return `${date.toLocaleDateString('en-GB', { dateStyle: 'long', timeZone: 'UTC' })}, ${date.toISOString().slice(11, 16)} UTC`;
}

/** @type {(subject: string) => string} */
const personOf = (subject) => subject.replace(/^principal\//, '');

/** @type {(subject: string) => string} */
function nameOf(subject) {
  const [kind, name, part, number] = subject.split('/');
  const noun = { base: 'base model', dataset: 'data set', principal: 'user' }[kind] ?? kind;
  if (!name) return subject === '' ? 'this artifact' : `the ${noun}`;
  return part && number ? `${part} ${number} of the ${noun} ${name}` : `the ${noun} ${name}`;
}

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
  not_approved: 'it has no approval there',
  approval_expired: 'its approval has expired',
  key_compromised: 'its approval depends on a compromised key',
  evidence_retracted: 'a test result that its approval needed no longer counts',
  model_archived: 'the model is archived',
  other_base: 'it was approved on another base model',
  wrong_behaviour: 'its registration misdescribes its files',
  warning: 'it has a warning, and you asked for none',
};

/** @type {Record<string, string>} */
const DEEDS = {
  'version.registered': 'registered',
  'base_model.registered': 'registered',
  'dataset.registered': 'registered',
  'evaluation.recorded': 'recorded a test result for',
  'risk.assessed': 'assessed the risk of',
  'approval.requested': 'requested an approval of',
  'approval.granted': 'voted to approve',
  'approval.rejected': 'voted to reject',
  'stage.transitioned': 'changed the stage of',
};

/** @type {Record<number, string>} */
const REJECTIONS = {
  2: 'The evidence or the trust file is damaged, or was altered.',
  3: 'This evidence was altered, or does not prove what was asked.',
  4: 'This evidence was altered, or was not signed with the keys in your trust file.',
  5: 'This evidence contradicts the history that your trust file records.',
  7: 'A part of this evidence is missing, or does not exist in the ledger.',
  11: 'A file could not be read; choose it again.',
  14: 'This evidence lacks signatures that your trust file requires.',
  15: 'This evidence was altered, or is about other files or another question.',
  17: 'This evidence or your trust file is out of date; ask for new ones.',
  19: 'This evidence is from another ledger than your trust file.',
  26: 'This page cannot verify this evidence, or cannot answer this question from it.',
  31: 'The ledger lost this record in a disaster; ask for new evidence.',
};

// ---- answers ----

/** @type {(answer: Answer) => string} */
function approvalOf({ recipe, approvers }) {
  const people = listOf(approvers.map(personOf));
  if (recipe) return `approved automatically under ${nameOf(recipe)}${people && `, which ${people} approved`}`;
  return people ? `approved by ${people}` : 'approved without a vote that this evidence names';
}

/**
 * The words that follow the version's name.
 * @type {(answer: Answer) => string}
 */
function predicateOf(answer) {
  const { environment, yes, reason, warnings, until } = answer;
  if (reason === 'verdict_expired')
    return `could run in ${environment}, but that answer has expired${until ? ` (it held until ${timeOf(until)} at most)` : ''}`;
  if (!yes) return `may not run in ${environment}${REASONS[reason] ? `, because ${REASONS[reason]}` : ''}`;
  const warned = warnings.length > 0 ? `, but with ${counted(warnings.length, 'warning')}` : '';
  return `may run in ${environment}, ${approvalOf(answer)}${warned}`;
}

/** @type {(answer: Answer) => Line} */
function lineOf(answer) {
  const text = `${capital(nameOf(answer.version))} ${predicateOf(answer)}.`;
  const { yes, reason, why, warnings, until } = answer;
  if (reason === 'verdict_expired') return { tone: 'warn', label: 'Out of date', text, notes: [] };
  if (!yes) return { tone: 'bad', label: 'No', text, notes: [why] };
  const notes = [
    ...warnings.map((warning) => `warning: ${warning}`),
    ...(until ? [`this answer ends on ${timeOf(until)}`] : []),
  ];
  return warnings.length > 0
    ? { tone: 'warn', label: 'Yes, but', text, notes }
    : { tone: 'good', label: 'Yes', text, notes };
}

/** @type {(findings: Findings) => string} */
function filesClause({ model }) {
  if (!model) return 'no model files were compared';
  return model.json.version === '' ? 'this answer is about your files' : 'your files are the recorded ones';
}

/** @type {(findings: Findings, time: string) => string[]} */
const generalLimits = ({ model }, time) => [
  `Anything that happened after ${timeOf(time)}, such as a revocation.`,
  ...(model ? [] : ['That any particular files are the recorded ones. Add the model’s folder to compare it.']),
  'That the trust file is the ledger’s. Confirm its fingerprint with the operator.',
];

/** @type {(findings: Findings) => Verdict} */
function ofStatus(findings) {
  const { json } = findings.evidence;
  const warnings = json.warnings.map((/** @type {{text: string}} */ { text }) => text);
  const environment = findings.endpoint
    ? `${json.environment}, for ${nameOf(`endpoint/${findings.endpoint.replace(/^endpoint\//, '')}`)}`
    : json.environment;
  const answer = { ...json, environment, yes: json.approved, warnings, until: json.valid_until };
  const { tone, label, notes } = lineOf(answer);
  const predicate = predicateOf(answer).replace(/^may/, findings.stale ? 'could' : 'may');
  const said = `As of ${timeOf(json.as_of)}, ${nameOf(json.version)} ${predicate}`;
  const unverified = [
    ...generalLimits(findings, json.as_of),
    ...(json.hosted ? [`That ${json.hosted} is unchanged. Nobody but its provider can see its weights.`] : []),
    ...(json.any_prompt ? ['Which prompts and settings are used with the provider’s model.'] : []),
    ...(json.base && !json.hosted ? [`The files of ${nameOf(json.base.subject)}, on which it was built.`] : []),
  ];
  if (json.approved && !json.verified) {
    const sentence = `${said}; but this proof does not show that the weights in your files are free of findings.`;
    return {
      tone: 'warn',
      label: 'Not verified',
      sentence,
      notes: [json.unverified, ...notes, ...(findings.stale ?? [])],
      unverified,
    };
  }
  if (!findings.stale) return { tone, label, sentence: `${said}; ${filesClause(findings)}.`, notes, unverified };
  const sentence = `${said}; this proof is too old to show what holds today.`;
  return {
    tone: tone === 'bad' ? tone : 'warn',
    label: 'Out of date',
    sentence,
    notes: [...notes, ...findings.stale],
    unverified,
  };
}

/** @type {(answer: Answer) => boolean} */
const isRefusal = ({ yes, reason }) => !yes && reason !== 'verdict_expired';

/**
 * The sender chooses which answers a pack has, so they are not presented as all the versions of the environment.
 * @type {(environment: string, answers: Answer[]) => string}
 */
function countsOf(environment, answers) {
  const [yes, no] = [answers.filter((answer) => answer.yes).length, answers.filter(isRefusal).length];
  const expired = answers.length - yes - no;
  const proven = `this pack proves that ${counted(yes, 'version')} may run in ${nameOf(environment)}`;
  return `${proven}${no > 0 ? ` and ${no} may not` : ''}${expired > 0 ? `, and has ${counted(expired, 'answer')} that expired` : ''}`;
}

/**
 * Summarises the answers of a pack, which share either their version or their environment.
 * @type {(subject: string, answers: Answer[]) => string}
 */
function summaryOf(subject, answers) {
  if (answers.length === 1) return `${nameOf(answers[0].version)} ${predicateOf(answers[0])}`;
  if (answers.some(({ version }) => version !== answers[0].version)) return countsOf(subject, answers);
  const places = answers.filter(isRefusal).map(({ environment }) => environment);
  const anywhere = new Intl.ListFormat('en-GB', { type: 'disjunction' }).format(places);
  const reason = answers.every((answer) => answer.reason === answers[0].reason) && REASONS[answers[0].reason];
  const parts = answers.filter((answer) => !isRefusal(answer)).map(predicateOf);
  if (places.length > 0) parts.push(`may not run in ${anywhere}${reason ? `, because ${reason}` : ''}`);
  return `${nameOf(answers[0].version)} ${parts.join(', and ')}`;
}

/** @type {(json: any) => string[]} */
function packLimits({ subject, complete, documents, recoveries }) {
  const count = (/** @type {string} */ wanted) =>
    documents.filter((/** @type {any} */ { state }) => state === wanted).length;
  const [absent, erased] = [count('absent'), count('erased')];
  return [
    'Any version or environment that this verdict does not name.',
    'The files of the base model and of the training data.',
    ...(complete.includes(subject) ? [] : [`That the pack has every record about ${nameOf(subject)}.`]),
    ...(absent > 0 ? [`${capital(counted(absent, 'document'))} that the records name and the pack lacks.`] : []),
    ...(erased > 0 ? [`${capital(counted(erased, 'document'))} that the ledger has erased.`] : []),
    ...recoveries.map(
      (/** @type {any} */ { time }) => `Records that were lost before the ledger was recovered on ${timeOf(time)}.`,
    ),
  ];
}

/** @type {(findings: Findings) => Verdict} */
function ofPack(findings) {
  const { json } = findings.model ?? findings.evidence; // the later run, because a yes can end in between
  /** @type {string[] | undefined} */
  const matches = findings.model?.json.matches;
  /** @type {Answer[]} */
  const answers = json.verdicts
    .filter((/** @type {any} */ { version }) => matches?.includes(version) ?? true)
    .map((/** @type {any} */ each) => ({
      ...each,
      yes: each.may_run,
      warnings: each.warning_texts,
      until: each.valid_until,
    }));
  const unverified = [...generalLimits(findings, json.as_of), ...packLimits(json)];
  if (answers.length === 0) {
    const about = matches
      ? nameOf(matches[0])
      : json.subject.startsWith('model/')
        ? nameOf(json.subject)
        : 'any version';
    const sentence = `This pack of ${timeOf(json.as_of)} is unchanged, but it does not prove whether ${about} may run; ${filesClause(findings)}.`;
    return { tone: 'plain', label: 'Records only', sentence, notes: [], unverified };
  }
  const lines = answers.map(lineOf);
  const sentence = `As of ${timeOf(json.as_of)}, ${summaryOf(json.subject, answers)}; ${filesClause(findings)}.`;
  if (lines.length === 1) return { ...lines[0], sentence, unverified };
  const worst = lines.find(({ tone }) => tone === 'bad') ?? lines.find(({ tone }) => tone === 'warn') ?? lines[0];
  const mixed = answers.some(({ yes }) => yes) && answers.some(isRefusal);
  const { tone, label } = mixed ? { tone: /** @type {Tone} */ ('plain'), label: 'Yes and no' } : worst;
  return { tone, label, sentence, lines, notes: [], unverified };
}

// ---- the other kinds ----

/** @type {(findings: Findings) => Verdict} */
function ofReceipt(findings) {
  const { json, notes } = findings.evidence;
  const when = timeOf(json.time);
  if (json.verdict === 'none')
    return {
      tone: 'warn',
      label: 'Not an event',
      sentence: 'This receipt is valid, but its record is not about anybody’s action.',
      notes,
    };
  const behalf = json.on_behalf_of && ` on behalf of ${personOf(json.on_behalf_of)}`;
  const actor = `${personOf(json.actor) || 'the holders of the root keys'}${behalf}`;
  const subject = nameOf(json.subject);
  if (json.verdict === 'void') {
    const sentence = `This receipt of ${when} is valid, but its record is void, so it had no effect.`;
    return { tone: 'bad', label: 'Refused', sentence, notes };
  }
  if (json.verdict !== 'allow') {
    const event = json.type ? `an event of the type ${json.type} about ${subject}` : 'an event';
    const sentence = `On ${when}, the ledger refused ${event}, so it had no effect.`;
    const rules = json.failed_rules.map((/** @type {any} */ rule) => `failed rule: ${rule.text}`);
    return { tone: 'bad', label: 'Refused', sentence, notes: rules };
  }
  const deed = DEEDS[json.type] ?? `recorded an event of the type ${json.type} about`;
  const sentence = `On ${when}, ${actor} ${deed} ${subject}; ${filesClause(findings)}, and a receipt does not show what may run.`;
  const unverified = [
    'Whether a model may run. Ask for a status proof or an evidence pack.',
    ...generalLimits(findings, json.time),
  ];
  return { tone: 'plain', label: 'Recorded', sentence, notes, unverified };
}

/** @type {(findings: Findings) => Verdict} */
function ofRejection({ evidence: { status, notes, json } }) {
  if (status === STATUS.INVALID || status === STATUS.USAGE)
    return { tone: 'warn', label: 'Not verified', sentence: 'These files or this question cannot be used.', notes };
  const altered = json?.faults && status === STATUS.MISMATCH ? 'This evidence pack was altered.' : null;
  const sentence = altered ?? REJECTIONS[status] ?? 'This evidence could not be verified.';
  return { tone: 'bad', label: 'Do not rely on this', sentence, notes };
}

/** @type {(findings: Findings) => Verdict} */
function ofFork({ status, evidence: { notes } }) {
  if (status === 5)
    return {
      tone: 'bad',
      label: 'Two histories',
      sentence: 'This file proves that the ledger’s keys signed two different histories.',
      notes,
    };
  return {
    tone: 'warn',
    label: 'Recovered',
    sentence: 'This file shows two histories, which an authorised recovery from a disaster explains.',
    notes,
  };
}

/** @type {() => Verdict} */
const ofUnasked = () => ({
  tone: 'warn',
  label: 'Not verified',
  sentence:
    'This status proof does not show what it was made for; enter the question below, and add the model’s folder.',
  notes: [],
});

/** @type {() => Verdict} */
const ofUnanswered = () => ({
  tone: 'warn',
  label: 'Not verified',
  sentence: 'Only a status proof can answer your own question; clear the question below to verify this evidence.',
  notes: [],
});

const KINDS = {
  status: ofStatus,
  pack: ofPack,
  receipt: ofReceipt,
  fork: ofFork,
  rejected: ofRejection,
  unasked: ofUnasked,
  unanswered: ofUnanswered,
};

/** @type {(findings: Findings) => Verdict} */
export function verdictOf(findings) {
  const { kind, model } = findings;
  if (!model || model.matches) {
    const verdict = KINDS[kind](findings);
    const ignored = (model?.notes ?? []).filter((note) => /^(ignoring|warning:|an older release)/.test(note));
    const warned = verdict.tone === 'good' && ignored.some((note) => note.startsWith('warning:'));
    const notes = [...new Set([...verdict.notes, ...ignored])];
    return warned ? { ...verdict, tone: 'warn', label: 'Yes, but', notes } : { ...verdict, notes };
  }
  if (model.status !== STATUS.MISMATCH && !model.json?.manifest_root)
    return {
      tone: 'warn',
      label: 'Not verified',
      sentence: 'The evidence is genuine, but your files could not be compared with it.',
      notes: model.notes,
    };
  const sentence = 'The evidence is genuine, but your files are not the ones that it is about.';
  return { tone: 'bad', label: 'Other files', sentence, notes: kind === 'status' ? [] : model.notes };
}
