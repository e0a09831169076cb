// Fetches the documents that records name, verifies their hashes in the browser, and shows them as inert text.
import { askJson, forwards } from '../api.js';
import { hex, sha256, tagged, unhex } from '../verify/bytes.js';
import { later, save } from './dom.js';
import { inert } from './inert.js';
import { markdown } from './markdown.js';
import { sizeText } from './progress.js';
import { button, callout, h } from './ui.js';
import { word } from './words.js';

/** @typedef {import('../pages/evaluations.js').Row} Row */
/** @typedef {{row: Row, role: string, hash: string, salted: boolean}} Named A document that a record names. */
/**
 * @typedef {object} Loaded
 * @property {keyof typeof ABSENT | 'text' | 'binary' | 'large' | 'altered' | 'damaged' | 'failed'} state
 * @property {Uint8Array<ArrayBuffer>} [bytes] The verified content, in the states `text` and `binary`.
 * @property {string} [text]
 * @property {number} [size] In bytes.
 * @property {string} [error]
 */

const FETCHED_MAX = 1 << 20; // bytes that a page fetches without being asked
const SHOWN_MAX = 1 << 16; // characters; this bounds the time that parsing takes
const PROSE = ['comment', 'model_card', 'purpose', 'rationale', 'reason'];
const ABSENT = {
  withheld: 'This console shows no documents. Its operator can start it with --documents.',
  missing: "The document store does not have this document. Ask its author to run 'tally documents upload', or " +
    "'tally documents add FILE' if the event was recorded with only the file's hash.",
  out_of_scope: 'This document is outside your scope. Ask for a link whose scope covers the subject of its record.',
  erased: 'This document was erased.',
};

/**
 * The reports and commitments of a record. The role of an annotation or attestation is its kind.
 * @param {Row} row @returns {Named[]}
 */
export function documentsOf(row) {
  const { digest, kind, report_digest: report, rationale_digest: rationale } = row.payload;
  const other = row.payload.retracts ? 'reason' : 'attestation';
  const plain = [
    [row.type === 'annotation.added' ? kind : other, digest],
    ['report', report],
    ['rationale', rationale],
  ];
  return [
    ...plain.filter(([, hash]) => hash).map(([role, hash]) => ({ row, role, hash, salted: false })),
    ...(row.event.commitments ?? []).map((/** @type {any} */ one) => ({
      row,
      role: one.kind,
      hash: one.hash,
      salted: true,
    })),
  ];
}

/** @param {Row | undefined} row @param {string} role */
export const documentOf = (row, role) => (row ? documentsOf(row).find((named) => named.role === role) : undefined);

/** @type {Promise<boolean> | undefined} */
let served;

/** Returns whether the console has a document store. A failed request is repeated by the next call. */
export function hasDocuments() {
  served ??= askJson('ledger').then(({ documents }) => documents === true);
  served.catch(() => (served = undefined));
  return served;
}

/** @param {Named} named */
async function wasErased({ row, hash }) {
  const erasures = await forwards({ subject: row.subject, type: 'erasure.executed' });
  return erasures.some((one) => one.allowed && one.payload.commitments?.includes(hash));
}

/** @param {Named} named @param {Response} response @returns {Promise<Loaded>} */
async function refusal(named, response) {
  if (response.headers.get('Tally-Document') === 'out_of_scope')
    return { state: (await wasErased(named)) ? 'erased' : 'out_of_scope' };
  if (response.status === 410) return { state: 'erased' };
  if (response.status === 404) return { state: (await wasErased(named)) ? 'erased' : 'missing' };
  const problem = await response.json().catch(() => ({}));
  if (problem.error === 'E_CORRUPT') return { state: 'damaged' };
  return { state: 'failed', error: problem.detail ?? `the console answered with status ${response.status}` };
}

/** Reads UTF-8, and UTF-16 with a byte order mark. Whatever is invalid becomes U+FFFD. @param {Uint8Array} bytes */
function decodeText(bytes) {
  const marked = { fffe: 'utf-16le', feff: 'utf-16be' }[hex(bytes.subarray(0, 2))];
  return new TextDecoder(marked ?? 'utf-8').decode(bytes);
}

/** @param {Named} named @param {number} sizeMax @returns {Promise<Loaded>} */
async function fetchVerified(named, sizeMax) {
  if (!(await hasDocuments())) return { state: 'withheld' };
  const response = await fetch(`v1/documents/${encodeURIComponent(named.hash)}`);
  if (!response.ok) return refusal(named, response);
  const size = Number(response.headers.get('Content-Length'));
  if (size > sizeMax) {
    await response.body?.cancel();
    return { state: 'large', size };
  }
  const bytes = new Uint8Array(await response.arrayBuffer());
  const salt = unhex(response.headers.get('Tally-Salt') ?? '', 32);
  const found = named.salted ? salt && (await tagged('tally/commitment/v1', salt, bytes)) : await sha256(bytes);
  if (!found || hex(found) !== named.hash) return { state: 'altered' };
  const text = decodeText(bytes);
  if (text.includes('\0') || text.startsWith('%PDF-')) return { state: 'binary', bytes, size: bytes.length };
  return { state: 'text', bytes, text, size: bytes.length };
}

/**
 * Content is returned only if it has the hash in the record. The promise is never rejected.
 * @param {Named} named @returns {Promise<Loaded>}
 */
export const loadDocument = (named, sizeMax = FETCHED_MAX) =>
  fetchVerified(named, sizeMax).catch((error) => ({ state: 'failed', error: error.message }));

/** The name never has an extension with which a browser would run the file. @param {Named} named @param {Loaded} loaded */
function fileName({ role, hash }, { state, bytes }) {
  const start = String.fromCharCode(...(bytes?.subarray(0, 5) ?? []));
  const extension =
    state === 'text' ? 'txt' : start === '%PDF-' ? 'pdf' : start.startsWith('PK\x03\x04') ? 'zip' : 'bin';
  return `${role}-${hash.slice(0, 8)}.${extension}`;
}

/** @param {Named} named @param {Loaded} loaded */
function downloadButton(named, loaded) {
  const element = button('Download', download, 'link');
  async function download() {
    element.disabled = true;
    const whole = loaded.bytes ? loaded : await loadDocument(named, Infinity);
    element.disabled = false;
    if (whole.bytes) save(fileName(named, whole), whole.bytes);
    else element.closest('.document')?.replaceWith(showDocument(named, whole));
  }
  return element;
}

/** @param {Named} named @param {Loaded} loaded */
function content(named, loaded) {
  const { state, text = '', size = 0, error } = loaded;
  const note = (/** @type {string} */ message) => h.p({ class: 'quiet' }, message, ' ', downloadButton(named, loaded));
  if (state === 'altered' || state === 'damaged') {
    const source = state === 'altered' ? 'that the console sent' : 'in the document store';
    const message = h.p(
      `The copy ${source} does not have the hash in the signed record, so it is not shown. Inform an auditor.`,
    );
    return h.div({ role: 'alert' }, callout('danger', 'This document was altered', message));
  }
  if (state === 'failed') return callout('warning', 'This document could not be loaded', h.p(error));
  if (state === 'large') return note(`This document is too large to show (${sizeText(size)}).`);
  if (state === 'binary') return note(`This document is not text (${sizeText(size)}).`);
  if (state !== 'text') return h.p({ class: 'quiet' }, ABSENT[state]);
  const shown = text.slice(0, SHOWN_MAX);
  const isProse = PROSE.includes(named.role);
  return [
    isProse || /^#{1,6} /.test(shown)
      ? markdown(shown)
      : h.div({ class: 'markdown' }, h.pre({ tabindex: 0 }, h.code(inert(shown)))),
    shown !== text ? note(`This is only the beginning of ${sizeText(size)}.`) : !isProse && note(`${sizeText(size)}.`),
  ];
}

/** @param {Named} named @param {Loaded} loaded */
export const showDocument = (named, loaded) =>
  h.div({ class: 'document', 'data-state': loaded.state }, content(named, loaded));

/** A document, which appears when it has been verified. @param {Named | undefined} named */
export const documentView = (named) =>
  named && later(loadDocument(named).then((loaded) => showDocument(named, loaded)));

/** A document that is fetched when the reader opens it. @param {Named} named @param {string} title */
export function foldedDocument(named, title) {
  const details = h.details({ class: 'folded' }, h.summary(title));
  details.addEventListener('toggle', () => details.append(documentView(named)), { once: true });
  return details;
}

/** The documents of a record other than its comment, each folded. @param {Row} row */
export const reportsOf = (row) =>
  documentsOf(row)
    .filter(({ role }) => role !== 'comment')
    .map((named) => foldedDocument(named, `Show the ${word(named.role)}`));
