// The downloads of the page of reports, and what each says about its coverage.
import { askJson } from '../api.js';
import { download } from '../ui/download.js';
import { grouped } from '../ui/mirrored.js';
import { packNotes } from './pack.js';
import { dateText, endOf } from './report-period.js';
import { button, callout, capitalised, card, h } from '../ui/ui.js';

/** @typedef {import('./report-period.js').Period} Period */
/** @typedef {import('../ui/download.js').Prepared} Prepared */
/** @typedef {{report: string, title: string, about: string, query: Record<string, string>, stem: string}} Offer */

const FORMATS = [
  ['excel', 'Excel', '-excel.csv'],
  ['csv', 'CSV', '.csv'],
  ['json', 'JSON', '.json'],
];
const DOCUMENTS = [
  ['texts', 'With names and reasons'],
  ['all', 'With all documents'],
  ['none', 'Without documents'],
];

/** Why a result may lack something, as callouts. @param {Prepared} result @param {string} what */
export const coverageWarnings = ({ covers }, what) => [
  !covers.complete && callout('warning', `${what} not proven to be complete`, h.p(`${capitalised(covers.reason)}.`)),
  covers.recoveries.length > 0 &&
    callout('warning', 'This ledger was recovered', h.p('Any records that were lost then are missing.')),
];

/** @param {Prepared} result */
const documentWarnings = ({ out_of_scope: refused, missing }) => [
  refused > 0 &&
    callout(
      'warning',
      'It lacks documents that are outside your scope',
      h.p(`Names, reasons or other documents left out: ${grouped(refused)}. Ask for a link with a wider scope.`),
    ),
  missing > 0 &&
    callout('warning', 'It lacks documents that the server does not have', h.p(`Left out: ${grouped(missing)}.`)),
];

/** @param {Prepared} result */
const rowNotes = (result) => [
  documentWarnings(result),
  h.p(
    { class: 'quiet' },
    `The server made it from the first ${grouped(result.covers.to_size)} records. Your browser has not verified it.`,
    result.covers.omits && ` It omits ${result.covers.omits}.`,
    !result.documents && ' It has no names or reasons, because this console does not serve documents.',
  ),
];

/**
 * A file's name keeps the warning that a CSV file has no place for.
 * @param {Offer} offer @param {Record<string, string>} options @param {string} ending
 * @param {(result: Prepared, name: string) => unknown} notes
 */
function save({ report, title, about, query, stem }, options, ending, notes) {
  /** @param {Prepared} result */
  const name = ({ covers, out_of_scope: refused, missing }) =>
    `${stem}${covers.complete ? '' : '-unproven'}${refused + missing > 0 ? '-partial' : ''}${ending}`;
  return download({
    title,
    about,
    start: () => askJson('download/start', { report, ...query, ...options }),
    name,
    notes: (result) => [coverageWarnings(result, 'This file is'), notes(result, name(result))],
  });
}

/** @param {Offer} offer @param {unknown} controls */
const entry = ({ report, title, about }, controls) =>
  h.li(
    { 'data-report': report },
    h.div(h.h3(title), h.p({ class: 'note' }, about)),
    h.div({ class: 'row', role: 'group', 'aria-label': `Download: ${title}` }, controls),
  );

/** @param {Offer} offer */
const rowsEntry = (offer) =>
  entry(
    offer,
    FORMATS.map(([format, text, ending]) => button(text, () => save(offer, { format }, ending, rowNotes))),
  );

/** @param {string} report @param {Period} period */
const stemOf = (report, { from, until, environment }) =>
  [report, environment, from, 'to', until].filter(Boolean).join('-');

/** @param {Period} period @param {number} now @returns {Offer[]} */
function rowOffers(period, now) {
  const { from, until, environment } = period;
  const to = endOf(period);
  const ended = Date.parse(to) <= now; // a later moment would list tasks that are not due yet
  /** @param {string} report @param {string} title @param {string} about @returns {Offer} */
  const offer = (report, title, about) => ({
    report,
    title,
    about,
    query: { from, to, environment },
    stem: stemOf(report, period),
  });
  return [
    offer(
      'approvals',
      'Register of approvals',
      'Each approval with its authors, approvers and rule, where it served, and how it ended.',
    ),
    {
      ...offer(
        'access',
        'Access',
        'Who held which roles and keys, in all environments. It does not list who may read: tokens, reader certificates, links and sign-ins.',
      ),
      query: { from, to },
      stem: stemOf('access', { ...period, environment: '' }),
    },
    offer('emergencies', 'Emergencies', 'Each emergency, what was done under it, and its review.'),
    offer('periods', 'Service periods', 'What served at each endpoint and when, also while it was not allowed to run.'),
    {
      ...offer('overdue', 'Overdue tasks', ended ? `What was overdue at the end of ${until}.` : 'What is overdue now.'),
      query: { to: ended ? to : '', environment },
      stem: ['overdue', environment, ended ? until : dateText(now)].filter(Boolean).join('-'),
    },
  ];
}

/** @param {Period} period */
function packEntry(period) {
  const { from, environment } = period;
  const offer = {
    report: 'pack',
    title: 'Evidence pack',
    about: 'A printable report on one environment in this period, with a proof of every record in it.',
    query: { from, to: endOf(period), environment },
    stem: stemOf('evidence', period),
  };
  return entry(
    offer,
    environment
      ? button('Zip file', () => save(offer, {}, '.zip', packNotes))
      : h.span({ class: 'quiet' }, 'Choose an environment above.'),
  );
}

/** @param {Prepared} result */
const logNotes = (result) => [
  documentWarnings(result),
  h.p(
    `It has ${grouped(result.covers.to_size)} records, and no trust file. Drop it on `,
    h.a({ href: '#/verifier' }, 'the verifier'),
    ' with your own trust file, or extract it for ',
    h.code('tally audit --from-log'),
    '.',
  ),
];

/** @param {Period} period @param {boolean} hasDocuments @param {number} now */
function logEntry(period, hasDocuments, now) {
  const offer = {
    report: 'log',
    title: 'Exported log',
    about: 'Every record since the ledger began, of all models and environments. The verifier makes the statement from it.',
    query: { to: endOf(period) },
    stem: `log-${dateText(now)}`,
  };
  const documents = h.select(
    { 'aria-label': 'Documents in the exported log' },
    DOCUMENTS.map(([value, text]) => h.option({ value }, text)),
  );
  return entry(offer, [
    hasDocuments && documents,
    button('Zip file', () => save(offer, { documents: hasDocuments ? documents.value : 'none' }, '.zip', logNotes)),
  ]);
}

/**
 * @param {Period} period @param {boolean} hasDocuments The server has a document store.
 * @param {number} now The server's time.
 */
export const downloadsView = (period, hasDocuments, now) => [
  card({ title: 'Reports', id: 'report-rows' }, h.ul({ class: 'downloads' }, rowOffers(period, now).map(rowsEntry))),
  card(
    { title: 'Evidence for an auditor', id: 'report-evidence' },
    h.ul({ class: 'downloads' }, logEntry(period, hasDocuments, now), packEntry(period)),
  ),
];
