// Checks what a server says about two texts, by line and by key, and returns what to show.
import { differences, hasLines, hasParts, parse, written } from './json.js';
import { applyHunks, ownLines, refined } from './lines.js';
import { alignLists, isAlignment } from './lists.js';

/** @typedef {import('./json.js').Difference} Difference */
/** @typedef {import('./lines.js').Line} Line */
/** @typedef {{key: string, change: string, from?: string, to?: string, lines?: Line[], fromIndex?: number}} Key */
/** @typedef {(what: string) => void} Fault Reports what the server did, in words that a file's path completes. */

const SHORT_LIST = 8; // plain values, which read better as one value
const ALIGNED_DEPTH_MAX = 6; // each aligned list reads all that it contains

/** @param {unknown} from @param {unknown} to */
export const changeOf = (from, to) => (from === undefined ? 'added' : to === undefined ? 'removed' : 'changed');

/** @param {any} list @returns {any[]} */
export const listOf = (list) => (Array.isArray(list) ? list : []);

/** @param {any} text @param {((word: string) => string) | undefined} spell */
function respelt(text, spell) {
  try {
    return text === undefined ? undefined : written(parse(text, spell));
  } catch {
    return null;
  }
}

/**
 * Returns a key to show, and whether the server's `told` describes it.
 * @param {Difference} difference @param {any} told @param {(word: string) => string} [spell]
 * @returns {{shown: Key, agrees: boolean}}
 */
function checkKey({ key, from, to, fromIndex }, told, spell) {
  if (fromIndex !== undefined)
    return { shown: { key, change: 'moved', fromIndex }, agrees: told?.from_index === fromIndex };
  const change = changeOf(from, to);
  const [before = '', after = ''] = [from, to];
  if (typeof before === 'string' && typeof after === 'string' && [from, to].some(hasLines)) {
    const lines = applyHunks(before, after, told?.hunks);
    return { shown: { key, change, lines: lines ? refined(lines) : ownLines(before, after) }, agrees: lines !== null };
  }
  const [old, now] = [from, to].map((value) => (value === undefined ? undefined : written(value)));
  const agrees = Boolean(told) && respelt(told.from, spell) === old && respelt(told.to, spell) === now;
  return { shown: { key, change, from: old, to: now }, agrees };
}

/** @param {any} key */
const spelt = (key) => String(key).replace(/\\u00[01][A-F]/g, (code) => code.toLowerCase());

/**
 * Returns the keys to show, and whether the server listed exactly those.
 * @param {Difference[]} found @param {any} told @param {(word: string) => string} [spell]
 */
export function checkKeys(found, told, spell) {
  // A name can occur twice, because a removed element has its old index.
  const said = new Map();
  for (const one of listOf(told)) {
    const name = `${one?.change} ${spelt(one?.key)}`;
    said.set(name, [one, ...(said.get(name) ?? []).slice(0, 1)]);
  }
  let agrees = listOf(told).length === found.length;
  const keys = found.map((difference) => {
    const { key, from, to, fromIndex } = difference;
    const named = said.get(`${fromIndex === undefined ? changeOf(from, to) : 'moved'} ${spelt(key)}`) ?? [];
    for (const [at, one] of named.entries()) {
      const checked = checkKey(difference, one, spell);
      if (!checked.agrees) continue;
      named.splice(at, 1);
      return checked.shown;
    }
    agrees = false;
    return checkKey(difference, undefined).shown;
  });
  return { keys, agrees };
}

/** Compares two values under the server's alignments of their lists. @param {any} old @param {any} now @param {any} lists */
function alignedAsTold(old, now, lists) {
  const said = new Map(listOf(lists).map((one) => [spelt(one?.key), one]));
  let used = 0;
  const found = differences(old, now, false, (key, from, to) => {
    if (!isAlignment(said.get(spelt(key)), from.length, to.length)) return undefined;
    used++;
    return said.get(spelt(key));
  });
  return { ...found, valid: used === listOf(lists).length };
}

/** @type {import('./json.js').Aligner} */
const ownAlignment = (key, from, to) =>
  key.split('[').length <= ALIGNED_DEPTH_MAX && [from, to].some((list) => hasParts(list) || list.length > SHORT_LIST)
    ? alignLists(from.map(written), to.map(written))
    : undefined;

/** @param {{keys: Difference[], reordered: boolean}} found */
const kindOf = ({ keys, reordered }) => (reordered ? 'order' : keys.length > 0 ? 'keys' : 'formatting');

/** The number of characters to read. @param {{keys: Difference[]}} found */
const lengthOf = ({ keys }) =>
  keys.reduce((sum, { key, from = '', to = '' }) => sum + key.length + written(from).length + written(to).length, 0);

/** A diff by key is optional, because the lines show everything. @param {string} before @param {string} after @param {any} told @param {Fault} fault */
function checkJson(before, after, told, fault) {
  const byKey = ['keys', 'order', 'formatting'].includes(told?.json);
  try {
    const [old, now] = [parse(before), parse(after)];
    if (!byKey) return {};
    const found = alignedAsTold(old, now, told.lists);
    const { keys, agrees } = checkKeys(found.keys, told.keys);
    const isTrue = found.valid && agrees && kindOf(found) === told.json;
    if (!found.valid) fault('reported a wrong alignment of a list in');
    else if (!isTrue) fault('reported wrong keys or values of');
    // A valid alignment can still bury one change among many, so it must not be much worse than the browser's own.
    const own = differences(old, now, false, ownAlignment);
    if (isTrue && lengthOf(found) <= 2 * lengthOf(own)) return { json: kindOf(found), keys };
    return { json: kindOf(own), keys: checkKeys(own.keys, told.keys).keys };
  } catch (/** @type {any} */ error) {
    if (error.cause !== 'duplicate_keys') return {};
    if (byKey) fault('did not report the duplicate keys of');
    return { json: 'duplicate_keys' };
  }
}

/**
 * The result is complete whatever the server has told.
 * @param {string} before @param {string} after @param {boolean} isJson Both texts are versions of a JSON file.
 * @param {any} told A CONTENT or a VIEW. @param {Fault} fault
 * @returns {{lines: Line[], json?: string, keys?: Key[]}}
 */
export function checkTexts(before, after, isJson, told, fault) {
  const lines = applyHunks(before, after, told?.hunks);
  if (told?.state === 'shown' && !lines) fault('reported wrong lines of');
  if (told?.state !== 'shown' && told?.reason !== 'unreadable') fault('did not report the lines of');
  return {
    lines: lines ? refined(lines) : ownLines(before, after),
    ...(isJson && checkJson(before, after, told, fault)),
  };
}
