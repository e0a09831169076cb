// The past of a pack's version, from edition 7 on: whether it was recorded and approved, where it served, and how it
// ended. Only the answers of the status proofs can make the verdict green, and its label always says what they permit.
import { capital, counted, listOf, nameOf, personOf, timeOf } from './words.js';

/**
 * @typedef {import('./answers.js').Answer} Answer
 * @typedef {import('./answers.js').Exception} Exception
 * @typedef {import('./verdict.js').Statement} Statement
 * @typedef {Pick<import('./verdict.js').Verdict, 'tone' | 'label'>} Grade
 * @typedef {{environment: string, time: string, promoted_by: string | null, recipe: string | null, voters: string[],
 *   votes_counted: boolean, missing_votes: number, cosigners: string[], policy_version: number | null,
 *   rule: string | null}} Approval
 * @typedef {{kind: string, place: string, environment: string | null, from: string, until: string | null,
 *   end: string | null, proven: boolean, version_inferred: boolean}} Placement
 * @typedef {import('./answers.js').Outcome & {summary: string, registration: {time: string, actor: string} | null,
 *   approvals: Approval[], served: Placement[], expired_after_replacement: boolean, only_expired: boolean,
 *   notes: Exception[], limits: string[]}} History
 */

const LISTED = 4;

/** @type {(people: string[]) => string} */
const peopleOf = (people) => listOf(people.map(personOf));

// ---- the statements ----

/** @type {(approval: Approval) => string} */
function decidersOf({ recipe, voters, votes_counted: allCounted, missing_votes: missing, promoted_by: promoter }) {
  const people = peopleOf(voters);
  if (recipe) return `, automatically under ${nameOf(recipe)}${people && `, which ${people} approved`}`;
  const lacking = missing > 0 ? `; the pack lacks ${counted(missing, 'vote')}` : '';
  if (people) return (allCounted ? `, by ${people}` : `, after ${people} voted for it`) + lacking;
  return lacking || (promoter ? `, without a vote${allCounted ? ' that counted' : ''}` : '');
}

/** @type {(approval: Approval) => string} */
function pastApprovalOf(approval) {
  const { environment, time, cosigners, rule, policy_version: policy } = approval;
  const signed = cosigners.length > 0 ? `; ${peopleOf(cosigners)} also signed the promotion` : '';
  const unknown = policy === 0 ? 'No policy was in force.' : 'The pack does not prove which rule applied.';
  return `For ${environment} on ${timeOf(time)}${decidersOf(approval)}${signed}. ${rule ? `The rule: ${rule}.` : unknown}`;
}

/**
 * A long list keeps the first and the newest approval for each environment.
 * @type {(history: History, isComplete: boolean) => Statement[]}
 */
function approvalsOf({ approvals }, isComplete) {
  if (approvals.length === 0)
    return [{ term: 'Not approved', text: isComplete ? 'It was never approved.' : 'The pack shows no approval.' }];
  const places = approvals.map(({ environment }) => environment);
  const kept = new Set([...new Set(places)].flatMap((place) => [places.indexOf(place), places.lastIndexOf(place)]));
  const texts = approvals.filter((_, at) => approvals.length <= LISTED || kept.has(at)).map(pastApprovalOf);
  const rest = approvals.length - texts.length;
  return termed('Approved', [...texts, ...(rest > 0 ? [`The pack’s page has ${counted(rest, 'further approval')}.`] : [])]);
}

/** @type {(placement: Placement) => string} */
function placementOf({ kind, place, environment, from, until, end, proven, version_inferred: inferred }) {
  const how =
    kind === 'alias'
      ? `the target of the alias ${place.replace('model/', '')}`
      : `${kind === 'deployment' ? 'recorded as deployed' : 'observed'} at ${nameOf(place)}`;
  const open = proven ? ', and still live' : ', and the pack shows no end';
  const ending = until ? ` until ${timeOf(until)}${proven ? '' : ' at the latest'}` : open;
  const then = end ? `, and then ${end.replace(/model\/\S+/, nameOf)}` : '';
  const where = environment ? ` in ${environment}` : '';
  return `${capital(inferred ? `its files were ${how}` : how)}${where} from ${timeOf(from)}${ending}${then}.`;
}

/** @type {(history: History, hasInterval: boolean) => Statement[]} */
function serviceOf({ served }, hasInterval) {
  const when = hasInterval ? ' in its interval' : '';
  if (served.length === 0) return termed('Served', [`The pack shows no service${when}.`]);
  const rest = served.length - LISTED;
  const earlier = rest > 0 ? [`The pack’s page has ${counted(rest, 'earlier period')}${when}.`] : [];
  return termed(hasInterval ? 'Served in the interval' : 'Served', [...earlier, ...served.slice(-LISTED).map(placementOf)]);
}

/** @type {(exception: Exception) => string} */
function exceptionOf({ text, time, count }) {
  const details = [count > 1 && counted(count, 'record'), time && `${count > 1 ? 'last on ' : ''}${timeOf(time)}`];
  return `${capital(text)}${details.some(Boolean) ? ` (${details.filter(Boolean).join(', ')})` : ''}.`;
}

/**
 * Only the first of several statements shows their term.
 * @type {(term: string, texts: string[]) => Statement[]}
 */
const termed = (term, texts) => texts.map((text, at) => ({ term: at === 0 ? term : '', text }));

/** @type {(json: any) => Statement[]} */
export function pastOf({ subject, history, complete, interval }) {
  const { registration, retirement, ordinary_end: isOrdinary, exceptions, notes } = /** @type {History} */ (history);
  const name = nameOf(subject);
  const recorded = registration
    ? `${capital(name)} was registered on ${timeOf(registration.time)} by ${personOf(registration.actor)}.`
    : `The pack does not show that ${name} was registered.`;
  // A retirement for a fault is among the exceptions.
  const isListed = exceptions.some(({ kind, text }) => kind === 'revoked' || text === retirement?.text);
  const ordinary = isOrdinary && exceptions.length === 0 ? ' That is an ordinary end.' : '';
  return [
    { term: registration ? 'Recorded' : 'Not recorded', text: recorded },
    ...approvalsOf(history, complete.includes(subject)),
    ...serviceOf(history, Boolean(interval)),
    ...termed('Ended', retirement && !isListed ? [`On ${timeOf(retirement.time)}, ${retirement.text}.${ordinary}`] : []),
    ...termed('Exception', exceptions.map(exceptionOf)).map((each, at) => ({
      ...each,
      isAlarm: exceptions[at].grave,
    })),
    ...termed('Also', notes.map(exceptionOf)),
  ];
}

// ---- the label ----

/** @type {(places: string[]) => string} */
const placesOf = (places) => (places.length > 3 ? counted(places.length, 'environment') : listOf(places));

/**
 * The words for what the answers permit.
 * @type {(history: History, answers: Answer[]) => string}
 */
function presentOf({ retirement }, answers) {
  const places = answers.filter(({ yes }) => yes).map(({ environment }) => environment);
  const warned = answers.some(({ warnings }) => warnings.length > 0) ? ', with a warning' : '';
  if (places.length > 0) return `may run in ${placesOf(places)}${warned}`;
  if (answers.some(({ reason }) => reason === 'verdict_expired')) return 'its permission to run is out of date';
  if (retirement) return 'may no longer run';
  return answers.length > 0 ? 'may not run' : 'no proof that it may run';
}

/**
 * `present` is the grade of the answers alone.
 * @type {(history: History, answers: Answer[], present: Grade) => Grade}
 */
export function gradeOfPast(history, answers, present) {
  if (answers.some((answer) => answer.must_stop)) return present;
  const { approvals, registration, exceptions, retirement } = history;
  const now = presentOf(history, answers);
  const [first] = exceptions;
  if (approvals.length === 0) {
    const isProven = answers.length > 0 && answers.every(({ outcome }) => outcome?.ever_approved === false);
    const past = `${registration ? 'Recorded, but' : 'No registration, and'} ${isProven ? 'not approved' : 'no approval shown'}`;
    return { tone: isProven ? 'bad' : present.tone, label: `${past}; ${first ? `${first.text}; ` : ''}${now}` };
  }
  const places = [...new Set(approvals.map(({ environment }) => environment))];
  const approved = `Approved for ${placesOf(places)}`;
  const mayRun = answers.some(({ yes }) => yes);
  if (history.only_expired && !mayRun) {
    const sequel = history.expired_after_replacement ? 'and later replaced; then' : 'and later';
    return { tone: 'plain', label: `${approved}, ${sequel} ${first.text}; ${now}` };
  }
  if (first)
    return { tone: exceptions.some(({ grave }) => grave) ? 'bad' : 'warn', label: `${approved}, but ${first.text}; ${now}` };
  // Any other retirement is an exception.
  if (retirement) return { tone: 'plain', label: `${approved}, and later retired; ${now}` };
  const isOld = answers.some(({ reason }) => reason === 'verdict_expired');
  return { tone: isOld ? 'warn' : present.tone, label: `${approved}; ${now}` };
}
