// The page that checks receipts without a node: a trust file, a receipt, and perhaps the folder that it is about.
// It shows success only if it has verified all that it was given, and declines what it cannot verify.
import { SCHEMAS } from './packaged/schemas.js';
import { Refused, hex } from './verify/bytes.js';
import { UNWITNESSED } from './verify/chain.js';
import { h } from './ui/dom.js';
import { counted } from './ui/words.js';
import { startHashing } from './ui/hashing.js';
import { readChosen, readDrop } from './verify/manifest.js';
import { readTrust } from './verify/note.js';
import { showProof } from './ui/proof.js';
import { checkReceipt, countRefusedLinks } from './verify/receipt.js';
import { readSchema } from './verify/schema.js';

const at = (id) => document.getElementById(id);

// Each is a list of {path, file}. A later choice replaces the list of its kind.
const files = { trust: [], receipt: [], folder: [] };

let hashing = null; // of files.folder; the result is kept for further receipts
let checks = 0;

const NAMES_SHOWN = 20;

function names(paths) {
  const more = paths.length - NAMES_SHOWN;
  return paths.slice(0, NAMES_SHOWN).join(', ') + (more > 0 ? ` and ${more} more` : '');
}

const pathsOf = (entries) => entries.map(({ path }) => path);

// A file in a folder belongs to that folder, whatever it contains. The folder's sender cannot supply the trust file.
async function kindOf({ path, file, loose }) {
  if (!loose) return 'folder';
  const start = await file.slice(0, 4096).text();
  if (path.endsWith('.tlog-proof') || start.startsWith('c2sp.org/tlog-proof@')) return 'receipt';
  return file.size < 262144 && (path.endsWith('.trust') || /^(# tally ledger|log )/m.test(start)) ? 'trust' : 'folder';
}

function replace(chosen) {
  Object.assign(files, chosen);
  if (!chosen.folder) return;
  hashing?.cancel();
  hashing = null;
}

// `entries` may be a promise. The former result disappears first, so that it cannot be taken for that of these files.
async function take(entries) {
  checks++;
  at('result').replaceChildren();
  try {
    const chosen = {};
    for (const entry of await entries) (chosen[await kindOf(entry)] ??= []).push(entry);
    replace(chosen);
  } catch (error) {
    at('result').replaceChildren(verdict('bad', 'The files could not be read.', `${error.message} Choose them again.`));
    return;
  }
  await check();
}

// The chosen receipts, or else those that lie beside the model's files.
const receiptsNow = () =>
  files.receipt.length > 0 ? files.receipt : files.folder.filter(({ path }) => /^[^/]*\.tlog-proof$/.test(path));

const verdict = (kind, title, ...text) => h.div({ class: `verdict ${kind}`, tabindex: -1 }, h.h2(title), h.p(text));

const declined = (title, cause, command) =>
  verdict('warn', `Not verified: ${title}.`, `${cause} Run `, h.code(`tally verify --trust=FILE ${command}`), '.');

const isOfPack = ({ path, loose }) =>
  /^(evidence\.html|receipts\/\d+\.tlog-proof)$/.test(path) || (loose && /^evidence.*\.zip$/.test(path));

// Why the page declines this choice of files, or null.
function declineFiles(receipts) {
  if (files.folder.some(isOfPack))
    return declined('this is an evidence pack', 'This page verifies only single receipts.', 'PACK');
  if (receipts.length > 1)
    return declined(
      `there are ${receipts.length} receipts`,
      'This page verifies one receipt at a time, so choose one of them. It cannot verify an evidence pack.',
      'PACK',
    );
  if (files.trust.length > 1)
    return verdict('warn', 'Not verified: there are several trust files.', 'Choose the one that you trust.');
  return null;
}

// Why the page declines a proof whose record is in the ledger, or null. checkReceipt() does not verify other fields
// than these, and no signature covers them. A state record without entries may be a status proof that has lost them.
function declineProof({ record, extra }) {
  if (record.state)
    return declined(
      'this is a status proof',
      'This page cannot verify whether an artifact may run.',
      '--environment=NAME PROOF FOLDER',
    );
  const verified = ['record', 'chain', ...(record.event ? ['public_keys', 'batch_path'] : [])];
  const others = Object.keys(extra).filter((name) => !verified.includes(name));
  if (others.length === 0) return null;
  return declined('this is more than a receipt', `This page cannot verify its fields ${names(others)}.`, 'PROOF');
}

// The hashes of folders that an event speaks of.
function recordedRoots(event) {
  const payload = event?.[event.chosen] ?? {};
  const named = Object.keys(payload).filter((name) => /^(manifest|output|to)_root$/.test(name));
  return [
    ...(event?.artifacts ?? []).map((artifact) => artifact.manifest_root),
    ...named.map((name) => payload[name]),
  ].map(hex);
}

// The next two functions return the arguments of verdict().
async function compareFolder(event, show) {
  if (files.folder.length === 0) return null;
  const recorded = recordedRoots(event);
  if (recorded.length === 0)
    return ['warn', 'This record does not refer to an artifact.', 'The other files were not verified.'];
  hashing ??= startHashing(files.folder);
  show(hashing.element);
  const found = await hashing.result;
  if (!found) return ['warn', 'The folder was not compared.', 'Hashing was cancelled. Choose the folder again.'];
  if (!recorded.includes(found.root) && !recorded.includes(found.older))
    return ['bad', 'The folder does not match the record.', 'Its hash (manifest root) is ', h.code(found.root), '.'];
  const ignored = recorded.includes(found.root) ? found.ignored : found.olderIgnored;
  const skipped = ignored.filter((path) => files.receipt.length > 0 || path !== receiptsNow()[0]?.path);
  const count = files.folder.length - ignored.length;
  const same = count === 1 ? "The model's only file is unchanged." : `All ${count} files of the model are unchanged.`;
  if (skipped.length === 0) return ['good', 'The folder matches the record.', same];
  const text = `${same} These files are not part of a model, and were not verified: ${names(skipped)}.`;
  // What other programs leave in a folder claims nothing, unlike a proof or a file that was chosen by itself.
  const claims = ({ path, loose }) => loose || path.includes('.tlog-proof');
  const meant = pathsOf(files.folder.filter(claims)).some((path) => skipped.includes(path));
  return meant ? ['warn', 'Some files were not verified.', text] : ['good', 'The folder matches the record.', text];
}

function tell(result, trust, refusedLinks) {
  if (trust.expires && trust.expires < Date.now() / 1000)
    return ['warn', 'The trust file has expired.', 'Get a new one before you rely on this result.'];
  if (result.checkpoint.unwitnessed)
    return [
      'warn',
      result.event && !result.allowed ? 'Not yet witnessed: this attempt was denied.' : 'Not yet witnessed.',
      `${UNWITNESSED} Do not rely on this receipt until 'tally prove --refresh' has completed it.`,
    ];
  if (result.record.void)
    return ['warn', 'This record is void.', 'It failed verification after it was committed, so it had no effect.'];
  const denied = result.event && !result.allowed;
  if (refusedLinks > 0)
    return [
      'warn',
      denied ? 'Partly verified: this attempt was denied.' : 'Partly verified.',
      'This record is in the ledger, but the receipt also has a proof of a membership change or a recovery that does ',
      "not verify. Get a new receipt with 'tally prove'.",
    ];
  if (denied)
    return [
      'warn',
      'Verified: this attempt was denied.',
      'The ledger recorded the attempt, but its rules denied it, so it had no effect.',
    ];
  return [
    'good',
    'Verified.',
    result.event ? 'This record is in the ledger, and its event was allowed.' : 'This record is in the ledger.',
  ];
}

// No verdict is green unless both are.
function verdicts(receipt, folder) {
  if (!folder) return [verdict(...receipt)];
  if (folder[0] === 'good') return [verdict(...receipt), verdict(receipt[0], ...folder.slice(1))];
  const alone = receipt[0] === 'good' ? ['warn', 'The receipt itself is valid.', ...receipt.slice(2)] : receipt;
  return [verdict(...folder), verdict(...alone)];
}

// A link that is older than the trust file cannot be verified with it, and the result does not depend on it.
function unusedLinks({ extra, trust }) {
  const count = (extra.chain?.length ?? 0) - trust.links.length;
  const text = `Proofs of membership changes or recoveries in the receipt that were not needed or used: ${count}.`;
  return count > 0 && h.p({ class: 'quiet' }, text);
}

const bytesOf = async ({ file }) => new Uint8Array(await file.arrayBuffer());

// The elements of the result, or null if other files were chosen meanwhile.
async function verify(receipt, trustFile, show) {
  const types = readSchema(...SCHEMAS);
  const trust = await readTrust(await bytesOf(trustFile));
  const result = await checkReceipt(types, trust, await bytesOf(receipt), true);
  const refusal = declineProof(result);
  if (refusal) return [refusal];
  const told = tell(result, trust, await countRefusedLinks(types, trust, result.extra.chain));
  if (!show(h.p('Verifying \u2026'))) return null;
  const shown = [verdicts(told, await compareFolder(result.event, show)), showProof(result), unusedLinks(result)];
  return shown.flat(Infinity).filter(Boolean);
}

function nextStep(receipt, trust) {
  if (receipt) return "Next, choose the ledger's trust file.";
  if (files.folder.length > 0)
    return "None of these files is a receipt. Choose one, or use 'tally verify' for any other kind of proof.";
  return trust ? 'Next, choose a receipt.' : '';
}

async function check() {
  const number = ++checks;
  // Shows nothing and returns false if other files were chosen meanwhile.
  const show = (...content) => {
    if (number === checks) at('result').replaceChildren(...content);
    return number === checks;
  };
  const receipts = receiptsNow();
  const chosen = Object.entries({ ...files, receipt: receipts }).filter(([, entries]) => entries.length > 0);
  at('chosen').replaceChildren(
    ...chosen.map(([kind, entries]) =>
      h.li(h.b(`${kind}: `), kind === 'folder' ? counted(entries.length, 'file') : names(pathsOf(entries))),
    ),
  );
  const [[receipt], [trust]] = [receipts, files.trust];
  const refusal = declineFiles(receipts);
  if (refusal || !receipt || !trust) {
    show(refusal ?? h.p({ class: 'quiet' }, nextStep(receipt, trust)));
  } else {
    show(h.p('Verifying \u2026'));
    try {
      show(...((await verify(receipt, trust, show)) ?? []));
    } catch (error) {
      if (!(error instanceof Refused)) console.error(error);
      show(verdict('bad', 'Verification failed.', `${error.message}.`));
    }
  }
  at('result').querySelector('.verdict')?.focus();
}

at('files').addEventListener('change', ({ target }) => {
  take(Array.from(target.files, (file) => ({ path: file.name, file, loose: true })));
  target.value = ''; // the same files can be chosen again
});
at('folder').addEventListener('change', ({ target }) => {
  take(readChosen(target));
  target.value = '';
});
at('clear').addEventListener('click', () => {
  replace({ trust: [], receipt: [], folder: [] });
  check();
});
document.addEventListener('dragover', (event) => event.preventDefault());
document.addEventListener('drop', (event) => {
  event.preventDefault();
  take(readDrop(event.dataTransfer));
});
for (const id of ['files', 'folder']) at(id).disabled = false; // a file that was chosen earlier would have been ignored
document.body.dataset.ready = 'yes';
