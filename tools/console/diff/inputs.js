// Finds the direct and the inherited inputs of a version in the signed records, so that a server cannot make an
// inherited input look removed. Only what the ledger attributes to the same weights is the server's word.

/** @typedef {any} Row A record, as rowOf() of api.js returns it. */
/**
 * @typedef {object} Input
 * @property {string} subject
 * @property {Row} [row] Its registration.
 * @property {{how: string, from?: string}} [inherited] As in review/dossier_json.c.
 * @property {string} [state] The server's word, such as "revoked".
 * @property {string} [change] "added", "removed", "kept" or "unknown".
 * @property {string} [reason] Why the change is unknown.
 */
/** @typedef {{inputs: Map<string, Input>, rows: Row[], complete: boolean}} Found `rows` are the records that it rests on. */
/**
 * @typedef {object} Records Both return an allowed record, if there is one.
 * @property {(hash: string) => Promise<Row>} byHash
 * @property {(subject: string, type: string) => Promise<Row>} bySubject
 */

const INPUTS_MAX = 4096; // as in review/dossier_inputs.c
const RELATIONS = ['REL_BASE', 'REL_TRAINED_ON', 'REL_MERGES'];
/** @type {Record<string, string>} */
const REGISTRATIONS = { base: 'base_model.registered', dataset: 'dataset.registered', model: 'version.registered' };

/** @param {Row} registered @param {Records} records @returns {Promise<Found>} */
export async function findInputs(registered, { byHash, bySubject }) {
  /** @type {Found} */
  const found = { inputs: new Map(), rows: [], complete: true };
  /** The first registration of each subject among those rows. @type {Map<string, Row>} */
  const registrations = new Map();
  /** @param {Row} row */
  function use(row) {
    if (row) found.rows.push(row);
    else found.complete = false;
    if (row && row.type === REGISTRATIONS[row.subject.split('/')[0]] && !registrations.has(row.subject))
      registrations.set(row.subject, row);
    return row;
  }
  /** @param {Row} row @returns {Promise<string[]>} */
  async function referred(row) {
    const refs = (row?.event.refs ?? []).filter((/** @type {any} */ { rel }) => RELATIONS.includes(rel));
    const rows = await Promise.all(refs.map((/** @type {any} */ ref) => byHash(ref.event_hash)));
    return rows.flatMap((one) => use(one)?.subject ?? []);
  }
  /** @param {Row} row @param {Input['inherited']} inherited */
  async function addNamed(row, inherited) {
    const { base_model: base, merge, run, derived_from: derived = [] } = row.payload;
    const started = run && use(await bySubject(`${row.subject.split('/version/')[0]}/run/${run}`, 'run.started'));
    const sources = (merge?.sources ?? []).map((/** @type {any} */ { version }) => version);
    for (const subject of [
      base,
      ...(await referred(row)),
      ...sources,
      ...(await referred(started || undefined)),
      ...derived,
    ]) {
      if (!REGISTRATIONS[subject?.split('/')[0]] || subject === registered.subject || found.inputs.has(subject))
        continue;
      if (found.inputs.size < INPUTS_MAX) found.inputs.set(subject, { subject, inherited });
      else found.complete = false;
    }
  }
  await addNamed(registered, undefined);
  for (const input of found.inputs.values()) {
    const [kind] = input.subject.split('/');
    input.row = registrations.get(input.subject) ?? use(await bySubject(input.subject, REGISTRATIONS[kind]));
    if (input.row && kind !== 'base')
      await addNamed(input.row, { how: kind === 'model' ? 'source' : 'derived', from: input.subject });
  }
  return found;
}

/**
 * An input counts as removed only if both the records and the server say so.
 * @param {Found | undefined} before @param {Found} after @param {string} version The newer one's subject.
 * @param {any[]} [told] The `items` of the server's `inputs`.
 * @returns {{inputs: Input[], faults: string[]}}
 */
export function compareInputs(before, after, version, told) {
  const said = new Map((told ?? []).map((one) => [one.subject, one]));
  const faults = /** @type {string[]} */ ([]);
  const subjects = new Set([...after.inputs.keys(), ...(before?.inputs.keys() ?? []), ...said.keys()]);
  subjects.delete(version);
  const inputs = [...subjects].map((subject) => {
    const [old, now, one] = [before?.inputs.get(subject), after.inputs.get(subject), said.get(subject)];
    const listed = ['added', 'kept'].includes(one?.change);
    const input = { subject, row: (now ?? old)?.row, state: one?.state };
    if (told && after.complete && (now ? !listed : old && !one))
      faults.push(`the server ${one ? 'dropped' : 'omitted'} the input ${subject}`);
    if (now) {
      const change = old ? 'kept' : before?.complete === false || one?.change === 'kept' ? 'unknown' : 'added';
      return { ...input, inherited: now.inherited, change, reason: 'the older version may have inherited it' };
    }
    if (listed) return { ...input, inherited: { how: 'attributed' }, change: old ? 'kept' : one.change };
    if (one?.change === 'removed' && after.complete) return { ...input, change: 'removed' };
    return { ...input, change: 'unknown', reason: one?.reason ?? 'not all of its inputs could be read' };
  });
  return { inputs, faults };
}
