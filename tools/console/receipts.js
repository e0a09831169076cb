// Checks what the pages show: fetches the receipt of a record, checks it by the reader's trust file, and compares what
// it proves with what a node said. Each mark says how that went, in words and by its shape.
import { askText, forwards } from './api.js';
import { SCHEMAS } from './packaged/schemas.js';
import { BATCH_MAX, receiptText } from './receipt-batches.js';
import { checkSeen } from './seen.js';
import { Refused, encode, equal, fromBase64, hex, toBase64, unhex } from './verify/bytes.js';
import { UNWITNESSED, checkCurrent, isVoter } from './verify/chain.js';
import { h } from './ui/dom.js';
import { readTrust } from './verify/note.js';
import { artifactRoot, typeOf } from './ui/proof.js';
import { checkParsed, checkReceipt, followChain, parseReceipt } from './verify/receipt.js';
import { readSchema } from './verify/schema.js';
import { chainOf, checkStory } from './verify/story.js';
import { counted, decimal, metricsOf, word } from './ui/words.js';

// Consoles under different paths of one host share the browser's storage.
const PATH = location.pathname.replace(/\/[^/]*$/, '');
const KEPT = `tally.trust${PATH}`; // where the browser keeps the trust file, or ...
export const LOCAL = 'local'; // ... that it is the one of this machine
const LINKS = `tally.links${PATH}`; // the membership changes and recoveries that the browser has followed

let trust = null; // after those links
let following = Promise.resolve(); // changes of `trust` happen one at a time
let recovered = () => {};
let types = null;
const receipts = new Map();

// ---- the trust file ----

export const trustNow = () => trust;
export const schemaNow = () => types;

// The one that the console has: an update of it counts here, too.
export const localTrust = () => askText('trust');

function inTurn(change) {
  const done = following.then(change);
  following = done.catch(() => {});
  return done;
}

// Takes a trust file from now on, LOCAL, or null for none; throws what is wrong with it. The stored links are verified
// again with this file, so that a response without them cannot bring back former members.
export async function useTrust(chosen) {
  const text = chosen === LOCAL ? await localTrust() : chosen;
  const file = text === null ? null : await readTrust(encode(text));
  const links = JSON.parse(localStorage.getItem(LINKS) ?? '[]').map(fromBase64);
  await inTurn(async () => (trust = file && (await followChain(types, file, links))));
  if (chosen === null) localStorage.removeItem(KEPT);
  else localStorage.setItem(KEPT, chosen);
  receipts.clear();
}

export async function startReceipts() {
  types = readSchema(...SCHEMAS);
  await useTrust(localStorage.getItem(KEPT)).catch(() => useTrust(null));
}

// `listener` is called when the browser follows a recovery.
export function watchRecoveries(listener) {
  recovered = listener;
}

async function follow(links) {
  const before = trust;
  trust = await followChain(types, before, links);
  if (trust === before) return trust;
  localStorage.setItem(LINKS, JSON.stringify(trust.links.map(toBase64)));
  if (trust.recoveries.length > before.recoveries.length) {
    receipts.clear(); // some may be of lost records
    recovered();
  }
  return trust;
}

// As checkReceipt(), but the browser keeps the changes that the receipt proves. The caller must show `unwitnessed`.
async function check(text) {
  const parsed = await parseReceipt(types, encode(text));
  return checkParsed(types, await inTurn(() => follow(parsed.readable?.chain)), parsed, true);
}

// Verifies a receipt that a node has just made, which the current members must have signed.
export async function checkFresh(text) {
  const found = await check(text);
  checkCurrent(found.checkpoint);
  return found;
}

export const hasExpired = () => Boolean(trust?.expires) && trust.expires <= Date.now() / 1000;

// ---- receipts ----

// A node may give a good receipt of another record.
function checkAsked({ event, index }, found) {
  if (event ? hex(found.eventHash ?? []) !== event : found.index !== Number(index))
    throw new Refused('MISMATCH', 'the node returned the receipt of another record');
  if (hasExpired())
    throw new Refused('STALE', 'the trust file has expired; ask the operator of the ledger for a new one');
}

// Returns the receipt with the outside witnesses' cosignatures if the console can get them, and otherwise `found`.
async function withWitnesses(found) {
  if (!found.checkpoint.unwitnessed) return found;
  const response = await fetch(`v1/receipts/${found.index}?witnessed=true`).catch(() => null);
  if (!response?.ok) return found;
  const text = await response.text();
  const better = await checkReceipt(types, trust, encode(text)).catch(() => null);
  if (!better) return found;
  if (!equal(better.leaf, found.leaf)) throw new Refused('SPLIT_VIEW', 'the witnessed log has another record');
  return { text, ...better };
}

// How many receipts to ask for at a time. With outside witnesses, each may need a request of its own. Those then get
// four of a browser's six connections, so that a long history does not delay a decision.
export const receiptsAtOnce = () => (trust?.witnesses.every((member) => isVoter(trust, member)) ? BATCH_MAX : 4);

export const lacksCosignatures = (error) => error.kind === 'QUORUM' || (error.kind === 'STALE' && !hasExpired());

// A checkpoint may lack cosignatures that a strict trust file asks for, or those of new members: then more of them are
// waited for.
async function fetchReceipt(key) {
  for (let wanted = 0; ; wanted++) {
    const text = await receiptText(key, wanted);
    try {
      const found = await checkFresh(text);
      checkAsked(key, found);
      return await withWitnesses({ text, ...found });
    } catch (error) {
      if (!lacksCosignatures(error) || wanted >= trust.witnesses.length) throw error;
    }
  }
}

// {text, record, event, ...} of a record, {index} or {event: HASH}. A good one is kept.
export function receiptOf(key) {
  const name = key.event ?? String(key.index);
  if (!receipts.has(name)) {
    receipts.set(name, fetchReceipt(key));
    receipts.get(name).catch(() => receipts.delete(name));
  }
  return receipts.get(name);
}

// ---- whole stories ----

// The times of the ledger's recoveries, oldest first. A server can omit one from its list, and a trust file can lack
// its history, so both count.
async function recoveryTimes({ recoveries }) {
  const rows = (await forwards({ type: 'ledger.recovered' })).filter((row) => row.allowed);
  const times = [...recoveries.map(({ time }) => time), ...rows.map(({ payload }) => payload.time_ms)];
  return [...new Set(times.map(Number))].sort((a, b) => a - b);
}

const PROOF_MINUTES_MAX = 5; // a node makes a new checkpoint for a proof if the newest is a minute old

// A dishonest server could hide newer records behind an old proof.
function checkRecent(time) {
  const minutes = (Date.now() - Number(time)) / 60_000;
  if (Math.abs(minutes) <= PROOF_MINUTES_MAX) return;
  throw new Refused(
    'STALE',
    `the proof is dated ${counted(Math.ceil(Math.abs(minutes)), 'minute')} ${minutes > 0 ? 'ago' : 'ahead'}, so newer ` +
      "records may be missing; check this computer's clock, and reload the page",
  );
}

// Are these all records about exactly this subject? {records, time} of what the members cosigned; throws when some are
// missing, or the proof is not recent. `rows`: from the oldest on.
export async function checkComplete(subject, rows) {
  const proof = await askText('story', { subject });
  const found = await check(proof);
  const { records, chain, time, unwitnessed } = await checkStory(found, subject);
  const told = rows.slice(0, records); // newer ones may have come since
  if (told.length < records || !equal(await chainOf(told.map((row) => unhex(row.leaf, 32))), chain))
    throw new Refused(
      'PROOF',
      `the ledger has ${counted(Number(records), 'record')} about this subject, but one or more are missing from this list`,
    );
  checkRecent(time);
  return { records, time, unwitnessed, recoveries: await recoveryTimes(found.trust) };
}

// The number of records that the ledger has about exactly this subject.
export async function provenCount(subject) {
  const found = await check(await askText('story', { subject }));
  return Number((await checkStory(found, subject)).records);
}

// Does the ledger still have all that this browser saw of it? See checkSeen().
export const checkGrown = () => checkSeen({ types, check, local: localStorage.getItem(KEPT) === LOCAL });

// ---- marks ----

let outcomes = new Map(); // of the present page's records: 'proven', 'unproven' or 'bad'
let marksChanged = () => {};

export function watchMarks(listener) {
  marksChanged = listener;
}

export function forgetMarks() {
  outcomes = new Map();
  marksChanged();
}

// The number of the present page's records with each outcome.
export function markCounts() {
  const counts = { proven: 0, unproven: 0, bad: 0 };
  for (const outcome of outcomes.values()) counts[outcome]++;
  return counts;
}

// Returns a function that counts the outcome of a record for the present page. A failure is final, and counts even if
// the reader has gone to another page.
export function markCounter() {
  const own = outcomes;
  return (record, outcome) => {
    const page = outcome === 'bad' ? outcomes : own;
    if (page.get(String(record)) !== 'bad') page.set(String(record), outcome);
    marksChanged();
  };
}

// Does a node's JSON say what the record says? Numbers above 2^53 lose digits in JSON.
function agrees(proven, told) {
  if (proven instanceof Uint8Array) return hex(proven) === told;
  if (typeof proven === 'number' || typeof proven === 'bigint') return Number(proven) === Number(told);
  if (typeof proven !== 'object') return proven === told;
  if (typeof told !== 'object') return false;
  const names = Object.keys(proven).filter((name) => name !== 'chosen');
  return names.length === Object.keys(told).length && names.every((name) => agrees(proven[name], told[name]));
}

// A value of a payload as nodes tell it in words.
function plain(value) {
  if (value instanceof Uint8Array) return hex(value);
  if (Array.isArray(value)) return value.map((one) => plain(one)).join(', ');
  return word(String(value).replaceAll('-', '_'));
}

// Metrics are compared exactly: their names can differ in case or punctuation alone.
function sameValue(name, proven, told) {
  if (name !== 'metrics') return plain(proven ?? '') === plain(told);
  return metricsOf(Object.fromEntries((proven ?? []).map((one) => [one.name, decimal(one.value)]))) === told;
}

// What the page shows and the record does not say; null: they agree. `said` may have: type, subject, actor, allowed,
// root, leaf, time; `event`, all of it as JSON; `payload`, some values of it; `mentions`, a hash that is among these.
function difference(result, { event: told, payload = {}, mentions, ...said }) {
  const { event } = result;
  const values = event?.[event.chosen] ?? {};
  const found = { leaf: hex(result.leaf), time: Number(result.record.time_ms) };
  if (event) {
    const [type, root] = [typeOf(event), artifactRoot(event)];
    Object.assign(found, { type, subject: event.subject, actor: event.actor ?? '', allowed: result.allowed, root });
  }
  if (told && !agrees(event, told)) return "the node's response differs from the signed record";
  if (mentions && !Object.values(values).some((value) => plain(value) === mentions))
    return `the signed record does not refer to ${mentions}`;
  for (const [name, value] of Object.entries(payload))
    if (!sameValue(name, values[name], value))
      return `the node reported ${name} ${value}, which differs from the signed record`;
  for (const [name, value] of Object.entries(said))
    if (value !== undefined && found[name] !== value)
      return `the node reported ${name} ${value}, but the signed record has ${found[name]}`;
  return null;
}

// Verifies all that rowOf() returns of an event. Throws Refused if the signed record differs.
export async function checkRow({ index, event, leaf, allowed, type, time, hash }) {
  const result = await receiptOf({ index });
  const wrong = difference(result, { event, leaf, allowed, type, time });
  if (wrong !== null) throw new Refused('MISMATCH', `record ${index}: ${wrong}`);
  if (hex(result.eventHash) !== hash) throw new Refused('MISMATCH', `record ${index} has another event hash`);
}

const seen = new IntersectionObserver(
  (entries) => {
    for (const { target, isIntersecting } of entries) {
      if (!isIntersecting) continue;
      seen.unobserve(target);
      target.dispatchEvent(new Event('seen'));
    }
  },
  { rootMargin: '300px' },
);

// Runs when the element comes into view, so that a long page asks for little.
export function whenSeen(element, run) {
  element.addEventListener('seen', run, { once: true });
  seen.observe(element);
  return element;
}

// A link to the proof of a record, {index} or {event: HASH}. `said`: what the page shows of it, as difference() takes
// it. The badge above the page (ui/trust.js) states the outcome once, so the link states only one that differs from it.
export function mark(key, said = {}) {
  const link = h.a({ class: 'mark', href: key.event ? `#/event/${key.event}` : `#/record/${key.index}` });
  const set = (kind, text, title) => {
    link.className = `mark ${kind}`;
    link.textContent = text;
    link.title = title;
  };
  if (trust === null) {
    set('said', 'record', 'Choose a trust file to verify this record.');
    return link;
  }
  const count = markCounter();
  set('checking', 'verifying', 'Your browser is verifying the receipt.');
  return whenSeen(link, async () => {
    try {
      const result = await receiptOf(key);
      const wrong = difference(result, said);
      if (wrong !== null) throw new Refused('MISMATCH', wrong);
      count(result.index, result.checkpoint.unwitnessed ? 'unproven' : 'proven');
      if (result.checkpoint.unwitnessed) return set('said', 'not yet witnessed', UNWITNESSED);
      set('proven', 'proof', `Your browser verified the signatures on record ${result.index} and on its checkpoint.`);
    } catch (error) {
      if (error instanceof Refused && error.kind !== 'STALE') {
        set('bad', 'verification failed', error.message);
        count(key.event ?? key.index, 'bad');
      } else {
        set('said', 'unverified', error.message);
        count(key.event ?? key.index, 'unproven');
      }
    }
  });
}
