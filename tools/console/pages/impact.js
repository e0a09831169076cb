// The "Used by" list and the lineage graph of a base, data set, piece of code or version. Both come from
// GET /v1/impact, which follows the same lineage as `tally check`.
import { askJson, askRoute } from '../api.js';
import { graphView } from '../ui/graph.js';
import { cursorList, grouped, mirrored, sourceNote } from '../ui/mirrored.js';
import { prose, subjectAddress, subjectLink } from '../ui/names.js';
import { confirmedNote } from './observed.js';
import { deferred, once } from '../ui/paging.js';
import { readRollbacks } from './serving.js';
import { reasonLabel, stateBadge } from '../ui/state.js';
import { badge, callout, capitalised, card, dataRow, dataTable, h } from '../ui/ui.js';

/** @typedef {any} Json A part of a response of GET /v1/impact. */
/** @typedef {import('../ui/graph.js').Graph} Graph */

const PAGE = 20;
const HEADINGS = ['Version', 'How it uses this', 'State'];
const NOT_FOUND = 404;
const CHECKPOINT_MS = 15000;
const WAYS = new Map([
  ['live', 'Live at'],
  ['rollout', 'Rolling out to'],
  ['observed', 'Observed at'],
  ['alias', 'Target of the alias'],
]);

/** The weaker relations of a version to the subject, as a label and as the end of a sentence about several. */
const RELATIONS = new Map([
  ['retracted', ['Retracted claim', 'named it in a registration that was retracted']],
  ['retracted_weights', ['Weights of a retracted version', 'had or built on the weights of such a version']],
  ['tested', ['Only tested', 'had it only as test data']],
]);

/** @param {string} subject */
export const hasUsers = (subject) => /^(base|code|dataset)\/[^/]+$/.test(subject);

/** @param {string} subject @param {string} cursor */
const askImpact = (subject, cursor) => askRoute('impact', { subject, limit: PAGE, cursor });

/** Reads only the graph of the inputs, which needs no search among all versions. @param {string} subject */
const askLineage = (subject) => askJson('lineage', { subject });

/**
 * Returns the query of a registered subject. The server's copy has a new registration after the next checkpoint, so
 * a missing one is at first a reason to wait.
 * @param {string} subject
 */
export function impactQuery(subject, ask = askImpact) {
  const patience = Date.now() + CHECKPOINT_MS;
  return (/** @type {string} */ cursor = '') =>
    ask(subject, cursor).catch((error) => {
      if (error.status !== NOT_FOUND || Date.now() > patience) throw error;
      throw Object.assign(new Error("the server's copy of the log does not have this registration yet"), {
        busy: true,
      });
    });
}

/** @param {Json} place Its name is endpoint/NAME or model/NAME@ALIAS. */
function placeView(place) {
  const { name, how } = place;
  const [subject, alias] = name.split('@');
  const link = alias ? h.a({ href: subjectAddress(subject) }, alias) : subjectLink(subject);
  return [h.b(`${WAYS.get(how) ?? how} `, link), confirmedNote([place])];
}

/** @param {Json} item @param {Json} answer @returns {Json[]} */
const placesOf = (item, answer) =>
  item.serving.filter((/** @type {Json} */ { environment }) => environment === answer.environment);

/** @param {Json} item */
function answersView(item) {
  if (item.answers.length === 0) return h.span({ class: 'quiet' }, 'Never approved, and not serving');
  /** @param {Json} answer */
  const view = (answer) => {
    const places = placesOf(item, answer);
    const context = { serving: places.length > 0, rolledBack: item.rolledBack };
    return h.li(
      { class: 'state' },
      h.div(stateBadge({ ...answer, version: item.version }, context), ` in ${answer.environment}`),
      places.map(placeView),
      !answer.may_run && places.length > 0 && h.div({ class: 'note' }, prose(answer.why)),
    );
  };
  return h.ul({ class: 'places' }, item.answers.map(view));
}

/** @param {number} count */
const versionCount = (count) => (count === 1 ? '1 version' : `${grouped(count)} versions`);

/** @param {Json} item */
const cells = (item) => [
  [subjectLink(item.version), h.div({ class: 'note' }, item.serving.length > 0 ? 'Serving' : 'Not serving')],
  [
    item.relation && h.div(badge('warning', RELATIONS.get(item.relation)?.[0] ?? item.relation)),
    prose(`${capitalised(item.use)}.`),
    item.link === 'by_others' && h.div({ class: 'note' }, 'Only somebody other than its makers states this.'),
  ],
  answersView(item),
];

/** @param {Json} item */
const isRefused = (item) =>
  item.answers.some((/** @type {Json} */ one) => !one.may_run && placesOf(item, one).length > 0);

/** @typedef {(cursor?: string, only?: string) => Promise<Json>} Load */

/** @param {Json} first */
function totalsView({ total, serving_total: serving, relations }) {
  const weaker = [...RELATIONS].filter(([name]) => relations[name] > 0);
  const uses = total === 1 ? 'uses' : 'use';
  const inUse = serving > 1 ? `${grouped(serving)} are` : `${serving || 'none'} is`;
  const parts = weaker.map(([name, [, text]]) => `${grouped(relations[name])} ${text}`);
  return h.p(
    { class: 'total' },
    `${versionCount(total)} ${weaker.length > 0 ? 'had a link to' : uses} this, and ${inUse} serving.`,
    weaker.length > 0 && ` Of these, ${new Intl.ListFormat('en-GB').format(parts)}.`,
  );
}

/** @param {Json[]} stops */
function stopsView(stops) {
  /** @param {Json} stop */
  const line = (stop) =>
    h.li(
      h.b(reasonLabel(stop)),
      `: ${versionCount(stop.versions)} of ${stop.models === 1 ? '1 model' : `${grouped(stop.models)} models`}`,
    );
  return stops.length > 0 && callout('danger', 'Serving, but not allowed to run', h.ul(stops.map(line)));
}

/** @param {Json} first @param {Load} load @param {string} [only] */
function userList(first, load, only) {
  const list = dataTable(HEADINGS, []);
  const view = (/** @type {Json} */ item) => dataRow(HEADINGS, cells(item), isRefused(item) && 'danger');
  const parts = { list, body: list.tBodies[0], view, more: 'Show more versions' };
  return cursorList(first, (cursor) => load(cursor, only), parts);
}

/** A control that fills `results`, unless there is nothing to choose. @param {Json} first @param {Load} load @param {HTMLElement} results */
function selection(first, load, results) {
  const choices = [...RELATIONS].filter(([name]) => first.relations[name] > 0).map(([name, [text]]) => [name, text]);
  if (choices.length > 0 && first.relations.input > 0) choices.unshift(['input', 'Has it as an input']);
  if (first.stops.length > 0) choices.unshift(['refused', 'Serving, but not allowed to run']);
  if (choices.length === 0 || !first.next) return null;
  const options = [['', 'All versions'], ...choices].map(([value, text]) => h.option({ value }, text));
  const select = h.select({ name: 'only' }, options);
  select.addEventListener('change', () => {
    const only = select.value;
    const view = (/** @type {Json} */ page) => userList(page, load, only);
    results.replaceChildren(mirrored('This selection', () => load('', only), view));
  });
  return h.label({ class: 'row note' }, 'Show', select);
}

/** @param {Json} first @param {Load} load */
function usersView(first, load) {
  if (first.total === 0) return [h.p('No registered version uses this.'), sourceNote(first)];
  const results = h.div(userList(first, load));
  return [stopsView(first.stops), totalsView(first), selection(first, load, results), results, sourceNote(first)];
}

/** @param {string} subject A registered base, data set, piece of code or version. */
export function impactCards(subject) {
  const query = once(() => impactQuery(subject));
  async function load(cursor = '', only = '') {
    const asked = only ? askRoute('impact', { subject, only, limit: PAGE, cursor }) : query()(cursor);
    const [page, marked] = await Promise.all([asked, readRollbacks()]);
    return { ...page, items: marked(page.items) };
  }
  const lineage = card({ title: 'Lineage', id: 'lineage' });
  lineage.hidden = true;
  /** @param {Json} first */
  const view = (first) => {
    lineage.append(h.div(graphView(first.graph)), sourceNote(first));
    lineage.hidden = false;
    return usersView(first, load);
  };
  const users = deferred(async () => mirrored('What uses this, and its lineage,', load, view));
  return [card({ title: 'Used by', id: 'used-by' }, users), lineage];
}

/** The part of several graphs that their subjects were built from. @param {Json[]} results @returns {Graph} */
function inputsOf(results) {
  /** @type {Graph[]} */
  const graphs = results.map(({ graph }) => graph);
  const all = graphs.flatMap(({ nodes }) => nodes);
  const kept = ['subject', 'input'].flatMap((wanted) => all.filter(({ role }) => role === wanted));
  const nodes = kept.filter((node) => kept.find(({ id }) => id === node.id) === node);
  const ids = new Set(nodes.map(({ id }) => id));
  const edges = graphs.flatMap((graph) => graph.edges).filter(({ from, to }) => ids.has(from) && ids.has(to));
  const unique = new Map(edges.map((edge) => [`${edge.from} ${edge.how} ${edge.to}`, edge]));
  return { nodes, edges: [...unique.values()], cut: graphs.some(({ cut }) => cut) };
}

/** A graph of what some versions were built from. @param {string} title @param {string[]} versions */
export function inputsCard(title, versions) {
  const graph = deferred(async () => {
    const queries = versions.map((version) => impactQuery(version, askLineage));
    return mirrored(
      'The lineage',
      () => Promise.all(queries.map((query) => query())),
      (results) => [graphView(inputsOf(results)), sourceNote(results[0])],
    );
  });
  return card({ title, id: 'lineage' }, graph);
}
