// The card about how a version was made: its inputs with their licences, its settings and its training, each compared
// with another version.
import { decimalText } from '../ui/decimals.js';
import { changeLabel, unverified } from './diff-files.js';
import { trainingView } from './diff-training.js';
import { later } from '../ui/dom.js';
import { fold, stepwiseTable } from '../ui/folds.js';
import { inert } from '../ui/inert.js';
import { evidenceNotes, hasFailure } from './input-evidence.js';
import { personLink, subjectLink, subjectName } from '../ui/names.js';
import { rowMark } from '../ui/records.js';
import { allowedRecords } from './review-data.js';
import { badge, capitalised, card, fields, h } from '../ui/ui.js';
import { artifactOf, namedAuthors } from './version-facts.js';
import { counted, hash, moment, word } from '../ui/words.js';

/** @typedef {import('./evaluations.js').Row} Row */
/** @typedef {import('../diff/inputs.js').Input} Input */
/** @typedef {Input & {stated?: Row}} Licensed `stated` is the newest record that states its licence. */

/** @type {Record<string, string>} */
const KINDS = { base: 'Base model', dataset: 'Training data', model: 'Source version' };
const UNFOLDED_MAX = 12; // inputs that neither changed nor have a finding
const ROWS_FIRST = 25;

/** @param {Input[]} inputs @param {number} end @returns {Promise<Licensed[]>} */
async function withLicences(inputs, end) {
  const kinds = ['base', 'dataset'].filter((kind) => inputs.some(({ subject }) => subject.startsWith(`${kind}/`)));
  const corrections = (await Promise.all(kinds.map((kind) => allowedRecords(kind, 'correction.recorded'))))
    .flat()
    .filter(({ index, payload }) => index < end && payload.licence);
  return inputs.map((input) => {
    const rows = [input.row, ...corrections.filter(({ subject }) => subject === input.subject)];
    const [stated] = rows.filter((row) => row?.payload.licence).sort((a, b) => b.index - a.index);
    return { ...input, stated };
  });
}

/** @param {Licensed} input @param {any} facts */
function licenceOf({ subject, row, stated }, facts) {
  const own = stated?.payload.licence;
  const others = (facts?.licences ?? []).filter(
    (/** @type {any} */ { input, licence }) => input === subject && licence && licence !== own,
  );
  const lines = [
    ...(own
      ? [[h.bdi(inert(own)), stated !== row && h.span({ class: 'note' }, ' as corrected'), ' ', rowMark(stated)]]
      : []),
    ...others.map((/** @type {any} */ told) => [
      h.bdi(inert(told.licence)),
      h.span({ class: 'note' }, ' as stated for ', subjectLink(told.stated_by)),
    ]),
  ];
  if (lines.length > 0) return lines.map((line) => h.div(line));
  return subject.startsWith('model/') ? '\u2013' : badge('warning', 'None recorded');
}

/** @param {string} subject @param {any} facts */
function classOf(subject, facts) {
  const told = facts?.data_classes?.find((/** @type {any} */ { input }) => input === subject);
  const source = told?.stated_by && told.stated_by !== subject && [', as stated for ', subjectLink(told.stated_by)];
  return told && h.div({ class: 'note' }, `Class: ${inert(told.data_class)}`, source);
}

/** @param {NonNullable<Input['inherited']>} inherited */
const inheritance = ({ how, from = '' }) =>
  h.div(
    { class: 'note inherited' },
    how === 'attributed'
      ? ['Inherited through the same weights ', unverified()]
      : [how === 'source' ? 'Inherited from ' : 'Inherited as a source of ', subjectLink(from)],
  );

/** @param {Input} input */
function changeOf({ change = '', reason }) {
  if (change === 'kept') return h.span({ class: 'note' }, 'In both');
  if (change !== 'unknown') return changeLabel(change === 'removed' ? 'removed' : 'added');
  return [badge('warning', 'Cannot tell'), h.div({ class: 'note' }, `${capitalised(inert(String(reason)))}.`)];
}

/** @param {Input} input */
const hasFinding = ({ state = 'fine' }) => state !== 'fine' && state !== 'retired';

/**
 * The label of the folded inputs names their licences, and what their rows would warn of.
 * @param {Licensed[]} inputs @param {string} adjective
 */
function foldLabel(inputs, adjective) {
  const licences = [...new Set(inputs.flatMap(({ stated }) => stated?.payload.licence ?? []))].sort();
  const unlicensed = inputs.filter(({ subject, stated }) => !stated && !subject.startsWith('model/')).length;
  const retired = inputs.filter(({ state }) => state === 'retired').length;
  return [
    `${counted(inputs.length, `${adjective} input`)} without findings`,
    `, from ${subjectName(inputs[0].subject)} to ${subjectName(inputs[inputs.length - 1].subject)}`,
    retired > 0 && `, ${retired} of them retired`,
    licences.length > 0 && ['. Licences: ', h.bdi(inert(licences.join(', ')))],
    unlicensed > 0 && [' ', badge('warning', `${unlicensed} with no recorded licence`)],
  ];
}

/** @param {Licensed[]} inputs @param {boolean} compared @param {any} facts */
function inputTable(inputs, compared, facts) {
  const kindOf = (/** @type {Input} */ { subject }) => subject.split('/')[0];
  /** @param {Licensed} input */
  function line(input) {
    const { subject, row, inherited, change, state = 'fine' } = input;
    return [
      [
        (change === 'removed' ? h.del : h.span)(subjectLink(subject)),
        state !== 'fine' && [' ', badge('danger', word(state))],
        row?.payload.name && h.div({ class: 'note' }, inert(row.payload.name)),
        row?.payload.hosted && h.div({ class: 'note' }, 'Hosted as ', h.code({ class: 'whole' }, row.payload.hosted)),
        inherited && inheritance(inherited),
        classOf(subject, facts),
        evidenceNotes(subject, facts),
      ],
      KINDS[kindOf(input)],
      licenceOf(input, facts),
      ...(compared ? [changeOf(input)] : []),
    ];
  }
  const hasData = inputs.some((input) => kindOf(input) === 'dataset' && input.change !== 'removed');
  const sorted = [...inputs].sort(
    (a, b) => Number(hasFinding(b)) - Number(hasFinding(a)) || kindOf(a).localeCompare(kindOf(b)),
  );
  const quiet = inputs
    .filter((input) => !hasFinding(input) && !hasFailure(input.subject, facts))
    .filter((input) => (compared ? input.change === 'kept' : input.inherited));
  const folded = new Set(quiet.length > UNFOLDED_MAX ? quiet : []);
  const shown = sorted.filter((input) => !folded.has(input));
  const headings = ['Input', 'Kind', 'Licence', ...(compared ? ['Change'] : [])];
  const findings = shown.filter(hasFinding).length;
  return [
    findings > ROWS_FIRST && h.p(badge('danger', `${findings} inputs have findings`)),
    shown.length > 0 && stepwiseTable(headings, shown, line, ROWS_FIRST),
    folded.size > 0 &&
      fold(foldLabel(quiet, compared ? 'unchanged' : 'inherited'), () =>
        stepwiseTable(headings, quiet, line, ROWS_FIRST),
      ),
    !hasData && h.p({ class: 'quiet' }, 'No training data is declared.'),
    facts?.data_class && h.p('The data class of this version is ', h.b(inert(facts.data_class)), '. ', unverified()),
  ];
}

/**
 * The settings that a reader can compare; hints about the base model are left out. Prompts have those of their source.
 * @param {Row} registered @param {Row | undefined} source
 */
function settingsOf(registered, source) {
  const { kind, config = {}, tokenizer_root: tokenizer, merge } = { ...source?.payload, ...registered.payload };
  const text = (/** @type {any} */ value) =>
    Array.isArray(value) ? value.join(', ') : typeof value === 'object' ? decimalText(value) : String(value);
  const settings = {
    kind: kind && word(kind),
    ...config,
    tokenizer: tokenizer?.slice(0, 12),
    merge_method: merge && word(merge.method),
  };
  return new Map(
    Object.entries(settings)
      .filter(([name, value]) => value !== undefined && !/^(schema|raw_digest|base_.*)$/.test(name))
      .map(([name, value]) => [word(name), inert(text(value))]),
  );
}

/** @param {Row} registered @param {Row | undefined} earlier @param {(Row | undefined)[]} runsOn */
function configuration(registered, earlier, [oldSource, source]) {
  const now = settingsOf(registered, source);
  const before = earlier ? settingsOf(earlier, oldSource) : now;
  const names = [...new Set([...now.keys(), ...before.keys()])];
  const changed = names.filter((name) => now.get(name) !== before.get(name));
  const value = (/** @type {string} */ name) =>
    changed.includes(name)
      ? [
          h.span({ class: 'quiet' }, before.get(name) ?? 'none'),
          ' \u2192 ',
          h.b({ class: 'added' }, now.get(name) ?? 'none'),
        ]
      : h.bdi(now.get(name));
  return [h.h3('Settings in the ledger'), fields(names.map((name) => [capitalised(name), value(name)]))];
}

/**
 * @param {import('./diff.js').Comparison} comparison @param {any} facts The dossier of the newer version.
 * @param {number} [end] Only the corrections before this record apply.
 */
export function inputsCard({ from: earlier, to, checked }, facts, end = Infinity) {
  const from = earlier?.hash === to.hash ? undefined : earlier; // a renewal compares a version with itself
  const { manifest_root: root, file_count: files } = artifactOf(to);
  /** @param {import('./diff.js').Checked} diff */
  const content = async ({ inputs, told, runsOn }) => [
    inputTable(await withLicences(inputs, end), Boolean(from), facts),
    told?.inputs?.reason && h.p({ class: 'note' }, `There may be more inputs: ${inert(String(told.inputs.reason))}.`),
    !told?.inputs &&
      h.p({ class: 'note' }, 'There may be more inputs: the server did not list those of the same weights.'),
    configuration(to, from, runsOn),
    trainingView(told?.training, Boolean(from)),
    facts?.named_authors && [h.h3('Further authors'), namedAuthors(facts.named_authors)],
    h.footer(
      { class: 'note' },
      ['Artifact ', hash(root), files && ` with ${counted(files, 'file')}`, ', registered by ', personLink(to.actor)],
      [' on ', moment(to.time), ' ', rowMark(to)],
      from && [` \u00b7 ${subjectName(from.subject)} `, rowMark(from)],
    ),
  ];
  return card({ title: 'Inputs and training', id: 'changes' }, later(checked.then(content)));
}
