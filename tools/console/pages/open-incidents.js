// The notice about open incidents on the page of a subject. Models and versions have their own, in setbacks.js.
import { every, registrationsOf } from '../api.js';
import { openIncidents } from './attention.js';
import { subjectLink } from '../ui/names.js';
import { rowMark } from '../ui/records.js';
import { callout, h } from '../ui/ui.js';
import { ago, word } from '../ui/words.js';

/** @typedef {any} Row A record as rowOf() returns it. */

const UNFOLDED = 3;

/** @param {any} row A row of `tally status`. @param {string} incident */
export const warnsOf = (row, incident) =>
  row.warnings.some((/** @type {any} */ one) => one.type === 'incident' && one.text.startsWith(`${incident} `));

/** Whether a record names an incident, in its payload or as its cause. @param {Row} row @param {Row[]} own Its records. */
export const namesIncident = (row, own) =>
  row.payload.incident === own[0].subject ||
  (row.event.refs ?? []).some((/** @type {any} */ ref) => ref.rel === 'REL_CAUSED_BY' && own.some(({ hash }) => hash === ref.event_hash));

const LOOK_UPS_MAX = 4; // each takes two requests in turn, so a long chain is read as one list

/**
 * The subjects whose incidents are also those of this one: other names of its content, its sources and its environment.
 * @param {string} subject @param {Row[]} rows
 */
async function relatives(subject, rows) {
  const found = new Set([subject]);
  const registration = rows.find((row) => row.subject === subject && row.type.endsWith('.registered'));
  if (registration?.payload.environment) found.add(`environment/${registration.payload.environment}`);
  if (!registration?.root) return found;
  const { type } = registration;
  /** @type {Row[] | undefined} */
  let all;
  for (const name of found) {
    if (found.size > LOOK_UPS_MAX) all ??= (await every({ type })).filter((row) => row.allowed);
    const own = all ?? (await every({ subject: name, type }));
    const { root, payload } = own.find((row) => row.allowed && row.subject === name) ?? {};
    for (const source of payload?.derived_from ?? []) found.add(source);
    if (!root) continue;
    for (const row of all?.filter((one) => one.root === root) ?? (await registrationsOf(root, type))) found.add(row.subject);
  }
  return found;
}

/** @param {ReturnType<typeof openIncidents>[number]} incident @param {string} subject */
const line = ({ row, severity, status, update }, subject) =>
  h.p(
    [subjectLink(row.subject), ` (${word(row.payload.kind)}, severity: ${word(severity)}`, status && `, ${word(status)}`, ')'],
    row.payload.about && row.payload.about !== subject && [', about ', subjectLink(row.payload.about)],
    [', opened ', ago(row.time), '. ', rowMark(row)],
    update && [' Updated ', ago(update.time), '. ', rowMark(update)],
  );

/** @param {string} subject @param {Row[]} rows @param {any[]} serving */
async function readOpen(subject, rows, serving) {
  const records = (await every({ subject: 'incident' })).filter((row) => row.allowed);
  const open = openIncidents(records);
  if (open.length === 0) return open;
  const names = await relatives(subject, rows);
  const here = serving.filter((row) => row.endpoint === subject || `environment/${row.environment}` === subject);
  const isDirect = (/** @type {{row: Row}} */ { row }) => Number(row.payload.about === subject);
  open.sort((a, b) => isDirect(b) - isDirect(a));
  return open.filter(({ row: { subject: incident, payload } }) => {
    const own = records.filter((row) => row.subject === incident);
    return (
      names.has(payload.about) ||
      here.some((row) => row.endpoint === payload.about || warnsOf(row, incident)) ||
      rows.some((row) => namesIncident(row, own))
    );
  });
}

/**
 * A failed query gives a notice too, because the page must not look as if no incident were open.
 * @param {string} subject @param {Row[]} history Its records. @param {any[]} serving The rows of `tally status`.
 */
export async function openIncidentsOf(subject, history, serving) {
  try {
    const lines = (await readOpen(subject, history.filter((row) => row.allowed), serving)).map((one) => line(one, subject));
    if (lines.length === 0) return null;
    const rest = lines.length > UNFOLDED && h.details(h.summary('Show the others'), lines.slice(UNFOLDED));
    const title = lines.length === 1 ? 'An incident is open' : `${lines.length} incidents are open`;
    return h.div({ id: 'open-incidents' }, callout('warning', title, lines.slice(0, UNFOLDED), rest));
  } catch (error) {
    return callout('danger', 'The incidents could not be read', h.p(/** @type {Error} */ (error).message));
  }
}
