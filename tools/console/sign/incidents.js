// Opening and closing an incident.
import { actionButton, commandOf, commentBox, decide, enumSelection, fillIn, incidentBox, labelled, optionWord } from './actions.js';
import { subjectName } from '../ui/names.js';
import { ANY_FILE } from './offer.js';
import { reportField } from './report.js';

/** @param {string} about */
function open(about) {
  const [id, comment] = [incidentBox(true), commentBox('reason')];
  const command = commandOf('incident open', `--incident=ID --severity=SEVERITY --kind=KIND --about=${about}`);
  return decide(`Open an incident about ${subjectName(about)}`, command, async (steps) => {
    const [severity, kind] = [enumSelection('severity', 'Severity'), enumSelection('kind', 'IncidentKind')];
    await fillIn(
      steps,
      labelled('New incident id, such as 2026-17', id),
      labelled('Severity', severity),
      labelled('Kind', kind),
      labelled('What happened? (optional)', comment),
    );
    const intent = {
      command: 'incident-open',
      options: { severity: optionWord(severity.value), kind: optionWord(kind.value), about },
      fields: { subject: `incident/${id.value}`, incident_opened: { severity: severity.value, kind: kind.value, about } },
      meaning: 'MEANING_AUTHOR',
    };
    return { intent, comment: comment.value };
  });
}

/** @param {string} subject */
function close(subject) {
  const [report, comment] = [reportField(), commentBox('reason')];
  const command = commandOf('incident close', `--incident=${subjectName(subject)} --resolution=WORD --report=FILE`);
  return decide(`Close the incident ${subjectName(subject)}`, command, async (steps) => {
    const resolution = enumSelection('resolution', 'IncidentResolution');
    const controls = [labelled('Resolution', resolution), report.control];
    await fillIn(steps, controls, labelled('Comment (optional)', comment));
    const { digest, option, note } = await report.read();
    const intent = {
      command: 'incident-close',
      options: { resolution: optionWord(resolution.value), report: option },
      fields: { subject, incident_closed: { resolution: resolution.value, report_digest: digest } },
      meaning: 'MEANING_AUTHOR',
    };
    return { intent, comment: comment.value, notes: note, cosigned: 'if needed' };
  });
}

/** @param {string} about The subject that the incident concerns. */
export const openIncidentButton = (about) =>
  actionButton('open-incident', 'Open an incident', () => open(about), '', {
    command: 'incident-open',
    options: { incident: 'trial', severity: 'high', kind: 'harm', about },
    stop: true,
  });

/** @param {string} subject An open incident. */
export const closeIncidentButton = (subject) =>
  actionButton('close-incident', 'Close the incident', () => close(subject), '', {
    command: 'incident-close',
    options: { incident: subject, resolution: 'fixed', report: ANY_FILE },
  });
