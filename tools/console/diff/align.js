// Aligns two lists with Myers' algorithm. The work is limited, so the time grows no faster than the lists.

/** @typedef {{from: number, fromEnd: number, to: number, toEnd: number}} Edit Replaces a range of the old list. */

const STEPS_MIN = 20000;
const STEPS_PER_ITEM = 20;
const STEPS_MAX = 8e6;

/**
 * Follows the rounds back from the ends of both lists.
 * @param {Int32Array[]} rounds @param {number} x @param {number} y @returns {Edit[]}
 */
function editsOf(rounds, x, y) {
  const edits = /** @type {Edit[]} */ ([]);
  for (let d = rounds.length - 1, i = (x - y + rounds.length) / 2; d >= 0; d--) {
    const round = rounds[d];
    const adds = i === 0 || (i <= d && round[i - 1] < round[i]);
    if (!adds) i--;
    const [from, to] = [round[i], round[i] - (2 * i - d)];
    const [fromEnd, toEnd] = adds ? [from, to + 1] : [from + 1, to];
    const next = edits.at(-1);
    if (next?.from === fromEnd && next.to === toEnd) Object.assign(next, { from, to });
    else edits.push({ from, fromEnd, to, toEnd });
  }
  return edits.reverse();
}

/**
 * Returns the edits that turn the old list into the new one; everything between them is equal. If the lists differ too
 * much, one edit replaces everything from the first to the last difference.
 * @param {string[]} old @param {string[]} now @returns {Edit[]}
 */
export function align(old, now) {
  let [head, oldEnd, newEnd] = [0, old.length, now.length];
  while (head < oldEnd && head < newEnd && old[head] === now[head]) head++;
  while (head < oldEnd && head < newEnd && old[oldEnd - 1] === now[newEnd - 1]) [oldEnd, newEnd] = [oldEnd - 1, newEnd - 1];
  if (head === oldEnd && head === newEnd) return [];
  const size = oldEnd + newEnd - 2 * head;
  let steps = head === oldEnd || head === newEnd ? 0 : size + Math.min(STEPS_MIN + STEPS_PER_ITEM * size, STEPS_MAX);
  // rounds[d][i] is the furthest position in the old list after d edits, of which i are removals.
  const rounds = /** @type {Int32Array[]} */ ([]);
  for (let d = 0; steps > 0; d++) {
    const [last, round] = [rounds[d - 1], new Int32Array(d + 1)];
    for (let i = 0; i <= d && steps-- > 0; i++) {
      let x = d === 0 ? head : i === 0 || (i < d && last[i - 1] < last[i]) ? last[i] : last[i - 1] + 1;
      let y = x - (2 * i - d);
      for (; x < oldEnd && y < newEnd && old[x] === now[y]; x++, y++) steps--;
      if (x === oldEnd && y === newEnd) return editsOf(rounds, x, y);
      round[i] = x;
    }
    rounds.push(round);
  }
  return [{ from: head, fromEnd: oldEnd, to: head, toEnd: newEnd }];
}
