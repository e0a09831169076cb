// client_data.mjs MODULES: the console's side of tests/support/program/client_data_forms.c.
import { readFileSync } from 'node:fs';

const { parseJson, parsePrefix } = await import(`${process.argv[2]}/verify/client_data.js`);

const text = (members, encoding) =>
  members ? [members.challenge, members.origin].map((one) => Buffer.from(one, encoding).toString('hex')).join(':') : '-';

for (const line of readFileSync(0, 'utf8').split('\n').slice(0, -1)) {
  const data = new Uint8Array(Buffer.from(line, 'hex'));
  console.log(text(parsePrefix(data), 'latin1'), text(parseJson(data), 'utf8'));
}
