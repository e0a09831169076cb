// Verifies a server's hunks by applying them, so that the browser needs no diff algorithm of its own.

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

/**
 * The difference without a server's help: everything from the first to the last differing line is replaced.
 * @param {string} before @param {string} after
 */
export function coarseLines(before, after) {
  const [old, now] = [split(before), split(after)];
  const most = Math.min(old.length, now.length);
  let [head, tail] = [0, 0];
  while (head < most && old[head] === now[head]) head++;
  while (head + tail < most && old.at(-1 - tail) === now.at(-1 - tail)) tail++;
  const middle = (/** @type {string[]} */ all) => all.slice(head, all.length - tail).join('');
  const runs = [
    { op: '-', text: middle(old) },
    { op: '+', text: middle(now) },
  ];
  return /** @type {Line[]} */ (applyHunks(before, after, [{ from_line: head + 1, to_line: head + 1, runs }]));
}
