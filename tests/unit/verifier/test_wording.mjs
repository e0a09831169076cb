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
const { examine, resultOf } = await import(join(page, 'examine.js'));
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
const result = (json, status = 0, notes = [], cause = undefined) => ({ json, status, notes, cause });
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
  omitted: [],
  ...more,
});

/** Stands for `tally verify` on a status proof, whose answers `answer` gives. */
const proof = (answer) => async (options) =>
  options.environment ? answer(options) : result(receipt({ questions: [{ environment: 'production', root: 'aa' }] }));
const shown = async (verify, given = {}, dir = undefined) => verdictOf(await examine(verify, given, dir));
const ofPack = (verdicts, more) => shown(async () => result(pack(verdicts, more)));

test('a proven yes for the given files is green', async () => {
  const { tone, sentence } = await shown(
    proof(() => result(status())),
    {},
    'model',
  );
  assert.equal(tone, 'good');
  assert.match(
    sentence,
    /version 1 of the model m may run in production, approved after ann voted for it; your files are the recorded/,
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
  const packed = async () => result(pack([entry()], { matches: [ANSWER.version] }), 0, notes);
  for (const verify of [proof(() => result(status(), 0, notes)), packed]) {
    const verdict = await shown(verify, {}, 'model');
    assert.deepEqual([verdict.tone, verdict.label, verdict.notes.at(-1)], ['warn', 'Yes, but', notes[0]]);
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
  const { label, statements } = await ofPack(verdicts, { subject: 'environment/production' });
  assert.equal(label, 'Out of date');
  assert.match(statements[2].text, /proves that 1 version may run in .*, and has 1 answer that expired/);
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

test('a pack has three statements, and does not count the records of the ledger', async () => {
  const more = { complete: [ANSWER.version], records: 32, size: 322 };
  const verdict = await ofPack([entry({ valid_until: '2025-03-01T23:30:00Z' })], more);
  assert.equal(verdict.statements.map(({ term }) => term).join(), 'Unaltered,Complete,May run');
  assert.match(verdict.statements[2].text, /^As of 1 January 2025, 00:00 UTC, .* until 1 March 2025, 23:30 UTC\.$/);
  assert.doesNotMatch(JSON.stringify(verdict), /322/);
});

test('a pack is called complete only for what it proves', async () => {
  const service = (...flags) => ({ endpoints: flags.map((complete, i) => ({ endpoint: `endpoint/e${i}`, complete })) });
  const subject = 'environment/production';
  for (const [more, term, words] of [
    [{}, 'Not proven complete', /may lack records/],
    [{ complete: ['base/b'] }, 'Partly complete', /may lack other records about version 1/],
    [{ complete: [ANSWER.version], service: service(false) }, 'Complete', /this version\.$/],
    [{ complete: [ANSWER.version], service: { ...service(true), until: '2030-01-01T00:00:00Z' } }, 'Complete', /e0\.$/],
    [{ complete: [ANSWER.version], service: service(true, false) }, 'Complete', /at 1 of the 2 listed endpoints/],
    [{ subject, complete: [subject], service: { ...service(true), from: TIME } }, 'Partly complete', /e0 from 1 Jan/],
  ]) {
    const { statements } = await ofPack([entry()], more);
    assert.equal(statements[1].term, term);
    assert.match(statements[1].text, words);
  }
});

test('an open incident is in the headline, whatever the answers are', async () => {
  const reasons = ['', 'not_approved', 'verdict_expired'];
  for (const reason of reasons)
    for (const others of [[], ...reasons.map((other) => [entry({ environment: 'staging', reason: other })])]) {
      const warned = entry({ reason, warnings: ['incident'], warning_texts: ['incident/7 is open'] });
      const verdict = await ofPack([...others, warned]);
      assert.match(verdict.label, /an incident is open$/);
      assert.match(verdict.tone, /warn|bad/);
      assert.match(JSON.stringify(verdict), /warning: incident\/7 is open/);
      assert.doesNotMatch((await ofPack([...others, entry({ reason })])).label, /incident/);
    }
  const { label } = await shown(proof(() => result(status({ warnings: [{ type: 'incident', text: 'open' }] }))));
  assert.equal(label, 'Yes, but an incident is open');
});

test('a live version that may not run is in the headline, whatever the other answers are', async () => {
  const live = entry({ reason: 'revoked', must_stop: true });
  const version = 'model/other/version/2';
  for (const others of [[], [entry({ environment: 'staging' })], [entry({ version })], [{ ...live, version }]]) {
    const { tone, label, statements } = await ofPack([...others, live]);
    assert.deepEqual([tone, label], ['bad', 'Still live without permission']);
    assert.match(statements[2].text, /still live/);
  }
  assert.doesNotMatch(JSON.stringify(await ofPack([{ ...live, must_stop: false }])), /still live/i);
});

test('a yes at the checkpoint does not hide a stop in the interval', async () => {
  for (const [effect, missing, tone, label, observed = null, worked = false] of [
    ['ran', 0, 'bad', /^Recorded as in service while stopped/],
    ['ran', 0, 'bad', /^Recorded as in service while stopped/, { running_ms: 0, stopped_ms: 5 }],
    ['ran', 0, 'bad', /^Observed running while stopped/, { running_ms: 1, stopped_ms: 5 }],
    ['ran', 0, 'warn', /^Recorded as in service while stopped; .* the control worked/, { running_ms: 9 }, true],
    ['possible', 0, 'warn', /^May have run/],
    ['not_in_service', 1, 'warn', /^May have run/],
    ['not_in_service', 0, 'good', /^Yes/],
  ]) {
    const interval = { summary: 'The answer.', missing_stops: missing, stops: [{ versions: [{ effect }] }], observed };
    interval.control_worked = worked;
    const verdict = await ofPack([entry()], { interval });
    assert.equal(verdict.tone, tone);
    assert.match(verdict.label, label);
    assert.equal(verdict.statements[3].text, interval.summary);
  }
});

test('only a person whose vote is known to have counted is called an approver', async () => {
  assert.deepEqual((await ofPack([entry({ votes_counted: true })])).notes, ['approved by ann']);
  assert.deepEqual((await ofPack([entry({ votes_counted: false })])).notes, ['approved after ann voted for it']);
});

// ---- the past of a version ----

const RETIREMENT = { time: TIME, text: 'it was retired as replaced' };
const APPROVAL = {
  environment: 'production',
  time: TIME,
  promoted_by: 'principal/cy',
  recipe: null,
  voters: ['principal/ann', 'principal/bo'],
  votes_counted: true,
  missing_votes: 0,
  cosigners: [],
  policy_version: 1,
  rule: 'two approvers, neither an author',
};
const SERVED = { kind: 'deployment', place: 'endpoint/e', from: TIME, until: TIME, end: 'replaced', proven: true };
const end = (more) => ({ retirement: null, ordinary_end: false, exceptions: [], ever_approved: true, ...more });
const ORDINARY = end({ retirement: RETIREMENT, ordinary_end: true });
const past = (outcome, more) => ({
  history: {
    ...outcome,
    registration: { time: TIME, actor: 'principal/cy' },
    approvals: [APPROVAL],
    served: [SERVED],
    notes: [],
    limits: ['Anything outside its interval.'],
    ...more,
  },
});
const exception = (kind, stops, grave = false) => ({ kind, stops, grave, text: `it is ${kind}`, time: null, count: 1 });

test('a retired version is first said to have been approved, and is neither red nor green', async () => {
  const more = { ...past(ORDINARY), matches: [ANSWER.version] };
  for (const dir of [undefined, 'model']) {
    const verdict = await shown(async () => result(pack([entry({ reason: 'retired', outcome: ORDINARY })], more)), {}, dir);
    assert.deepEqual([verdict.tone, verdict.label], ['plain', 'Approved for production, and later retired; may no longer run']);
    const terms = verdict.statements.map(({ term }) => term);
    assert.deepEqual(terms.slice(0, 5), ['Recorded', 'Approved', 'Served', 'Ended', 'May not run']);
    assert.match(verdict.statements[1].text, /by ann and bo\. The rule: two approvers, neither an author\.$/);
    assert.doesNotMatch(JSON.stringify(verdict), /or was revoked/);
  }
});

test('an exception is in the headline, and only a yes is green', async () => {
  for (const [reason, exceptions, tone, label] of [
    ['', [], 'good', 'Approved for production; may run in production'],
    ['', [exception('rolled_back', false)], 'warn', 'Approved for production, but it is rolled_back; may run in production'],
    ['verdict_expired', [], 'warn', 'Approved for production; its permission to run is out of date'],
    ['revoked', [exception('revoked', true, true)], 'bad', 'Approved for production, but it is revoked; may not run'],
    ['retired', [exception('served_after_end', false, true)], 'bad', 'Approved for production, but it is served_after_end; may not run'],
    ['retired', [exception('key_compromised', false, true)], 'bad', 'Approved for production, but it is key_compromised; may not run'],
  ]) {
    const outcome = end({ exceptions });
    const verdict = await ofPack([entry({ reason, outcome })], past(outcome));
    assert.deepEqual([verdict.tone, verdict.label], [tone, label]);
  }
  const live = await ofPack([entry({ reason: 'retired', outcome: ORDINARY, must_stop: true })], past(ORDINARY));
  assert.deepEqual([live.tone, live.label], ['bad', 'Still live without permission']);
  const expired = end({ exceptions: [exception('approval_expired', true)] });
  const unused = await ofPack([entry({ reason: 'approval_expired' })], past(expired, { expired_after_replacement: true, only_expired: true }));
  assert.equal(unused.tone, 'plain');
  assert.match(unused.label, /later replaced; then it is approval_expired; may not run$/);
  assert.equal((await ofPack([], past(end()))).tone, 'plain');
});

test('an expiry alone is red nowhere', async () => {
  const expired = end({ exceptions: [exception('approval_expired', true)] });
  const verdicts = ['production', 'staging'].map((environment) => entry({ environment, reason: 'approval_expired', outcome: expired }));
  for (const more of [past(expired, { only_expired: true }), { subject: 'environment/production' }]) {
    const { tone, lines } = await ofPack(verdicts, more);
    assert.deepEqual([tone, ...lines.map((line) => line.tone)], ['plain', 'plain', 'plain']);
  }
});

test('a stop in the past keeps the answer to both questions, and a prompt reaction is not red', async () => {
  const interval = { summary: '', missing_stops: 0, stops: [{ versions: [{ effect: 'ran' }] }] };
  for (const worked of [false, true])
    for (const more of [{}, { interval: { ...interval, control_worked: worked } }]) {
      const exceptions = [exception('served_while_stopped', false, !worked)];
      const { tone, label } = await ofPack([entry()], { ...past(end({ exceptions })), ...more });
      assert.equal(tone, worked ? 'warn' : 'bad');
      assert.equal(label, 'Approved for production, but it is served_while_stopped; may run in production');
    }
});

test('a retirement that a pack cannot call ordinary is not red, and the verdict says what is not covered', async () => {
  const verdict = await ofPack([entry({ reason: 'retired', outcome: ORDINARY })], past(end({ retirement: RETIREMENT })));
  assert.equal(verdict.tone, 'plain');
  assert.doesNotMatch(JSON.stringify(verdict), /ordinary end/);
  assert.ok(verdict.unverified.includes('Anything outside its interval.'));
  const place = await ofPack([entry({ reason: 'retired', outcome: ORDINARY })], { subject: 'environment/production' });
  assert.match(place.unverified.join(), /Stops that have ended/);
});

test('a version without an approval is not called approved, even after an ordinary end', async () => {
  const outcome = { ...ORDINARY, ever_approved: false };
  const { tone, label } = await ofPack([entry({ reason: 'retired', outcome })], past(outcome, { approvals: [] }));
  assert.deepEqual([tone, label], ['bad', 'Recorded, but not approved; may no longer run']);
});

test('the retired versions of an environment are red only for another stop', async () => {
  const other = end({ retirement: RETIREMENT, exceptions: [exception('approval_withdrawn', true)] });
  const verdicts = [ORDINARY, other].map((outcome, at) =>
    entry({ version: `model/m/version/${at}`, reason: 'retired', outcome }),
  );
  const { lines } = await ofPack(verdicts, { subject: 'environment/production' });
  assert.deepEqual([lines[0].tone, lines[1].tone], ['plain', 'bad']);
  assert.match(lines[1].text, /retired as replaced and it is approval_withdrawn/);
});

test('evidence without a past answers only whether the version may run', async () => {
  const proved = await shown(proof(() => result(status({ approved: false, reason: 'retired' }), 20)));
  for (const { question, label, unverified } of [proved, await ofPack([entry({ reason: 'retired' })])]) {
    assert.deepEqual([question, label], ['May it run?', 'No']);
    assert.match(unverified.join(), /approved earlier|was an ordinary one/);
  }
});

test('files beside a pack are a mistake only if they are every fault, whatever a fault quotes', async () => {
  for (const [causes, tone, words] of [
    [[null], 'bad', /was altered/],
    [['beside_pack'], 'warn', /beside/],
    [['beside_pack', null], 'bad', /was altered/],
  ]) {
    const faults = causes.map((cause) => ({ file: 'evidence.html', cause }));
    const verdict = await shown(async () => result({ ok: false, faults }, 15, ['is an archive of another program']));
    assert.equal(verdict.tone, tone);
    assert.match(verdict.sentence, words);
  }
});

test('the cause of a rejection selects its verdict, and its message does not', async () => {
  const notes = ["'pack.7z' is an archive of another program"];
  const mistake = await shown(async () => result(null, 2, ['reworded'], 'foreign_archive'));
  assert.deepEqual([mistake.tone, mistake.notes], ['warn', ['reworded']]);
  assert.match(mistake.sentence, /Another program made this archive/);
  assert.equal((await shown(async () => result(null, 2, notes))).tone, 'bad');
});

test('only a line of its own gives the cause', () => {
  const outcome = (err) => resultOf({ status: 2, out: '', err });
  const { notes, cause } = outcome('tally verify: a message\ncause: not_a_pack\n');
  assert.deepEqual([notes, cause], [['a message'], 'not_a_pack']);
  assert.equal(outcome('tally verify: cause: not_a_pack\n').cause, undefined);
});
