// The verifier's page asks the right questions of `tally verify`, and neither overstates nor misstates its answers.
import assert from 'node:assert/strict';
import { cpSync, mkdtempSync, rmSync, writeFileSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import test from 'node:test';

// Node.js 18 loads a .js file as a module only beside a package.json.
const page = mkdtempSync(join(tmpdir(), 'tally-wording-'));
cpSync(new URL('../../../tools/verifier/page', import.meta.url), page, { recursive: true });
writeFileSync(join(page, 'package.json'), '{"type": "module"}');
const { examine } = await import(join(page, 'examine.js'));
const { verdictOf } = await import(join(page, 'verdict.js'));
rmSync(page, { recursive: true });

const TIME = '2025-01-01T00:00:00Z';
const ANSWER = {
  version: 'model/m/version/1',
  environment: 'production',
  reason: '',
  why: '',
  recipe: '',
  approvers: ['principal/ann'],
  warnings: [],
  valid_until: null,
};
const result = (json, status = 0, notes = []) => ({ json, status, notes });
const receipt = (more) => ({
  verdict: 'allow',
  time: TIME,
  type: '',
  subject: '',
  actor: '',
  on_behalf_of: '',
  failed_rules: [],
  ...more,
});
const status = (more) => ({ ...ANSWER, approved: true, verified: true, as_of: TIME, manifest_root: 'aa', ...more });
const entry = (more) => ({ ...ANSWER, may_run: !more?.reason, warning_texts: [], ...more });
const pack = (verdicts, more) => ({
  ok: true,
  subject: ANSWER.version,
  as_of: TIME,
  verdicts,
  complete: [],
  documents: [],
  recoveries: [],
  ...more,
});

/** Stands for `tally verify` on a status proof, whose answers `answer` gives. */
const proof = (answer) => async (options) =>
  options.environment ? answer(options) : result(receipt({ questions: [{ environment: 'production', root: 'aa' }] }));
const shown = async (verify, given = {}, dir = undefined) => verdictOf(await examine(verify, given, dir));

test('a proven yes for the given files is green', async () => {
  const { tone, sentence } = await shown(
    proof(() => result(status())),
    {},
    'model',
  );
  assert.equal(tone, 'good');
  assert.match(
    sentence,
    /version 1 of the model m may run in production, approved by ann; your files are the recorded/,
  );
});

test('a yes that the proof does not cover for the files is not green', async () => {
  const verify = proof(({ dir }) => result(status(dir && { verified: false, unverified: 'digests are not covered' })));
  const { tone, label, sentence, notes } = await shown(verify, {}, 'model');
  assert.deepEqual([tone, label], ['warn', 'Not verified']);
  assert.match(sentence, /does not show that/);
  assert.deepEqual(notes, ['digests are not covered']);
});

test('a warning about the folder is not green', async () => {
  const notes = ['warning: Python may run a.pyc instead of the source files beside it; remove it'];
  const ofPack = async () => result(pack([entry()], { matches: [ANSWER.version] }), 0, notes);
  for (const verify of [proof(() => result(status(), 0, notes)), ofPack]) {
    const verdict = await shown(verify, {}, 'model');
    assert.deepEqual([verdict.tone, verdict.label, verdict.notes], ['warn', 'Yes, but', notes]);
  }
});

test('files that were never registered are not called the recorded ones', async () => {
  const verify = proof(() => result(status({ approved: false, reason: 'unknown', version: '' }), 23));
  const { tone, sentence } = await shown(verify, { environment: 'production' }, 'model');
  assert.equal(tone, 'bad');
  assert.doesNotMatch(sentence, /recorded ones/);
});

test('a pack neither ignores a question nor is blamed for it', async () => {
  const verify = async (options) => (Object.values(options).some(Boolean) ? result(null, 1) : result(pack([entry()])));
  for (const given of [{ 'max-age': '1h' }, { version: 'm/2' }, { environment: 'staging' }]) {
    const { tone, sentence } = await shown(verify, given);
    assert.equal(tone, 'warn');
    assert.match(sentence, /only a status proof/i);
  }
});

test('a hosted model that the user names replaces the guessed artifact', async () => {
  const verify = proof(({ hosted, root }) => (hosted && !root ? result(status()) : result(null, 15)));
  assert.equal((await shown(verify, { hosted: 'openai:m' })).tone, 'good');
});

test('a yes that ends while the files are read is out of date', async () => {
  const verify = async ({ dir }) =>
    result(pack([entry(dir && { reason: 'verdict_expired' })], { matches: [ANSWER.version] }));
  assert.equal((await shown(verify, {}, 'model')).label, 'Out of date');
});

test('an expired yes is not counted as a no', async () => {
  const verdicts = [entry(), entry({ version: 'model/m/version/2', reason: 'verdict_expired' })];
  const { label, sentence } = await shown(async () => result(pack(verdicts, { subject: 'environment/production' })));
  assert.equal(label, 'Out of date');
  assert.match(sentence, /proves that 1 version may run in the environment production, and has 1 answer that expired;/);
});

test('a record without a type is described without one', async () => {
  for (const [verdict, words] of [
    ['void', /record is void/],
    ['deny', /refused an event, so/],
  ]) {
    const { tone, sentence } = await shown(async () => result(receipt({ verdict }), 16));
    assert.equal(tone, 'bad');
    assert.match(sentence, words);
  }
});
