// Draws the values of one metric over time. Positions are percentages, so the chart fits any width. They are only
// approximate; every number that is printed is the recorded text.
import { compare } from './decimals.js';
import { h, svg } from './ui.js';
import { counted, moment } from './words.js';

/**
 * @typedef {object} Point
 * @property {number} time In milliseconds.
 * @property {string} [value] A text of decimalText(). A point without it is drawn below the others, and is not joined.
 * @property {number} series Only the points of one series are joined.
 * @property {boolean} breach Its record was a breach or a failure, which another metric may have caused.
 */

/** So many series have a style of their own, and the others share one. */
export const SERIES_MAX = 3;

const MARKED_MAX = 60; // points of a chart; a longer one marks only its breaches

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
export const breachKey = (text = 'The report was a breach') => key(marker('50%', '50%', true), text);

/** @param {string} y */
const limitLine = (y) => svg.line({ class: 'limit-line', x1: 0, x2: '100%', y1: y, y2: y });

/** Joins many points with one element. @param {string[][]} positions Percentages. */
const polyline = (positions) =>
  svg.svg(
    { viewBox: '0 0 100 100', preserveAspectRatio: 'none' },
    svg.polyline({ points: positions.map((pair) => pair.map(parseFloat).join(',')).join(' ') }),
  );

/**
 * @param {unknown} caption @param {Point[]} points At least one, oldest first.
 * @param {{limits?: {value: string, text: string}[], description?: string}} [options] `description` is for a reader
 *   who cannot see the chart.
 */
export function trendChart(caption, points, { limits = [], description } = {}) {
  const values = points.flatMap(({ value }) => value ?? []);
  const latest = values.at(-1);
  const range = [...values.sort(compare), ...limits.map(({ value }) => value)].sort(compare);
  const [low, high] = [range[0], range[range.length - 1]];
  const [first, last] = [points[0], points[points.length - 1]];
  const x = (/** @type {Point} */ { time }) => percent(time - first.time, last.time - first.time);
  /** @param {{value?: string}} point */
  const y = ({ value }) =>
    latest && value === undefined ? '100%' : percent(Number(high) - Number(value), Number(high) - Number(low));
  /** @param {Point} point */
  const mark = (point) =>
    marker(x(point), y(point), point.breach, `${point.value ?? 'No value'} at ${moment(point.time).textContent}`);

  /** @param {number} series */
  function draw(series) {
    const own = points.filter((point) => point.series === series);
    const joined = own.filter(({ value }) => !latest || value !== undefined);
    const parts =
      points.length > MARKED_MAX && joined.length > 2
        ? [polyline(joined.map((point) => [x(point), y(point)]))]
        : [
            joined.slice(1).map((to, i) => svg.line({ x1: x(joined[i]), y1: y(joined[i]), x2: x(to), y2: y(to) })),
            own.filter(({ breach }) => !breach).map(mark),
          ];
    return svg.g({ class: seriesClass(series) }, parts);
  }
  const label = [
    description,
    latest && `${counted(values.length, 'value')} between ${values[0]} and ${values.at(-1)}`,
    ...limits.map(({ text }) => text),
  ];
  return h.figure(
    { class: latest ? 'chart trend' : 'chart trend outcomes' },
    h.figcaption(
      h.span(caption),
      limits.map(({ text }) =>
        h.span({ class: 'note limit-key' }, svg.svg({ 'aria-hidden': 'true' }, limitLine('50%')), text),
      ),
      latest && h.span({ class: 'note' }, 'latest ', h.b(latest)),
    ),
    h.div(
      { class: 'value-axis note', 'aria-hidden': 'true' },
      latest && [h.span(high), compare(low, high) !== 0 && h.span(low)],
    ),
    svg.svg(
      { role: 'img', 'aria-label': label.filter(Boolean).join('. ') },
      limits.map((limit) => limitLine(y(limit))),
      [...new Set(points.map(({ series }) => series))].map(draw),
      points.filter(({ breach }) => breach).map(mark),
    ),
    h.div({ class: 'time-axis note' }, moment(first.time), last.time !== first.time && moment(last.time)),
  );
}
