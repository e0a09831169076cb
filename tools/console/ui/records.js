// Lists of records, and lists that go on.
import { versionsView } from './deployments.js';
import { h, tableOf } from './dom.js';
import { grouped } from './mirrored.js';
import { personLink, subjectAddress, subjectLink } from './names.js';
import { mark } from '../receipts.js';
import { eventTitle } from './event-names.js';
import { moment, word } from './words.js';

const OVERRIDES = new Map([
  ['set_aside', 'override'],
  ['set_aside_entirely', 'full override'],
  ['set_aside_for_version', 'override for one version'],
]);

/** The sentence that follows a release which a key compromise has undone. @param {{undone?: boolean}} row */
export const undoneNote = ({ undone }) =>
  undone && h.span({ class: 'no undone' }, ' This release no longer counts, because it depends on a compromised key.');

// What a record adds to its type, in a few words.
function detail({ payload = {}, rules = [], allowed, reason }) {
  const words = [
    payload.category && word(payload.category),
    payload.suite,
    payload.result && `recorded as ${word(payload.result)}`,
    payload.role,
    payload.severity && `severity: ${word(payload.severity)}`,
    payload.status && word(payload.status),
    payload.cause && `cause: ${word(payload.cause)}`,
    payload.tier && `${word(payload.tier)} risk`,
    payload.replica && `replica ${payload.replica}`,
    payload.gate_mode && `gate mode: ${payload.gate_mode.replace('GATE_MODE_', '').replace('_', '-').toLowerCase()}`,
    payload.stopped && 'stopped serving',
    payload.mode === 'SERVING_MODE_ADD' && !payload.replica && 'in addition to existing deployments',
    OVERRIDES.get(payload.field),
    payload.retracts && 'retraction of the registration',
    payload.environment && `for ${payload.environment}`,
    reason,
  ];
  const text = words.filter(Boolean).join(', ');
  const why = rules.map((rule) => (rule === 'policy_rule' ? 'the policy' : word(rule))).join(', ');
  return [text, allowed === false && [text && ' ', h.span({ class: 'no' }, `denied: ${why}`)]];
}

function versionsLine(row) {
  const versions = versionsView(row);
  return versions && h.div(versions);
}

export { subjectAddress };

// The row's event, verdict and time are compared with the record.
export const rowMark = ({ index, event, leaf, allowed, time }) => mark({ index }, { event, leaf, allowed, time });

const line = (row) =>
  h.tr(
    { class: row.allowed === false ? 'denied' : null },
    h.td({ class: 'when' }, h.a({ class: 'plain quiet', href: `#/record/${row.index}` }, moment(row.time))),
    h.td(eventTitle(row.type), row.subject && [': ', subjectLink(row.subject)]),
    h.td(versionsLine(row), detail(row), undoneNote(row)),
    h.td(row.event && personLink(row.actor), row.cosigned && h.div({ class: 'note' }, 'Cosigned by this person')),
    h.td({ class: 'proof' }, rowMark(row)),
  );

const PARTS = 20; // looked through before the reader is asked to go on

const RECORDS = {
  table: () => tableOf(['Time (UTC)', 'Event', 'Details', 'Actor', 'Proof'], [], { class: 'records' }),
  line,
  more: 'Show earlier records',
};

// Records from the newest on, and a button for earlier ones. `source`: backwards(), or a list like what it yields.
// `keep`: which ones to show. `wanted`: so many at once. `form`: another table than that of records.
export function recordList(source, options = {}) {
  const { keep = () => true, wanted = 40, empty = 'There are no records.', form = RECORDS } = options;
  const body = form.table();
  const where = h.p({ class: 'quiet', role: 'status' }, 'Loading \u2026');
  const more = h.button({ type: 'button', onclick: go, hidden: true }, form.more);
  const parts = source[Symbol.asyncIterator]?.() ?? source[Symbol.iterator]();
  const left = []; // found, and not shown yet
  let shown = 0;
  let from = Infinity; // the records before this one have not been searched

  function put(count) {
    const next = left.splice(0, count);
    body.tBodies[0].append(...next.map(form.line));
    shown += next.length;
    body.hidden = shown === 0;
    return next.length;
  }

  function extent() {
    if (left.length > 0) return `These are the first ${grouped(shown)}, and there are more.`;
    if (from === 0) return shown === 0 ? empty : '';
    return `Found ${grouped(shown)} so far. The records before number ${from} have not been searched yet.`;
  }

  async function go() {
    more.hidden = true;
    let attached = false;
    try {
      let missing = wanted - put(wanted);
      for (let looked = 0; missing > 0 && from > 0 && looked < PARTS; looked++) {
        if (attached && !body.isConnected) return; // the reader has left
        attached = body.isConnected;
        const { value = { rows: [], from: 0 } } = await parts.next();
        from = value.from;
        left.push(...value.rows.filter(keep));
        missing -= put(missing);
        where.textContent = `Searching the records before number ${from} \u2026`;
      }
    } catch (error) {
      where.textContent = `This list is incomplete: ${error.message}`;
      return;
    }
    more.hidden = from === 0 && left.length === 0;
    where.textContent = extent();
  }
  go();
  return h.div({ class: 'list' }, body, where, more);
}
