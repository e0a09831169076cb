// Finds the characters of a text that a reader cannot see: controls, invisible characters and unusual spaces.
//
// Some scripts and emoji are spelt with invisible characters. One of those counts as text only at a place where the
// spelling can need it, and never twice in a row. Bidirectional controls are always hidden characters.

/** @param {string} names */
const scripts = (names) => `[${names.replace(/(\w+) ?/g, String.raw`\p{sc=$1}`)}]`;
const JOINING = scripts(
  'Arab Syrc Nkoo Mand Mong Adlm Rohg Deva Beng Guru Gujr Orya Taml Telu Knda Mlym Sinh Tibt Mymr Khmr',
);
const UNSPACED = scripts('Thai Laoo Khmr Mymr');
const WIDE = String.raw`[\p{sc=Han}\p{sc=Hira}\p{sc=Kana}\p{sc=Hang}\u3001-\u3011\u30fc\uff01-\uff60]`;
const MARKS = String.raw`(?:(?!\p{DI})\p{M}){0,3}`;
const SPELLING = [
  String.raw`(?<=(?!\p{DI})${JOINING}${MARKS})[\u200c\u200d](?!\p{DI})`,
  String.raw`(?<=${UNSPACED})\u200b(?=${UNSPACED})`,
  String.raw`(?<=[\u1820-\u18aa])[\u180b-\u180f]`, // Mongolian variants
  String.raw`(?<=${WIDE})\u3000(?=\S)|(?<!\s)\u3000(?=${WIDE})`,
  String.raw`[\u0600-\u0605\u06dd\u070f\u0890\u0891\u08e2]`, // format characters that have a shape
  String.raw`(?<=\p{ExtPict}[\ufe0f\p{Emoji_Modifier}]?)\u200d(?=\p{ExtPict})`,
  String.raw`(?<=\p{ExtPict})[\ufe0e\ufe0f]|(?<=[#*0-9])\ufe0f(?=\u20e3)`,
  // Tags can spell any hidden text, so only those of the three standard flags count.
  ...['gbeng', 'gbsct', 'gbwls'].map((name) => {
    const tags = String.fromCodePoint(...Array.from(`${name}\x7f`, (one) => 0xe0000 + one.charCodeAt(0)));
    return String.raw`(?<=\u{1f3f4})${tags}`;
  }),
].join('|');
const HIDDEN = String.raw`(?! )[\p{Cc}\p{Cf}\p{Co}\p{Cs}\p{Z}\p{DI}\p{Noncharacter_Code_Point}\u2800\ufffc]`;
const CANDIDATE = new RegExp(`(?=${HIDDEN})(?:(${SPELLING})|[^])`, 'gu');
const CONTEXT = 32; // UTF-16 units on each side that can decide about a character

/**
 * Divides a range of a text into plain and hidden parts, which alternate. The first and the last are plain, and may be
 * empty.
 * @param {string} text @param {boolean} [strict] Characters that belong to the spelling are hidden ones too.
 */
export function splitHidden(text, start = 0, end = text.length, strict = false) {
  const offset = Math.max(0, start - CONTEXT);
  const parts = [];
  let at = start;
  for (const { 0: found, 1: spelling, index = 0 } of text.slice(offset, end + CONTEXT).matchAll(CANDIDATE)) {
    const [first, last] = [Math.max(offset + index, start), Math.min(offset + index + found.length, end)];
    if (first >= last || (spelling && !strict)) continue;
    if (first === at && parts.length > 0) parts[parts.length - 1] += text.slice(first, last);
    else parts.push(text.slice(at, first), text.slice(first, last));
    at = last;
  }
  return [...parts, text.slice(at, end)];
}

/** Does a line have hidden characters other than tabs and its line end? @param {string} line */
export const hasInvisible = (line) =>
  splitHidden(line.replace(/\r?\n$/, '')).some((part, i) => i % 2 === 1 && /[^\t]/.test(part));

/** Do two texts look the same, although they differ in the invisible characters of their spelling? @param {string} a @param {string} b */
export const lookAlike = (a, b) => a !== b && a.replace(/\p{DI}/gu, '') === b.replace(/\p{DI}/gu, '');
