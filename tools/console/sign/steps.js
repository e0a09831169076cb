// A modal dialog that leads through the steps of one decision. Only one is open at a time, so a double click starts
// one decision. Each step replaces the dialog's content, and its buttons work once.
import { Refused } from '../verify/bytes.js';
import { whenClosed } from '../ui/modal.js';
import { button, callout, dialog, h } from '../ui/ui.js';

/** @typedef {{text: string, id: string, kind?: Parameters<typeof button>[2], valid?: () => boolean}} Choice */

/** The user has closed the dialog. */
class Closed extends Error {}

/** @param {string} text An error's message, which becomes a sentence. */
export const sentenceOf = (text) => text.replace(/^./, (first) => first.toUpperCase()).replace(/(?<![.!?])$/, '.');

export class Steps {
  /** The page must be built again when the dialog closes. */
  changed = false;
  #title;
  #body = h.div({ class: 'step', tabindex: '-1' });
  #footer = h.footer({ class: 'row' });
  #element;

  /** @param {string} title */
  constructor(title) {
    this.#title = title;
    this.#element = this.#open();
  }

  #open() {
    const element = dialog(this.#title, [this.#body, this.#footer]);
    element.classList.add('signing');
    return element;
  }

  /** Opens the dialog again if it was closed, because the user must learn what became of a signature. */
  insist() {
    if (!this.#element.open) this.#element = this.#open();
  }

  /**
   * @param {string} name The step, for style sheets and tests.
   * @param {unknown} content
   * @param {Element[]} buttons
   */
  #show(name, content, buttons) {
    this.#element.dataset.step = name;
    this.#body.replaceChildren(h.div(content));
    this.#footer.replaceChildren(...buttons);
    this.#body.focus({ preventScroll: true });
    this.#body.scrollTop = this.#element.scrollTop = 0;
  }

  /**
   * Shows that the page is working. `content` stays visible below the text.
   * @param {string} text
   * @param {unknown} [content]
   */
  wait(text, content) {
    this.#show('wait', [h.p({ role: 'status', class: 'note' }, text), content], []);
  }

  /**
   * Shows a step, and returns the id of the chosen button. The step ends the decision if the user closes the dialog.
   * @param {string} name
   * @param {unknown} content It can be a function, which gets the callback with which its own buttons answer.
   * @param {Choice[]} choices
   * @param {string} [close] The text of the button that closes the dialog.
   * @returns {Promise<string>}
   */
  ask(name, content, choices, close = 'Cancel') {
    return new Promise((resolve, reject) => {
      if (!this.#element.open) throw new Closed();
      whenClosed(this.#element, () => reject(new Closed()));
      // The second click of a double click must not answer a step that the first one has opened.
      const answer = (/** @type {MouseEvent} */ event, /** @type {string} */ id) => event.detail < 2 && resolve(id);
      const buttons = choices.map(({ text, id, kind = 'primary', valid = () => true }) => {
        const element = button(text, (event) => valid() && answer(event, id), kind);
        element.id = id;
        return element;
      });
      const closing = button(close, (event) => event.detail < 2 && this.#element.close());
      closing.id = 'close-dialog';
      this.#show(name, typeof content === 'function' ? content(answer) : content, [closing, ...buttons]);
    });
  }

  /**
   * Shows the last step, until the user closes the dialog.
   * @param {string} name
   * @param {unknown} content
   * @returns {Promise<never>}
   */
  async end(name, content) {
    await this.ask(name, h.div({ role: 'alert' }, content), [], 'Close');
    throw new Closed();
  }
}

/** @param {Error} error */
function failure(error) {
  if (!(error instanceof Refused) || error.kind === 'STALE')
    return callout('warning', 'Nothing was signed', h.p(sentenceOf(error.message)));
  return callout(
    'danger',
    'Your browser refuses to sign',
    h.p(sentenceOf(error.message)),
    h.p('Reload the page and try again. If this message returns, do not use this console, and inform an auditor.'),
  );
}

let running = false;

/**
 * Opens the dialog for a decision, unless one is open. `work` may throw only before anything is signed.
 * @param {string} title
 * @param {(steps: Steps) => Promise<unknown>} work
 */
export async function runSteps(title, work) {
  if (running) return;
  running = true;
  const steps = new Steps(title);
  steps.wait('Your browser is verifying the records.');
  try {
    await work(steps);
  } catch (error) {
    if (!(error instanceof Closed)) await steps.end('failed', failure(/** @type {Error} */ (error))).catch(() => {});
  } finally {
    running = false;
  }
  if (steps.changed) dispatchEvent(new Event('hashchange'));
}
