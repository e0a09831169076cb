// The part of the search page that reads the reasons of requests, when the reader asks for that.
import { searchRecords } from '../api.js';
import { documentOf, documentView, hasDocuments } from '../ui/documents.js';
import { personLink, subjectLink } from '../ui/names.js';
import { recordList, rowMark } from '../ui/records.js';
import { badge, button, card, dataRow, dataTable, h } from '../ui/ui.js';
import { counted, moment } from '../ui/words.js';

const HEADINGS = ['Request', 'Reason', 'Requested (UTC)'];
const OTHERS = 'Comments, reports, model cards and other documents are not searched.';
const UNREAD = {
  out_of_scope: 'outside your scope',
  missing: 'erased or not in the document store',
  damaged: 'damaged',
};

/** @param {any} row */
const line = (row) =>
  dataRow(HEADINGS, [
    [
      subjectLink(row.subject),
      row.payload.environment && ` for ${row.payload.environment}`,
      !row.allowed && [' ', badge('warning', 'Denied')],
    ],
    documentView(documentOf(row, 'reason')),
    [
      h.a({ href: `#/record/${row.index}` }, moment(row.time)),
      ' by ',
      personLink(row.actor),
      ' ',
      rowMark(row),
    ],
  ]);

const REQUESTS = { table: () => dataTable(HEADINGS, []), line, more: 'Show earlier requests' };

/** @param {Record<string, number>} counts */
function extent(counts) {
  const unread = Object.entries(UNREAD)
    .filter(([key]) => counts[key] > 0)
    .map(([key, why]) => `${counts[key]} ${why}`);
  const left = unread.length > 0 ? ` Not searched: ${unread.join(', ')}.` : '';
  return `Searched ${counted(counts.searched, 'reason')}.${left}`;
}

/** Yields the pages of a search, and keeps their sums in `told`. @param {string} text @param {HTMLElement} told */
async function* pages(text, told) {
  /** @type {Record<string, number>} */
  const sums = {};
  for await (const page of searchRecords({ text, reasons: 'true' })) {
    for (const [key, count] of Object.entries(page.reasons)) sums[key] = (sums[key] ?? 0) + count;
    told.textContent = extent(sums);
    yield page;
  }
}

/** @param {string} text */
export async function reasonsCard(text) {
  const heading = { title: 'Reasons of requests', id: 'reasons' };
  if (!(await hasDocuments()))
    return card(heading, h.p('Reasons, comments and other documents were not searched: this console has no document store.'));
  function search() {
    const told = h.p({ role: 'status' });
    const options = { form: REQUESTS, wanted: 10, empty: 'No reason that was searched contains this text.' };
    offer.replaceWith(recordList(pages(text, told), options), told);
  }
  const offer = h.div(
    h.p('The reasons of requests were not searched. They can name a ticket, for example.'),
    h.p(button('Search the reasons too', search)),
  );
  return card(heading, offer, h.p({ class: 'quiet' }, OTHERS));
}
