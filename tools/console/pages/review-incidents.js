// The open incidents at the top of the review page: those of which a node warns, and those about the model, its other
// versions, or the endpoint of the version in use. The requested version is often the response to one of the latter.
import { openIncidents } from './attention.js';
import { subjectLink } from '../ui/names.js';
import { rowMark } from '../ui/records.js';
import { callout, h } from '../ui/ui.js';
import { counted, moment, word } from '../ui/words.js';

/** @typedef {import('./review-data.js').Review} Review */
/** @typedef {ReturnType<typeof openIncidents>[number]} Incident */

const UNFOLDED = 3;

/** @param {import('../ui/concerns.js').Concern} concern @param {Incident} incident */
export const warnsOf = ({ type, subject }, { row }) => type === 'incident' && subject === row.subject;

/** The most severe come first. @param {Review} review @returns {Incident[]} */
export function incidentsOf({ incidentRows, model, told, concerns }) {
  /** @param {Incident} incident */
  function isRelevant(incident) {
    const { about = '' } = incident.row.payload;
    if (about === model || about.startsWith(`${model}/`)) return true;
    if (about === told?.active?.endpoint) return true;
    return concerns.some((concern) => warnsOf(concern, incident));
  }
  return openIncidents(incidentRows).filter(isRelevant);
}

/** @param {Incident} incident */
const line = ({ row, severity }) =>
  h.li(
    [subjectLink(row.subject), ` (${word(row.payload.kind)}, severity: ${word(severity)})`],
    row.payload.about && [', about ', subjectLink(row.payload.about)],
    [', opened on ', moment(row.time), '. ', rowMark(row)],
  );

/** @param {Review} review */
export function incidentsCallout(review) {
  const lines = incidentsOf(review).map(line);
  if (lines.length === 0) return false;
  const [singular, plural] = review.ended ? ['was', 'were'] : ['is', 'are'];
  return callout(
    'warning',
    `${counted(lines.length, 'incident')} ${lines.length === 1 ? singular : plural} open`,
    h.ul(lines.slice(0, UNFOLDED)),
    lines.length > UNFOLDED && h.details(h.summary('Show the others'), h.ul(lines.slice(UNFOLDED))),
  );
}
