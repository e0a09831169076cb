// Finds records by what is in them: a name, a person, a hash. Or bytes, which are hashed here.
import { askJson, backwards, every, people } from './api.js';
import { h, later } from './dom.js';
import { manifestRoot, readChosen, readDrop, weightsName } from './manifest.js';
import { recordList, subjectAddress } from './records.js';
import { hash, said, warningList } from './words.js';

const ABSENT = 23; // the exit status for bytes that were never registered

// What is registered under an index, so that all of the ledger is looked at.
const NAMED = [
  'model.created',
  'base_model.registered',
  'dataset.registered',
  'endpoint.registered',
  'environment.registered',
];

const WITH_BYTES = ['base_model.registered', 'dataset.registered', 'code.registered', 'version.registered'];

const registered = async (types, text) =>
  (await Promise.all(types.map((type) => every({ type, text })))).flat().map((row) => row.subject);

const list = (subjects) =>
  h.ul(
    { class: 'list plain' },
    [...new Set(subjects)].slice(0, 50).map((subject) => h.li(h.a({ href: subjectAddress(subject) }, subject))),
  );

async function byName(text) {
  const [persons, others] = await Promise.all([people(), registered(NAMED, text)]);
  const found = [...others, ...persons.map((name) => `principal/${name}`)].filter((subject) => subject.includes(text));
  return found.length > 0 && [h.h2('Matching names'), list(found)];
}

// Whose hash is it, and may these bytes run? An answer for each environment that knows them.
async function byHash(text) {
  const environments = (await every({ type: 'environment.registered' })).filter((row) => row.allowed);
  const check = (row) => askJson('check', { root: text, environment: row.subject.replace('environment/', '') });
  const [subjects, answers] = await Promise.all([registered(WITH_BYTES, text), Promise.all(environments.map(check))]);
  const answer = ({ approved, environment, why, warnings }) =>
    h.li(
      { class: approved ? 'done' : 'against' },
      h.span({ class: 'sign', 'aria-hidden': 'true' }, approved ? '\u2713' : '\u2715'),
      h.span(h.b(environment), approved ? ': may run, ' : ': must not run, ', said(why), warningList(warnings)),
    );
  const known = answers.filter(({ status }) => status !== ABSENT);
  return [
    known.length > 0 && [h.h2('May this artifact run?'), h.ul({ class: 'checks' }, known.map(answer))],
    subjects.length > 0
      ? [h.h2('Registered with this hash'), list(subjects)]
      : h.div(
          { class: 'verdict warn' },
          h.h2('Not registered.'),
          h.p('No artifact with this hash has been registered in the ledger.'),
        ),
  ];
}

function results(text) {
  const isHash = /^[0-9a-f]{64}$/.test(text);
  return [
    later(isHash ? byHash(text) : byName(text)),
    h.h2('Records that contain ', isHash ? hash(text) : `\u201c${text}\u201d`),
    recordList(backwards({ text }), { empty: 'No record matches.' }),
  ];
}

export async function searchPage(text = '') {
  const told = h.p({ role: 'status', class: 'quiet' });
  const go = (found) => (location.hash = `#/search/${encodeURIComponent(found.trim().toLowerCase())}`);
  async function take(entries) {
    const total = entries.reduce((size, { file }) => size + file.size, 0);
    try {
      const { root, older, files, leftOut } = await manifestRoot(
        entries,
        (done) => (told.textContent = `Hashing: ${Math.floor((100 * done) / (total || 1))} %`),
      );
      told.textContent = `${files} files${leftOut > 0 ? `, ${leftOut} ignored` : ''}`;
      // One file may be all of a base model, or the weights of something larger.
      const names = [root, older, entries.length === 1 && (await weightsName(entries[0].file))].filter(Boolean);
      const subjects = await Promise.all(names.map((name) => registered(WITH_BYTES, name)));
      go(names.find((_, i) => subjects[i].length > 0) ?? root);
    } catch (error) {
      told.textContent = error.message;
    }
  }
  const drop = async (event) => {
    event.preventDefault();
    await take(await readDrop(event.dataTransfer));
  };
  const field = h.input({
    type: 'search',
    id: 'query',
    value: text,
    'aria-label': 'Name, person or hash',
    placeholder: 'Name, person or hash',
    autofocus: true,
  });
  return [
    h.h1('Search'),
    h.form(
      {
        class: 'search',
        onsubmit: (event) => {
          event.preventDefault();
          go(field.value);
        },
      },
      field,
      h.button('Search'),
    ),
    h.div(
      { class: 'drop', ondragover: (event) => event.preventDefault(), ondrop: drop },
      h.p(
        "You can also drop a model's folder or weights file here to see whether it is registered and may run. ",
        'Your browser hashes the files and does not upload them. ',
        h.label(
          { class: 'button' },
          'Choose a folder ',
          h.input({
            type: 'file',
            webkitdirectory: true,
            id: 'folder',
            onchange: (event) => take(readChosen(event.target)),
          }),
        ),
      ),
      told,
    ),
    text && results(text),
  ];
}
