// Writes the records of a model as sentences: "Model risk officer voted to approve version 5 for production."
import { changeView, isChange } from '../ui/deployments.js';
import { inert } from '../ui/inert.js';
import { personLink, subjectLink } from '../ui/names.js';
import { isVersion, numberOf } from './registry.js';
import { h } from '../ui/ui.js';
import { eventName } from '../ui/event-names.js';
import { word } from '../ui/words.js';

/** @typedef {import('./registry.js').Row} Row */

/** @param {string | undefined} subject */
export const versionLink = (subject) =>
  subject ? h.a({ href: `#/${subject}` }, `version ${numberOf(subject)}`) : 'a version of another model';

/** @param {string} subject */
function nameOf(subject) {
  if (isVersion(subject)) return versionLink(subject);
  if (/^model\/[^/]+$/.test(subject)) return 'the model';
  const [, run] = /^model\/[^/]+\/run\/(.+)$/.exec(subject) ?? [];
  return run ? `the training run ${run}` : subjectLink(subject);
}

/** "INCIDENT_KIND_HARM" as "harm". @param {string} [name] */
export const valueWord = (name = '') =>
  word(name.replace(/^[A-Z]+_(?:KIND|TIER|CAUSE|STATUS|RESOLUTION|FAULT|FAILURE|VERDICT)_/, 'VALUE_'));

/** @param {Row} row */
function correctionName({ payload }) {
  if (payload.retracts) return 'the retraction of the registration';
  return payload.field.startsWith('set_aside') ? 'an override' : 'a correction';
}

/** @param {Row} row */
const it = (row) => nameOf(row.concerns);
/** A link to what an incident is about, unless that is the model or version that it concerns. @param {Row} row */
export const otherSubject = ({ payload: { about }, concerns }) =>
  about && about !== concerns && !isVersion(concerns) ? subjectLink(about) : undefined;
/** @param {Row} row */
const cause = ({ payload }) => payload.cause && [' (cause: ', valueWord(payload.cause), ')'];
/** @param {Row} row */
const withCause = (row) => [it(row), cause(row)];
/** @param {Row} row */
const forEnvironment = (row) => [it(row), ' for ', row.payload.environment];
/** @param {Row} row */
const atEndpoint = (row) => [' at ', subjectLink(row.subject), cause(row)];
/**
 * An allowed record says what happened to each version. A denied one changed nothing, and names what was tried.
 * @param {string} what @param {(row: Row) => unknown} tried
 */
const deployment = (what, tried) => (/** @type {Row} */ row) =>
  isChange(row) ? [what, atEndpoint(row), ': ', changeView(row)] : [what, ' of ', tried(row), atEndpoint(row)];
/** @param {Row} row */
const fromAndTo = (row) => [versionLink(row.from), ' to ', versionLink(row.to)];
/** @param {Row} row */
const incident = (row) => ['the incident ', subjectLink(row.subject)];
/** @param {Row} row */
const alias = ({ payload }) => [`the alias ${payload.alias}`, payload.environment && ` in ${payload.environment}`];
/** @param {Row} row */
const settings = ({ payload }) => [
  payload.owner && ['the owner ', personLink(payload.owner)],
  payload.owner && payload.risk_tier && ' and ',
  payload.risk_tier && `${word(payload.risk_tier)} risk`,
];

/**
 * For each type: the verb in the past tense, the verb after "tried to", and the rest of the sentence.
 * @type {Record<string, [string, string, (row: Row) => unknown]>}
 */
const SENTENCES = {
  'model.created': ['created', 'create', (row) => ['the model, with ', settings(row)]],
  'model.updated': ['changed', 'change', (row) => ['the model to have ', settings(row)]],
  'model.archived': ['archived', 'archive', withCause],
  'run.started': ['started', 'start', it],
  'run.completed': ['completed', 'complete', it],
  'run.failed': ['reported', 'report', (row) => ['the failure of ', withCause(row)]],
  'version.registered': [
    'registered',
    'register',
    (row) => [it(row), ', based on ', subjectLink(row.payload.base_model)],
  ],
  'evaluation.recorded': [
    'evaluated',
    'evaluate',
    (row) => [
      [it(row), ` for ${word(row.payload.category)} with the suite ${row.payload.suite}`],
      row.payload.result !== 'RESULT_MEASURED' && `, and recorded the result as ${word(row.payload.result)}`,
    ],
  ],
  'evaluation.retracted': ['retracted', 'retract', (row) => ['an evaluation of ', withCause(row)]],
  'attestation.attached': [
    'attached',
    'attach',
    (row) => [`an attestation (${valueWord(row.payload.kind)}, ${valueWord(row.payload.verdict)}) to `, it(row)],
  ],
  'attestation.retracted': ['retracted', 'retract', (row) => ['an attestation of ', withCause(row)]],
  'risk.assessed': ['assessed', 'assess', (row) => [it(row), ` as ${word(row.payload.tier)} risk`]],
  'approval.requested': ['requested', 'request', (row) => ['approval of ', forEnvironment(row)]],
  'approval.granted': ['voted to approve', 'approve', forEnvironment],
  'approval.rejected': ['rejected', 'reject', withCause],
  'approval.commented': ['commented on', 'comment on', (row) => ['a request to approve ', it(row)]],
  'approval.withdrawn': ['withdrew', 'withdraw', (row) => ['a vote, request or approval for ', it(row)]],
  'stage.transitioned': [
    'promoted',
    'promote',
    (row) => [
      [it(row), ' to ', row.payload.environment, row.payload.recipe && ` by the recipe ${row.payload.recipe}`],
      row.allowed && ', which approved it there',
    ],
  ],
  'alias.set': ['pointed', 'point', (row) => [alias(row), ' at ', nameOf(row.payload.version)]],
  'alias.removed': ['removed', 'remove', alias],
  'deployment.started': ['started', 'start', (row) => ['a rollout of ', it(row), atEndpoint(row)]],
  'deployment.activated': ['activated', 'activate', deployment('a deployment', it)],
  'deployment.failed': ['reported', 'report', deployment('a failed deployment', it)],
  'deployment.retired': ['retired', 'retire', deployment('a deployment', it)],
  'deployment.rolled_back': ['rolled back', 'roll back', deployment('a deployment', fromAndTo)],
  'incident.opened': [
    'opened',
    'open',
    (row) => [
      [incident(row), ' about ', otherSubject(row) ?? it(row)],
      ` (${valueWord(row.payload.kind)}, severity: ${valueWord(row.payload.severity)})`,
    ],
  ],
  'incident.updated': [
    'updated',
    'update',
    (row) => [
      incident(row),
      row.payload.status && ` to ${valueWord(row.payload.status)}`,
      row.payload.severity && ` (severity: ${valueWord(row.payload.severity)})`,
      row.payload.report_digest && ', with a report',
    ],
  ],
  'incident.closed': ['closed', 'close', (row) => [incident(row), ` as ${valueWord(row.payload.resolution)}`]],
  'version.deprecated': ['deprecated', 'deprecate', withCause],
  'version.quarantined': ['quarantined', 'quarantine', withCause],
  'version.released': ['released', 'release', (row) => [it(row), ' from a quarantine']],
  'version.revoked': ['revoked', 'revoke', withCause],
  'version.retired': ['retired', 'retire', withCause],
  'annotation.added': ['added', 'add', (row) => [`a note (${row.payload.kind}) to `, it(row)]],
  'correction.recorded': [
    'recorded',
    'record',
    (row) => [
      correctionName(row),
      ' for ',
      it(row),
      row.payload.licence ? ` to the licence ${inert(row.payload.licence)}` : '',
      row.payload.data_class ? ` to the data class ${word(row.payload.data_class)}` : '',
      row.payload.kind ? ` to the kind ${word(row.payload.kind)}` : '',
    ],
  ],
  'erasure.requested': ['requested', 'request', (row) => ['the erasure of documents of ', it(row)]],
  'erasure.executed': ['erased', 'erase', (row) => ['documents of ', it(row)]],
};

/** @param {Row} row */
export function sentence(row) {
  const type = eventName(row.type);
  const [did, attempt, rest] = SENTENCES[row.type] ?? ['recorded', 'record', () => [`"${type}" for `, it(row)]];
  const rules = (row.rules ?? []).map((/** @type {string} */ rule) =>
    rule === 'policy_rule' ? 'the policy' : word(rule),
  );
  return h.span(
    personLink(row.actor),
    row.event?.on_behalf_of && [', on behalf of ', personLink(row.event.on_behalf_of), ','],
    row.allowed ? [' ', h.b(did), ' '] : ` tried to ${attempt} `,
    rest(row),
    '.',
    !row.allowed && [' ', h.span({ class: 'no' }, `The ledger denied it: ${rules.join(', ')}.`)],
  );
}
