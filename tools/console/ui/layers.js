// Arranges a directed graph in columns, with each node to the right of the nodes that it uses. An edge that skips a
// column gets a slot there, so that it never passes behind a node and seems to end at it.

/** @typedef {{from: string, to: string}} Edge `from` uses `to`. */
/** @typedef {{id?: string, column: number, top: number, height: number, left: Slot[], right: Slot[]}} Slot */

const PASSAGE = 14; // the height of a slot that only an edge crosses

/**
 * An edge that closes a cycle, as between versions with the same weights, is ignored.
 * @param {string[]} ids @param {Edge[]} edges
 */
function columnsOf(ids, edges) {
  /** @type {Map<string, number>} */
  const columns = new Map();
  /** @type {string[]} */
  const inputsFirst = [];
  /** @param {string} id @returns {number} */
  function visit(id) {
    if (!columns.has(id)) {
      columns.set(id, -1);
      columns.set(id, 1 + Math.max(-1, ...edges.filter(({ from }) => from === id).map(({ to }) => visit(to))));
      inputsFirst.push(id);
    }
    return Number(columns.get(id));
  }
  ids.forEach(visit);
  for (const id of inputsFirst.reverse()) {
    const users = edges.filter(({ to }) => to === id).map(({ from }) => visit(from));
    const later = users.filter((column) => column > visit(id));
    if (later.length > 0) columns.set(id, Math.min(...later) - 1);
  }
  return columns;
}

/** Stacks the slots of a column around its middle. @param {Slot[]} slots @param {number} height */
function stack(slots, height) {
  let top = (height - slots.reduce((sum, slot) => sum + slot.height, 0)) / 2;
  for (const slot of slots) [slot.top, top] = [top, top + slot.height];
}

/** @param {Slot} slot */
export const middle = (slot) => slot.top + slot.height / 2;

/**
 * Returns a slot for each node, and for each edge the slots that it connects, from left to right.
 * @template {Edge} E @param {string[]} ids @param {E[]} edges @param {number} rowHeight
 */
export function arrange(ids, edges, rowHeight) {
  /** @type {Map<string, Slot>} */
  const slots = new Map();
  /** @param {string} key @param {number} [column] @param {string} [id] */
  const slotOf = (key, column = 0, id) => {
    const slot = slots.get(key) ?? { id, column, top: 0, height: id ? rowHeight : PASSAGE, left: [], right: [] };
    slots.set(key, slot);
    return slot;
  };
  const columnOf = columnsOf(ids, edges);
  const nodes = ids.map((id) => slotOf(id, columnOf.get(id), id));
  const routes = edges.map((edge) => {
    const [start, end] = [slotOf(edge.to), slotOf(edge.from)].sort((a, b) => a.column - b.column);
    const route = [start];
    for (let column = start.column + 1; column < end.column; column++)
      route.push(slotOf(`${start.id} ${column}`, column));
    route.push(end);
    route.slice(1).forEach((slot, i) => [slot.left.push(route[i]), route[i].right.push(slot)]);
    return { edge, route };
  });
  const count = 1 + Math.max(...columnOf.values());
  const columns = Array.from({ length: count }, (_, i) => [...slots.values()].filter(({ column }) => column === i));
  const height = Math.max(...columns.map((column) => column.reduce((sum, slot) => sum + slot.height, 0)));
  for (const column of columns) stack(column, height);
  // The last column keeps the order of `ids`. Each other slot moves near its users, which avoids most crossings.
  /** @param {Slot} slot */
  const pull = ({ right }) => (right.length > 0 ? right.reduce((sum, one) => sum + middle(one), 0) / right.length : 0);
  for (const column of columns.slice(0, -1).reverse())
    stack(
      column.sort((a, b) => pull(a) - pull(b)),
      height,
    );
  return { nodes, routes, columns: count, height };
}
