// The purpose of a model: its newest note of the kind `purpose`, or else a quotation from a model card. As in the
// inventory, a note does not count if it was recorded during a compromise of its actor's key.
import { documentOf, loadDocument, showDocument } from '../ui/documents.js';
import { purposeOf } from '../ui/markdown.js';
import { personLink } from '../ui/names.js';
import { rowMark } from '../ui/records.js';
import { allRecords, recordPage } from './registry.js';
import { versionLink } from './sentences.js';
import { h } from '../ui/ui.js';

/** @typedef {import('./registry.js').Row} Row */
/**
 * @typedef {object} Purpose
 * @property {Row} [stated]
 * @property {Row} [ignored] The newest note, if it does not count.
 * @property {number} unsearched Records before this one may have a purpose.
 */

const CARD_PARSED = 1 << 14; // characters
const REQUESTS_MAX = 2; // the ledger has no index of kinds, and each request examines up to 10,000 notes

/** The rule of naming_is_compromised() in lib/ledger/views/naming.c. @param {Row} note @param {number} end */
async function isCompromised({ actor, index }, end = Infinity) {
  const revocations = actor ? await allRecords({ subject: actor, type: 'key.revoked' }) : [];
  return revocations.some(
    ({ allowed, index: declared, payload: { compromised_since: since } }) =>
      allowed && since && Number(since.index ?? 0) <= index && index < declared && declared < end,
  );
}

/** @param {string} subject A model. @param {number} [end] Only earlier records count. @returns {Promise<Purpose>} */
export async function findPurpose(subject, end) {
  let to = end;
  let ignored;
  for (let i = 0; i < REQUESTS_MAX && to !== 0; i++) {
    const { rows, next } = await recordPage({ subject, type: 'annotation.added', kind: 'purpose', limit: 10 }, to);
    for (const note of rows.filter((row) => row.allowed)) {
      if (!(await isCompromised(note, end))) return { stated: note, ignored, unsearched: 0 };
      ignored ??= note;
    }
    to = next;
  }
  return { ignored, unsearched: to ?? 0 };
}

/** @param {Row | undefined} version */
async function quotation(version) {
  const named = documentOf(version, 'model_card');
  if (!named) return null;
  const loaded = await loadDocument(named);
  if (loaded.text === undefined) return showDocument(named, loaded);
  const quoted = purposeOf(loaded.text.slice(0, CARD_PARSED));
  return quoted ? [quoted, h.div({ class: 'note' }, 'From the model card of ', versionLink(version.subject))] : null;
}

/** @param {Purpose} purpose @param {Row} [version] The registration whose model card is quoted. */
export async function purposeView({ stated, ignored, unsearched }, version) {
  const named = documentOf(stated, 'purpose');
  const warning =
    ignored &&
    h.div({ class: 'note' }, `The purpose in record ${ignored.index} is ignored: a key of its author was compromised.`);
  if (named)
    return [
      h.div({ class: 'purpose' }, showDocument(named, await loadDocument(named))),
      h.div({ class: 'note' }, 'Stated by ', personLink(stated.actor), ' ', rowMark(stated)),
      warning,
    ];
  return [
    (await quotation(version)) ?? h.span({ class: 'quiet' }, unsearched > 0 ? 'Not found.' : 'Not stated.'),
    warning,
    unsearched > 0 &&
      h.div({ class: 'note' }, `This model has many notes. Those before record ${unsearched} were not searched.`),
  ];
}
