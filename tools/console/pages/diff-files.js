// Shows the files and the weights of a checked diff (diff/check.js).
import { inSteps, linesView, sizeOf } from './diff-lines.js';
import { formNotes } from '../diff/form.js';
import { ownLines } from '../diff/lines.js';
import { sizeText } from '../ui/progress.js';
import { badge, capitalised, dataTable, h, icon } from '../ui/ui.js';
import { hasInvisible } from '../ui/hidden.js';
import { visible, visibleText } from '../ui/visible.js';
import { counted } from '../ui/words.js';

/** @typedef {import('../diff/check.js').File} File */
/** @typedef {import('../diff/text.js').Key} Key */
/** @typedef {import('../diff/check.js').Unknown} Unknown */
/** @typedef {Record<string, string>} Labels The names of the sides "from" and "to", such as "version 2". */

const OPEN_MAX = 400; // rows that are unfolded at first, of all files of a step together
const STEP = 50; // files, keys or tensors
/** @type {Record<string, string>} */
const REASONS = {
  missing: 'the document store does not have it',
  erased: 'it was erased',
  damaged: 'the stored copy does not match the signed record',
  altered: 'the copy that the console sent does not match the signed record',
  unreadable: 'it could not be loaded',
  withheld: 'its author withheld it',
  credential: 'it appears to contain a credential, and was withheld',
  too_large: 'its author did not store it, because of its size',
  binary: 'it is not text',
  not_stored: 'it was not stored with the registration',
  restricted: 'this console does not show you documents',
  out_of_scope: 'it is outside your scope; ask for a link that covers it',
  incomplete: 'not all weights are in a format whose tensors are listed',
};
/** @type {Record<string, string>} */
const JSON_NOTES = {
  order: 'The order of the keys differs too.',
  formatting: 'Only the formatting differs.',
  duplicate_keys: 'A key occurs twice in this file, and programs differ in which value they use.',
};

/** @param {string} what @param {Unknown} unknown @param {Labels} labels */
export const cannotShow = (what, { reason, side = '' }, labels) =>
  h.p(
    { class: 'diff-unknown warning', 'data-reason': reason },
    icon('warning'),
    h.span(
      `Cannot show ${what}${labels[side] ? ` of ${labels[side]}` : ''}: ${REASONS[reason] ?? REASONS.unreadable}.`,
    ),
  );

/** @param {string} change @param {unknown} [detail] */
export const changeLabel = (change, detail) => h.span({ class: `diff-change ${change}` }, capitalised(change), detail);

/** Content that is built when the reader first opens it. @param {HTMLDetailsElement} details @param {() => unknown} build */
function onOpen(details, build) {
  const fill = () => details.append(h.div({ class: 'diff-body' }, build()));
  if (details.open) fill();
  else details.addEventListener('toggle', fill, { once: true });
  return details;
}

/** @param {Key} key */
const linesOf = ({ lines, from, to }) =>
  lines ?? [
    ...(from === undefined ? [] : [{ op: '-', text: from }]),
    ...(to === undefined ? [] : [{ op: '+', text: to }]),
  ];

/** @param {Key[]} keys */
function keysView(keys) {
  /** @param {Key} key */
  const show = (key) =>
    h.div(
      { class: key.lines ? 'diff-key' : 'diff-key single' },
      h.div(
        { class: 'diff-name' },
        h.code(visible(key.key || '(the whole file)')),
        changeLabel(key.change, key.change === 'moved' && ` from [${key.fromIndex}]`),
      ),
      linesView(linesOf(key), Boolean(key.lines) && key.change === 'changed' && endsDiffer(key)),
    );
  const place = h.div();
  const cost = (/** @type {Key} */ key) => 1 + sizeOf(linesOf(key)) / 6;
  return [
    place,
    inSteps(place, keys, show, { size: STEP, cost, rest: (left) => `Show more (${counted(left.length, 'key')} left)` }),
  ];
}

/** Does only one of the two texts end with a line end? @param {Key | File} part */
const endsDiffer = ({ lines = [] }) =>
  new Set(
    ['+', '-'].map((op) =>
      lines
        .filter((line) => line.op !== op)
        .at(-1)
        ?.text.endsWith('\n'),
    ),
  ).size > 1;

/** @param {File} file @param {Labels} labels */
function headerView({ metadata }, labels) {
  if (metadata?.unknown) return cannotShow('the header of this file', metadata.unknown, labels);
  const against = metadata?.other && [', compared with ', h.code(visible(metadata.other))];
  return (
    metadata?.keys?.length !== 0 &&
    metadata?.keys && [
      h.p(
        { class: 'note' },
        'The header as its author registered it',
        against,
        '. Your browser cannot check it against the file.',
      ),
      keysView(metadata.keys),
    ]
  );
}

/** One line about everything that the lines do not show. @param {File} file */
function formView({ forms = {}, lines = [], from, to }) {
  const notes = formNotes(forms, lines);
  if (from && to && lines.length > 0 && lines.every(({ op }) => op === ' ')) notes.push('The text is the same.');
  return notes.length > 0 && h.p({ class: 'note diff-form' }, notes.join(' '));
}

/** @param {File} file @param {Labels} labels */
function bodyOf(file, labels) {
  const { lines, keys = [], json = '', unknown, newText, metadata } = file;
  if (metadata && !lines)
    return [h.p({ class: 'note' }, 'This file holds weights, so it has no lines to show.'), headerView(file, labels)];
  if (!lines) {
    const added = newText !== undefined && ownLines('', newText);
    return [
      cannotShow('this file', /** @type {Unknown} */ (unknown), labels),
      added && [h.p({ class: 'note' }, `This is the whole file of ${labels.to}:`), formView(file), linesView(added)],
    ];
  }
  if (lines.length === 0) return [formView(file), h.p({ class: 'note' }, 'The file is empty.')];
  const whole = () => linesView(lines, endsDiffer(file));
  if (lines.every(({ op }) => op === ' ') && json !== 'duplicate_keys') return [formView(file), whole()];
  const text = json === 'order' && keys.length === 0 ? 'Only the order of the keys differs.' : JSON_NOTES[json];
  const note = text && h.p({ class: json === 'duplicate_keys' ? 'no' : 'note' }, text);
  if (keys.length === 0) return [formView(file), note, whole()];
  return [
    formView(file),
    note,
    keysView(keys),
    onOpen(h.details({ class: 'diff-raw' }, h.summary('Show the lines of the file')), whole),
  ];
}

/** @param {File} file */
function amountOf({ lines, from, to }) {
  const sizes = [from, to].flatMap((entry) => (entry ? sizeText(entry.size) : []));
  if (!lines) return [...new Set(sizes)].join(' \u2192 ');
  const [added, removed] = ['+', '-'].map((op) => lines.filter((line) => line.op === op).length);
  return [
    added > 0 && h.span({ class: 'added' }, `+${added}`),
    ' ',
    removed > 0 && h.span({ class: 'removed' }, `\u2212${removed}`),
  ];
}

/** The keys that a file's body shows. @param {File} file */
const keysOf = ({ keys = [], metadata }) => [...keys, ...(metadata?.keys ?? [])];

/** Files that affect behaviour come first, then those without text, then the model card. @param {File} file */
const rankOf = ({ path, lines, metadata }) => (path.toLowerCase() === 'readme.md' ? 2 : metadata && !lines ? 1 : 0);

const PROMPT = /prompt|template|system|\.jinja$|\.j2$|modelfile/i; // as in lib/artifact/texts.c
const DOCUMENTATION = /(^|\/)readme\.md$|^(readme|licen[cs]e|changelog|notice|model[-_]?card)[^/]*$/i;

/** Prompts precede the other files, and documentation follows them. @param {File} file */
const groupOf = ({ path }) => (PROMPT.test(path) ? 0 : DOCUMENTATION.test(path) ? 2 : 1);

/** The rows that a file's body shows at first. @param {File} file */
function rowsOf(file) {
  const keys = keysOf(file).slice(0, STEP).flatMap(linesOf);
  return sizeOf(keys.length > 0 ? keys : (file.lines ?? ownLines('', file.newText ?? '')));
}

/** The files that are unfolded at first. Small changes come first, so that a long file cannot displace them. @param {File[]} files */
function openFiles(files) {
  let budget = OPEN_MAX;
  const sized = files.map((file) => ({ file, size: rowsOf(file) })).sort((a, b) => a.size - b.size);
  const open = sized.filter(({ file, size }) => {
    if (file.metadata?.unknown || (file.unknown && !file.metadata && size === 0)) return true;
    const wanted = rankOf(file) === 0 || (size > 0 && ((file.from && file.to) || file.metadata?.other));
    if (!wanted || size > budget) return false;
    budget -= size;
    return true;
  });
  return new Set(open.map(({ file }) => file));
}

/** @param {File[]} files @param {Labels} labels */
export function filesView(files, labels) {
  const turnOf = (/** @type {File} */ { from, to }) => (!to ? 2 : !from ? 1 : 0); // removed, added, or in both
  const sorted = [...files].sort((a, b) => groupOf(a) - groupOf(b) || rankOf(a) - rankOf(b) || turnOf(a) - turnOf(b));
  let [shown, opened] = [0, new Set()];
  /** @param {File} file */
  function show(file) {
    if (shown % STEP === 0) opened = openFiles(sorted.slice(shown, shown + STEP));
    shown++;
    const keys = keysOf(file).flatMap(linesOf);
    const hides = [...keys, ...(file.lines ?? [])].some(({ op, text }) => op === '+' && hasInvisible(text));
    const summary = h.summary(
      h.code({ class: 'diff-path' }, visible(file.path)),
      changeLabel(file.change, file.fromPath !== undefined && [' from ', h.code(visible(file.fromPath))]),
      hides && badge('warning', 'Invisible characters'),
      file.unknown && !file.metadata && badge('warning', 'Not shown'),
      h.span({ class: 'diff-amount' }, amountOf(file)),
    );
    return onOpen(h.details({ class: 'diff-file', open: opened.has(file) }, summary), () => bodyOf(file, labels));
  }
  const place = h.div();
  return [
    place,
    inSteps(place, sorted, show, { size: STEP, rest: (left) => `Show more (${counted(left.length, 'file')} left)` }),
  ];
}

/** @param {import('../diff/weights.js').Tensor} tensor */
function tensorChange({ from, to }) {
  if (!from || !to) return from ? 'removed' : 'added';
  const [[oldType, ...oldShape], [type, ...shape]] = [from.split(' '), to.split(' ')];
  if (oldShape.join() === shape.join()) return 'changed in precision';
  return oldType === type ? 'reshaped' : 'reshaped and changed in precision';
}

/** @param {{changes: import('../diff/weights.js').Tensor[], count: number}} tensors @param {Labels} labels */
function tensorsView({ changes, count }, labels) {
  if (changes.length === 0)
    return h.div(
      { class: 'note' },
      `As registered, both have ${counted(count, 'tensor')} with the same names, shapes and precision.`,
    );
  const kinds = changes.map(tensorChange);
  const counts = [...new Set(kinds)].map(
    (kind) => `${counted(kinds.filter((one) => one === kind).length, 'tensor')} ${kind}`,
  );
  const headings = ['Tensor', ...(labels.from ? [labels.from] : []), labels.to].map(capitalised);
  /** @param {import('../diff/weights.js').Tensor} tensor */
  function show({ name, from, to }) {
    const forms = [...(labels.from ? [from] : []), to].map((form) => (form ? h.code(visibleText(form)) : '\u2013'));
    return dataTable(headings, [[h.code(visible(name)), ...forms]]).tBodies[0].rows[0];
  }
  return onOpen(h.details({ class: 'diff-tensors' }, h.summary(counts.join(', '))), () => {
    const table = dataTable(headings, []);
    const rest = (/** @type {unknown[]} */ left) => `Show more (${counted(left.length, 'tensor')} left)`;
    return [
      table,
      inSteps(table.tBodies[0], changes, show, { size: STEP, rest }),
      h.p({ class: 'note' }, 'The author registered this list. Your browser cannot check it against the files.'),
    ];
  });
}

/** The mark of a statement that only the server makes. */
export const unverified = () =>
  h.span(
    { class: 'mark said', title: 'This is the response of the server. Your browser cannot verify it.' },
    'unverified',
  );

/** @param {import('../diff/weights.js').Weights} weights @param {Labels} labels */
export const weightsView = ({ text, confirmed, tensors, unlisted }, labels) => [
  h.div(h.b(capitalised(visibleText(text))), !confirmed && [' ', unverified()]),
  tensors && tensorsView(tensors, labels),
  unlisted && cannotShow('the list of tensors', unlisted, labels),
];
