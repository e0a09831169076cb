// The list of all incidents. The address has the filter: #/incidents/show=open/severity=high
import { every } from '../api.js';
import { SEVERITIES, allIncidents } from './attention.js';
import { longTable } from '../ui/dom.js';
import { filterAddress, filterControls, filtered } from '../ui/filters.js';
import { unverifiedNote } from '../ui/mirrored.js';
import { subjectLink, subjectName } from '../ui/names.js';
import { rowMark } from '../ui/records.js';
import { severityBadge } from '../ui/state.js';
import { totalsBar } from '../ui/totals.js';
import { badge, capitalised, card, dataRow, h, pageHeader } from '../ui/ui.js';
import { moment, word } from '../ui/words.js';

/** @typedef {import('./attention.js').Incident} Incident */
/** @typedef {import('../ui/filters.js').Filter} Filter */

const ADDRESS = '#/incidents';
const PAGE = 50;
const HEADINGS = ['Incident', 'Severity', 'About', 'Occurred', 'Opened', 'Status'];
/** The choices of "Show". @type {{show: string, text: string, tone?: 'danger', has: (one: Incident) => boolean}[]} */
const VIEWS = [
  { show: '', text: 'All incidents', has: () => true },
  { show: 'open', text: 'Open', tone: 'danger', has: (one) => !one.closed },
  { show: 'closed', text: 'Closed', has: (one) => Boolean(one.closed) },
];

/** @param {...unknown} content */
const note = (...content) => h.div({ class: 'note' }, content);

/** Open incidents come first, by severity. Otherwise the newest comes first. @param {Incident} a @param {Incident} b */
function byUrgency(a, b) {
  const rank = (/** @type {Incident} */ one) => (one.closed ? SEVERITIES.length : SEVERITIES.indexOf(one.severity));
  return rank(a) - rank(b) || b.row.index - a.row.index;
}

/** The signer states this time, and can state one that no date represents. @param {number | string} [stated] */
function occurredCell(stated) {
  if (!stated) return h.span({ class: 'quiet' }, 'Not stated');
  return Number.isNaN(new Date(Number(stated)).getTime()) ? 'Not a valid time' : moment(Number(stated));
}

/** @param {Incident} incident */
function statusCell({ closed, status, update }) {
  const newest = closed ?? update;
  return [
    closed
      ? badge('neutral', `Closed \u00b7 ${word(closed.payload.resolution)}`)
      : badge('danger', status ? `Open \u00b7 ${word(status)}` : 'Open'),
    newest && note(moment(newest.time), ' ', rowMark(newest)),
  ];
}

/** @param {Incident} incident */
function incidentRow(incident) {
  const { row, severity, update, closed } = incident;
  const { kind, about, occurred_ms: occurred } = row.payload;
  return dataRow(HEADINGS, [
    [subjectLink(row.subject), note(capitalised(word(kind)))],
    [severityBadge(severity, Boolean(closed)), closed && update && note('Updated ', rowMark(update))],
    about ? subjectLink(about) : h.span({ class: 'quiet' }, 'Not stated'),
    occurredCell(occurred),
    [moment(row.time), ' ', rowMark(row)],
    statusCell(incident),
  ]);
}

/** Applies all of the filter except "Show". @param {Incident} incident @param {Filter} filter */
function matches({ row, severity }, filter) {
  const { kind, about = '' } = row.payload;
  if (filter.severity && filter.severity !== word(severity)) return false;
  if (filter.kind && filter.kind !== word(kind)) return false;
  const names = [subjectName(row.subject), about, subjectName(about)];
  return names.some((name) => name.toLowerCase().includes(filter.name.toLowerCase()));
}

/** @param {Incident[]} incidents @param {Filter} filter */
function listView(incidents, filter) {
  const view = VIEWS.find(({ show }) => show === filter.show);
  if (!view) throw new Error(`the address has the unknown filter show=${filter.show}; use open or closed`);
  const matching = incidents.filter((one) => matches(one, filter));
  const totals = VIEWS.map(({ show, text, tone, has }) => ({
    text,
    tone,
    count: matching.filter(has).length,
    href: filterAddress(ADDRESS, { ...filter, show }),
    current: show === filter.show,
  }));
  const listed = matching.filter(view.has);
  const [table, more] = longTable(HEADINGS, listed, incidentRow, PAGE);
  table.className = 'stacked';
  const none = incidents.length === 0 ? 'The ledger has no incident.' : 'No incident matches the filter.';
  return h.div(totalsBar(totals), card({}, listed.length > 0 ? [table, more] : h.p(none)));
}

/** @param {...string} parts The decoded segments of the address after "incidents". */
export async function incidentListPage(...parts) {
  const records = (await every({ subject: 'incident' })).filter((row) => row.allowed);
  const incidents = allIncidents(records).sort(byUrgency);
  const kinds = [...new Set(incidents.map(({ row }) => row.payload.kind))].sort();
  const choices = (/** @type {string[]} */ values) => values.map(word).map((one) => [one, capitalised(one)]);
  const { input, select } = filterControls(parts);
  const form = h.form(
    { class: 'filters', role: 'search', 'aria-label': 'Filter the incidents' },
    h.label('Id or subject', input('name', { type: 'search' })),
    h.label('Show', select('show', 'All incidents', choices(['open', 'closed']))),
    h.label('Severity', select('severity', 'Any', choices(SEVERITIES))),
    h.label('Kind', select('kind', 'Any', choices(kinds))),
  );
  return [
    pageHeader('Incidents', {
      subtitle: 'To open one, go to the affected version, data set or endpoint. All times are in UTC.',
    }),
    h.div({ id: 'incident-list' }, form, filtered(form, ADDRESS, (filter) => listView(incidents, filter))),
    unverifiedNote('Your browser has no proof that the server lists every incident and every update.'),
  ];
}
