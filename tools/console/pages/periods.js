// The service periods of a model, a version or an endpoint, as a table whose rows share a timeline. The server derives
// them (GET /v1/service-periods); the browser verifies the records that began and ended each one.
// The periods of aliases and observations have a table of their own, below that of the deployments.
import { askRoute } from '../api.js';
import { confirmedNote, isOverdue, observedNote } from './observed.js';
import { mark } from '../receipts.js';
import { growingList } from '../ui/growing.js';
import { mirrored, unverifiedNote } from '../ui/mirrored.js';
import { rootLink, subjectLink } from '../ui/names.js';
import { badge, capitalised, card, dataTable, h } from '../ui/ui.js';
import { moment } from '../ui/words.js';

/** @typedef {any} Period An item of that route. */
/** @typedef {import('../ui/growing.js').Page} Page */
/** @typedef {{model?: string, version?: string, endpoint?: string}} Scope */
/** @typedef {{start: number, end: number}} Interval In milliseconds. */

const PAGE = 10;
const DAY_MS = 24 * 60 * 60 * 1000;

/** @param {Period} period */
function servedName({ version, version_inferred: inferred, manifest_root: root }) {
  if (!version) return ['The artifact ', rootLink(root)];
  return [inferred && 'The artifact of ', subjectLink(version)];
}

/** @param {Period} period @param {number} index @param {string} time @param {object} said What else it must say. */
const recordedAt = ({ endpoint, alias }, index, time, said) => [
  h.span({ class: 'when' }, moment(time)),
  ' ',
  mark({ index }, { subject: endpoint ?? alias.split('@')[0], allowed: true, time: Date.parse(time), ...said }),
];

/**
 * What the record that began a period says about its artifact. An observed period can begin with the deployment of
 * another one.
 * @param {Period} period
 */
function firstPayload({ undeployed, began, manifest_root: root }) {
  if (undeployed) return undeployed === 'alias' ? { new_root: root } : {};
  return began === 'restored' ? { to_root: root } : { manifest_root: root };
}

/** @param {Period} period */
function fromCell(period) {
  return [
    recordedAt(period, period.from_index, period.from, { payload: firstPayload(period) }),
    period.began === 'restored' && h.div({ class: 'note' }, 'Restored by a rollback'),
  ];
}

/** @param {Period} period */
function untilCell(period) {
  if (!period.ended && !period.undeployed) return badge('info', 'Still live', { icon: 'clock' });
  if (!period.ended) return [!isOverdue(period) && badge('info', 'Still serving', { icon: 'clock' }), confirmedNote([period])];
  const payload = period.ended === 'rolled_back' ? { from_root: period.manifest_root } : {};
  const why = capitalised(period.why.replaceAll('/', ' ')); // the console writes scorer/2 as "scorer 2"
  const silence = period.undeployed && isOverdue(period) && ['; overdue by then, last confirmed ', moment(period.last_confirmed)];
  return [recordedAt(period, period.until_index, period.until, { payload }), h.div({ class: 'note why' }, why, silence)];
}

/** A live period is not green, because it may not be allowed to run. @param {Period} period */
function toneOf({ ended, undeployed, observation_overdue_since: overdue }) {
  if (!ended) return undeployed && overdue ? 'neutral' : 'info';
  return ended === 'rolled_back' ? 'danger' : 'neutral';
}

/** It repeats the row's text, and is therefore hidden from screen readers. @param {Period} period @param {Interval} axis */
function bar(period, { start, end }) {
  const share = (/** @type {string} */ time) =>
    Math.min(1, Math.max(0, (Date.parse(time) - start) / (end - start || 1)));
  const [left, right] = [share(period.from), period.until ? share(period.until) : 1];
  const span = h.span({ class: toneOf(period) });
  span.style.left = `${100 * left}%`;
  span.style.width = `${100 * (right - left)}%`;
  return h.div({ class: 'period-bar', 'aria-hidden': 'true' }, span);
}

/** @param {Period} period @param {Scope} scope */
function placeNote({ undeployed, endpoint, alias, environment, replicas }, scope) {
  if (alias) return h.div({ class: 'note' }, `behind the alias ${alias.split('@')[1]} in ${environment}`);
  const place = !scope.endpoint && ['at ', subjectLink(endpoint), ` in ${environment}`];
  if (!undeployed) return place && h.div({ class: 'note' }, place);
  return h.div({ class: 'note' }, 'only observed ', replicas > 1 && `on up to ${replicas} replicas `, place);
}

/** @param {Period[]} periods @param {Scope} scope @param {Interval} axis */
function periodTable(periods, scope, axis) {
  const rows = periods.map((period) => [
    [servedName(period), placeNote(period, scope)],
    fromCell(period),
    untilCell(period),
    [bar(period, axis), observedNote(period)],
  ]);
  return [
    dataTable(['Version', 'From (UTC)', 'Until (UTC)', 'Timeline'], rows),
    h.div({ class: 'time-axis note', 'aria-hidden': 'true' }, moment(axis.start), moment(axis.end)),
  ];
}

/** @param {any} response @returns {Page} */
const undeployedPage = ({ undeployed_periods: items, undeployed_next: next, time }) => ({ items, next, time });

/** @param {Scope} scope @param {string} day A date such as 2026-03-01, or "" for all periods. */
function periodList(scope, day) {
  const end = day ? Date.parse(day) + DAY_MS : Infinity;
  const interval = day ? { from: day, to: new Date(end).toISOString() } : {};

  const ask = (position = {}) => askRoute('service-periods', { ...scope, ...interval, limit: PAGE, ...position });

  /** @param {Page} all */
  const view = ({ items, time = '' }) =>
    periodTable(items, scope, { start: Date.parse(day || items.at(-1).from), end: Math.min(Date.parse(time), end) });

  /** @param {any} first The first response. */
  function lists(first) {
    if (Date.parse(day) > Date.parse(first.time)) return h.p({ class: 'quiet' }, `${day} is in the future.`);
    const [hasDeployed, hasUndeployed] = [first.items.length > 0, first.undeployed_periods.length > 0];
    if (!hasDeployed && !hasUndeployed)
      return h.p({ class: 'quiet' }, `No service period is recorded${day && ` for ${day}`}.`);
    return [
      hasDeployed &&
        growingList('The service periods', {
          load: async (cursor) => (cursor ? ask({ cursor }) : first),
          view,
          more: 'Show earlier periods',
        }),
      hasUndeployed && [
        h.h3('Behind an alias, or only observed'),
        growingList('The periods of aliases and observations', {
          load: async (before) => undeployedPage(before ? await ask({ undeployed_before: before }) : first),
          view,
          more: 'Show earlier aliases and observations',
        }),
      ],
    ];
  }
  return mirrored('The service periods', () => ask(), lists);
}

/** @param {Scope} scope */
export function periodsCard(scope, title = 'Service periods') {
  const results = h.div(periodList(scope, ''));
  const day = h.input({ type: 'date', name: 'day', min: '1970-01-01', max: '9998-12-31' });
  day.addEventListener('change', () => results.replaceChildren(periodList(scope, day.validity.valid ? day.value : '')));
  return card(
    { title, id: 'periods', aside: h.label({ class: 'row note' }, 'Live on', day) },
    results,
    unverifiedNote(
      'The server derived these periods from deployments, aliases and observations. They do not say whether a version ',
      ['was allowed to run; the download “Service periods” among the ', h.a({ href: '#/reports' }, 'reports'), ' does.'],
    ),
  );
}
