// What the user has chosen or dropped, sorted into a trust file, the evidence and a model.
import { logRootsOf } from './log_files.js';

/**
 * One file, or a folder with all files below it. Each path begins with the name.
 * @typedef {{name: string, files: {path: string, file: File}[]}} Item
 * `list` is the list of files that was written beside a receipt.
 * @typedef {{trust?: Item, evidence?: Item, list?: Item, model?: Item}} Choice
 */

const MIB = 1 << 20;
const LIMITS = {
  trust: { noun: 'A trust file', size: MIB, files: 1 },
  evidence: { noun: 'Evidence', size: 1024 * MIB, files: 100000 }, // a folder can exceed a pack's zip file
  list: { noun: 'A list of files', size: 64 * MIB, files: 1 },
  model: { noun: 'A model', size: Infinity, files: 100000 },
};

/** The chosen files cannot be used. The message is for the user. */
export class Unusable extends Error {}

/** @type {(file: File) => Item} */
export const itemOfFile = (file) => ({ name: file.name, files: [{ path: file.name, file }] });

/** @type {(input: HTMLInputElement) => Item} */
export function itemOfInput(input) {
  const files = Array.from(input.files ?? [], (file) => ({ path: file.webkitRelativePath || file.name, file }));
  if (files.length === 0) throw new Unusable('The folder has no files. Choose another one.');
  return { name: files[0].path.split('/')[0], files };
}

/** @type {(entry: FileSystemEntry, path: string, files: Item['files']) => Promise<void>} */
async function addFiles(entry, path, files) {
  if (entry.isFile) {
    const file = await new Promise((done, failed) => /** @type {FileSystemFileEntry} */ (entry).file(done, failed));
    files.push({ path, file });
    return;
  }
  const reader = /** @type {FileSystemDirectoryEntry} */ (entry).createReader();
  while (files.length <= LIMITS.model.files) {
    /** @type {FileSystemEntry[]} */
    const part = await new Promise((done, failed) => reader.readEntries(done, failed));
    if (part.length === 0) return;
    await Promise.all(part.map((child) => addFiles(child, `${path}/${child.name}`, files)));
  }
}

/**
 * The same for Chromium, which cannot read an entry's folder on a page from file://.
 * @type {(handle: any, path: string, files: Item['files']) => Promise<void>}
 */
async function addFilesOfHandle(handle, path, files) {
  if (handle.kind === 'file') {
    files.push({ path, file: await handle.getFile() });
    return;
  }
  const children = [];
  for await (const child of handle.values()) {
    if (files.length + children.push(child) > LIMITS.model.files)
      throw new Unusable(`A folder can have at most ${LIMITS.model.files.toLocaleString('en')} files on this page.`);
  }
  await Promise.all(children.map((child) => addFilesOfHandle(child, `${path}/${child.name}`, files)));
}

/**
 * It must be called during the event, after which the browser empties the transfer.
 * @type {(transfer: DataTransfer) => Promise<Item[]>}
 */
export function itemsOfDrop(transfer) {
  const dropped = Array.from(transfer.items).filter(({ kind }) => kind === 'file');
  return Promise.all(
    dropped.map(async (each) => {
      const entry = each.webkitGetAsEntry();
      if (!entry?.isDirectory) return itemOfFile(/** @type {File} */ (each.getAsFile()));
      const handle = await Reflect.get(each, 'getAsFileSystemHandle')?.call(each);
      /** @type {Item} */
      const item = { name: entry.name, files: [] };
      await (handle ? addFilesOfHandle(handle, entry.name, item.files) : addFiles(entry, entry.name, item.files));
      if (item.files.length === 0) throw new Unusable(`The folder ${entry.name} has no files.`);
      return item;
    }),
  );
}

/**
 * The module gets the whole folder, finds the pack in it, and accounts for every other file.
 * @type {(item: Item) => boolean}
 */
const hasPack = ({ files }) => files.some(({ path }) => /\/(evidence\.html|receipts\/\d+\.tlog-proof)$/.test(path));

/** @type {(item: Item) => boolean} */
export const isFolder = ({ name, files }) => files[0].path !== name;

/** @type {(item: Item) => boolean} */
const hasLog = ({ files }) => logRootsOf(files.map(({ path }) => path)).length > 0;

/**
 * Only its list of entries tells whether a zip file has an exported log. Tally begins that of a pack with the page.
 * @type {(item: Item) => Promise<boolean>}
 */
export async function mayBeLog(item) {
  if (isFolder(item)) return !hasPack(item);
  const [{ file }] = item.files;
  return (await file.slice(0, 4).text()) === 'PK\x03\x04' && (await file.slice(30, 43).text()) !== 'evidence.html';
}

/** @type {(item: Item) => Item} */
export function evidenceOf(item) {
  if (isFolder(item) ? hasPack(item) || hasLog(item) : item.name !== 'evidence.html') return item;
  throw new Unusable(
    `${item.name} is not an evidence pack. Choose the whole folder that contains evidence.html, or that of an ` +
      'exported log.',
  );
}

/**
 * A file in a folder belongs to that folder, so the sender of a folder cannot supply the trust file.
 * @type {(item: Item) => Promise<keyof Choice>}
 */
async function roleOf(item) {
  const { name, files } = item;
  // A pack inside a model's folder is one of the model's files.
  const hasWeights = files.some(({ path }) => /\.(safetensors|gguf|onnx|pt|pth)$/.test(path));
  if (isFolder(item)) return !hasWeights && (hasPack(item) || hasLog(item)) ? 'evidence' : 'model';
  const start = await files[0].file.slice(0, 4096).text();
  if (/\.(tlog-proof|status|zip|7z|rar|tar|tgz|tar\.\w+)$/i.test(name) || /^(c2sp\.org\/tlog-proof@|tally-fork )/.test(start))
    return 'evidence';
  if (/\.trust$/i.test(name) || /^(# tally ledger |log \S+\+[0-9a-f]{8}\+)/m.test(start)) return 'trust';
  if (/\.files$/i.test(name)) return 'list';
  if (/\.gguf$/i.test(name)) return 'model';
  throw new Unusable(
    `${name} is neither a trust file nor a proof. If it belongs to a pack, a log or a model, drop the whole folder.`,
  );
}

/** @type {(items: Item[]) => Promise<Choice>} */
export async function choiceOf(items) {
  /** @type {Choice} */
  const choice = {};
  for (const item of items) {
    const role = await roleOf(item);
    if (choice[role]) throw new Unusable(`Drop either ${choice[role].name} or ${item.name}, but not both.`);
    choice[role] = role === 'evidence' ? evidenceOf(item) : item;
  }
  return choice;
}

/** @type {(item: Item) => number} */
const sizeOf = ({ files }) => files.reduce((sum, { file }) => sum + file.size, 0);

/** @type {(choice: Choice) => void} */
export function checkLimits(choice) {
  for (const [role, { noun, size, files }] of Object.entries(LIMITS)) {
    const item = choice[/** @type {keyof Choice} */ (role)];
    if (!item || (item.files.length <= files && sizeOf(item) <= size)) continue;
    const limit = item.files.length > files ? `${files.toLocaleString('en')} files` : `${size / MIB} MiB`;
    const forLog = role === 'evidence' ? ", or an exported log with 'tally report statement'" : '';
    throw new Unusable(
      `${item.name} is too large. ${noun} can have at most ${limit} on this page. If you chose the right one, ` +
        `verify it with the command 'tally verify'${forLog}.`,
    );
  }
}
