// The comparison of two versions of a model: #/compare/MODEL/A/B shows what changes from A to B.
import { compare, diffCard } from './diff.js';
import { evaluationsOf, outcomeOf } from './evaluations.js';
import { evaluationSection } from './metrics.js';
import { deferred, once } from '../ui/paging.js';
import { environmentNames, newestVersions, numberOf, readServing, readSetbacks } from './registry.js';
import { inputsCard } from './review-changes.js';
import { badge, callout, card, dataTable, h, pageHeader } from '../ui/ui.js';
import { readVersion, registration } from './version-facts.js';
import { readStates, stateView } from './version-state.js';

/** @typedef {import('./version-facts.js').Version} Version */

const SUGGESTED = 50; // versions; any other can be typed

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
    const failed = old && outcomeOf(old.row) === 'failed' && h.p(badge('danger', `${labelOf(a)} failed this suite`));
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
  const serving = readServing(model);
  const [a, b, newest, environments] = await Promise.all([
    read(first),
    read(second),
    newestVersions(model, SUGGESTED),
    environmentNames(),
  ]);
  const numbers = newest.map((row) => numberOf(row.subject));
  const header = pageHeader(a && b ? `Version ${second} compared with version ${first}` : 'Compare two versions', {
    breadcrumbs: [
      ['Inventory', '#/inventory'],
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
  const comparison = compare(a.registered, b.registered);
  return [
    header,
    stateCard(model, a, b, environments, serving),
    metricsCard(a, b),
    diffCard(comparison),
    inputsCard(comparison, b.facts),
  ];
}
