// The comparison of two versions of a model: #/compare/MODEL/A/B shows what changes from A to B.
import { documentOf, loadDocument } from '../ui/documents.js';
import { evaluationsOf, outcomeOf } from './evaluations.js';
import { inert } from '../ui/inert.js';
import { listedFiles } from '../verify/manifest.js';
import { evaluationSection } from './metrics.js';
import { deferred, once } from '../ui/paging.js';
import { sizeText } from '../ui/progress.js';
import { environmentNames, newestVersions, numberOf, readServing, readSetbacks } from './registry.js';
import { badge, callout, card, dataTable, h, pageHeader } from '../ui/ui.js';
import { artifactOf, factsOf, readVersion, registration } from './version-facts.js';
import { readStates, stateView } from './version-state.js';

/** @typedef {import('./version-facts.js').Version} Version */

const SUGGESTED = 50; // versions; any other can be typed
const FILES_MAX = 100;

/** @param {string} model @param {string[]} numbers Suggestions. @param {string} a @param {string} b */
export function compareForm(model, numbers, a, b) {
  /** @param {string} name @param {string} label @param {string} value */
  const input = (name, label, value) =>
    h.input({ name, value, list: 'version-numbers', required: true, autocomplete: 'off', 'aria-label': label });
  const inputs = [input('a', 'Version to compare with', a), input('b', 'Version', b)];
  /** @param {Event} event */
  function onsubmit(event) {
    event.preventDefault();
    const chosen = inputs.map(({ value }) => encodeURIComponent(value.trim()));
    location.hash = `#/compare/${model.replace('model/', '')}/${chosen.join('/')}`;
  }
  // A browser suggests only the values that match the text, so the text is cleared while the reader chooses.
  for (const element of inputs) {
    element.addEventListener('pointerdown', () => {
      element.placeholder = element.value || element.placeholder;
      element.value = '';
    });
    element.addEventListener('blur', () => (element.value ||= element.placeholder));
  }
  return h.form(
    { class: 'row compare-form', onsubmit },
    [h.span({ class: 'note' }, 'Version'), inputs[1], h.span({ class: 'note' }, 'with'), inputs[0]],
    h.datalist(
      { id: 'version-numbers' },
      numbers.map((value) => h.option({ value })),
    ),
    h.button({ type: 'submit' }, 'Compare'),
  );
}

/** @param {Version} version */
const labelOf = ({ subject }) => `Version ${numberOf(subject)}`;

/**
 * B has the first column, as in the tables of metrics.
 * @param {Version} a @param {Version} b @param {unknown[][]} rows Each has a label, A's value and B's value.
 */
function sideBySide(a, b, rows) {
  const table = dataTable(
    ['Property', labelOf(b), labelOf(a)],
    rows.map(([label, x, y]) => [label, y, x]),
  );
  table.classList.add('comparison');
  return table;
}

/** Labels the lines of a list that the other list lacks. @param {unknown} lines @param {unknown} others @param {string} text */
function labelMissing(lines, others, text) {
  if (!Array.isArray(lines) || !Array.isArray(others) || lines.length + others.length === 2) return;
  for (const line of lines)
    if (!others.some((other) => other.dataset.key === line.dataset.key))
      line.append(' ', h.span({ class: 'difference' }, text));
}

/** @param {Version} a @param {Version} b */
function factsCard(a, b) {
  const [before, after] = [factsOf(a), factsOf(b)];
  const pairs = before.map((fact, i) => [fact, after[i]]).filter(([x, y]) => x.view || y.view);
  const rows = pairs.map(([x, y]) => {
    labelMissing(x.view, y.view, 'removed');
    labelMissing(y.view, x.view, 'added');
    const label = [x.label, x.key !== y.key && [' ', h.span({ class: 'difference' }, 'changed')]];
    return [label, ...[x, y].map(({ view }) => view || h.span({ class: 'quiet' }, 'None'))];
  });
  const table = sideBySide(a, b, rows);
  pairs.forEach(([x, y], i) => table.tBodies[0].rows[i].classList.toggle('changed', x.key !== y.key));
  return card({ title: 'Inputs and configuration', id: 'facts' }, table);
}

/**
 * The version's files by path. The map is empty unless the recorded list hashes to the artifact's manifest root.
 * @param {Version} version @returns {Promise<Map<string, any>>}
 */
async function filesOf({ registered }) {
  const named = documentOf(registered, 'file_list');
  const list = named && (await loadDocument(named)).text;
  const files = list ? await listedFiles(list, artifactOf(registered).manifest_root) : [];
  return new Map(files.map((file) => [file.path, file]));
}

/** @param {Version} a @param {Version} b */
async function changedFiles(a, b) {
  const [before, after] = await Promise.all([filesOf(a), filesOf(b)]);
  if (before.size === 0 || after.size === 0)
    return h.p({ class: 'quiet' }, 'The list of files is not available for both versions.');
  const paths = [...new Set([...before.keys(), ...after.keys()])].sort();
  const differing = paths.filter((path) => before.get(path)?.digest !== after.get(path)?.digest);
  const rows = differing.slice(0, FILES_MAX).map((path) => {
    const [x, y] = [before.get(path), after.get(path)];
    const change = h.span({ class: 'difference' }, !x ? 'added' : !y ? 'removed' : 'changed');
    return [
      [h.code(inert(path)), ' ', change],
      ...[x, y].map((one) => (one ? sizeText(Number(one.file.size)) : '\u2013')),
    ];
  });
  const table = sideBySide(a, b, rows);
  table.rows[0].cells[0].textContent = 'File';
  const cut = differing.length > FILES_MAX ? ` The table shows the first ${FILES_MAX}.` : '';
  return [
    rows.length > 0 && table,
    h.p({ class: 'note' }, `The versions differ in ${differing.length} of ${paths.length} files.${cut}`),
  ];
}

/** Suites and metrics that only A has are shown too, because their absence from B is a change. @param {Version} a @param {Version} b */
function metricsCard(a, b) {
  const [earlier, later] = [evaluationsOf(a.rows), evaluationsOf(b.rows, a.rows)];
  /** @type {(x: any, y: any) => boolean} */
  const sameTests = ({ row: { payload: x } }, { row: { payload: y } }) =>
    x.category === y.category && x.suite === y.suite && x.suite_digest === y.suite_digest;
  const compared = later.map((evaluation) => {
    const old = earlier.find((one) => sameTests(one, evaluation));
    const dropped = (old?.metrics ?? [])
      .filter(({ name, group }) => !evaluation.metrics.some((one) => one.name === name && one.group === group))
      .map((metric) => ({ ...metric, value: undefined, value_in_use: metric.value, baseline: old?.row }));
    const failed =
      old && outcomeOf(old.row) === 'failed' && h.p(badge('danger', `${labelOf(a)} failed this suite`));
    const metrics = [...evaluation.metrics, ...dropped];
    return evaluationSection({ ...evaluation, metrics }, { own: labelOf(b), other: labelOf(a) }, failed);
  });
  const lost = earlier.filter((old) => !later.some((one) => sameTests(one, old)));
  return [
    card(
      { title: 'Metrics and fairness', id: 'metrics' },
      compared.length > 0 ? compared : h.p({ class: 'quiet' }, `${labelOf(b)} has no evaluation.`),
    ),
    lost.length > 0 &&
      card(
        `Tests of ${labelOf(a).toLowerCase()} only`,
        lost.map((evaluation) => evaluationSection(evaluation, { own: labelOf(a) })),
      ),
  ];
}

/**
 * @param {string} model @param {Version} a @param {Version} b @param {string[]} environments
 * @param {Promise<any[]>} serving
 */
function stateCard(model, a, b, environments, serving) {
  const setbacks = once(() => readSetbacks(model));
  const states = [a, b].map(({ subject }) => once(() => readStates(subject, environments, serving, setbacks())));
  const table = sideBySide(a, b, [
    ...environments.map((name, i) => [
      name,
      ...states.map((read) => deferred(async () => stateView((await read())[i]))),
    ]),
    ['Registered by', registration(a), registration(b)],
  ]);
  [b, a].forEach((one, i) =>
    table.rows[0].cells[i + 1].replaceChildren(h.a({ href: `#/${one.subject}` }, labelOf(one))),
  );
  return card('State', table);
}

/** @param {string} name @param {string} [first] @param {string} [second] */
export async function comparePage(name, first = '', second = '') {
  const model = `model/${name}`;
  /** @param {string} number */
  const read = (number) => (/^[a-z0-9._-]+$/.test(number) ? readVersion(`${model}/version/${number}`) : null);
  const serving = readServing();
  const [a, b, newest, environments] = await Promise.all([
    read(first),
    read(second),
    newestVersions(model, SUGGESTED),
    environmentNames(),
  ]);
  const numbers = newest.map((row) => numberOf(row.subject));
  const header = pageHeader(a && b ? `Version ${second} compared with version ${first}` : 'Compare two versions', {
    breadcrumbs: [
      ['Models', '#/models'],
      [name, `#/${model}`],
    ],
    actions: compareForm(model, numbers, first, second),
  });
  if (!a || !b) {
    const missing = a ? second : first;
    return [
      header,
      missing && callout('warning', `The model ${name} has no version "${missing}".`, h.p('Choose another version.')),
    ];
  }
  const same = artifactOf(a.registered).manifest_root === artifactOf(b.registered).manifest_root;
  return [
    header,
    same && callout('info', 'Both versions have exactly the same files.'),
    stateCard(model, a, b, environments, serving),
    factsCard(a, b),
    metricsCard(a, b),
    !same &&
      card(
        { title: 'Files', id: 'files' },
        deferred(() => changedFiles(a, b)),
      ),
  ];
}
