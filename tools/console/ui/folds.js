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
 * Returns show(), which fills `place` with the first of some items, a status that counts them, and a button for more.
 * @template T
 * @param {HTMLElement} place @param {(item: T) => Node} view @param {number} first
 */
export function pager(place, view, first) {
  const status = h.span({ class: 'note', role: 'status' });
  const more = button('Show more', step, 'link');
  /** @type {T[]} */
  let items = [];
  let [shown, suffix] = [0, ''];

  /** @param {number} count */
  function add(count) {
    place.append(...items.slice(shown, shown + count).map((item) => view(item)));
    shown = Math.min(items.length, shown + count);
    status.textContent = `Showing ${grouped(shown)} of ${grouped(items.length)}${suffix}.`;
    more.hidden = shown === items.length;
  }

  function step() {
    const next = place.children.length;
    add(STEP);
    place.children[next]?.querySelector('a')?.focus();
  }

  /** @param {T[]} all @param {string} [noun] It follows the numbers. */
  function show(all, noun = '') {
    [items, shown, suffix] = [all, 0, noun && ` ${noun}`];
    place.replaceChildren();
    add(first);
  }
  return { show, status, more };
}

/**
 * Fills `place` with the first items, and returns a line that says how many are shown, with a button for more.
 * @template T
 * @param {HTMLElement} place @param {T[]} items @param {(item: T) => Node} view @param {number} first
 */
export function stepwise(place, items, view, first) {
  const { show, status, more } = pager(place, view, first);
  show(items);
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
