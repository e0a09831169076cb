// Separates what a text file says from how it was saved: its encoding, its byte order mark and its line ends. The rules
// are those of VIEW and FORM in lib/auditor/diff/diff.h.
import { decode } from '../verify/bytes.js';

/** @typedef {{encoding: string, bom: boolean, line_ends: {end: string, lines: number}[]}} Form */
/** @typedef {{text: string, form: Form}} Plain The text has no byte order mark, and "\n" for each line end. */

/** @type {Record<string, string>} */
const ENDS = { '\n': 'LF', '\r\n': 'CRLF', '\r': 'CR' };
// eslint-disable-next-line no-control-regex
const BINARY = /[\0-\x08\x0e-\x1a\x80-\x9f]/;

/** The fixed rule for stored texts, from docs/spec/formats.md, "Contents of an artifact". @param {Uint8Array} bytes */
function storedEncoding([first, second]) {
  if ((first === 0xff && second === 0xfe) || second === 0) return 'UTF-16LE';
  return (first === 0xfe && second === 0xff) || first === 0 ? 'UTF-16BE' : 'Windows-1252';
}

/** Returns undefined unless the bytes are text. @param {Uint8Array} bytes */
export function decodeFile(bytes) {
  const utf8 = decode(bytes);
  if (utf8 !== null && !utf8.includes('\0')) return { text: utf8, encoding: 'UTF-8' };
  const encoding = storedEncoding(bytes);
  try {
    const text = new TextDecoder(encoding, { fatal: true, ignoreBOM: true }).decode(bytes);
    return BINARY.test(text) ? undefined : { text, encoding };
  } catch {
    return undefined;
  }
}

/** @param {{text: string, encoding: string}} decoded @returns {Plain} */
export function plainOf({ text, encoding }) {
  const form = /** @type {Form} */ ({ encoding, bom: text.startsWith('\ufeff'), line_ends: [] });
  const plain = text.slice(form.bom ? 1 : 0).replace(text.includes('\n') ? /\r?\n/g : /\r/g, (end) => {
    const last = form.line_ends.at(-1);
    if (last?.end === ENDS[end]) last.lines++;
    else form.line_ends.push({ end: ENDS[end], lines: 1 });
    return '\n';
  });
  return { text: plain, form };
}

/** @param {Form | undefined} form @param {any} told */
export const sameForm = (form, told) =>
  form === undefined
    ? told === undefined
    : form.encoding === told?.encoding &&
      form.bom === told.bom &&
      form.line_ends.length === told.line_ends?.length &&
      form.line_ends.every(({ end, lines }, i) => end === told.line_ends[i]?.end && lines === told.line_ends[i].lines);

/** @param {Form} form */
const encodingText = ({ encoding, bom }) =>
  encoding + (encoding === 'Windows-1252' ? ' (assumed)' : '') + (bom ? ' with a byte order mark' : '');

/** @param {Form} form */
function endsText({ line_ends: runs }) {
  const kinds = [...new Set(runs.map(({ end }) => end))].sort();
  return kinds.length > 1 ? `a mix of ${kinds.join(' and ')}` : kinds[0];
}

/** The number of unchanged lines whose line end differs. @param {Form} from @param {Form} to @param {import('./lines.js').Line[]} lines */
function otherEnds(from, to, lines) {
  const [old, now] = [from, to].map((form) =>
    form.line_ends.flatMap(({ end, lines: count }) => Array(count).fill(end)),
  );
  return lines.filter((line) => line.op === ' ' && old[Number(line.from) - 1] !== now[Number(line.to) - 1]).length;
}

/**
 * The sentences about what the lines do not show. There are none for an ordinary file.
 * @param {{from?: Form, to?: Form}} forms @param {import('./lines.js').Line[]} lines
 */
export function formNotes({ from, to }, lines) {
  const [old, now] = [from ?? to, to ?? from];
  if (!old || !now) return [];
  const notes = [];
  if (encodingText(old) !== encodingText(now))
    notes.push(`The encoding changed from ${encodingText(old)} to ${encodingText(now)}.`);
  else if (encodingText(now) !== 'UTF-8') notes.push(`The encoding is ${encodingText(now)}.`);
  const [before, after] = [old, now].map(endsText);
  if (before && after && before !== after) return [...notes, `The line ends changed from ${before} to ${after}.`];
  const ends = after ?? before ?? 'LF';
  if (ends !== 'LF' && (old === now || before !== after || ends.includes(' ')))
    notes.push(`The line ends are ${ends}.`);
  const count = old === now || !ends.includes(' ') ? 0 : otherEnds(old, now, lines);
  if (count > 0) notes.push(`They changed in ${count} otherwise unchanged ${count === 1 ? 'line' : 'lines'}.`);
  return notes;
}
