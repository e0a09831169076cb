// The versions and data sets that an incident affects, serving versions first, with the buttons that stop or release them.
import { selection } from '../sign/actions.js';
import { quarantinesOf, releaseButton } from '../sign/assessments.js';
import { quarantineDataButton, quarantineVersionButton, rollBackButton } from '../sign/containment.js';
import { foldReplicas, leadOf } from './affected.js';
import { askJson, askRoute, every, withoutRetracted } from '../api.js';
import { later, longTable } from '../ui/dom.js';
import { hasUsers, impactQuery } from './impact.js';
import { grouped, mirrored, sourceNote, unverifiedNote } from '../ui/mirrored.js';
import { prose, subjectLink, subjectName } from '../ui/names.js';
import { rowMark } from '../ui/records.js';
import { isVersion } from './registry.js';
import { foldedPlace } from './serving.js';
import { stateBadge, versionState } from '../ui/state.js';
import { badge, callout, capitalised, card, dataRow, dataTable, h } from '../ui/ui.js';
import { counted } from '../ui/words.js';

/** @typedef {import('./incident-data.js').Incident} Incident */
/** @typedef {{version: string, why: unknown, places: any[]}} Affected `places` are rows of `tally status`. */

const PAGE = 20;
const USERS_MAX = 200; // the serving ones come first
const HEADINGS = ['Version', 'State', 'Actions'];

/** @param {any} row A quarantine or a revocation. */
const findingBadge = (row) => [badge('danger', row.type === 'version.revoked' ? 'Revoked' : 'Quarantine recorded'), ' ', rowMark(row)];

/**
 * The state of a version in the environments in which it is not serving. Equal states share a line.
 * @param {string} version @param {any[]} places
 */
async function idleStates(version, places) {
  const registered = (await every({ type: 'environment.registered' })).filter((row) => row.allowed);
  const names = registered.map((row) => subjectName(row.subject)).filter((name) => !places.some((row) => row.environment === name));
  /** @type {Map<string, {answer: any, where: string[]}>} */
  const states = new Map();
  const told = names.length > 0 && (await askJson('states', { version, environments: names.join(',') }));
  for (const name of names) {
    const { answer } = told[name];
    const { label } = versionState(answer);
    states.set(label, { answer, where: [...(states.get(label)?.where ?? []), name] });
  }
  const notable = [...states.values()].filter(({ answer }) => answer.cause?.kind !== 'never_approved');
  const shown = notable.length > 0 || places.length > 0 ? notable : [...states.values()];
  if (shown.length + places.length === 0) return h.span({ class: 'quiet' }, 'Not serving');
  return shown.map(({ answer, where }) => h.div(stateBadge(answer), h.div({ class: 'note' }, `Not serving in ${where.join(', ')}`)));
}

/** @param {any[]} rows They have one place and one answer. */
function placeItem(rows) {
  const row = leadOf(rows);
  return h.li(stateBadge(row, { serving: true, rolledBack: row.rolledBack }), h.div({ class: 'note' }, foldedPlace(rows)));
}

/** @param {Incident} incident @param {Affected} affected */
function versionRow({ id, closed, stops }, { version, why, places }) {
  const revoked = stops.find((row) => row.subject === version && row.type === 'version.revoked');
  const [quarantined] = quarantinesOf(version, stops);
  const state = [
    (revoked || quarantined) && h.li(findingBadge(revoked ?? quarantined)),
    foldReplicas(places).map(placeItem),
    h.li(later(idleStates(version, places))),
  ];
  const actions = [
    !closed && quarantineVersionButton(version, id),
    !closed && places.filter((row) => row.how === 'live').map((row) => later(rollBackButton(row.endpoint, version, id))),
    !revoked && releaseButton(version, stops),
  ];
  const buttons = actions.flat().some(Boolean) && h.div({ class: 'row' }, actions);
  const cells = [[subjectLink(version), h.div({ class: 'note' }, why)], h.ul({ class: 'places' }, state), buttons];
  const row = dataRow(HEADINGS, cells, places.some((one) => !one.may_run) && 'danger');
  row.dataset.version = version;
  return row;
}

/** @param {Incident} incident @param {Map<string, unknown>} versions @param {any[]} serving */
function versionTable(incident, versions, serving) {
  if (versions.size === 0) return h.p({ class: 'quiet' }, 'No version is known to be affected.');
  const affected = [...versions]
    .map(([version, why]) => ({ version, why, places: serving.filter((row) => row.version === version) }))
    .sort((a, b) => Number(b.places.length > 0) - Number(a.places.length > 0));
  const [table, more] = longTable(HEADINGS, affected, (/** @type {Affected} */ one) => versionRow(incident, one), PAGE);
  table.className = 'stacked';
  const inUse = affected.filter(({ places }) => places.length > 0).length;
  return h.div(h.p({ class: 'total' }, `This list has ${counted(affected.length, 'version')}, with ${inUse} serving.`), table, more);
}

/**
 * A check warns of an incident about a declared input, or about the code of an ancestor.
 * @param {{use: string, link: string, relation: string?}} user @param {string} about
 */
function useText({ use, link, relation }, about) {
  const isWarned = !relation && (about.startsWith('code/') ? link !== 'by_others' : link === 'declared');
  const caveat = isWarned ? '' : ' The version does not declare this input, so the incident gives it no warning.';
  return prose(`${capitalised(use)}.${caveat}`);
}

/** @param {string} about @param {{total: number, serving_total: number}} page The first page of its users. */
const selectionNotice = (about, { total, serving_total: serving }) =>
  callout(
    'warning',
    `${grouped(total)} versions use the incident's subject, with ${grouped(serving)} serving`,
    h.p('The list below is a selection. All of them are on the page of ', subjectLink(about), '.'),
  );

/**
 * The versions that use the incident's subject come from the server's copy of the log. The others do not wait for it.
 * @param {Incident} incident @param {any[]} serving
 */
export function versionsCard(incident, serving) {
  const { about, closed, gap, id, versions } = incident;
  const list = h.div(versionTable(incident, versions, serving));
  /** @param {any} page */
  function addUsers(page) {
    const all = new Map(/** @type {Map<string, unknown>} */ (versions));
    for (const user of page.items) {
      const isLater = closed && user.index > closed.index;
      if (user.version !== about && !isLater) all.set(user.version, useText(user, about));
    }
    list.replaceChildren(versionTable(incident, all, serving));
    if (page.next) list.prepend(selectionNotice(about, page));
    return sourceNote(page);
  }
  const hasImpact = hasUsers(about) || isVersion(about);
  const query = impactQuery(about, (subject, cursor) => askRoute('impact', { subject, limit: USERS_MAX, cursor }));
  return card(
    { title: 'Affected versions', id: 'affected' },
    gap && callout('warning', 'This list may be incomplete', [h.p(gap)]),
    list,
    !closed && h.p({ class: 'note' }, `To stop another version, quarantine it on its own page with the incident id ${id}.`),
    hasImpact
      ? mirrored("The versions that use the incident's subject", () => query(), addUsers)
      : unverifiedNote('This list and the states come from the responses of a node.'),
  );
}

/** @param {Incident} incident */
export function dataCard({ about, closed, id, responses, stops }) {
  const listed = [...new Set([about, ...responses.map((row) => row.subject)])].filter((one) => /^dataset\/[^/]+$/.test(one));
  if (closed && listed.length === 0) return null;
  function cells(/** @type {string} */ subject) {
    const [quarantine] = quarantinesOf(subject, stops);
    return [
      subjectLink(subject),
      quarantine ? findingBadge(quarantine) : h.span({ class: 'quiet' }, 'No quarantine of its own'),
      h.div({ class: 'row' }, !closed && quarantineDataButton(subject, id), releaseButton(subject, stops)),
    ];
  }
  async function others() {
    const rows = await withoutRetracted(await every({ type: 'dataset.registered' }), 'dataset');
    const names = rows.filter((row) => row.allowed).map((row) => row.subject);
    const rest = names.filter((name) => !listed.includes(name)).sort();
    const [chosen, action] = [selection('other-data', rest.map((name) => [name, subjectName(name)])), h.span()];
    chosen.addEventListener('change', () => action.replaceChildren(chosen.value && quarantineDataButton(chosen.value, id)));
    const label = `Quarantine ${listed.length > 0 ? 'another' : 'a'} data set`;
    return rest.length > 0 && h.div({ class: 'row other-data' }, h.label({ for: chosen.id }, label), chosen, action);
  }
  return card(
    { title: 'Data sets', id: 'data-sets' },
    listed.length > 0 ? dataTable(['Data set', 'State', 'Actions'], listed.map(cells)) : h.p({ class: 'quiet' }, 'The incident names no data set.'),
    !closed && later(others()),
  );
}
