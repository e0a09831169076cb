// The report on which a decision rests. The event names it by its SHA-256, which the browser computes.
import { labelled } from './actions.js';
import { hex, sha256 } from '../verify/bytes.js';
import { inert } from '../ui/inert.js';
import { h } from '../ui/ui.js';

const SIZE_MAX = 256 << 20; // the file is hashed in memory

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
    const digest = await sha256(new Uint8Array(await file.arrayBuffer()));
    const note = h.p(
      'The report is the file ',
      h.b(h.bdi(inert(file.name))),
      '. The ledger records only its SHA-256, and the file is not uploaded, so keep it.',
    );
    return { digest, option: hex(digest), note };
  }
  return { control: labelled('Report', input), read };
}
