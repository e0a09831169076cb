// The verifier's page gives its modules working temporary files, and repeats a run only after a wrong assumption.
import assert from 'node:assert/strict';
import { generateKeyPairSync, sign } from 'node:crypto';
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';
import '../../process/runner/webcrypto.cjs';

// Node.js 18 loads a .js file as a module only beside a package.json.
const page = mkdtempSync(join(tmpdir(), 'tally-host-'));
cpSync(new URL('../../../tools/verifier/page', import.meta.url), page, { recursive: true });
writeFileSync(join(page, 'package.json'), '{"type": "module"}');
const { commandOf } = await import(join(page, 'command.js'));
const { System } = await import(join(page, 'system.js'));
rmSync(page, { recursive: true });

/** Copies the parts into the module's memory, and returns the address and the size of each. */
function place(system, ...parts) {
  system.memory = new WebAssembly.Memory({ initial: 1 });
  let at = 16;
  return parts.flatMap((part) => {
    system.bytes(at, part.length).set(part);
    at += part.length;
    return [at - part.length, part.length];
  });
}

test('a temporary file is written and read at its position', () => {
  const [SET, CURRENT, END, ROOT_FD, CREATE, INVALID] = [0, 1, 2, 3, 1, 28];
  const system = new System([], new Map());
  system.path_open(ROOT_FD, 0, ...place(system, Buffer.from('.scratch/spool')), CREATE, 0n, 0n, 0, 0);
  const fd = system.view.getUint32(0, true);
  const transfer = (call, text) => {
    const [at, size] = place(system, Buffer.from(text));
    system.bytes(0, 8).set(new Uint8Array(Uint32Array.of(at, size).buffer));
    system[call](fd, 0, 1, 8);
    return Buffer.from(system.bytes(at, system.view.getUint32(8, true))).toString();
  };
  const seek = (offset, whence) => system.callOf('fd_seek')(fd, BigInt(offset), whence, 0);
  transfer('fd_write', 'abcdef');
  assert.equal(seek(-4, END), 0);
  transfer('fd_write', 'X');
  assert.equal(seek(1, CURRENT), 0);
  assert.equal(system.view.getBigUint64(0, true), 4n);
  assert.equal(seek(-5, CURRENT), INVALID);
  assert.equal(seek(0, SET), 0);
  assert.equal(transfer('fd_read', '........'), 'abXdef');
});

test('only an invalid signature repeats a run, wherever it is among many', async (context) => {
  const { publicKey, privateKey } = generateKeyPairSync('ec', { namedCurve: 'P-256' });
  const key = publicKey.export({ format: 'der', type: 'spki' }).subarray(-65);
  const messages = Array.from({ length: 300 }, (_, i) => Buffer.from(`message ${i}`));
  const signatures = messages.map((message) => sign('sha256', message, { key: privateKey, dsaEncoding: 'ieee-p1363' }));
  const { run } = System.prototype;
  context.after(() => (System.prototype.run = run));

  for (const [invalid, expected] of [[-1, [0]], [0, [0, 1]], [299, [0, 1]]]) {
    const statuses = [];
    System.prototype.run = async function (_module, { verify }) {
      const isValid = (message, i) => verify(...place(this, key, i === invalid ? key : message, signatures[i]));
      statuses.push(messages.every(isValid) ? 0 : 1);
      return statuses.at(-1);
    };
    const { status } = await commandOf(null, new Map())([]);
    assert.deepEqual([status, statuses], [expected.at(-1), expected]);
  }
});
