// The models, and one of them: its versions, where each stands, what it was made of, and its story.
import { askJson, backwards, every } from './api.js';
import { h, longTable } from './dom.js';
import { lineage } from './lineage.js';
import { whenSeen } from './receipts.js';
import { recordList, rowMark, subjectAddress } from './records.js';
import { ago, answerDetails, hash, moment, person, placeName, word } from './words.js';

const VERSIONS = 12; // shown at once
const MODELS = 100;

export async function modelsPage() {
  const models = await every({ type: 'model.created' });
  const line = (row) =>
    h.tr(
      h.th({ scope: 'row' }, h.a({ href: subjectAddress(row.subject) }, row.subject.replace('model/', ''))),
      h.td(person(row.payload.owner)),
      h.td(`${word(row.payload.risk_tier ?? '')} risk`),
      h.td(ago(row.time)),
      h.td({ class: 'proof' }, rowMark(row)),
    );
  const allowed = models.filter((row) => row.allowed);
  return [
    h.h1(allowed.length === 1 ? '1 model' : `${allowed.length} models`),
    longTable(['Name', 'Owner', 'Risk tier', 'Created', 'Verification'], allowed, line, MODELS),
  ];
}

const HOW = { live: 'live at ', rollout: 'rolling out to ', observed: 'observed at ', alias: '' };

// Where a version stands in an environment.
export function stand(version, environment, serving) {
  const places = serving
    .filter((row) => row.environment === environment && row.version === version)
    .map((row) => HOW[row.how] + placeName(row));
  const cell = h.td('\u2026');
  return whenSeen(cell, async () => {
    try {
      const answer = await askJson('check', { version, environment });
      const state =
        places.length > 0
          ? `${places.join(', ')}${answer.approved ? '' : ', but must not run'}`
          : answer.approved
            ? 'approved'
            : 'must not run';
      cell.replaceChildren(
        h.span({ class: answer.approved ? 'yes' : places.length > 0 ? 'no' : 'quiet' }, state),
        h.div({ class: 'quiet' }, answerDetails(answer.approved, answer)),
      );
    } catch (error) {
      cell.textContent = error.message;
    }
  });
}

function versionTable(rows, environments, serving) {
  const line = (row) =>
    h.tr(
      h.th({ scope: 'row' }, h.a({ href: subjectAddress(row.subject) }, row.subject.split('/').at(-1))),
      environments.map((name) => stand(row.subject, name, serving)),
      h.td({ class: 'when' }, hash(row.root)),
      h.td(moment(row.time), ' by ', person(row.actor)),
      h.td({ class: 'proof' }, rowMark(row)),
    );
  return longTable(['Version', ...environments, 'Artifact hash', 'Registered', 'Verification'], rows, line, VERSIONS);
}

export async function modelPage(name) {
  const subject = `model/${name}`;
  const [versions, created, environments, { serving }] = await Promise.all([
    every({ subject, type: 'version.registered' }),
    every({ subject, type: 'model.created' }),
    every({ type: 'environment.registered' }),
    askJson('status'),
  ]);
  const allowed = versions.filter((row) => row.allowed);
  const [model] = created.filter((row) => row.allowed);
  if (!model) return [h.h1(name), h.p('The ledger has no model with this name.')];
  const names = environments.filter((row) => row.allowed).map((row) => row.subject.replace('environment/', ''));
  return [
    h.h1(name),
    h.p(`${word(model.payload.risk_tier ?? '')} risk, owned by ${person(model.payload.owner)}`),
    h.h2('Versions'),
    allowed.length === 0 ? h.p('No version has been registered.') : versionTable(allowed, names, serving),
    allowed.length > 0 && lineage(subject, allowed.slice(0, 8), serving),
    h.h2('History'),
    recordList(backwards({ subject })),
  ];
}
