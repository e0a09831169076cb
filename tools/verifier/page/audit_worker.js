// The worker that runs the second module (audit/main.c) on an exported log. It takes one AuditJob, and posts any number
// of {progress}, and then one of these:
//
//   {notLog}                 the evidence is something else
//   {description}            for a job without a period
//   {files}                  the statement
//   {refusal}                why there is none
import { commandOf } from './command.js';
import { resultOf } from './examine.js';
import { FileWindow } from './file_window.js';
import { LOG_LIMITS, isOfLog, logRootsOf } from './log_files.js';
import { MemoryFile, folderOf } from './system.js';

/**
 * @typedef {import('./choice.js').Item} Item
 * @typedef {import('./examine.js').Result} Result
 * @typedef {import('./system.js').Folder} Folder
 * @typedef {import('./system.js').Source} Source
 * @typedef {{from: string, to: string, environment: string}} Period `to` is exclusive; an empty text sets no limit.
 * @typedef {{module: WebAssembly.Module | Uint8Array<ArrayBuffer>, trust: Item, log: Item, period?: Period}} AuditJob
 * @typedef {{path: string, size: number, position: number}} Listed A file of a folder, or an entry of a zip file.
 * @typedef {{files: [string, Source][], others: string[], hasDocuments: boolean}} Opened
 *
 * @typedef {object} Refusal
 * @property {'memory' | 'unread' | 'size' | 'several' | 'archive' | 'level' | 'checkpoint' | 'fault' | 'other'} kind
 *   Only `checkpoint` and `fault` say something about the log.
 * @property {string[]} notes
 * @property {number} [status] The exit status of `tally`.
 * @property {number} [index] The record with the fault.
 */

const [NO_MEMORY, UNKNOWN_LEVEL] = [12, 26]; // exit statuses
const REPORT_EVERY_MS = 200;
const OUT = 'out';

class Refused extends Error {
  /** @param {Refusal} refusal */
  constructor(refusal) {
    super(refusal.kind);
    this.refusal = refusal;
  }
}

class Auditor {
  /** @param {WebAssembly.Module} module */
  constructor(module) {
    this.module = module;
    this.window = new FileWindow();
    /** @type {string | undefined} A file that the browser could not read, which the module would report as a fault. */
    this.unread = undefined;
    this.reportedMs = 0;
  }

  /** @type {(file: File) => Source} */
  sourceOf(file) {
    /** @type {Source['read']} */
    const read = (at, size) => {
      try {
        return this.window.read(file, at, size);
      } catch (error) {
        this.unread ??= `${file.name}: ${error}`;
        throw error;
      }
    };
    return { size: file.size, read };
  }

  /** @type {(done: bigint, total: bigint) => void} */
  report(done, total) {
    if (done < total && Date.now() < this.reportedMs + REPORT_EVERY_MS) return;
    this.reportedMs = Date.now();
    postMessage({ progress: { done: Number(done), total: Number(total) } });
  }

  /**
   * Runs a command, and refuses if it fails. `kind` is for a failure that has no other explanation.
   * @type {(files: [string, Source][], words: string[], kind: Refusal['kind']) => Promise<Result>}
   */
  async run(files, words, kind) {
    const outcome = await commandOf(this.module, folderOf(files), { progress: this.report.bind(this) })(words);
    const { status } = outcome;
    if (status === NO_MEMORY) throw new Refused({ kind: 'memory', status, notes: [] });
    if (this.unread) throw new Refused({ kind: 'unread', notes: [this.unread] });
    const result = resultOf(outcome);
    if (status === 0) return result;
    const fault = result.json?.fault;
    const notes = fault ? [fault.message] : result.notes;
    if (status === UNKNOWN_LEVEL) throw new Refused({ kind: 'level', status, notes });
    throw new Refused({ kind: fault ? 'fault' : kind, status, index: fault?.index, notes });
  }

  /**
   * A zip file that cannot be listed has no entries; the verifier of packs explains its damage.
   * @type {(zip: [string, Source]) => Promise<Listed[]>}
   */
  async entriesOf(zip) {
    try {
      /** @type {{name: string | null, size: number}[]} */
      const entries = (await this.run([zip], ['entries', zip[0]], 'archive')).json.entries;
      // Some programs for Windows write backslashes.
      return entries.map(({ name, size }, position) => ({ path: name?.replaceAll('\\', '/') ?? '?', size, position }));
    } catch (error) {
      if (error instanceof Refused && error.refusal.kind === 'archive') return [];
      throw error;
    }
  }

  /** @type {(zip: [string, Source], wanted: Listed[]) => Promise<Source[]>} */
  async extract(zip, wanted) {
    const positions = wanted.map(({ position }) => String(position));
    const folder = outputOf(await this.run([zip], ['extract', zip[0], `.scratch/${OUT}`, ...positions], 'archive'));
    return positions.map((position) => /** @type {Source} */ (folder.get(position)));
  }

  /**
   * Returns the files of the log, below log/, or null if the item has no log.
   * @type {(item: Item, withDocuments: boolean) => Promise<Opened | null>}
   */
  async open({ name, files }, withDocuments) {
    /** @type {[string, Source] | null} */
    const zip = files[0].path === name ? ['log.zip', this.sourceOf(files[0].file)] : null;
    const listed = zip
      ? await this.entriesOf(zip)
      : files.map(({ path, file }, position) => ({ path, size: file.size, position }));
    const [root, ...further] = logRootsOf(listed.map(({ path }) => path));
    if (root === undefined) return null;
    if (further.length > 0) throw new Refused({ kind: 'several', notes: [root, ...further].sort() });
    const own = listed.filter(({ path }) => isOfLog(root, path));
    checkSize(own);
    const wanted = own.filter(({ path }) => withDocuments || !path.startsWith(`${root}documents/`));
    const sources = zip
      ? await this.extract(zip, wanted)
      : wanted.map(({ position }) => this.sourceOf(files[position].file));
    return {
      files: wanted.map(({ path }, i) => [`log/${path.slice(root.length)}`, sources[i]]),
      others: listed.map(({ path }) => path).filter((path) => !isOfLog(root, path) && !path.endsWith('/')),
      hasDocuments: own.some(({ path }) => path.startsWith(`${root}documents/`)),
    };
  }
}

/** @type {(result: Result) => Folder} */
const outputOf = ({ scratch }) => /** @type {Folder} */ (scratch?.get(OUT));

/** @type {(what: string, count: number, limit: number) => void} */
function checkLimit(what, count, limit) {
  const [has, may] = [count, limit].map((number) => number.toLocaleString('en'));
  if (count > limit) throw new Refused({ kind: 'size', notes: [`It has ${has} ${what}, and the limit is ${may}.`] });
}

/** @type {(files: Listed[]) => void} */
function checkSize(files) {
  const size = files.reduce((sum, file) => sum + file.size, 0);
  checkLimit('files', files.length, LOG_LIMITS.files);
  checkLimit('MiB', Math.ceil(size / 2 ** 20), LOG_LIMITS.size / 2 ** 20);
}

/** @param {AuditJob} job */
async function performAudit({ module, trust, log, period }) {
  const auditor = new Auditor(module instanceof Uint8Array ? await WebAssembly.compile(module) : module);
  const opened = await auditor.open(log, period !== undefined);
  if (!opened) return { notLog: true };
  const trustPath = `trust/${trust.name}`;
  /** @type {[string, Source][]} */
  const files = [...opened.files, [trustPath, new MemoryFile(new Uint8Array(await trust.files[0].file.arrayBuffer()))]];
  if (!period) {
    const { json } = await auditor.run(files, ['describe', 'log', trustPath, String(LOG_LIMITS.records)], 'checkpoint');
    checkLimit('records', json.records, LOG_LIMITS.records);
    return { description: { ...json, others: opened.others, hasDocuments: opened.hasDocuments } };
  }
  const { from, to, environment } = period;
  const words = ['statement', 'log', trustPath, from, to, `.scratch/${OUT}`, ...(environment ? [environment] : [])];
  const written = /** @type {Map<string, Source>} */ (outputOf(await auditor.run(files, words, 'other')));
  return { files: new Map([...written].map(([name, file]) => [name, file.read(0, file.size)])) };
}

/** @type {(error: Error) => Refusal} */
function refusalOf(error) {
  if (error instanceof Refused) return error.refusal;
  // The browser throws a RangeError when it cannot allocate a buffer or the module's memory.
  return { kind: error instanceof RangeError ? 'memory' : 'other', notes: [`${error.name}: ${error.message}`] };
}

addEventListener('message', ({ data }) =>
  performAudit(data).then(
    (result) => postMessage(result),
    (error) => postMessage({ refusal: refusalOf(error) }),
  ),
);
