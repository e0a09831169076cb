// The inventory as a table with one row for each model. A model that needs attention is flagged in its row, and not only
// in the details that unfold below it.
import { groupsOf } from '../ui/groups.js';
import { DIFFERS, daysLeft, endBadge, modelDetails, useState } from './inventory-details.js';
import { personLink, rootLink, subjectAddress } from '../ui/names.js';
import { badge, button, capitalised, h } from '../ui/ui.js';
import { counted, placeName } from '../ui/words.js';

/** @typedef {any} Json A part of a response of GET /v1/inventory. */

const HEADINGS = ['Model', 'Risk', 'Owner', 'Serving', 'Attention'];
const TONES = ['danger', 'warning', 'success'];
const VERSIONS_SHOWN = 2;
const NOT_SERVING = new Map([
  ['approved', 'Nothing; a version is approved'],
  ['ineligible', 'Nothing; no version may run'],
  ['registered', 'Nothing; no version is approved'],
  ['empty', 'Nothing; it has no version'],
]);

const NO_OWNER = new Map([
  ['suspended', 'Owner is suspended'],
  ['keys_revoked', 'Owner has no valid key'],
]);

/** @param {Json[]} uses They have the same version and the same state. */
function servingLine(uses) {
  const [{ version, manifest_root: root }] = uses;
  const { tone, label, variant } = useState(uses[0]);
  const places = [...new Set(uses.map((use) => use.endpoint || `${use.alias} ${use.environment}`))];
  return h.div(
    { class: 'row' },
    h.span(
      version ? h.a({ href: `#/${version}` }, `Version ${version.split('/').at(-1)}`) : rootLink(root),
      h.span({ class: 'quiet' }, ' at ', places.length === 1 ? placeName(uses[0]) : counted(places.length, ...(uses.every((use) => use.endpoint) ? ['endpoint'] : ['endpoint or alias', 'endpoints and aliases']))),
    ),
    badge(tone, label, { variant }),
  );
}

/** The versions that serve, with the worst state first. @param {Json} item */
function servingCell({ uses, status, serving_count: count }) {
  if (count === 0) return h.span({ class: 'quiet' }, NOT_SERVING.get(status) ?? 'Nothing');
  const serving = uses.filter((/** @type {Json} */ one) => one.serving);
  const groups = groupsOf(serving, (/** @type {Json} */ use) => [use.version || use.manifest_root, useState(use).label]);
  const rank = (/** @type {Json[]} */ [use]) => TONES.indexOf(useState(use).tone);
  const shown = groups.sort((a, b) => rank(a) - rank(b)).slice(0, VERSIONS_SHOWN);
  const others = count - shown.flat().length;
  return [shown.map(servingLine), others > 0 && h.div({ class: 'quiet' }, `and ${counted(others, 'more use')}`)];
}

/** A badge for each cause of the model's actions. @param {Json} item @param {number} now */
function concernsCell(item, now) {
  /** @type {Json[][]} */
  const [uses, actions] = [item.uses, item.actions];
  const has = (/** @type {string} */ cause) => actions.some((action) => action.cause === cause);
  const days = uses.map((use) => daysLeft(use, now, actions)).filter(Boolean);
  const concerns = [
    item.refused_count > 0 && badge('danger', 'Serving, but must not run'),
    has('differs') && badge('danger', DIFFERS),
    item.incidents.length > 0 && badge('warning', counted(item.incidents.length, 'open incident')),
    days.length > 0 && endBadge('Expires', Math.min(...days)),
    has('monitoring_overdue') && badge('warning', 'Monitoring overdue'),
    has('owner_missing') && badge('warning', NO_OWNER.get(item.owner_missing) ?? 'Owner missing'),
    has('ineligible') && badge('warning', 'Its newest approved version may not run'),
    has('warning') && badge('warning', 'A version has a warning'),
  ];
  return item.attention && h.div({ class: 'row' }, concerns);
}

/** @param {Json} item */
function riskCell(item) {
  /** @type {Json[]} */
  const uses = item.uses;
  const tier = ['high', 'medium', 'low'].find((word) => [item, ...uses].some((one) => one.tier === word));
  return [
    tier === 'high' ? h.b('High') : capitalised(tier ?? 'unknown'),
    uses.some((use) => use.data_class === 'personal') && h.div({ class: 'quiet' }, 'Personal data'),
  ];
}

/** @param {Json} item */
function flagOf(item) {
  if (item.refused_count > 0 || item.uses.some((/** @type {Json} */ use) => use.differs)) return 'flagged-danger';
  return item.attention ? 'flagged-warning' : '';
}

/** @param {Element} entry A result of modelEntry(). @param {boolean} open */
function unfold(entry, open) {
  entry.querySelector('.unfold')?.setAttribute('aria-expanded', String(open));
  entry.querySelector('.model-details')?.toggleAttribute('hidden', !open);
}

/** @param {Json} item @param {number} now @param {boolean} open */
function modelEntry(item, now, open) {
  const id = item.model.replace('model/', '');
  const cells = [riskCell(item), personLink(item.owner), servingCell(item), concernsCell(item, now)];
  const details = h.tr({ class: 'model-details' }, h.td({ colspan: HEADINGS.length + 1 }, modelDetails(item, now)));
  const label = item.attention ? 'Actions' : 'Details';
  const toggle = h.button({ type: 'button', class: 'link unfold', 'aria-label': `${label}: ${id}` }, label);
  const entry = h.tbody(
    { class: `entry ${flagOf(item)}`, 'data-model': id },
    h.tr(
      { class: 'model-row' },
      h.th({ scope: 'row' }, h.a({ href: subjectAddress(item.model) }, id), item.archived && [' ', badge('neutral', 'Archived')]),
      cells.map((cell, i) => h.td({ 'data-label': HEADINGS[i + 1] }, cell)),
      h.td(toggle),
    ),
    details,
  );
  toggle.addEventListener('click', () => unfold(entry, details.hasAttribute('hidden')));
  unfold(entry, open);
  return entry;
}

/**
 * Returns the empty table, the function that makes its entry for a model, and a button that unfolds all entries.
 * A single model is unfolded from the start.
 * @param {Json} first The first page.
 */
export function modelTable({ time, total }) {
  let open = total === 1;
  const headings = [...HEADINGS, h.span({ class: 'visually-hidden' }, 'Details')];
  const table = h.table({ class: 'models stacked' }, h.thead(h.tr(headings.map((text) => h.th({ scope: 'col' }, text)))));
  const label = () => (open ? 'Hide all details' : 'Show all details');
  const toggle = button(label(), unfoldAll, 'link');
  function unfoldAll() {
    open = !open;
    toggle.textContent = label();
    for (const entry of Array.from(table.tBodies)) unfold(entry, open);
  }
  return { table, toggle, entry: (/** @type {Json} */ item) => modelEntry(item, Date.parse(time), open) };
}
