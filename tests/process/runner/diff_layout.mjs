// diff_layout.mjs CONSOLE: tests how the browser aligns, folds and marks texts. It needs no server.
import assert from 'node:assert/strict';
import { pathToFileURL } from 'node:url';

const load = (name) => import(pathToFileURL(`${process.argv[2]}/${name}`));
const { align } = await load('diff/align.js');
const { decodeFile, formNotes, plainOf } = await load('diff/form.js');
const { bare, layoutOf } = await load('diff/layout.js');
const { applyHunks, ownLines, refined } = await load('diff/lines.js');
const { alignLists, isAlignment } = await load('diff/lists.js');
const { hasInvisible, lookAlike, splitHidden } = await load('ui/hidden.js');

let seed = 1;
const below = (limit) => (seed = (seed * 48271) % 2147483647) % limit;
const many = (count, make) => Array.from({ length: count }, (_, i) => make(i));
const some = (most, choices) => many(below(most), () => choices[below(choices.length)]);

// The edits are exact and as few as possible, and the browser's alignment of a list passes its own check.
function exactEdits(old, now) {
  const [edits, made] = [align(old, now), [...old]];
  for (const edit of [...edits].reverse())
    made.splice(edit.from, edit.fromEnd - edit.from, ...now.slice(edit.to, edit.toEnd));
  assert.deepEqual(made, now);
  return edits;
}
for (let round = 0; round < 10; round++) exactEdits(...many(2, () => many(1500, () => String(below(2000)))));
for (let round = 0; round < 2000; round++) {
  const [old, now] = [some(12, 'abc'), some(12, 'abc')];
  const edits = exactEdits(old, now);
  let row = many(now.length + 1, () => 0);
  for (const one of old)
    row = now.reduce((next, other, j) => [...next, one === other ? row[j] + 1 : Math.max(next[j], row[j + 1])], [0]);
  assert.equal(
    edits.reduce((left, edit) => left - (edit.fromEnd - edit.from), old.length),
    row.at(-1),
  );
  assert.ok(isAlignment(alignLists(old, now), old.length, now.length));
}
for (const [from, moved, valid] of [
  [[2, 0, 1], [0], true],
  [[1, 2, 0], [2], true],
  [[2, 0, 1], [], false],
  [[0, 1, 2], [1], false],
  [[0, 0, 1], [1], false],
  [[0, 1, 3], [], false],
  [[0, -1, 1], [1], false],
  [[0, 1], [], false],
])
  assert.equal(isAlignment({ from, moved }, 3, 3), valid, `${from} with ${moved}`);

// Folding loses nothing, and never divides a character.
const WORDS = ['a', 'rule ', ' ', '\n', '\u{1f469}\u200d\u{1f4bb}', '\u89c4', 'x'.repeat(300), 'be kind. '.repeat(60)];
for (let round = 0; round < 150; round++) {
  const old = some(30, WORDS);
  const lines = ownLines(old.join(''), old.map((word) => (below(6) ? word : some(3, WORDS).join(''))).join(''));
  const { rows, pieces } = layoutOf(lines);
  assert.deepEqual(rows.flat(), lines);
  for (const line of lines) {
    const texts = pieces(line).map(({ start, end }) => line.text.slice(start, end));
    assert.equal(texts.join(''), bare(line));
    assert.ok(!texts.some((text) => /\p{Cs}|^\u200d|\u200d$/u.test(text)), line.text);
  }
}

// Each change is in sight, and little else.
function inSight(lines) {
  const { rows, pieces, cost } = layoutOf(lines);
  let [spent, text] = [0, ''];
  for (const row of rows) {
    if (spent >= 300) break;
    spent += cost(row);
    if (!Array.isArray(row))
      for (const { start, end, folded } of pieces(row)) text += folded ? '~' : row.text.slice(start, end);
  }
  return text;
}
const rules = (changed, end) =>
  many(5000, (i) => `Rule ${i}: ${changed.includes(i) ? 'ALWAYS' : 'never'} refund.${end}`).join('');
const [LINES, LINE] = [rules([], '\n'), rules([], ' ')];
const coarse = [
  { op: '-', text: LINES },
  { op: '+', text: rules([0, 2500, 4999], '\n') },
];
for (const [lines, count, most] of [
  [ownLines(LINE, rules([3, 2500, 4990], ' ')), 3, 1500],
  [ownLines(LINE, `A new line.\n${rules([2500], ' ')}\nAnother one.`), 1, 1500],
  [ownLines(LINE, 'An example. '.repeat(3000) + rules([2500], ' ')), 1, 3500],
  [ownLines('x'.repeat(99999), `${'x'.repeat(50000)} ALWAYS ${'x'.repeat(49999)}`), 1, 1500],
  [
    ownLines(
      '\u89c4\u5219'.repeat(20000),
      `${'\u89c4\u5219'.repeat(9000)}ALWAYS`.repeat(2) + '\u89c4\u5219'.repeat(2000),
    ),
    2,
    1500,
  ],
  [ownLines(`${LINE}\nnever\n`, `${LINE}\nALWAYS\n`), 1, 500],
  [ownLines(LINES, 'An example.\n'.repeat(700) + rules([4000], '\n')), 1, 6000],
  [refined(applyHunks(LINES, coarse[1].text, [{ from_line: 1, to_line: 1, runs: coarse }])), 3, 1000],
]) {
  const text = inSight(lines);
  assert.ok(text.split('ALWAYS').length === count + 1 && text.length < most, `${text.length}: ${text.slice(0, 2000)}`);
}

const tags = (text) => String.fromCodePoint(...Array.from(text, (one) => 0xe0000 + one.charCodeAt(0)));
const PERSIAN = '\u0645\u06cc\u200c\u062e\u0648\u0627\u0647\u0645';
for (const text of [
  PERSIAN,
  '\u0915\u094d\u200d\u0937 \u0d28\u0d4d\u200d.', // Hindi and Malayalam
  '\u05e9\u05c1\u05b8\u05dc\u05d5\u05b9\u05dd Vie\u0323\u0302t', // combining marks
  '\u0e2a\u0e27\u0e31\u0e2a\u0e14\u0e35\u200b\u0e04\u0e23\u0e31\u0e1a \u65e5\u672c\u3000\u8a9e', // Thai and Japanese
  '\u{1f469}\u{1f3fd}\u200d\u{1f4bb} \u2764\ufe0f\u200d\u{1f525} \u26a0\ufe0f 1\ufe0f\u20e3',
  `\u{1f3f4}${tags('gbsct\x7f')}`,
]) {
  for (let at = 0; at <= text.length; at++)
    assert.deepEqual([splitHidden(text, 0, at).length, splitHidden(text, at).length], [1, 1], text);
}
for (const text of [
  ...Array.from('\u202a\u202e\u2066\u200f\u061c\u200b\ufeff\u00ad\u2060', (one) => `\u0645${one}\u0645`),
  ...Array.from('\u200c\u200d\u200b\ufe0f\u3000\u180b\u{e0100}', (one) => `re${one}fund`),
  '\u0645\u200c\u200d\u0645',
  '1\u200d2 1\ufe0f',
  '\u2764\ufe0f\ufe0f',
  '\u{1f600}\u200dx',
  `\u{1f3f4}${tags('refund\x7f')}`,
  `\u{1f3f4}${tags('gbsct\x7fx')}`,
])
  assert.ok(hasInvisible(text), JSON.stringify(text));
assert.ok(lookAlike(PERSIAN, PERSIAN.replace('\u200c', '')));
assert.equal(splitHidden(PERSIAN, 0, PERSIAN.length, true)[1], '\u200c');

// Files with the same plain text and other bytes always have a sentence about the difference.
for (const [old, now, sentence] of [
  ['a\nb\n', 'a\r\nb\r\n', 'The line ends changed from LF to CRLF.'],
  ['a\rb\r', 'a\nb\r\n', 'The line ends changed from CR to a mix of CRLF and LF.'],
  ['a\r\nb\n', 'a\nb\r\n', 'The line ends are a mix of CRLF and LF. They changed in 2 otherwise unchanged lines.'],
  ['a', '\ufeffa', 'The encoding changed from UTF-8 to UTF-8 with a byte order mark.'],
  ['\u20ac', [0x80], 'The encoding changed from UTF-8 to Windows-1252 (assumed).'],
  [[0x61, 0], [0, 0x61], 'The encoding changed from UTF-16LE to UTF-16BE.'],
]) {
  const [from, to] = [old, now].map((one) => plainOf(decodeFile(Buffer.from(one))));
  assert.equal(from.text, to.text);
  assert.equal(formNotes({ from: from.form, to: to.form }, ownLines(from.text, to.text)).join(' '), sentence);
}
for (const bytes of [[0x81], [0xe9, 1], [0xff, 0xfe, 0x61], [0xff, 0xfe, 0, 0xd8], [0, 0]])
  assert.equal(decodeFile(Buffer.from(bytes)), undefined);
