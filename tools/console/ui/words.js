// Ledger values in words.
import { h } from './dom.js';

// 2026-12-20 08:19, of UTC like all times here; `time` is what a Date takes.
export function moment(time) {
  const date = new Date(time);
  return h.time(
    { datetime: date.toISOString(), title: date.toISOString() },
    date.toISOString().slice(0, 16).replace('T', ' '),
  );
}

// "3 hours ago", "in 2 days".
export function ago(time, now = Date.now()) {
  const seconds = (new Date(time) - now) / 1000;
  const [size, unit] = [
    [86400, 'day'],
    [3600, 'hour'],
    [60, 'minute'],
    [1, 'second'],
  ].find(([size]) => Math.abs(seconds) >= size) ?? [1, 'second'];
  const text = new Intl.RelativeTimeFormat('en', { numeric: 'auto' }).format(Math.trunc(seconds / size), unit);
  const date = new Date(time).toISOString();
  return h.time({ datetime: date, title: date }, text);
}

// "1 record", "2 records".
export const counted = (count, one, many = `${one}s`) => `${count} ${count === 1 ? one : many}`;

// "principal/ada" as "ada"; the root keys have no name.
export const person = (subject) => (subject ? subject.replace('principal/', '') : 'the root keys');

// "model/scorer/version/5" as "scorer 5", also within a sentence.
export const versionName = (text) => text.replace(/\bmodel\/([^/ ]+)\/version\/(?=[^/ ]+( |$))/g, '$1 ');

// "VERSION_KIND_ADAPTER" as "adapter", "approval.granted" as "approval granted".
export const word = (name) =>
  name
    .replace(/^(?:[A-Z]+_(?:KIND|CAUSE|STATUS|FAULT|RESOLUTION|TIER|MODE|CLASS)|[A-Z]+)_(?=[A-Z])/, '')
    .replace(/[._]/g, ' ')
    .toLowerCase();

// A hash: its beginning and end, the whole of it for who asks.
export const hash = (text) => h.code({ class: 'hash', title: text }, text.slice(0, 8), '\u2026', text.slice(-4));

// {"value": 93, "exponent": -2} as "0.93"; plain digits where that is shorter.
export function decimal({ value = 0, exponent = 0 }) {
  const tiny = exponent < -18 && String(value).replace('-', '').length + exponent < -3;
  if (exponent >= 0 || tiny) return exponent === 0 ? String(value) : `${value}e${exponent}`;
  const digits = String(value)
    .replace('-', '')
    .padStart(1 - exponent, '0');
  return `${value < 0 ? '-' : ''}${digits.slice(0, exponent)}.${digits.slice(exponent)}`;
}

// {"F1": "0.8", "loss": "1.25"} as "F1 0.8, loss 1.25".
export const metricsOf = (metrics = {}) =>
  Object.entries(metrics)
    .map(([name, value]) => `${name} ${value}`)
    .join(', ');

const isDecimal = (value) => Object.keys(value).every((key) => key === 'value' || key === 'exponent');

// An id keeps its underscores, and a model or a version is named as in a title: "scorer", "scorer 5".
const inWords = (part) =>
  part.includes('/') ? versionName(part.replace(/^Model\//, 'model/')).replace(/^model\//, '') : part.replaceAll('_', ' ');

// What a node says. The hashes in it are cut short, and lead to what has them.
export const said = (text) =>
  text
    .replace(/[\w./-]+/g, inWords)
    .split(/([0-9a-f]{64})/)
    .map((part, i) => (i % 2 ? h.a({ class: 'plain', href: `#/search/${part}` }, hash(part)) : part));

/**
 * A requirement of the policy or its shortfall, with days spelled out. Nearly every policy asks
 * for the meaning `approve`, so that detail is left out. A node calls a vote an approval.
 * @param {string} text
 */
export const policyText = (text) =>
  text
    .replace(' (signature meaning: approve)', '')
    .replace(/(?<=\b\d+ )approval(?=s? (?:by |\(signature meaning))/, 'vote')
    .replace(/(?<= )(\d+)d(?=$|[ ,])/g, (_, days) => `${days} ${days === '1' ? 'day' : 'days'}`);

/**
 * @typedef {object} Requirement
 * @property {string} text
 * @property {string} lacks It is empty if the requirement is met.
 * @property {string} [kind] This and the rest are as in `policy_facts`.
 * @property {string} [lack]
 * @property {number} [found]
 * @property {number} [needed]
 * @property {boolean} [by_class]
 */

/**
 * Joins the parallel lists of a request.
 * @param {Record<string, any>} request An element of the `requests` of `tally pending --json`.
 * @returns {Requirement[]}
 */
export const requirementsOf = ({ policy_asks: asks = [], policy_lacks: lacks = [], policy_facts: facts = [] }) =>
  asks.map((/** @type {string} */ text, /** @type {number} */ i) => ({ ...facts[i], text, lacks: lacks[i] }));

// Where a row of `tally status` serves: "north", "north (replica gpu-1)", or "alias champion".
export const placeName = (row) =>
  row.alias
    ? `alias ${row.alias}`
    : row.endpoint.replace('endpoint/', '') + (row.replica ? ` (replica ${row.replica})` : '');

// Fields that name events; the console has a page for each of those.
const EVENTS = /^(request|approvals|evidence|event_hash|expected_head|transition|deployment_event)$/;
const inConsole = () => document.getElementById('main') !== null;

// Any value of a record, as `tally log --json` or the verifier gives it.
export function show(value, name = '') {
  if (value instanceof Uint8Array)
    return show(Array.from(value, (byte) => byte.toString(16).padStart(2, '0')).join(''), name);
  if (Array.isArray(value)) {
    const plain = value.every((item) => typeof item !== 'object' || item instanceof Uint8Array);
    return h.ul(
      { class: plain ? 'list plain' : 'list' },
      value.map((item) => h.li(show(item, name))),
    );
  }
  if (typeof value === 'object') return isDecimal(value) ? decimal(value) : table(value);
  if (name.endsWith('_ms') && Number(value) > 1e11) return moment(Number(value));
  if (/^[0-9a-f]{64,}$/.test(value)) {
    const code = h.code({ class: 'whole' }, value);
    return EVENTS.test(name) && inConsole() ? h.a({ href: `#/event/${value}` }, code) : code;
  }
  return name !== 'name' && /^[A-Z]+(_[A-Z0-9]+)+$/.test(value) ? word(value) : String(value);
}

// A record's fields, one a line.
export const table = (object) =>
  h.dl(
    { class: 'fields' },
    Object.entries(object)
      .filter(([name]) => name !== 'chosen')
      .map(([name, value]) => [h.dt(name.replace(/_ms$/, '').replaceAll('_', ' ')), h.dd(show(value, name))]),
  );
