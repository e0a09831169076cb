// The top of the page of a recipe: what it permits, who has approved it, and whether it has ended. The sentences follow
// "Recipes" in docs/spec/rules.md.
import { actionButton } from '../sign/actions.js';
import { serverTime } from '../api.js';
import { approveRecipe } from '../sign/authority.js';
import { hex } from '../verify/bytes.js';
import { personLink, rootLink, subjectLink, subjectName } from '../ui/names.js';
import { provenEvent } from '../sign/proven.js';
import { trustNow } from '../receipts.js';
import { rowMark } from '../ui/records.js';
import { badge, callout, card, fields, h, pageHeader } from '../ui/ui.js';
import { counted, decimal, moment, word } from '../ui/words.js';

/** @typedef {any} Terms A recipe.proposed payload or a part of it, either from a receipt or as JSON. */
/** @typedef {any} Row A record as rowOf() returns it. */

/** @param {string | Uint8Array} digest */
const hexOf = (digest) => (typeof digest === 'string' ? digest : hex(digest));
/** @param {string | Uint8Array} digest */
const whole = (digest) => h.code({ class: 'whole' }, hexOf(digest));
/** @param {unknown[]} items */
const bullets = (items) => h.ul(items.map((item) => h.li(item)));
/** @param {unknown[]} items */
const either = (items) => items.map((item, i) => [i > 0 && ' or ', item]);
/** @param {(string | Uint8Array)[]} roots */
const rootList = (roots) =>
  bullets(roots.map((root) => [rootLink(hexOf(root)), h.div({ class: 'note' }, whole(root))]));

/** @param {string[]} patterns */
const nameList = (patterns) =>
  bullets(
    patterns.map((one) => (one.endsWith('*') ? ['begins with ', h.code(one.slice(0, -1))] : ['is ', h.code(one)])),
  );

/** @param {Terms} threshold */
function limitView({ name, group, kind, limit = {} }) {
  const [metric, value] = [[h.code(name), group && [' of the group ', h.code(group)]], decimal(limit)];
  const change = (/** @type {string} */ worse, /** @type {string} */ better) => [
    metric,
    value.startsWith('-') ? ` must be at least ${value.slice(1)} ${better}` : ` must be at most ${value} ${worse}`,
    ' the value of the version in use. If none is in use, any value meets this limit.',
  ];
  const sentences = new Map([
    ['AT_LEAST', [metric, ` must be at least ${value}.`]],
    ['AT_MOST', [metric, ` must be at most ${value}.`]],
    ['MAX_GAP', [metric, ` must differ by at most ${value} between any two groups.`]],
    ['MAX_DROP', change('below', 'above')],
    ['MAX_RISE', change('above', 'below')],
    ['MIN_SAMPLES', [`The result must state at least ${value} samples.`]],
  ]);
  return sentences.get(kind.replace('THRESHOLD_KIND_', '')) ?? [metric, `: ${word(kind)} ${value}`];
}

/** @param {Terms} suite @param {string} service */
const suiteView = ({ category, suite, suite_digest: digest, thresholds, evaluator }, service) => [
  h.p(personLink(evaluator || service), ` must record a result of the ${word(category)} suite `, h.code(suite), '.'),
  (evaluator || service) === service && h.p(h.b('The service reports this result itself.')),
  bullets(thresholds.map(limitView)),
  h.p({ class: 'note' }, 'The tests must have the digest ', whole(digest), '.'),
];

/** @param {Terms} terms */
const dataView = ({ data_roots: roots = [], datasets = [], registrars = [], service }) => [
  roots.length > 0 && [h.p('A run may use data sets with this content:'), rootList(roots)],
  datasets.length > 0 && [
    h.p(
      ['A run may use a present or future data set if ', either(registrars.map(personLink))],
      ' registers it, and its name:',
    ),
    nameList(datasets),
    datasets.some((/** @type {string} */ one) => one.startsWith('{model}')) &&
      h.p(h.code('{model}'), " stands for the name of the version's model."),
    registrars.includes(service) && h.p(h.b('The service can therefore choose its own training data.')),
  ],
];

/** @param {Terms} terms */
export const termsView = (terms) => [
  h.p(
    ['With this recipe, ', personLink(terms.service), ' can get versions approved for '],
    [subjectLink(`environment/${terms.environment}`), ' without a review of each version, until '],
    [moment(Number(terms.expires_ms)), ' UTC, if the recipe has the approvals that the policy requires. '],
    'The service must have started and completed the training run, and registered the version.',
  ),
  h.h3('Models'),
  h.p(`It covers versions up to the risk tier ${word(terms.risk_tier)}, of any present or future model whose name:`),
  nameList(terms.models),
  h.h3('Base models'),
  h.p('A run may use only base models with this content:'),
  rootList(terms.base_roots),
  h.h3('Training code'),
  h.p('A run may use only code with this content:'),
  rootList(terms.code_roots),
  h.h3('Training data'),
  dataView(terms),
  h.h3('Required tests'),
  terms.suites.map((/** @type {Terms} */ suite) => suiteView(suite, terms.service)),
  h.p(
    { class: 'note' },
    "The ledger's other rules and the policy also apply to each version. The recipe records hashes of content; " +
      'the names above them come from the server and are unverified.',
  ),
];

/** @param {Row} row */
const byView = (row) => [personLink(row.actor), ' at ', moment(row.time), ' UTC ', rowMark(row)];

/** @param {Row[]} approvals */
const approvalsView = (approvals) => [
  approvals.length > 0 ? bullets(approvals.map(byView)) : h.p('Nobody has approved this recipe.'),
  h.p(
    { class: 'note' },
    'The ledger decides at each promotion which approvals count, and whether they satisfy the policy. For example, ' +
      'an approval no longer counts after its approver has lost the role or was suspended.',
  ),
];

/**
 * With a trust file, the terms are read from the proposal's receipt, and a receipt that fails is an error.
 * @param {string} subject @param {Row[]} rows Its allowed records, newest first, which include the proposal.
 */
export async function recipeSummary(subject, rows) {
  const newest = (/** @type {string} */ type) => rows.find((row) => row.type === type);
  const [proposal, withdrawal] = [newest('recipe.proposed'), newest('recipe.withdrawn')];
  const proven = trustNow() && (await provenEvent(proposal.hash, subject, 'recipe_proposed'));
  const terms = proven ? proven.event.recipe_proposed : proposal.payload;
  const all = rows.filter((row) => row.type === 'recipe.approved');
  const approvals = all.filter((row) => all.find(({ actor }) => actor === row.actor) === row); // each person's newest
  const ended = withdrawal ? 'Withdrawn' : Number(terms.expires_ms) <= (await serverTime()) && 'Expired';
  const state = ended || (approvals.length > 0 ? `${counted(approvals.length, 'approval')} recorded` : 'Proposed');
  const approve = () => approveRecipe(subject, proposal.hash, termsView);
  const trial = { command: 'recipe-approve', options: { recipe: subject, proposal: proposal.hash } };
  const actions = !ended && actionButton('approve-recipe', 'Approve the recipe', approve, 'primary', trial);
  return [
    pageHeader(subjectName(subject), { subtitle: 'Recipe', badges: badge(ended ? 'neutral' : 'info', state), actions }),
    ended &&
      callout('warning', 'This recipe approves no further versions.', [
        h.p('That alone does not stop the versions that it has approved.'),
      ]),
    card(
      { title: ended ? 'What it permitted' : 'What it permits', id: 'terms', aside: rowMark(proposal) },
      !proven && callout('warning', null, h.p('Your browser has no trust file, so it has not verified these terms.')),
      termsView(terms),
    ),
    card(
      { title: 'Proposal and approvals', id: 'approvals' },
      fields([
        ['Proposed by', byView(proposal)],
        ['Comment', proposal.reason],
        ['Withdrawn by', withdrawal && byView(withdrawal)],
      ]),
      h.h3('Approvals'),
      approvalsView(approvals),
    ),
  ];
}
