// Long lists that the page already has, of which it draws only a part at first.
import { grouped } from './mirrored.js';
import { button, dataRow, dataTable, h } from './ui.js';

const STEP = 50; // items that the button adds

/**
 * A closed section whose content is made when the reader opens it.
 * @param {unknown} summary It must say what the section holds. @param {() => unknown} content
 */
export function fold(summary, content) {
  const details = h.details({ class: 'fold' }, h.summary(summary));
  details.addEventListener('toggle', () => details.append(h.div([content()])), { once: true });
  return details;
}

/**
 * Appends the first items to `place`, and returns a line that says how many are shown, with a button for more.
 * @template T
 * @param {HTMLElement} place @param {T[]} items @param {(item: T) => Node} view @param {number} first
 */
export function stepwise(place, items, view, first) {
  const status = h.span({ class: 'note', role: 'status' });
  const more = button('Show more', () => add(STEP), 'link');
  let shown = 0;
  /** @param {number} count */
  function add(count) {
    place.append(...items.slice(shown, shown + count).map(view));
    shown = Math.min(items.length, shown + count);
    status.textContent = `Showing ${grouped(shown)} of ${grouped(items.length)}.`;
    more.hidden = shown === items.length;
  }
  add(first);
  return items.length > first && h.div({ class: 'row stepwise' }, status, more);
}

/** @template T @param {T[]} items @param {(item: T) => Node} view @param {number} first */
export function stepwiseList(items, view, first) {
  const place = h.div();
  return [place, stepwise(place, items, view, first)];
}

/**
 * @template T
 * @param {string[]} headings @param {T[]} items @param {(item: T) => unknown[]} cells @param {number} first
 */
export function stepwiseTable(headings, items, cells, first) {
  const table = dataTable(headings, []);
  return [table, stepwise(table.tBodies[0], items, (item) => dataRow(headings, cells(item)), first)];
}
