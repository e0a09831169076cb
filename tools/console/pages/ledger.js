// The ledger itself: its nodes, what the members signed last, what was denied, emergencies, and every record.
import { askJson, ledgerSize, rowOf, searchRecords } from '../api.js';
import { Refused } from '../verify/bytes.js';
import { UNWITNESSED } from '../verify/chain.js';
import { h, later, save } from '../ui/dom.js';
import { dayOf, filterControls, filtered } from '../ui/filters.js';
import { findInput, personLink, prose, subjectLink } from '../ui/names.js';
import { recordedPolicy, versionAddress, withoutPolicyBytes } from './policy-versions.js';
import { showProof } from '../ui/proof.js';
import { mark, markCounter, receiptOf, trustNow } from '../receipts.js';
import { recordList } from '../ui/records.js';
import { reportFailure } from '../ui/trust.js';
import { badge, button, callout, capitalised, card, dataTable, fields, pageHeader, tabs } from '../ui/ui.js';
import { eventTitle } from '../ui/event-names.js';
import { ago, moment, show, word } from '../ui/words.js';

function nodeState(one, leader) {
  if (!one.reachable) return badge('danger', 'Unreachable');
  return one.trouble ? badge('danger', one.trouble) : badge('success', one.name === leader ? 'Leader' : 'Follower');
}

function linkRow({ members, state, why, round_trip_us: roundTrip }) {
  const kind = { up: 'success', down: 'danger' }[state] ?? 'warning';
  return [
    members.join(' and '),
    [badge(kind, capitalised(state)), why && ` ${why}`],
    roundTrip ? `${(Math.ceil(roundTrip / 100) / 10).toFixed(1)} ms` : null,
  ];
}

// The newest checkpoint, by the receipt of its last record.
async function checkpoint(size) {
  if (!trustNow() || size === 0) return h.p({ class: 'quiet' }, 'Choose a trust file to see the verified checkpoint.');
  try {
    const found = (await receiptOf({ index: size - 1 })).checkpoint;
    return fields([
      ['Records', [String(found.size), ' ', mark({ index: size - 1 })]],
      ['Cosigned by', found.cosigners.map(({ name, time }) => h.div(name, ', ', ago(time * 1000)))],
      ['Root hash', show(found.root)],
    ]);
  } catch (error) {
    return h.p({ class: 'no' }, error.message);
  }
}

const KINDS = {
  all: { title: 'All events', query: { only: 'events' } },
  denied: { title: 'Denied attempts', query: { only: 'denied' }, empty: 'No attempt has been denied.' },
  emergencies: {
    title: 'Incidents',
    query: { subject: 'incident' },
    empty: 'No incident or emergency has been recorded.',
  },
};

/**
 * The matching records of a range of days, whose first and last records the server finds by a binary search.
 * @param {Record<string, string>} query @param {string} first @param {string} last A day, or "" for no bound.
 */
async function* searchDays(query, first, last) {
  /** @param {number} time @returns {Promise<number>} */
  const indexAt = async (time) => (await askJson('position', { time_ms: Math.max(time, 0) })).index ?? Infinity;
  const [from, to] = await Promise.all([
    first ? indexAt(dayOf(first).from) : 0,
    last ? indexAt(dayOf(last).until) : Infinity,
  ]);
  if (from < to) yield* searchRecords({ ...query, from, to: to === Infinity ? undefined : to });
}

/** The records of a tab, below their filters. @param {string} kind @param {string[]} parts The rest of the address. */
function filteredRecords(kind, parts) {
  const { query, empty } = KINDS[kind];
  const { input, dayInput, personSelect } = filterControls(parts);
  const form = h.form(
    { class: 'filters', role: 'search', 'aria-label': 'Filter the records' },
    h.label('Text', input('text', { type: 'search', placeholder: 'scorer/7, or approval.granted' })),
    h.label('Signed by', personSelect('person')),
    h.label('First day (UTC)', dayInput('first')),
    h.label('Last day (UTC)', dayInput('last')),
  );
  function view({ first, last, ...filter }) {
    const options = { empty: filter.text || filter.person || first || last ? 'No record matches the filter.' : empty };
    if (first && last && dayOf(first).from > dayOf(last).from)
      return callout('warning', null, h.p('The first day is after the last day. Change one of them.'));
    return card({}, recordList(searchDays({ ...query, ...filter }, first, last), options));
  }
  return [form, filtered(form, `#/ledger/${kind}`, view)];
}

async function nodes() {
  const { origin, leader, nodes: listed, other_nodes: others, links, why, unknown } = await askJson('nodes');
  const rows = [...listed, ...others].map((one) => [
    one.name ?? one.url,
    nodeState(one, leader),
    one.records,
    one.published,
    one.scrubbed_ms ? ago(one.scrubbed_ms) : null,
  ]);
  return [
    dataTable(['Node', 'Status', 'Records', 'Signed', 'Disk checked'], rows),
    h.p(`Events: ${why}.`),
    unknown && h.p({ class: 'note' }, `Unknown: ${unknown}.`),
    links.length > 0 && dataTable(['Link', 'Status', 'Round trip'], links.map(linkRow)),
    h.p({ class: 'note' }, "The ledger's name in signed checkpoints is ", h.code({ class: 'whole' }, origin)),
  ];
}

export async function ledgerPage(kind = 'all', ...parts) {
  const { ledger, records } = await askJson('ledger');
  const chosen = Object.hasOwn(KINDS, kind) ? kind : 'all';
  const tab = ([name, { title }]) => ({ text: title, href: `#/ledger/${name}`, current: chosen === name });
  return [
    pageHeader('Ledger', { subtitle: `${ledger} has ${records.toLocaleString('en')} records.` }),
    h.div(
      { class: 'columns' },
      card('Nodes', later(nodes())),
      card('Latest signed checkpoint', later(checkpoint(records))),
    ),
    tabs('Records', Object.entries(KINDS).map(tab)),
    filteredRecords(chosen, parts),
  ];
}

// Which rules looked at it, and what was missing. The log up to it is read again for that, so only when somebody asks.
function decision(index) {
  const place = h.div({ role: 'status' });
  const clause = ({ needs, missing: lacks, looked_at: seen = [] }) =>
    h.li(
      prose(needs),
      lacks && [': ', h.b({ class: 'no' }, prose(lacks))],
      h.ul(
        { class: 'plain quiet' },
        seen.map((text) => h.li(prose(text))),
      ),
    );
  const rule =
    (sign, kind) =>
    ({ name, text, missing = [], clauses = [] }) =>
      h.li(
        { class: kind },
        h.span({ class: 'sign', 'aria-hidden': 'true' }, sign),
        h.div(h.b(word(name)), text && `: ${text}`, h.ul({ class: 'plain' }, [...missing, ...clauses].map(clause))),
      );
  async function ask() {
    place.replaceChildren(h.p({ class: 'quiet' }, 'Replaying the log up to this record \u2026'));
    try {
      const { failed, held, policy } = await askJson('explain', { index });
      place.replaceChildren(
        h.p(
          policy
            ? [
                'Decided under ',
                h.a({ href: versionAddress(policy.version) }, `version ${policy.version} of the policy ${policy.name}`),
                '.',
              ]
            : 'No policy was in force.',
        ),
        h.ul({ class: 'checks' }, failed.map(rule('\u2715', 'against')), held.map(rule('\u2713', 'done'))),
      );
    } catch (error) {
      place.replaceChildren(h.p({ class: 'no' }, error.message));
    }
  }
  return card(
    'Reasons for the decision',
    h.p(h.button({ type: 'button', id: 'why', onclick: ask }, 'Show the rules that were applied')),
    place,
  );
}

// The name of a registered input, or the type and subject of an event that a field refers to.
async function nameOf(code) {
  const input = await findInput(code.textContent);
  if (input) return subjectLink(input.subject);
  if (!code.parentElement.matches('a')) return null;
  const row = rowOf(await askJson('record', { event: code.textContent }));
  return [eventTitle(row.type), ': ', subjectLink(row.subject), ' by ', personLink(row.actor)];
}

// Puts its name above each hash that has one. The hash stays, because it is what was signed.
function withNames(element) {
  for (const code of element.querySelectorAll('code.whole')) {
    code.classList.add('hash');
    nameOf(code).then(
      (name) => name && (code.closest('a') ?? code).before(h.div(name)),
      () => {},
    );
  }
  return element;
}

function verified(result, row) {
  const denied = result.event && !result.allowed;
  const names = { person: personLink, subject: subjectLink };
  return [
    result.checkpoint.unwitnessed
      ? callout(
          'warning',
          denied ? 'Not yet witnessed: this attempt was denied.' : 'Not yet witnessed.',
          h.p(UNWITNESSED),
        )
      : callout(
          denied ? 'warning' : 'info',
          denied ? 'Verified: this attempt was denied.' : 'Verified.',
          h.p('The receipt is valid. The details below come from the signed record, except for the names.'),
        ),
    withNames(card('Signed record', showProof({ ...result, event: withoutPolicyBytes(result.event) }, names))),
    recordedPolicy(row),
    result.event && decision(result.index),
    card(
      'Receipt',
      h.p(
        'You can ',
        h.a({ href: '#/verifier' }, 'verify a saved receipt'),
        ' at any time, without access to the ledger.',
      ),
      button('Save the receipt', () => save(`record-${result.index}.tlog-proof`, result.text)),
    ),
  ];
}

async function recordContent(row, count) {
  if (!trustNow())
    return [
      callout(
        'warning',
        'Not verified.',
        h.p('This is an unverified response from a node. Choose a trust file to verify it.'),
      ),
      withNames(
        card(
          'Record',
          h.p(eventTitle(row.type), ' ', h.code(row.type), ', ', moment(row.time), row.event && [' by ', personLink(row.actor)]),
          row.event && show(withoutPolicyBytes(row.event)),
        ),
      ),
      recordedPolicy(row),
    ];
  try {
    const result = await receiptOf({ index: row.index });
    count(row.index, result.checkpoint.unwitnessed ? 'unproven' : 'proven');
    return verified(result, row);
  } catch (error) {
    if (!(error instanceof Refused) || error.kind === 'STALE')
      return callout('warning', 'Not verified.', h.p(error.message));
    reportFailure(`The receipt of record ${row.index} was refused: ${error.message}.`);
    return callout('danger', 'Verification failed.', h.p(error.message));
  }
}

// One record, {index} or {event: HASH}: what its receipt proves, or else what a node says.
export async function recordPage(key) {
  const count = markCounter();
  const [row, size] = await Promise.all([askJson('record', key).then(rowOf), ledgerSize()]);
  const neighbour = (text, index) =>
    index >= 0 && index < size && h.a({ class: 'button', href: `#/record/${index}` }, text);
  return [
    pageHeader(`Record ${row.index}`, {
      breadcrumbs: [['Ledger', '#/ledger']],
      actions: [neighbour('Previous', row.index - 1), neighbour('Next', row.index + 1)],
    }),
    await recordContent(row, count),
  ];
}
