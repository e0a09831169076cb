// The page of one version: whether it was approved, where it served, whether it may run, its evidence and its history.
import { statusButtons, withdrawButton } from '../sign/actions.js';
import { askJson } from '../api.js';
import { assessButton, releaseButton } from '../sign/assessments.js';
import { compareForm } from './compare.js';
import { documentOf, foldedDocument, reportsOf } from '../ui/documents.js';
import { currentAndEarlier, evaluationsOf, resultsOf } from './evaluations.js';
import { fold, stepwiseList } from '../ui/folds.js';
import { historyAddress, historyList } from './history.js';
import { impactCards } from './impact.js';
import { me } from '../sign/identity.js';
import { openIncidentButton } from '../sign/incidents.js';
import { jobsCard } from './jobs.js';
import { evaluationSection } from './metrics.js';
import { personLink } from '../ui/names.js';
import { packButton } from './pack.js';
import { deferred } from '../ui/paging.js';
import { periodsCard } from './periods.js';
import { requestAction } from '../sign/promotion.js';
import { rowMark } from '../ui/records.js';
import * as registry from './registry.js';
import { retractionCallouts } from './retractions.js';
import { NO_FURTHER_RUNS, readRuns, suitesOf } from './runs.js';
import { runsCard, runsSummary } from './runs-view.js';
import { valueWord } from './sentences.js';
import { missingIncidents, openIncidents, setbackCards } from './setbacks.js';
import { reasonLabel } from '../ui/state.js';
import { completeness } from './subject.js';
import { callout, card, dataTable, fields, h, pageHeader, withSidebar } from '../ui/ui.js';
import { factsOf, readVersion, registration } from './version-facts.js';
import { approvalsCard, pastStops, presentStops } from './version-past.js';
import { confirmedNote, isOverdue } from './observed.js';
import { placesText, readStates, stateView } from './version-state.js';
import { counted } from '../ui/words.js';

/** @typedef {import('./version-facts.js').Version} Version */
/** @typedef {import('./version-state.js').State} State */

const SUGGESTED = 50; // versions to compare with
const RESULTS_FIRST = 10;

/** @param {State[]} states */
const mustStop = (states) =>
  states
    .filter(({ answer, places }) => !answer.approved && places.length > 0)
    .map(({ answer, environment, places }) =>
      callout(
        'danger',
        `This version ${places.every(isOverdue) ? 'may be' : 'is'} serving in ${environment}, but must not run`,
        h.p(`${reasonLabel(answer)}. ${placesText(places)}.`),
        confirmedNote(places),
      ),
    );

/** The button with which the reader withdraws a vote from an open request. @param {State} state */
const withdrawal = ({ request, version, environment }) =>
  request &&
  me() &&
  deferred(async () => {
    const { requests } = await askJson('review', { version, environment });
    return requests.map((/** @type {any} */ one) => withdrawButton(one));
  });

/** The button that asks for an approval or its renewal, unless a request is open. @param {State} state */
const requesting = ({ answer, request, version, environment }) =>
  (!request || Boolean(request.stuck)) && requestAction(version, environment, answer);

/** @param {State[]} states */
function stateCard(states) {
  const rows = states.map((state) => [
    state.environment,
    [stateView(state, { detailed: true }), withdrawal(state), requesting(state)],
  ]);
  return card(
    { title: 'May it run now?', id: 'states', aside: h.span({ class: 'note' }, 'As reported by the ledger') },
    rows.length > 0
      ? dataTable(['Environment', 'State'], rows)
      : h.p({ class: 'quiet' }, 'The ledger has no environment.'),
  );
}

/**
 * The version's own runs, with the limits of the first environment that has any.
 * @param {Version} version @param {import('./runs.js').Runs} runs @param {State[]} states
 */
function testCards({ subject, rows, facts, abridged }, runs, states) {
  const { thresholds: metrics = [], environment } = states.find(({ thresholds }) => thresholds?.length) ?? {};
  const all = [...rows.filter(({ allowed }) => allowed), ...runs.rows];
  const suites = suitesOf({ version: subject, rows: all, from: runs.from, facts, metrics });
  const shown = evaluationsOf(rows).map(({ row }) => row);
  const summary = runsSummary(suites);
  return {
    summary: summary && card({ title: 'Tests', id: 'tests' }, summary),
    details: runsCard(suites, shown, {
      abridged,
      limits: `Each run is compared with today's limits for ${environment}`,
    }),
  };
}

/** @param {Version} version */
function evidenceCard({ rows, subject, abridged }) {
  const evaluations = evaluationsOf(rows);
  const [current, earlier] = currentAndEarlier([
    ...resultsOf(rows, 'risk.assessed'),
    ...resultsOf(rows, 'attestation.attached'),
  ]);
  /** @param {import('./registry.js').Row} row */
  function section(row) {
    const { tier, kind, verdict } = row.payload;
    const result = tier ? `${valueWord(tier)} risk` : valueWord(verdict);
    return h.section(
      { class: 'evaluation' },
      h.h3(tier ? 'Risk assessment' : `Attestation (${valueWord(kind)})`),
      h.p({ class: 'note' }, 'Recorded as ', h.b({ class: result === 'failed' && 'no' }, result), [
        ' by ',
        personLink(row.actor),
        ' ',
        rowMark(row),
      ]),
      reportsOf(row),
    );
  }
  const label = counted(earlier.length, `${abridged ? 'selected ' : ''}earlier record`);
  return card(
    { title: 'Evidence', id: 'evidence', aside: assessButton(subject) },
    evaluations.map((one) =>
      evaluationSection(one, { own: `Version ${registry.numberOf(subject)}` }, reportsOf(one.row), { brief: true }),
    ),
    current.map(section),
    earlier.length > 0 &&
      fold(`${label} of assessments and attestations`, () => stepwiseList(earlier, section, RESULTS_FIRST)),
    evaluations.length + current.length === 0 && h.p({ class: 'quiet' }, 'No result has been recorded.'),
  );
}

/** @param {Version} version */
function modelCard({ registered }) {
  const named = documentOf(registered, 'model_card');
  return named && card('Model card', foldedDocument(named, 'Show the model card'));
}

/**
 * Merges the version's own records, whose completeness the browser verifies, with its deployments and incidents.
 * @param {Version} version
 */
function historyCard({ subject, rows, abridged }) {
  const type = `${registry.DEPLOYMENT_TYPES},${registry.INCIDENT_TYPES}`;
  const list = historyList(async (to = undefined) => {
    const page = await registry.recordPage({ subject, related: 1, type }, to);
    const own = rows
      .filter(({ index }) => index >= page.next && index < (to ?? Infinity))
      .map((row) => ({ concerns: subject, ...row })); // the records of an abridged history lack it
    return { rows: [...own, ...page.rows].sort((a, b) => b.index - a.index), next: page.next };
  });
  const href = historyAddress(registry.modelOf(subject), { version: registry.numberOf(subject) });
  return card({ title: 'History', id: 'history', aside: h.a({ href }, 'Filter') }, completeness(subject, rows, abridged), list);
}

/** @param {string} subject */
export async function versionPage(subject) {
  const [model, number] = [registry.modelOf(subject), registry.numberOf(subject)];
  const name = model.replace('model/', '');
  /** @type {[string, string][]} */
  const breadcrumbs = [
    ['Inventory', '#/inventory'],
    [name, `#/${model}`],
  ];
  const [version, environments, serving, setbacks, newest] = await Promise.all([
    readVersion(subject),
    registry.environmentNames(),
    registry.readServing(model),
    registry.readSetbacks(subject),
    registry.newestVersions(model, SUGGESTED),
  ]);
  const title = `${name} ${number}`;
  if (!version) return [pageHeader(title, { breadcrumbs }), h.p('The ledger has no such version.')];
  const [states, runs, stopped] = await Promise.all([
    readStates(subject, environments, Promise.resolve(serving), Promise.resolve(setbacks), { thresholds: 1 }),
    version.abridged ? readRuns(subject) : NO_FURTHER_RUNS,
    pastStops(version, setbacks),
  ]);
  const tests = testCards(version, runs, states);
  const isRevoked = states.some(({ answer }) => answer.reason === 'revoked');
  const others = newest.map((row) => row.subject).filter((other) => other !== subject);
  const live = serving.find(
    (row) => row.how === 'live' && row.version !== subject && registry.modelOf(row.version) === model,
  );
  const other = live?.version ?? others[0];
  /** @type {[string, unknown][]} */
  const facts = factsOf(version).map(({ label, view }) => [label, view]);
  return [
    pageHeader(title, {
      breadcrumbs,
      actions: [
        packButton(subject),
        openIncidentButton(subject),
        !isRevoked && releaseButton(subject, version.rows),
        statusButtons(subject),
      ],
    }),
    mustStop(states),
    presentStops(version, states),
    stopped,
    retractionCallouts(version.facts),
    missingIncidents(setbacks),
    openIncidents(setbacks, `#/${model}/incidents`),
    withSidebar(
      [
        [
          approvalsCard(version, states),
          periodsCard({ version: subject }, 'Where did it serve?'),
          stateCard(states),
          tests.summary,
          tests.details,
          setbackCards(setbacks),
          evidenceCard(version),
          jobsCard(version.registered, [
            ...evaluationsOf(version.rows).map(({ row }) => row),
            version.rows.find(({ allowed, type }) => allowed && type === 'approval.requested'),
          ]),
          modelCard(version),
        ],
        [impactCards(subject), historyCard(version)],
      ],
      [
        card({ title: 'Artifact', id: 'artifact' }, fields([['Registered by', registration(version)], ...facts])),
        other && card('Compare', compareForm(model, others.map(registry.numberOf), registry.numberOf(other), number)),
      ],
    ),
  ];
}
