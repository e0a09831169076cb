// What is serving in each environment, and whether it may run: the answers of `tally status`. Every no comes first.
import { askJson, newest } from './api.js';
import { h, longTable } from './dom.js';
import { mark, whenSeen } from './receipts.js';
import { subjectAddress } from './records.js';
import { ago, answerDetails, hash, placeName, versionName, word } from './words.js';

const PAGE = 50; // rows at once

// For each way of serving: the word for its record, and the types of such records.
const WAYS = {
  live: ['deployed', 'deployment.activated', 'deployment.rolled_back'],
  rollout: ['started', 'deployment.started'],
  observed: ['observed', 'deployment.observed'],
  alias: ['set', 'alias.set'],
};

const modelOf = (version) => version.split('/').slice(0, 2).join('/');
const subjectOf = (row) => row.endpoint || modelOf(row.version);

// The newest record that made the row's artifact serve there.
async function origin(row, types) {
  const keep = ({ payload }) =>
    (payload.manifest_root ?? payload.to_root ?? payload.new_root) === row.manifest_root &&
    (!row.alias || (payload.alias === row.alias && payload.environment === row.environment));
  const found = await Promise.all(types.map((type) => newest({ subject: subjectOf(row), type }, keep)));
  return found.reduce((a, b) => ((a?.index ?? -1) > (b?.index ?? -1) ? a : b));
}

// The record that brought it there, and the one that approved it.
function proofs(row) {
  const cell = h.td({ class: 'proof' }, '\u2026');
  return whenSeen(cell, async () => {
    try {
      const [done, ...types] = WAYS[row.how];
      const [head, approval] = await Promise.all([
        origin(row, types),
        row.version ? askJson('check', { version: row.version, environment: row.environment }) : {},
      ]);
      cell.replaceChildren(
        h.span(
          `${done} `,
          mark({ index: head.index }, { event: head.event, mentions: row.manifest_root, allowed: true }),
        ),
        approval.index
          ? h.span(
              'approved ',
              mark(
                { index: approval.index },
                {
                  type: 'stage.transitioned',
                  subject: approval.version,
                  allowed: true,
                  payload: { environment: row.environment, manifest_root: row.manifest_root },
                },
              ),
            )
          : '',
      );
    } catch (error) {
      cell.textContent = error.message;
    }
  });
}

const line = (row) =>
  h.tr(
    { class: row.may_run ? null : 'denied' },
    h.td(
      { class: 'when' },
      row.may_run ? h.span({ class: 'yes' }, 'may run') : h.span({ class: 'no' }, 'must not run'),
    ),
    h.th({ scope: 'row' }, h.a({ href: subjectAddress(subjectOf(row)) }, placeName(row))),
    h.td(row.how),
    h.td(
      row.version && h.a({ href: subjectAddress(row.version) }, h.b(versionName(row.version))),
      ' ',
      hash(row.manifest_root),
    ),
    h.td(answerDetails(row.may_run, row)),
    proofs(row),
  );

function environment(name, rows) {
  const bad = rows.filter((row) => !row.may_run).length;
  const count = `${rows.length} served${bad > 0 ? `, of which ${bad} must not run` : ''}`;
  return h.section(
    h.h2(name, ' ', h.span({ class: 'quiet' }, count)),
    longTable(['Status', 'Location', 'Type', 'Version', 'Details', 'Verification'], rows, line, PAGE),
  );
}

function headline(serving) {
  const bad = serving.filter((row) => !row.may_run).length;
  const warned = serving.filter((row) => row.warnings.length > 0).length;
  if (serving.length === 0) return 'No model is being served';
  if (bad > 0) return `${bad} of ${serving.length} served models must not run`;
  return `All served models may run${warned > 0 ? `, ${warned} with warnings` : ''}`;
}

const due = (duty) =>
  h.li(
    { class: duty.late ? 'no' : null },
    word(duty.event),
    ` of ${duty.subject}: `,
    duty.late ? 'overdue, was due ' : 'due ',
    ago(duty.due),
  );

function newer(policy) {
  return h.details(
    h.summary(`A newer edition of ${policy.policy} is available`),
    h.ul(policy.rules.map((rule) => h.li(h.b(rule.rule), ` is ${rule.change}`))),
  );
}

export async function livePage() {
  const { serving, due: duties, newer_policy: policy } = await askJson('status');
  const names = [...new Set(serving.map((row) => row.environment))]; // those with a no come first, as the rows do
  return [
    h.h1(headline(serving)),
    serving.some((row) => !row.may_run) &&
      h.p(
        [
          'A deployer can stop a deployment with ',
          h.code('tally deploy rollback'),
          ' or ',
          h.code('tally deploy retire'),
          '. ',
        ],
        ['To change an alias, use ', h.code('tally alias set'), '.'],
      ),
    names.map((name) =>
      environment(
        name,
        serving.filter((row) => row.environment === name),
      ),
    ),
    duties.length > 0 && [h.h2('Deadlines'), h.ul(duties.map(due))],
    policy && newer(policy),
    h.p(
      { class: 'quiet' },
      "The current status is an unverified response from the ledger's leader node. The receipts prove the records " +
        'that led to it.',
    ),
  ];
}
