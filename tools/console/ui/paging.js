// Lists that load a page at a time, and parts of a page that load when they come into view.
import { whenSeen } from '../receipts.js';
import { button, dataRow, dataTable, h } from './ui.js';

/** @typedef {import('../pages/registry.js').Row} Row */
/**
 * @typedef {object} Paging
 * @property {(to?: number) => Promise<import('../pages/registry.js').Page>} load
 * @property {(row: Row) => boolean | Promise<boolean>} keep
 * @property {number} size The number of rows that one step adds.
 * @property {string} more The text of the button.
 * @property {string} empty
 */

const REQUESTS_MAX = 10; // for one step; after these, the reader decides whether to search further

/**
 * Returns `list` with a status line and a button for more rows. The result is busy while it loads.
 * @param {HTMLElement} list @param {(rows: Row[]) => void} append @param {Paging} paging
 */
export function pagedList(list, append, { load, keep, size, more, empty }) {
  const status = h.p({ class: 'quiet', role: 'status' }, 'Loading \u2026');
  const next = button(more, step);
  const whole = h.div({ class: 'paged' }, list, h.div({ class: 'row' }, next, status));
  /** @type {Row[]} */
  const found = [];
  /** @type {number | undefined} */
  let to;
  let shown = 0;

  async function step() {
    if (whole.hasAttribute('aria-busy')) return;
    whole.setAttribute('aria-busy', 'true');
    try {
      for (let i = 0; found.length < size && to !== 0 && i < REQUESTS_MAX; i++) {
        const page = await load(to);
        const kept = await Promise.all(page.rows.map(keep));
        found.push(...page.rows.filter((_, k) => kept[k]));
        to = page.next;
      }
      const rows = found.splice(0, size);
      append(rows);
      shown += rows.length;
      list.hidden = shown === 0;
      next.hidden = to === 0 && found.length === 0;
      if (next.hidden) status.textContent = shown === 0 ? empty : '';
      else status.textContent = rows.length < size ? `Records before number ${to} have not been searched yet.` : '';
    } catch (error) {
      status.textContent = `Cannot load this list: ${/** @type {Error} */ (error).message}`;
      next.hidden = false;
    }
    whole.removeAttribute('aria-busy');
  }
  list.hidden = next.hidden = true;
  step();
  return whole;
}

/** @param {string[]} headings @param {(row: Row) => unknown[]} cells @param {Paging} paging */
export function pagedTable(headings, cells, paging) {
  const table = dataTable(headings, []);
  /** @param {Row[]} rows */
  const append = (rows) => table.tBodies[0].append(...rows.map((row) => dataRow(headings, cells(row))));
  return pagedList(h.div({ class: 'wide-table' }, table), append, paging);
}

/**
 * A block that gets its content when it comes into view.
 * @param {() => Promise<unknown>} load @returns {HTMLElement}
 */
export function deferred(load) {
  const place = h.div({ class: 'deferred' }, h.span({ class: 'quiet loading' }, '\u2026'));
  return whenSeen(place, async () => {
    const content = await load().catch((error) => h.span({ class: 'no' }, `Not available: ${error.message}`));
    place.replaceChildren(...Array.from(h.div([content]).childNodes));
  });
}

/**
 * Returns a function that calls `load` the first time, and then repeats its result.
 * @template T @param {() => T} load @returns {() => T}
 */
export function once(load) {
  /** @type {T | undefined} */
  let result;
  return () => (result ??= load());
}
