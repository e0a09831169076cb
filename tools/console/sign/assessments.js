// The judgements that rest on a report: the risk assessment of a version, and the release of a version or a data set.
import { actionButton, commandOf, commentBox, decide, enumSelection, fillIn, labelled, optionWord, selection, versionOption } from './actions.js';
import { hex } from '../verify/bytes.js';
import { causeWord } from './intents.js';
import { person, subjectName } from '../ui/names.js';
import { ANY_FILE } from './offer.js';
import { provenEvent, provenVersion } from './proven.js';
import { reportField } from './report.js';
import { h } from '../ui/ui.js';

/** @typedef {import('../pages/evaluations.js').Row} Row */

/** @param {string} subject */
function assess(subject) {
  const report = reportField();
  const options = `${versionOption(subject)} --tier=TIER --substantial-modification=ANSWER --report=FILE`;
  return decide(`Assess the risk of ${subjectName(subject)}`, commandOf('assess', options), async (steps) => {
    const [tier, modified] = [enumSelection('tier', 'RiskTier'), enumSelection('modified', 'Answer')];
    await fillIn(
      steps,
      labelled('Risk tier', tier),
      labelled('Is it a substantial modification of its base?', modified),
      report.control,
    );
    const [{ root }, { digest, option, note, content }] = await Promise.all([provenVersion(subject), report.read()]);
    const payload = { tier: tier.value, substantial_modification: modified.value };
    const intent = {
      command: 'assess',
      options: { tier: optionWord(tier.value), 'substantial-modification': optionWord(modified.value), report: option },
      fields: { subject, risk_assessed: { ...payload, manifest_root: root, report_digest: digest } },
      meaning: 'MEANING_AUTHOR',
      report: content,
    };
    return { intent, comment: '', notes: note };
  });
}

/** @type {(index: number, actor: string, cause: string) => string} */
const quarantineText = (index, actor, cause) => `record ${index}, by ${person(actor)} on grounds of ${causeWord(cause)}`;

/**
 * Names the quarantine that a release ends.
 * @param {Awaited<ReturnType<typeof provenEvent>>} quarantine
 */
export const quarantineNote = ({ index, event }) =>
  h.p(`The quarantine is ${quarantineText(index, event.actor, event[event.chosen].cause)}.`);

/**
 * @param {string} subject
 * @param {Row[]} quarantines Those that are in force.
 */
function release(subject, quarantines) {
  const [report, comment] = [reportField(), commentBox('reason')];
  const chosen = selection(
    'quarantine',
    quarantines.map(({ hash, index, actor, payload }) => [hash, quarantineText(index, actor, payload.cause)]),
  );
  if (quarantines.length === 1) chosen.value = quarantines[0].hash;
  const isData = subject.startsWith('dataset/');
  const [kind, name] = isData ? ['dataset', 'dataset release'] : ['version', 'release'];
  const command = commandOf(name, `${isData ? `--dataset=${subjectName(subject)}` : versionOption(subject)} --report=FILE`);
  return decide(`Release ${subjectName(subject)}`, command, async (steps) => {
    const controls = [labelled('Quarantine', chosen), report.control];
    await fillIn(steps, controls, labelled('Comment (optional)', comment));
    const [{ root }, quarantine, { digest, option, note, content }] = await Promise.all([
      provenVersion(subject),
      provenEvent(chosen.value, subject, `${kind}_quarantined`),
      report.read(),
    ]);
    const { eventHash } = quarantine;
    const intent = {
      command: name.replace(' ', '-'),
      options: { quarantine: hex(eventHash), report: option },
      fields: { subject, [`${kind}_released`]: { manifest_root: root, quarantine: eventHash, report_digest: digest } },
      meaning: 'MEANING_AUTHOR',
      report: content,
    };
    return { intent, comment: comment.value, notes: [quarantineNote(quarantine), note], cosigned: 'if needed' };
  });
}

/** @param {string} subject A version. */
export const assessButton = (subject) =>
  actionButton('assess', 'Assess the risk', () => assess(subject), '', {
    command: 'assess',
    options: { version: subject, tier: 'low', 'substantial-modification': 'no', report: ANY_FILE },
  });

/**
 * The quarantines that were recorded for a version or a data set, and have no release that counts.
 * @param {string} subject
 * @param {Row[]} rows They include its quarantines and releases.
 */
export function quarantinesOf(subject, rows) {
  const own = rows.filter((row) => row.allowed && row.subject === subject);
  const releases = own.filter(({ type, undone }) => type.endsWith('.released') && !undone);
  const ended = new Set(releases.map(({ payload }) => payload.quarantine));
  return own.filter(({ type, hash }) => type.endsWith('.quarantined') && !ended.has(hash));
}

/**
 * Returns null unless a quarantine that was recorded for this version or data set is in force.
 * @param {string} subject
 * @param {Row[]} rows As for quarantinesOf().
 */
export function releaseButton(subject, rows) {
  const quarantines = quarantinesOf(subject, rows);
  if (quarantines.length === 0) return null;
  const [command, option] = subject.startsWith('dataset/') ? ['dataset-release', 'dataset'] : ['release', 'version'];
  const trial = { command, options: { [option]: subject, quarantine: quarantines[0].hash, report: ANY_FILE } };
  return actionButton('release', 'Release', () => release(subject, quarantines), '', trial);
}
