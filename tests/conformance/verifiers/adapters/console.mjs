// usage: run node adapters/console.mjs MODULES PROTO
//
// The adapter for the console's modules, which verify receipts. test_suite.py shows how Node.js is given them.
import { readFileSync, readdirSync } from 'node:fs';
import { createInterface } from 'node:readline';

const [, , modules, proto] = process.argv;
const { Refused, hex } = await import(`${modules}/verify/bytes.js`);
const { manifestRoot } = await import(`${modules}/verify/manifest.js`);
const { readTrust } = await import(`${modules}/verify/note.js`);
const { checkReceipt } = await import(`${modules}/verify/receipt.js`);
const { readSchema } = await import(`${modules}/verify/schema.js`);

const STATUSES = { MALFORMED: 2, PROOF: 3, SIGNATURE: 4, SPLIT_VIEW: 5, QUORUM: 14, WRONG_LEDGER: 19, LOST: 31 };
const types = readSchema(readFileSync(`${proto}/event.proto`, 'utf8'), readFileSync(`${proto}/ledger.proto`, 'utf8'));

/** @type {(folder: string) => string[]} */
const pathsIn = (folder) =>
  readdirSync(folder, { withFileTypes: true }).flatMap((entry) =>
    entry.isDirectory() ? pathsIn(`${folder}/${entry.name}`).map((path) => `${entry.name}/${path}`) : [entry.name],
  );

/** @type {(folder: string) => Promise<string>} */
async function rootOf(folder) {
  const entries = pathsIn(folder).map((path) => ({ path, file: new Blob([readFileSync(`${folder}/${path}`)]) }));
  return (await manifestRoot(entries)).root;
}

/** @type {(folder: string) => Promise<{verdict: string, status?: number, message?: string}>} */
async function answer(folder) {
  const read = (name) => new Uint8Array(readFileSync(`${folder}/${name}`));
  const given = JSON.parse(readFileSync(`${folder}/case.json`, 'utf8'));
  if (given.kind !== 'receipt') return { verdict: 'unsupported' };
  const trust = await readTrust(read(given.trust));
  const { event, allowed } = await checkReceipt(types, trust, read(given.proof));
  if (trust.expires && trust.expires <= Date.parse(given.now) / 1000) return { verdict: 'rejected' };
  if (allowed === undefined) return { verdict: 'rejected' }; // an internal record has no verdict
  const roots = (event?.artifacts ?? []).map((artifact) => hex(artifact.manifest_root));
  if (given.model && !roots.includes(await rootOf(`${folder}/${given.model}`))) return { verdict: 'rejected' };
  return { verdict: allowed ? 'yes' : 'no' };
}

for await (const folder of createInterface({ input: process.stdin })) {
  const found = await answer(folder).catch((error) => {
    if (!(error instanceof Refused)) throw error;
    return { verdict: 'rejected', status: STATUSES[error.kind], message: error.message };
  });
  console.log(JSON.stringify(found));
}
