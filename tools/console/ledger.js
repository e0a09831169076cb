// The ledger itself: its nodes, what the members signed last, what was denied, emergencies, and every record.
import { askJson, backwards, rowOf } from './api.js';
import { h, later, save, tableOf } from './dom.js';
import { showProof } from './proof.js';
import { mark, receiptOf, trustNow } from './receipts.js';
import { recordList } from './records.js';
import { ago, moment, said, show, word } from './words.js';

const node = (one, leader) =>
  h.tr(
    { class: one.reachable && !one.trouble ? null : 'denied' },
    h.th({ scope: 'row' }, one.name ?? one.url),
    h.td(
      !one.reachable
        ? h.span({ class: 'no' }, 'unreachable')
        : one.trouble
          ? h.span({ class: 'no' }, one.trouble)
          : h.span({ class: 'yes' }, one.name === leader ? 'leader' : 'follower'),
    ),
    h.td(one.records ?? ''),
    h.td(one.published ?? ''),
    h.td(one.scrubbed_ms ? ago(one.scrubbed_ms) : ''),
  );

// The newest checkpoint, by the receipt of its last record.
async function checkpoint(size) {
  if (!trustNow() || size === 0) return h.p({ class: 'quiet' }, 'Choose a trust file to see the verified checkpoint.');
  try {
    const found = (await receiptOf({ index: size - 1 })).checkpoint;
    return h.dl(
      { class: 'fields' },
      h.dt('records'),
      h.dd(String(found.size), ' ', mark({ index: size - 1 })),
      h.dt('root hash'),
      h.dd(show(found.root)),
      h.dt('cosigned by'),
      h.dd(
        h.ul(
          { class: 'list plain' },
          found.cosigners.map(({ name, time }) => h.li(name, ', ', ago(time * 1000))),
        ),
      ),
    );
  } catch (error) {
    return h.p({ class: 'no' }, error.message);
  }
}

const KINDS = {
  all: { title: 'All records', keep: (row) => Boolean(row.event) },
  denied: { title: 'Denied attempts', keep: (row) => row.allowed === false, empty: 'No attempt has been denied.' },
  emergencies: { title: 'Emergencies', filter: { subject: 'incident' }, empty: 'No emergency has been recorded.' },
};

async function nodes() {
  const { origin, leader, nodes: all } = await askJson('nodes');
  const rows = all.map((one) => node(one, leader));
  return [
    tableOf(['Node', 'Status', 'Records', 'Signed records', 'Last full disk check'], rows, { class: 'small' }),
    h.p({ class: 'quiet' }, "The ledger's name in signed checkpoints is ", h.code({ class: 'whole' }, origin)),
  ];
}

export async function ledgerPage(kind = 'denied') {
  const { ledger, records } = await askJson('ledger');
  const chosen = KINDS[kind] ?? KINDS.denied;
  const tab = ([name, { title }]) =>
    h.a({ href: `#/ledger/${name}`, 'aria-current': chosen === KINDS[name] ? 'page' : null }, title);
  return [
    h.h1(ledger),
    h.h2('Nodes'),
    later(nodes()),
    h.h2('Latest signed checkpoint'),
    later(checkpoint(records)),
    h.nav({ class: 'tabs', 'aria-label': 'records' }, Object.entries(KINDS).map(tab)),
    recordList(backwards(chosen.filter), chosen),
  ];
}

// Which rules looked at it, and what was missing. The log up to it is read again for that, so only when somebody asks.
function decision(index) {
  const place = h.div({ role: 'status' });
  const clause = ({ needs, missing: lacks, looked_at: seen = [] }) =>
    h.li(
      said(needs),
      lacks && [': ', h.b({ class: 'no' }, said(lacks))],
      h.ul(
        { class: 'plain quiet' },
        seen.map((text) => h.li(said(text))),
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
          policy ? `Decided under version ${policy.version} of the policy ${policy.name}.` : 'No policy was in force.',
        ),
        h.ul({ class: 'checks' }, failed.map(rule('\u2715', 'against')), held.map(rule('\u2713', 'done'))),
      );
    } catch (error) {
      place.replaceChildren(h.p({ class: 'no' }, error.message));
    }
  }
  return [
    h.h3('Reasons for the decision'),
    h.p(h.button({ type: 'button', id: 'why', onclick: ask }, 'Show the rules that were applied')),
    place,
  ];
}

// One record, {index} or {event: HASH}: what its receipt proves, or else what a node says.
export async function recordPage(key) {
  const row = rowOf(await askJson('record', key));
  const title = h.h1(`Record ${row.index}`);
  const others = h.p(
    row.index > 0 && h.a({ href: `#/record/${row.index - 1}` }, 'Previous record'),
    ' \u00b7 ',
    h.a({ href: `#/record/${row.index + 1}` }, 'Next record'),
  );
  if (!trustNow())
    return [
      title,
      others,
      h.div(
        { class: 'verdict warn' },
        h.h2('Not verified.'),
        h.p('This is an unverified response from a node. Choose a trust file to verify it.'),
      ),
      h.p(moment(row.time)),
      row.event && show(row.event),
    ];
  try {
    const result = await receiptOf({ index: row.index });
    const kind = result.event && !result.allowed ? 'warn' : 'good';
    return [
      title,
      others,
      h.div(
        { class: `verdict ${kind}` },
        h.h2(kind === 'good' ? 'Verified.' : 'Verified: this attempt was denied.'),
        h.p('Your browser verified the receipt. The details below come from the signed record.'),
      ),
      showProof(result),
      result.event && decision(row.index),
      h.p(
        h.button(
          { type: 'button', onclick: () => save(`record-${row.index}.tlog-proof`, result.text) },
          'Save the receipt',
        ),
        ' ',
        h.span(
          { class: 'quiet' },
          'A saved receipt can be verified at any time, without access to the ledger: ',
          h.a({ href: 'verify.html' }, 'Verify a receipt'),
        ),
      ),
    ];
  } catch (error) {
    return [title, others, h.div({ class: 'verdict bad' }, h.h2('Verification failed.'), h.p(error.message))];
  }
}
