// A list whose items are all in memory, shown a page at a time. It says how many items it does not show.
import { grouped } from './mirrored.js';
import { button, h } from './ui.js';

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

const STEP = 25;

/** @template T @param {T[]} items @param {Form<T>} form */
export function longList(items, { list, body = list, view, size, noun, textOf }) {
  const status = h.span({ class: 'quiet', role: 'status' });
  const more = button('Show more', () => extend(Math.max(size, STEP)), 'link');
  const filter = h.input({ type: 'search', placeholder: `Filter ${noun}`, 'aria-label': `Filter ${noun}`, oninput: restart });
  let matching = items;

  /** @param {number} count */
  function extend(count) {
    const first = body.children.length;
    body.append(...matching.slice(first, first + count).map((item) => view(item)));
    const shown = body.children.length;
    const whole = matching === items ? noun : `matching ${noun}, of ${grouped(items.length)} in all`;
    status.textContent = `Showing ${grouped(shown)} of ${grouped(matching.length)} ${whole}.`;
    more.hidden = shown === matching.length;
    if (first > 0) body.children[first]?.querySelector('a')?.focus();
  }

  function restart() {
    const words = filter.value.toLowerCase().split(/\s+/).filter(Boolean);
    const matches = (/** @type {T} */ item) => words.every((word) => textOf?.(item).toLowerCase().includes(word));
    matching = words.length > 0 ? items.filter(matches) : items;
    body.replaceChildren();
    extend(size);
  }
  extend(size);
  if (items.length <= size) return list;
  return h.div({ class: 'long-list' }, h.div({ class: 'row' }, textOf && filter, status), list, more);
}
