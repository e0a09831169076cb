// Every version of the policy (lib/auditor/explain/policy_history.h): their list at #/policy/versions/on=2026-03-31,
// one version with its changes at #/policy/version/3/against=1, and the rules on the page of a record.
import { askJson } from '../api.js';
import { later } from '../ui/dom.js';
import { dayOf, filterAddress, filterControls, filtered } from '../ui/filters.js';
import { longList } from '../ui/long-list.js';
import { mirrored, unverifiedNote } from '../ui/mirrored.js';
import { personLink } from '../ui/names.js';
import { badge, callout, capitalised, card, dataRow, dataTable, fields, h, pageHeader, tabs } from '../ui/ui.js';
import { hash, moment, policyText, word } from '../ui/words.js';
import { clauseItem, filteredRules, ruleCells, scopeCell, sections } from './policy-rules.js';

/** @typedef {any} Json */
/** @typedef {import('./policy-rules.js').Rule} Rule */
/** @typedef {{from: number, until: number}} Interval */

/** @param {number} version */
export const versionAddress = (version) => `#/policy/version/${version}`;
/** @param {number} version */
export const versionLink = (version) => h.a({ href: versionAddress(version) }, `Version ${version}`);

/** @param {string} current */
export const policyTabs = (current) =>
  tabs(
    'Policy',
    [
      ['In force', '#/policy'],
      ['All versions', '#/policy/versions'],
    ].map(([text, href]) => ({ text, href, current: href === current })),
  );

/**
 * The parts of an interval in which each version was in force, in order. The time after `as_of` is left out.
 * @param {Json} history @param {Interval} interval @returns {(Interval & {version: number})[]}
 */
export const inForceDuring = ({ versions, as_of: known }, { from, until }) =>
  versions
    .flatMap((/** @type {Json} */ { version, periods }) =>
      periods.map((/** @type {Json} */ period) => ({
        version,
        from: Math.max(from, Date.parse(period.from)),
        until: Math.min(until, period.until ? Date.parse(period.until) : Date.parse(known) + 1),
      })),
    )
    .filter((/** @type {Interval} */ part) => part.from < part.until)
    .sort((/** @type {Interval} */ a, /** @type {Interval} */ b) => a.from - b.from);

// ---- the facts of a version ----

/** @type {Record<string, [import('../ui/ui.js').Tone, string]>} */
const STATES = {
  in_force: ['success', 'In force'],
  pending: ['info', 'Pending'],
  ended: ['neutral', 'No longer in force'],
  never_in_force: ['neutral', 'Never took effect'],
};

/** @param {Json} version */
const stateBadges = ({ state, compromised }) => [
  badge(...STATES[state]),
  compromised && [' ', badge('danger', 'Depends on a compromised key')],
];

/** @param {Json} version */
const timesInForce = ({ periods, state, due }) => [
  periods.map((/** @type {Json} */ { from, until }) =>
    h.div('From ', moment(from), until && [' until ', moment(until)]),
  ),
  state === 'pending' && h.div('Due at ', moment(due)),
  state === 'never_in_force' && h.div('Never; it was due at ', moment(due)),
];

/** @param {Json} version */
const publication = ({ published, actor, index }) => [
  h.a({ href: `#/record/${index}` }, moment(published)),
  index === 0 ? ' in the genesis' : [' by ', personLink(actor)],
];

/** @param {Json} result */
const source = (result) =>
  unverifiedNote('The server derived this from its copy of the log, as of ', moment(result.as_of), ' UTC.');

// ---- the list ----

const HEADINGS = ['Version', 'State', 'In force (UTC)', 'Published (UTC)'];

/** @param {Json} history @param {string} day */
function versionsView(history, day) {
  const parts = day ? inForceDuring(history, dayOf(day)) : null;
  const listed = history.versions.filter(
    (/** @type {Json} */ { version }) => !parts || parts.some((part) => part.version === version),
  );
  if (day && dayOf(day).from > Date.parse(history.as_of))
    return h.p(`${day} is in the future, so its policy is not known.`);
  if (listed.length === 0) return h.p(day ? `No policy was in force on ${day}.` : 'No policy has been published.');
  const list = dataTable(HEADINGS, []);
  const view = (/** @type {Json} */ one) =>
    dataRow(HEADINGS, [
      [versionLink(one.version), h.div({ class: 'note' }, one.name)],
      stateBadges(one),
      timesInForce(one),
      publication(one),
    ]);
  return longList(listed.reverse(), { list, body: list.tBodies[0], view, size: 50, noun: 'versions' });
}

/** @param {string[]} parts */
export function versionsPage(parts) {
  const form = h.form(
    { class: 'filters', role: 'search', 'aria-label': 'Filter the versions' },
    h.label('In force on (UTC)', filterControls(parts).dayInput('on')),
  );
  const view = (/** @type {Json} */ history) =>
    card(
      { id: 'policy-versions' },
      form,
      filtered(form, '#/policy/versions', ({ on }) => versionsView(history, on)),
      source(history),
    );
  return [
    pageHeader('Policy', { subtitle: 'Open a version to read its rules, and to see what it changed.' }),
    policyTabs('#/policy/versions'),
    mirrored('The versions of the policy', () => askJson('policies'), view),
  ];
}

// ---- the changes ----

/** @param {unknown} a @param {unknown} b */
const same = (a, b) => JSON.stringify(a) === JSON.stringify(b);

/**
 * One side of a changed rule, in which `mark` encloses what the other lacks.
 * @param {Rule} rule @param {Rule} other @param {typeof h.ins} mark
 */
function side(rule, other, mark) {
  const clause = (/** @type {Rule['clauses'][0]} */ one) => {
    const item = clauseItem(one);
    if (one.changed) item.append(mark([...item.childNodes]));
    return item;
  };
  return [
    rule.name !== other.name && h.div(mark(`Name: ${rule.name}`)),
    rule.effect !== other.effect && h.div(mark(`Effect: ${rule.effect}`)),
    h.div(same(rule.match, other.match) ? scopeCell(rule) : mark(scopeCell(rule))),
    h.ul(rule.clauses.map(clause)),
  ];
}

/** @type {Record<string, string>} */
const EFFECTS = { require: 'Requirement', forbid: 'Prohibition', permit: 'Permission' };
/** @param {Rule} rule */
const ruleName = (rule) => [
  capitalised(word(rule.name)),
  h.div({ class: 'note' }, `${EFFECTS[rule.effect]}, rule ${rule.id}`),
];

/** @param {Rule} rule */
const withoutOrder = (rule) => ({ ...rule, clauses: rule.clauses.map((one) => JSON.stringify(one)).sort() });

/** @param {Rule} before @param {Rule} after */
const isReordered = (before, after) =>
  !after.clauses.some((one) => one.changed) && same(withoutOrder(before), withoutOrder(after));

/** @param {{before: Rule, after: Rule}} pair */
const changedCells = ({ before, after }) => [
  [ruleName(after), isReordered(before, after) && h.div({ class: 'note' }, 'Only the order of its clauses differs.')],
  side(before, after, h.del),
  side(after, before, h.ins),
];

/** @type {Record<string, string>} */
const SETTINGS = {
  name: 'Name',
  keep_withdrawn: 'Grace period for withdrawn data',
  roles: 'Roles',
  environments: 'Environments',
};

/** @param {Json} change */
const settingCells = ({ setting, before, after }) => [
  SETTINGS[setting],
  [before].flat().join(', '),
  [after].flat().join(', '),
];

/** @param {Json} changes */
function changesView({ added, removed, changed, settings }) {
  /** @param {Rule} rule */
  const whole = (rule) => [ruleName(rule), ...ruleCells(rule).slice(1)];
  /** @type {[string, string[], unknown[][]][]} */
  const groups = [
    ['Added rules', ['Rule', 'Applies to', 'Clauses'], added.map(whole)],
    ['Removed rules', ['Rule', 'Applies to', 'Clauses'], removed.map(whole)],
    ['Changed rules', ['Rule', 'Before', 'After'], changed.map(changedCells)],
    ['Changed settings', ['Setting', 'Before', 'After'], settings.map(settingCells)],
  ];
  const tables = groups
    .filter(([, , rows]) => rows.length > 0)
    .map(([title, headings, rows]) => [h.h3(title), dataTable(headings, rows)]);
  return tables.length > 0 ? tables : h.p('The two versions have the same rules and settings.');
}

/** @param {Json} policy */
function changesCard({ version, changes }) {
  if (!changes) return card({ title: 'Changes', id: 'policy-changes' }, h.p('This is the first version.'));
  const previous = filterAddress(versionAddress(version), { against: String(version - 1) });
  const aside =
    version > 1 && changes.against !== version - 1 && h.a({ href: previous }, `Compare with version ${version - 1}`);
  const title = ['Changes from ', h.a({ href: versionAddress(changes.against) }, `version ${changes.against}`)];
  return card({ title, id: 'policy-changes', aside }, changesView(changes));
}

// ---- one version ----

/** @param {string} version @param {string[]} parts The rest of the address. */
export function policyVersionPage(version, parts) {
  const against = filterControls(parts).given('against');
  const view = (/** @type {Json} */ policy) => [
    card(
      { id: 'policy-version' },
      fields([
        ['State', stateBadges(policy)],
        ['In force (UTC)', timesInForce(policy)],
        ['Published (UTC)', publication(policy)],
        ['Name and digest', [policy.name, ' ', hash(policy.digest)]],
        ['Withdrawn data', policyText(`A grace period of ${policy.keep_withdrawn}`)],
      ]),
      source(policy),
    ),
    changesCard(policy),
    filteredRules(policy.rules, filterAddress(versionAddress(policy.version), { against }), parts),
  ];
  return [
    pageHeader(`Version ${version} of the policy`, {
      breadcrumbs: [
        ['Policy', '#/policy'],
        ['All versions', '#/policy/versions'],
      ],
    }),
    mirrored('This version', () => askJson('policy-version', { version, against }), view),
  ];
}

// ---- the page of a record ----

/** @param {Json} [event] */
const carrierOf = (event) => ['policy_published', 'ledger_genesis'].find((name) => event?.[name]?.policy?.length > 0);

/** Returns an event in which a reference to recordedPolicy() replaces the bytes of a policy. @param {Json} [event] */
export function withoutPolicyBytes(event) {
  const name = carrierOf(event);
  return name ? { ...event, [name]: { ...event[name], policy: 'Its rules are below.' } } : event;
}

/** The rules of the policy in a record, if it has one. @param {Json} row The record, as rowOf() returns it. */
export function recordedPolicy({ event, index, allowed, payload }) {
  if (!carrierOf(event)) return false;
  const version = index === 0 ? 1 : payload.version;
  const link = h.a({ href: versionAddress(version) }, 'See when it was in force, and what it changed');
  const rules = askJson('policy-record', { index }).then(
    (policy) => sections(policy.rules, ''),
    (error) => callout('warning', 'The rules could not be read', h.p(`${capitalised(error.message)}.`)),
  );
  return [
    card(
      'The policy in this record',
      h.p(
        allowed
          ? [`This is version ${version}. `, link, '.']
          : 'The publication was denied, so it put no rule in force.',
      ),
      unverifiedNote('The server puts the rules into words.'),
    ),
    later(rules),
  ];
}
