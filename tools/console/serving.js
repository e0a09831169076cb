// Parts of the rows of `tally status`, for the overview and the Live page.
import { askJson, newest } from './api.js';
import { prose, rootLink, subjectAddress, subjectLink } from './names.js';
import { mark, whenSeen } from './receipts.js';
import { capitalised, h } from './ui.js';
import { placeName, word } from './words.js';

/** @typedef {any} Row */

/**
 * For each way of serving: its description, and the types of the records that start it.
 * @type {Record<string, {text: string, types: string[]}>}
 */
const WAYS = {
  live: { text: 'Live at', types: ['deployment.activated', 'deployment.rolled_back'] },
  rollout: { text: 'Rolling out to', types: ['deployment.started'] },
  observed: { text: 'Observed at', types: ['deployment.observed'] },
  alias: { text: 'Target of the', types: ['alias.set'] },
};

/** @param {Row} row */
const subjectOf = (row) => row.endpoint || row.version.split('/').slice(0, 2).join('/');

/** @param {Row} row */
export const servedName = (row) =>
  row.version ? subjectLink(row.version) : ['Unregistered artifact ', rootLink(row.manifest_root)];

/**
 * "Live at north", with a link.
 * @param {Row} row
 */
export const servedPlace = (row) => [
  `${WAYS[row.how]?.text ?? row.how} `,
  h.a({ href: subjectAddress(subjectOf(row)) }, placeName(row)),
];

/**
 * The warnings of an answer as a list, or false if there is none.
 * @param {{warnings: {type: string, text: string}[]}} answer
 */
export const warningsOf = ({ warnings }) =>
  warnings.length > 0 &&
  h.ul(
    { class: 'warnings' },
    warnings.map(({ type, text }) => h.li(h.b(capitalised(word(type)), ':'), ' ', prose(text))),
  );

/**
 * An element that is filled when it comes into view, so that a long list makes few queries.
 * @param {() => Promise<unknown>} load
 */
export function lazy(load) {
  const place = h.span({ class: 'lazy' }, '\u2026');
  return whenSeen(place, async () => {
    const content = await load().catch((error) => h.span({ class: 'no' }, `Could not be loaded: ${error.message}`));
    place.replaceWith(h.span(content));
  });
}

/**
 * Returns the newest record that made the row's artifact serve in its place, and a mark that verifies it.
 * @param {Row} row
 */
export async function servingRecord(row) {
  const keep = (/** @type {any} */ { payload }) =>
    (payload.manifest_root ?? payload.to_root ?? payload.new_root) === row.manifest_root &&
    (!row.alias || (payload.alias === row.alias && payload.environment === row.environment));
  const found = await Promise.all(
    WAYS[row.how].types.map((type) => newest({ subject: subjectOf(row), type }, /** @type {any} */ (keep))),
  );
  const [record] = found.filter((one) => one !== null).sort((a, b) => b.index - a.index);
  if (!record) throw new Error('the node has no record of this deployment');
  const said = { event: record.event, mentions: row.manifest_root, allowed: true };
  return { record, mark: mark({ index: record.index }, /** @type {any} */ (said)) };
}

/**
 * Returns the time of the approval of the row's version and a mark that verifies it, or null if there is none.
 * @param {Row} row
 */
export async function approvalRecord({ version, environment, manifest_root: root }) {
  const answer = version ? await askJson('check', { version, environment }) : {};
  if (!answer.index) return null;
  const payload = { environment, manifest_root: root };
  const said = { type: 'stage.transitioned', subject: answer.version, allowed: true, payload };
  return { time: answer.time, mark: mark({ index: answer.index }, said) };
}
