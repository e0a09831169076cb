// Shows the lines of a diff as diff/layout.js has folded them. A long diff appears in steps.
import { bare, layoutOf, STEP } from '../diff/layout.js';
import { lookAlike } from '../ui/hidden.js';
import { button, h } from '../ui/ui.js';
import { visible } from '../ui/visible.js';
import { counted } from '../ui/words.js';

/** @typedef {import('../diff/lines.js').Line} Line */
/** @typedef {import('../diff/layout.js').Piece} Piece */

/** @type {Record<string, string[]>} */
const KINDS = { '+': ['added', '+'], '-': ['removed', '\u2212'], ' ': ['kept', ''] };

/**
 * Appends items to `place` in steps, with a button that says how many are left.
 * @template T
 * @param {HTMLElement} place @param {T[]} items @param {(item: T) => Node} show
 * @param {{size: number, rest: (left: T[]) => string, cost?: (item: T) => number}} steps
 */
export function inSteps(place, items, show, { size, rest, cost = () => 1 }) {
  const more = button('', step, 'link');
  const footer = h.div({ class: 'diff-more' }, more);
  let at = 0;
  function step() {
    for (let spent = 0; at < items.length && spent < size; spent += cost(items[at++])) place.append(show(items[at]));
    more.textContent = rest(items.slice(at));
    footer.hidden = at === items.length;
  }
  step();
  return footer;
}

/** The label of a fold. @param {number} count @param {string} unit @param {string} op */
const foldLabel = (count, unit, op) =>
  `Show ${counted(count, `${op === ' ' ? 'unchanged' : `more ${KINDS[op][0]}`} ${unit}`)}`;

/** The text of a line, with its changed words highlighted. @param {Line} line @param {Piece[]} pieces @param {string} [partner] */
function textView(line, pieces, partner) {
  const text = bare(line);
  const alike = partner !== undefined && lookAlike(text, partner);
  const highlights =
    alike || pieces.some(({ start, end, changed }) => !changed && text.slice(start, end).trim() !== '');
  /** @param {Piece} piece @returns {HTMLElement | unknown[]} */
  function show({ start, end, changed, folded }) {
    if (!folded) {
      const content = visible(text, start, end, alike && changed);
      return changed && highlights ? h.mark(content) : content;
    }
    const unfold = () => fold.replaceWith(h.span([show({ start, end, changed })]));
    const label = foldLabel(Array.from(text.slice(start, end)).length, 'character', changed ? line.op : ' ');
    const fold = h.span(
      { class: changed ? 'diff-cut changed' : 'diff-cut', dir: 'ltr' },
      button(label, unfold, 'link'),
    );
    return fold;
  }
  return pieces.map(show);
}

/** The work of showing the first step of a diff, in rows. @param {Line[]} lines */
export const sizeOf = (lines) => layoutOf(lines).size;

/**
 * @param {Line[]} lines
 * @param {boolean} [ends] Whether to point out a missing line end, which a changed value of a key always lacks.
 */
export function linesView(lines, ends = true) {
  const { rows, cost, pieces, partner } = layoutOf(lines);
  /** @param {Line | Line[]} row @returns {HTMLElement} */
  function show(row) {
    if (Array.isArray(row)) {
      const [{ op }] = row;
      const unfold = () => gap.replaceWith(block(row));
      const gap = h.div(
        { class: `diff-gap ${KINDS[op][0]}` },
        button(foldLabel(row.length, 'line', op), unfold, 'link'),
      );
      return gap;
    }
    const [kind, sign] = KINDS[row.op];
    const unended = ends && row.op !== ' ' && !row.text.endsWith('\n');
    return h.div(
      { class: `diff-line ${kind}` },
      [row.from, row.to].map((number) => h.span({ class: 'diff-number', 'aria-hidden': 'true' }, number)),
      h.span({ class: 'diff-sign' }, sign),
      h.code(
        { dir: 'auto' },
        textView(row, pieces(row), partner(row)),
        unended && h.span({ class: 'diff-unended', dir: 'ltr' }, 'no line end'),
      ),
    );
  }
  /** @param {(Line | Line[])[]} left */
  function rest(left) {
    const changed = left.flat().filter(({ op }) => op !== ' ').length;
    return changed > 0 ? `Show more (${counted(changed, 'changed line')} left)` : 'Show more';
  }
  /** @param {(Line | Line[])[]} some */
  function block(some) {
    const place = h.div();
    return h.div({ class: 'diff-lines' }, place, inSteps(place, some, show, { size: STEP, rest, cost }));
  }
  return block(rows);
}
