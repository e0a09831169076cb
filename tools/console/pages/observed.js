// What gates reported about an artifact (`tally status` and GET /v1/service-periods). A reported stop is a claim, so it
// changes no badge.
import { askRoute } from '../api.js';
import { badge, capitalised, h } from '../ui/ui.js';
import { moment } from '../ui/words.js';

const TIME = /(\d{4}-\d\d-\d\dT[\d:.]+Z)/;

/** @param {unknown[]} text */
const note = (...text) => h.div({ class: 'note observed' }, text);

/** @param {string} since A time. */
export const stoppedNote = (since) =>
  note('Observed stopped since ', moment(since), ': every known replica was reported as stopped');

/** @typedef {{last_confirmed?: string | null, observation_overdue_since?: string | null}} Confirmed */

/** @param {Confirmed} row */
export const isOverdue = (row) => Boolean(row.observation_overdue_since);

/**
 * Says when some observations were last confirmed, and whether they are overdue; false if there is none.
 * @param {Confirmed[]} rows
 */
export function confirmedNote(rows) {
  const times = rows.flatMap(({ last_confirmed: time }) => (time ? [Date.parse(time)] : []));
  const overdue = rows.filter(isOverdue).length;
  if (times.length === 0) return false;
  const last = ['Last confirmed ', moment(Math.max(...times))];
  if (overdue < times.length) return note(last, overdue > 0 && `; ${overdue} overdue`);
  return note(badge('warning', 'Overdue'), ' ', last, '. It may have stopped, or may still be running.');
}

/** The server's sentence about a period. @param {any} period An item of that route. @param {string} [lead] */
export function observedNote({ observations, observed_running_ms: running, observed_stopped_ms: stopped }, lead = '') {
  if (!observations) return false;
  if (running + stopped === 0) return note('Recorded as deployed, and not observed');
  const parts = capitalised(lead + observations).split(TIME);
  return note(parts.map((part, i) => (i % 2 === 0 ? part : moment(part))));
}

/**
 * Likewise for the deployment in a row of `tally status`. The durations are those of the whole deployment, and must not
 * be taken for those of the refusal beside them.
 * @param {{endpoint: string, version: string}} row
 */
export async function readObserved({ endpoint, version }) {
  const page = await askRoute('service-periods', { endpoint, version, limit: 1 }).catch(() => null);
  const [period] = page?.items ?? [];
  if (!period || period.ended) return note('Recorded as deployed; its observations could not be read');
  const since = period.observed_stopped_since;
  return since ? stoppedNote(since) : observedNote(period, 'since its deployment: ');
}
