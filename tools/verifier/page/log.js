// The part of the page for an exported log: asks for a period, runs the audit (audit_worker.js), and shows the
// statement. Nothing of a statement reaches the page before the whole log has passed.
import { launch } from './launch.js';
import { dayAfter, periodsOf } from './periods.js';
import { download, showDocument } from './reader.js';
import { listOf, visible } from './words.js';

/**
 * @typedef {import('./audit_worker.js').Refusal} Refusal
 * @typedef {import('./choice.js').Item} Item
 * @typedef {import('./verdict.js').Verdict} Verdict
 * @typedef {Map<string, Uint8Array<ArrayBuffer>>} Files
 *
 * @typedef {object} View What page.js does for this module.
 * @property {(verdict: Verdict, status?: number, skipped?: string[]) => void} showVerdict
 * @property {(text: string, share?: number) => void} showProgress
 * @property {() => void} clear Hides the progress and every result.
 * @property {() => void} notLog Verifies the evidence as a pack.
 *
 * @typedef {object} Description
 * @property {number} records
 * @property {number} first_ms
 * @property {number} last_ms
 * @property {Record<string, true>} environments
 * @property {string[]} others The paths of the files that came with the log, but are no part of it.
 * @property {boolean} hasDocuments
 */

const SLOW_RECORDS = 100000;
const STATEMENT_PAGE = 'statement.html';
const WHOLE_LOG = 'whole'; // the third word of that option's value, so that no choice of days selects it
const ON_LINUX = "The command 'tally report statement' writes the same statement on Linux.";
/** @type {Record<string, string>} */
const DOWNLOADS = {
  [STATEMENT_PAGE]: 'Statement (HTML)',
  'approvals.csv': 'Approvals (CSV)',
  'exceptions.csv': 'Exceptions (CSV)',
  'statement.json': 'Statement (JSON)',
};
/** @type {Record<Exclude<Refusal['kind'], 'fault' | 'checkpoint'>, string>} */
const NO_RESULT = {
  memory: `The browser ran out of memory, which says nothing about the log. ${ON_LINUX}`,
  size: `This log is too large for a browser. ${ON_LINUX}`,
  unread: 'The browser could not read a file, which says nothing about the log. Choose the log again.',
  several: 'These files have more than one exported log. Choose the folder of one.',
  archive: 'The zip file could not be extracted.',
  level: 'The log uses features that this page does not know. Get the verifier of a newer release.',
  other: 'The verification stopped before it had a result.',
};

/** @type {(id: string) => HTMLElement} */
const part = (id) => /** @type {HTMLElement} */ (document.getElementById(id));
const periodForm = /** @type {HTMLFormElement} */ (part('period'));
/** @type {(name: string) => HTMLInputElement & HTMLSelectElement} */
const field = (name) => /** @type {any} */ (periodForm.elements.namedItem(name));
/** @type {(count: number) => string} */
const grouped = (count) => count.toLocaleString('en');

/** @type {(refusal: Refusal) => Verdict} */
function verdictOfRefusal({ kind, index, notes: given }) {
  const notes = given.map(visible);
  if (kind !== 'fault' && kind !== 'checkpoint')
    return { tone: 'warn', label: 'Not verified', sentence: NO_RESULT[kind], notes };
  const where = index === undefined ? '' : ` at record ${grouped(index)}`;
  const cause =
    kind === 'fault'
      ? `The log failed the audit${where}: it is altered or incomplete, or breaks the ledger’s rules.`
      : 'The log has no checkpoint that satisfies your trust file.';
  return { tone: 'bad', label: 'Do not rely on this', sentence: `${cause} There is no statement.`, notes };
}

// ---- the period ----

/** @type {(description: Description) => void} */
function fillPeriods({ first_ms, last_ms }) {
  const { offers, suggested } = periodsOf(first_ms, last_ms);
  const groups = [...new Set(offers.map(({ group }) => group))].map((label) => {
    const group = Object.assign(document.createElement('optgroup'), { label });
    for (const offer of offers.filter((each) => each.group === label)) {
      const value = [offer.first, offer.last, ...(offer.isWhole ? [WHOLE_LOG] : [])].join(' ');
      group.append(new Option(offer.label, value, false, offer === suggested));
    }
    return group;
  });
  groups.at(-1)?.append(new Option('The days given here', ''));
  field('offer').replaceChildren(...groups);
  takeOffer();
}

function takeOffer() {
  if (field('offer').value) [field('first').value, field('last').value] = field('offer').value.split(' ');
  field('last').min = field('first').value;
}

function takeDays() {
  field('offer').value = `${field('first').value} ${field('last').value}`;
  if (field('offer').selectedIndex < 0) field('offer').value = '';
  field('last').min = field('first').value;
}

/** @type {(description: Description) => void} */
function showPeriodForm(description) {
  const { records, environments, others, hasDocuments } = description;
  const trustFiles = others.filter((path) => /(^|\/)[^./][^/]*\.trust$/i.test(path));
  const sentences = [
    `The log has ${grouped(records)} records. This page replays all of them, whichever period you choose.`,
    records > SLOW_RECORDS ? 'That can take minutes.' : '',
    hasDocuments ? '' : 'The export has no documents, so the statement lacks people’s full names and their reasons.',
    trustFiles.length > 0 ? `Your own trust file is used, not ${listOf(trustFiles.slice(0, 3).map(visible))}.` : '',
  ];
  part('log-facts').textContent = sentences.filter(Boolean).join(' ');
  fillPeriods(description);
  const names = Object.keys(environments).sort();
  field('environment').replaceChildren(new Option('All', ''), ...names.map((name) => new Option(visible(name), name)));
  part('log').hidden = false;
  field('offer').focus();
}

// ---- the statement ----

/** @type {(files: Files, records: number) => Verdict} */
function verdictOfStatement(files, records) {
  const { period } = JSON.parse(new TextDecoder().decode(files.get('statement.json')));
  const sentence =
    `All ${grouped(records)} records are unaltered, and the replay reached the same decisions. ` +
    'The statement below says what happened, and lists the exceptions.';
  if (period.covered) return { tone: 'plain', label: 'The log is verified', sentence, notes: [] };
  const gap = period.covered_from ? 'it ends before the period does' : 'it does not cover this period';
  return { tone: 'warn', label: `The log is verified, but ${gap}`, sentence, notes: [] };
}

/** @type {(files: Files) => void} */
function showStatement(files) {
  const buttons = Object.entries(DOWNLOADS).map(([name, textContent]) => {
    const button = Object.assign(document.createElement('button'), { type: 'button', textContent, name });
    button.addEventListener('click', () => download(name, /** @type {Uint8Array<ArrayBuffer>} */ (files.get(name))));
    return button;
  });
  part('downloads').replaceChildren(...buttons);
  showDocument(part('statement'), files, { name: STATEMENT_PAGE, title: 'The statement', prints: true });
}

// ---- the work ----

/**
 * Offers statements for an exported log until `signal` ends that.
 * @type {(choice: {trust: Item, log: Item, model?: Item}, view: View, signal: AbortSignal) => void}
 */
export function openLog({ trust, log, model }, view, signal) {
  let work = new AbortController();
  /** @type {Description} */
  let described;

  /** @type {(isRunning: boolean) => void} */
  function setRunning(isRunning) {
    part('cancel').hidden = !isRunning;
    /** @type {HTMLFieldSetElement} */ (periodForm.querySelector('fieldset')).disabled = isRunning;
  }

  /** Ends the worker, which frees its memory. */
  function stop() {
    work.abort();
    setRunning(false);
    view.clear();
  }

  /** @type {(message: any) => void} */
  function take({ progress, notLog, description, files, refusal, error }) {
    if (progress) {
      const { done, total } = progress;
      if (done < total) view.showProgress(`Replayed ${grouped(done)} of ${grouped(total)} records`, done / total);
      else view.showProgress('Confirming the signatures, and writing the statement');
      return;
    }
    stop();
    if (notLog) view.notLog();
    if (error) view.showVerdict(verdictOfRefusal({ kind: 'other', notes: [error] }));
    if (refusal) view.showVerdict(verdictOfRefusal(refusal), refusal.status);
    if (description) {
      described = description;
      showPeriodForm(description);
    }
    if (!files) return;
    const verdict = verdictOfStatement(files, described.records);
    showStatement(files);
    view.showVerdict(verdict, 0, [...described.others, ...(model?.files ?? []).map(({ path }) => path)]);
  }

  /** @type {(period?: import('./audit_worker.js').Period) => void} */
  function run(period) {
    stop();
    work = new AbortController();
    view.showProgress('Reading the files');
    /** @type {(message: any) => void} */
    const takeOrStop = (message) => {
      try {
        take(message);
      } catch (error) {
        take({ error: String(error) });
      }
    };
    launch('audit', { trust, log, period }, takeOrStop, work.signal);
  }

  /** @param {Event} event */
  function submit(event) {
    event.preventDefault();
    const isWhole = field('offer').value.endsWith(WHOLE_LOG);
    const [from, to] = isWhole ? ['', ''] : [field('first').value, dayAfter(field('last').value)];
    run({ from, to, environment: field('environment').value });
    setRunning(true);
    part('cancel').focus();
  }

  function cancel() {
    stop();
    field('offer').focus();
  }

  periodForm.addEventListener('submit', submit, { signal });
  part('cancel').addEventListener('click', cancel, { signal });
  signal.addEventListener('abort', () => {
    stop();
    part('log').hidden = true;
  });
  run();
}

field('offer').addEventListener('change', takeOffer);
for (const name of ['first', 'last']) field(name).addEventListener('change', takeDays);
part('print-statement').addEventListener('click', () => {
  part('statement').querySelector('iframe')?.contentWindow?.print();
});
