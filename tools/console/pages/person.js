// The top of the page of a person, service or robot: what it did, and its state, roles and keys, from
// GET /v1/people/{name}.
import { actionButton } from '../sign/actions.js';
import { askRoute, searchRecords } from '../api.js';
import { suspend } from '../sign/authority.js';
import { filterAddress } from '../ui/filters.js';
import { mirrored } from '../ui/mirrored.js';
import { person, personLink, subjectLink } from '../ui/names.js';
import { recordList } from '../ui/records.js';
import { badge, capitalised, card, dataTable, fields, h, pageHeader } from '../ui/ui.js';
import { hash, moment } from '../ui/words.js';

/** @typedef {any} Json A part of a response of GET /v1/people/{name}. */
/** @typedef {any} Row A record as rowOf() returns it. */

const CHECKPOINT_MS = 15000;
const ACTIONS = 8;
const STATES = new Map([
  ['suspended', 'The roles cannot be used until the principal is reinstated.'],
  ['compromised', 'The registration depends on a compromised key, so the roles cannot be used.'],
]);

/** @param {number} index */
const recordLink = (index) => h.a({ href: `#/record/${index}` }, `Record ${index}`);

/** @param {Json} role @param {boolean} active Whether the principal can use its roles. */
function roleState({ state }, active) {
  if (state === 'held') return active ? badge('success', 'Held') : badge('neutral', 'Held, but not usable');
  return badge(state === 'compromised' ? 'danger' : 'neutral', capitalised(state));
}

/** @param {Json} item */
function rolesView({ roles, state }) {
  if (roles.length === 0) return h.p('This principal has no role.');
  const cells = (/** @type {Json} */ role) => [
    role.role,
    role.scope ? h.code(role.scope) : 'All subjects',
    role.expires ? moment(role.expires) : 'Never',
    roleState(role, state === 'active'),
    recordLink(role.index),
  ];
  return dataTable(['Role', 'Scope', 'Expires (UTC)', 'State', 'Granted in'], roles.map(cells));
}

/** @param {Json} item */
function keysView({ keys }) {
  if (keys.length === 0) return h.p('This principal has no key.');
  const cells = (/** @type {Json} */ key) => [
    [hash(key.id), key.compromised && [' ', badge('danger', 'Compromised')]],
    key.type,
    recordLink(key.index),
  ];
  return dataTable(['Key', 'Type', 'Enrolled in'], keys.map(cells));
}

/** @param {Json} item */
const standingView = (item) => [
  fields([
    ['Kind', item.kind === 'human' ? 'Person' : capitalised(item.kind)],
    [
      'State',
      [badge(item.state === 'active' ? 'success' : 'danger', capitalised(item.state)), ' ', STATES.get(item.state)],
    ],
    ['Responsible person', item.responsible && personLink(item.responsible)],
    ['Unit', item.unit && subjectLink(item.unit)],
    ['Site', item.site && subjectLink(item.site)],
  ]),
  h.div({ id: 'roles' }, h.h3('Roles'), rolesView(item)),
  h.div({ id: 'keys' }, h.h3('Keys'), keysView(item)),
  h.p(
    { class: 'note' },
    'Revoked roles and keys are not listed. ',
    h.a({ href: filterAddress('#/people/roles', { person: item.name }) }, 'See all past roles'),
    '.',
  ),
  h.p(
    { class: 'note source' },
    h.span({ class: 'mark said' }, 'unverified'),
    ' The server derived this from its copy of the log. Your browser has not verified it.',
  ),
];

/**
 * The server's copy of the log follows the checkpoints. A response that is older than the principal's newest record
 * could show a revoked role as held, so it is a reason to wait, and later an error.
 * @param {string} subject @param {number} newest The index of that record, or 0.
 */
function standingQuery(subject, newest) {
  const patience = Date.now() + CHECKPOINT_MS;
  return async () => {
    const { size } = await askRoute('people', { limit: 1 }); // only a list states how many records the copy has
    if (size > newest) return askRoute(`people/${encodeURIComponent(subject.replace('principal/', ''))}`);
    const busy = Date.now() < patience;
    throw Object.assign(new Error(`the server's copy of the log does not have record ${newest} yet`), { busy });
  };
}

/** The newest events that a principal recorded or cosigned, with the denied ones. @param {string} subject */
export const actionsOf = (subject) => [
  recordList(searchRecords({ person: subject, limit: ACTIONS }), {
    wanted: ACTIONS,
    empty: 'This principal has signed no event.',
  }),
  h.p(h.a({ href: filterAddress('#/ledger/all', { person: subject.replace('principal/', '') }) }, 'Filter these records')),
];

/** @param {string} subject @param {Row[]} rows Its allowed records, newest first; empty if there are too many. */
export function personSummary(subject, rows) {
  const last = rows.find(({ type }) => type === 'principal.suspended' || type === 'principal.reinstated');
  const suspended = last?.type === 'principal.suspended';
  const trial = { command: 'principal-suspend', options: { principal: subject, cause: 'misuse' }, stop: true };
  const actions = actionButton('suspend', 'Suspend', () => suspend(subject), 'danger', trial);
  return [
    pageHeader(person(subject), { subtitle: 'Principal', badges: suspended && badge('danger', 'Suspended'), actions }),
    card({ title: 'What they did', id: 'actions' }, actionsOf(subject)),
    card(
      { title: 'State, roles and keys', id: 'standing' },
      mirrored('The state, roles and keys', standingQuery(subject, rows[0]?.index ?? 0), standingView),
    ),
  ];
}
