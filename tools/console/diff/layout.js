// Decides which parts of a diff are shown at first. Whatever is folded is folded around the changes: unchanged lines,
// the unchanged parts of a long line, and the end of a change so long that it would displace the others.
import { align } from './align.js';

/** @typedef {import('./lines.js').Line} Line */
/** @typedef {{start: number, end: number, changed: boolean, folded?: boolean}} Piece A range of a line's text. */

const CONTEXT = 3; // unchanged lines on each side of a change
const CONTEXT_CHARACTERS = 100;
const LONG_LINE = 600; // characters
const ROW_CHARACTERS = 130;
const CHANGE_MIN = 8; // rows of each change that are never folded
const CHANGE_CHARACTERS_MAX = 4000;
export const STEP = 300; // rows

// A word, or one character with its marks. Chinese and Japanese have no spaces, and a very long word counts as several.
const LETTER = String.raw`(?![\p{sc=Han}\p{sc=Hira}\p{sc=Kana}])[\p{L}\p{N}]`;
const MARKS = String.raw`[\p{M}\p{Emoji_Modifier}\p{Join_Control}\u{e0020}-\u{e007f}]{0,16}`;
const WORD = new RegExp(
  String.raw`\d{1,20}\.\d{1,20}|(?:${LETTER}${MARKS}){1,40}|\p{RI}{2}|[^]${MARKS}(?:(?<=\u200d)\p{ExtPict}${MARKS}){0,8}`,
  'gu',
);

/** The words of a text, with the offset of each and of the end. @param {string} text @param {number} start @param {number} end */
function wordsOf(text, start, end) {
  const words = text.slice(start, end).match(WORD) ?? [];
  const offsets = [start];
  for (const word of words) offsets.push((start += word.length));
  return { words, offsets };
}

/** Moves a position back to the start of a word. @param {string} text @param {number} at */
function wordStart(text, at) {
  if (at <= 0 || at >= text.length) return Math.max(0, Math.min(at, text.length));
  const { offsets } = wordsOf(text, Math.max(0, at - 80), at + 2);
  return Number(offsets.filter((offset) => offset <= at).at(-1));
}

/** The ranges of words in which two texts differ, as [start, end] in each. @param {string} old @param {string} now */
function changedRanges(old, now) {
  const most = Math.min(old.length, now.length);
  let [head, tail] = [0, 0];
  while (head < most && old[head] === now[head]) head++;
  while (head + tail < most && old[old.length - 1 - tail] === now[now.length - 1 - tail]) tail++;
  // Both texts are divided into words from the same place, which lies well before the first difference.
  const start = wordStart(old, head - 80);
  const kept = old.length - wordStart(old, old.length - tail + 160);
  const [a, b] = [old, now].map((text) => wordsOf(text, start, text.length - kept));
  const ranges = /** @type {number[][][]} */ ([[], []]);
  for (const { from, fromEnd, to, toEnd } of align(a.words, b.words)) {
    const found = [
      [a.offsets[from], a.offsets[fromEnd]],
      [b.offsets[to], b.offsets[toEnd]],
    ];
    // Two changes with only a space or a sign between them read better as one.
    const joins = found[0][0] - (ranges[0].at(-1)?.[1] ?? -Infinity) <= 1;
    ranges.forEach((side, i) => (joins ? (side[side.length - 1][1] = found[i][1]) : side.push(found[i])));
  }
  return ranges;
}

/** @param {Line} line */
export const bare = ({ text }) => text.replace(/\n$/, '');

/**
 * Gives each line its part of the ranges, which refer to the lines as one text.
 * @param {Line[]} lines @param {number[][]} ranges @param {Map<Line, number[][]>} found
 */
function distribute(lines, ranges, found) {
  let [offset, first] = [0, 0];
  for (const line of lines) {
    const [size, own] = [bare(line).length, /** @type {number[][]} */ ([])];
    while (ranges[first]?.[1] < offset) first++;
    for (let i = first; ranges[i]?.[0] <= offset + size; i++)
      own.push([Math.max(ranges[i][0] - offset, 0), Math.min(ranges[i][1] - offset, size)]);
    found.set(line, own);
    offset += size + 1;
  }
}

/**
 * Maps each line of a replacement to the removed and the added lines that are compared by word: one of each if they
 * are equally many, and otherwise all.
 * @param {Line[]} lines
 */
function replacementsOf(lines) {
  /** @type {Map<Line, Line[][]>} */
  const replacements = new Map();
  for (let start = 0, middle, end; start < lines.length; start = Math.max(end, start + 1)) {
    for (middle = start; lines[middle]?.op === '-';) middle++;
    for (end = middle; lines[end]?.op === '+';) end++;
    if (start === middle || middle === end) continue;
    const [old, now] = [lines.slice(start, middle), lines.slice(middle, end)];
    for (const sides of old.length === now.length ? old.map((line, i) => [[line], [now[i]]]) : [[old, now]])
      for (const line of sides.flat()) replacements.set(line, sides);
  }
  return replacements;
}

/** Folds the middle of a long piece. @param {string} text @param {Piece} piece @returns {Piece[]} */
function cut(text, piece) {
  const { start, end, changed } = piece;
  if (text.length <= LONG_LINE || (changed && end - start <= CHANGE_CHARACTERS_MAX)) return [piece];
  const whole = start === 0 && end === text.length;
  const before = changed ? CHANGE_CHARACTERS_MAX / 2 : start > 0 || whole ? CONTEXT_CHARACTERS : 0;
  const after = changed || whole || end < text.length ? CONTEXT_CHARACTERS : 0;
  const [first, last] = [before ? wordStart(text, start + before) : start, after ? wordStart(text, end - after) : end];
  if (last - first < CONTEXT_CHARACTERS) return [piece];
  return [
    { start, end: first, changed },
    { start: first, end: last, changed, folded: true },
    { start: last, end, changed },
  ];
}

/** @param {string} text @param {number[][]} ranges What has changed. An empty range is the place of the other side's words. */
function piecesOf(text, ranges) {
  const edges = [0, ...ranges.flat(), text.length];
  return edges
    .slice(1)
    .flatMap((end, i) => cut(text, { start: edges[i], end, changed: i % 2 === 1 }))
    .filter(({ start, end }) => start < end);
}

/** The runs of consecutive lines with the same operation. @param {Line[]} lines */
function runsOf(lines) {
  const runs = /** @type {Line[][]} */ ([]);
  lines.forEach((line, i) => (line.op === lines[i - 1]?.op ? runs[runs.length - 1].push(line) : runs.push([line])));
  return runs;
}

/**
 * `rows` has lines, and lists of folded lines with one operation. `size` and `cost` are the work of showing them, in
 * rows of the screen. Words are compared only when a line is needed.
 * @param {Line[]} lines
 */
export function layoutOf(lines) {
  const replacements = replacementsOf(lines);
  /** @type {Map<Line, number[][]>} */
  const ranges = new Map();
  /** @param {Line} line */
  function pieces(line) {
    const [text, sides] = [bare(line), replacements.get(line)];
    if (sides && !ranges.has(line)) {
      const [old, now] = sides.map((side) => side.map(bare).join('\n'));
      changedRanges(old, now).forEach((found, i) => distribute(sides[i], found, ranges));
    }
    return piecesOf(text, ranges.get(line) ?? (line.op === ' ' ? [] : [[0, text.length]]));
  }
  /** @param {Line | Line[]} row */
  function cost(row) {
    if (Array.isArray(row)) return 1;
    if (row.text.length <= LONG_LINE) return Math.max(1, row.text.length / ROW_CHARACTERS);
    return pieces(row).reduce((sum, { start, end, folded }) => sum + (folded ? 0 : end - start), 0) / ROW_CHARACTERS;
  }
  const runs = runsOf(lines);
  const changes = runs.filter(([{ op }]) => op !== ' ');
  const fits = changes.reduce((sum, run) => sum + run.length, 0) <= STEP;
  const share = fits ? Infinity : Math.max(CHANGE_MIN, Math.floor(STEP / changes.length) - 3 * CONTEXT);
  const rows = runs.flatMap((run, i) => {
    const kept = run[0].op === ' ';
    const first = !kept ? share : i > 0 ? CONTEXT : 0;
    const last = run.length - (kept && i < runs.length - 1 ? CONTEXT : 0);
    return last - first > CONTEXT ? [...run.slice(0, first), run.slice(first, last), ...run.slice(last)] : run;
  });
  let size = 0;
  for (let i = 0; i < rows.length && size < STEP; i++) size += cost(rows[i]);
  /** The text that a line replaces or is replaced by, if that is one line. @param {Line} line */
  function partner(line) {
    const other = replacements.get(line)?.[line.op === '-' ? 1 : 0];
    return other?.length === 1 ? bare(other[0]) : undefined;
  }
  return { rows, size: Math.min(size, STEP), cost, pieces, partner };
}
