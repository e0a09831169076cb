// chains.mjs MODULES PROTO: each line of the input is a trust file and a receipt, in hex. Prints "OK" or the kind of the
// error, and what the receipt's chain makes of the file, as tests/support/program/chain_vectors.c does.
import { readFileSync } from 'node:fs';
import { createInterface } from 'node:readline';

const [, , modules, proto] = process.argv;
const { readSchema } = await import(`${modules}/verify/schema.js`);
const { readTrust } = await import(`${modules}/verify/note.js`);
const { checkReceipt, followChain, parseReceipt } = await import(`${modules}/verify/receipt.js`);

const types = readSchema(readFileSync(`${proto}/event.proto`, 'utf8'), readFileSync(`${proto}/ledger.proto`, 'utf8'));

for await (const line of createInterface({ input: process.stdin })) {
  const [file, receipt] = line.split(' ').map((text) => new Uint8Array(Buffer.from(text, 'hex')));
  const trust = await readTrust(file);
  const kind = await checkReceipt(types, trust, receipt).then(
    () => 'OK',
    (error) => error.kind ?? `${error.stack}`.replaceAll('\n', ' '),
  );
  const { config, recoveries, root } = await followChain(types, trust, (await parseReceipt(types, receipt).catch(() => null))?.readable?.chain);
  console.log(`${kind} ${config} ${recoveries.at(-1)?.time ?? 0} ${root.ids[0]}`);
}
