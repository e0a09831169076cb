// Checks a server's diff (tools/tally/diff/diff.h) against the contents of two registrations.
//
// Every path, line and value in the result comes from those contents. The server only chooses how lines are aligned, so
// the result is complete even if the server lies or does not answer. The caller verifies the two records.
import { hex, tagged, unhex } from '../verify/bytes.js';
import { filesRoot } from './contents.js';
import { differences, hasLines, parse, shortest, written } from './json.js';
import { applyHunks, coarseLines } from './lines.js';
import { checkWeights } from './weights.js';

/** @typedef {import('./contents.js').Contents} Contents */
/** @typedef {import('./contents.js').Entry} Entry */
/** @typedef {import('./lines.js').Line} Line */
/** @typedef {{reason: string, side?: string}} Unknown Why something cannot be shown, and of which version. */
/** @typedef {{key: string, change: string, from?: string, to?: string, lines?: Line[]}} Key */
/**
 * @typedef {object} File
 * @property {string} path
 * @property {string} change "added", "changed" or "removed".
 * @property {Entry} [from]
 * @property {Entry} [to]
 * @property {Line[]} [lines] Absent if `unknown` is set.
 * @property {Unknown} [unknown]
 * @property {string} [newText] If only the old text is unknown.
 * @property {string} [json] "keys", "order", "formatting" or "duplicate_keys".
 * @property {Key[]} [keys]
 * @property {{keys?: Key[], unknown?: Unknown, other?: string}} [metadata] `other` is the file that it is compared with.
 */
/**
 * @typedef {object} Diff
 * @property {File[]} files
 * @property {number} [unchanged] The number of the other files.
 * @property {number} [inherited] The number of files that stay in use, because the newer version runs on the older one.
 * @property {Unknown} [unknown] Why no file can be named.
 * @property {import('./weights.js').Weights} weights
 * @property {string[]} faults What the server has omitted, added or altered. They contain untrusted text.
 */

/** @param {unknown} from @param {unknown} to */
const changeOf = (from, to) => (from === undefined ? 'added' : to === undefined ? 'removed' : 'changed');

/** @param {any} list @returns {any[]} */
const listOf = (list) => (Array.isArray(list) ? list : []);

/** @param {any} a @param {any} b */
const sameEntry = (a, b) => a?.sha256 === b?.sha256 && Number(a?.size ?? -1) === Number(b?.size ?? -1);

/** @param {any} text @param {((word: string) => string) | undefined} spell */
function respelt(text, spell) {
  try {
    return text === undefined ? undefined : written(parse(text, spell));
  } catch {
    return null;
  }
}

/**
 * Returns the keys to show, and whether the server listed exactly those.
 * @param {import('./json.js').Difference[]} found @param {any} told @param {(word: string) => string} [spell]
 */
function checkKeys(found, told, spell) {
  /** @param {any} one */
  const nameOf = (one) => `${one?.change} ${String(one?.key).replace(/\\u00[01][A-F]/g, (code) => code.toLowerCase())}`;
  const said = new Map(listOf(told).map((one) => [nameOf(one), one]));
  let agrees = listOf(told).length === found.length;
  /** @type {Key[]} */
  const keys = found.map(({ key, from, to }) => {
    const change = changeOf(from, to);
    const one = said.get(nameOf({ key, change }));
    const [before = '', after = ''] = [from, to];
    if (typeof before === 'string' && typeof after === 'string' && [from, to].some(hasLines)) {
      const lines = applyHunks(before, after, one?.hunks);
      agrees &&= lines !== null;
      return { key, change, lines: lines ?? coarseLines(before, after) };
    }
    const [old, now] = [from, to].map((value) => (value === undefined ? undefined : written(value)));
    agrees &&= Boolean(one) && respelt(one.from, spell) === old && respelt(one.to, spell) === now;
    return { key, change, from: old, to: now };
  });
  return { keys, agrees };
}

/** A diff by key is optional, because the lines show everything. @param {string} before @param {string} after @param {any} told @param {(what: string) => void} fault */
function checkJson(before, after, told, fault) {
  const byKey = ['keys', 'order', 'formatting'].includes(told?.json);
  try {
    const found = differences(parse(before), parse(after));
    if (!byKey) return {};
    const json = found.reordered ? 'order' : found.keys.length > 0 ? 'keys' : 'formatting';
    const { keys, agrees } = checkKeys(found.keys, told.keys);
    if (!agrees || json !== told.json) fault('reported wrong keys or values of');
    return { json, keys };
  } catch (/** @type {any} */ error) {
    if (error.cause !== 'duplicate_keys') return {};
    if (byKey) fault('did not report the duplicate keys of');
    return { json: 'duplicate_keys' };
  }
}

/** @param {Contents | undefined} from @param {Contents} to @param {File} file @param {any} told @param {(what: string) => void} fault */
async function checkContent(from, to, file, told, fault) {
  const absent = { value: '', reason: undefined };
  const [before, after] = await Promise.all([
    from && file.from ? from.text(file.path) : absent,
    file.to ? to.text(file.path) : absent,
  ]);
  if (after.value === undefined) return { unknown: { reason: after.reason, side: 'to' } };
  if (before.value === undefined)
    return { unknown: { reason: before.reason, side: 'from' }, newText: file.to && after.value };
  const lines = applyHunks(before.value, after.value, told?.hunks);
  if (told?.state === 'shown' && !lines) fault('reported wrong lines of');
  if (told?.state !== 'shown' && told?.reason !== 'unreadable') fault('did not report the lines of');
  const isJson = file.change === 'changed' && /\.json$/i.test(file.path);
  return {
    lines: lines ?? coarseLines(before.value, after.value),
    ...(isJson && checkJson(before.value, after.value, told, fault)),
  };
}

/**
 * @param {Contents | undefined} from @param {Contents} to @param {File} file @param {string | undefined} other
 * @param {any} told @param {(what: string) => void} fault
 */
async function checkMetadata(from, to, file, other, told, fault) {
  const absent = { value: new Map(), reason: undefined };
  const [before, after] = await Promise.all([
    from && (file.from || other) ? from.metadata(other ?? file.path) : absent,
    file.to ? to.metadata(file.path) : absent,
  ]);
  if (!after.value) return { unknown: { reason: after.reason, side: 'to' } };
  if (!before.value) return { unknown: { reason: before.reason, side: 'from' } };
  const { keys, agrees } = checkKeys(differences(before.value, after.value, true).keys, told?.keys, shortest);
  if (!agrees && !['too_large', 'unreadable'].includes(told?.reason)) fault('reported a wrong header of');
  return { keys, other };
}

/** The files whose entries differ, in the order of their paths. @param {Map<string, Entry>} old @param {Map<string, Entry>} now @returns {File[]} */
const changedFiles = (old, now) =>
  [...new Set([...old.keys(), ...now.keys()])]
    .filter((path) => !sameEntry(old.get(path), now.get(path)))
    .sort()
    .map((path) => ({ path, change: changeOf(old.get(path), now.get(path)), from: old.get(path), to: now.get(path) }));

/** @param {File[]} files @param {number} unchanged @param {any} told @param {string[]} faults */
function checkList(files, unchanged, told, faults) {
  const said = new Map(listOf(told?.changes).map((one) => [one?.path, one]));
  const paths = new Set(files.map(({ path }) => path));
  const count = faults.length;
  for (const { path, change, from, to } of files) {
    const one = said.get(path);
    if (!one) faults.push(`the server omitted the ${change} file ${path}`);
    else if (one.change !== change || !sameEntry(one.from, from) || !sameEntry(one.to, to))
      faults.push(`the server misreported the ${change} file ${path}`);
  }
  for (const path of said.keys()) if (!paths.has(path)) faults.push(`the server invented a change of ${path}`);
  const adds = listOf(told?.changes).length === files.length && Number(told?.unchanged ?? 0) === unchanged;
  const wrongState = files.length > 0 ? told?.state !== 'different' : !['same', 'different'].includes(told?.state);
  if (faults.length === count && (!adds || wrongState)) faults.push('the server miscounted the files');
}

/**
 * A model's only tensor file is often renamed with each version. Returns its old and its new path in that case.
 * @param {Contents | undefined} from @param {Contents} to @param {File[]} files
 */
async function renamedHeader(from, to, files) {
  const [old, now] = (await Promise.all([from?.headers(), to.headers()])).map((one) => [...(one?.value?.keys() ?? [])]);
  /** @param {string[]} paths @param {string} change */
  const is = (paths, change) =>
    paths.length === 1 && files.some((one) => one.path === paths[0] && one.change === change);
  return is(old, 'removed') && is(now, 'added') ? [old[0], now[0]] : [];
}

/**
 * @param {Contents | undefined} from @param {Contents} to @param {any} told @param {string[]} faults
 * @param {string} [skipped] The kind of change to leave out.
 * @returns {Promise<Omit<Diff, 'weights' | 'faults'>>}
 */
async function checkFiles(from, to, told, faults, skipped) {
  if (from?.artifact.manifest_root === to.artifact.manifest_root) {
    const unchanged = Number(to.artifact.file_count ?? 0);
    if (told) checkList([], unchanged, told.files, faults);
    return { files: [], unchanged };
  }
  const [old, now] = [from?.files ?? { value: new Map(), reason: undefined }, to.files];
  if (!old.value || !now.value) {
    if (from && filesRoot(from.registered.payload, from.artifact) === filesRoot(to.registered.payload, to.artifact))
      return { files: [], unchanged: Number(to.artifact.file_count ?? 0) };
    if (told?.files?.state === 'same') faults.push('the server reported the same files for different artifacts');
    return { files: [], unknown: { reason: String(now.reason ?? old.reason), side: now.value ? 'from' : 'to' } };
  }
  const all = changedFiles(old.value, now.value);
  const files = all.filter(({ change }) => change !== skipped);
  const unchanged = now.value.size - all.filter((file) => file.to).length;
  if (told && told.files?.reason !== 'unreadable') checkList(files, unchanged, told.files, faults);
  const said = new Map(listOf(told?.files?.changes).map((one) => [one?.path, one]));
  const [oldName, newName] = await renamedHeader(from, to, files);
  for (const file of files) {
    const one = said.get(file.path);
    const fault = (/** @type {string} */ what) => void (one && faults.push(`the server ${what} ${file.path}`));
    Object.assign(file, await checkContent(from, to, file, one?.content, fault));
    // The list of tensors is the author's word, so it must not make a withheld prompt pass for weights.
    if (!/\.(gguf|safetensors)$/i.test(file.path)) continue;
    if (file.unknown) file.unknown = { reason: 'binary' };
    file.metadata = { keys: [] };
    if (file.path === oldName) continue; // its header is compared with that of its successor
    file.metadata = await checkMetadata(
      from,
      to,
      file,
      file.path === newName ? oldName : undefined,
      one?.metadata,
      fault,
    );
  }
  return { files, unchanged, inherited: all.length - files.length };
}

/** @param {any} registered */
export const isPrompts = ({ payload }) => Boolean(payload.files_root && !payload.hosted);

/** @param {any} row @returns {string | undefined} */
export const rootOf = (row) => row?.event.artifacts?.[0]?.manifest_root;

/**
 * Returns the registration that a version runs on: that of the weights for prompts, and otherwise its own.
 * @param {any} registered @param {any[]} rows The registrations of its inputs.
 */
export async function sourceOf(registered, rows) {
  if (!isPrompts(registered)) return registered;
  for (const relation of ['REL_MERGES', 'REL_BASE']) {
    for (const ref of (registered.event.refs ?? []).filter((/** @type {any} */ { rel }) => rel === relation)) {
      const row = rows.find(({ hash }) => hash === ref.event_hash);
      const parts = [rootOf(row), registered.payload.files_root].map((one) => unhex(one ?? '', 32));
      if (parts.every(Boolean) && hex(await tagged('tally/prompts-root/v1', ...parts)) === rootOf(registered))
        return row;
    }
  }
  return undefined;
}

/** @param {Contents | undefined} side @param {any} told */
const names = (side, told) =>
  side?.registered.subject === told?.version &&
  side?.registered.hash === told?.event &&
  side?.artifact.manifest_root === told?.manifest_root;

/**
 * @param {Contents | undefined} from Without it, everything is added.
 * @param {Contents} to
 * @param {any} told The server's diff; undefined if it gave none.
 * @param {{same: boolean, compared: boolean}} [sources] Whether what they run on is the same, or has a diff of its own.
 * @returns {Promise<Diff>}
 */
export async function checkDiff(from, to, told, sources) {
  const faults = /** @type {string[]} */ ([]);
  if (told !== undefined && !(names(from, told?.from) && names(to, told?.to)))
    faults.push('the server compared other versions than those of this page');
  const [before, after] = [from, to].map((side) => side?.registered.payload.hosted);
  if (told && (told.hosted?.from !== before || told.hosted?.to !== after))
    faults.push('the server reported another hosted model than the registered one');
  // As in trim_files() of tools/tally/diff/diff.c.
  const [was, is] = [from, to].map((side) => Boolean(side && isPrompts(side.registered)));
  const skipped = was !== is && (sources?.same || sources?.compared) ? (is ? 'removed' : 'added') : undefined;
  const files = await checkFiles(from, to, told, faults, skipped);
  if (sources?.same && skipped === 'removed') {
    const weights = { state: 'same', text: 'same weights, on which this version runs', confirmed: true };
    if (told && told.weights?.state !== 'same')
      faults.push('the server reported other weights than the signed records');
    return { ...files, weights, faults };
  }
  const sameFiles = !files.unknown && files.files.every(({ lines }) => lines);
  const weights = await checkWeights(from, to, told?.weights, sameFiles, faults).catch(() => {
    faults.push('the description of the weights is malformed');
    return { state: 'unknown', text: 'cannot tell whether the weights differ', confirmed: false };
  });
  return { ...files, inherited: 0, weights, faults };
}
