// The report on which a decision rests. The event names it by its SHA-256, which the browser computes. The report
// travels with the signed event, so a console stores none for a reader without a key.
import { labelled } from './actions.js';
import { equal, hex, sha256 } from '../verify/bytes.js';
import { hasDocuments, loadDocument, showDocument } from '../ui/documents.js';
import { later } from '../ui/dom.js';
import { inert } from '../ui/inert.js';
import { ATTACHED_MAX } from './submit.js';
import { callout, h } from '../ui/ui.js';

const SIZE_MAX = 256 << 20; // the file is hashed in memory

/** @param {boolean} hasStore @param {number} size In bytes. */
function fateOf(hasStore, size) {
  if (!hasStore) return 'This console has no document store, so keep the file and send it to any other signer.';
  if (size > ATTACHED_MAX) return 'It is larger than 1 MiB, so it is stored only if the server accepts its upload. Keep the file.';
  return 'Once you have signed, the file is stored, and the readers of this console can open it.';
}

/** Returns the control that asks for the file, and a function that reads it once the form is valid. */
export function reportField() {
  const input = h.input({ id: 'report', type: 'file', required: true });
  input.addEventListener('change', () => {
    const size = input.files?.[0]?.size ?? 1;
    const problem = size === 0 ? 'This file is empty.' : size > SIZE_MAX ? 'This file is larger than 256 MiB.' : '';
    input.setCustomValidity(problem && `${problem} Choose another one.`);
  });
  async function read() {
    const [file] = /** @type {FileList} */ (input.files);
    const content = new Uint8Array(await file.arrayBuffer());
    const [digest, hasStore] = await Promise.all([sha256(content), hasDocuments()]);
    const note = h.p('The report is the file ', h.b(h.bdi(inert(file.name))), '. ', fateOf(hasStore, content.length));
    return { digest, option: hex(digest), note, content: hasStore ? content : undefined };
  }
  return { control: labelled('Report', input), read };
}

/**
 * Lets a signer verify a copy of a report that the console cannot show. The copy is then sent with the event.
 * @param {{event: import('./encoder.js').Message, report?: Uint8Array}} pending
 */
function copyChecker(pending) {
  const [{ control, read }, result] = [reportField(), h.div({ role: 'status' })];
  control.addEventListener('change', async () => {
    if (!control.querySelector('input')?.reportValidity()) return;
    const { digest, content } = await read();
    const same = equal(digest, pending.event[pending.event.chosen].report_digest);
    if (same) pending.report = content;
    result.replaceChildren(
      same
        ? callout('success', null, h.p('This file is the report that the event names.'))
        : callout('danger', null, h.p('This file is not the report that the event names.')),
    );
  });
  return [h.p('If you have a copy, choose it, and your browser compares it with the event.'), control, result];
}

/**
 * The report of an event that is not recorded yet. It appears only if it has the hash in the event.
 * @param {{event: import('./encoder.js').Message, report?: Uint8Array}} pending
 * @param {boolean} [takesCopy] Whether to offer copyChecker() in place of a report that is not available.
 */
export function reportView(pending, takesCopy = true) {
  const { subject, chosen, [chosen]: payload } = pending.event;
  const named = { row: /** @type {any} */ ({ subject }), role: 'report', hash: hex(payload.report_digest), salted: false };
  return later(
    loadDocument(named).then((loaded) => [
      loaded.state === 'missing' ? h.p('The document store does not have this report.') : showDocument(named, loaded),
      takesCopy && !['text', 'binary', 'large'].includes(loaded.state) && copyChecker(pending),
    ]),
  );
}
