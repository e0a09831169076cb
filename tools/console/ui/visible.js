// Shows untrusted text so that a reader can see each of its characters. Unlike inert.js, it loses nothing: a hidden
// character (hidden.js) becomes a box with its name or code point.
import { splitHidden } from './hidden.js';
import { h } from './ui.js';

/** @type {Record<string, string>} */
const NAMES = { '\r': 'CR', '\n': 'LF', '\x1b': 'ESC' };

/** @param {string} character */
const nameOf = (character) =>
  NAMES[character] ?? `U+${character.codePointAt(0)?.toString(16).toUpperCase().padStart(4, '0')}`;

/** A box has a direction of its own, so that it does not decide the direction of its line. @param {string} run */
const marker = (run) =>
  run[0] === '\t'
    ? h.span({ class: 'blank', title: 'Tab' }, '\u21e5   '.repeat(run.length))
    : h.span({ class: 'invisible', title: 'Invisible character', dir: 'ltr' }, Array.from(run, nameOf).join(' '));

/**
 * Shows a text or a range of it. The spaces at the end of the text are shown too.
 * @param {string} text @param {boolean} [strict] As for splitHidden().
 */
export function visible(text, start = 0, end = text.length, strict = false) {
  let last = end;
  while (end === text.length && last > start && text[last - 1] === ' ') last--;
  return [
    splitHidden(text, start, last, strict).map((part, i) =>
      i % 2 ? part.match(/\t+|[^\t]+/g)?.map(marker) : part || null,
    ),
    last < end && h.span({ class: 'blank', title: 'Space' }, '\u00b7'.repeat(end - last)),
  ];
}

/** The same as plain text. @param {string} text */
export const visibleText = (text) =>
  splitHidden(text)
    .map((part, i) => (i % 2 ? Array.from(part, (one) => `<${nameOf(one)}>`).join('') : part))
    .join('');
