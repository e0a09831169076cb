// The page of a subject such as a data set, an endpoint or a person: its history, and the proof that the node omitted
// nothing from it.
import { askJson, backwards, every } from '../api.js';
import { Refused } from '../verify/bytes.js';
import { h } from '../ui/dom.js';
import { checkComplete, trustNow } from '../receipts.js';
import { inputEvidenceCard } from './input-evidence.js';
import { hasUsers, impactCards } from './impact.js';
import { incidentPage } from './incident.js';
import { abridgedNote, readAbridged } from './long-history.js';
import { openIncidentsOf } from './open-incidents.js';
import { monitoringCard } from './monitoring.js';
import { periodsCard } from './periods.js';
import { personSummary } from './person.js';
import { recipeSummary } from './recipe.js';
import { recordList } from '../ui/records.js';
import { gatesCard, renewalsNote, withoutRenewals } from './gates.js';
import { readServing } from './serving.js';
import { subjectSummary } from './subject-summary.js';
import { reportFailure } from '../ui/trust.js';
import { callout, capitalised, card } from '../ui/ui.js';
import { counted, moment } from '../ui/words.js';

// No proof covers the records that a recovery lost. `recoveries` is that of checkComplete().
export const recoveryWarnings = (recoveries) =>
  recoveries.flatMap((time) => [' Records may have been lost in the recovery at ', moment(time), '.']);

// Are all records about exactly this subject among the rows, which begin with the newest?
async function tellComplete(place, subject, rows) {
  try {
    const own = rows.filter((row) => row.subject === subject || row.index === 0).reverse();
    const { records, time, unwitnessed, recoveries } = await checkComplete(subject, own);
    place.replaceChildren(
      unwitnessed ? h.span({ class: 'mark said' }, 'signed by members') : h.span({ class: 'mark proven' }, 'complete'),
      ` The ledger had ${counted(records, 'record')} about this subject at `,
      moment(time),
      ', and all of them are listed here.',
      unwitnessed ? ' Outside witnesses have not cosigned this statement.' : '',
      ...recoveryWarnings(recoveries),
    );
  } catch (error) {
    if (error instanceof Refused && error.kind !== 'STALE') {
      place.replaceWith(callout('danger', 'This history is incomplete.', h.p(`${capitalised(error.message)}.`)));
      reportFailure(`The history of ${subject} was refused: ${error.message}.`);
    } else {
      place.textContent = `Could not verify that this history is complete: ${error.message}`;
    }
  }
}

// A line that says whether `rows`, newest first, are all records about exactly this subject.
export function completeness(subject, rows, abridged = false) {
  if (abridged) return h.p({ class: 'quiet' }, abridgedNote(subject));
  const place = h.p({ class: 'quiet', role: 'status' });
  if (trustNow()) tellComplete(place, subject, rows);
  return place;
}

// `rows` are newest first. The query for the subject fails if the ledger does not know it.
async function readHistory(subject) {
  const known = askJson('subject', { subject }).catch((error) => {
    throw error.status === 404 ? new Error(`${subject} was not found in the ledger; search for a part of its name`) : error;
  });
  const [part] = await Promise.all([readAbridged(subject), known]);
  return { rows: part ?? (await every({ subject })), abridged: part !== null };
}

const FINDINGS = ['base_model.status', 'dataset.quarantined', 'dataset.consent_withdrawn'];

const isRegistered = (rows) => rows.some((row) => row.allowed && row.type.endsWith('.registered'));

// The findings against other subjects that a registered data set inherits.
const readInherited = async (subject, rows) =>
  subject.startsWith('dataset/') && isRegistered(rows) ? (await askJson('inherited', { subject })).inherited : [];

// People and recipes have their own summaries. A person keeps the general cards, but not the general header.
async function summary(subject, rows, serving, inherited) {
  const own = rows.filter((row) => row.allowed && row.subject === subject);
  if (own.some((row) => row.type === 'recipe.proposed')) return recipeSummary(subject, own);
  const [header, ...cards] = subjectSummary(subject, rows, serving, inherited);
  return [/^principal\/[^/]+$/.test(subject) ? personSummary(subject, own) : header, cards];
}

export async function subjectPage(address) {
  const subject = address.startsWith('incident/') ? address.toLowerCase() : address;
  const [{ rows, abridged }, status] = await Promise.all([readHistory(subject), readServing()]);
  const { serving } = status;
  if (rows.some((row) => row.allowed && row.type === 'incident.opened' && row.subject === subject))
    return incidentPage(subject, rows, serving, completeness(subject, rows, abridged));
  const [inherited, incidents, evidence] = await Promise.all([
    readInherited(subject, rows),
    openIncidentsOf(subject, rows, serving),
    /^(base|dataset)\//.test(subject) && isRegistered(rows) && inputEvidenceCard(subject, rows),
  ]);
  const [header, ...cards] = (await summary(subject, rows, serving, inherited)).flat(Infinity);
  const impact = hasUsers(subject) && isRegistered(rows) ? impactCards(subject) : [];
  // After a finding, the first question is what it affects. That long list must not hide the inherited findings.
  const hasFinding = rows.some((row) => row.allowed && FINDINGS.includes(row.type));
  const affected = hasFinding && inherited.length === 0 ? impact.splice(0, 1) : [];
  return [
    header,
    incidents,
    affected,
    cards,
    evidence,
    /^(endpoint|environment)\//.test(subject) && gatesCard(status, subject),
    subject.startsWith('endpoint/') && isRegistered(rows) && [periodsCard({ endpoint: subject }), monitoringCard(subject)],
    impact,
    card(
      'History',
      completeness(subject, rows, abridged),
      renewalsNote(rows),
      recordList(withoutRenewals(abridged ? backwards({ subject }, 500) : [{ rows, from: 0 }])),
    ),
  ];
}
