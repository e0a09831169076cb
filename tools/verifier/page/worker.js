// The worker that runs the module, so that the page stays usable and can cancel it. It takes one Job, and posts
// {trust}, any number of {progress}, and then {findings, files, skipped} or {error}.
import { commandOf } from './command.js';
import { examine, resultOf, verifyWith } from './examine.js';
import { FileWindow } from './file_window.js';
import { skippedFiles } from './skipped.js';
import { MemoryFile, folderOf } from './system.js';

/**
 * @typedef {import('./choice.js').Choice} Choice
 * @typedef {import('./system.js').Source} Source
 * @typedef {import('./system.js').Folder} Folder
 * @typedef {import('./examine.js').Options} Options
 * @typedef {{module: WebAssembly.Module | Uint8Array<ArrayBuffer>, choice: Choice, question: Options}} Job
 */

const PROGRESS_MS = 200;

/** Reads the model's files through one window, and reports how much was read. */
class ModelReader {
  constructor() {
    this.window = new FileWindow();
    this.done = 0;
    this.reportedMs = 0;
  }

  /** @type {(file: File, at: number, size: number) => Uint8Array} */
  read(file, at, size) {
    const part = this.window.read(file, at, size);
    this.done += part.length;
    if (Date.now() >= this.reportedMs + PROGRESS_MS) {
      this.reportedMs = Date.now();
      postMessage({ progress: { name: file.name, share: at / file.size, done: this.done } });
    }
    return part;
  }
}

/**
 * Everything but the model is read at once, so that all runs and the page see the same bytes.
 * @param {Choice} choice
 */
async function filesOf({ trust, evidence, list, model }) {
  const reader = new ModelReader();
  /** @type {(path: string, file: File) => Promise<[string, Source]>} */
  const load = async (path, file) => [path, new MemoryFile(new Uint8Array(await file.arrayBuffer()))];
  /** @type {(path: string, file: File) => [string, Source]} */
  const open = (path, file) => [path, { size: file.size, read: (at, size) => reader.read(file, at, size) }];
  const loaded = await Promise.all([
    ...(trust?.files ?? []).map(({ path, file }) => load(`trust/${path}`, file)),
    ...(evidence?.files ?? []).map(({ path, file }) => load(`evidence/${path}`, file)),
    ...(list && evidence ? [load(`evidence/${evidence.name}.files`, list.files[0].file)] : []),
  ]);
  return folderOf([...loaded, ...(model?.files ?? []).map(({ path, file }) => open(`model/${path}`, file))]);
}

/**
 * Lists the files of a verified pack, which the module has extracted if it was an archive.
 * @type {(folder: Folder, prefix?: string) => [string, Uint8Array][]}
 */
const contentsOf = (folder, prefix = '') =>
  [...folder].flatMap(([name, entry]) =>
    entry instanceof Map ? contentsOf(entry, `${prefix}${name}/`) : [[prefix + name, entry.read(0, entry.size)]],
  );

/**
 * Returns the folder that the module has verified as a pack. `path` is the one that it reports.
 * @type {(files: Folder, scratch: Folder | undefined, path: string) => Folder}
 */
function packFolder(files, scratch, path) {
  const extracted = [...(scratch?.values() ?? [])].find((entry) => entry instanceof Map);
  return extracted ?? path.split('/').reduce((folder, name) => /** @type {Folder} */ (folder.get(name)), files);
}

/** @param {Job} job */
async function perform({ module, choice, question }) {
  const { trust, evidence, model } = choice;
  const files = await filesOf(choice);
  const command = commandOf(module instanceof Uint8Array ? await WebAssembly.compile(module) : module, files);
  postMessage({ trust: resultOf(await command(['trust', `trust/${trust?.name}`])) });
  if (!evidence) return {};
  const verify = verifyWith(command, { trust: `trust/${trust?.name}`, proof: `evidence/${evidence.name}` });
  const findings = await examine(verify, question, model && `model/${model.name}`);
  const { json, scratch } = findings.evidence;
  const contents = findings.kind === 'pack' ? contentsOf(packFolder(files, scratch, json.pack)) : [];
  delete findings.evidence.scratch;
  delete findings.model?.scratch;
  return { findings, files: new Map(contents), skipped: await skippedFiles(command, choice, findings) };
}

addEventListener('message', ({ data }) =>
  perform(data).then(
    (result) => postMessage(result),
    (error) => postMessage({ error: `${error.name}: ${error.message}` }),
  ),
);
