// The search page: finds subjects and records by a name, a person, a hash or a number, and artifacts by their files,
// which are hashed here. The server searches, and the browser verifies each record that it shows.
import { askJson, every, rowOf, searchRecords, withoutRetracted } from '../api.js';
import { later } from '../ui/dom.js';
import { startHashing } from '../ui/hashing.js';
import { readChosen, readDrop, weightsName } from '../verify/manifest.js';
import { person, personLink, prose, subjectLink } from '../ui/names.js';
import { actionsOf } from './person.js';
import { reasonsCard } from './search-reasons.js';
import { recordList, rowMark } from '../ui/records.js';
import { badge, callout, capitalised, card, dataRow, dataTable, h, pageHeader } from '../ui/ui.js';
import { stateBadge, warningList } from '../ui/state.js';
import { hash, moment } from '../ui/words.js';

const ABSENT = 23; // the exit status for an artifact that was never registered
const INPUTS = ['base_model.registered', 'dataset.registered', 'code.registered'];
const KINDS = { base: 'Base model', dataset: 'Data set', principal: 'Person or service' };
const HEADINGS = ['Name', 'Details', 'Registered (UTC)'];

/** @typedef {{subject: string, exact?: boolean, retracted?: boolean, row?: any}} Name `row` registered the subject. */

/** The registrations of these types that contain a hash. @param {string[]} types @param {string} text */
async function registered(types, text) {
  const found = [];
  for (const type of types)
    for await (const { rows } of searchRecords({ type, text })) found.push(...rows.filter((row) => row.allowed));
  return found;
}

function kindOf(subject) {
  const [kind, , part] = subject.split('/');
  return KINDS[kind] ?? capitalised(part ?? kind);
}

/** @param {Name} name */
const nameRow = ({ subject, exact, retracted, row }) =>
  dataRow(HEADINGS, [
    [
      subjectLink(subject),
      exact && [' ', badge('info', 'Exact match')],
      retracted && [' ', badge('warning', 'Retracted')],
    ],
    [kindOf(subject), row?.payload.name && h.span({ class: 'quiet' }, ' \u00b7 ', h.bdi(row.payload.name))],
    row && [moment(row.time), ' by ', personLink(row.actor), ' ', rowMark(row)],
  ]);

const NAMES = { table: () => dataTable(HEADINGS, []), line: nameRow, more: 'Show more names' };

/** @param {string} title @param {any} source @param {string} [empty] */
const namesCard = (title, source, empty) =>
  card({ title, id: 'names' }, recordList(source, { form: NAMES, wanted: 8, empty }));

/** @param {any[]} rows Registrations, or objects that have only a `subject`. */
const withHashCard = (rows) =>
  namesCard('Registered with this hash', [
    { rows: rows.map((row) => ({ subject: row.subject, row: row.event && row })), from: 0 },
  ]);

/** One page of /api/search-names. @param {object} query @returns {Promise<{rows: Name[], from: number}>} */
async function namesPage(query) {
  const { names, next } = await askJson('search-names', query);
  const current = new Set(await withoutRetracted(names));
  const rows = names.map((/** @type {any} */ one) => ({
    ...one,
    retracted: !current.has(one),
    row: one.record && rowOf(one.record),
  }));
  return { rows, from: next };
}

/** The exact names, the other names, and then the versions. @param {string} text @param {{rows: Name[], from: number}} first */
async function* allNames(text, first) {
  let page = first;
  while (page.from !== 0) {
    yield page;
    page = await namesPage({ text, to: page.from });
  }
  const held = page.rows; // their `from` would end the list
  for (let to; to !== 0; to = page.from) {
    page = await namesPage({ text, versions: 1, to });
    yield { rows: [...held.splice(0), ...page.rows], from: page.from };
  }
}

/** Also lists what a person did, if the text has that name or matches no other. @param {string} text */
async function byName(text) {
  const first = await namesPage({ text });
  const only = first.rows.length === 1 && first.from === 0;
  const persons = first.rows.filter(({ subject, exact }) => subject.startsWith('principal/') && (exact || only));
  return [
    namesCard('Matching names', allNames(text, first), 'No name matches.'),
    persons.map(({ subject }) => card(`What ${person(subject)} did`, actionsOf(subject))),
  ];
}

/** @param {any[]} rows One record, or none. */
const recordCard = (rows) => rows.length > 0 && card(`Record ${rows[0].index}`, recordList([{ rows, from: 0 }]));

/** The newest record that a query selects, as a list. @param {object} query @returns {Promise<any[]>} */
const newestOf = async (query) => (await searchRecords({ ...query, limit: 1 }).next()).value.rows;

/** @param {number} number */
const byNumber = async (number) =>
  recordCard((await newestOf({ to: number + 1 })).filter(({ index }) => index === number));

// Returns the answer of each environment that knows this manifest root, and what is registered with it. The cost does
// not depend on the number of versions.
async function byRoot(root) {
  const environments = (await every({ type: 'environment.registered' })).filter((row) => row.allowed);
  const check = (row) => askJson('check', { root, environment: row.subject.replace('environment/', '') });
  const [inputs, all] = await Promise.all([registered(INPUTS, root), Promise.all(environments.map(check))]);
  const answers = all.filter(({ status }) => status !== ABSENT);
  const versions = new Set(answers.map(({ version }) => version).filter(Boolean));
  return { answers, rows: [...inputs, ...[...versions].map((subject) => ({ subject }))] };
}

// No index finds a version by its weights, so the server reads every registration.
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
    withHashCard(rows),
  ];
}

async function byHash(text) {
  const [{ answers, rows }, record] = await Promise.all([byRoot(text), newestOf({ event: text }).then(recordCard)]);
  const line = (answer) => [
    answer.environment,
    answer.approved ? badge('success', 'May run') : [h.b('Must not run'), ' ', stateBadge(answer)],
    h.div(prose(answer.why), warningList(answer.warnings)),
  ];
  return [
    answers.length > 0 &&
      card('May this artifact run?', dataTable(['Environment', 'Answer', 'Reason'], answers.map(line))),
    record,
    rows.length > 0 ? withHashCard(rows) : !record && later(amongVersions(text)),
  ];
}

/** Only the server folds the case of a name, because browsers fold some letters differently. @param {string} given */
function results(given) {
  const isHash = /^[0-9a-f]{64}$/i.test(given);
  const text = isHash ? given.toLowerCase() : given;
  const [, index] = /^(?:record |#)?(\d{1,15})$/i.exec(text) ?? [];
  return [
    index && later(byNumber(Number(index))),
    later(isHash ? byHash(text) : byName(text)),
    card(
      { title: ['Records that contain ', isHash ? hash(text) : `\u201c${text}\u201d`], id: 'records' },
      recordList(searchRecords({ text }), { empty: 'No record matches.' }),
    ),
    !isHash && later(reasonsCard(text)),
  ];
}

const go = (text) => (location.hash = `#/search/${encodeURIComponent(text.trim())}`);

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
    'aria-label': 'Name, person, hash or record number',
    placeholder: 'Name, person, hash or record number',
    autofocus: true,
  });
  const submit = (event) => {
    event.preventDefault();
    go(field.value);
  };
  const shown = h.div({ class: 'results' }, text.trim() && results(text.trim()));
  return [
    pageHeader('Search', { subtitle: 'Search the whole log for a name such as scorer/7, a person, or any text of a record.' }),
    h.form({ class: 'search', onsubmit: submit }, field, h.button({ class: 'primary' }, 'Search')),
    shown,
    dropZone(shown),
  ];
}
