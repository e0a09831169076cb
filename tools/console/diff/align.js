// Aligns two lists with Myers' algorithm, whose work is limited in proportion to their sizes. Lists that need more work
// are first divided at the items that occur once in each, as in a patience diff.

/** @typedef {{from: number, fromEnd: number, to: number, toEnd: number}} Edit Replaces a range of the old list. */

const STEPS_MIN = 20000;
const STEPS_PER_ITEM = 20;
const STEPS_MAX = 8e6;

/**
 * Follows the rounds back from the ends of both lists.
 * @param {Int32Array[]} rounds @param {number} removals Their total number.
 * @param {number} shift The start in the new list minus that in the old one. @returns {Edit[]}
 */
function editsOf(rounds, removals, shift) {
  const edits = /** @type {Edit[]} */ ([]);
  for (let d = rounds.length - 1, i = removals; d >= 0; d--) {
    const round = rounds[d];
    const adds = i === 0 || (i <= d && round[i - 1] < round[i]);
    if (!adds) i--;
    const [from, to] = [round[i], round[i] + shift - (2 * i - d)];
    const [fromEnd, toEnd] = adds ? [from, to + 1] : [from + 1, to];
    const next = edits.at(-1);
    if (next?.from === fromEnd && next.to === toEnd) Object.assign(next, { from, to });
    else edits.push({ from, fromEnd, to, toEnd });
  }
  return edits.reverse();
}

/** Leaves out the common start and end. @param {string[]} old @param {string[]} now @param {Edit} range @returns {Edit} */
function trimmed(old, now, { from, fromEnd, to, toEnd }) {
  for (; from < fromEnd && to < toEnd && old[from] === now[to]; to++) from++;
  for (; from < fromEnd && to < toEnd && old[fromEnd - 1] === now[toEnd - 1]; toEnd--) fromEnd--;
  return { from, fromEnd, to, toEnd };
}

/**
 * The fewest edits within a trimmed range, or undefined if finding them is too much work.
 * @param {string[]} old @param {string[]} now @param {Edit} range
 */
function fewestEdits(old, now, range) {
  const { from, fromEnd, to, toEnd } = range;
  const size = fromEnd - from + (toEnd - to);
  if (from === fromEnd || to === toEnd) return size > 0 ? [range] : [];
  let steps = size + Math.min(STEPS_MIN + STEPS_PER_ITEM * size, STEPS_MAX);
  // rounds[d][i] is the furthest position in the old list after d edits, of which i are removals.
  const rounds = /** @type {Int32Array[]} */ ([]);
  for (let d = 0; steps > 0; d++) {
    const [last, round] = [rounds[d - 1], new Int32Array(d + 1)];
    for (let i = 0; i <= d && steps-- > 0; i++) {
      let x = d === 0 ? from : i === 0 || (i < d && last[i - 1] < last[i]) ? last[i] : last[i - 1] + 1;
      let y = x - from + to - (2 * i - d);
      for (; x < fromEnd && y < toEnd && old[x] === now[y]; x++, y++) steps--;
      if (x === fromEnd && y === toEnd) return editsOf(rounds, i, to - from);
      round[i] = x;
    }
    rounds.push(round);
  }
  return undefined;
}

/** The position of each item of a range, or -1 if it has several. @param {string[]} list @param {number} start @param {number} end */
function positionsOf(list, start, end) {
  /** @type {Map<string, number>} */
  const positions = new Map();
  for (let i = start; i < end; i++) positions.set(list[i], positions.has(list[i]) ? -1 : i);
  return positions;
}

/**
 * The ranges between the longest series of items that occur once in each list, and in the same order.
 * @param {string[]} old @param {string[]} now @param {Edit} range @returns {Edit[]}
 */
function divided(old, now, range) {
  const [inOld, inNew] = [positionsOf(old, range.from, range.fromEnd), positionsOf(now, range.to, range.toEnd)];
  /** @typedef {{from: number, to: number, previous?: Anchor}} Anchor */
  const ends = /** @type {Anchor[]} */ ([]); // ends[n] is the earliest end of a series of n + 1 items
  for (const [item, from] of inOld) {
    const to = inNew.get(item) ?? -1;
    if (from < 0 || to < 0) continue;
    let [low, high] = [0, ends.length];
    while (low < high) {
      const middle = (low + high) >> 1;
      if (ends[middle].to < to) low = middle + 1;
      else high = middle;
    }
    ends[low] = { from, to, previous: ends[low - 1] };
  }
  const ranges = [];
  let { fromEnd, toEnd } = range;
  for (let anchor = ends.at(-1); anchor; anchor = anchor.previous) {
    ranges.push({ from: anchor.from + 1, fromEnd, to: anchor.to + 1, toEnd });
    [fromEnd, toEnd] = [anchor.from, anchor.to];
  }
  return [{ ...range, fromEnd, toEnd }, ...ranges.reverse()];
}

/**
 * Returns the edits that turn the old list into the new one; everything between them is equal. Where the lists differ
 * too much, an edit replaces items that may be equal.
 * @param {string[]} old @param {string[]} now @returns {Edit[]}
 */
export function align(old, now) {
  const whole = trimmed(old, now, { from: 0, fromEnd: old.length, to: 0, toEnd: now.length });
  return (
    fewestEdits(old, now, whole) ??
    divided(old, now, whole)
      .map((part) => trimmed(old, now, part))
      .flatMap((part) => fewestEdits(old, now, part) ?? part)
  );
}
