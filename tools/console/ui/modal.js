// Suspends the modality of the open dialog. Some password managers show their prompt as an element of the page, and a
// modal dialog would make that element inert.

/** The parts of index.html that must not be used while a dialog is open. */
const PAGE = 'body > :is(.skip, header, #trust-box, #news, main, footer)';

/**
 * Calls `listener` when the dialog is closed. A change of its modality also fires a `close` event, which is ignored.
 * @param {HTMLDialogElement} dialog
 * @param {() => void} listener
 */
export function whenClosed(dialog, listener) {
  dialog.addEventListener('close', () => dialog.open || listener());
}

/**
 * Runs `work` while the open dialog, if any, stays visible and only the console's own parts of the page are inert.
 * @template T
 * @param {() => Promise<T>} work
 */
export async function withoutModality(work) {
  const dialog = /** @type {HTMLDialogElement | null} */ (document.querySelector('dialog[open]'));
  if (dialog === null) return work();
  const parts = document.querySelectorAll(PAGE);
  dialog.close();
  dialog.show();
  for (const part of parts) part.toggleAttribute('inert', true);
  try {
    return await work();
  } finally {
    for (const part of parts) part.toggleAttribute('inert', false);
    if (dialog.open) {
      dialog.close();
      dialog.showModal();
    }
  }
}
