// Draws the values of one metric over time. Positions are percentages, so the chart fits any width. They are only
// approximate; every number that is printed is the recorded text.
import { compare } from './decimals.js';
import { h, svg } from './ui.js';
import { counted, moment } from './words.js';

/**
 * @typedef {object} Point
 * @property {number} time In milliseconds.
 * @property {string} value A text of decimalText().
 * @property {number} series Only the points of one series are joined.
 * @property {boolean} breach Its report was a breach, which another metric may have caused.
 */

/** So many series have a style of their own, and the others share one. */
export const SERIES_MAX = 3;

/** @param {number} series */
const seriesClass = (series) => `series series-${Math.min(series, SERIES_MAX)}`;

/** A range that is empty, or exceeds a double, puts a value in the middle. @param {number} part @param {number} whole */
const percent = (part, whole) => `${Number.isFinite(part / whole) ? (100 * part) / whole : 50}%`;

/** @param {string} x @param {string} y @param {boolean} breach @param {string} [title] */
function marker(x, y, breach, title) {
  const shape = breach ? svg.path({ class: 'breach', d: 'M0 -6l6 10h-12z' }) : svg.circle({ r: 3 });
  return svg.svg({ x, y }, title && svg.title(title), shape);
}

/** @param {unknown} shape @param {unknown} text */
const key = (shape, text) => h.li(svg.svg({ 'aria-hidden': 'true' }, shape), text);
/** An item of a legend. @param {number} series @param {unknown} text */
export const seriesKey = (series, text) =>
  key(svg.g({ class: seriesClass(series) }, svg.line({ x1: 0, x2: '100%', y1: '50%', y2: '50%' })), text);
export const breachKey = () => key(marker('50%', '50%', true), 'The report was a breach');

/** @param {unknown} caption @param {Point[]} points At least one, oldest first. */
export function trendChart(caption, points) {
  const values = points.map(({ value }) => value).sort(compare);
  const [low, high] = [values[0], values[values.length - 1]];
  const [first, last] = [points[0], points[points.length - 1]];
  const x = (/** @type {Point} */ { time }) => percent(time - first.time, last.time - first.time);
  const y = (/** @type {Point} */ { value }) => percent(Number(high) - Number(value), Number(high) - Number(low));

  /** @param {number} series */
  function draw(series) {
    const own = points.filter((point) => point.series === series);
    return svg.g(
      { class: seriesClass(series) },
      own.slice(1).map((to, i) => svg.line({ x1: x(own[i]), y1: y(own[i]), x2: x(to), y2: y(to) })),
      own.map((one) => marker(x(one), y(one), one.breach, `${one.value} at ${moment(one.time).textContent}`)),
    );
  }
  const label = `${counted(points.length, 'value')} between ${low} and ${high}`;
  return h.figure(
    { class: 'chart trend' },
    h.figcaption(h.span(caption), h.span({ class: 'note' }, 'latest ', h.b(last.value))),
    h.div({ class: 'value-axis note', 'aria-hidden': 'true' }, h.span(high), compare(low, high) !== 0 && h.span(low)),
    svg.svg({ role: 'img', 'aria-label': label }, [...new Set(points.map(({ series }) => series))].map(draw)),
    h.div({ class: 'time-axis note' }, moment(first.time), last.time !== first.time && moment(last.time)),
  );
}
