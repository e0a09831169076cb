// Parts of the rows of `tally status`, for the overview, the Live page and the pages of subjects.
import { askJson, every, newest, rowOf } from '../api.js';
import { readStatus } from './attention.js';
import { extentText, foldReplicas, leadOf, replicasOf } from './affected.js';
import { confirmedNote, readObserved } from './observed.js';
import { tableOf } from '../ui/dom.js';
import { longList } from '../ui/long-list.js';
import { prose, rootLink, subjectAddress, subjectLink } from '../ui/names.js';
import { mark, whenSeen } from '../receipts.js';
import { stateBadge } from '../ui/state.js';
import { capitalised, card, h } from '../ui/ui.js';
import { counted, moment, placeName, word } from '../ui/words.js';

/** @typedef {any} Row */

const PAGE = 20; // the rows of a table before "Show more"

/**
 * For each way of serving: its description, the label of its start, and the types of the records that start it.
 * An observation names its record, which a search would find only after the renewals of all other replicas.
 * @type {Record<string, {text: string, start: string, types: string[]}>}
 */
const WAYS = {
  live: { text: 'Live at', start: 'Deployed', types: ['deployment.activated', 'deployment.rolled_back'] },
  rollout: { text: 'Rolling out to', start: 'Rollout began', types: ['deployment.started'] },
  observed: { text: 'Observed at', start: 'Observed', types: [] },
  alias: { text: 'Target of the', start: 'Alias set', types: ['alias.set'] },
};

/**
 * Returns a function that sets `rolledBack` in each row whose artifact was rolled back within the first `size` records.
 * The ledger does not warn about every rollback, but such a version must not have a plain green badge.
 */
export async function readRollbacks() {
  const records = (await every({ type: 'deployment.rolled_back' })).filter((row) => row.allowed);
  return (/** @type {Row[]} */ rows, size = Infinity) => {
    const roots = new Set(records.filter(({ index }) => index < size).map((row) => row.payload.from_root));
    return rows.map((row) => ({ ...row, rolledBack: roots.has(row.manifest_root) }));
  };
}

/** Returns the output of `tally status`, with `rolledBack` in each row. */
export async function readServing() {
  const [status, marked] = await Promise.all([readStatus(), readRollbacks()]);
  return { ...status, serving: marked(status.serving) };
}

/** @param {Row} row */
const subjectOf = (row) => row.endpoint || row.version.split('/').slice(0, 2).join('/');

/** @param {Row} row */
export const servedName = (row) =>
  row.version ? subjectLink(row.version) : ['Unregistered artifact ', rootLink(row.manifest_root)];

/**
 * "Live at north", with a link.
 * @param {Row} row
 */
export const servedPlace = (row) => [
  `${WAYS[row.how]?.text ?? row.how} `,
  h.a({ href: subjectAddress(subjectOf(row)) }, placeName(row)),
];

/**
 * "Live at north", with the replicas that were observed there folded. A deployment that must not run also says what its
 * gates reported.
 * @param {Row[]} rows Those of one artifact at one place. @param {string} [suffix] It follows the name of the place.
 */
export function foldedPlace(rows, suffix = '') {
  const lead = leadOf(rows);
  const observed = [confirmedNote(rows), lead.how === 'live' && !lead.may_run && [' ', lazy(() => readObserved(lead))]];
  if (rows.length === 1) return [servedPlace(lead), suffix, observed];
  const replicas = replicasOf(rows);
  return [
    servedPlace({ ...lead, replica: '' }),
    suffix,
    replicas.length > 0 && [' ', h.details({ class: 'replicas' }, h.summary(counted(replicas.length, 'replica')), replicas.join(', '))],
    observed,
  ];
}

/** The names by which a filter finds these rows. @param {Row[]} rows */
export const searchText = (rows) =>
  rows
    .flatMap((row) => [row.version.replace('/version/', '/') || row.manifest_root, placeName(row), row.environment])
    .join(' ');

/**
 * The warnings of an answer as a list, or false if there is none.
 * @param {{warnings: {type: string, text: string}[]}} answer
 */
export const warningsOf = ({ warnings }) =>
  warnings.length > 0 &&
  h.ul(
    { class: 'warnings' },
    warnings.map(({ type, text }) => h.li(h.b(capitalised(word(type)), ':'), ' ', prose(text))),
  );

/**
 * An element that is filled when it comes into view, so that a long list makes few queries.
 * @param {() => Promise<unknown>} load
 */
export function lazy(load) {
  const place = h.span({ class: 'lazy' }, '\u2026');
  return whenSeen(place, async () => {
    const content = await load().catch((error) => h.span({ class: 'no' }, `Could not be loaded: ${error.message}`));
    place.replaceWith(h.span(content));
  });
}

const DISPLACED = 'displaced-replicas'; // its observations were recorded under other names

/**
 * Returns the newest record that made the row's artifact serve in its place, and a mark that verifies it.
 * @param {Row} row
 */
export async function servingRecord(row) {
  const keep = (/** @type {any} */ { payload }) =>
    (payload.manifest_root ?? payload.to_root ?? payload.new_root) === row.manifest_root &&
    (row.replica === DISPLACED || (payload.replica ?? '') === (row.replica ?? '')) &&
    !payload.stopped &&
    (!row.alias || (payload.alias === row.alias && payload.environment === row.environment));
  const found = await Promise.all(
    WAYS[row.how].types.map((type) => newest({ subject: subjectOf(row), type }, /** @type {any} */ (keep))),
  );
  if (row.how === 'observed') {
    const named = /** @type {any} */ (rowOf(await askJson('record', { index: row.last_confirmed_index })));
    if (named.type === 'deployment.observed' && named.subject === row.endpoint && keep(named)) found.push(named);
  }
  const [record] = found.filter((one) => one !== null).sort((a, b) => b.index - a.index);
  if (!record) throw new Error('the node has no record of this deployment');
  const said = { event: record.event, mentions: row.manifest_root, allowed: true, time: record.time };
  return { record, mark: mark({ index: record.index }, /** @type {any} */ (said)) };
}

/**
 * Returns the time of the approval of the row's version and a mark that verifies it, or null if there is none.
 * @param {Row} row
 */
async function approvalRecord({ version, environment, manifest_root: root }) {
  const answer = version ? await askJson('check', { version, environment }) : {};
  if (!answer.index) return null;
  const payload = { environment, manifest_root: root };
  const said = { type: 'stage.transitioned', subject: answer.version, allowed: true, payload };
  return { time: answer.time, mark: mark({ index: answer.index }, { ...said, time: Date.parse(answer.time) }) };
}

/** @param {Row} row */
async function proofs(row) {
  const [serving, approval] = await Promise.all([servingRecord(row), approvalRecord(row)]);
  /** @type {(text: string, time: number | string, mark: unknown) => HTMLElement} */
  const line = (text, time, mark) => h.span({ class: 'line' }, text, moment(time), ' ', mark);
  return [
    line(`${WAYS[row.how].start} `, serving.record.time, serving.mark),
    approval && line('Approved ', approval.time, approval.mark),
  ];
}

/** @param {Row[]} rows They have one artifact, one place and one answer. */
function tableRow(rows) {
  const row = leadOf(rows);
  return h.tr(
    h.th({ scope: 'row' }, servedName(row), h.div({ class: 'note' }, foldedPlace(rows))),
    h.td(
      stateBadge(row, { serving: true, rolledBack: row.rolledBack }),
      row.valid_until && h.span({ class: 'note' }, ' until ', moment(row.valid_until)),
      !row.may_run && h.div(h.b({ class: 'no' }, 'Reason:'), ' ', prose(row.why)),
      warningsOf(row),
    ),
    h.td(
      { class: 'note' },
      lazy(() => proofs(row.how === 'observed' ? rows.at(-1) : row)), // the last observation is the newest
    ),
  );
}

/**
 * A card with a table of these rows, in which replicas are folded. What must not run comes first, and then warnings.
 * @param {string} title
 * @param {Row[]} rows
 */
export function servingCard(title, rows) {
  const table = tableOf(['Version', 'State', 'Records (UTC)'], [], { class: 'stacked serving' });
  const rank = (/** @type {Row[]} */ [row]) => (row.may_run ? 1 + Number(row.warnings.length === 0) : 0);
  const folded = foldReplicas(rows).sort((a, b) => rank(a) - rank(b));
  return card(
    { title, aside: h.span({ class: 'quiet' }, extentText(rows)) },
    longList(folded, { list: table, body: table.tBodies[0], view: tableRow, size: PAGE, noun: 'rows', textOf: searchText }),
  );
}
