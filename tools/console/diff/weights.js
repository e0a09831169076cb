// Checks what a server says about the weights against the two registrations and their lists of tensors.
import { written } from './json.js';

/** @typedef {import('./contents.js').Contents} Contents */
/** @typedef {{name: string, from?: string, to?: string}} Tensor A form is written as "F32 [8, 16]". */
/**
 * @typedef {object} Weights
 * @property {string} state As in diff/diff.h.
 * @property {string} text
 * @property {boolean} confirmed The signed records have the same result.
 * @property {{changes: Tensor[], count: number}} [tensors]
 * @property {{reason: string, side?: string}} [unlisted] Why `tensors` is absent.
 */

/** @type {Record<string, string>} */
const PHRASES = {
  same: 'same weights',
  different: 'different weights',
  added: 'new weights',
  none: 'no weights',
  unknown: 'cannot tell',
};

/** @param {Contents} side @param {string} kind */
const digestsOf = ({ artifact }, kind) =>
  [...new Set((artifact.aliases ?? []).flatMap((/** @type {any} */ one) => (one.kind === kind ? one.digest : [])))]
    .sort()
    .join();

/** The state that follows from the records alone. @param {Contents | undefined} from @param {Contents} to */
function recordedState(from, to) {
  if (to.registered.payload.hosted) return 'none';
  if (from?.artifact.manifest_root === to.artifact.manifest_root) return 'same';
  if (from?.registered.payload.hosted) return 'unknown';
  // A version that consists of prompts has the weights of another subject.
  if ([from, to].some((side) => side?.registered.payload.files_root)) return 'unknown';
  if (!from) return digestsOf(to, 'weights') ? 'added' : 'unknown';
  // The digest of a folder without weights covers its other files.
  if ([from, to].some((side) => !digestsOf(side, 'weights'))) return 'unknown';
  const kind = [from, to].every((side) => digestsOf(side, 'weights-primary')) ? 'weights-primary' : 'weights';
  return digestsOf(from, kind) === digestsOf(to, kind) ? 'same' : kind === 'weights' ? 'unknown' : 'different';
}

/**
 * Maps names to forms, or returns null if two tensors have one name.
 * @param {Map<string, any>} headers @param {(path: string) => string} prefixOf
 */
function formsOf(headers, prefixOf) {
  const forms = new Map();
  for (const [path, header] of headers) {
    for (const tensor of header.get('tensors')) {
      const name = (prefixOf(path) && `${prefixOf(path)}: `) + tensor.get('name');
      if (forms.has(name)) return null;
      forms.set(name, `${tensor.get('dtype')} ${written(tensor.get('shape'))}`);
    }
  }
  return forms;
}

/** @param {Map<string, any>} before @param {Map<string, any>} after */
function compareTensors(before, after) {
  /** @type {((path: string) => string)[]} */
  const prefixes = [() => '', (path) => path.replace(/[^/]*$/, ''), (path) => path];
  for (const prefixOf of prefixes) {
    const [old, now] = [formsOf(before, prefixOf), formsOf(after, prefixOf)];
    if (!old || !now) continue;
    const names = [...new Set([...now.keys(), ...old.keys()])].filter((name) => old.get(name) !== now.get(name));
    return { changes: names.map((name) => ({ name, from: old.get(name), to: now.get(name) })), count: now.size };
  }
}

/** Only the server has checked that the lists are complete. @param {Contents | undefined} from @param {Contents} to @param {any} told @param {string[]} faults */
async function tensorsOf(from, to, told, faults) {
  const [before, after] = await Promise.all([from?.headers() ?? { value: new Map() }, to.headers()]);
  if (!after.value) return { unlisted: { reason: after.reason, side: 'to' } };
  if (!before.value) return { unlisted: { reason: before.reason, side: 'from' } };
  if (told?.state !== 'shown') return { unlisted: { reason: told?.reason ?? 'unreadable', side: told?.side } };
  const tensors = compareTensors(before.value, after.value);
  const form = (/** @type {any} */ one) => one && `${one.dtype} [${one.shape.join(', ')}]`;
  const key = (/** @type {Tensor[]} */ list) => JSON.stringify(list.map((one) => JSON.stringify(one)).sort());
  const said = told.changes.map((/** @type {any} */ one) => ({
    name: one.name,
    from: form(one.from),
    to: form(one.to),
  }));
  if (!tensors || key(said) !== key(tensors.changes))
    faults.push('the server reported other tensors than the registered ones');
  return tensors ? { tensors } : { unlisted: { reason: 'damaged' } };
}

/**
 * @param {Contents | undefined} from @param {Contents} to @param {any} told
 * @param {boolean} sameFiles It is verified that every file that differs is text.
 * @param {string[]} faults @returns {Promise<Weights>}
 */
export async function checkWeights(from, to, told, sameFiles, faults) {
  const state = recordedState(from, to);
  const hadWeights = from && !from.registered.payload.hosted;
  // Equal digests allow tensors to be exchanged between files, so they do not prove that the weights are the same.
  const possible =
    told?.state === state ||
    (state === 'unknown' &&
      (hadWeights ? ['same', 'different', 'none'] : ['added', 'different', 'none']).includes(told?.state)) ||
    (told?.state === 'unknown' && state !== 'none') ||
    (told?.state === 'different' && state === 'same' && from?.artifact.manifest_root !== to.artifact.manifest_root);
  if (told && !possible) faults.push('what the server reported about the weights contradicts the signed records');
  /** @type {Record<string, string>} */
  const own = {
    ...PHRASES,
    same: 'same weights, according to the registered digests',
    unknown: 'cannot tell whether the weights differ',
  };
  // The browser words the state itself, and does not check what a server adds to that phrase.
  const qualifier = String(told?.qualifier ?? '');
  const phrase = told?.state === 'added' && told.known ? 'known weights' : PHRASES[told?.state];
  const verdict = possible ? { state: told.state, text: phrase + qualifier } : { state, text: own[state] };
  const isPlain = !possible || (qualifier === '' && (state !== 'same' || sameFiles));
  const listed = told?.tensors !== undefined || verdict.state === 'different';
  return {
    ...verdict,
    confirmed: verdict.state === state && isPlain,
    ...(listed && (await tensorsOf(from, to, told?.tensors, faults))),
  };
}
