// What is serving in each environment, and whether it may run: the answers of `tally status`. Every no comes first.
import { askJson } from '../api.js';
import { extentOf, extentText, shareText } from './affected.js';
import { gatesCard } from './gates.js';
import { h } from '../ui/dom.js';
import { readServing, servingCard } from './serving.js';
import { callout, pageHeader } from '../ui/ui.js';
import { counted } from '../ui/words.js';

// What needs attention. Only the overview, which reads more, can say that all is clear.
function summary(status, due) {
  const { serving } = status;
  const bad = serving.filter((row) => !row.may_run);
  const warned = serving.filter((row) => row.warnings.length > 0);
  const mismatched = new Set(serving.filter((row) => row.differs).map((row) => row.endpoint)).size;
  const overdue = serving.filter((row) => row.observation_overdue_since).length;
  const deadlines = due?.deadlines.length;
  if (bad.length > 0)
    return callout(
      'danger',
      `${shareText(bad, serving)} must not run`,
      h.p(`This affects ${extentText(bad)}. `, h.a({ href: '#/' }, 'The overview'), ' lists the causes, and what to do.'),
    );
  if (mismatched > 0)
    return callout(
      'danger',
      `${counted(mismatched, 'endpoint serves', 'endpoints serve')} something other than what was deployed`,
      h.p(h.a({ href: '#/' }, 'The overview'), ' has the details.'),
    );
  const concerns = [
    !due && 'The deadlines could not be read',
    deadlines > 0 && `${counted(deadlines, 'deadline needs', 'deadlines need')} attention`,
    overdue > 0 && `${counted(overdue, 'observation is', 'observations are')} overdue`,
    warned.length > 0 && `${shareText(warned, serving)} ${extentOf(warned).models === 1 ? 'has' : 'have'} warnings`,
  ].filter(Boolean);
  if (concerns.length > 0)
    return callout('warning', concerns.join(', and '), h.p(h.a({ href: '#/' }, 'The overview'), ' has the details.'));
  return serving.length === 0 && h.p('No model is being served.');
}

const newer = (policy) =>
  h.details(
    h.summary(`A newer variant of the policy ${policy.policy} is available`),
    h.ul(policy.rules.map((rule) => h.li(h.b(rule.rule), ` is ${rule.change}`))),
  );

export async function livePage() {
  const [status, due] = await Promise.all([readServing(), askJson('deadlines').catch(() => null)]);
  const { serving, newer_policy: policy } = status;
  const names = [...new Set(serving.map((row) => row.environment))]; // those with a no come first, as the rows do
  return [
    pageHeader('Live', { subtitle: 'Everything that is serving, and whether it may run.' }),
    summary(status, due),
    names.map((name) =>
      servingCard(
        name,
        serving.filter((row) => row.environment === name),
      ),
    ),
    gatesCard(status),
    policy && newer(policy),
    h.p(
      { class: 'note' },
      "The current state is shown as the ledger reports it, and is not verified. The receipts prove the records " +
        'that led to it.',
    ),
  ];
}
