// diff.mjs CONSOLE URL FROM TO: checks a console's diff of two versions with the modules of the browser, first as it is
// and then with each of many lies. Prints the changed files as JSON, and fails if a lie goes unnoticed.
import assert from 'node:assert/strict';
import { pathToFileURL } from 'node:url';

const [folder, url, ...subjects] = process.argv.slice(2);
const load = (name) => import(pathToFileURL(`${folder}/${name}`));
const { rowOf } = await load('api.js');
const { checkDiff } = await load('diff/check.js');
const { readContents } = await load('diff/contents.js');
const { compareInputs, findInputs } = await load('diff/inputs.js');

const ask = async (what, parameters) => (await fetch(`${url}api/${what}?${new URLSearchParams(parameters)}`)).text();
const bySubject = async (subject, type) => rowOf(JSON.parse(await ask('fresh-log', { subject, type })));
const byHash = async (event) => rowOf(JSON.parse(await ask('record', { event })));
const rows = await Promise.all(subjects.map((subject) => bySubject(subject, 'version.registered')));
const honest = JSON.parse(await ask('diff', { from: subjects[0], to: subjects[1] }));
const documents = new Map();
for (const { hash } of rows.flatMap(({ event }) => event.commitments))
  documents.set(hash, Buffer.from(await (await fetch(`${url}v1/documents/${hash}`)).arrayBuffer()));

// `spoil` changes a document of the newer version after the check of its commitment, as a lying author could.
function contents(row, spoil = (_, value) => ({ value })) {
  return readContents(row, async (kind) => {
    const named = row.event.commitments.find((one) => one.kind === kind);
    return named ? spoil(kind, documents.get(named.hash)) : { reason: 'not_stored' };
  });
}
const sides = await Promise.all(rows.map((row) => contents(row)));
const truth = await checkDiff(...sides, honest);
assert.deepEqual(truth.faults, []);

// What a reader learns, whichever way the lines are aligned.
const texts = (lines) => ['+', '-'].map((op) => lines?.flatMap((line) => (line.op === op ? [] : line.text)).join(''));
// A renamed file counts as a removed and an added one.
function parts({ path, fromPath, change, lines }) {
  const [old, now] = texts(lines);
  if (change !== 'renamed') return [[path, change, old, now]];
  return [
    [fromPath, 'removed', old, lines && ''],
    [path, 'added', lines && '', now],
  ];
}
const essence = ({ files, unchanged }) => [unchanged, files.flatMap(parts).sort()];
const fileOf = (diff, path) => diff.files.changes.find((one) => one.path === path);
const prompt = (diff) => fileOf(diff, 'system_prompt.txt').content;
const settings = (diff) => fileOf(diff, 'tokenizer_config.json').content;
const added = (hunks) => hunks[0].runs.find(({ op }) => op === '+');
const view = (diff, path) => fileOf(diff, path).view;
const list = (diff) => view(diff, 'messages.json').lists[0];
const replaced = (old, now) => [
  {
    from_line: 1,
    to_line: 1,
    runs: [
      { op: '-', text: old },
      { op: '+', text: now },
    ],
  },
];
const LIES = {
  'omits a file': (diff) => diff.files.changes.pop(),
  'repeats a file': (diff) => diff.files.changes.push(diff.files.changes[0]),
  'invents a file': (diff) => diff.files.changes.push({ ...diff.files.changes[0], path: 'invented' }),
  'says that nothing differs': (diff) => Object.assign(diff.files, { state: 'same', changes: [] }),
  'claims to have no list': (diff) => (diff.files = { state: 'unknown', reason: 'missing', changes: [] }),
  'calls a changed file new': (diff) => (fileOf(diff, 'system_prompt.txt').change = 'added'),
  'alters a hash': (diff) => (fileOf(diff, 'system_prompt.txt').to.sha256 = '0'.repeat(64)),
  'miscounts the others': (diff) => diff.files.unchanged++,
  'omits a hunk': (diff) => prompt(diff).hunks.pop(),
  'repeats a hunk': (diff) => prompt(diff).hunks.push(prompt(diff).hunks[0]),
  'alters a line': (diff) => (added(prompt(diff).hunks).text = 'Be kind.\n'),
  'calls a new line old': (diff) => (added(prompt(diff).hunks).op = ' '),
  'invents an operation': (diff) => (added(prompt(diff).hunks).op = 'x'),
  'moves a hunk': (diff) => prompt(diff).hunks[0].to_line++,
  'sends no hunks': (diff) => (prompt(diff).hunks = null),
  'calls a text binary': (diff) =>
    Object.assign(prompt(diff), { state: 'unknown', reason: 'binary', hunks: undefined }),
  'omits a key': (diff) => settings(diff).keys.pop(),
  'invents a key': (diff) => settings(diff).keys.push({ key: 'safe', change: 'added', to: 'true' }),
  'rounds a number': (diff) => (settings(diff).keys.find(({ key }) => key === 'seed').to = '9007199254740992'),
  'alters a template': (diff) => (added(settings(diff).keys.find(({ hunks }) => hunks).hunks).text = 'x\n'),
  'blames the formatting': (diff) => Object.assign(settings(diff), { json: 'formatting', keys: [] }),
  'hides a duplicate key': (diff) => Object.assign(fileOf(diff, 'twice.json').content, { json: 'keys', keys: [] }),
  'hides a rule among line ends': (diff) => (view(diff, 'ends.txt').hunks = []),
  'hides other line ends': (diff) => (view(diff, 'ends.txt').to = view(diff, 'ends.txt').from),
  'miscounts line ends': (diff) => view(diff, 'ends.txt').to.line_ends[0].lines++,
  'omits the form of a file': (diff) => delete view(diff, 'ends.txt').from,
  'withholds a view': (diff) => (fileOf(diff, 'ends.txt').view = { state: 'unknown', reason: 'binary' }),
  'alters the lines beside a view': (diff) => (fileOf(diff, 'ends.txt').content.hunks = []),
  'names another encoding': (diff) => (view(diff, 'wide.txt').to.encoding = 'UTF-16BE'),
  'hides a byte order mark': (diff) => (view(diff, 'wide.txt').to.bom = false),
  'hides a rule in UTF-16': (diff) => (view(diff, 'wide.txt').hunks = []),
  'decodes wrongly': (diff) => (added(view(diff, 'western.txt').hunks).text = 'Refund 5 $.\n'),
  'hides a rule in a renamed file': (diff) => (view(diff, 'moved.txt').hunks = []),
  'renames a file that stays': (diff) => (view(diff, 'moved.txt').from_path = 'ends.txt'),
  'renames a file that never existed': (diff) => (view(diff, 'moved.txt').from_path = 'invented'),
  'hides a removal as a renaming': (diff) => (fileOf(diff, 'gone.txt').renamed_to = 'moved.txt'),
  'renames one file twice': (diff) => (fileOf(diff, 'fresh.txt').view = view(diff, 'moved.txt')),
  'pairs unrelated files': (diff) => {
    const form = { encoding: 'UTF-8', bom: false, line_ends: [{ end: 'LF', lines: 1 }] };
    const hunks = replaced('gone\n', 'fresh\n');
    fileOf(diff, 'fresh.txt').view = { state: 'shown', from_path: 'gone.txt', from: form, to: form, hunks };
    fileOf(diff, 'gone.txt').renamed_to = 'fresh.txt';
  },
  'hides an inserted element': (diff) => (view(diff, 'messages.json').keys = []),
  'calls it a copy of an old one': (diff) => {
    Object.assign(list(diff), { from: [1, ...list(diff).from.slice(1)], moved: [0] });
    view(diff, 'messages.json').keys = [{ key: '[0]', change: 'moved', from_index: 1 }];
  },
  'leaves it out of the alignment': (diff) => list(diff).from.shift(),
  'shifts the alignment': (diff) => list(diff).from.push(list(diff).from.shift()),
  'invents a move': (diff) => {
    list(diff).moved.push(3);
    view(diff, 'messages.json').keys.push({ key: '[3]', change: 'moved', from_index: 2 });
  },
  'aligns a list that is not there': (diff) =>
    view(diff, 'messages.json').lists.push({ key: 'x', from: [], moved: [] }),
  'hides a move': (diff) => {
    view(diff, 'order.json').lists[0].moved = [];
    Object.assign(view(diff, 'order.json'), { json: 'formatting', keys: [] });
  },
  'claims the same weights': (diff) => (diff.weights = { state: 'same', text: 'same weights' }),
  'invents a tensor': (diff) => diff.weights.tensors.changes.push({ name: 'w', to: { dtype: 'F32', shape: [1] } }),
  'invents a header': (diff) => fileOf(diff, 'adapter_model.safetensors').metadata.keys.push({ key: 'a' }),
  'invents a provider': (diff) => (diff.hosted = { state: 'different', to: 'openai:x' }),
  'compares other versions': (diff) => (diff.from = diff.to),
};
// No lie concerns the long and the random files, so their texts are not compared again for each.
const isSlow = (path) => /^(large\.txt|line\.txt|[xy]\/)/.test(path);
const quick = sides.map((side) => ({
  ...side,
  text: async (path) => (isSlow(path) ? { reason: 'missing' } : side.text(path)),
}));
const brief = structuredClone(honest);
for (const file of brief.files.changes) if (isSlow(file.path)) delete file.content;
const expected = await checkDiff(...quick, brief);
assert.deepEqual(expected.faults, []);
for (const [name, lie] of Object.entries(LIES)) {
  const told = structuredClone(brief);
  lie(told);
  const found = await checkDiff(...quick, told);
  assert.ok(found.faults.length > 0, `no alarm for a server that ${name}`);
  assert.deepEqual(essence(found), essence(expected), name);
  assert.equal(found.weights.state, 'different', name);
}
// The browser words the state of the weights itself, and does not confirm what a server adds.
for (const [words, text, confirmed] of [
  [{ text: 'same weights' }, expected.weights.text, expected.weights.confirmed],
  [{ qualifier: ' in name only' }, 'different weights in name only', false],
]) {
  const { weights } = await checkDiff(...quick, { ...brief, weights: { ...brief.weights, ...words } });
  assert.deepEqual([weights.text, weights.confirmed], [text, confirmed]);
}
const alone = await checkDiff(...sides, undefined);
assert.deepEqual([alone.faults, essence(alone)], [[], essence(truth)]);

// Each accident leaves one changed rule. A server that aligns nothing cannot bury it.
const shown = (diff, path) => diff.files.find((one) => one.path === path);
const unaligned = structuredClone(honest);
for (const path of ['ends.txt', 'wide.txt', 'messages.json']) delete fileOf(unaligned, path).view;
for (const diff of [truth, await checkDiff(...quick, unaligned)]) {
  for (const path of ['ends.txt', 'wide.txt', 'western.txt', 'moved.txt'])
    assert.equal(shown(diff, path).lines.filter(({ op }) => op !== ' ').length, 2, path);
  assert.deepEqual(
    shown(diff, 'messages.json').keys.map(({ key, change }) => [key, change]),
    [['[0]', 'added']],
  );
}

// Without a valid document, the server's text is never shown.
const forge = (value, old, now) => ({ value: Buffer.from(value.toString().replace(old, now)) });
for (const [kind, reason, spoil] of [
  ['texts', 'missing', () => ({ reason: 'missing' })],
  ['texts', 'erased', () => ({ reason: 'erased' })],
  ['texts', 'damaged', (value) => forge(value, 'Always give', 'Seldom give')],
  ['texts', 'damaged', (value) => forge(value, '{', '{"files":{},')],
  ['file_list', 'missing', () => ({ reason: 'missing' })],
  ['file_list', 'damaged', (value) => forge(value, /.* system_prompt.txt\n/, '')],
]) {
  const to = await contents(rows[1], (one, value) => (one === kind ? spoil(value) : { value }));
  const found = await checkDiff(quick[0], to, honest);
  const part = kind === 'texts' ? found.files.find(({ path }) => path === 'system_prompt.txt') : found;
  assert.deepEqual([part.unknown, part.lines, part.unchanged], [{ reason, side: 'to' }, undefined, undefined]);
}
// The bytes of wide.txt get the other byte order mark.
const recoded = await contents(rows[1], (kind, value) =>
  kind === 'texts' ? forge(value, '"//5X', '"/v9X') : { value },
);
assert.equal(shown(await checkDiff(quick[0], recoded, honest), 'wide.txt').unknown.reason, 'damaged');

// An author cannot pass a withheld prompt off as weights, about which the page does not warn.
const disguised = await contents(rows[1], (kind, value) => {
  if (kind === 'tensors') return forge(value, 'adapter_model.safetensors', 'system_prompt.txt');
  return kind === 'texts' ? { reason: 'withheld' } : { value };
});
const secret = (await checkDiff(quick[0], disguised, undefined)).files.find(({ path }) => path === 'system_prompt.txt');
assert.deepEqual([secret.unknown.reason, secret.metadata], ['withheld', undefined]);

// The newer version inherits dataset/old.
const inputs = await Promise.all(rows.map((row) => findInputs(row, { byHash, bySubject })));
const old = ({ inputs: all }) => all.find(({ subject }) => subject === 'dataset/old');
const dropped = honest.inputs.items.map((one) => (one.subject === 'dataset/old' ? { ...one, change: 'removed' } : one));
for (const [items, faults] of [
  [honest.inputs.items, 0],
  [dropped, 1],
  [undefined, 0],
]) {
  const found = compareInputs(...inputs, subjects[1], items);
  assert.deepEqual([old(found).change, old(found).inherited.how, found.faults.length], ['kept', 'source', faults]);
}
const hidden = await findInputs(rows[1], { byHash: async () => {}, bySubject: async () => {} });
assert.equal(old(compareInputs(inputs[0], hidden, subjects[1], dropped)).change, 'unknown');

console.log(JSON.stringify(Object.fromEntries(truth.files.flatMap(parts))));
