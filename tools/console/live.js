// What is serving in each environment, and whether it may run: the answers of `tally status`. Every no comes first.
import { deadlinesOf, readStatus } from './attention.js';
import { h, longTable } from './dom.js';
import { prose } from './names.js';
import { approvalRecord, lazy, servedName, servedPlace, servingRecord, warningsOf } from './serving.js';
import { stateBadge } from './state.js';
import { callout, card, pageHeader } from './ui.js';
import { moment } from './words.js';

const PAGE = 50; // rows at once

// The record that brought it there, and the one that approved it.
async function proofs(row) {
  const [serving, approval] = await Promise.all([servingRecord(row), approvalRecord(row)]);
  const line = (text, time, mark) => h.span({ class: 'line' }, text, moment(time), ' ', mark);
  return [
    line('Serving since ', serving.record.time, serving.mark),
    approval && line('Approved ', approval.time, approval.mark),
  ];
}

const line = (row) =>
  h.tr(
    h.th({ scope: 'row' }, servedName(row), h.div({ class: 'note' }, servedPlace(row))),
    h.td(
      stateBadge(row, { serving: true }),
      row.valid_until && h.span({ class: 'note' }, ' until ', moment(row.valid_until)),
      !row.may_run && h.div(h.b({ class: 'no' }, 'Reason:'), ' ', prose(row.why)),
      warningsOf(row),
    ),
    h.td(
      { class: 'note' },
      lazy(() => proofs(row)),
    ),
  );

function environment(name, rows) {
  const [table, more] = longTable(['Version', 'State', 'Records (UTC)'], rows, line, PAGE);
  table.className = 'stacked serving';
  return card({ title: name, aside: h.span({ class: 'count' }, rows.length) }, table, more);
}

// Says that everything may run only if nothing limits that statement.
function summary(status) {
  const { serving } = status;
  const bad = serving.filter((row) => !row.may_run).length;
  const warned = serving.filter((row) => row.warnings.length > 0).length;
  const deadlines = deadlinesOf({ status }, Date.now()).length;
  if (bad > 0)
    return callout(
      'danger',
      `${bad} of ${serving.length} serving models must not run`,
      h.p(
        ['A deployer can stop a deployment with ', h.code('tally deploy rollback'), ' or '],
        [h.code('tally deploy retire'), ', and move an alias with ', h.code('tally alias set'), '.'],
      ),
    );
  const concerns = [
    deadlines > 0 && `${deadlines} ${deadlines === 1 ? 'deadline needs' : 'deadlines need'} attention`,
    warned > 0 && `${warned} of ${serving.length} serving models ${warned === 1 ? 'has' : 'have'} warnings`,
  ].filter(Boolean);
  if (concerns.length > 0)
    return callout('warning', concerns.join(', and '), h.p(h.a({ href: '#/' }, 'The overview'), ' has the details.'));
  return serving.length === 0 && h.p('No model is being served.');
}

const newer = (policy) =>
  h.details(
    h.summary(`A newer edition of the policy ${policy.policy} is available`),
    h.ul(policy.rules.map((rule) => h.li(h.b(rule.rule), ` is ${rule.change}`))),
  );

export async function livePage() {
  const status = await readStatus();
  const { serving, newer_policy: policy } = status;
  const names = [...new Set(serving.map((row) => row.environment))]; // those with a no come first, as the rows do
  return [
    pageHeader('Live', { subtitle: 'Everything that is serving, and whether it may run.' }),
    summary(status),
    names.map((name) =>
      environment(
        name,
        serving.filter((row) => row.environment === name),
      ),
    ),
    policy && newer(policy),
    h.p(
      { class: 'note' },
      "The current state is an unverified response from the ledger's leader node. The receipts prove the records " +
        'that led to it.',
    ),
  ];
}
