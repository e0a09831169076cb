// Names for the ledger's ids: people by their recorded name, and subjects and manifest roots by what they are.
//
// The router awaits loadPeople() before it builds a page, so person() is synchronous. A name is a document outside
// the ledger that the browser does not verify, and two people can have the same one, so it always comes with the id.
import { askJson, registrationsOf, withoutRetracted } from '../api.js';
import { h } from './ui.js';
import { hash } from './words.js';

/** @type {Map<string, string>} */
let people = new Map();

/** Reads the names of all principals. After a failure, pages show ids. */
export async function loadPeople() {
  people = new Map(Object.entries(await askJson('names').catch(() => ({}))));
}

/** @param {string} principal */
const idOf = (principal) => principal.replace(/^principal\//, '');

/**
 * The recorded name alone, or else the id. Use it only where the id is also shown.
 * @param {string} principal "principal/p7f3" or "p7f3"
 */
export const displayName = (principal) => people.get(`principal/${idOf(principal)}`) ?? idOf(principal);

/**
 * "Model risk officer (p7f3)", or "p7f3" if there is no name. An event without an actor is by the root keys.
 * @param {string | undefined} principal "principal/p7f3" or "p7f3"
 */
export function person(principal) {
  if (!principal) return 'the root keys';
  const [name, id] = [displayName(principal), idOf(principal)];
  return name === id ? id : `${name} (${id})`;
}

/**
 * person() as a link to the principal's page, with the id in a quieter style.
 * @param {string | undefined} principal
 */
export function personLink(principal) {
  if (!principal) return h.span(person(principal));
  const [name, id] = [displayName(principal), idOf(principal)];
  return h.span(
    h.a({ class: 'plain', href: subjectAddress(`principal/${id}`) }, h.bdi(name)),
    name !== id && [' ', h.span({ class: 'note when' }, `(${id})`)],
  );
}

/** @param {string} subject */
export const subjectAddress = (subject) =>
  /^model\/[^/]+$/.test(subject) ? `#/${subject}` : `#/subject/${encodeURIComponent(subject)}`;

/**
 * "scorer 5" for a version, person() for a principal, and otherwise the subject without its kind.
 * @param {string} subject
 */
export function subjectName(subject) {
  if (/^principal\/[^/]+$/.test(subject)) return person(subject);
  return subject.replace(/^model\/([^/]+)\/version\/([^/]+)$/, 'model/$1 $2').replace(/^[^/]+\//, '');
}

/** @param {string} subject */
export const subjectLink = (subject) => h.a({ href: subjectAddress(subject) }, subjectName(subject));

const INPUT_TYPES = ['base_model.registered', 'dataset.registered', 'code.registered'];

/** @typedef {{subject: string, name: string}} Input */
/** @type {Map<string, Promise<Input | undefined>>} */
const inputs = new Map();

/** Makes the next look-up read the registered inputs again. The router calls it for each page. */
export function forgetInputs() {
  inputs.clear();
}

/** The first registration of a root names it, preferably one that is not retracted. @param {string} key */
async function readInput(key) {
  if (!/^[0-9a-f]{64}$/.test(key)) return undefined;
  const all = await registrationsOf(key, INPUT_TYPES.join());
  const preferred = all.length > 1 ? await withoutRetracted(all) : all;
  const row = preferred.at(-1) ?? all.at(-1);
  return row && { subject: row.subject, name: subjectName(row.subject) };
}

/**
 * The registered base model, data set or code, or undefined if there is none.
 * @param {string} key Its manifest root, or the hash of its registration event.
 */
export async function findInput(key) {
  if (!inputs.has(key)) inputs.set(key, readInput(key));
  return inputs.get(key);
}

/**
 * A link that names the base model, data set or code with this manifest root or registration event. Until the name is
 * known, and for any other hash, it shows the shortened hash and leads to the search page.
 * @param {string} root
 */
export function rootLink(root) {
  const link = h.a({ href: `#/search/${root}`, title: root }, hash(root));
  findInput(root).then(
    (input) => {
      if (!input) return;
      link.href = subjectAddress(input.subject);
      link.textContent = input.name;
    },
    () => {}, // the hash stays
  );
  return link;
}

const SEGMENT = '[a-z0-9](?:[a-z0-9._-]*[a-z0-9])?';
const KINDS = 'base|code|dataset|endpoint|environment|incident|model|principal|recipe';
const REFERENCE = new RegExp(
  `(?<![\\w/-])(model/${SEGMENT}/version/${SEGMENT}|(?:${KINDS})/${SEGMENT}|record \\d+|[0-9a-f]{64})(?![\\w/])`,
);

/**
 * Names the subjects in a node's text, without links. The value of an option stays as a command takes it.
 * @param {string} text
 */
export const plainProse = (text) =>
  text.replace(new RegExp(`(?<=^|[ (])${REFERENCE.source}`, 'g'), (part) => (part.includes('/') ? subjectName(part) : part));

/**
 * A node's explanation, in which subjects, records and hashes become named links. The rest stays text.
 * @param {string} text
 */
export const prose = (text) =>
  text.split(REFERENCE).map((part, i) => {
    if (i % 2 === 0) return part;
    if (part.startsWith('record ')) return h.a({ class: 'plain', href: `#/${part.replace(' ', '/')}` }, part);
    return part.includes('/') ? subjectLink(part) : rootLink(part);
  });
