// The page: takes the user's files, runs the worker on them, and shows the verdict. What comes from a file is always
// inserted as text. A former verdict disappears before anything else happens, so it cannot be taken for a new one.
import { Unusable, checkLimits, choiceOf, evidenceOf, itemOfInput, itemsOfDrop, mayBeLog } from './choice.js';
import { isWarning } from './examine.js';
import { launch } from './launch.js';
import { openLog } from './log.js';
import { showDocument } from './reader.js';
import { verdictOf } from './verdict.js';
import { counted, timeOf, visible } from './words.js';

/**
 * @typedef {import('./choice.js').Choice} Choice
 * @typedef {import('./choice.js').Item} Item
 * @typedef {import('./verdict.js').Verdict} Verdict
 */

const ITEMS_SHOWN = 10;
const ROLES = /** @type {const} */ (['trust', 'evidence', 'model']);

/** @type {(id: string) => HTMLElement} */
const byId = (id) => /** @type {HTMLElement} */ (document.getElementById(id));
const form = /** @type {HTMLFormElement} */ (byId('question'));

/** @type {(tag: string, className: string, ...children: (Node | string)[]) => HTMLElement} */
function element(tag, className, ...children) {
  const made = Object.assign(document.createElement(tag), { className });
  made.append(...children);
  return made;
}

/** @type {Choice} */
let choice = {};
/** Ends the work on the present choice. */
let present = new AbortController();

// ---- showing ----

/** @type {(texts: string[]) => HTMLElement[]} */
function bullets(texts) {
  const list = element('ul', '');
  for (const text of texts) list.append(element('li', isWarning(text) ? 'warning' : '', text));
  return texts.length > 0 ? [list] : [];
}

/**
 * A list whose later items are shown on demand.
 * @type {(texts: string[]) => HTMLElement[]}
 */
function foldedBullets(texts) {
  const rest = texts.slice(ITEMS_SHOWN);
  const more = element('details', '', element('summary', '', `${rest.length} more`), ...bullets(rest));
  return [...bullets(texts.slice(0, ITEMS_SHOWN)), ...(rest.length > 0 ? [more] : [])];
}

/** @type {(paths: string[]) => HTMLElement[]} */
function skippedBox(paths) {
  if (paths.length === 0) return [];
  // The files that a file manager shows come first, because a reader might open them.
  const isHidden = (/** @type {string} */ path) => Number(path.includes('/.'));
  const names = [...paths].sort().sort((a, b) => isHidden(a) - isHidden(b));
  const title = element('h3', '', `This verdict does not cover ${counted(paths.length, 'file')} that you chose`);
  return [element('div', 'skipped', title, ...foldedBullets(names.map(visible)))];
}

/** @type {(statements: import('./verdict.js').Statement[]) => HTMLElement} */
const statementList = (statements) =>
  element('dl', '', ...statements.flatMap(({ term, text, isAlarm }) => [element('dt', '', term), element('dd', isAlarm ? 'warning' : '', text)]));

function readingButton() {
  const button = element('button', '', 'Read what ran, and who approved it');
  button.addEventListener('click', () => {
    byId('pack').scrollIntoView();
    byId('pack').querySelector('iframe')?.focus({ preventScroll: true });
  });
  return button;
}

/** @type {(verdict: Verdict, status?: number, skipped?: string[]) => void} */
function showVerdict(verdict, status, skipped = []) {
  const { tone, label, sentence = '', statements, lines = [], notes, unverified = [], identity } = verdict;
  const hasWarning = notes.some(isWarning);
  const box = element('div', `verdict ${tone}`, element('h2', '', label));
  if (verdict.question) box.prepend(element('p', 'question', verdict.question));
  box.append(statements ? statementList(statements) : element('p', 'sentence', sentence));
  box.append(...(hasWarning ? bullets(notes) : foldedBullets(notes)), ...skippedBox(skipped));
  if (statements) box.append(readingButton());
  if (status !== undefined) box.dataset.status = String(status);
  const rows = lines.map((line) =>
    element(
      'div',
      `line ${line.tone}`,
      element('b', '', line.label),
      element('div', '', line.text, ...bullets(line.notes)),
    ),
  );
  const limits = unverified.length > 0 ? [element('h3', '', 'What was not verified'), ...bullets(unverified)] : [];
  byId('verdict').replaceChildren(box, ...rows, ...limits, element('p', 'hint', identity ?? ''));
  byId('verified-at').textContent = `Checked on ${timeOf(Date.now())}, by this computer’s clock.`;
  byId('progress').hidden = true;
  byId('result').hidden = false;
  byId('result').focus({ preventScroll: true });
  box.scrollIntoView({ block: 'nearest' });
  byId('identity').scrollIntoView({ block: 'nearest' }); // the fingerprint stays in view
}

/** @type {(sentence: string, notes?: string[]) => void} */
const showProblem = (sentence, notes = []) => showVerdict({ tone: 'warn', label: 'Not verified', sentence, notes });

function showChoice() {
  for (const role of ROLES) {
    const item = choice[role];
    const count = item?.files.length ?? 0;
    const folder = count > 1 ? ` (${count.toLocaleString('en')} files)` : '';
    byId(`${role}-name`).textContent = item ? item.name + folder : '';
    byId(role).classList.toggle('chosen', Boolean(item));
  }
}

/** @type {(result: import('./examine.js').Result | null) => void} */
function showTrust(result) {
  byId('fingerprint').textContent = result?.json?.fingerprint ?? '';
  byId('ledger').textContent = result?.json?.ledger ?? '';
  byId('identity').hidden = !result?.json;
  if (!result || result.json || choice.evidence) return;
  showProblem('This is not a valid trust file.', result.notes);
}

/** @type {(text: string, share?: number) => void} */
function showProgress(text, share) {
  const bar = /** @type {HTMLProgressElement} */ (byId('bar'));
  byId('doing').textContent = text;
  if (share === undefined) bar.removeAttribute('value');
  else bar.value = share;
  byId('progress').hidden = false;
}

function clear() {
  for (const id of ['result', 'progress', 'pack', 'statement']) byId(id).hidden = true;
  byId('verdict').replaceChildren();
}

// ---- verifying ----

/** @type {(message: any) => void} */
function receive({ trust, progress, findings, files, skipped, error }) {
  if (trust) showTrust(trust);
  if (progress)
    showProgress(`Reading ${progress.name}; ${(progress.done / 1e9).toFixed(1)} GB read so far`, progress.share);
  if (error) showProblem('The verification stopped before it had a result; choose the files again.', [error]);
  if (!findings) return;
  showVerdict(verdictOf(findings), findings.status, skipped);
  if (['unasked', 'unanswered'].includes(findings.kind) || findings.stale) byId('asking').setAttribute('open', '');
  if (findings.kind === 'pack')
    showDocument(byId('pack'), files, { name: 'evidence.html', title: 'The page of the evidence pack' });
}

/** @type {(message: any) => void} */
function receiveOrStop(message) {
  try {
    receive(message);
  } catch (error) {
    receive({ error: String(error) });
  }
}

/** @returns {import('./examine.js').Options} */
function questionOf() {
  const given = [...new FormData(form)]
    .map(([name, value]) => [name, String(value).trim()])
    .filter(([, value]) => value);
  const isFlag = (/** @type {string} */ name) => form.querySelector(`[name="${name}"][type=checkbox]`);
  return Object.fromEntries(given.map(([name, value]) => [name, isFlag(name) ? true : value]));
}

function startProof() {
  launch('verify', { choice, question: questionOf() }, receiveOrStop, present.signal);
  if (choice.evidence) showProgress('Verifying');
}

/** @type {(trust: Item, log: Item) => void} */
function startLog(trust, log) {
  const { signal } = present;
  const view = { showVerdict, showProgress, clear, notLog: startProof };
  /** @type {(message: any) => void} */
  const receiveTrust = (message) => {
    receiveOrStop(message);
    if (message.trust?.json) openLog({ trust, log, model: choice.model }, view, signal);
    else if (message.trust) showProblem('This is not a valid trust file.', message.trust.notes);
  };
  launch('verify', { choice: { trust }, question: {} }, receiveTrust, signal);
  showProgress('Reading the files');
}

async function start() {
  const { trust, evidence } = choice;
  const { signal } = present;
  if (!trust && evidence) showProblem('Add the ledger’s trust file.');
  if (!trust) return;
  const isLog = evidence !== undefined && (await mayBeLog(evidence));
  if (signal.aborted) return;
  if (isLog) startLog(trust, evidence);
  else startProof();
}

/** @param {() => Choice | Promise<Choice>} change Gives the parts of the choice that are replaced. */
async function update(change) {
  present.abort();
  present = new AbortController();
  const { signal } = present;
  clear();
  try {
    const changed = await change();
    if (signal.aborted) return;
    // A list of files and a question belong to the evidence that they were given for.
    if ('evidence' in changed && choice.evidence) {
      choice.list = undefined;
      form.reset();
    }
    choice = { ...choice, ...changed };
    showChoice();
    showTrust(null);
    // A refused file stays chosen, so that no later verdict is about the file that it replaced.
    checkLimits(choice);
    await start();
  } catch (error) {
    if (signal.aborted) return;
    if (error instanceof Unusable) showProblem(error.message);
    else showProblem('The files could not be read; choose them again.', [String(error)]);
  }
}

// ---- events ----

for (const role of ROLES) {
  for (const input of byId(role).querySelectorAll('input')) {
    input.addEventListener('change', async () => {
      await update(() => ({ [role]: role === 'evidence' ? evidenceOf(itemOfInput(input)) : itemOfInput(input) }));
      input.value = '';
    });
    input.disabled = false; // a file that was chosen earlier would have been ignored
  }
  byId(`${role}-remove`).addEventListener('click', () => update(() => ({ [role]: undefined })));
}
form.addEventListener('submit', (event) => {
  event.preventDefault();
  update(() => ({}));
});
byId('print').addEventListener('click', () => print());
addEventListener('beforeprint', () => {
  for (const more of byId('verdict').querySelectorAll('details')) more.open = true;
});
addEventListener('dragover', (event) => {
  event.preventDefault();
  document.body.classList.add('dragging');
});
addEventListener('dragleave', () => document.body.classList.remove('dragging'));
addEventListener('drop', (event) => {
  event.preventDefault();
  document.body.classList.remove('dragging');
  update(() => itemsOfDrop(/** @type {DataTransfer} */ (event.dataTransfer)).then(choiceOf));
});
byId('unsupported').hidden = typeof WebAssembly === 'object' && Boolean(crypto.subtle);
