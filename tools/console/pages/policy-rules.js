// The rules of a policy in words (lib/auditor/explain/policy_json.h). Every rule is in exactly one section.
import { filterControls, filtered } from '../ui/filters.js';
import { decodedName } from '../ui/inert.js';
import { capitalised, card, dataTable, h } from '../ui/ui.js';
import { eventName } from '../ui/event-names.js';
import { policyText, word } from '../ui/words.js';

/**
 * @typedef {object} Clause
 * @property {string} text
 * @property {string[]} items
 * @property {boolean} truncated
 * @property {boolean} [changed] The other side of a comparison lacks the clause.
 * @property {string[]} [changed_items]
 * @property {{roles: string[], people_only: boolean}} [voters]
 */
/** @typedef {{id: number, name: string, effect: string, match: Record<string, string[]>, clauses: Clause[]}} Rule */

const PROMOTION = 'stage.transitioned';
const LISTED_MAX = 6; // the text of a clause has at least so many of its items

/** @param {Rule} rule @param {string} type */
const covers = ({ match: { events } }, type) => events.length === 0 || events.includes(type);

/** @param {Rule} rule */
export const coversPromotions = (rule) => covers(rule, PROMOTION);

// ---- one rule ----

const SELECTORS = [
  ['subjects', 'Subject'],
  ['environments', 'Environment or its kind'],
  ['tiers', 'Risk tier'],
  ['kinds', 'Kind of version'],
  ['data_classes', 'Data class'],
  ['actors', 'Actor'],
];

/** @param {Rule} rule */
export const scopeCell = ({ match }) => [
  capitalised(match.events.map(eventName).join('; ') || 'every event'),
  SELECTORS.filter(([key]) => match[key].length > 0).map(([key, label]) =>
    h.div({ class: 'note' }, `${label}: `, h.b(match[key].join(' or '))),
  ),
];

/** A policy and an incident have different words for the same four severities. @type {Record<string, string>} */
const SEVERITIES = { minor: 'low', major: 'medium', serious: 'high', critical: 'serious' };

/** @param {Clause} clause */
export function clauseItem({ text, items, truncated, changed_items: own = [] }) {
  const worded = policyText(text)
    .replace(/^\w+(?= evidence)/, word)
    .replace(/(?<=^(?:an|no) open incident of severity )\w+/, (name) => SEVERITIES[name]);
  const list = (/** @type {string[]} */ some) => h.ul(some.map((item) => h.li(h.bdi(decodedName(item)))));
  const isAbbreviated = items.length > (truncated ? 0 : LISTED_MAX);
  return h.li(
    h.bdi(capitalised(decodedName(worded))),
    truncated && '\u2026 (the rest is too long to show)',
    isAbbreviated && own.length > 0 && own.length < items.length && h.div('Only on this side:', list(own)),
    isAbbreviated && h.details(h.summary(`List all ${items.length}`), list(items)),
  );
}

/** @param {Rule} rule */
export const ruleCells = (rule) => [
  [capitalised(word(rule.name)), h.div({ class: 'note' }, `Rule ${rule.id}`)],
  scopeCell(rule),
  rule.clauses.length > 0 ? h.ul(rule.clauses.map(clauseItem)) : 'No further condition',
];

// ---- the sections ----

/** @type {{title: string, text: string, column: string, has: (rule: Rule) => boolean}[]} */
const SECTIONS = [
  {
    title: 'Requirements for an approval',
    text: 'A promotion approves a version. It must meet every requirement that applies to it.',
    column: 'Requires',
    has: (rule) => rule.effect === 'require' && covers(rule, PROMOTION),
  },
  {
    title: 'Requirements for other events',
    text: 'An event must meet every requirement that applies to it.',
    column: 'Requires',
    has: (rule) => rule.effect === 'require' && !covers(rule, PROMOTION),
  },
  {
    title: 'Prohibitions',
    text: 'An event is denied if a prohibition applies to it, and all conditions of that prohibition hold.',
    column: 'Conditions',
    has: (rule) => rule.effect === 'forbid',
  },
  {
    title: 'Permissions',
    text: 'An event needs at least one permission that applies to it, and whose conditions all hold.',
    column: 'Conditions',
    has: (rule) => rule.effect === 'permit',
  },
];

/** @param {Rule[]} all @param {string} type An event type, or "" for any. */
export function sections(all, type) {
  const rules = all.filter((rule) => !type || covers(rule, type));
  const cards = SECTIONS.filter(({ has }) => rules.some(has)).map(({ title, text, column, has }) => {
    const table = dataTable(['Rule', 'Applies to', column], rules.filter(has).map(ruleCells));
    return card(title, h.p({ class: 'quiet' }, text), table);
  });
  return h.div({ id: 'rules' }, cards.length > 0 ? cards : h.p('No rule of the policy applies to this event.'));
}

/** @param {Rule[]} rules @param {string} page @param {string[]} parts The decoded segments of the address after it. */
export function filteredRules(rules, page, parts) {
  const types = new Set(rules.flatMap(({ match }) => match.events));
  const choices = [...types].map((type) => [type, capitalised(eventName(type))]);
  choices.sort((a, b) => a[1].localeCompare(b[1], 'en'));
  const form = h.form(
    { id: 'rule-filter', role: 'search', 'aria-label': 'Filter the rules' },
    h.label({ class: 'row' }, 'Show the rules for', filterControls(parts).select('event', 'All events', choices)),
  );
  return [form, filtered(form, page, ({ event }) => sections(rules, event))];
}
