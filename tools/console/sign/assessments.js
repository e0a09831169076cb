// The judgements of a version that rest on a report: its risk assessment, and its release from a quarantine.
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
    const [{ root }, { digest, option, note }] = await Promise.all([provenVersion(subject), report.read()]);
    const payload = { tier: tier.value, substantial_modification: modified.value };
    const intent = {
      command: 'assess',
      options: { tier: optionWord(tier.value), 'substantial-modification': optionWord(modified.value), report: option },
      fields: { subject, risk_assessed: { ...payload, manifest_root: root, report_digest: digest } },
      meaning: 'MEANING_AUTHOR',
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
  h.p(`The quarantine is ${quarantineText(index, event.actor, event.version_quarantined.cause)}.`);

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
  const command = commandOf('release', `${versionOption(subject)} --report=FILE`);
  return decide(`Release ${subjectName(subject)}`, command, async (steps) => {
    const controls = [labelled('Quarantine', chosen), report.control];
    await fillIn(steps, controls, labelled('Comment (optional)', comment));
    const [{ root }, quarantine, { digest, option, note }] = await Promise.all([
      provenVersion(subject),
      provenEvent(chosen.value, subject, 'version_quarantined'),
      report.read(),
    ]);
    const { eventHash } = quarantine;
    const intent = {
      command: 'release',
      options: { quarantine: hex(eventHash), report: option },
      fields: { subject, version_released: { manifest_root: root, quarantine: eventHash, report_digest: digest } },
      meaning: 'MEANING_AUTHOR',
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
 * Returns null unless a quarantine that was recorded for this version is in force.
 * @param {string} subject
 * @param {Row[]} rows The records about the version.
 */
export function releaseButton(subject, rows) {
  const ofType = (/** @type {string} */ type) => rows.filter((row) => row.allowed && row.type === type);
  const ended = new Set(ofType('version.released').map(({ payload }) => payload.quarantine));
  const quarantines = ofType('version.quarantined').filter(({ hash }) => !ended.has(hash));
  const trial = { command: 'release', options: { version: subject, quarantine: quarantines[0]?.hash, report: ANY_FILE } };
  return quarantines.length > 0 ? actionButton('release', 'Release', () => release(subject, quarantines), '', trial) : null;
}
