// The notice about open incidents on the page of a subject. Models and versions have their own, in setbacks.js.
import { every } from '../api.js';
import { openIncidents } from './attention.js';
import { incidentFilter } from './incident-links.js';
import { subjectAddress, subjectLink } from '../ui/names.js';
import { rowMark } from '../ui/records.js';
import { callout, h } from '../ui/ui.js';
import { ago, word } from '../ui/words.js';

/** @typedef {any} Row A record as rowOf() returns it. */

const UNFOLDED = 3;

/** @param {ReturnType<typeof openIncidents>[number]} incident @param {string} subject */
const line = ({ row, severity, status, update }, subject) =>
  h.p(
    [subjectLink(row.subject), ` (${word(row.payload.kind)}, severity: ${word(severity)}`, status && `, ${word(status)}`, ')'],
    row.payload.about && row.payload.about !== subject && [', about ', subjectLink(row.payload.about)],
    [', opened ', ago(row.time), '. ', rowMark(row)],
    update && [' Updated ', ago(update.time), '. ', rowMark(update)],
    [' ', h.a({ href: subjectAddress(row.subject) }, 'Update or close it'), '.'],
  );

/** @param {string} subject @param {Row[]} rows @param {any[]} serving */
async function readOpen(subject, rows, serving) {
  const records = (await every({ subject: 'incident' })).filter((row) => row.allowed);
  const open = openIncidents(records);
  if (open.length === 0) return open;
  const concerns = await incidentFilter(subject, rows, serving);
  const isDirect = (/** @type {{row: Row}} */ { row }) => Number(row.payload.about === subject);
  open.sort((a, b) => isDirect(b) - isDirect(a));
  return open.filter(({ row }) => concerns(row, records.filter((one) => one.subject === row.subject)));
}

/**
 * A failed query gives a notice too, because the page must not look as if no incident were open.
 * @param {string} subject @param {Row[]} history Its records. @param {any[]} serving The rows of `tally status`.
 */
export async function openIncidentsOf(subject, history, serving) {
  try {
    const lines = (await readOpen(subject, history.filter((row) => row.allowed), serving)).map((one) => line(one, subject));
    if (lines.length === 0) return null;
    const rest = lines.length > UNFOLDED && h.details(h.summary(`Show the other ${lines.length - UNFOLDED}`), lines.slice(UNFOLDED));
    const title = lines.length === 1 ? 'An incident is open' : `${lines.length} incidents are open`;
    return h.div({ id: 'open-incidents' }, callout('warning', title, lines.slice(0, UNFOLDED), rest));
  } catch (error) {
    return callout('danger', 'The incidents could not be read', h.p(/** @type {Error} */ (error).message));
  }
}
