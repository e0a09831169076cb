// Files that the server prepares. tools/server/console/downloads.h describes the routes.
import { askJson } from '../api.js';
import { grouped } from './mirrored.js';
import { progressBar, sizeText } from './progress.js';
import { button, callout, capitalised, dialog, h } from './ui.js';

/**
 * @typedef {object} Prepared
 * @property {string} id
 * @property {number} size
 * @property {boolean} documents The server has a document store.
 * @property {number} out_of_scope
 * @property {number} missing
 * @property {any} covers As in the JSON of a report.
 */

const BUSY = 409;

/** @param {number} ms */
const pause = (ms) => new Promise((resume) => setTimeout(resume, ms));

/**
 * Has the server prepare a file, and waits for it. Cancels the work and returns null once the file is no longer wanted.
 * @param {() => Promise<{id: string}>} start
 * @param {ReturnType<typeof progressBar>} bar
 * @param {() => boolean} wanted
 * @returns {Promise<Prepared | null>}
 */
export async function prepare(start, bar, wanted) {
  let id = '';
  for (let delay = 100; wanted(); delay = Math.min(2 * delay, 1000)) {
    try {
      id ||= (await start()).id;
      const state = await askJson('download/state', { id });
      const { ready, done, total, copying } = state;
      if (ready) return wanted() ? { id, ...state } : null;
      if (done < total)
        bar.show(`${copying ? 'Exported' : 'Audited'} ${grouped(done)} of ${grouped(total)} records`, done / total);
      else bar.show(total > 0 ? 'Collecting the records and documents' : 'Reading the ledger');
    } catch (error) {
      if (/** @type {{status?: number}} */ (error).status !== BUSY) throw error;
      bar.show('Waiting until other downloads are finished');
    }
    await pause(delay);
  }
  if (id) askJson('download/cancel', { id }).catch(() => {}); // the server also stops work that nobody asks about
  return null;
}

/** The message of a failed download as a sentence. @param {unknown} error */
export function failureText(error) {
  const { message, status = 0 } = /** @type {Error & {status?: number}} */ (error);
  const text = `${capitalised(message.replace(/^tally: /gm, '').trim())}.`;
  return status > 501 ? `The server could not read the ledger. ${text} Try again later, or tell its operator.` : text;
}

/**
 * Prepares a file with its progress in a dialog, and saves it.
 * @param {object} file
 * @param {string} file.title
 * @param {unknown} file.about What the dialog says from the start.
 * @param {() => Promise<{id: string}>} file.start
 * @param {(result: Prepared) => string} file.name
 * @param {(result: Prepared) => unknown} file.notes What the dialog says after the download has started.
 */
export async function download({ title, about, start, name, notes }) {
  const bar = progressBar('Preparing the download');
  const outcome = h.div({ 'aria-live': 'polite' });
  const close = button('Cancel', () => box.close());
  const first = 'After its first start, the server verifies the whole ledger once, which can take minutes.';
  const waiting = h.div(h.p({ class: 'quiet' }, first), bar.element);
  const box = dialog(title, [h.p(about), waiting, outcome], close);
  try {
    const result = await prepare(start, bar, () => box.open);
    if (!result) return;
    const link = h.a({ href: `api/download/file?id=${result.id}`, download: name(result) }, name(result));
    outcome.append(
      h.div(callout('success', 'The download has started', h.p(link, ` (${sizeText(result.size)})`)), notes(result)),
    );
    link.click();
  } catch (error) {
    outcome.append(callout('danger', 'Nothing was downloaded', h.p(failureText(error))));
  }
  waiting.remove();
  close.textContent = 'Close';
}
