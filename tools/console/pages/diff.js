// The card that shows how a version differs from another, on the review page and in a comparison.
import { askJson, inputRecords } from '../api.js';
import { Refused } from '../verify/bytes.js';
import { checkDiff, isPrompts, rootOf, sourceOf } from '../diff/check.js';
import { readContents } from '../diff/contents.js';
import { cannotShow, filesView, weightsView } from './diff-files.js';
import { documentOf, loadDocument } from '../ui/documents.js';
import { later } from '../ui/dom.js';
import { compareInputs, findInputs } from '../diff/inputs.js';
import { subjectName } from '../ui/names.js';
import { trustNow } from '../receipts.js';
import { numberOf } from './registry.js';
import { allowedRecords, checkRows, recordsOf } from './review-data.js';
import { reportFailure } from '../ui/trust.js';
import { callout, capitalised, card, fields, h } from '../ui/ui.js';
import { artifactOf } from './version-facts.js';
import { visibleText } from '../ui/visible.js';
import { counted } from '../ui/words.js';

/** @typedef {import('./evaluations.js').Row} Row */
/**
 * @typedef {import('../diff/check.js').Diff & {inputs: import('../diff/inputs.js').Input[], rows: Row[], told?: any,
 *   runsOn: (Row | undefined)[], otherSource?: boolean, sources?: Checked}} Checked
 * `runsOn` has what the two versions run on, and `sources` compares those if they are different versions.
 * `rows` are the records that it rests on, and `told` is the server's diff, if it gave one.
 */
/** @typedef {{from?: Row, to: Row, checked: Promise<Checked>}} Comparison `from` and `to` are registrations. */

const DOCUMENT_MAX = 64 << 20; // bytes
const FAULTS_MAX = 5;
/** @type {Record<string, string>} */
const REASONS = { withheld: 'restricted', failed: 'unreadable', large: 'unreadable' };

/**
 * Finds the inputs of both versions. The server's batch only saves requests: the browser follows the references
 * itself, and asks for each record that the batch lacks.
 * @param {Row | undefined} from @param {Row} to
 */
async function inputsOf(from, to) {
  /** @type {Row[]} */
  const rows = await inputRecords(from?.subject, to.subject).catch(() => []);
  const hashes = new Map(rows.map((row) => [row.hash, row]));
  const subjects = new Map(rows.map((row) => [`${row.type} ${row.subject}`, row]));
  /** @type {import('../diff/inputs.js').Records} */
  const records = {
    byHash: async (hash) => hashes.get(hash) ?? (await recordsOf([hash]))[0],
    bySubject: async (subject, type) =>
      subjects.get(`${type} ${subject}`) ??
      (await allowedRecords(subject, type)).find((row) => row.subject === subject && row.type === type),
  };
  return Promise.all([from && findInputs(from, records), findInputs(to, records)]);
}

/** @param {Row} registered @param {Set<string>} faults */
function contentsOf(registered, faults) {
  return readContents(registered, async (kind) => {
    const named = documentOf(registered, kind);
    if (!named) return { reason: 'not_stored' };
    const { bytes, state } = await loadDocument(named, DOCUMENT_MAX);
    if (state === 'altered') faults.add(`the server altered a document of ${subjectName(registered.subject)}`);
    return bytes ? { value: bytes } : { reason: REASONS[state] ?? state };
  });
}

/** @param {Row | undefined} from @param {Row} to @param {any} [known] As for compare(). @returns {Promise<Checked>} */
async function read(from, to, known) {
  const altered = new Set();
  const isKnown = known?.to?.version === to.subject && known.from?.version === from?.subject;
  const [told, before, after, [oldInputs, newInputs]] = await Promise.all([
    isKnown ? known : askJson('diff', { from: from?.subject, to: to.subject }).catch(() => undefined),
    from && contentsOf(from, altered),
    contentsOf(to, altered),
    inputsOf(from, to),
  ]);
  const runsOn = [from && (await sourceOf(from, oldInputs?.rows ?? [])), await sourceOf(to, newInputs.rows)];
  const [old, now] = runsOn;
  const hasPrompts = Boolean(from && [from, to].some(isPrompts));
  const same = hasPrompts && Boolean(old && now) && rootOf(old) === rootOf(now);
  const compared = hasPrompts && !same && runsOn.every((row) => row?.type === 'version.registered' && !isPrompts(row));
  const sources = compared ? await read(old, now) : undefined;
  const diff = await checkDiff(before, after, told, { same, compared });
  const { inputs, faults } = compareInputs(oldInputs, newInputs, to.subject, told?.inputs?.items);
  const rows = [to, ...newInputs.rows, ...(oldInputs ? [from, ...oldInputs.rows] : []), ...(sources?.rows ?? [])];
  const all = [...[...altered, ...diff.faults, ...faults].map(visibleText), ...(sources?.faults ?? [])];
  return { ...diff, inputs, rows, told, runsOn, sources, otherSource: hasPrompts && !same, faults: all };
}

/**
 * Starts to compare two registrations.
 * @param {Row | undefined} from @param {Row} to
 * @param {any} [known] A diff that the server has already sent. It saves a query if it is that of these versions.
 * @returns {Comparison}
 */
export function compare(from, to, known) {
  // A document that is uploaded or erased between two requests also makes their answers differ.
  const checked = read(from, to, known).then((first) => (first.faults.length > 0 ? read(from, to) : first));
  checked.catch(() => {}); // its readers report a failure
  return { from, to, checked };
}

/** Rejects with Refused if the diff is not that of the two signed records. @param {Comparison} comparison */
export async function verifyComparison({ checked }) {
  const { faults, rows } = await checked;
  if (faults.length > 0) throw new Refused('MISMATCH', faults[0]);
  await checkRows(rows);
}

/** @param {Checked} diff */
const alarm = ({ faults }) =>
  faults.length > 0 &&
  h.div(
    { role: 'alert' },
    callout(
      'danger',
      'The server misreported the changes',
      h.ul(
        faults.slice(0, FAULTS_MAX).map((text) => h.li(h.bdi(capitalised(text)))),
        faults.length > FAULTS_MAX && h.li(`${faults.length - FAULTS_MAX} more`),
      ),
      h.p(
        'This page shows the changes that your browser found instead. Do not approve this version. Inform an auditor.',
      ),
    ),
  );

/** @param {Checked} diff */
function otherSourceText({ runsOn, sources }) {
  const [old, now] = runsOn.map((row) => (row ? subjectName(row.subject) : 'an unknown artifact'));
  const rest = sources ? 'Their differences apply as well, and are shown below.' : 'Their files are not compared here.';
  return `The two versions run on different artifacts: ${now} replaces ${old}. ${rest}`;
}

/** The files whose lines the reader cannot see, although they are not weights. @param {Checked} diff */
const unseenFiles = ({ files, sources }) =>
  [...files, ...(sources?.files ?? [])].filter(({ unknown, metadata }) => unknown && !metadata);

/** What an approver must know about the diff before she reads it. @param {Comparison} comparison */
export function diffConcerns({ checked }) {
  const place = h.div();
  /** @param {Checked} diff */
  function warning(diff) {
    const count = unseenFiles(diff).length;
    if (diff.unknown || diff.sources?.unknown) return callout('warning', 'This page cannot show which files change');
    return count > 0 && callout('warning', `This page cannot show what changes in ${counted(count, 'file')}`);
  }
  /** @param {Checked} diff */
  const moved = (diff) =>
    diff.otherSource ? callout('warning', 'This version runs on other files', h.p(otherSourceText(diff))) : '';
  checked.then(
    (diff) => place.append(alarm(diff) || warning(diff) || '', moved(diff)),
    (error) => place.append(callout('warning', 'This page cannot show the changes', h.p(error.message))),
  );
  return place;
}

/** It is empty if the browser has verified the diff. @param {Comparison} comparison @param {Checked} diff */
function status(comparison, diff) {
  const line = h.p({ class: 'note', id: 'diff-status', role: 'status' });
  /** @param {string} kind @param {string} mark @param {string} text */
  const tell = (kind, mark, text) => line.replaceChildren(h.span({ class: `mark ${kind}` }, mark), ' ', text);
  /** @param {any} error */
  function failed(error) {
    if (!(error instanceof Refused) || error.kind === 'STALE') return tell('said', 'unverified', error.message);
    tell('bad', 'verification failed', `${capitalised(visibleText(error.message))}.`);
    reportFailure(`A diff contradicted the signed records: ${visibleText(error.message)}.`);
  }
  function passed() {
    if (diff.unknown) tell('said', 'unverified', 'Your browser cannot verify which files differ.');
    else if (diff.sources?.unknown)
      tell('said', 'unverified', 'Your browser cannot verify which files differ in what the versions run on.');
    else line.replaceChildren();
  }
  tell('checking', 'verifying', '');
  if (trustNow() || diff.faults.length > 0) verifyComparison(comparison).then(passed, failed);
  else tell('said', 'unverified', 'Choose a trust file to verify these changes.');
  return line;
}

/** @param {Comparison} comparison @param {Record<string, string>} labels */
function hostedView({ from, to }, labels) {
  const [before, after] = [from?.payload.hosted, to.payload.hosted];
  const name = (/** @type {string} */ text) => h.code({ class: 'whole' }, visibleText(text));
  const earlier = before
    ? [capitalised(labels.from), ' has ', name(before), '.']
    : `${capitalised(labels.from ?? '')} is not hosted.`;
  if (!after) return before && ['None. ', earlier];
  return [
    h.div(h.b(name(after))),
    from &&
      h.div(
        before === after
          ? `The identifier is the same as in ${labels.from}.`
          : [h.b('The identifier has changed. '), earlier],
      ),
    h.div({ class: 'note' }, "Tally cannot see the weights. The identity of this model rests on the provider's word."),
  ];
}

/** @param {Comparison} comparison @param {Checked} diff @param {Record<string, string>} labels */
function filesSummary({ from, to }, { files, unchanged = 0, inherited, unknown, otherSource }, labels) {
  if (unknown) return [from && h.b('The artifacts differ.'), cannotShow('the list of files', unknown, labels)];
  if (from && artifactOf(from).manifest_root === artifactOf(to).manifest_root)
    return `This is the same artifact as ${subjectName(from.subject)}.`;
  const counts = ['changed', 'renamed', 'added', 'removed']
    .map((change) => [files.filter((file) => file.change === change).length, change])
    .filter(([count]) => count)
    .map((pair) => pair.join(' '));
  if (counts.length === 0 && otherSource) return 'The prompts themselves do not differ.';
  if (counts.length === 0) return unchanged > 0 ? 'No file differs.' : 'None';
  return [
    h.b(counts.join(', ')),
    unchanged > 0 && `, ${unchanged} unchanged`,
    Boolean(inherited) && `, ${inherited} inherited from ${labels.from}`,
  ];
}

/** The differences between the versions that the two run on. @param {Checked} diff */
function sourcesView({ runsOn: [from, to], sources }) {
  if (!sources || !from || !to) return false;
  const comparison = { from, to, checked: Promise.resolve(sources) };
  const labels = { from: subjectName(from.subject), to: subjectName(to.subject) };
  return h.section(
    { id: 'diff-sources' },
    h.h3(`Changes in what it runs on, from ${labels.from} to ${labels.to}`),
    fields([
      ['Weights', !to.payload.hosted && weightsView(sources.weights, labels)],
      ['Files', filesSummary(comparison, sources, labels)],
    ]),
    filesView(sources.files, labels),
  );
}

/** @param {Comparison} comparison @param {boolean} [alarmed] The page shows the alarm elsewhere. */
export function diffCard(comparison, alarmed = false) {
  const { from, to, checked } = comparison;
  /** @type {Record<string, string>} */
  const labels = { ...(from && { from: `version ${numberOf(from.subject)}` }), to: `version ${numberOf(to.subject)}` };
  /** @param {Checked} diff */
  const content = (diff) => [
    !alarmed && alarm(diff),
    fields([
      ['Hosted model', hostedView(comparison, labels)],
      ['Weights', !to.payload.hosted && weightsView(diff.weights, labels)],
      ['Runs on', diff.otherSource && h.b(otherSourceText(diff))],
      ['Files', filesSummary(comparison, diff, labels)],
    ]),
    filesView(diff.files, labels),
    sourcesView(diff),
    h.footer(status(comparison, diff)),
  ];
  return card(
    {
      title: from ? `Changes from ${labels.from}` : 'Contents',
      id: 'diff',
      aside: !from && h.span({ class: 'note' }, 'There is no version to compare with'),
    },
    later(checked.then(content)),
  );
}
