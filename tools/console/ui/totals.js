// The totals above a list. Each is a link to the part of the list that it counts.
import { grouped } from './mirrored.js';
import { h } from './ui.js';

/**
 * @typedef {object} Total
 * @property {string} text
 * @property {number | Promise<number>} count If the promise is rejected, the total is unknown, and never 0.
 * @property {string} href
 * @property {boolean} current The list shows this part.
 * @property {import('./ui.js').Tone} [tone] It applies if the count is not 0.
 */

/** @param {Total} total */
function totalLink({ text, count, href, current, tone }) {
  const number = h.b({ class: 'loading' }, '\u2026');
  const link = h.a({ href, 'aria-current': current && 'true' }, number, ' ', h.span(text));
  Promise.resolve(count).then(
    (value) => {
      number.replaceWith(h.b(grouped(value)));
      if (tone && value > 0) link.classList.add(tone);
    },
    (error) => number.replaceWith(h.b({ class: 'no', title: error.message }, 'Unknown')),
  );
  return link;
}

/** @param {Total[]} totals */
export const totalsBar = (totals) => h.nav({ class: 'totals', 'aria-label': 'Totals' }, totals.map(totalLink));
