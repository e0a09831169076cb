// The verdict on a verified pack: three statements, which say that it is unaltered, for what it is complete, and what
// may run. A pack for an interval adds a fourth. From edition 7 on, a version's pack begins with the version's past.
// The single answers follow if there are several.
import { approvalOf, filesClause, generalLimits, headlineOf, lineOf, reasonOf } from './answers.js';
import { gradeOfPast, pastOf } from './history.js';
import { capital, counted, listOf, nameOf, timeOf } from './words.js';

/**
 * @typedef {import('./answers.js').Answer} Answer
 * @typedef {import('./verdict.js').Statement} Statement
 * @typedef {import('./verdict.js').Verdict} Verdict
 */

const ENDPOINTS_NAMED = 3;

// ---- for what it is complete ----

/**
 * Returns the words for the service periods that are proved complete, or ''. Editions before 5 have no periods.
 * @type {(service: any, time: string) => string}
 */
function provedPeriods(service, time) {
  /** @type {{endpoint: string, complete: boolean}[]} */
  const endpoints = service?.endpoints ?? [];
  const names = endpoints.filter(({ complete }) => complete).map(({ endpoint }) => endpoint.replace('endpoint/', ''));
  if (names.length === 0) return '';
  const places =
    names.length === endpoints.length && names.length <= ENDPOINTS_NAMED
      ? `the endpoint${names.length > 1 ? 's' : ''} ${listOf(names)}`
      : `${names.length} of the ${endpoints.length} listed endpoints`;
  const from = service.from ? ` from ${timeOf(service.from)}` : '';
  // The pack's interval can end after the pack was made, but its proof cannot.
  const until = service.until && service.until < time ? ` until ${timeOf(service.until)}` : '';
  return `every service period at ${places}${from}${until}`;
}

/** @type {(json: any) => Statement} */
function completenessOf({ subject, complete, service, as_of: time }) {
  const periods = provedPeriods(service, time);
  // An environment's events are about its endpoints, and nothing proves that the pack has all endpoints.
  if (subject.startsWith('model/') && complete.includes(subject))
    return { term: 'Complete', text: `It has every record about this version${periods && `, and ${periods}`}.` };
  const proved = periods || (complete.length > 0 && `every record about ${complete.length} of its subjects`);
  if (!proved) return { term: 'Not proven complete', text: `It may lack records about ${nameOf(subject)}.` };
  return { term: 'Partly complete', text: `It has ${proved}, but may lack other records about ${nameOf(subject)}.` };
}

// ---- what may run ----

/** @type {(answer: Answer) => boolean} */
const isRefusal = ({ yes, reason }) => !yes && reason !== 'verdict_expired';

/**
 * The sender chooses which answers a pack has, so they are not presented as all the versions of the environment.
 * @type {(environment: string, answers: Answer[]) => string}
 */
function countsOf(environment, answers) {
  const permitted = answers.filter(({ yes }) => yes);
  const no = answers.filter(isRefusal).length;
  const expired = answers.length - permitted.length - no;
  const [end] = permitted.flatMap(({ until }) => until ?? []).sort();
  return [
    `this pack proves that ${counted(permitted.length, 'version')} may run in ${nameOf(environment)}`,
    permitted.length > 0 && !end ? ' with no end date' : '',
    no > 0 ? ` and ${no} may not` : '',
    expired > 0 ? `, and has ${counted(expired, 'answer')} that expired` : '',
    end ? `; the first yes ends on ${timeOf(end)}` : '',
  ].join('');
}

/** @type {(answer: Answer) => string} */
function permissionOf({ yes, environment, until }) {
  if (yes) return `may run in ${environment} ${until ? `until ${timeOf(until)}` : 'with no end date'}`;
  return `could run in ${environment}${until ? ` until ${timeOf(until)} at most` : ''}, but that answer has expired`;
}

/**
 * Summarises the answers of a pack, which share either their version or their environment.
 * @type {(subject: string, answers: Answer[]) => string}
 */
function summaryOf(subject, answers) {
  if (answers.some(({ version }) => version !== answers[0].version)) return countsOf(subject, answers);
  const places = answers.filter(isRefusal).map(({ environment }) => environment);
  const anywhere = new Intl.ListFormat('en-GB', { type: 'disjunction' }).format(places);
  const reason = answers.every((answer) => reasonOf(answer) === reasonOf(answers[0])) && reasonOf(answers[0]);
  const parts = answers.filter((answer) => !isRefusal(answer)).map(permissionOf);
  if (places.length > 0) parts.push(`may not run in ${anywhere}${reason ? `, because ${reason}` : ''}`);
  return `${nameOf(answers[0].version)} ${parts.join(', and ')}`;
}

/**
 * Returns a sentence, after a space, about what is live although it may not run; or ''.
 * @type {(answers: Answer[]) => string}
 */
function stillLiveOf(answers) {
  const live = answers.filter((answer) => answer.must_stop);
  if (live.length === 0) return '';
  if (live.some(({ version }) => version !== live[0].version))
    return ` ${capital(counted(live.length, 'version'))} that may not run are still live.`;
  const places = listOf(live.map(({ environment }) => environment));
  return ` ${capital(nameOf(live[0].version))} is still live in ${places}, where it may not run.`;
}

/** @type {(json: any, answers: Answer[]) => Statement} */
function eligibilityOf({ subject, as_of: time, matches }, answers) {
  if (answers.length === 0) {
    const version = matches?.[0] ?? subject;
    const about = /^environment\//.test(version) ? 'any version' : nameOf(version);
    return { term: 'No answer', text: `This pack of ${timeOf(time)} does not prove whether ${about} may run.` };
  }
  const text = `As of ${timeOf(time)}, ${summaryOf(subject, answers)}.${stillLiveOf(answers)}`;
  if (answers.some(({ yes }) => yes)) return { term: 'May run', text };
  return { term: answers.every(isRefusal) ? 'May not run' : 'Expired', text };
}

// ---- what ran in the interval ----

/**
 * The answers are as of the checkpoint, so a yes must not hide a stop that applied in the pack's interval.
 * @type {(interval: any, grade: Pick<Verdict, 'tone' | 'label'>) => Pick<Verdict, 'tone' | 'label'>}
 */
function withInterval(interval, grade) {
  if (!interval || grade.tone === 'bad') return grade;
  /** @type {{versions: {effect: string}[]}[]} */
  const stops = interval.stops;
  const effects = new Set(stops.flatMap(({ versions }) => versions.map(({ effect }) => effect)));
  // The effect "ran" also covers a version that was only recorded as deployed.
  const how = interval.observed?.running_ms > 0 ? 'Observed running' : 'Recorded as in service';
  if (effects.has('ran') && !interval.control_worked) return { tone: 'bad', label: `${how} while stopped` };
  if (effects.has('possible') || interval.missing_stops > 0)
    return { tone: 'warn', label: 'May have run while stopped' };
  if (effects.has('ran'))
    return { tone: 'warn', label: 'Recorded as in service while stopped; by the replicas’ reports the control worked' };
  return grade;
}

// ---- the whole verdict ----

/** @type {(subject: string, answers: Answer[]) => Pick<Verdict, 'tone' | 'label'>} */
function gradeOf(subject, answers) {
  if (answers.length === 0) return { tone: 'plain', label: 'Records only' };
  if (answers.some((answer) => answer.must_stop)) return { tone: 'bad', label: 'Still live without permission' };
  const places = answers.filter(({ yes }) => yes).map(({ environment }) => environment);
  if (places.length === 0 || !answers.some(isRefusal)) {
    const lines = answers.map(lineOf);
    return lines.find(({ tone }) => tone === 'bad') ?? lines.find(({ tone }) => tone === 'warn') ?? lines[0];
  }
  // A version's pack answers for every environment, also where nobody asked for an approval.
  const label = subject.startsWith('model/') ? `Only in ${listOf(places)}` : 'Yes and no';
  if (answers.some(({ incident }) => incident)) return { tone: 'warn', label };
  if (answers.some(({ warnings }) => warnings.length > 0)) return { tone: 'warn', label: `${label}, with a warning` };
  return { tone: 'plain', label };
}

/**
 * A version need not be approved in every environment, so such a no is not red beside a past approval elsewhere.
 * @type {(answer: Answer) => import('./verdict.js').Line}
 */
function lineBesidePast(answer) {
  const line = lineOf(answer);
  const isUnasked = answer.reason === 'not_approved' && answer.outcome?.ever_approved === false && !answer.must_stop;
  return isUnasked ? { ...line, tone: 'plain', notes: [] } : line;
}

/** @type {(answers: Answer[], history: any) => Pick<Verdict, 'notes' | 'lines'>} */
function detailsOf(answers, history) {
  if (history?.retirement && answers.every(({ outcome }) => outcome?.ordinary_end)) return { notes: [] };
  if (answers.length > 1 && history?.approvals.length > 0) return { notes: [], lines: answers.map(lineBesidePast) };
  if (answers.length !== 1) return { notes: [], lines: answers.map(lineOf) };
  const [answer] = answers;
  const { notes } = lineOf({ ...answer, until: null }); // the third statement gives the end
  return { notes: answer.yes && !history ? [...notes, approvalOf(answer)] : notes };
}

/** @type {(json: any) => string[]} */
function packLimits({ subject, complete, history, verdicts, documents, recoveries, omitted, service, interval }) {
  const count = (/** @type {string} */ wanted) =>
    documents.filter((/** @type {any} */ { state }) => state === wanted).length;
  const [absent, erased] = [count('absent'), count('erased')];
  const left = omitted.reduce((/** @type {number} */ sum, /** @type {any} */ { records }) => sum + records, 0);
  return [
    'Any version or environment that this verdict does not name.',
    ...(history?.limits ?? []),
    ...(!history && verdicts.some((/** @type {any} */ { outcome }) => outcome)
      ? [`Stops that have ended, and service after a retirement${interval ? ', outside its interval' : ''}. A version’s own pack has them.`]
      : []),
    ...(history || !subject.startsWith('model/')
      ? []
      : ['Whether an end was an ordinary one. A pack of this edition does not say; its page lists the approvals.']),
    service
      ? 'Service at an endpoint that the pack does not list, or that its page marks as unproven.'
      : 'Where and when a version was in service. A pack of this edition has no service periods; ask for a new one.',
    ...(interval ? ['That the pack has every stop that applied in its interval, or every end of one.'] : []),
    'The files of the base model and of the training data, and any weights that a provider hosts.',
    ...(left > 0 ? [`At least ${counted(left, 'record')} that the pack omits, about ${complete.includes(subject) ? 'other ' : ''}things that it names.`] : []),
    ...(absent > 0 ? [`${capital(counted(absent, 'document'))} that the records name and the pack lacks.`] : []),
    ...(erased > 0 ? [`${capital(counted(erased, 'document'))} that the ledger has erased.`] : []),
    ...recoveries.map(
      (/** @type {any} */ { time }) => `Records that were lost before the ledger was recovered on ${timeOf(time)}.`,
    ),
  ];
}

/** @type {(findings: import('./examine.js').Findings) => Verdict} */
export function ofPack(findings) {
  const { json } = findings.model ?? findings.evidence; // the later run, because a yes can end in between
  /** @type {Answer[]} */
  const answers = json.verdicts
    .filter((/** @type {any} */ { version }) => !findings.model || json.matches.includes(version))
    .map((/** @type {any} */ each) => ({
      ...each,
      yes: each.may_run,
      warnings: each.warning_texts,
      incident: each.warnings.includes('incident'),
      until: each.valid_until,
    }));
  const { history } = json;
  const present = gradeOf(json.subject, answers);
  // The exceptions of a history include the stops of the interval, and a stop without its record still applies.
  const { tone, label } = history ? gradeOfPast(history, answers, present) : withInterval(json.interval, present);
  const account = json.interval ? [{ term: 'In the interval', text: json.interval.summary }] : [];
  const unaltered = { term: 'Unaltered', text: `The pack matches the signed records; ${filesClause(findings)}.` };
  const integrity = [unaltered, completenessOf(json)];
  const eligibility = [eligibilityOf(json, answers), ...account];
  const others = json.subject.startsWith('model/') ? 'May it run?' : 'May these versions run?';
  return {
    tone,
    question: history ? 'Was it recorded and approved, and may it run?' : others,
    label: headlineOf(label, answers),
    statements: history ? [...pastOf(json), ...eligibility, ...integrity] : [...integrity, ...eligibility],
    ...detailsOf(answers, history),
    unverified: [...generalLimits(findings, json.as_of), ...packLimits(json)],
  };
}
