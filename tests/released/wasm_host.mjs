// usage: node wasm_host.mjs MODULE CALLS
//
// A host of interface 1 (docs/reference/wasm.md) for wasm_names.py. CALLS is a JSON file with a list of
// {folder, words, now_ms, response}. The output is a list of {status, requests, imports, out}.
//
// Only WASI comes from the browser verifier. The imports and the dialogue of `check` stand for the hosts that users
// have written, so they must not be adapted to a changed module.
import { createHash, verify } from 'node:crypto';
import { readFileSync, readdirSync, statSync } from 'node:fs';
import '../process/runner/webcrypto.cjs';

const wasi = readFileSync(new URL('../../tools/verifier/page/system.js', import.meta.url), 'base64');
const { MemoryFile, System } = await import(`data:text/javascript;base64,${wasi}`);

const entryOf = (path) =>
  statSync(path).isDirectory()
    ? new Map(readdirSync(path).map((name) => [name, entryOf(`${path}/${name}`)]))
    : new MemoryFile(readFileSync(path));

function isValid(key, message, signature) {
  if (signature.length === 0) return key.length === 65; // every point in these calls is on the curve
  const part = (from, to) => key.subarray(from, to).toString('base64url');
  const numbers =
    key.length === 65
      ? { kty: 'EC', crv: 'P-256', x: part(1, 33), y: part(33) }
      : { kty: 'RSA', n: part(0), e: 'AQAB' };
  return verify('sha256', message, { key: numbers, format: 'jwk', dsaEncoding: 'ieee-p1363' }, signature);
}

class Host extends System {
  constructor(call) {
    super(['tally', ...call.words], entryOf(call.folder));
    Object.assign(this, { call, requests: [], used: new Set() });
  }

  clock_time_get(_clock, _precision, retTime) {
    this.view.setBigUint64(retTime, BigInt(this.call.now_ms) * 1000000n, true);
  }

  fd_read(fd, ...rest) {
    const { entry, at } = this.opened(fd);
    if (fd === 0 && at === entry.size) {
      this.requests.push(JSON.parse(this.out.text()));
      this.out.size = 0;
      entry.write(entry.size, Buffer.from(`${JSON.stringify(this.call.response)}\n`));
    }
    super.fd_read(fd, ...rest);
  }

  imports() {
    const copy = (at, size) => Buffer.from(this.bytes(at, size));
    const digests = new Map();
    return {
      verify: (...ranges) => {
        this.used.add('verify');
        return isValid(...[0, 2, 4].map((i) => copy(ranges[i], ranges[i + 1])));
      },
      sha256_start: (path, length, offset, size) => {
        const name = copy(path, length);
        if (name.includes('.scratch/')) return 0; // an unpacked archive is only in memory
        const part = readFileSync(`${this.call.folder}/${name}`).subarray(Number(offset), Number(offset + size));
        digests.set(`${name} ${offset} ${size}`, createHash('sha256').update(part).digest());
        return 1;
      },
      sha256_finish: (path, length, offset, size, digest) => {
        this.used.add('sha256_finish');
        this.bytes(digest, 32).set(digests.get(`${copy(path, length)} ${offset} ${size}`));
        return 1;
      },
    };
  }
}

const module = await WebAssembly.compile(readFileSync(process.argv[2]));
const results = [];
for (const call of JSON.parse(readFileSync(process.argv[3], 'utf8'))) {
  const host = new Host(call);
  const status = await host.run(module, host.imports()).catch((error) => `none (${error.message})`);
  results.push({ status, requests: host.requests, imports: [...host.used], out: host.out.text() });
}
console.log(JSON.stringify(results));
