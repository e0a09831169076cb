// Verifies a server's hunks by applying them. The browser aligns only the lines that the server has left unaligned.
import { align } from './align.js';

/**
 * @typedef {object} Line
 * @property {string} op " ", "-" or "+".
 * @property {string} text With its line end.
 * @property {number} [from] Its number in the old text.
 * @property {number} [to] Its number in the new text.
 */

/** @param {string} text @returns {string[]} */
const split = (text) => text.match(/[^\n]*\n|[^\n]+/g) ?? [];

/**
 * Returns every line of both texts, or null unless the hunks (compare/compare.h) turn the old text into the new one.
 * @param {string} before @param {string} after @param {any} hunks @returns {Line[] | null}
 */
export function applyHunks(before, after, hunks) {
  const [old, now] = [split(before), split(after)];
  const lines = /** @type {Line[]} */ ([]);
  let [from, to] = [0, 0];
  /** @param {string} op @param {string | undefined} text */
  function take(op, text) {
    if (text === undefined || (op !== '+' && old[from] !== text) || (op !== '-' && now[to] !== text)) return false;
    lines.push({ op, text, from: op === '+' ? undefined : ++from, to: op === '-' ? undefined : ++to });
    return true;
  }
  /** @param {number} count */
  function skipTo(count) {
    while (from < count) if (!take(' ', old[from])) return false;
    return from === count;
  }
  /** @param {any} run */
  const applies = (run) =>
    [' ', '-', '+'].includes(run?.op) &&
    typeof run.text === 'string' &&
    split(run.text).every((text) => take(run.op, text));
  /** @param {any} hunk */
  const fits = (hunk) =>
    Array.isArray(hunk?.runs) && skipTo(hunk.from_line - 1) && hunk.to_line === to + 1 && hunk.runs.every(applies);
  return Array.isArray(hunks) && hunks.every(fits) && skipTo(old.length) && to === now.length ? lines : null;
}

/** @param {Line[]} old Removed lines. @param {Line[]} now The added lines that replace them. @param {Line[]} lines Receives both. */
function appendAligned(old, now, lines) {
  const edits = align(
    old.map(({ text }) => text),
    now.map(({ text }) => text),
  );
  let [from, to] = [0, 0];
  for (const edit of [...edits, { from: old.length, fromEnd: 0, toEnd: 0 }]) {
    while (from < edit.from) lines.push({ ...old[from++], op: ' ', to: now[to++].to });
    while (from < edit.fromEnd) lines.push(old[from++]);
    while (to < edit.toEnd) lines.push(now[to++]);
  }
}

/** Finds the unchanged lines within replacements, so that a coarse hunk cannot bury a change. @param {Line[]} lines */
export function refined(lines) {
  const result = /** @type {Line[]} */ ([]);
  for (let start = 0, end; start < lines.length; start = end + 1) {
    for (end = start; end < lines.length && lines[end].op !== ' ';) end++;
    const only = (/** @type {string} */ op) => lines.slice(start, end).filter((line) => line.op === op);
    if (start < end) appendAligned(only('-'), only('+'), result);
    if (end < lines.length) result.push(lines[end]);
  }
  return result;
}

/** The difference without a server's help. @param {string} before @param {string} after */
export const ownLines = (before, after) =>
  refined([
    ...split(before).map((text, i) => ({ op: '-', text, from: i + 1 })),
    ...split(after).map((text, i) => ({ op: '+', text, to: i + 1 })),
  ]);
