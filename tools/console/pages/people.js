// People and services with their past and present roles (tools/server/console/roles.h), and who could approve on some
// days. The address keeps the filters: #/people/roles/role=approver and #/people/approvers/on=2026-01-01/last=2026-03-31
import { askJson } from '../api.js';
import { dayOf, filterControls, filtered } from '../ui/filters.js';
import { longList } from '../ui/long-list.js';
import { mirrored, sourceNote } from '../ui/mirrored.js';
import { person, personLink } from '../ui/names.js';
import { badge, capitalised, card, dataRow, dataTable, h, pageHeader, tabs } from '../ui/ui.js';
import { moment, word } from '../ui/words.js';
import { clauseItem, coversPromotions, scopeCell } from './policy-rules.js';
import { inForceDuring, versionLink } from './policy-versions.js';

/** @typedef {any} Json */
/** @typedef {{from: number, until: number}} Interval It excludes `until`, which is Infinity if there is no end. */
/** @typedef {Interval & {row: Json}} Span The time in which a row of `tally report access` applies. */
/**
 * @typedef {object} Principal
 * @property {string} subject
 * @property {string} kind
 * @property {boolean} compromised
 * @property {Span[]} roles
 * @property {Span[]} keys
 * @property {Span[]} suspensions
 */

const PAGE = 50; // principals

// ---- intervals ----

/** @param {Interval} a @param {Interval} b */
const overlap = (a, b) => Math.max(a.from, b.from) < Math.min(a.until, b.until);

/**
 * The longest parts of an interval in which a condition holds.
 * @param {Interval} whole @param {Interval[]} spans The condition changes only at their bounds.
 * @param {(time: number) => boolean} holds
 */
function partsWhere(whole, spans, holds) {
  const bounds = spans
    .flatMap(({ from, until }) => [from, until])
    .filter((time) => time > whole.from && time < whole.until);
  const times = [...new Set([whole.from, ...bounds, whole.until])].sort((a, b) => a - b);
  /** @type {Interval[]} */
  const parts = [];
  times.slice(0, -1).forEach((from, i) => {
    if (!holds(from)) return;
    const last = parts.at(-1);
    if (last?.until === from) last.until = times[i + 1];
    else parts.push({ from, until: times[i + 1] });
  });
  return parts;
}

/** @param {Interval[]} spans @param {number} time */
const anyAt = (spans, time) => spans.some(({ from, until }) => from <= time && time < until);

// ---- the principals ----

/** @param {Json} row @returns {Span} */
const spanOf = (row) => ({
  row,
  from: Date.parse(row.from),
  until: Math.min(...[row.until, row.expires].filter(Boolean).map(Date.parse)),
});

/** Returns the principals in the order of their names. @param {Json[]} rows @returns {Principal[]} */
function principalsOf(rows) {
  const all = new Map();
  for (const row of rows) {
    const { principal: subject, what, name, compromised } = row;
    if (what === 'principal')
      all.set(subject, { subject, kind: name, compromised, roles: [], keys: [], suspensions: [] });
    all.get(subject)?.[`${what}s`]?.push(spanOf(row));
  }
  return [...all.values()].sort((a, b) => person(a.subject).localeCompare(person(b.subject), 'en', { numeric: true }));
}

/** A suspension whose reinstatement was undone has no end, although it was lifted for a time. @param {Json} row */
const isUndone = (row) => row.what === 'suspension' && !row.until && Boolean(row.note);
const compromisedBadge = () => badge('danger', 'Depends on a compromised key');

/** @param {Principal} principal */
const nameCell = (principal) => [
  personLink(principal.subject),
  principal.kind !== 'human' && h.div({ class: 'note' }, capitalised(principal.kind)),
  principal.compromised && h.div(compromisedBadge()),
];

/** @param {Json} row */
const scopeText = ({ scope }) => (scope === 'everything' ? 'All subjects' : h.code(scope));

/** @param {string} time @param {number} index */
const timeLink = (time, index) => h.a({ class: 'plain', href: `#/record/${index}` }, moment(time));

// ---- roles ----

const ROLE_HEADINGS = ['Name', 'Role', 'Scope', 'From (UTC)', 'Until (UTC)', 'Granted by'];

/** @param {Span} span @param {number} now */
function endCell({ row, until }, now) {
  if (until === Infinity) return ['No end', isUndone(row) && h.div({ class: 'note' }, capitalised(row.note))];
  if (!row.until || Date.parse(row.until) > until)
    return [moment(until), h.div({ class: 'note' }, until > now ? 'Expires' : 'Expired')];
  return [
    timeLink(row.until, row.until_index),
    h.div({ class: 'note' }, 'By ', actorName(row.until_by), `: ${row.note}`),
  ];
}

/** @param {string} actor */
const actorName = (actor) => (actor.startsWith('principal/') ? personLink(actor) : `the ${actor}`);

/**
 * The cells of a role or a suspension, without the name.
 * @param {Principal} principal @param {Span} span @param {number} now
 */
function spanCells(principal, span, now) {
  const { row } = span;
  const isPresent = span.until > now;
  const state = !isPresent
    ? badge('neutral', 'Ended')
    : principal.compromised || anyAt(principal.suspensions, now)
      ? badge('neutral', 'Held, but not usable')
      : anyAt(principal.keys, now)
        ? badge('success', 'Held now')
        : badge('neutral', 'Held, without a valid key');
  const title =
    row.what === 'role'
      ? [row.name, ' ', row.compromised ? compromisedBadge() : state]
      : badge('neutral', isPresent ? 'Suspended' : 'Was suspended');
  const granter = [row.what !== 'role' && 'Suspended by ', actorName(row.from_by)];
  return [title, scopeText(row), timeLink(row.from, row.from_index), endCell(span, now), granter];
}

/** @param {Principal} principal @param {Span[]} spans @param {number} now */
function roleRows(principal, spans, now) {
  const cells = spans.length > 0 ? spans.map((span) => spanCells(principal, span, now)) : [['No role', '', '', '', '']];
  // Later rows repeat the name, so that each can be read alone.
  const nameAt = (/** @type {number} */ i) =>
    i === 0 ? nameCell(principal) : h.span({ class: 'note' }, person(principal.subject));
  return h.tbody(cells.map((rest, i) => dataRow(ROLE_HEADINGS, [nameAt(i), ...rest])));
}

/** @param {Principal[]} principals @param {Record<string, string>} filter @param {number} now */
function rolesTable(principals, { person: id, kind, role, on }, now) {
  const isInDay = (/** @type {Span} */ span) => !on || overlap(span, dayOf(on));
  const listed = principals
    .filter((one) => (!id || one.subject === `principal/${id}`) && (!kind || one.kind === kind))
    .map((one) => ({ one, roles: one.roles.filter((span) => (!role || span.row.name === role) && isInDay(span)) }))
    .filter(({ roles }) => roles.length > 0 || !(role || on));
  if (listed.length === 0) return h.p('Nobody matches the filter.');
  const list = dataTable(ROLE_HEADINGS, []);
  const [head] = list.children;
  const view = (/** @type {{one: Principal, roles: Span[]}} */ { one, roles }) =>
    roleRows(
      one,
      [...roles, ...one.suspensions.filter(isInDay)].sort((a, b) => b.from - a.from),
      now,
    );
  const whole = longList(listed, { list, view, size: PAGE, noun: 'people and services' });
  list.prepend(head); // each item is a body of the table, and longList() has emptied it
  return whole;
}

/** @param {Json} access @param {string[]} parts */
function rolesView(access, parts) {
  const principals = principalsOf(access.rows);
  const { dayInput, select } = filterControls(parts);
  const roles = [...new Set(principals.flatMap((one) => one.roles.map(({ row }) => row.name)))].sort();
  const names = principals.map(({ subject }) => [subject.replace('principal/', ''), person(subject)]);
  const form = h.form(
    { class: 'filters', role: 'search', 'aria-label': 'Filter the roles' },
    h.label('Name', select('person', 'Anyone', names)),
    h.label(
      'Kind',
      select('kind', 'Any', [
        ['human', 'Person'],
        ['service', 'Service'],
        ['robot', 'Robot'],
      ]),
    ),
    h.label(
      'Role',
      select(
        'role',
        'Any',
        roles.map((name) => [name, name]),
      ),
    ),
    h.label('Held on (UTC)', dayInput('on')),
  );
  const table = filtered(form, '#/people/roles', (filter) => rolesTable(principals, filter, Date.parse(access.time)));
  return card({ id: 'people' }, form, table, sourceNote(access));
}

// ---- who could approve ----

const VOTER_HEADINGS = ['Name', 'Role', 'Scope', 'When (UTC)'];

/** @param {Interval} part @param {Interval} days @param {number} now */
function partText({ from, until }, days, now) {
  const isOneDay = days.until === dayOf(new Date(days.from).toISOString().slice(0, 10)).until;
  if (from === days.from && until === days.until) return isOneDay ? 'The whole day' : 'The whole period';
  /** @param {number} time */
  function clock(time) {
    const text = new Date(time === days.until ? time - 1 : time).toISOString();
    return `${isOneDay ? '' : `${text.slice(0, 10)} `}${time === days.until ? '24:00' : text.slice(11, 16)}`;
  }
  return `From ${clock(from)} until ${until > now ? 'now' : clock(until)}`;
}

/**
 * Lists each role and scope in which a principal's vote met a clause's conditions on the voter.
 * @param {Principal[]} principals @param {{roles: string[], people_only: boolean}} voters @param {Interval} interval
 */
function votersDuring(principals, voters, interval) {
  return principals
    .filter(({ kind }) => kind === 'human' || !voters.people_only)
    .flatMap((principal) => {
      const { keys } = principal;
      const suspensions = principal.suspensions.filter(({ row }) => !isUndone(row));
      const held = principal.roles.filter((span) => voters.roles.includes(span.row.name) && overlap(span, interval));
      const nameOf = (/** @type {Span} */ { row }) => `${row.name} ${row.scope}`;
      return [...new Set(held.map(nameOf))].map((name) => {
        const grants = held.filter((span) => nameOf(span) === name);
        const able = (/** @type {number} */ time) =>
          anyAt(grants, time) && anyAt(keys, time) && !anyAt(suspensions, time);
        return { principal, grants, parts: partsWhere(interval, [...grants, ...keys, ...suspensions], able) };
      });
    })
    .filter(({ parts }) => parts.length > 0);
}

/** @param {ReturnType<typeof votersDuring>} voters @param {Interval} day @param {number} now */
function votersTable(voters, day, now) {
  if (voters.length === 0) return h.p({ class: 'voters' }, 'Nobody could give such a vote.');
  const list = dataTable(VOTER_HEADINGS, []);
  const view = (/** @type {(typeof voters)[0]} */ { principal, grants, parts }) =>
    dataRow(VOTER_HEADINGS, [
      nameCell(principal),
      [grants[0].row.name, grants.some(({ row }) => row.compromised) && [' ', compromisedBadge()]],
      scopeText(grants[0].row),
      [
        parts.map((part) => h.div(partText(part, day, now))),
        principal.suspensions
          .filter((span) => isUndone(span.row) && overlap(span, day))
          .map(({ row }) =>
            h.div({ class: 'note' }, 'Except while suspended: that began at ', moment(row.from), `, and ${row.note}.`),
          ),
      ],
    ]);
  const textOf = (/** @type {(typeof voters)[0]} */ { principal }) => person(principal.subject);
  return h.div(
    { class: 'voters' },
    longList(voters, { list, body: list.tBodies[0], view, size: PAGE, noun: 'rows', textOf }),
  );
}

/** Groups the clauses that count the votes for a promotion by who may vote. @param {Json} policy */
function voteGroups({ rules }) {
  /** @type {Map<string, {voters: Json, uses: Json[]}>} */
  const groups = new Map();
  for (const rule of rules.filter(coversPromotions))
    for (const clause of rule.clauses.filter((/** @type {Json} */ { voters }) => voters)) {
      const key = JSON.stringify(clause.voters);
      if (!groups.has(key)) groups.set(key, { voters: clause.voters, uses: [] });
      groups.get(key)?.uses.push({ rule, clause });
    }
  return [...groups.values()];
}

/**
 * @param {Principal[]} principals @param {Json} policy @param {Interval} part When the policy was in force.
 * @param {Interval} day @param {number} now
 */
function approversCard(principals, policy, part, day, now) {
  const use = (/** @type {Json} */ { rule, clause }) => [
    [capitalised(word(rule.name)), h.div({ class: 'note' }, `Rule ${rule.id}`)],
    scopeCell(rule),
    h.ul({ class: 'plain' }, clauseItem(clause)),
  ];
  const groups = voteGroups(policy).map(({ voters, uses }) => [
    h.h3(`${voters.people_only ? 'People' : 'People and services'} with the role ${voters.roles.join(' or ')}`),
    dataTable(['Rule', 'Applies to', 'Votes'], uses.map(use)),
    votersTable(votersDuring(principals, voters, part), day, now),
  ]);
  return card(
    {
      title: [versionLink(policy.version), ' of the policy'],
      aside: h.span({ class: 'note' }, partText(part, day, now)),
    },
    groups.length > 0 ? groups : h.p('No rule of this version asks for votes before a promotion.'),
  );
}

/** @param {Json} access @param {Json} history @param {Record<string, string>} filter */
function approversOn(access, history, { on, last }) {
  if (!on) return h.p('Choose a day.');
  const [day, now] = [{ from: dayOf(on).from, until: dayOf(last || on).until }, Date.parse(history.as_of)];
  if (day.until <= day.from) return h.p('The first day is after the last day.');
  if (day.from > now) return h.p(`${on} is in the future, so its approvers are not known.`);
  const parts = inForceDuring(history, day);
  const when = last ? `from ${on} to ${last}` : `on ${on}`;
  if (parts.length === 0) return h.p(`No policy was in force ${when}, so nothing could be approved.`);
  const principals = principalsOf(access.rows);
  return mirrored(
    'The policy of that time',
    () => Promise.all(parts.map(({ version }) => askJson('policy-version', { version }))),
    (policies) => policies.map((policy, i) => approversCard(principals, policy, parts[i], day, now)),
  );
}

/** @param {Json[]} results @param {string[]} parts */
function approversView([history, access], parts) {
  const form = h.form(
    { class: 'filters', role: 'search', 'aria-label': 'Choose the days' },
    h.label('Day (UTC)', filterControls(parts).dayInput('on', history.as_of.slice(0, 10))),
    h.label('Last day, for a period (UTC)', filterControls(parts).dayInput('last')),
  );
  return h.div(
    { id: 'approvers' },
    h.p(
      'These principals had a key, were not suspended, and held a role whose votes the policy counted for a promotion ',
      'or a recipe. A rule can still exclude one of them for a given version, for example its author. ',
      'A promotion to which no listed rule applied needed no vote.',
    ),
    form,
    filtered(form, '#/people/approvers', (filter) => approversOn(access, history, filter)),
    sourceNote(access),
  );
}

// ---- the page ----

/** @param {string} [tab] @param {...string} parts The decoded segments of the address after the tab. */
export function peoplePage(tab = 'roles', ...parts) {
  const ofApprovers = tab === 'approvers';
  // The roles are read second, so that they cover the whole time of the policies.
  const readBoth = async () => [await askJson('policies'), await askJson('roles')];
  return [
    pageHeader('People', { subtitle: 'People and services, with their past and present roles.' }),
    tabs('People', [
      { text: 'Roles', href: '#/people', current: !ofApprovers },
      { text: 'Who could approve', href: '#/people/approvers', current: ofApprovers },
    ]),
    ofApprovers
      ? mirrored('The roles and the policies', readBoth, (results) => approversView(results, parts))
      : mirrored(
          'The roles',
          () => askJson('roles'),
          (access) => rolesView(access, parts),
        ),
  ];
}
