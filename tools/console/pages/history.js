// The history of a model as a list of sentences, with a filter that is kept in the address:
// #/model/scorer/history/kind=approvals/person=p7f3
import { isChange, readChange } from '../ui/deployments.js';
import { documentOf, loadDocument, showDocument } from '../ui/documents.js';
import { filterAddress, filterControls, filtered } from '../ui/filters.js';
import { deferred, pagedList } from '../ui/paging.js';
import { rowMark, undoneNote } from '../ui/records.js';
import { DEPLOYMENT_TYPES, INCIDENT_TYPES, recordPage } from './registry.js';
import { sentence } from './sentences.js';
import { h, icon } from '../ui/ui.js';
import { moment } from '../ui/words.js';

/** @typedef {import('./registry.js').Row} Row */
/** @typedef {Record<string, string>} Filter Its keys are kind, version, person, outcome and text. */

const PAGE = 40;

const KINDS = [
  ['versions', 'Versions and training', 'version.registered,run.started,run.completed,run.failed'],
  [
    'evidence',
    'Evidence',
    'evaluation.recorded,evaluation.retracted,risk.assessed,attestation.attached,attestation.retracted',
  ],
  [
    'approvals',
    'Requests and approvals',
    'approval.requested,approval.granted,approval.rejected,approval.withdrawn,approval.commented,stage.transitioned',
  ],
  ['deployments', 'Deployments and aliases', `${DEPLOYMENT_TYPES},alias.set,alias.removed`],
  ['incidents', 'Incidents and rollbacks', `${INCIDENT_TYPES},deployment.rolled_back`],
  [
    'restrictions',
    'Quarantines and revocations',
    'version.quarantined,version.released,version.revoked,version.deprecated,version.retired,correction.recorded',
  ],
  ['settings', 'Owner and risk tier', 'model.created,model.updated,model.archived'],
];
const OUTCOMES = [
  ['allowed', 'Allowed'],
  ['denied', 'Denied by the ledger'],
  ['adverse', 'Failures and rejections'],
];

/** A rollback is not held against the version that it restored. @param {Row} row */
const isAdverse = ({ allowed, type, payload, to, concerns }) =>
  allowed &&
  !(to && to === concerns) &&
  (/\.(failed|rejected|rolled_back|quarantined|revoked|opened)$/.test(type) ||
    /_FAILED$/.test(payload.result ?? payload.verdict ?? ''));

/** The record's comment or reason, if it has one. @param {Row} row */
const remarkOf = (row) => (row.event ? (documentOf(row, 'comment') ?? documentOf(row, 'reason')) : undefined);

/** @param {Row} row */
function remark(row) {
  const named = remarkOf(row);
  if (!named) return null;
  return h.blockquote(
    { class: 'remark' },
    deferred(async () => showDocument(named, await loadDocument(named))),
  );
}

/** One record of a history. @param {Row} row */
export function historyItem(row) {
  const tone = !row.allowed ? 'warning' : isAdverse(row) ? 'danger' : 'neutral';
  return h.li(
    { class: tone },
    tone === 'neutral' ? h.span({ class: 'dot' }) : icon(tone),
    h.div(
      sentence(row),
      undoneNote(row),
      remark(row),
      h.div(
        { class: 'row note' },
        h.a({ class: 'plain when', href: `#/record/${row.index}` }, moment(row.time)),
        rowMark(row),
      ),
    ),
  );
}

/**
 * @param {import('../ui/paging.js').Paging['load']} load
 * @param {{keep?: import('../ui/paging.js').Paging['keep']}} [options]
 */
export function historyList(load, { keep = () => true } = {}) {
  const list = h.ol({ class: 'history' });
  return pagedList(list, (rows) => list.append(...rows.map((row) => historyItem(row))), {
    load,
    keep,
    size: PAGE,
    more: 'Show earlier records',
    empty: 'No record matches.',
  });
}

/** @param {Row} row @param {Filter} filter */
async function matches(row, { person: id, outcome, text }) {
  if (id && ![row.actor, row.event?.on_behalf_of].includes(`principal/${id}`)) return false;
  if (outcome && !{ allowed: row.allowed, denied: !row.allowed, adverse: isAdverse(row) }[outcome]) return false;
  const contains = (/** @type {string | null | undefined} */ whole) =>
    whole?.toLowerCase().includes(text.toLowerCase());
  if (!text || contains(sentence(row).textContent)) return true;
  if (isChange(row) && contains((await readChange(row)).textContent)) return true;
  const named = remarkOf(row);
  const loaded = named && (await loadDocument(named));
  if (loaded?.state === 'failed') throw new Error(`a comment could not be searched: ${loaded.error}`);
  return Boolean(contains(loaded?.text));
}

/** @param {string} model @param {Filter} filter */
function filteredList(model, filter) {
  if (filter.version && !/^[a-z0-9._-]+$/.test(filter.version))
    return h.p(
      { class: 'quiet', role: 'status' },
      'No record matches. A version consists of a-z, 0-9, ".", "_" and "-".',
    );
  /** @type {import('./registry.js').Query} */
  const query = {
    subject: filter.version ? `${model}/version/${filter.version}` : model,
    related: 1,
    type: KINDS.find(([kind]) => kind === filter.kind)?.[2],
    limit: filter.person || filter.outcome || filter.text ? 200 : PAGE,
  };
  return historyList((to) => recordPage(query, to), { keep: (row) => matches(row, filter) });
}

/** @param {string} model @param {Filter} filter */
export const historyAddress = (model, filter) => filterAddress(`#/${model}/history`, filter);

/** @param {string} model @param {string[]} parts The decoded segments of the address after "history". */
export function filteredHistory(model, parts) {
  const { input, select, personSelect } = filterControls(parts);
  const form = h.form(
    { class: 'filters', role: 'search', 'aria-label': 'Filter the history' },
    h.label('Kind of event', select('kind', 'All kinds', KINDS)),
    h.label('Version', input('version', { placeholder: 'All versions' })),
    h.label('Person', personSelect('person')),
    h.label('Outcome', select('outcome', 'Any outcome', OUTCOMES)),
    h.label('Text', input('text', { type: 'search' })),
  );
  return [form, filtered(form, `#/${model}/history`, (filter) => filteredList(model, filter))];
}
