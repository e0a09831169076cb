// The page of a model: its purpose and owner, and tabs for its versions, incidents, monitoring and history.
import { compareForm } from './compare.js';
import { filteredHistory } from './history.js';
import { stepwise } from '../ui/folds.js';
import { groupsOf } from '../ui/groups.js';
import { inputsCard } from './impact.js';
import { inert } from '../ui/inert.js';
import { personLink, subjectLink } from '../ui/names.js';
import { deferred, once, pagedTable } from '../ui/paging.js';
import { monitoringCard } from './monitoring.js';
import { periodsCard } from './periods.js';
import { findPurpose, purposeView } from './purpose.js';
import { rowMark } from '../ui/records.js';
import * as registry from './registry.js';
import { valueWord, versionLink } from './sentences.js';
import { missingIncidents, openIncidents, setbackCards } from './setbacks.js';
import { badge, capitalised, card, fields, h, pageHeader, riskBadge, tabs } from '../ui/ui.js';
import { versionPage } from './version.js';
import { confirmedNote } from './observed.js';
import { placesText, readStates, stateView, versionBadge } from './version-state.js';
import { moment, word } from '../ui/words.js';

/** @typedef {import('./registry.js').Row} Row */
/**
 * @typedef {object} Context
 * @property {string} subject
 * @property {Row[]} newest The newest registrations.
 * @property {string[]} environments
 * @property {Promise<any[]>} serving
 * @property {import('./registry.js').Setbacks} setbacks
 */

const PAGE = 20;
const PLACES = 5; // under "Serving now", unless more have a stop or a warning
const DRAWN = 5; // versions in the lineage graph

/** @param {Row} row A record with a risk tier. */
const tierText = (row) => capitalised(word(row.payload.risk_tier));

/**
 * Where versions of a model are serving. The rows of `tally status` begin with those that may not run.
 * @param {string} model @param {any[]} serving @param {import('./registry.js').Setbacks} setbacks
 */
function servingList(model, serving, setbacks) {
  const places = serving.filter((row) => row.version && registry.modelOf(row.version) === model);
  if (places.length === 0) return h.span({ class: 'quiet' }, 'No version is serving.');
  // The places of one version with the same answer share a line.
  const typesOf = (/** @type {any} */ place) => place.warnings.map((/** @type {any} */ { type }) => type);
  const groups = groupsOf(places, (place) => [place.version, place.environment, place.reason, typesOf(place)]);
  /** @param {any[]} same */
  function line(same) {
    const [place] = same;
    return h.li(
      h.div({ class: 'row' }, versionLink(place.version), versionBadge(place, place.version, setbacks, true)),
      h.div({ class: 'note' }, `${placesText(same)} in ${place.environment}`),
      confirmedNote(same),
    );
  }
  const isQuiet = (/** @type {any[]} */ [place]) => Number(place.approved && place.warnings.length === 0);
  const lines = groups.sort((a, b) => isQuiet(a) - isQuiet(b));
  const list = h.ul({ class: 'places' });
  return [list, stepwise(list, lines, line, Math.max(PLACES, lines.filter((same) => !isQuiet(same)).length))];
}

/** @param {Context} context */
function versionTable({ subject, environments, serving, setbacks }) {
  /** @param {Row} row */
  const cells = (row) => {
    const states = once(() => readStates(row.subject, environments, serving, Promise.resolve(setbacks)));
    return [
      h.a({ href: `#/${row.subject}` }, `Version ${registry.numberOf(row.subject)}`),
      ...environments.map((_, i) => deferred(async () => stateView((await states())[i]))),
      subjectLink(row.payload.base_model),
      [personLink(row.actor), h.div({ class: 'note' }, moment(row.time), ' ', rowMark(row))],
    ];
  };
  return pagedTable(['Version', ...environments, 'Base model', 'Registered by'], cells, {
    load: (to) => registry.versionsPage(subject, PAGE, to),
    keep: (row) => row.allowed,
    size: PAGE,
    more: 'Show earlier versions',
    empty: 'No version has been registered.',
  });
}

/** @param {Context} context */
function versionsTab(context) {
  const { subject, newest } = context;
  const numbers = newest.map((row) => registry.numberOf(row.subject));
  const aside = numbers.length > 1 && compareForm(subject, numbers, numbers[1], numbers[0]);
  return [
    card({ title: 'Versions', id: 'versions', aside }, versionTable(context)),
    periodsCard({ model: subject }),
    newest.length > 0 &&
      inputsCard(
        newest.length > DRAWN ? `Lineage of the newest ${DRAWN} versions` : 'Lineage',
        newest.slice(0, DRAWN).map((row) => row.subject),
      ),
  ];
}

/** @param {Context} context @param {NonNullable<Awaited<ReturnType<typeof registry.readModel>>>} model */
function summary({ subject, newest, serving, setbacks }, { created, owner, tier, archived }) {
  const about = fields([
    ['Purpose', deferred(async () => purposeView(await findPurpose(subject), newest[0]))],
    ['Owner', [personLink(owner.payload.owner), ' ', owner !== created && rowMark(owner)]],
    ['Risk tier', [tierText(tier), ' ', tier !== created && rowMark(tier)]],
    ['Created', [moment(created.time), ' ', rowMark(created)]],
    ['Archived', archived && [moment(archived.time), ` (${valueWord(archived.payload.cause)}) `, rowMark(archived)]],
    ['Successor', archived?.payload.successor && subjectLink(archived.payload.successor)],
  ]);
  const live = deferred(async () => servingList(subject, await serving, setbacks));
  return h.div({ class: 'with-sidebar model-summary' }, card('About', about), card('Serving now', live));
}

/** @param {string} name @param {string} [tab] @param {...string} rest */
export async function modelPage(name, tab = '', ...rest) {
  const subject = `model/${name}`;
  if (tab === 'version') return versionPage(`${subject}/version/${rest[0]}`);
  const serving = registry.readServing(subject);
  const [model, newest, environments, setbacks] = await Promise.all([
    registry.readModel(subject),
    registry.newestVersions(subject, PAGE),
    registry.environmentNames(),
    registry.readSetbacks(subject),
  ]);
  /** @type {[string, string][]} */
  const breadcrumbs = [['Inventory', '#/inventory']];
  if (!model) return [pageHeader(name, { breadcrumbs }), h.p('The ledger has no model with this name.')];
  const context = { subject, newest, environments, setbacks, serving };
  const count = setbacks.incidents.length + setbacks.rollbacks.length;
  const views = [
    { key: '', text: 'Versions', view: () => versionsTab(context) },
    {
      key: 'incidents',
      text: ['Incidents and rollbacks ', h.span({ class: 'count' }, count > 0 && count)],
      view: () =>
        count > 0 ? setbackCards(setbacks) : card('', h.p('No incident was about this model, and it had no rollback.')),
    },
    { key: 'monitoring', text: 'Monitoring', view: () => monitoringCard(subject) },
    { key: 'history', text: 'History', view: () => card('', filteredHistory(subject, rest)) },
  ];
  const current = views.find(({ key }) => key === tab) ?? views[0];
  const described = inert(model.created.payload.name ?? '');
  return [
    pageHeader(name, {
      breadcrumbs,
      badges: [riskBadge(word(model.tier.payload.risk_tier)), model.archived && badge('neutral', 'Archived')],
      subtitle: described !== name && described && h.bdi(described),
    }),
    tabs(
      'Views of the model',
      views.map(({ key, text }) => ({ text, href: `#/${subject}${key && `/${key}`}`, current: key === current.key })),
    ),
    missingIncidents(setbacks),
    current.key !== 'incidents' && openIncidents(setbacks, `#/${subject}/incidents`),
    current.key === '' && summary(context, model),
    current.view(),
  ];
}
