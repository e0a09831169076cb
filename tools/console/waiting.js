// What waits for somebody: who asks, about which bytes, what is known of them, what the policy still wants.
import { askJson, people } from './api.js';
import { copyButton, h } from './dom.js';
import { mark } from './receipts.js';
import { subjectAddress } from './records.js';
import { ago, hash, metricsOf, moment, person, said, versionName, warningList, word } from './words.js';

const ME = 'tally.me';

function chooser(me) {
  const list = h.select(
    { onchange: choose, id: 'me' },
    h.option({ value: '' }, 'everyone'),
    me && h.option({ selected: true }, me),
  );
  people().then(
    (names) => list.append(...names.filter((name) => name !== me).map((name) => h.option(name))),
    () => {},
  );
  function choose() {
    localStorage.setItem(ME, list.value);
    dispatchEvent(new Event('hashchange'));
  }
  return h.label({ class: 'who' }, 'Show pending items for ', list);
}

// Done, missing, or against it; the sign is for the eye, the word for everybody.
const item = (kind, sign, text, ...more) =>
  h.li({ class: kind }, h.span({ class: 'sign', 'aria-hidden': 'true' }, sign), h.span(text, ...more));

// Good, bad, or neither, such as a tier of risk. A threshold can overrule 'passed', so it gets no tick.
const JUDGED = { verified: ['done', '\u2713'], failed: ['against', '\u2715'] };

// What the record of a result has to say; the verdicts of attestations have no words of their own there.
function payloadOf({ kind, suite, result, metrics }) {
  if (kind === 'risk') return { tier: result };
  return suite ? { category: kind, suite, result, metrics: metricsOf(metrics) } : {};
}

function result(found) {
  const metrics = metricsOf(found.metrics);
  const [kind, sign] = JUDGED[found.result] ?? [null, '\u2013'];
  return item(
    kind,
    sign,
    [h.b(found.kind), found.result === 'passed' ? ' recorded as ' : ' ', word(found.result ?? ''), metrics && `: ${metrics}`],
    ' ',
    h.span({ class: 'quiet' }, 'by ', person(found.by), ', ', ago(found.time)),
    ' ',
    mark({ event: found.event }, { actor: found.by, payload: payloadOf(found) }),
  );
}

const input = (what, { subject, state }) =>
  item(state === 'fine' ? 'done' : 'against', state === 'fine' ? '\u2713' : '\u2715', [
    what,
    ' ',
    h.a({ href: subjectAddress(subject) }, versionName(subject).replace(/^(base|dataset)\//, '')),
    ', ',
    state === 'fine' ? 'no adverse status' : state,
  ]);

function bytes(facts) {
  const config = facts.config
    ? `${facts.config.method ?? ''}${facts.config.rank ? `, rank ${facts.config.rank}` : ''}`
    : '';
  return [
    h.p(
      hash(facts.manifest_root),
      ' ',
      [facts.kind, config].filter(Boolean).join(' '),
      ', registered by ',
      person(facts.registered_by),
      ' ',
      mark(
        { event: facts.event },
        { type: 'version.registered', subject: facts.version, root: facts.manifest_root, actor: facts.registered_by },
      ),
    ),
    facts.pickle && h.p({ class: 'no' }, 'This artifact contains a file that can execute code when it is loaded.'),
    h.ul(
      { class: 'checks' },
      input('based on', facts.base),
      facts.sources.map((source) => input('derived from', source)),
      facts.data.map((data) => input('trained on', data)),
      facts.data.length === 0 && item(null, '\u2013', 'no training data set is declared'),
    ),
  ];
}

// An older node gives no warnings, so the version's own rejections are shown in their place.
function concerns({ warnings, facts }) {
  const rejections = warnings.some(({ type }) => type === 'rejected') ? [] : facts.rejections;
  const earlier = ({ by, cause }) => ({ type: 'rejected', text: `earlier by ${person(by)}: ${cause}` });
  const list = warningList([...warnings, ...rejections.map(earlier)]);
  return list && [h.h3('Warnings'), list];
}

function difference(active) {
  if (!active) return h.p({ class: 'quiet' }, 'No other version is in use in this environment.');
  return [
    h.p(
      'Currently in use: ',
      h.b(versionName(active.version)),
      active.endpoint && `, live at ${active.endpoint.replace('endpoint/', '')}`,
    ),
    h.ul(
      { class: 'plain' },
      active.changes.map((change) => h.li(change)),
      active.changes.length === 0 && h.li('The records show no differences.'),
    ),
  ];
}

const command = (title, text) =>
  h.p(
    { class: 'command' },
    h.span(title),
    ' ',
    h.code(text.split(' ').map((part) => [h.span(part), ' '])),
    copyButton(text),
  );

function commands(request, me) {
  const key = `--key=${me || 'YOUR-KEY'}`;
  if (request.ready)
    return command(
      'All approvals are in place. To promote the version, an authorised person runs',
      `tally promote --key=YOUR-KEY ${request.options}`,
    );
  if (request.not_for_you) return h.p({ class: 'quiet' }, `No action is needed from you: ${request.not_for_you}.`);
  return [
    command('To approve, run', `tally approve ${key} ${request.options}`),
    h.details(h.summary('Reject instead'), command('', `tally reject ${key} ${request.options} --cause=CAUSE`)),
  ];
}

function card(request, me) {
  const { facts } = request;
  const payload = { environment: request.environment, manifest_root: facts.manifest_root };
  const wants = request.policy_asks
    .map((text, i) => ({ text, lacks: request.policy_lacks[i] }))
    .sort((a, b) => (b.lacks !== '') - (a.lacks !== ''));
  return h.article(
    { class: 'card' },
    h.header(
      h.h2(h.a({ href: subjectAddress(request.version) }, versionName(request.version)), ' for ', request.environment),
      h.p(
        person(request.by),
        request.renewal ? ' requested a renewal ' : ' requested approval ',
        ago(request.time),
        request.expires && ['; the request expires ', moment(request.expires)],
        ' ',
        mark(
          { event: request.request },
          { type: 'approval.requested', subject: request.version, actor: request.by, allowed: true, payload },
        ),
      ),
    ),
    h.div(
      { class: 'columns' },
      h.section(
        h.h3('Artifact'),
        bytes(facts),
        h.h3('Tests and assessments'),
        h.ul(
          { class: 'checks' },
          facts.results.map(result),
          facts.results.length === 0 && item('against', '\u2715', 'no result has been recorded'),
        ),
        h.h3('Changes from the version in use'),
        difference(request.active),
      ),
      h.section(
        concerns(request),
        h.h3('Policy requirements', request.tier && ` for ${request.tier} risk`),
        h.ul(
          { class: 'checks' },
          wants.map(({ text, lacks }) =>
            item(
              lacks ? 'missing' : 'done',
              lacks ? '\u25cb' : '\u2713',
              said(text),
              lacks && [': ', h.b(said(lacks))],
            ),
          ),
        ),
        h.h3('Approved by'),
        h.ul(
          { class: 'checks' },
          request.approvals.map((vote) =>
            item(
              vote.lost ? 'against' : 'done',
              vote.lost ? '\u2715' : '\u2713',
              [h.b(person(vote.by)), ' ', ago(vote.time), vote.lost && `, no longer counts: ${vote.lost}`],
              ' ',
              mark(
                { event: vote.event },
                { type: 'approval.granted', subject: request.version, actor: vote.by, allowed: true, payload },
              ),
            ),
          ),
          request.approvals.length === 0 && item('missing', '\u25cb', 'no approvals yet'),
        ),
      ),
    ),
    h.footer(commands(request, me)),
  );
}

const DUTIES = new Map([
  ['breakglass.opened', 'Emergency access to review: '],
  ['recipe.proposed', 'Recipe to approve: '],
]);

const duty = (other) =>
  h.article(
    { class: 'card' },
    h.h2(DUTIES.get(other.event) ?? 'Erasure to carry out: ', other.subject),
    h.p('Recorded by ', person(other.by), ', due ', ago(other.due)),
    command('To complete it, run', `${other.answer} --key=YOUR-KEY`),
  );

const stuck = (request) =>
  h.article(
    { class: 'card' },
    h.h2(versionName(request.version), ` for ${request.environment}`),
    h.p(`This request cannot be completed: ${request.why}.`),
    request.again
      ? command('To request approval again, run', `tally request --key=YOUR-KEY ${request.options}`)
      : command('To withdraw the request, run', `tally withdraw --key=YOUR-KEY ${request.options}`),
  );

export async function waitingPage() {
  const me = localStorage.getItem(ME) ?? '';
  const found = await askJson('pending', { principal: me });
  const mine = found.requests.filter((request) => !request.not_for_you);
  const others = found.requests.filter((request) => request.not_for_you);
  const count = mine.length + found.others.length;
  return [
    h.h1(count === 0 ? 'No pending items' : `${count} pending ${count === 1 ? 'item' : 'items'}`, me && ` for ${me}`),
    chooser(me),
    found.others.map(duty),
    mine.map((request) => card(request, me)),
    found.stuck.length > 0 && [h.h2('Requests that cannot be completed'), found.stuck.map(stuck)],
    others.length > 0 &&
      h.details(
        h.summary(`Requests that need no action from ${me} (${others.length})`),
        others.map((request) => card(request, me)),
      ),
  ];
}
