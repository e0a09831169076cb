// The page of an incident: what happened, what it affects, what was done about it, and the decisions that remain.
import { signatureRequests } from './attention.js';
import { hex } from '../verify/bytes.js';
import { documentOf, documentView, reportsOf } from '../ui/documents.js';
import { later } from '../ui/dom.js';
import { me } from '../sign/identity.js';
import { dataCard, versionsCard } from './incident-affected.js';
import { readIncident } from './incident-data.js';
import { incidentButtons, newestRating } from '../sign/incidents.js';
import { unverifiedNote } from '../ui/mirrored.js';
import { person, personLink, rootLink, subjectLink } from '../ui/names.js';
import { deferred, pagedList } from '../ui/paging.js';
import { rowMark, undoneNote } from '../ui/records.js';
import { reportView } from '../sign/report.js';
import { cosignAddress } from '../sign/signing.js';
import { severityBadge } from '../ui/state.js';
import { actOf } from '../sign/statement.js';
import { badge, callout, capitalised, card, fields, h, icon, pageHeader } from '../ui/ui.js';
import { eventName } from '../ui/event-names.js';
import { moment, word } from '../ui/words.js';

/** @typedef {import('./incident-data.js').Incident} Incident */
/** @typedef {import('./incident-data.js').Row} Row */

const PAGE = 100;

// ---- the timeline ----

/** @param {Row} row */
const withCause = ({ subject, payload }) => [subjectLink(subject), ` (cause: ${word(payload.cause)})`];
/** @param {string | undefined} version @param {string} root */
const artifact = (version, root) => (version ? subjectLink(version) : rootLink(root));

/** @type {Record<string, (row: Row) => [verb: string, rest: unknown]>} */
const DEEDS = {
  'incident.opened': ({ payload }) => ['opened', `the incident (severity: ${word(payload.severity)})`],
  'incident.updated': ({ payload }) => {
    const rating = `(status: ${word(payload.status)}, severity: ${word(payload.severity)})`;
    return payload.report_digest ? ['attached', `a report ${rating}`] : ['updated', `the incident ${rating}`];
  },
  'incident.closed': ({ payload }) => ['closed', `the incident with the resolution "${word(payload.resolution)}"`],
  'breakglass.opened': ({ payload }) => ['opened', `an emergency in ${payload.environment}`],
  'breakglass.closed': () => ['closed', 'an emergency'],
  'breakglass.reviewed': ({ payload }) => ['reviewed', `an emergency, with the finding "${word(payload.finding)}"`],
  'annotation.added': ({ payload }) => ['added', `a note (${payload.kind})`],
  'version.quarantined': (row) => ['quarantined', withCause(row)],
  'version.released': (row) => ['released', [subjectLink(row.subject), ' from a quarantine']],
  'version.revoked': (row) => ['revoked', withCause(row)],
  'dataset.quarantined': (row) => ['quarantined', ['the data set ', withCause(row)]],
  'dataset.released': (row) => ['released', ['the data set ', subjectLink(row.subject), ' from a quarantine']],
  'principal.suspended': (row) => ['suspended', withCause(row)],
  'deployment.rolled_back': ({ subject, from, to, payload }) => [
    'rolled back',
    [subjectLink(subject), ' from ', artifact(from, payload.from_root), ' to ', artifact(to, payload.to_root), ` (cause: ${word(payload.cause)})`],
  ],
};

/** @param {Row} row */
function deed(row) {
  const what = `the event "${eventName(row.type)}"`;
  if (!row.allowed) return [`tried to record ${what}. `, h.span({ class: 'no' }, 'The ledger denied it.')];
  const [verb, rest] = DEEDS[row.type]?.(row) ?? ['recorded', what];
  return [h.b(verb), ' ', rest, '.', undoneNote(row)];
}

/** The documents of the opening are at the top of the page instead. @param {Row} row */
function timelineItem(row) {
  const tone = !row.allowed ? 'warning' : /\.(opened|quarantined|revoked|rolled_back|suspended)$/.test(row.type) ? 'danger' : 'neutral';
  const hasDocuments = row.allowed && row.type !== 'incident.opened';
  const comment = hasDocuments && documentOf(row, 'comment');
  return h.li(
    { class: tone },
    tone === 'neutral' ? h.span({ class: 'dot' }) : icon(tone),
    h.div(
      h.span(personLink(row.actor), row.event?.on_behalf_of && [', on behalf of ', personLink(row.event.on_behalf_of), ','], ' ', deed(row)),
      comment && h.blockquote({ class: 'remark' }, deferred(async () => documentView(comment))),
      hasDocuments && reportsOf(row),
      h.div(
        { class: 'row note' },
        h.a({ class: 'plain when', href: `#/record/${row.index}` }, moment(row.time)),
        row.unnamed && 'This record does not name the incident.',
        rowMark(row),
      ),
    ),
  );
}

/** @param {Row[]} rows @param {Element} completeness */
function timelineCard(rows, completeness) {
  const list = h.ol({ class: 'history' });
  const paged = pagedList(list, (next) => list.append(...next.map(timelineItem)), {
    load: async () => ({ rows: rows.sort((a, b) => a.index - b.index), next: 0 }),
    keep: () => true,
    size: PAGE,
    more: 'Show later records',
    empty: '',
  });
  const limit = h.p({ class: 'note' }, "Only the incident's own records can be proved complete, and not those about other subjects.");
  return card({ title: 'Timeline', id: 'timeline' }, paged, completeness, rows.some((row) => !row.subject.startsWith('incident/')) && limit);
}

// ---- decisions that wait for a signature ----

/** @param {any} entry An element of signatureRequests(). */
function waitingItem({ file, event, comment, waiting }) {
  const mine = waiting.includes(`principal/${me()}`);
  return h.div(
    { class: 'waiting' },
    h.p(h.b(`${person(event.actor)} proposes to ${actOf(event)}.`), ` It has no effect without the signature of ${[...new Set(waiting)].map(person).join(' and ')}.`),
    event[event.chosen].report_digest && [h.h3('Report'), reportView({ event }, false)],
    h.p(h.a({ href: cosignAddress(file, comment), class: mine ? 'button primary' : 'button' }, mine ? 'Review and sign' : 'Review')),
  );
}

/** @param {Incident} incident */
async function waitingCard({ subject, about, opened, responses, versions }) {
  /** @type {{what: string, message: string}[]} */
  const hidden = [];
  const { entries } = await signatureRequests(me(), hidden).catch((error) => {
    hidden.push({ what: 'the events that wait for a signature', message: error.message });
    return { entries: [] };
  });
  const subjects = new Set([subject, about, ...versions.keys(), ...responses.map((row) => row.subject)]);
  const own = entries.filter(
    (/** @type {any} */ { event }) =>
      event[event.chosen].incident === subject ||
      event.refs?.some((/** @type {any} */ ref) => hex(ref.event_hash) === opened.hash) ||
      (subjects.has(event.subject) && /^incident_|_(quarantined|released|revoked|rolled_back)$/.test(event.chosen)),
  );
  return [
    hidden.map(({ what, message }) => callout('warning', `This page cannot show ${what}`, h.p(capitalised(message)))),
    own.length > 0 &&
      card(
        { title: 'Waiting for a signature', tone: 'info', id: 'waiting' },
        own.map(waitingItem),
        unverifiedNote('Your browser verifies the signatures on the next page.'),
      ),
  ];
}

// ---- the page ----

/** @param {Incident} incident */
function descriptionCard({ opened, closed, about }) {
  const { kind, occurred_ms: occurred } = opened.payload;
  const by = (/** @type {Row} */ row) => [moment(row.time), ' UTC by ', personLink(row.actor)];
  return card(
    { title: 'What happened', id: 'description', aside: rowMark(opened) },
    documentView(documentOf(opened, 'comment')) ?? h.p({ class: 'quiet' }, 'The incident was opened without a description.'),
    reportsOf(opened),
    fields([
      ['Kind', capitalised(word(kind))],
      ['About', about && subjectLink(about)],
      ['Occurred', occurred && [moment(Number(occurred)), ' UTC']],
      ['Opened', by(opened)],
      ['Closed', closed && by(closed)],
      ['Resolution', closed && capitalised(word(closed.payload.resolution))],
    ]),
  );
}

/**
 * @param {string} subject
 * @param {Row[]} rows All of its records, newest first. They include its opening.
 * @param {any[]} serving The rows of `tally status`.
 * @param {Element} completeness Says whether `rows` are complete.
 */
export async function incidentPage(subject, rows, serving, completeness) {
  const incident = await readIncident(subject, rows, serving);
  const { closed, id, responses } = incident;
  const rated = newestRating(rows);
  const { severity, status } = rated.payload;
  const badges = [
    closed ? badge('neutral', 'Closed') : badge('danger', status ? `Open \u00b7 ${word(status)}` : 'Open'),
    severityBadge(severity, Boolean(closed)),
    rowMark(closed ?? rated),
  ];
  return [
    pageHeader(id, { breadcrumbs: [['Incidents', '#/incidents']], badges, actions: !closed && incidentButtons(subject, severity) }),
    later(waitingCard(incident)),
    descriptionCard(incident),
    versionsCard(incident, serving),
    dataCard(incident),
    timelineCard([...rows, ...responses], completeness),
  ];
}
