// A list whose items are all in memory, shown a page at a time below a filter. It says how many items it does not show.
import { pager } from './folds.js';
import { grouped } from './mirrored.js';
import { h } from './ui.js';

/**
 * @template T
 * @typedef {object} Form
 * @property {HTMLElement} list
 * @property {HTMLElement} [body] The part of `list` that gets the items, if it is not the list itself.
 * @property {(item: T) => HTMLElement} view
 * @property {number} size The number of items at first.
 * @property {string} noun In the plural, such as "models".
 * @property {(item: T) => string} [textOf] What a filter searches. Only a list of several pages has a filter.
 */

/** @template T @param {T[]} items @param {Form<T>} form */
export function longList(items, { list, body = list, view, size, noun, textOf }) {
  const { show, status, more } = pager(body, view, size);
  const filter = h.input({ type: 'search', placeholder: `Filter ${noun}`, 'aria-label': `Filter ${noun}`, oninput: restart });

  function restart() {
    const words = filter.value.toLowerCase().split(/\s+/).filter(Boolean);
    const matches = (/** @type {T} */ item) => words.every((word) => textOf?.(item).toLowerCase().includes(word));
    show(items.filter(matches), words.length > 0 ? `matching ${noun}, of ${grouped(items.length)} in all` : noun);
  }
  restart();
  if (items.length <= size) return list;
  return h.div({ class: 'long-list' }, h.div({ class: 'row' }, textOf && filter, status), list, more);
}
