// A list that is drawn again whenever the reader adds an earlier page, because its items share a time axis.
import { failure, mirrored, patiently } from './mirrored.js';
import { button, h } from './ui.js';

/** @typedef {{items: any[], next: any, time?: string}} Page `next` is null or 0 on the last page. */
/**
 * @typedef {object} Source
 * @property {(next?: any) => Promise<Page>} load It may need the server's copy of the log.
 * @property {(all: Page) => unknown} view Draws all items that have been read.
 * @property {string} more The text of the button.
 */

/** @param {Page} all The first page, which grows. @param {Source} source */
function extensible(all, { load, view, more }) {
  const content = h.div({ class: 'growing', tabindex: -1 }, view(all));
  const [next, status] = [button(more, step), h.div({ role: 'status' })];

  async function step() {
    if (next.disabled) return;
    next.disabled = true;
    try {
      const page = await patiently(() => load(all.next), status);
      all.items.push(...page.items);
      all.next = page.next;
      content.replaceChildren(h.div([view(all)]));
      content.focus({ preventScroll: true });
      status.replaceChildren();
    } catch (error) {
      status.replaceChildren(failure('This list is incomplete', error, step));
    }
    next.disabled = false;
    next.hidden = !all.next;
  }
  next.hidden = !all.next;
  return h.div({ class: 'paged' }, content, h.div({ class: 'row' }, next, status));
}

/** @param {string} what The subject of "... could not be read". @param {Source} source */
export const growingList = (what, source) => mirrored(what, source.load, (first) => extensible(first, source));
