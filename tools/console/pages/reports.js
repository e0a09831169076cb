// The page of reports: the statement's totals for a period, and downloads. The address has the period:
// #/reports/from=2026-01-01/until=2026-03-31/environment=production
import { askJson, ledgerSummary } from '../api.js';
import { failureText, prepare } from '../ui/download.js';
import { filterAddress, filterOf, filtered } from '../ui/filters.js';
import { grouped, unverifiedNote } from '../ui/mirrored.js';
import { progressBar } from '../ui/progress.js';
import { coverageWarnings, downloadsView } from './report-downloads.js';
import { endOf, periodFault, periodForm } from './report-period.js';
import { button, callout, card, h, pageHeader } from '../ui/ui.js';

/** @typedef {import('./report-period.js').Period} Period */
/** @typedef {{title: string, count: number, meaning?: string}} Count */

/** @param {string} heading @param {Count[]} counts @param {string} [stress] The classes of a count above 0. */
const countsView = (heading, counts, stress = '') =>
  h.section(
    h.h3(heading),
    h.dl(
      counts.map(({ title, count, meaning }) =>
        h.div({ class: count === 0 ? 'quiet' : stress, title: meaning }, h.dt(title), h.dd(grouped(count))),
      ),
    ),
  );

/** @param {any} totals @returns {Count[]} */
const totalsOf = (totals) => [
  { title: 'Approvals', count: totals.approvals },
  { title: 'Approvals by votes', count: totals.by_votes },
  { title: 'Approvals by a recipe', count: totals.by_recipe },
  { title: 'Approvals without votes', count: totals.without_votes },
  { title: 'Approvals that were renewals', count: totals.renewals },
  { title: 'Author and approver differed', count: totals.separation.yes },
  { title: 'Times that a version went live', count: totals.go_lives },
  { title: 'Versions that went live', count: totals.live_versions },
  { title: 'Changes of roles in the ledger', count: totals.role_changes },
];

/** @param {any} statement The JSON of `tally report statement`, without its appendix. */
const statementView = ({ totals, exceptions, unknowns }) =>
  h.div(
    { class: 'statement-counts' },
    countsView('Totals', totalsOf(totals)),
    countsView('Exceptions', exceptions, 'stressed no'),
    countsView('Not known', unknowns, 'stressed'),
  );

/** Zeros would say that nothing happened in a period about which the log is silent. */
const uncovered = () => h.p('The ledger has no records that cover this period, so there are no totals.');

/** What the counts leave open. @param {any} statement @param {import('../ui/download.js').Prepared} result */
function countNotes({ exceptions, unknowns }, { documents, out_of_scope: refused }) {
  const counted = [...exceptions, ...unknowns].filter(({ count }) => count > 0).map(({ kind }) => kind);
  const hidesReasons = counted.includes('reason') && (!documents || refused > 0);
  return [
    counted.some((kind) => kind.startsWith('served_')) &&
      'A version served if it was recorded as deployed, was the target of an alias, or was observed running. ' +
        'The download “Service periods” has these cases, and says whether a gate reported that the process had ended.',
    exceptions.some((/** @type {Count} */ { count }) => count > 0) &&
      'The verifier’s statement lists every exception, and offers that list as a download.',
    hidesReasons && 'A reason also counts as not known if this console does not let you read it.',
  ].map((text) => text && h.p({ class: 'note' }, text));
}

/** @param {import('../ui/download.js').Prepared} result */
const claimNote = ({ covers }) =>
  unverifiedNote(
    `These numbers are the server’s claim, from the first ${grouped(covers.to_size)} records. `,
    'To verify the numbers, download the exported log below, drop it and your own trust file on ',
    h.a({ href: '#/verifier' }, 'the verifier'),
    ', and choose the same period and environment there.',
  );

/** @param {Period} period */
function totalsView(period) {
  const { from, until, environment } = period;
  const content = h.div({ role: 'status' });
  const query = { report: 'totals', from, to: endOf(period), environment };
  async function load() {
    const bar = progressBar('Counting');
    content.replaceChildren(bar.element);
    await new Promise((resume) => setTimeout(resume)); // the caller first adds the view to the page
    try {
      const result = await prepare(
        () => askJson('download/start', query),
        bar,
        () => content.isConnected,
      );
      if (!result) return;
      const statement = await askJson('download/file', { id: result.id });
      content.replaceChildren(
        statement.period.covered_until
          ? h.div(
              coverageWarnings(result, 'These numbers are'),
              statementView(statement),
              countNotes(statement, result),
              claimNote(result),
            )
          : uncovered(),
      );
    } catch (error) {
      content.replaceChildren(
        callout('danger', 'The totals are not known', h.p(failureText(error)), h.p(button('Try again', load))),
      );
    }
  }
  load();
  const title = `From ${from} to ${until}, in ${environment || 'all environments'}`;
  return card({ title, id: 'report-totals' }, content);
}

/** @param {...string} parts The decoded segments of the address after "reports". */
export async function reportsPage(...parts) {
  const address = location.hash;
  const [genesis, { documents, now_ms: now }] = await Promise.all([askJson('record', { index: 0 }), ledgerSummary()]);
  const form = periodForm(parts, genesis.time_ms, now);
  // A copied address must mean the same period in a later quarter.
  if (location.hash === address) history.replaceState(null, '', filterAddress('#/reports', filterOf(form)));
  /** @param {any} period */
  const view = (period) =>
    periodFault(period)
      ? callout('info', 'No period is chosen', h.p(periodFault(period)))
      : h.div(totalsView(period), downloadsView(period, documents, now));
  return [
    pageHeader('Reports', { subtitle: 'What happened in a period, and the reports and evidence to download.' }),
    h.div({ id: 'reports' }, form, filtered(form, '#/reports', view)),
  ];
}
