// What the nodes say, by way of the console (tools/server/console/queries.c). It is unverified until receipts.js
// has checked it.

// The API explains an error in `detail`. A proxy's error may have no text.
function problemOf(text, status) {
  try {
    const { detail = text, error } = JSON.parse(text);
    return { detail, error };
  } catch {
    return { detail: text.trim() || `the console answered with status ${status}` };
  }
}

// The path is relative, because a proxy may serve the console below a prefix.
async function get(path, parameters = {}) {
  const given = Object.entries(parameters).filter(([, value]) => value !== undefined && value !== '');
  const query = String(new URLSearchParams(given)).replaceAll('%2C', ','); // a list must fit into the URL
  const response = await fetch(`${path}?${query}`).catch(() => null);
  if (response === null)
    throw new Error(
      "the console is not responding; reload the page, or ask its operator to check that 'tally console' is running",
    );
  const { ok, status } = response;
  if (status === 401) globalThis.dispatchEvent?.(new Event('refused')); // for session.js
  if (status === 401) throw new Error('your session has ended; reload the page');
  if (ok) return response;
  const { detail, error } = problemOf(await response.text(), status);
  throw Object.assign(new Error(detail), { status, busy: error === 'E_BUSY' });
}

const ask = async (what, parameters = {}) => (await get(`api/${what}`, parameters)).text();

// The digits of a metric can exceed 2^53, which JSON.parse would round. They are kept as a string.
const parse = (text) => JSON.parse(text.replace(/([{,]\s*"value":\s*)(-?\d{16,})/g, '$1"$2"'));

export const askText = ask;
export const askJson = async (what, parameters) => parse(await ask(what, parameters));

// The routes of the HTTP API, without their prefix /v1/.
export const askRoute = async (route, parameters) => parse(await (await get(`v1/${route}`, parameters)).text());
export const askRouteFile = async (route, parameters) => (await get(`v1/${route}`, parameters)).blob();

// What is needed of a record to list it.
export function rowOf(record) {
  const { event, type = 'truncated', decision, event_hash: hash } = record.event ?? {};
  if (!event)
    return {
      index: record.index,
      time: record.time_ms,
      type: Object.keys(record).find((key) => typeof record[key] === 'object'),
    };
  return {
    index: record.index,
    time: record.time_ms,
    type,
    hash,
    event,
    subject: event.subject,
    actor: event.actor ?? '',
    reason: event.reason,
    allowed: decision.verdict === 'VERDICT_ALLOW',
    rules: record.event.failed_rule_names ?? [],
    payload: event[type.replace('.', '_')] ?? {},
    root: event.artifacts?.[0]?.manifest_root,
    leaf: record.leaf_hash,
  };
}

/** Does the record put a version, a data set or a base in quarantine? @param {any} row */
export const isQuarantine = ({ type, payload }) =>
  type.endsWith('.quarantined') || payload?.status === 'BASE_STATUS_QUARANTINED';

/** Does it end a quarantine? @param {any} row */
export const isRelease = ({ payload }) => Boolean(payload?.quarantine);

/**
 * Returns the quarantine whose release ends this one. That is a later one if its actor has repeated it.
 * @param {any} quarantine @param {any[]} rows Marked by markUndone().
 */
export function lastOfSeries(quarantine, rows) {
  const { replaced, index, subject, actor, payload } = quarantine;
  /** @param {any} row */
  const repeats = (row) =>
    row.replaced === false && row.index > index && row.subject === subject &&
    row.actor === actor && row.payload.cause === payload.cause;
  return (replaced && rows.filter(repeats).sort((a, b) => a.index - b.index)[0]) || quarantine;
}

/**
 * Sets `undone` in each release and `replaced` in each quarantine, and returns the rows. A record does not show that it
 * depends on a compromised key, or that a later one has replaced it, so every reader of a list calls this. A node is
 * asked only if the list has a release or a quarantine.
 * @param {any[]} rows @returns {Promise<any[]>}
 */
export async function markUndone(rows) {
  const marked = rows.filter((row) => row.allowed && (isRelease(row) || isQuarantine(row)));
  if (marked.length === 0) return rows;
  const { subject } = marked[0];
  const query = marked.every((row) => row.subject === subject) ? { subject } : {};
  const { indexes } = await askJson('undone-releases', query);
  for (const row of marked) row[isRelease(row) ? 'undone' : 'replaced'] = indexes.includes(row.index);
  return rows;
}

// The ledger's name and size. Lists of one page ask at the same time: they share the answer.
let summary = null;
export function ledgerSummary() {
  summary ??= askJson('ledger');
  summary.finally(() => setTimeout(() => (summary = null), 500)).catch(() => {});
  return summary;
}

// The time by which deadlines are judged. The browser's clock can be wrong.
export const serverTime = async () => (await ledgerSummary()).now_ms;

export const ledgerSize = async () => (await ledgerSummary()).records;

// A new page must not miss the records that were appended since the previous one.
export function forgetSize() {
  summary = null;
}

// Records from the newest on, a part at a time: {rows, from}, where `from` is how far back one has looked. A ledger has
// an index for subjects and types, so parts of those may grow.
export async function* backwards(filter = {}, firstPart = 10000) {
  const indexed = Boolean(filter.subject || filter.type);
  let part = indexed ? firstPart : 500;
  for (let to = await ledgerSize(); to > 0; part *= indexed ? 8 : 1) {
    const start = Math.max(0, to - part);
    const rows = [];
    for (let from = start, full = true; full && from < to;) {
      const lines = (await ask('log', { ...filter, from, to })).split('\n').filter(Boolean);
      full = lines.length === 500;
      if (full) from = JSON.parse(lines.at(-1)).index + 1;
      rows.push(...lines.map((line) => rowOf(parse(line))));
    }
    yield { rows: await markUndone(rows.reverse()), from: start };
    to = start;
  }
}

/**
 * Like backwards(), for the records that the server finds (tools/server/console/search.h). A row has `cosigned`
 * if `person` signed it but is not its actor.
 * @param {Record<string, string | number>} query
 */
export async function* searchRecords(query) {
  for (let { to } = query; to !== 0;) {
    const { records, next: index, reasons } = await askJson('search', { limit: 50, ...query, to });
    const next = index > (query.from ?? 0) ? index : 0;
    const rows = records.map(({ record, cosigned }) => ({ ...rowOf(record), cosigned }));
    yield { rows: await markUndone(rows), from: next, reasons };
    to = next;
  }
}

// All of it, for lists that are short by nature.
export async function every(filter) {
  const all = [];
  for await (const { rows } of backwards(filter, Infinity)) all.push(...rows);
  return all;
}

/**
 * The rows that are not about a retracted subject.
 * @param {any[]} rows @param {string} [subject] It covers all of them. @returns {Promise<any[]>}
 */
export async function withoutRetracted(rows, subject) {
  if (rows.length === 0) return rows;
  const corrections = await every({ subject, type: 'correction.recorded' });
  const retracted = new Set(corrections.filter((row) => row.allowed && row.payload.retracts).map((row) => row.subject));
  return rows.filter((row) => !retracted.has(row.subject));
}

// All records that match {subject, type, from}, oldest first, including every one that was acknowledged before the call.
export async function forwards({ from = 0, ...filter }) {
  const rows = [];
  for (let full = true; full; from = rows.at(-1)?.index + 1) {
    const lines = (await ask('fresh-log', { ...filter, from })).split('\n').filter(Boolean);
    rows.push(...lines.map((line) => rowOf(parse(line))));
    full = lines.length === 500;
  }
  return markUndone(rows);
}

// The allowed records that the inputs of one or two versions rest on. Some may be missing.
export async function inputRecords(from, to) {
  const lines = (await ask('inputs', { from, to })).split('\n').filter(Boolean);
  return lines.map((line) => rowOf(parse(line))).filter((row) => row.allowed);
}

// The newest allowed record that `keep` accepts, or null.
export async function newest(filter, keep = () => true) {
  for await (const { rows } of backwards(filter)) {
    const found = rows.find((row) => row.allowed && keep(row));
    if (found) return found;
  }
  return null;
}

// The matching records of /api/records, newest first. Each page is read only when the caller gets to it.
export async function* newestFirst(query, to = undefined) {
  while (to !== 0) {
    const { records, next } = await askJson('records', { limit: 50, ...query, to });
    yield* await markUndone(records.map(({ record }) => rowOf(record)));
    to = next;
  }
}

// The allowed registrations with this manifest root or event hash, newest first. `type` is a list with commas.
export async function registrationsOf(root, type) {
  const found = [];
  for await (const row of newestFirst({ type, root, limit: 200 }))
    if (row.allowed && (row.root === root || row.hash === root)) found.push(row);
  return found;
}

// The names of those who were there from the beginning, and of those who came later.
export async function people() {
  const [genesis, later] = await Promise.all([
    askJson('record', { index: 0 }),
    every({ type: 'principal.registered' }),
  ]);
  const names = [
    ...rowOf(genesis).payload.principals.map(({ id }) => id),
    ...later.map((row) => row.subject.replace('principal/', '')),
  ];
  return [...new Set(names)].sort();
}
