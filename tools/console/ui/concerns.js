// Shows the typed list of a review's concerns (lib/auditor/review/concerns.h), on the review page and in the dialog of a
// decision. The severity alone selects the colour, so a concern of a kind that is unknown here is shown too.
import { fold } from './folds.js';
import { groupsOf } from './groups.js';
import { inert } from './inert.js';
import { plainProse } from './names.js';
import { warningItem } from './state.js';
import { callout, capitalised, h } from './ui.js';
import { counted, word } from './words.js';

/**
 * An element of a request's `concerns`; see the schema Concern in docs/reference/openapi.json.
 * @typedef {object} Concern
 * @property {string} kind
 * @property {string} severity
 * @property {string} text
 * @property {string} [type]
 * @property {string} [subject]
 * @property {string} [suite]
 * @property {string} [metric]
 * @property {string} [file]
 * @property {string} [event]
 * @property {number} [record]
 */

const UNFOLDED_MAX = 4;

/** The unmet requirements that no vote can remedy. @param {{concerns?: Concern[]}} request */
export const shortfalls = ({ concerns = [] }) =>
  concerns.filter(({ kind }) => kind === 'finding' || kind === 'unmet_requirement');

/** @param {Concern} concern */
function item({ type, text, record, file, metric }) {
  if (type) return warningItem({ type, text, index: record });
  // The text begins with that name, which must keep its spelling.
  return h.li(h.bdi(inert(file || metric ? text : capitalised(plainProse(text)))));
}

/** @param {Concern[]} concerns */
const list = (concerns) => h.ul({ class: 'warnings' }, concerns.map(item));

/** The first concern of each type or kind is never folded. @param {Concern[]} concerns */
function foldedList(concerns) {
  if (concerns.length <= UNFOLDED_MAX) return list(concerns);
  const typeOf = (/** @type {Concern} */ { type, kind }) => type ?? kind;
  return groupsOf(concerns, typeOf).map(([first, ...rest]) => [
    list([first]),
    rest.length > 0 && fold(`${rest.length} more of the type "${word(typeOf(first))}"`, () => list(rest)),
  ]);
}

/**
 * One callout for the dangers, and one for the warnings. The caller decides which notes it shows.
 * @param {Concern[]} concerns @param {(count: number) => string} warningsTitle
 */
export function concernCallouts(concerns, warningsTitle) {
  const dangers = concerns.filter(({ severity }) => severity === 'danger');
  const warnings = concerns.filter(({ severity }) => severity !== 'danger' && severity !== 'note');
  return [
    dangers.length > 0 && callout('danger', counted(dangers.length, 'serious concern'), foldedList(dangers)),
    warnings.length > 0 && callout('warning', warningsTitle(warnings.length), foldedList(warnings)),
  ];
}
