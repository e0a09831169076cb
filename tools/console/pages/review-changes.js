// The parts of the review page about the artifact: its inputs with their licences, and how it differs from another version.
import { askJson } from '../api.js';
import { decimalText } from '../ui/decimals.js';
import { inert } from '../ui/inert.js';
import { personLink, subjectLink, subjectName } from '../ui/names.js';
import { rowMark } from '../ui/records.js';
import { allowedRecords, referred } from './review-data.js';
import { badge, callout, capitalised, dataTable, fields, h } from '../ui/ui.js';
import { artifactOf } from './version-facts.js';
import { counted, hash, moment, word } from '../ui/words.js';

/** @typedef {import('./evaluations.js').Row} Row */
/** @typedef {import('./review-data.js').Review} Review */
/** @typedef {{kind: string, subject: string, row?: Row}} Input `row` is its registration. */
/** @typedef {Input & {stated?: Row}} Licensed `stated` is the newest record that states its licence. */

/** Adds the sources of each data set, and theirs. @param {Input[]} inputs */
async function withSourceData(inputs) {
  const all = new Map(inputs.map((input) => [input.subject, input]));
  for (const { row } of all.values()) {
    for (const subject of row?.payload.derived_from ?? []) {
      if (all.has(subject)) continue;
      const [source] = await allowedRecords(subject, 'dataset.registered');
      all.set(subject, { kind: 'Source data set', subject, row: source });
    }
  }
  return [...all.values()];
}

/** Adds the inputs that it has through source versions and weights. @param {Input[]} inputs @param {any} facts */
async function withInherited(inputs, facts) {
  /** @type {Record<string, string[]>} */
  const kinds = {
    base: ['Base model', 'base_model.registered'],
    dataset: ['Training data', 'dataset.registered'],
    model: ['Source version', 'version.registered'],
  };
  /** @param {{subject: string}} input @returns {Promise<Input>} */
  async function read({ subject }) {
    const [kind, type] = kinds[subject.split('/')[0]];
    return { kind, subject, row: (await allowedRecords(subject, type))[0] };
  }
  const named = new Set(inputs.map(({ subject }) => subject));
  const others = [...facts.data, ...facts.sources].filter(({ subject }) => !named.has(subject));
  return [...inputs, ...(await Promise.all(others.map(read)))];
}

/** @param {Input} input @returns {Promise<Licensed>} */
async function withLicence(input) {
  const corrections = input.subject.startsWith('model/')
    ? []
    : await allowedRecords(input.subject, 'correction.recorded');
  const [stated] = [input.row, ...corrections].filter((row) => row?.payload.licence).sort((a, b) => b.index - a.index);
  return { ...input, stated };
}

/** Data sets are named by the registration, and by the run that produced the version. @param {Row} registered */
async function inputsOf(registered) {
  const { base_model: base, run, merge } = registered.payload;
  const model = registered.subject.split('/version/')[0];
  const [[pinned], data, merged, [started], facts] = await Promise.all([
    referred(registered, 'REL_BASE'),
    referred(registered, 'REL_TRAINED_ON'),
    referred(registered, 'REL_MERGES'),
    run ? allowedRecords(`${model}/run/${run}`, 'run.started') : [],
    askJson('version', { version: registered.subject }),
  ]);
  /** @type {Input[]} */
  const inputs = [
    ...(base ? [{ kind: 'Base model', subject: base, row: pinned }] : []),
    ...[...data, ...(await referred(started, 'REL_TRAINED_ON'))].map((row) => ({
      kind: 'Training data',
      subject: row.subject,
      row,
    })),
    ...(merge?.sources ?? []).map((/** @type {any} */ source) => ({ kind: 'Source version', subject: source.version })),
    ...merged.map((row) => ({ kind: 'Source version', subject: row.subject, row })),
  ];
  return Promise.all((await withInherited(await withSourceData(inputs), facts)).map(withLicence));
}

/** @param {Licensed} input @param {any} facts Of an open request. */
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

/** @param {Input[]} inputs @param {Input[] | undefined} before @param {any} facts */
function inputTable(inputs, before, facts) {
  const has = (/** @type {Input[]} */ list, /** @type {Input} */ input) =>
    list.some(({ subject }) => subject === input.subject);
  const states = facts ? [facts.base, ...facts.data, ...facts.sources] : [];
  const all = [...inputs, ...(before ?? []).filter((input) => !has(inputs, input))];
  const order = ['Base model', 'Training data', 'Source data set', 'Source version'];
  /** @param {Input} input */
  function line(input) {
    const { kind, subject, row } = input;
    const state = states.find((one) => one?.subject === subject)?.state ?? 'fine';
    const removed = !has(inputs, input);
    const change = removed
      ? h.b({ class: 'removed' }, '\u2212 Removed')
      : before && !has(before, input)
        ? h.b({ class: 'added' }, '+ Added')
        : h.span({ class: 'quiet' }, 'Unchanged');
    return [
      [
        (removed ? h.del : h.span)(subjectLink(subject)),
        state !== 'fine' && [' ', badge('danger', word(state))],
        row?.payload.name && h.div({ class: 'note' }, inert(row.payload.name)),
      ],
      kind,
      licenceOf(input, facts),
      ...(before ? [change] : []),
    ];
  }
  return [
    dataTable(
      ['Input', 'Kind', 'Licence', ...(before ? ['Change'] : [])],
      all.sort((a, b) => order.indexOf(a.kind) - order.indexOf(b.kind)).map(line),
    ),
    !inputs.some(({ kind }) => kind === 'Training data') && h.p({ class: 'quiet' }, 'No training data is declared.'),
  ];
}

/** The settings that a reader can compare; hints about the base model are left out. @param {Row} registered */
function settingsOf(registered) {
  const { kind, config = {}, tokenizer_root: tokenizer, merge } = registered.payload;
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

/** @param {Row} registered @param {Row | undefined} earlier */
function configuration(registered, earlier) {
  const [now, before] = [settingsOf(registered), settingsOf(earlier ?? registered)];
  const names = [...new Set([...now.keys(), ...before.keys()])];
  const changed = names.filter((name) => now.get(name) !== before.get(name));
  const fileChanged = earlier && earlier.payload.config?.raw_digest !== registered.payload.config?.raw_digest;
  const value = (/** @type {string} */ name) =>
    changed.includes(name)
      ? [h.del(before.get(name) ?? 'none'), ' \u2192 ', h.b({ class: 'added' }, now.get(name) ?? 'none')]
      : h.bdi(now.get(name));
  return [
    h.h3('Configuration'),
    fields(names.map((name) => [capitalised(name), value(name)])),
    earlier &&
      changed.length === 0 &&
      h.p(
        { class: 'note' },
        fileChanged
          ? 'The configuration files differ, but not in the settings that the ledger records.'
          : 'The configuration is unchanged.',
      ),
  ];
}

/** The content of the card about inputs, licences and changes. @param {Review} review */
export async function changesOf({ registered, other, open }) {
  const earlier = other?.rows.find((row) => row.type === 'version.registered');
  const [inputs, before] = await Promise.all([inputsOf(registered), earlier && inputsOf(earlier)]);
  const { manifest_root: root, file_count: files } = artifactOf(registered);
  return [
    earlier &&
      artifactOf(earlier).manifest_root === root &&
      callout('info', `This is the same artifact as ${subjectName(earlier.subject)}.`),
    inputTable(inputs, before, open?.facts),
    configuration(registered, earlier),
    h.footer(
      { class: 'note' },
      [
        'Artifact ',
        hash(root),
        files && ` with ${counted(files, 'file')}`,
        ', registered by ',
        personLink(registered.actor),
      ],
      [' on ', moment(registered.time), ' ', rowMark(registered)],
      earlier && [` \u00b7 ${subjectName(earlier.subject)} `, rowMark(earlier)],
    ),
  ];
}
