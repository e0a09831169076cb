// The top of the page of a subject that is not a model, a version or an incident: what it is, what was recorded against
// it, and which serving versions it concerns.
import { isQuarantine, isRelease } from '../api.js';
import { quarantinesOf, releaseButton } from '../sign/assessments.js';
import { withdrawDataButton } from '../sign/consent.js';
import { quarantineBaseButton, quarantineDataButton } from '../sign/containment.js';
import { documentOf, documentView } from '../ui/documents.js';
import { hasUsers } from './impact.js';
import { openIncidentButton } from '../sign/incidents.js';
import { personLink, subjectLink, subjectName } from '../ui/names.js';
import { rowMark } from '../ui/records.js';
import { servingCard } from './serving.js';
import { badge, capitalised, card, fields, h, pageHeader } from '../ui/ui.js';
import { moment, word } from '../ui/words.js';

/** @typedef {any} Row A record as rowOf() returns it. */

const KINDS = new Map([
  ['base', 'Base model'],
  ['dataset', 'Data set'],
]);
const REGISTRATION = /\.registered$|^recipe\.proposed$/;

/**
 * For each type of record that marks its subject: the badge, and the type of the record that ends it.
 * @type {Map<string, {tone: import('../ui/ui.js').Tone, text: string, end?: string}>}
 */
const MARKERS = new Map([
  ['dataset.consent_withdrawn', { tone: 'warning', text: 'Withdrawal of consent recorded' }],
  ['principal.suspended', { tone: 'danger', text: 'Suspended', end: 'principal.reinstated' }],
]);

/** @param {string} subject @param {Row[]} rows Its allowed records, newest first. */
function badges(subject, rows) {
  const current = [...MARKERS].filter(
    ([type, { end }]) => rows.find((row) => row.type === type || row.type === end)?.type === type,
  );
  const statuses = rows
    .filter((row) => row.type === 'base_model.status' && !isQuarantine(row) && !isRelease(row))
    .map((row) => word(row.payload.status));
  return [
    rows.some((row) => row.payload.retracts) && badge('warning', 'Retracted'),
    quarantinesOf(subject, rows).length > 0 && badge('danger', 'Quarantined'),
    current.map(([, { tone, text }]) => badge(tone, text)),
    [...new Set(statuses)].map((text) => badge(text === 'revoked' ? 'danger' : 'warning', `Status recorded: ${text}`)),
  ];
}

/** @param {Row} row The record that registered the subject. @param {Row[]} rows */
function details(row, rows) {
  const corrected = rows.find(
    ({ type, payload }) => type === 'correction.recorded' && (payload.licence || payload.kind),
  );
  const classed = rows.find(({ type, payload }) => type === 'correction.recorded' && payload.data_class) ?? row;
  const retracted = rows.find(({ payload }) => payload.retracts);
  const { name, source, revision, environment } = row.payload;
  const { licence, kind } = (corrected ?? row).payload;
  const links = (/** @type {string[] | undefined} */ subjects) => subjects?.map((one) => h.div(subjectLink(one)));
  return fields([
    ['Name', name],
    ['Kind', kind && row.type !== 'principal.registered' && capitalised(word(kind))],
    ['Environment', environment && subjectLink(`environment/${environment}`)],
    ['Licence', licence],
    ['Stated data class', row.type === 'dataset.registered' && capitalised(word(classed.payload.data_class ?? 'none'))],
    ['Source', source],
    ['Revision', revision],
    ['Derived from', links(row.payload.derived_from)],
    [capitalised(row.type.split('.')[1]), [moment(row.time), ' by ', personLink(row.actor), ' ', rowMark(row)]],
    ['Corrected', corrected && [moment(corrected.time), ' by ', personLink(corrected.actor), ' ', rowMark(corrected)]],
    ['Retracted', retracted && [moment(retracted.time), ' by ', personLink(retracted.actor), ' ', rowMark(retracted)]],
    ['Reason', documentView(documentOf(retracted, 'reason'))],
  ]);
}

const INHERITED = new Map([
  ['input_revoked', 'Revocation'],
  ['input_quarantined', 'Quarantine'],
  ['data_quarantined', 'Quarantine'],
  ['data_withdrawn', 'Withdrawal of consent'],
]);

/** @param {{subject: string, reason: string}[]} inherited */
const inheritedCard = (inherited) =>
  card(
    { title: 'Inherited findings', tone: 'danger', id: 'inherited' },
    h.p('These findings also apply to this data set, because it contains their data or is derived from them.'),
    fields(inherited.map(({ subject, reason }) => [INHERITED.get(reason) ?? reason, subjectLink(subject)])),
  );

/** @param {string} subject @param {Row[]} rows */
function decisions(subject, rows) {
  const [kind] = subject.split('/');
  return [
    ['base', 'code', 'dataset', 'endpoint', 'environment'].includes(kind) && openIncidentButton(subject),
    kind === 'base' && [quarantineBaseButton(subject), releaseButton(subject, rows)],
    kind === 'dataset' && [quarantineDataButton(subject), releaseButton(subject, rows), withdrawDataButton(subject)],
  ];
}

/** @param {any} row A row of `tally status`. @param {string} subject */
const concerns = (row, subject) =>
  row.endpoint === subject ||
  `environment/${row.environment}` === subject ||
  [row.cause, ...row.warnings].some((cause) => cause?.subject === subject);

/**
 * @param {string} subject
 * @param {Row[]} history The subject's records, newest first. A long history lacks its routine records.
 * @param {any[]} serving The rows of `tally status`.
 * @param {{subject: string, reason: string}[]} inherited The findings that a data set inherits.
 */
export function subjectSummary(subject, history, serving, inherited) {
  const [kind] = subject.split('/');
  const rows = history.filter((row) => row.allowed && row.subject === subject);
  const registration = rows.find((row) => REGISTRATION.test(row.type));
  const concerned = hasUsers(subject) ? [] : serving.filter((row) => concerns(row, subject));
  return [
    pageHeader(subjectName(subject), {
      subtitle: KINDS.get(kind) ?? capitalised(kind),
      badges: badges(subject, rows),
      actions: registration && decisions(subject, rows),
    }),
    inherited.length > 0 && inheritedCard(inherited),
    registration && card('Details', details(registration, rows)),
    concerned.length > 0 &&
      servingCard(
        ['endpoint', 'environment'].includes(kind) ? 'Serving here' : 'Serving versions that it concerns',
        concerned,
      ),
  ];
}
