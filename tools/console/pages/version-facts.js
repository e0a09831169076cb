// What a version was made of, for the version page.
import { askJson } from '../api.js';
import { judgedIn, markJudged } from './evaluations.js';
import { fold, stepwiseList } from '../ui/folds.js';
import { inert } from '../ui/inert.js';
import { readAbridged } from './long-history.js';
import { personLink, subjectLink } from '../ui/names.js';
import { sizeText } from '../ui/progress.js';
import { rowMark } from '../ui/records.js';
import { allRecords } from './registry.js';
import { recordsOf } from './review-data.js';
import { badge, h } from '../ui/ui.js';
import { counted, decimal, moment, word } from '../ui/words.js';

/** @typedef {import('./registry.js').Row} Row */
/**
 * @typedef {object} Version
 * @property {string} subject
 * @property {Row[]} rows All records about exactly this version, newest first.
 * @property {boolean} abridged The history is long, and `rows` lacks older, superseded results.
 * @property {Row} registered
 * @property {any} facts As in `tally pending --json`.
 */
/** @typedef {{label: string, view: unknown}} Fact */

const INPUTS_FIRST = 5; // of one kind
const FOLDED_FIRST = 25;

/** Returns null if there is no such version. @param {string} subject @returns {Promise<Version | null>} */
export async function readVersion(subject) {
  const part = await readAbridged(subject);
  const [rows, facts] = await Promise.all([
    part ?? allRecords({ subject }),
    askJson('version', { version: subject }).catch((error) => error),
  ]);
  const registered = rows.find((row) => row.allowed && row.subject === subject && row.type === 'version.registered');
  if (!registered) return null;
  if (facts instanceof Error) throw facts;
  if (part) {
    const older = judgedIn(facts).filter(({ event, version }) => !version && !rows.some(({ hash }) => hash === event));
    rows.push(...(await recordsOf(older.map(({ event }) => event))));
    rows.sort((a, b) => b.index - a.index);
  }
  return { facts, subject, rows: markJudged(rows, facts), registered, abridged: part !== null };
}

/** @param {string} label @param {string | undefined} text @returns {Fact} */
const textFact = (label, text = '') => ({ label, view: text && h.bdi(inert(text)) });

/** A retired input is no finding. @param {string} state */
const toneOf = (state) => (state === 'retired' ? 'neutral' : 'danger');

/**
 * A long list shows the nearest input of each state, those with findings first, and folds the others with their number.
 * @param {string} label @param {{subject: string, state?: string}[]} inputs @returns {Fact}
 */
function inputFact(label, inputs) {
  /** @param {{subject: string, state?: string}} input */
  const line = ({ subject, state = 'fine' }) =>
    h.div({ 'data-key': subject }, subjectLink(subject), state !== 'fine' && [' ', badge(toneOf(state), state)]);
  if (inputs.length <= INPUTS_FIRST)
    return {
      label,
      view: inputs.length > 0 && [...inputs].sort((a, b) => a.subject.localeCompare(b.subject)).map(line),
    };
  const states = [...new Set(inputs.map(({ state = 'fine' }) => state))];
  /** @param {string} wanted */
  function group(wanted) {
    const same = inputs.filter(({ state = 'fine' }) => state === wanted);
    const [first, ...rest] = same;
    const summary =
      wanted === 'fine'
        ? `${rest.length} more without findings`
        : badge(toneOf(wanted), `${rest.length} more: ${wanted}`);
    return [line(first), rest.length > 0 && fold(summary, () => stepwiseList(rest, line, FOLDED_FIRST))];
  }
  return { label, view: states.sort((a, b) => Number(a === 'fine') - Number(b === 'fine')).map(group) };
}

/** @param {{input: string, licence?: string}[]} licences @returns {Fact} */
function licenceFact(licences) {
  const nameOf = (/** @type {{licence?: string}} */ { licence }) => (licence ? inert(licence) : 'None stated');
  const names = [...new Set(licences.map(nameOf))].sort();
  /** @param {string} name */
  const line = (name) => {
    const inputs = licences.filter((one) => nameOf(one) === name).map(({ input }) => input);
    if (inputs.length > INPUTS_FIRST) {
      const list = () => stepwiseList(inputs, (input) => h.div(subjectLink(input)), FOLDED_FIRST);
      return h.div({ 'data-key': name }, fold([h.bdi(name), ` (${inputs.length} inputs)`], list));
    }
    const links = inputs.map((input, i) => [i > 0 && ', ', subjectLink(input)]);
    return h.div({ 'data-key': name }, h.bdi(name), ' ', h.span({ class: 'note' }, '(', links, ')'));
  };
  return { label: 'Licences', view: names.length > 0 && names.map(line) };
}

/**
 * One line for each author who only counts because an event names that person, or who completed a run.
 * @param {{principal: string, named_by?: string}[]} [authors]
 */
export const namedAuthors = (authors = []) =>
  authors.map(({ principal, named_by: actor }) =>
    h.div(
      personLink(principal),
      actor
        ? [', as ', personLink(actor), ' states (not signed by this author)']
        : ', for a part in completing a training run',
    ),
  );

/** The artifact that a registration names. @param {Row} registered */
export const artifactOf = (registered) =>
  registered.event.artifacts.find((/** @type {any} */ { role }) => role === 'adapter');

/** @param {Version} version @returns {Fact[]} */
export function factsOf({ facts, registered }) {
  const { kind, config = {}, merge, pickle, hosted, base_model: base } = registered.payload;
  const { size = 0, file_count: count = 0 } = artifactOf(registered);
  return [
    { label: 'Further authors', view: facts.named_authors && namedAuthors(facts.named_authors) },
    textFact('Hosted model', hosted && `${hosted}. Its identity rests on the provider's word.`),
    inputFact('Base model', [{ subject: base, state: facts.base.state }]),
    inputFact('Training data', facts.data),
    textFact('Data class', facts.data_class),
    inputFact('Made from', facts.sources),
    licenceFact(facts.licences ?? []),
    textFact('Kind', word(kind)),
    textFact('Method', config.method ?? (merge && word(merge.method).replace(/^method /, ''))),
    textFact('Rank', config.rank && String(config.rank)),
    textFact('Alpha', config.alpha && decimal(config.alpha)),
    textFact('Target modules', config.target_modules?.join(', ') ?? config.target_pattern),
    textFact('Size', count > 0 || hosted ? `${sizeText(size)} in ${counted(count, 'file')}` : 'Not recorded'),
    { label: 'Loading', view: pickle && badge('warning', 'Can execute code') },
  ];
}

/** @param {Version} version */
export const registration = ({ registered }) => [
  personLink(registered.actor),
  h.div({ class: 'note' }, moment(registered.time), ' ', rowMark(registered)),
];
