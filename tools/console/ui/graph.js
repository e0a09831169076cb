// A lineage graph of GET /v1/impact, as a picture and as text. Inputs are on the left, and their users on the right.
import { arrange, middle } from './layers.js';
import { subjectAddress, subjectLink, subjectName } from './names.js';
import { capitalised, h, svg } from './ui.js';

/** @typedef {{id: string, kind: string, role: string, serving: boolean}} Node */
/** @typedef {{from: string, to: string, how: string, text: string}} Edge `from` uses `to`. */
/** @typedef {{nodes: Node[], edges: Edge[], cut: boolean}} Graph */
/** @typedef {import('./layers.js').Slot} Slot */

const DRAWN_MAX = 30; // nodes
const [BOX, GAP, ROW] = [196, 100, 52]; // pixels
const LABEL_MAX = 24; // characters
const KINDS = new Map([
  ['base', 'Base model'],
  ['dataset', 'Data set'],
  ['run', 'Training run'],
]);
const DECLARED = ['base', 'trained_on', 'source', 'derived_from', 'run', 'code'];

/**
 * The nodes to draw: the subject, its far inputs with a finding, the paths to its serving users, and then
 * the nearest others.
 * @param {Graph} graph
 */
function nearest({ nodes, edges }) {
  /** @type {Map<string, string | null>} For each node, its neighbour on the way to the subject. */
  const parents = new Map(nodes.filter(({ role }) => role === 'subject').map(({ id }) => [id, null]));
  for (const id of parents.keys())
    for (const { from, to } of edges) {
      const other = from === id ? to : to === id ? from : id;
      if (!parents.has(other)) parents.set(other, id);
    }
  /** @param {string | null | undefined} id @returns {string[]} */
  const path = (id) => (id ? [...path(parents.get(id)), id] : []);
  const serving = nodes.filter((node) => node.serving).flatMap(({ id }) => path(id));
  const stopped = edges.filter(({ how }) => how === 'indirect').flatMap(({ to }) => path(to));
  const ids = [...new Set([...stopped, ...serving, ...parents.keys(), ...nodes.map(({ id }) => id)])].slice(0, DRAWN_MAX);
  return nodes.filter(({ id }) => ids.includes(id));
}

/** The end of a name tells versions apart, so the middle is left out. @param {string} text */
const short = (text) => (text.length > LABEL_MAX ? `${text.slice(0, LABEL_MAX - 9)}\u2026${text.slice(-8)}` : text);

/** @param {Slot} slot */
const leftOf = (slot) => 2 + slot.column * (BOX + GAP);

/** @param {Node} node @param {Slot} slot */
function box({ id, kind, role, serving }, slot) {
  const [x, y] = [leftOf(slot), slot.top + 5];
  return svg.a(
    { href: subjectAddress(id), tabindex: -1, class: `${role}${serving ? ' in-use' : ''}` },
    svg.title(id),
    svg.rect({ x, y, width: BOX, height: ROW - 10, rx: 6 }),
    svg.text({ x: x + 10, y: y + 18 }, short(subjectName(id))),
    svg.text(
      { x: x + 10, y: y + 34, class: 'kind' },
      KINDS.get(kind) ?? capitalised(kind),
      serving && svg.tspan(' \u00b7 serving'),
    ),
  );
}

/** @param {{edge: Edge, route: Slot[]}} line */
function line({ edge, route }) {
  const curves = route.slice(1).map((slot, i) => {
    const [bend, from, to] = [leftOf(slot) - GAP / 2, middle(route[i]), middle(slot)];
    return `C${bend} ${from} ${bend} ${to} ${leftOf(slot)} ${to}${slot.id ? '' : `h${BOX}`}`;
  });
  return svg.path(
    {
      d: `M${leftOf(route[0]) + BOX} ${middle(route[0])}${curves.join('')}`,
      class: !DECLARED.includes(edge.how) && 'indirect',
    },
    svg.title(`${subjectName(edge.from)} ${edge.text} ${subjectName(edge.to)}`),
  );
}

/** @param {Node[]} nodes @param {Edge[]} edges */
function picture(nodes, edges) {
  const ids = nodes.map(({ id }) => id);
  const { nodes: slots, routes, columns, height } = arrange(ids, edges, ROW);
  const width = columns * (BOX + GAP) - GAP + 4;
  const element = svg.svg(
    { viewBox: `0 0 ${width} ${height}`, width, 'aria-hidden': 'true' },
    routes.map(line),
    nodes.map((node, i) => box(node, slots[i])),
  );
  element.style.minWidth = `${Math.round(0.8 * width)}px`; // a narrower screen scrolls, and the text stays legible
  const label = 'Picture of the lineage; the same follows as text';
  return h.div({ class: 'lineage', role: 'group', 'aria-label': label, tabindex: 0 }, element);
}

/** @param {Graph} graph */
export function graphView(graph) {
  const nodes = nearest(graph);
  const ids = new Set(nodes.map(({ id }) => id));
  const edges = graph.edges.filter(({ from, to }) => ids.has(from) && ids.has(to));
  const gaps = [
    nodes.length < graph.nodes.length &&
      `The picture shows ${nodes.length} of the ${graph.nodes.length} items that the text lists.`,
    graph.cut && 'The lineage is larger than this: both the picture and the text leave some of it out.',
  ].filter(Boolean);
  if (graph.edges.length === 0 && !graph.cut)
    return h.p({ class: 'quiet' }, 'The ledger records nothing that this was built from, and no version that uses it.');
  return [
    gaps.length > 0 && h.p({ class: 'cut' }, gaps.join(' ')),
    picture(nodes, edges),
    h.p(
      { class: 'note' },
      'Each item uses those to its left.',
      edges.some(({ how }) => !DECLARED.includes(how)) &&
        ' A dashed line is another relation than a declared input, such as the same weights; the text names it.',
    ),
    h.details(
      h.summary('Show the lineage as text'),
      h.ul(
        { class: 'relations' },
        graph.edges.map(({ from, to, text }) => h.li(subjectLink(from), ` ${text} `, subjectLink(to))),
      ),
    ),
  ];
}
