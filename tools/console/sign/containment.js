// The decisions that contain an incident: quarantining a version or an input, and rolling an endpoint back. A payload
// that has no field for the incident names the incident's opening as its cause.
import { actionButton, commandOf, commentBox, decide, enumSelection, fillIn, labelled, optionWord, selection, versionOption } from './actions.js';
import { askJson, newestFirst } from '../api.js';
import { deployedAs } from '../ui/deployments.js';
import { equal, hex } from '../verify/bytes.js';
import { incidentBox } from './incident-box.js';
import { finding } from './intents.js';
import { subjectName } from '../ui/names.js';
import { contradicted, provenEvent, provenVersion } from './proven.js';
import { h } from '../ui/ui.js';

/** @typedef {import('./encoder.js').Message} Message */

const TARGETS_MAX = 32; // that the dialog of a rollback offers; the command line can name any

/** @param {string} id The id of an incident, or "". */
async function causedBy(id) {
  if (!id) return { refs: [], note: null };
  const subject = `incident/${id}`;
  const { eventHash } = await provenEvent((await askJson('subject', { subject })).event_hash, subject, 'incident_opened');
  return { refs: [{ rel: 'REL_CAUSED_BY', event_hash: eventHash }], note: h.p(`This is part of the incident ${id}.`) };
}

/** @param {string} subject @param {string} id */
function quarantineVersion(subject, id) {
  const comment = commentBox('reason');
  const command = commandOf('quarantine', `${versionOption(subject)} --cause=CAUSE --incident=${id}`);
  return decide(`Quarantine ${subjectName(subject)}`, command, async (steps) => {
    const cause = enumSelection('cause', 'QuarantineCause');
    await fillIn(steps, labelled('Cause', cause), labelled('Comment (optional)', comment));
    return { intent: await finding('quarantine', subject, cause.value, id), comment: comment.value, cosigned: 'if needed' };
  });
}

/** @param {string} subject A data set or a base. @param {string} [incident] */
function quarantineInput(subject, incident) {
  const [box, comment] = [incident ? undefined : incidentBox(), commentBox('reason')];
  const isBase = subject.startsWith('base/');
  const options = `--cause=CAUSE${incident ? ` --incident=${incident}` : ''}`;
  const command = isBase
    ? commandOf('quarantine', `${subject} ${options}`)
    : commandOf('dataset quarantine', `--dataset=${subjectName(subject)} ${options}`);
  return decide(`Quarantine the ${isBase ? 'base' : 'data set'} ${subjectName(subject)}`, command, async (steps) => {
    const cause = enumSelection('cause', 'QuarantineCause');
    const controls = [labelled('Cause', cause), box && labelled('Incident id (optional)', box)];
    await fillIn(steps, controls, labelled('Comment (optional)', comment));
    const id = incident ?? box?.value ?? '';
    const [{ root }, { refs, note }] = await Promise.all([provenVersion(subject), causedBy(id)]);
    const stop = { manifest_root: root, cause: cause.value };
    const payload = isBase ? { base_model_status: { ...stop, status: 'BASE_STATUS_QUARANTINED' } } : { dataset_quarantined: stop };
    const intent = {
      command: isBase ? 'base-status' : 'dataset-quarantine',
      options: { status: isBase ? 'quarantined' : undefined, cause: optionWord(cause.value), incident: id || undefined },
      fields: { subject, refs, ...payload },
      meaning: 'MEANING_AUTHOR',
    };
    return { intent, comment: comment.value, notes: note, cosigned: 'if needed' };
  });
}

/**
 * Names the two versions of a rollback, after verifying that they have its artifacts.
 * @param {string} endpoint @param {Message} payload
 */
export async function rollbackNote(endpoint, payload) {
  const nameOf = async (/** @type {import('./encoder.js').Bytes} */ root) => {
    const version = await deployedAs(endpoint, hex(root));
    if (version && !equal((await provenVersion(version)).root, root)) contradicted('the versions of this rollback');
    return version ? subjectName(version) : `the artifact ${hex(root)}`;
  };
  const [from, to] = await Promise.all([payload.from_root, payload.to_root].map(nameOf));
  return h.p('The rollback replaces ', h.b(from), ' with ', h.b(to), '.');
}

/**
 * The other versions that were last live at an endpoint, newest first, and whether a rollback has ended each.
 * @param {string} endpoint @param {string} from
 */
async function earlierVersions(endpoint, from) {
  const ended = new Set();
  for await (const { allowed, payload } of newestFirst({ subject: endpoint, type: 'deployment.rolled_back' }))
    if (allowed) ended.add(payload.from_root);
  const roots = new Set();
  for await (const { allowed, payload } of newestFirst({ subject: endpoint, type: 'deployment.activated,deployment.rolled_back' }))
    if (allowed && roots.add(payload.to_root ?? payload.manifest_root).size > TARGETS_MAX) break;
  const named = await Promise.all(
    [...roots].map(async (root) => ({ version: await deployedAs(endpoint, root), rolledBack: ended.has(root) })),
  );
  return named.flatMap(({ version, rolledBack }) => (version && version !== from ? { version, rolledBack } : []));
}

/** @param {string} subject An endpoint. @param {string} from The version that is live there. @param {string} id */
function rollBack(subject, from, id) {
  const comment = commentBox('reason');
  const options = `--endpoint=${subjectName(subject)} --from=${from} --cause=CAUSE --incident=${id}`;
  return decide(`Roll back ${subjectName(from)} at ${subjectName(subject)}`, commandOf('deploy rollback', options), async (steps) => {
    const earlier = await earlierVersions(subject, from);
    const target = selection('target', earlier.map(({ version, rolledBack }) =>
      [version, subjectName(version) + (rolledBack ? ' (was rolled back here)' : '')]));
    const sound = earlier.filter((one) => !one.rolledBack);
    if (sound.length === 1) target.value = sound[0].version;
    const cause = enumSelection('cause', 'DeploymentFault');
    const controls = [labelled('Version that is live again', target), labelled('Cause', cause)];
    await fillIn(steps, controls, labelled('Comment (optional)', comment));
    const [old, restored, head, { refs, note }] = await Promise.all([
      provenVersion(from),
      provenVersion(target.value),
      askJson('subject', { subject }).then((reported) => provenEvent(reported.head, subject)),
      causedBy(id),
    ]);
    const payload = { from_root: old.root, to_root: restored.root, cause: cause.value };
    const intent = {
      command: 'deploy-rollback',
      options: { from, to: target.value, cause: optionWord(cause.value), incident: id },
      fields: { subject, refs, expected_head: head.eventHash },
      meaning: 'MEANING_EXECUTE',
      // The ledger denies any other name than that of the live deployment.
      adopt: async (/** @type {Message} */ draft) => ({
        deployment_rolled_back: { ...payload, deployment: draft.deployment_rolled_back?.deployment },
      }),
    };
    return { intent, comment: comment.value, notes: [await rollbackNote(subject, payload), note], cosigned: 'if needed' };
  });
}

/** @param {string} version @param {string} id The id of an incident. */
export const quarantineVersionButton = (version, id) =>
  actionButton('quarantine', 'Quarantine', () => quarantineVersion(version, id), 'danger', {
    command: 'quarantine',
    options: { version, cause: 'safety' },
    stop: true,
  });

/** @param {string} dataset @param {string} [id] The id of an incident. Without it, the form asks for one. */
export const quarantineDataButton = (dataset, id) =>
  actionButton('quarantine-data', 'Quarantine', () => quarantineInput(dataset, id), 'danger', {
    command: 'dataset-quarantine',
    options: { dataset, cause: 'safety' },
    stop: true,
  });

/** @param {string} base */
export const quarantineBaseButton = (base) =>
  actionButton('quarantine-base', 'Quarantine', () => quarantineInput(base), 'danger', {
    command: 'base-status',
    options: { base, status: 'quarantined', cause: 'safety' },
    stop: true,
  });

/** @param {string} endpoint @param {string} version It is live there. @param {string} id The id of an incident. */
export async function rollBackButton(endpoint, version, id) {
  const earlier = await earlierVersions(endpoint, version);
  const to = (earlier.find((one) => !one.rolledBack) ?? earlier[0])?.version;
  const text = `Roll back ${subjectName(endpoint)}`;
  if (!to) return h.span({ class: 'note withheld', 'data-no-rollback': '' }, h.b(text), ': no other version was live there.');
  return actionButton('roll-back', text, () => rollBack(endpoint, version, id), '', {
    command: 'deploy-rollback',
    options: { endpoint, from: version, to, cause: 'safety' },
    stop: true,
  });
}
