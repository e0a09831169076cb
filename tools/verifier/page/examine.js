// Decides which runs of `tally verify` the chosen files need, and collects their results. It judges nothing itself.
//
// The model's files are read only after the evidence has verified without them, so a forgery is rejected at once, and
// a large folder is read once.

/**
 * Options of `tally verify` without their dashes; true is a flag.
 * @typedef {Record<string, string | true | undefined>} Options
 * @typedef {object} Result
 * @property {number} status The exit status of a run.
 * @property {any} json Its JSON output, or null.
 * @property {string[]} notes Its messages.
 * @property {string} [cause] What its status does not tell; docs/reference/wasm.md lists the names.
 * @property {import('./system.js').Folder} [scratch]
 *
 * @typedef {(options: Options) => Promise<Result>} Verify
 *
 * @typedef {object} Findings
 * @property {'rejected' | 'receipt' | 'status' | 'unasked' | 'unanswered' | 'pack' | 'fork'} kind `unasked` is a status
 *   proof that needs a question, and `unanswered` is other evidence that was given one.
 * @property {number} status The exit status of `tally verify` for all the files.
 * @property {Result} evidence The result without the model's files, unless the question included them.
 * @property {string} [endpoint] The endpoint of the question.
 * @property {string[]} [stale] Why a status proof is too old. `evidence` is then its answer at any age.
 * @property {Result & {matches: boolean}} [model] The result with the model's files.
 */

export const STATUS = { OK: 0, INVALID: 1, MISMATCH: 15, STALE: 17, TOO_LARGE: 24, USAGE: 64 };
const CAUSE_LABEL = 'cause: ';
const ANY_AGE = { 'max-age': '36500d' };

/**
 * @param {import('./command.js').Outcome} outcome
 * @returns {Result}
 */
export function resultOf({ status, out, err, scratch }) {
  const lines = err.split('\n').filter(Boolean);
  const cause = lines.at(-1)?.startsWith(CAUSE_LABEL) ? lines.pop()?.slice(CAUSE_LABEL.length) : undefined;
  const json = out === '' ? null : JSON.parse(out);
  return { status, json, notes: lines.map((line) => line.replace(/^tally verify: /, '')), cause, scratch };
}

/**
 * The label is a note's severity, and never changes.
 * @type {(note: string) => boolean}
 */
export const isWarning = (note) => note.startsWith('warning: ');

/**
 * @param {import('./command.js').Command} command
 * @param {Options} always The trust file and the proof.
 * @returns {Verify}
 */
export const verifyWith = (command, always) => async (options) => {
  const given = Object.entries({ ...always, ...options }).filter(([, value]) => value !== undefined);
  const words = given.map(([name, value]) => (value === true ? `--${name}` : `--${name}=${value}`));
  return resultOf(await command(['--cause', 'verify', '--json', ...words]));
};

/**
 * Finds the first question that a status proof covers, and its answer.
 * @param {Verify} verify
 * @param {Options[]} questions At least one.
 * @returns {Promise<{question: Options, findings: Findings}>}
 */
async function ask(verify, [question, ...others]) {
  const evidence = await verify(question);
  const { status } = evidence;
  if (status === STATUS.MISMATCH && others.length > 0) return ask(verify, others);
  const then = status === STATUS.STALE ? await verify({ ...question, ...ANY_AGE }) : null;
  const endpoint = question.endpoint?.toString();
  if (!then?.json)
    return { question, findings: { kind: evidence.json ? 'status' : 'rejected', status, evidence, endpoint } };
  return {
    question: { ...question, ...ANY_AGE },
    findings: { kind: 'status', status, evidence: then, endpoint, stale: evidence.notes },
  };
}

/**
 * Asks the user's question as it is. `root` comes from the proof, and is used only if she named no artifact.
 * @type {(verify: Verify, given: Options, dir: string | undefined, root: string | undefined) => Promise<Findings>}
 */
async function examineQuestion(verify, given, dir, root) {
  const named = dir ?? given.root ?? given.hosted;
  const { findings } = await ask(verify, [{ ...given, dir, ...(named ? {} : { root }) }]);
  return dir && findings.kind === 'status' ? { ...findings, model: { ...findings.evidence, matches: true } } : findings;
}

/** @type {(verify: Verify, questions: Options[], dir: string | undefined) => Promise<Findings>} */
async function examineStatus(verify, questions, dir) {
  const { question, findings } = await ask(verify, questions);
  if (!dir || findings.kind !== 'status') return findings;
  // Prompts identify a version only together with what they run on.
  const { hosted, base, manifest_root: root } = findings.evidence.json;
  const model = await verify({ hosted, base: base?.manifest_root, ...question, root: undefined, dir });
  const matches = model.json?.manifest_root === root;
  const status = matches && findings.stale ? findings.status : model.status;
  return { ...findings, status, evidence: matches ? model : findings.evidence, model: { ...model, matches } };
}

/**
 * @param {Verify} verify
 * @param {Options} given The user's question for a status proof; usually empty.
 * @param {string} [dir] The path of the model's files.
 * @returns {Promise<Findings>}
 */
export async function examine(verify, given, dir) {
  const evidence = await verify({});
  const { status, json } = evidence;
  /** @type {Options[] | undefined} */
  const questions = json?.questions;
  if (!json || json.ok === false || status === STATUS.STALE) return { kind: 'rejected', status, evidence };
  const kind = 'verdicts' in json ? 'pack' : 'signed_both' in json ? 'fork' : 'receipt';
  const { root, ...place } = json.questions?.[0] ?? {};
  if (kind === 'receipt' && (given.environment ?? given.endpoint)) return examineQuestion(verify, given, dir, root);
  if (questions?.length === 0) return { kind: 'unasked', status, evidence };
  if (questions && given.hosted) return examineQuestion(verify, { ...place, ...given }, dir, root);
  if (questions) {
    const narrowed = questions.map((question) => ({ ...question, ...given }));
    return examineStatus(verify, narrowed, dir);
  }
  if (Object.values(given).some(Boolean)) return { kind: 'unanswered', status: STATUS.INVALID, evidence };
  if (!dir || kind === 'fork') return { kind, status, evidence };
  const model = await verify({ dir });
  const matches = model.json !== null && model.json.ok !== false;
  return { kind, status: model.status, evidence, model: { ...model, matches } };
}
