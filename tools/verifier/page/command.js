// Runs a command of a module (main.c or audit/main.c) on a set of files.
import { Signatures } from './signatures.js';
import { System } from './system.js';

/**
 * @typedef {import('./system.js').Folder} Folder
 * @typedef {{status: number, out: string, err: string, scratch: Folder}} Outcome
 * @typedef {(words: string[]) => Promise<Outcome>} Command
 */

// An invalid signature can lead the next run to others, so two runs are not always enough.
const RUNS_MAX = 8;

// Web Crypto cannot hash a file in pieces, so the module hashes files itself.
const decline = () => 0;

/**
 * Returns a function that runs commands, one at a time. They share the results for signatures.
 * @param {WebAssembly.Module} module
 * @param {Folder} files
 * @param {WebAssembly.ModuleImports} [imports] Those that only this module has.
 * @returns {Command}
 */
export function commandOf(module, files, imports = {}) {
  const signatures = new Signatures();
  return async (words) => {
    for (let run = 1; ; run++) {
      const system = new System(['tally', ...words], files);
      const verify = (/** @type {number[]} */ ...ranges) => {
        const parts = [0, 2, 4].map((i) => system.bytes(ranges[i], ranges[i + 1]));
        return signatures.answer(parts, run < RUNS_MAX);
      };
      const status = await system.run(module, { verify, sha256_start: decline, sha256_finish: decline, ...imports });
      if (!(await signatures.confirm())) continue;
      return { status, out: system.out.text(), err: system.err.text(), scratch: system.scratch };
    }
  };
}
