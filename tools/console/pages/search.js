// The search page: finds records by a name, a person or a hash, and artifacts by their files, which are hashed here.
import { askJson, backwards, every, people, withoutRetracted } from '../api.js';
import { later } from '../ui/dom.js';
import { startHashing } from '../ui/hashing.js';
import { readChosen, readDrop, weightsName } from '../verify/manifest.js';
import { person, prose, subjectLink } from '../ui/names.js';
import { recordList } from '../ui/records.js';
import { badge, callout, card, dataTable, h, pageHeader } from '../ui/ui.js';
import { warningList } from '../ui/state.js';
import { hash } from '../ui/words.js';

const ABSENT = 23; // the exit status for an artifact that was never registered
const LISTED_MAX = 50;

// The ledger has an index for each event type, so these searches cover the whole log.
const NAMED = [
  'model.created',
  'base_model.registered',
  'dataset.registered',
  'endpoint.registered',
  'environment.registered',
];
const INPUTS = ['base_model.registered', 'dataset.registered', 'code.registered'];

const KINDS = { base: 'Base model', dataset: 'Data set', principal: 'Person or service' };

const registered = async (types, text) =>
  (await Promise.all(types.map((type) => every({ type, text })))).flat().filter((row) => row.allowed);

function kindOf(subject) {
  const [kind, , part] = subject.split('/');
  return part === 'version' ? 'Version' : (KINDS[kind] ?? kind[0].toUpperCase() + kind.slice(1));
}

function subjectTable(title, rows) {
  const line = ({ subject, payload }) => [
    subjectLink(subject),
    [kindOf(subject), payload?.name && h.span({ class: 'quiet' }, ' \u00b7 ', h.bdi(payload.name))],
  ];
  return card(
    title,
    dataTable(['Name', 'Details'], rows.slice(0, LISTED_MAX).map(line)),
    rows.length > LISTED_MAX && h.p({ class: 'quiet' }, `These are the first ${LISTED_MAX} of ${rows.length} matches.`),
  );
}

async function byName(text) {
  const [persons, others] = await Promise.all([people(), registered(NAMED, text).then(withoutRetracted)]);
  const matches = (...names) => names.some((name) => name?.toLowerCase().includes(text));
  const found = [
    ...others.filter(({ subject, payload }) => matches(subject, payload.name)),
    ...persons.map((id) => ({ subject: `principal/${id}` })).filter(({ subject }) => matches(subject, person(subject))),
  ];
  return found.length > 0 && subjectTable('Matching names', found);
}

// Returns the answer of each environment that knows this manifest root, and what is registered with it. The cost does
// not depend on the number of versions.
async function byRoot(root) {
  const environments = await registered(['environment.registered']);
  const check = (row) => askJson('check', { root, environment: row.subject.replace('environment/', '') });
  const [inputs, all] = await Promise.all([registered(INPUTS, root), Promise.all(environments.map(check))]);
  const answers = all.filter(({ status }) => status !== ABSENT);
  const versions = new Set(answers.map(({ version }) => version).filter(Boolean));
  return { answers, rows: [...inputs, ...[...versions].map((subject) => ({ subject }))] };
}

// No query finds a version by its weights, so this reads every registration.
const versionsWith = (text) => registered(['version.registered'], text);

async function amongVersions(text) {
  const rows = await versionsWith(text);
  if (rows.length === 0)
    return callout('warning', 'Not registered', h.p('No artifact with this hash has been registered in the ledger.'));
  return [
    rows.some((row) => row.root !== text) &&
      callout(
        'info',
        'These weights are part of a registered version',
        h.p('An approval covers all files of a version. Choose the whole folder to see whether it may run.'),
      ),
    subjectTable('Registered with this hash', rows),
  ];
}

async function byHash(text) {
  const { answers, rows } = await byRoot(text);
  const line = ({ approved, environment, why, warnings }) => [
    environment,
    approved ? badge('success', 'May run') : badge('danger', 'Must not run'),
    h.div(prose(why), warningList(warnings)),
  ];
  return [
    answers.length > 0 &&
      card('May this artifact run?', dataTable(['Environment', 'Answer', 'Reason'], answers.map(line))),
    rows.length > 0 ? subjectTable('Registered with this hash', rows) : later(amongVersions(text)),
  ];
}

function results(text) {
  const isHash = /^[0-9a-f]{64}$/.test(text);
  return [
    later(isHash ? byHash(text) : byName(text)),
    card(
      { title: ['Records that contain ', isHash ? hash(text) : `\u201c${text}\u201d`] },
      recordList(backwards({ text }), { empty: 'No record matches.' }),
    ),
  ];
}

const go = (text) => (location.hash = `#/search/${encodeURIComponent(text.trim().toLowerCase())}`);

// One file may be a whole base model, or the weights of a larger artifact.
async function registeredHash({ root, older, single }) {
  const weights = single && (await weightsName(single));
  for (const name of new Set([root, older, weights].filter(Boolean)))
    if ((await byRoot(name)).rows.length > 0) return name;
  return weights && (await versionsWith(weights)).length > 0 ? weights : root;
}

// `shown` has the results of the previous search, which must not be mistaken for those of the new files.
function dropZone(shown) {
  const told = h.div({ role: 'status' });
  let current = null;
  async function take(entries) {
    current?.cancel();
    const hashing = (current = startHashing(entries));
    const wanted = () => current === hashing && told.isConnected;
    shown.hidden = true;
    told.replaceChildren(hashing.element);
    addEventListener('hashchange', hashing.cancel, { once: true });
    try {
      const found = await hashing.result;
      const name = found && (await registeredHash(found));
      if (!wanted()) return;
      if (!name) return told.replaceChildren(h.p('Hashing was cancelled.'));
      told.replaceChildren(h.p(`The ${found.files === 1 ? 'file has' : 'files have'} the hash `, hash(name), '.'));
      shown.hidden = location.hash !== `#/search/${name}`;
      go(name);
    } catch (error) {
      if (wanted()) told.replaceChildren(callout('danger', 'The files could not be looked up', h.p(error.message)));
    }
  }
  const drop = async (event) => {
    event.preventDefault();
    await take(await readDrop(event.dataTransfer));
  };
  const choose = ({ target }) => {
    if (target.files.length > 0) take(readChosen(target));
    target.value = ''; // the same files can be chosen again
  };
  const chooser = (text, properties) =>
    h.label({ class: 'button' }, text, h.input({ type: 'file', onchange: choose, ...properties }));
  return h.div(
    { class: 'drop', ondragover: (event) => event.preventDefault(), ondrop: drop },
    h.p(h.b("Drop a model's folder or weights file here"), ' to see whether it is registered and may run.'),
    h.p({ class: 'quiet' }, 'Your browser hashes files of any size, and does not upload them.'),
    h.p(
      { class: 'row' },
      chooser('Choose a folder', { id: 'folder', webkitdirectory: true }),
      chooser('Choose a file', { id: 'file' }),
    ),
    told,
  );
}

export async function searchPage(text = '') {
  const field = h.input({
    type: 'search',
    id: 'query',
    value: text,
    'aria-label': 'Name, person or hash',
    placeholder: 'Name, person or hash',
    autofocus: true,
  });
  const submit = (event) => {
    event.preventDefault();
    go(field.value);
  };
  const shown = h.div(text && results(text));
  return [
    pageHeader('Search', { subtitle: 'Find a model, a data set, a person or a record.' }),
    h.form({ class: 'search', onsubmit: submit }, field, h.button({ class: 'primary' }, 'Search')),
    dropZone(shown),
    shown,
  ];
}
