// The review page, #/review/MODEL/VERSION/ENVIRONMENT: everything that an approver needs to decide on a request.
// A decided request is shown as it was at its decision. A further /RECORD selects an earlier decision or a vote.
import { Refused, hex, sha256 } from '../verify/bytes.js';
import { compare, diffCard, verifyComparison } from './diff.js';
import { documentOf, documentView, loadDocument, reportsOf, showDocument } from '../ui/documents.js';
import { later } from '../ui/dom.js';
import { currentAndEarlier, evaluationsOf, isUnmet, resultsOf } from './evaluations.js';
import { fold, stepwiseList } from '../ui/folds.js';
import { inert } from '../ui/inert.js';
import { jobsCard } from './jobs.js';
import { listedFiles } from '../verify/manifest.js';
import { evaluationSection, judgement } from './metrics.js';
import { personLink, subjectAddress, subjectLink } from '../ui/names.js';
import { packButton } from './pack.js';
import { purposeView } from './purpose.js';
import { trustNow } from '../receipts.js';
import { rowMark } from '../ui/records.js';
import { numberOf } from './registry.js';
import { inputsCard } from './review-changes.js';
import { concernsView } from './review-concerns.js';
import { abridgedNote } from './long-history.js';
import { contradictions, readReview, verifyReview } from './review-data.js';
import { decisionCard, requestBadge, stillNeeded } from './review-decision.js';
import { discussion } from './review-discussion.js';
import { renewalCard } from './review-renewal.js';
import { decidedNotice, sinceCard } from './review-since.js';
import { timeline } from './review-timeline.js';
import { suitesOf } from './runs.js';
import { runsCard, runsSummary } from './runs-view.js';
import { recoveryWarnings } from './subject.js';
import { failPage, reportFailure } from '../ui/trust.js';
import { badge, button, callout, capitalised, card, fields, h, pageHeader, riskBadge } from '../ui/ui.js';
import { artifactOf } from './version-facts.js';
import { ago, counted, moment, word } from '../ui/words.js';

/** @typedef {import('./review-data.js').Review} Review */
/** @typedef {import('./evaluations.js').Evaluation} Evaluation */
/** @typedef {import('./evaluations.js').Row} Row */
/** @typedef {Promise<import('../ui/documents.js').Loaded> | undefined} Card The model card, if the version has one. */

const RESULTS_FIRST = 10;

/** The newest value of a field of the model. @param {Review} review @param {string} field */
const modelField = ({ modelRows }, field) => modelRows.find((row) => row.payload[field])?.payload[field];

/** @param {Review} review */
function header(review) {
  const { model, version, environment, asked, open, told } = review;
  const tier = told?.tier ?? word(modelField(review, 'risk_tier') ?? '');
  const name = model.replace('model/', '');
  return pageHeader(`${name} ${numberOf(version)} for ${environment}`, {
    breadcrumbs: [
      ['Inventory', '#/inventory'],
      [name, subjectAddress(model)],
      [`Version ${numberOf(version)}`, subjectAddress(version)],
    ],
    badges: [requestBadge(review), tier && riskBadge(tier)],
    subtitle: asked && [
      [personLink(asked.actor), told?.renewal ? ' requested a renewal ' : ' requested approval ', ago(asked.time)],
      open && asked.payload.expires_ms && ['. The request expires on ', moment(asked.payload.expires_ms)],
      ['. ', rowMark(asked)],
    ],
    actions: packButton(version),
  });
}

/**
 * What the request lacks, and how its scores compare with the limits.
 * @param {Review} review @param {Evaluation[]} evaluations
 */
function answerLine(review, evaluations) {
  const limited = evaluations.flatMap(({ metrics }) => metrics.filter(({ threshold }) => threshold));
  const count = (/** @type {string} */ wanted) => limited.filter(({ outcome }) => outcome === wanted).length;
  const unmet = limited.filter(isUnmet).length;
  const parts = [
    `${count('met')} met`,
    unmet > 0 && `${unmet} not met`,
    count('not_judged') > 0 && `${count('not_judged')} with nothing to compare`,
  ].filter(Boolean);
  const label = review.told?.metrics_omitted ? 'Listed thresholds' : 'Thresholds';
  const scores = limited.length > 0 && ` ${label}: ${parts.join(', ')}.`;
  return review.open && h.p({ id: 'review-answer' }, stillNeeded(review), scores);
}

/** @param {Review} review */
function modelSection(review) {
  const { model, purpose, registered } = review;
  const [name, owner] = [modelField(review, 'name'), modelField(review, 'owner')];
  return card(
    { title: 'About the model', id: 'about-model' },
    fields([
      ['Model', [subjectLink(model), name && [' (', h.bdi(inert(name)), ')'], owner && [', owned by ', personLink(owner)]]],
      ['Purpose', later(purpose.then((found) => purposeView(found, registered)))],
    ]),
  );
}

/** Why the change is requested. @param {Review} review */
function summary({ model, asked, change }) {
  if (!asked) return null;
  return card(
    { id: 'summary' },
    h.h2({ class: 'visually-hidden' }, 'Reason for the request'),
    fields([
      ['Reason', documentView(documentOf(asked, 'reason')) ?? h.p({ class: 'quiet' }, 'The request gives no reason.')],
      [
        'Change request',
        change && [
          documentView(documentOf(change, 'rationale')),
          h.p(
            { class: 'note' },
            [
              subjectLink(change.subject),
              `: ${word(change.payload.kind)}, by `,
              personLink(change.actor),
              ' ',
              rowMark(change),
            ],
            change.payload.model !== model && [' ', badge('warning', `About ${change.payload.model}`)],
          ),
        ],
      ],
    ]),
  );
}

/**
 * The address names the page, so buttons take the place of links to its sections.
 * @param {Review} review @param {boolean} hasRuns
 */
function contents({ ended, unavailable }, hasRuns) {
  const sections = {
    ...(hasRuns && { 'Test runs': 'other-results' }),
    ...(!unavailable && { Files: 'diff', 'Inputs and training': 'changes' }),
    Discussion: 'discussion',
    'Model card': 'model-card',
    Decision: 'decision',
    ...(ended && { 'Since the decision': 'since' }),
  };
  /** @param {string} id */
  function go(id) {
    const section = /** @type {HTMLElement} */ (document.getElementById(id));
    section.tabIndex = -1;
    section.focus({ preventScroll: true });
    section.scrollIntoView();
  }
  return h.nav(
    { class: 'row note review-contents', 'aria-label': 'Sections' },
    'Go to',
    Object.entries(sections).map(([text, id]) => button(text, () => go(id), 'link')),
  );
}

/** @param {Review} review */
function baselineText({ other, ended, unavailable, environment }) {
  const verb = ended ? 'was' : 'is';
  if (unavailable) return 'The version that was compared is not known';
  if (!other) return `There ${verb} no version to compare with`;
  const relation = other.live ? `${verb} live in ${environment}` : `was approved for ${environment} before`;
  return ['Compared with ', subjectLink(other.version), `, which ${relation}`];
}

/**
 * The page counts the version's own runs itself, so a node's bound on runs affects only the rest.
 * @param {string} text @param {any} facts
 */
function limitNote(text, facts) {
  const ofRuns = 'The warnings, and the runs under other names, cover only recent runs and the newest failures.';
  return h.p({ class: 'note' }, text === facts.limit_of_runs ? ofRuns : capitalised(inert(text)));
}

/** @param {Review} review @param {Evaluation[]} evaluations @param {import('./runs.js').Suite[]} suites */
function results(review, evaluations, suites) {
  const { version, other, told, ended } = review;
  const labels = {
    own: `Version ${numberOf(version)}`,
    other: other && (other.live && !ended ? 'Live' : `Version ${numberOf(other.version)}`),
  };
  const rank = (/** @type {Evaluation} */ { metrics }) =>
    metrics.some(isUnmet) ? 0 : metrics.some(({ threshold }) => threshold) ? 1 : 2;
  return card(
    {
      title: 'Evaluations',
      id: 'evaluations',
      aside: h.span({ class: 'note' }, baselineText(review)),
    },
    runsSummary(suites),
    [...evaluations]
      .sort((a, b) => rank(a) - rank(b))
      .map((evaluation) => evaluationSection(evaluation, labels, reportsOf(evaluation.row), { brief: true })),
    (review.facts?.limits ?? []).map((/** @type {string} */ text) => limitNote(text, review.facts)),
    evaluations.length === 0 && callout('warning', `No evaluation of this version ${ended ? 'was' : 'is'} recorded`),
    told?.metrics_omitted &&
      h.p(
        { class: 'note' },
        'There are so many metrics that some thresholds may be missing here. The list of requirements is complete.',
      ),
  );
}

/** The signer of an attestation, as the server has read it from the stored document. @param {Row} row */
function signerLine({ judged }) {
  const { signer_identities: identities, signer_issuer: issuer, signer_note: note } = judged ?? {};
  if (!identities) {
    return note && h.p({ class: 'note' }, `No signer is named: ${note}.`);
  }
  const names = identities.map((/** @type {string} */ name, /** @type {number} */ i) => [i > 0 && ', ', h.b(name)]);
  return h.p('The server reads the signer ', names, ' and the issuer ', h.b(issuer), ' from the certificate.');
}

/** Risk assessments and attestations; only the newest assessment counts. @param {Review} review */
function assessments({ evidence: rows, abridged }) {
  const assessed = resultsOf(rows, 'risk.assessed').filter((row, i) => i === 0 || row.judged?.deciding);
  const [current, earlier] = currentAndEarlier([...assessed, ...resultsOf(rows, 'attestation.attached')]);
  /** @param {Row} row */
  function section(row) {
    const { tier, kind = '', verdict = '', substantial_modification: substantial } = row.payload;
    const signature = verdict.replace('ATTESTATION_VERDICT_', '');
    const finding = tier
      ? [riskBadge(word(tier)), substantial === 'ANSWER_YES' && badge('warning', 'Substantial modification')]
      : badge(
          signature === 'FAILED' ? 'danger' : 'neutral',
          signature === 'UNSIGNED' ? 'Unsigned' : `Signature: ${signature.replace('_', ' ').toLowerCase()}`,
        );
    return h.section(
      { class: 'evaluation' },
      h.div(
        { class: 'row' },
        h.h3(tier ? 'Risk assessment' : `Attestation: ${word(kind.replace('ATTESTATION_', ''))}`),
        finding,
      ),
      h.p({ class: 'note' }, 'Recorded by ', personLink(row.actor), ', ', ago(row.time), ' ', rowMark(row)),
      signerLine(row),
      judgement(row),
      reportsOf(row),
    );
  }
  const label = counted(earlier.length, `${abridged ? 'selected ' : ''}earlier attestation`);
  return (
    current.length > 0 &&
    card(
      { title: 'Assessments and attestations', id: 'assessments' },
      current.map(section),
      earlier.length > 0 && fold(label, () => stepwiseList(earlier, section, RESULTS_FIRST)),
    )
  );
}

/** A registration can name any card. Its list of files proves that the card is the artifact's README.md. @param {Row} registered @param {Uint8Array} bytes */
async function isFileOfArtifact(registered, bytes) {
  const named = documentOf(registered, 'file_list');
  const list = named && (await loadDocument(named)).text;
  const root = registered.payload.files_root ?? artifactOf(registered).manifest_root;
  const files = list ? await listedFiles(list, root) : [];
  return files.find(({ path }) => path.toLowerCase() === 'readme.md')?.digest === hex(await sha256(bytes));
}

/** @param {Review} review @param {Card} modelCard */
function cardSection({ registered, told }, modelCard) {
  const named = documentOf(registered, 'model_card');
  const origin = h.span();
  modelCard?.then(async ({ bytes }) => {
    if (!bytes) return;
    const proven = await isFileOfArtifact(registered, bytes);
    origin.append(
      proven
        ? h.span({ class: 'note' }, 'README.md of the artifact ', rowMark(registered))
        : badge('warning', 'Not verified as a file of the artifact'),
    );
  });
  // Only the server says that the card is a template, so the reader can still open it.
  const foldTemplate = (/** @type {HTMLElement} */ view) =>
    told?.model_card?.template && view.dataset.state === 'text'
      ? h.details({ class: 'folded' }, h.summary('The model card is a template with unfilled sections.'), view)
      : view;
  return card(
    { title: 'Model card', id: 'model-card', aside: origin },
    named && modelCard
      ? later(modelCard.then((loaded) => foldTemplate(showDocument(named, loaded))))
      : h.p({ class: 'quiet' }, 'The version was registered without a README.md.'),
  );
}

/**
 * A node also judges results that the page cannot find, so a difference does not prove that a server is dishonest.
 * @param {string[]} misreported
 */
const disagreement = ([first]) =>
  first &&
  callout(
    'danger',
    'The reported metrics differ from the signed records',
    h.p(
      `${capitalised(inert(first))}. This page shows the recorded values. `,
      'Either the same artifact was evaluated as another version since the request, or a server has changed the values.',
    ),
  );

/**
 * Verifies the whole page, and reports the result in `status`. A contradicted record also removes the buttons.
 * @param {{review: Review, faults: string[], misreported: string[]}} found
 * @param {import('./diff.js').Comparison} comparison @param {HTMLElement} page @param {HTMLElement} status
 */
async function verify({ review, faults, misreported }, comparison, page, status) {
  /** @param {string} kind @param {string} mark @param {(string | Node)[]} text */
  const tell = (kind, mark, ...text) => status.replaceChildren(h.span({ class: `mark ${kind}` }, mark), ' ', ...text);
  try {
    if (faults.length > 0) throw new Refused('MISMATCH', faults[0]);
    tell('checking', 'verifying', '');
    if (!trustNow()) {
      const [fault] = (await comparison.checked).faults;
      if (fault) throw new Refused('MISMATCH', fault);
      return tell('said', 'unverified', 'Choose a trust file to verify this page.');
    }
    const { records, time, outdated, unwitnessed, recoveries } = await verifyReview(review, verifyComparison(comparison));
    if (misreported.length > 0) {
      failPage();
      return tell('bad', 'verification failed', 'The reported metrics differ from the records.');
    }
    if (outdated) return tell('said', 'outdated', 'The version has new records. Reload the page.');
    if (review.abridged)
      return tell(
        'said',
        'abridged',
        `The ${records} records that this page uses are verified, apart from the older runs in its counts and charts. `,
        abridgedNote(review.version, 'other old records'),
      );
    if (unwitnessed)
      return tell(
        'said',
        'signed by members',
        `The members' signatures show that none of ${records} records is altered or omitted, as of `,
        moment(time),
        ' UTC. Outside witnesses have not cosigned this statement.',
        ...recoveryWarnings(recoveries),
      );
    tell(
      'proven',
      'complete',
      'Your browser has proof that no record about this version is altered or omitted, as of ',
      moment(time),
      ' UTC.',
      ...recoveryWarnings(recoveries),
    );
  } catch (/** @type {any} */ error) {
    if (!(error instanceof Refused) || error.kind === 'STALE') return tell('said', 'unverified', error.message);
    tell('bad', 'verification failed', `${capitalised(inert(error.message))}.`);
    reportFailure(`A review page contradicted the signed records: ${inert(error.message)}.`);
    for (const buttons of page.querySelectorAll('.decision-buttons, .promotion')) buttons.remove();
  }
}

/** @param {string} model @param {string} number */
const unknown = (model, number) => [
  pageHeader('This version is not registered', { breadcrumbs: [['Inventory', '#/inventory']] }),
  h.p(
    'The ledger has no version ',
    h.b(h.bdi(inert(number))),
    ' of the model ',
    h.b(h.bdi(inert(model))),
    '. The link may be incomplete, or may belong to another ledger.',
  ),
  h.p(h.a({ href: '#/' }, 'Show the open requests')),
];

/** @param {string} model @param {string} number @param {string} environment @param {string} record */
async function read(model, number, environment, record) {
  const review = await readReview(model, number, environment, record);
  if (!review) return null;
  const evaluations = evaluationsOf(review.evidence, review.other?.rows, review.told?.metrics);
  const misreported = evaluations.flatMap(({ metrics }) => metrics.flatMap(({ fault }) => fault ?? []));
  const suites = evaluations.map(({ row }) => row.payload.suite);
  const unrecorded = review.told?.metrics?.find((/** @type {any} */ { suite }) => !suites.includes(suite));
  const faults = contradictions(review);
  if (review.other && !review.other.rows.some((row) => row.type === 'version.registered'))
    faults.push('the server omitted the registration of the version to compare with');
  if (unrecorded) misreported.push(`the node reported a result of ${unrecorded.suite}, which no record has`);
  return { review, evaluations, faults, misreported };
}

export async function reviewPage(model = '', number = '', environment = '', record = '') {
  let found = await read(model, number, environment, record);
  // An event that is recorded between two queries also makes their answers differ.
  if (found && found.faults.length + found.misreported.length > 0) found = await read(model, number, environment, record);
  if (!found) return unknown(model, number);
  const { review, evaluations, misreported } = found;
  const named = documentOf(review.registered, 'model_card');
  const modelCard = named && loadDocument(named);
  const status = h.p({ class: 'note', id: 'review-status', role: 'status' });
  const earlier = review.other?.rows.find((row) => row.type === 'version.registered');
  const comparison = compare(review.unchanged ? review.registered : earlier, review.registered, review.told?.diff);
  const verifyPage = async () => {
    if (misreported.length > 0) throw new Refused('MISMATCH', misreported[0]);
    return verifyReview(review, verifyComparison(comparison));
  };
  const suites = suitesOf({
    version: review.version,
    rows: [...review.evidence, ...review.related, ...review.runs.rows],
    from: review.runs.from,
    facts: review.facts,
    metrics: review.told?.metrics ?? [],
  });
  const runs = runsCard(
    suites,
    evaluations.map(({ row }) => row),
    { abridged: review.abridged, limits: 'Each run is compared with the limits of this request' },
  );
  const layout = h.div(
    { class: 'review-layout' },
    h.div(
      { class: 'review-concerns' },
      decidedNotice(review),
      answerLine(review, evaluations),
      disagreement(misreported),
      concernsView(review, evaluations, suites, comparison),
    ),
    h.div(
      { class: 'review-evidence' },
      contents(review, Boolean(runs)),
      results(review, evaluations, suites),
      summary(review),
      runs,
      !review.unavailable && [renewalCard(review), !review.unchanged && diffCard(comparison, true)],
      modelSection(review),
      !review.unavailable && inputsCard(comparison, review.facts, review.end),
      assessments(review),
      jobsCard(review.registered, [...evaluations.map(({ row }) => row), review.asked]),
      card({ title: 'Discussion', id: 'discussion' }, timeline(review), discussion(review)),
      cardSection(review, modelCard),
      sinceCard(review),
    ),
    h.div({ class: 'review-sidebar' }, decisionCard(review, status, verifyPage)),
  );
  verify(found, comparison, layout, status);
  return [h.div({ class: 'review' }, header(review), layout)];
}
