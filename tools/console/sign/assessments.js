// The judgements that rest on a report: the risk assessment of a version, and the release of a quarantine.
import { actionButton, commandOf, commentBox, decide, enumSelection, fillIn, labelled, optionWord, selection, versionOption } from './actions.js';
import { isQuarantine, isRelease } from '../api.js';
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

/** @type {(index: number, actor: string, cause?: string) => string} */
const quarantineText = (index, actor, cause) =>
  `record ${index}, by ${person(actor)}${cause ? ` on grounds of ${causeWord(cause)}` : ''}`;

/**
 * The command and the payloads that release this kind of subject. `report` is the command's option for the report.
 * @param {string} subject
 */
function releasing(subject) {
  const [kind] = subject.split('/');
  if (kind === 'base')
    return {
      command: 'base-status',
      options: { base: subject, status: 'released' },
      line: commandOf('release', `${subject} --report=FILE`),
      report: 'advisory',
      stop: 'base_model_status',
      end: 'base_model_status',
      fixed: { status: 'BASE_STATUS_RELEASED' },
    };
  const [noun, name, option] =
    kind === 'dataset'
      ? ['dataset', 'dataset release', `--dataset=${subjectName(subject)}`]
      : ['version', 'release', versionOption(subject)];
  return {
    command: name.replace(' ', '-'),
    options: { [noun]: subject },
    line: commandOf(name, `${option} --report=FILE`),
    report: 'report',
    stop: `${noun}_quarantined`,
    end: `${noun}_released`,
    fixed: {},
  };
}

/** Returns the verified quarantine that a release names. @param {string} hash @param {string} subject */
export const provenQuarantine = (hash, subject) => provenEvent(hash, subject, releasing(subject).stop);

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
  const way = releasing(subject);
  return decide(`Release ${subjectName(subject)}`, way.line, async (steps) => {
    const controls = [labelled('Quarantine', chosen), report.control];
    await fillIn(steps, controls, labelled('Comment (optional)', comment));
    const [{ root }, quarantine, { digest, option, note, content }] = await Promise.all([
      provenVersion(subject),
      provenQuarantine(chosen.value, subject),
      report.read(),
    ]);
    const { eventHash } = quarantine;
    const intent = {
      command: way.command,
      options: { ...way.options, quarantine: hex(eventHash), [way.report]: option },
      fields: { subject, [way.end]: { ...way.fixed, manifest_root: root, quarantine: eventHash, [`${way.report}_digest`]: digest } },
      meaning: 'MEANING_AUTHOR',
      report: content,
    };
    const others = quarantines
      .filter(({ hash }) => hash !== chosen.value)
      .map(({ index, actor, payload }) => h.p(`Another quarantine stays in force: ${quarantineText(index, actor, payload.cause)}.`));
    return { intent, comment: comment.value, notes: [quarantineNote(quarantine), others, note], cosigned: 'if needed' };
  });
}

/** @param {string} subject A version. */
export const assessButton = (subject) =>
  actionButton('assess', 'Assess the risk', () => assess(subject), '', {
    command: 'assess',
    options: { version: subject, tier: 'low', 'substantial-modification': 'no', report: ANY_FILE },
  });

/**
 * The quarantines that were recorded for a version, a data set or a base, and are neither replaced nor released.
 * @param {string} subject
 * @param {Row[]} rows They include its quarantines and releases.
 */
export function quarantinesOf(subject, rows) {
  const own = rows.filter((row) => row.allowed && row.subject === subject);
  const releases = own.filter((row) => isRelease(row) && !row.undone);
  const ended = new Set(releases.map(({ payload }) => payload.quarantine));
  return own.filter((row) => isQuarantine(row) && !row.replaced && !ended.has(row.hash));
}

/**
 * Returns null unless a quarantine that was recorded for this subject is in force.
 * @param {string} subject
 * @param {Row[]} rows As for quarantinesOf().
 */
export function releaseButton(subject, rows) {
  const quarantines = quarantinesOf(subject, rows);
  if (quarantines.length === 0) return null;
  const { command, options, report } = releasing(subject);
  const trial = { command, options: { ...options, quarantine: quarantines[0].hash, [report]: ANY_FILE } };
  return actionButton('release', 'Release', () => release(subject, quarantines), '', trial);
}
