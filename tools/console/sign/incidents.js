// Opening, updating and closing an incident.
import { actionButton, commandOf, commentBox, decide, enumSelection, fillIn, labelled, optionWord } from './actions.js';
import { forwards } from '../api.js';
import { incidentBox } from './incident-box.js';
import { subjectName } from '../ui/names.js';
import { ANY_FILE } from './offer.js';
import { reportField } from './report.js';
import { h } from '../ui/ui.js';

/** The field for the time of an incident. Its value is in UTC, whatever the browser's time zone is. */
function occurredBox() {
  const input = h.input({ id: 'occurred', type: 'datetime-local', min: '2000-01-01T00:00' });
  input.addEventListener('input', () => {
    const now = new Date().toISOString().slice(0, 16).replace('T', ' ');
    const isFuture = input.valueAsNumber > Date.now();
    input.setCustomValidity(isFuture ? `This time is in the future. Give it in UTC, in which it is now ${now}.` : '');
  });
  return input;
}

/** @param {string} about */
function open(about) {
  const [id, time, comment] = [incidentBox(true), occurredBox(), commentBox('reason')];
  const command = commandOf('incident open', `--incident=ID --severity=SEVERITY --kind=KIND --about=${about}`);
  return decide(`Open an incident about ${subjectName(about)}`, command, async (steps) => {
    const [severity, kind] = [enumSelection('severity', 'Severity'), enumSelection('kind', 'IncidentKind')];
    await fillIn(
      steps,
      labelled('New incident id, such as inc-2026-0042', id),
      labelled('Severity', severity),
      labelled('Kind', kind),
      labelled('When did it occur, in UTC? (optional)', time),
      about.startsWith('endpoint/') &&
        h.p({ class: 'note' }, 'Without a time, the incident affects what this endpoint serves now.'),
      labelled('What happened? (optional)', comment),
    );
    const occurred = time.value ? `${time.value}Z` : undefined;
    const payload = { severity: severity.value, kind: kind.value, about, occurred_ms: occurred && Date.parse(occurred) };
    const intent = {
      command: 'incident-open',
      options: { severity: optionWord(severity.value), kind: optionWord(kind.value), about, occurred },
      fields: { subject: `incident/${id.value}`, incident_opened: payload },
      meaning: 'MEANING_AUTHOR',
    };
    return { intent, comment: comment.value };
  });
}

/** The record that gave an incident its severity and status. @param {any[]} rows Its records, newest first. */
export const newestRating = (rows) => rows.find((row) => row.allowed && row.payload.severity);

/**
 * An update must state a severity and a status. The form begins with those of this moment, so that a page that was
 * loaded earlier does not undo a colleague's update.
 * @param {string} subject
 * @param {boolean} attaches Whether the update has a report.
 */
function update(subject, attaches) {
  const [report, comment] = [attaches ? reportField() : undefined, commentBox('reason')];
  const options = `--incident=${subjectName(subject)} --severity=SEVERITY --status=STATUS${report ? ' --report=FILE' : ''}`;
  const title = `${report ? 'Attach a report to' : 'Update'} the incident ${subjectName(subject)}`;
  return decide(title, commandOf('incident update', options), async (steps) => {
    const [severity, status] = [enumSelection('severity', 'Severity'), enumSelection('status', 'IncidentStatus')];
    const present = newestRating((await forwards({ subject })).reverse()).payload;
    severity.value = present.severity;
    status.value = present.status ?? 'INCIDENT_STATUS_INVESTIGATED';
    const controls = [report?.control, labelled('Status', status), labelled('Severity', severity)];
    await fillIn(steps, controls, labelled('What is new? (optional)', comment));
    const { digest, option, note, content } = (await report?.read()) ?? {};
    const intent = {
      command: 'incident-update',
      options: { severity: optionWord(severity.value), status: optionWord(status.value), report: option },
      fields: { subject, incident_updated: { severity: severity.value, status: status.value, report_digest: digest } },
      meaning: 'MEANING_AUTHOR',
      report: content,
    };
    return { intent, comment: comment.value, notes: note, cosigned: 'if needed' };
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
    const { digest, option, note, content } = await report.read();
    const intent = {
      command: 'incident-close',
      options: { resolution: optionWord(resolution.value), report: option },
      fields: { subject, incident_closed: { resolution: resolution.value, report_digest: digest } },
      meaning: 'MEANING_AUTHOR',
      report: content,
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

/** @param {string} subject An open incident. @param {string} severity */
export function incidentButtons(subject, severity) {
  const updating = { command: 'incident-update', options: { incident: subject, severity: optionWord(severity), status: 'contained' } };
  const closing = { command: 'incident-close', options: { incident: subject, resolution: 'fixed', report: ANY_FILE } };
  return [
    actionButton('update-incident', 'Update', () => update(subject, false), '', updating),
    actionButton('attach-report', 'Attach a report', () => update(subject, true), '', updating),
    actionButton('close-incident', 'Close the incident', () => close(subject), '', closing),
  ];
}
