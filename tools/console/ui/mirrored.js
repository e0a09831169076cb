// Parts of a page that come from the server's verified copy of the log. After its first start, the server builds that
// copy, and answers only with its progress. A part then waits; if it fails, it says so, and never looks empty.
import { askJson } from '../api.js';
import { progressBar } from './progress.js';
import { button, callout, capitalised, h } from './ui.js';
import { moment } from './words.js';

/** @typedef {{items: any[], next: string | null, size: number, time: string, total: number}} List */

const RETRY_MS = 1000;

/** @param {number} count */
export const grouped = (count) => count.toLocaleString('en');

/**
 * Repeats a query while the server is busy, and shows the server's progress in `place`.
 * The promise is rejected if the query fails, or if the reader has left the page.
 * @template T @param {() => Promise<T>} query @param {HTMLElement} place @returns {Promise<T>}
 */
export async function patiently(query, place) {
  const bar = progressBar('Progress of the server');
  for (;;) {
    try {
      return await query();
    } catch (error) {
      const { busy, message } = /** @type {Error & {busy?: boolean}} */ (error);
      if (!busy) throw error;
      const { verified, copied } = await askJson('mirror').catch(() => ({}));
      const fraction = verified < copied ? verified / copied : undefined;
      bar.show(`${capitalised(message.replace('; try again shortly', ''))}.`, fraction);
      if (!place.contains(bar.element))
        place.replaceChildren(h.p('The server is not ready yet. This page will continue by itself.'), bar.element);
      await new Promise((resume) => setTimeout(resume, RETRY_MS));
      if (!place.isConnected) throw error;
    }
  }
}

/** @param {string} title @param {unknown} error @param {() => unknown} retry */
export const failure = (title, error, retry) =>
  callout('danger', title, [
    h.p(`${capitalised(/** @type {Error} */ (error).message)}.`),
    h.p(button('Try again', retry)),
  ]);

/**
 * A block that shows the result of a query, or else why there is none.
 * @template T
 * @param {string} what The subject of "... could not be read".
 * @param {() => Promise<T>} query @param {(result: T) => unknown} view
 */
export function mirrored(what, query, view) {
  const [status, content] = [h.div({ role: 'status' }), h.div()];
  async function load() {
    status.replaceChildren(h.p({ class: 'quiet loading' }, 'Loading \u2026'));
    try {
      content.replaceChildren(h.div([view(await patiently(query, status))]));
      status.replaceChildren();
    } catch (error) {
      status.replaceChildren(failure(`${what} could not be read`, error, load));
    }
  }
  load();
  return h.div({ class: 'mirrored' }, status, content);
}

/**
 * The first page of a list, and a button that adds the next one and moves the focus to it.
 * @param {List} first @param {(cursor: string) => Promise<List>} load
 * @param {{list: HTMLElement, body?: HTMLElement, view: (item: any) => HTMLElement, more: string}} form The items
 *   become the children of `body`, which is `list` or a part of it.
 */
export function cursorList(first, load, { list, body = list, view, more }) {
  const [next, status] = [button(more, step), h.div({ role: 'status' })];
  let cursor = '';
  let loading = false;
  let shown = 0;

  /** @param {List} page */
  function add(page) {
    const rows = page.items.map((item) => view(item));
    body.append(...rows);
    shown += rows.length;
    cursor = page.next ?? '';
    next.hidden = !cursor;
    const text = `Showing the first ${grouped(shown)} of ${grouped(first.total)}.`;
    status.replaceChildren(cursor ? h.p({ class: 'quiet' }, text) : '');
    return rows;
  }

  async function step() {
    if (loading) return;
    loading = true;
    try {
      add(await patiently(() => load(cursor), status))[0]?.querySelector('a')?.focus();
    } catch (error) {
      status.replaceChildren(failure('This list is incomplete', error, step));
    }
    loading = false;
  }
  add(first);
  return h.div({ class: 'paged' }, list, h.div({ class: 'row' }, next, status));
}

/** Marks a part of a page that the browser cannot verify. @param {unknown[]} text */
export const unverifiedNote = (...text) =>
  h.p({ class: 'note source' }, h.span({ class: 'mark said' }, 'unverified'), ' ', text);

/** Says what a list rests on. @param {List} list */
export const sourceNote = ({ size, time }) =>
  unverifiedNote(`The server derived this from the ledger up to record ${size - 1}, as of `, moment(time), ' UTC.');
