// The state of each endpoint's gates, as `tally status` classifies it. No state is a fault in itself, so none is red.
import { tableOf } from '../ui/dom.js';
import { longList } from '../ui/long-list.js';
import { rootLink, subjectLink } from '../ui/names.js';
import { badge, card, dataRow, h } from '../ui/ui.js';
import { counted, moment } from '../ui/words.js';

const PAGE = 20; // the rows of a table before "Show more"
const HEADINGS = ['Endpoint', 'Weakest state', 'Known replicas', 'Last renewal (UTC)'];

/**
 * The weakest comes first.
 * @type {Map<string, {label: string, count: string, tone: import('../ui/ui.js').Tone}>}
 */
const STATES = new Map([
  ['no_gate_known', { label: 'No gate known', count: 'with no gate known', tone: 'neutral' }],
  ['overdue', { label: 'Overdue', count: 'overdue', tone: 'warning' }],
  ['reporting', { label: 'Reporting', count: 'reporting', tone: 'neutral' }],
  ['fail_open', { label: 'Fail-open', count: 'fail-open', tone: 'neutral' }],
  ['enforcing', { label: 'Enforcing', count: 'enforcing', tone: 'success' }],
]);

/** @param {string[]} names Versions, or the manifest roots of unregistered artifacts. */
const ungatedNote = (names) =>
  names.length > 0 &&
  h.div(
    { class: 'note' },
    'No gate reports ',
    names.map((name, i) => [i > 0 && ', ', name.startsWith('model/') ? subjectLink(name) : rootLink(name)]),
  );

/** @param {any} gate An item of `gates`. */
function tableRow(gate) {
  const { label, tone } = STATES.get(gate.state) ?? { label: gate.state, tone: 'neutral' };
  const counts = [...STATES].filter(([key]) => gate.replicas[key] > 0).map(([key, { count }]) => `${gate.replicas[key]} ${count}`);
  const weakest =
    counts.length > 1 &&
    gate.weakest_replica &&
    h.div(
      { class: 'note' },
      `The weakest is the replica ${gate.weakest_replica}`,
      gate.weakest_last_renewal && [', last renewed ', moment(gate.weakest_last_renewal)],
    );
  return dataRow(HEADINGS, [
    [subjectLink(gate.endpoint), h.div({ class: 'note' }, gate.environment)],
    [badge(tone, label), ungatedNote(gate.without_gate)],
    [counts.join(', ') || 'None', weakest],
    gate.last_renewal ? moment(gate.last_renewal) : 'None',
  ]);
}

/**
 * A card with the gates of all endpoints, or of one endpoint or environment; false if there is none.
 * @param {{gates?: any[], gates_caveat?: string}} status @param {string} [subject]
 */
export function gatesCard({ gates, gates_caveat: caveat }, subject) {
  if (!gates) return card('Gates', h.p('The states of the gates could not be read. Reload the page to try again.'));
  const shown = gates.filter((gate) => !subject || [gate.endpoint, `environment/${gate.environment}`].includes(subject));
  if (shown.length === 0) return false;
  const enforcing = shown.filter((gate) => gate.state === 'enforcing').length;
  const table = tableOf(HEADINGS, [], { class: 'stacked gates' });
  const textOf = (/** @type {any} */ gate) =>
    [gate.endpoint, gate.environment, STATES.get(gate.state)?.label, ...gate.without_gate].join(' ').replaceAll('/version/', '/');
  return card(
    { title: 'Gates', aside: h.span({ class: 'quiet' }, `${enforcing} of ${counted(shown.length, 'endpoint')} enforcing`) },
    longList(shown, { list: table, body: table.tBodies[0], view: tableRow, size: PAGE, noun: 'endpoints', textOf }),
    h.p({ class: 'note' }, caveat, ' A gate is overdue after two intervals without a renewal. Aliases have no known gates.'),
  );
}

/**
 * Returns the rows that only repeat an earlier one among them: a gate's mode for one artifact, with no other record of
 * that replica's mode or stop between them.
 * @param {any[]} rows In any order. @returns {Set<any>}
 */
function renewalsOf(rows) {
  /** @type {Map<string, {mode: string, roots: Set<string>}>} */
  const replicas = new Map();
  const renewals = new Set();
  const observations = rows.filter((row) => row.allowed && row.type === 'deployment.observed');
  for (const row of observations.sort((a, b) => a.index - b.index)) {
    const { replica, gate_mode: mode, manifest_root: root, stopped, mode: adds } = row.payload;
    const known = replicas.get(replica);
    if (stopped || !mode || !replica) replicas.delete(replica);
    else if (!known || known.mode !== mode || (!adds && !known.roots.has(root))) replicas.set(replica, { mode, roots: new Set([root]) });
    else if (known.roots.has(root)) renewals.add(row);
    else known.roots.add(root);
  }
  return renewals;
}

/** Yields the parts of one subject's history without their repeated renewals. @param {any} source As in recordList(). */
export async function* withoutRenewals(source) {
  for await (const { rows, from } of source) {
    const renewals = renewalsOf(rows);
    yield { rows: rows.filter((/** @type {any} */ row) => !renewals.has(row)), from };
  }
}

/** @param {any[]} rows Of one subject. */
export const renewalsNote = (rows) =>
  rows.some((row) => row.payload?.gate_mode) && h.p({ class: 'note' }, 'Repeated renewals by gates are not listed.');
