// Puts the findings into words. Only a proven, current yes without a warning is green, and only if the files matched.
// A receipt is never green, because it may record a revocation, and does not show what happened later.
import { filesClause, generalLimits, headlineOf, lineOf, predicateOf } from './answers.js';
import { isWarning, STATUS } from './examine.js';
import { ofPack } from './pack.js';
import { nameOf, personOf, timeOf } from './words.js';

/**
 * @typedef {import('./examine.js').Findings} Findings
 * @typedef {'good' | 'plain' | 'warn' | 'bad'} Tone
 * @typedef {{tone: Tone, label: string, text: string, notes: string[]}} Line
 * @typedef {{term: string, text: string, isAlarm?: boolean}} Statement
 *
 * @typedef {object} Verdict
 * @property {Tone} tone
 * @property {string} [question] What the label answers, unless it speaks for itself.
 * @property {string} label A few words.
 * @property {string} [sentence]
 * @property {Statement[]} [statements] A verified pack has these instead of the sentence.
 * @property {Line[]} [lines] The single answers of a pack that has several.
 * @property {string[]} notes Reasons and warnings, in the words of `tally verify`.
 * @property {string[]} [unverified] What the verdict does not cover.
 * @property {string} [identity] What identifies the evidence on a printout.
 */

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
  'stage.transitioned': 'recorded an approval, or another change of the stage, of',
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
  24: 'A part of this evidence exceeds a size limit, so it could not be verified.',
  26: 'This page cannot verify this evidence, or cannot answer this question from it.',
  31: 'The ledger lost this record in a disaster; ask for new evidence.',
};

// ---- status proofs ----

/** @type {(findings: Findings) => Verdict} */
function ofStatus(findings) {
  const { json } = findings.evidence;
  const warnings = json.warnings.map((/** @type {{text: string}} */ { text }) => text);
  const environment = findings.endpoint
    ? `${json.environment}, for ${nameOf(`endpoint/${findings.endpoint.replace(/^endpoint\//, '')}`)}`
    : json.environment;
  const incident = json.warnings.some((/** @type {{type: string}} */ { type }) => type === 'incident');
  const answer = { ...json, environment, yes: json.approved, warnings, incident, until: json.valid_until };
  const { tone, label, notes } = lineOf(answer);
  const predicate = predicateOf(answer).replace(/^may/, findings.stale ? 'could' : 'may');
  const said = `As of ${timeOf(json.as_of)}, ${nameOf(json.version)} ${predicate}`;
  const unverified = [
    ...generalLimits(findings, json.as_of),
    ...(json.approved ? [] : ['Whether it was approved earlier, and how that ended. Ask for its evidence pack.']),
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
  if (!findings.stale)
    return { tone, label: headlineOf(label, [answer]), sentence: `${said}; ${filesClause(findings)}.`, notes, unverified };
  const sentence = `${said}; this proof is too old to show what holds today.`;
  return {
    tone: tone === 'bad' ? tone : 'warn',
    label: headlineOf('Out of date', [answer]),
    sentence,
    notes: [...notes, ...findings.stale],
    unverified,
  };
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

/** @type {Record<string, string>} The causes that an honest mistake usually has. */
const MISTAKES = {
  not_a_trust_file: 'Your trust file is not a valid one; check that you chose the right file.',
  not_a_proof: 'This file is not a proof; check that you chose the right file.',
  foreign_archive: 'Another program made this archive; extract it, and drop the folder here.',
  archive_too_large: 'This zip file exceeds the size limit; extract it, and drop the folder here.',
  file_too_large: 'This file exceeds a size limit; check that you chose the right file.',
  damaged_archive: 'This zip file is not as Tally wrote it, so it could not be verified.',
  several_packs: 'This folder has several evidence packs; choose one of them.',
  not_a_pack: 'This is not an evidence pack; choose its zip file, or the folder that contains evidence.html.',
  other_question: 'This status proof was made for other files or another question.',
};

/**
 * Returns a sentence if the only faults are files beside the pack.
 * @type {(faults: {cause: string | null}[]) => string | undefined}
 */
function mistakeOf(faults) {
  if (faults.some(({ cause }) => cause !== 'beside_pack')) return undefined;
  return 'This folder has other files beside the evidence pack; choose only the pack’s own folder.';
}

/** @type {(findings: Findings) => Verdict} */
function ofRejection({ evidence: { status, notes, json, cause } }) {
  if (status === STATUS.INVALID || status === STATUS.USAGE)
    return { tone: 'warn', label: 'Not verified', sentence: 'These files or this question cannot be used.', notes };
  const mistake = json?.faults?.some((/** @type {any} */ { file }) => file !== 'trust file')
    ? mistakeOf(json.faults)
    : MISTAKES[cause ?? (status === STATUS.TOO_LARGE ? 'file_too_large' : '')];
  if (mistake) return { tone: 'warn', label: 'Not verified', sentence: mistake, notes };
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

/** @type {(findings: Findings) => string} */
function identityOf({ kind, evidence: { json } }) {
  if (kind === 'status') return `The artifact has the manifest root ${json.manifest_root}.`;
  if (kind === 'pack') return `Each of the pack’s ${json.records} records has a valid receipt.`;
  return kind === 'receipt' ? `The receipt is for record ${json.index} of the ledger.` : '';
}

/** @type {(findings: Findings) => Verdict} */
export function verdictOf(findings) {
  const { kind, model, evidence } = findings;
  const namesNoFiles = kind === 'receipt' && model?.cause === 'no_files';
  if (!model || model.matches || namesNoFiles) {
    const question = kind === 'status' ? 'May it run?' : undefined;
    const verdict = { question, ...KINDS[kind](findings), identity: identityOf(findings) };
    const warnings = (model?.notes ?? []).filter(isWarning);
    const warned = verdict.tone === 'good' && warnings.length > 0;
    const remarks = model?.cause === 'whole_folder' ? model.notes : warnings;
    const notes = [...new Set([...verdict.notes, ...remarks])];
    const label = verdict.label === 'Yes' ? 'Yes, but' : `${verdict.label}, with a warning`;
    return warned ? { ...verdict, tone: 'warn', label, notes } : { ...verdict, notes };
  }
  if (model.status !== STATUS.MISMATCH && !model.json?.manifest_root)
    return {
      tone: 'warn',
      label: 'Not verified',
      sentence: 'The evidence is genuine, but your files could not be compared with it.',
      notes: model.notes,
    };
  const subject = evidence.json.version ?? evidence.json.subject;
  const about = subject?.includes('/version/') ? `those of ${nameOf(subject)}` : 'the ones that it is about';
  const hint = 'give the folder that was registered, and not its base model, an archive or a folder around it';
  const notes = [...(kind === 'status' ? [] : model.notes), hint];
  return {
    tone: 'bad',
    label: 'Other files',
    sentence: `The evidence is genuine, but your files are not ${about}.`,
    notes,
  };
}
