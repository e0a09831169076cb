// The incidents and rollbacks of a model or a version, with their reasons.
import { stepwise, stepwiseList } from '../ui/folds.js';
import { historyItem } from './history.js';
import { subjectLink } from '../ui/names.js';
import { rowMark } from '../ui/records.js';
import { isVersion } from './registry.js';
import { otherSubject, valueWord, versionLink } from './sentences.js';
import { badge, callout, card, h } from '../ui/ui.js';
import { ago } from '../ui/words.js';

/** @typedef {import('./registry.js').Incident} Incident */
/** @typedef {import('./registry.js').Setbacks} Setbacks */

const FIRST = 5; // closed incidents, and rollbacks

/** The newest severity, as in "severity: serious". @param {Incident} incident */
const severityOf = ({ opened, later }) =>
  `severity: ${valueWord([opened, ...later].flatMap((row) => row.payload.severity ?? []).at(-1))}`;

/** @param {import('./registry.js').Row[]} rows */
const listOf = (rows) =>
  h.ol(
    { class: 'history' },
    rows.map((row) => historyItem(row)),
  );

/** @param {Incident} incident */
function incidentCard(incident) {
  const { opened, later, closed } = incident;
  const state = closed
    ? badge('neutral', `Closed as ${valueWord(closed.payload.resolution)}`)
    : badge('danger', `Open, ${severityOf(incident)}`);
  return card(
    { title: `Incident ${opened.subject.replace('incident/', '')}`, aside: state },
    listOf([opened, ...later]),
  );
}

/** Every open incident, and then the newest closed ones and rollbacks. @param {Setbacks} setbacks */
export function setbackCards({ incidents, rollbacks }) {
  const closed = incidents.filter((incident) => incident.closed);
  const list = h.ol({ class: 'history' });
  return [
    incidents.filter((incident) => !incident.closed).map(incidentCard),
    closed.length > 0 && stepwiseList(closed, incidentCard, FIRST),
    rollbacks.length > 0 && card('Rollbacks', list, stepwise(list, rollbacks, historyItem, FIRST)),
  ];
}

/** A notice if the server could not find all incidents. @param {Setbacks} setbacks */
export const missingIncidents = ({ partial }) =>
  partial &&
  callout(
    'warning',
    'Incidents may be missing',
    h.p("Those about inputs and environments need the server's copy of the log, which is not ready. Reload the page later."),
  );

const NAMED_MAX = 3;

/** A warning about the open incidents, if there are any. @param {Setbacks} setbacks @param {string} href */
export function openIncidents({ incidents }, href) {
  const open = incidents.filter(({ closed }) => !closed);
  /** @param {Incident} incident */
  const line = (incident) => {
    const { subject, concerns, payload, time } = incident.opened;
    return h.p(
      [subjectLink(subject), ` (${valueWord(payload.kind)}, ${severityOf(incident)}), about `],
      otherSubject(incident.opened) ?? (isVersion(concerns) ? versionLink(concerns) : 'the model'),
      [', opened ', ago(time), '. ', rowMark(incident.opened)],
    );
  };
  return (
    open.length > 0 &&
    callout(
      'warning',
      open.length === 1 ? 'An incident is open' : `${open.length} incidents are open`,
      open.slice(0, NAMED_MAX).map(line),
      h.p(h.a({ href }, 'Show incidents and rollbacks')),
    )
  );
}
