// Recording that people withdrew their consent to the use of a data set.
import { actionButton, commandOf, decide, fillIn, labelled, selection } from './actions.js';
import { askJson } from '../api.js';
import { unhex } from '../verify/bytes.js';
import { subjectName } from '../ui/names.js';
import { artifactRoot } from '../ui/proof.js';
import { provenEvent } from './proven.js';
import { h } from '../ui/ui.js';

/** @param {string} subject */
function withdraw(subject) {
  const scope = selection('scope', [
    ['part', 'Part of the data set'],
    ['all', 'All of the data set'],
  ]);
  const count = h.input({ id: 'records', type: 'number', min: 1, max: Number.MAX_SAFE_INTEGER });
  const command = commandOf('dataset withdraw', `--dataset=${subjectName(subject)} --scope=SCOPE`);
  return decide(`Withdraw the data set ${subjectName(subject)}`, command, async (steps) => {
    await fillIn(
      steps,
      h.p('This records that people withdrew their consent to the use of their data.'),
      labelled('Affected data', scope),
      labelled('Number of affected data records (optional)', count),
    );
    const { event } = await provenEvent((await askJson('subject', { subject })).event_hash, subject, 'dataset_registered');
    const [now, records] = [Math.floor(Date.now() / 1000) * 1000, Number(count.value)];
    const intent = {
      command: 'dataset-withdraw',
      options: {
        scope: scope.value,
        'records-count': String(records),
        effective: new Date(now).toISOString().replace('.000', ''),
      },
      fields: {
        subject,
        dataset_consent_withdrawn: {
          manifest_root: unhex(artifactRoot(event), 32),
          scope: `CONSENT_SCOPE_${scope.value.toUpperCase()}`,
          records_count: records,
          effective_ms: now,
        },
      },
      meaning: 'MEANING_AUTHOR',
    };
    return { intent, comment: '' };
  });
}

/** @param {string} subject A registered data set. */
export const withdrawDataButton = (subject) =>
  actionButton('withdraw-data', 'Withdraw the data', () => withdraw(subject), 'danger', {
    command: 'dataset-withdraw',
    options: { dataset: subject, scope: 'all' },
    stop: true,
  });
