// signatures.mjs MODULES PLATFORM: each line of the input is a public key and a signature of "tally", in hex. Prints
// whether the console accepts it. The platform's own Ed25519 is real, missing, strict (accepts nothing) or lax (everything).
import { createInterface } from 'node:readline';

const [, , modules, platform] = process.argv;
const changes = {
  missing: { importKey: () => Promise.reject(new Error('not supported')) },
  strict: { verify: async () => false },
  lax: { verify: async () => true },
};
Object.assign(crypto.subtle, changes[platform]);

const { encode, unhex } = await import(`${modules}/verify/bytes.js`);
const { verify } = await import(`${modules}/verify/ed25519.js`);

for await (const line of createInterface({ input: process.stdin })) {
  const [key, signature] = line.split(' ');
  console.log(await verify(unhex(key, 32), encode('tally'), unhex(signature, 64)));
}
