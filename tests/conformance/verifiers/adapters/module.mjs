// usage: run node adapters/module.mjs SCRIPTS MODULE
//
// The adapter for the WebAssembly module of tally-verify.html. SCRIPTS has the files of tools/verifier/page, and
// test_suite.py shows how Node.js is given them. As in command.py, the reason for a rejection comes from the message.
import { readFileSync, readdirSync, statSync } from 'node:fs';
import { createInterface } from 'node:readline';

const [, , scripts, code] = process.argv;
const { commandOf } = await import(`${scripts}/command.js`);
const { MemoryFile } = await import(`${scripts}/system.js`);

const { no, messages } = JSON.parse(readFileSync(new URL('tally.json', import.meta.url), 'utf8'));
const module = await WebAssembly.compile(readFileSync(code));

/** @type {(path: string) => Map<string, unknown> | MemoryFile} */
const entryOf = (path) =>
  statSync(path).isDirectory()
    ? new Map(readdirSync(path).map((name) => [name, entryOf(`${path}/${name}`)]))
    : new MemoryFile(new Uint8Array(readFileSync(path)));

/** @type {(folder: string) => Promise<object>} */
async function answer(folder) {
  const { kind, trust, proof, model, question = {} } = JSON.parse(readFileSync(`${folder}/case.json`, 'utf8'));
  const options = Object.entries(question).map(([name, value]) => `--${name}${value === true ? '' : `=${value}`}`);
  const words = ['verify', '--json', `--trust=${trust}`, ...options, proof, ...(model ? [model] : [])];
  const { status, out, err } = await commandOf(module, entryOf(folder))(words);
  if (status === 0 && kind === 'pack') {
    const verdicts = JSON.parse(out).verdicts.map(({ version, environment, may_run, reason }) => ({
      version,
      environment,
      may_run,
      reason,
    }));
    return { verdict: verdicts.every((each) => each.may_run) ? 'yes' : 'no', status, verdicts };
  }
  if (status === 0 || no[kind].includes(status)) {
    const verdict = status === 0 ? 'yes' : 'no';
    if (kind !== 'status') return { verdict, status };
    const found = JSON.parse(out);
    const warnings = [...new Set(found.warnings.map((each) => each.type))].sort();
    return { verdict, status, answer: { reason: found.reason, warnings } };
  }
  const reason = Object.keys(messages).find((each) => new RegExp(messages[each]).test(err)) ?? null;
  return { verdict: 'rejected', status, reason, message: err };
}

for await (const folder of createInterface({ input: process.stdin })) console.log(JSON.stringify(await answer(folder)));
