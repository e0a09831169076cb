// The inventory of all models, from GET /v1/inventory. The address has the filter and the date:
// #/inventory/tier=high/on=2026-03-31
import { askRoute, askRouteFile } from '../api.js';
import { save } from '../ui/dom.js';
import { filterAddress, filterControls, filterOf, filtered } from '../ui/filters.js';
import { unregisteredEntry } from './inventory-details.js';
import { modelTable } from './inventory-table.js';
import { cursorList, failure, grouped, mirrored, patiently, sourceNote } from '../ui/mirrored.js';
import { subjectLink } from '../ui/names.js';
import { pagedList } from '../ui/paging.js';
import { rowMark } from '../ui/records.js';
import { environmentNames, recordPage } from './registry.js';
import { readRollbacks } from './serving.js';
import { totalsBar } from '../ui/totals.js';
import { button, callout, capitalised, card, h, pageHeader } from '../ui/ui.js';

/** @typedef {import('../ui/filters.js').Filter} Filter */
/** @typedef {any} Json A response of GET /v1/inventory. */

const PAGE = 25;
const DOWNLOAD_PAGE = 500;
const TIERS = ['high', 'medium', 'low'].map((tier) => [tier, capitalised(tier)]);
const CLASSES = ['personal', 'confidential', 'internal', 'public', 'unknown'].map((one) => [one, capitalised(one)]);
/** Each choice of "Show", with its text and its parameters. @type {Map<string, [string, Filter]>} */
const VIEWS = new Map([
  ['attention', ['Needs attention', { attention: 'true' }]],
  ['refused', ['Serving, but must not run', { serving: 'refused' }]],
  ['incidents', ['With an open incident', { incidents: 'open' }]],
  ['serving', ['Serving', { serving: 'yes' }]],
  ['idle', ['Not serving', { serving: 'no' }]],
]);

/**
 * The choices of "Show" that have a total. `has` tells from an item whether that choice selects it.
 * @type {{show: string, tone?: import('../ui/ui.js').Tone, has: (item: Json) => boolean}[]}
 */
const TOTALS = [
  { show: '', has: () => true },
  { show: 'serving', has: (item) => item.serving_count > 0 },
  { show: 'refused', tone: 'danger', has: (item) => item.refused_count > 0 },
  { show: 'incidents', tone: 'warning', has: (item) => item.incidents.length > 0 },
  { show: 'attention', tone: 'warning', has: (item) => item.attention },
];

const today = () => new Date().toISOString().slice(0, 10);

/** @param {Filter} filter @returns {Filter} */
function parametersOf({ show, name, on, ...others }) {
  const view = VIEWS.get(show);
  if (show && !view) throw new Error(`the address has the unknown filter show=${show}; choose another under "Show"`);
  return { ...others, ...view?.[1], name: name.toLowerCase(), on: on === today() ? '' : on };
}

/** @param {Filter} filter */
async function readPage(filter, cursor = '') {
  const [page, marked] = await Promise.all([
    askRoute('inventory', { ...parametersOf(filter), limit: PAGE, cursor }),
    readRollbacks(),
  ]);
  for (const item of page.items) item.uses = marked(item.uses, page.size);
  return page;
}

/** Returns all pages as one response. Its cursors keep them at one size of the ledger. @param {Filter} filter */
async function readAll(filter) {
  const parameters = { ...parametersOf(filter), limit: DOWNLOAD_PAGE };
  const all = await askRoute('inventory', parameters);
  while (all.next) {
    const { items, next } = await askRoute('inventory', { ...parameters, cursor: all.next });
    all.items.push(...items);
    all.next = next;
  }
  return all;
}

/** @param {Filter} filter @param {'csv' | 'json'} format @param {HTMLElement} status */
async function download(filter, format, status) {
  const { on, ...others } = filter;
  const name = `inventory-${on || today()}${Object.values(others).some(Boolean) ? '-filtered' : ''}.${format}`;
  status.replaceChildren(h.p({ class: 'quiet loading' }, `Preparing ${name} \u2026`));
  try {
    const all = format === 'json' && (await patiently(() => readAll(filter), status));
    const csv = () => askRouteFile('inventory.csv', { ...parametersOf(filter), excel: 'true' });
    save(name, all ? `${JSON.stringify(all, null, 2)}\n` : await patiently(csv, status));
    const cut = all && (all.unregistered_omitted > 0 || all.items.some((/** @type {Json} */ one) => one.uses_omitted));
    status.replaceChildren(
      cut
        ? callout('warning', `${name} lacks some deployments`, h.p('There are too many. The CSV file has all of them.'))
        : h.p({ class: 'quiet' }, `The download of ${name} has started.`),
    );
  } catch (error) {
    status.replaceChildren(failure('Nothing was downloaded', error, () => download(filter, format, status)));
  }
}

/**
 * The totals count the models of all pages that match the filter, whatever "Show" selects. If the first page lacks some
 * of them, the server counts. It gets one query at a time, because each can check every approval.
 * @param {Json} first @param {Filter} filter
 */
function totalsView(first, filter) {
  /** @type {Promise<unknown>} */
  let previous = Promise.resolve();
  /** @param {string} show */
  async function askTotal(show) {
    if (!bar.isConnected) throw new Error('the filter has changed');
    return (await askRoute('inventory', { ...parametersOf({ ...filter, show }), limit: 1 })).total;
  }
  /** @param {(typeof TOTALS)[number]} total @returns {number | Promise<number>} */
  function countOf({ show, has }) {
    if (show === filter.show) return first.total;
    if (!filter.show && !first.next) return first.items.filter(has).length;
    const count = previous.then(() => askTotal(show));
    previous = count.catch(() => {}); // the bar shows the failure
    return count;
  }
  const bar = totalsBar(
    TOTALS.map((total) => ({
      text: VIEWS.get(total.show)?.[0] ?? 'Models',
      tone: total.tone,
      count: countOf(total),
      href: filterAddress('#/inventory', { ...filter, show: total.show }),
      current: total.show === filter.show,
    })),
  );
  return bar;
}

/** @param {Json} first @param {Filter} filter */
function listView(first, filter) {
  const { on, ...others } = filter;
  const [count, narrowed] = [first.total, Object.values(others).some(Boolean)];
  const models = count === 1 ? '1 model' : `${grouped(count)} models`;
  const matching = `${models} ${count === 1 ? 'matches' : 'match'}`;
  const none = narrowed ? 'No model matches the filter.' : `The ledger ${on ? 'had' : 'has'} no model.`;
  const { table, toggle, entry } = modelTable(first);
  const list = cursorList(first, (cursor) => readPage(filter, cursor), { list: table, view: entry, more: 'Show more models' });
  return [
    parametersOf(filter).on &&
      callout('info', `This is the inventory at the end of ${on} (UTC)`, h.p('Its links lead to pages of today.')),
    first.recoveries > 0 &&
      callout('warning', 'This ledger was recovered', h.p('The inventory lacks any records that were lost then.')),
    totalsView(first, filter),
    unregisteredEntry(first),
    count === 0 ? card({}, h.p(none)) : card({ title: narrowed ? matching : models, id: 'models', aside: toggle }, list),
    sourceNote(first),
  ];
}

/** Leads to the models' pages while the server cannot give the inventory. @param {string} name */
function plainList(name) {
  const list = h.ul();
  /** @param {import('./registry.js').Row[]} rows */
  const append = (rows) => list.append(...rows.map((row) => h.li(subjectLink(row.subject), ' ', rowMark(row))));
  const details = h.details({ class: 'meanwhile' }, h.summary('List the present models by id only'));
  const paging = {
    load: (/** @type {number | undefined} */ to) => recordPage({ type: 'model.created', name, limit: PAGE }, to),
    keep: (/** @type {import('./registry.js').Row} */ row) => row.allowed,
    size: PAGE,
    more: 'Show more models',
    empty: 'No model was found.',
  };
  details.addEventListener('toggle', () => details.append(pagedList(list, append, paging)), { once: true });
  return details;
}

/** @param {...string} parts The decoded segments of the address after "inventory". */
export function inventoryPage(...parts) {
  const { given, input, select, personSelect } = filterControls(parts);
  const views = [...VIEWS].map(([key, [text]]) => [key, text]);
  const environments = environmentNames().then((names) => names.map((name) => [name, name]));
  const date = input('on', { type: 'date', max: today() });
  // The control drops an invalid date, and the page would pass off the present as that day.
  if (date.value !== given('on')) throw new Error(`'${given('on')}' in the address is not a date such as 2026-03-31`);
  const form = h.form(
    { class: 'filters', role: 'search', 'aria-label': 'Filter the inventory' },
    h.label('Model id', input('name', { type: 'search' })),
    h.label('Show', select('show', 'All models', views)),
    h.label('Owner', personSelect('owner')),
    h.label('Risk tier', select('tier', 'Any', TIERS)),
    h.label('Data class', select('data_class', 'Any', CLASSES)),
    h.label('Environment', select('environment', 'Any', environments)),
    h.label('As of', date),
  );
  const status = h.div({ id: 'download', role: 'status' });
  /** @param {Filter} filter */
  const view = (filter) =>
    h.div(
      mirrored(
        'The inventory',
        () => readPage(filter),
        (first) => listView(first, filter),
      ),
      plainList(filter.name.toLowerCase()),
    );
  const actions = /** @type {const} */ (['csv', 'json']).map((format) =>
    button(`Download ${format.toUpperCase()}`, () => download(filterOf(form), format, status)),
  );
  return [
    pageHeader('Inventory', { subtitle: 'Every model, where it serves, and who approved it.', actions }),
    status,
    h.div({ id: 'inventory' }, form, filtered(form, '#/inventory', view)),
  ];
}
