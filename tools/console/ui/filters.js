// Forms whose filter is kept in the address, as segments KEY=VALUE after those of the page.
import { people } from '../api.js';
import { person } from './names.js';
import { h } from './ui.js';

/** @typedef {Record<string, string>} Filter An empty value does not filter. */

const TYPING_MS = 250;
const DAY_MS = 24 * 60 * 60 * 1000;

/** The times of a day in UTC, without `until`. @param {string} day The value of a dayInput(). */
export const dayOf = (day) => ({ from: Date.parse(day), until: Date.parse(day) + DAY_MS });

/** @param {string} page @param {Filter} filter */
export const filterAddress = (page, filter) =>
  [
    page,
    ...Object.entries(filter).flatMap(([key, value]) => (value ? `${key}=${encodeURIComponent(value)}` : [])),
  ].join('/');

/** Makes controls that have the values of an address. @param {string[]} parts Its decoded segments. */
export function filterControls(parts) {
  /** @param {string} key */
  const given = (key) => parts.find((part) => part.startsWith(`${key}=`))?.slice(key.length + 1) ?? '';

  /**
   * The value of the address is always a choice, so that the form never drops a part of the filter.
   * @param {string} name @param {string} any
   * @param {string[][] | Promise<string[][]>} choices Values and their texts.
   */
  function select(name, any, choices) {
    const element = h.select({ name });
    /** @param {string[][]} known @param {string} value */
    const fill = (known, value) => {
      const all = [['', any], ...known];
      if (!all.some(([one]) => one === value)) all.push([value, value]);
      element.replaceChildren(...all.map(([one, text]) => h.option({ value: one, selected: one === value }, text)));
    };
    fill(Array.isArray(choices) ? choices : [], given(name));
    if (!Array.isArray(choices))
      choices.then(
        (known) => fill(known, element.value),
        () => {}, // the other filters still work
      );
    return element;
  }
  return {
    given,
    select,
    /** @param {string} name @param {object} properties */
    input: (name, properties) => h.input({ name, value: given(name), ...properties }),
    /** @param {string} name @param {string} [day] The value if the address has none. */
    dayInput: (name, day = '') => h.input({ name, type: 'date', max: '9999-12-31', value: given(name) || day }),
    /** @param {string} name */
    personSelect: (name) =>
      select(
        name,
        'Anyone',
        people().then((ids) => ids.map((id) => [id, person(id)])),
      ),
  };
}

/** @param {HTMLFormElement} form */
export function filterOf(form) {
  /** @type {Filter} */
  const filter = {};
  new FormData(form).forEach((value, key) => (filter[key] = String(value).trim()));
  return filter;
}

/**
 * A block with the view of a form's filter. The view and the address change when the reader submits the form or
 * pauses after a change.
 * @param {HTMLFormElement} form @param {string} page @param {(filter: Filter) => HTMLElement} view
 */
export function filtered(form, page, view) {
  const results = h.div(view(filterOf(form)));
  let timer = 0;
  function apply() {
    history.replaceState(null, '', filterAddress(page, filterOf(form)));
    results.replaceChildren(view(filterOf(form)));
  }
  /** @param {Event} event @param {number} delay */
  function schedule(event, delay) {
    event.preventDefault();
    clearTimeout(timer);
    const address = location.hash;
    timer = setTimeout(() => location.hash === address && apply(), delay);
  }
  form.addEventListener('input', (event) => schedule(event, TYPING_MS));
  form.addEventListener('submit', (event) => schedule(event, 0));
  return results;
}
