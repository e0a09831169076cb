// Makes users' text safe to display. The DOM already keeps markup from running; these functions deal with characters
// that would hide or reorder the text around them. The set is that of lib/base/text/inert.c.
import { hasInvisible } from './hidden.js';

// eslint-disable-next-line no-control-regex
const ACTIVE = /[\0-\x08\x0b-\x1f\x7f-\x9f\u061c\u200e\u200f\u2028-\u202e\u2066-\u2069]/g;

/** Replaces control characters, except tabs and line breaks, with U+FFFD. @param {string} text */
export const inert = (text) => text.replaceAll('\r\n', '\n').replace(ACTIVE, '\ufffd');

/**
 * Decodes the name of a metric or group, in which characters outside ASCII are percent-encoded: "M%C3%A4nner" becomes
 * "Männer". Other percent signs, as in "top 10%20", are part of the name. Hidden characters stay encoded.
 * @param {string} name
 */
export const decodedName = (name) =>
  name.replace(/(?:%[89A-F][0-9A-F])+/g, (encoded) => {
    try {
      const text = decodeURIComponent(encoded);
      return hasInvisible(text) ? encoded : text;
    } catch {
      return encoded;
    }
  });
