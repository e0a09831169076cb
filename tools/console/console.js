// Begins here: which page is shown, the numbers beside its links, and the trust file.
import { askJson, ledgerSize } from './api.js';
import { Refused } from './bytes.js';
import { h } from './dom.js';
import { enrolPage } from './enrol.js';
import { ledgerPage, recordPage } from './ledger.js';
import { livePage } from './live.js';
import { modelPage, modelsPage } from './model.js';
import { passkeysPage } from './passkeys.js';
import {
  LOCAL,
  checkGrown,
  forgetMarks,
  hasExpired,
  localTrust,
  startReceipts,
  trustNow,
  useTrust,
  watchMarks,
} from './receipts.js';
import { searchPage } from './search.js';
import { subjectPage } from './subject.js';
import { waitingPage } from './waiting.js';
import { ago } from './words.js';

const pages = {
  '': waitingPage,
  live: livePage,
  models: modelsPage,
  model: modelPage,
  subject: subjectPage,
  search: searchPage,
  enrol: enrolPage,
  passkeys: passkeysPage,
  ledger: ledgerPage,
  record: (index) => recordPage({ index }),
  event: (event) => recordPage({ event }),
};
// Whose link is the current one.
const above = (name, [first = '']) =>
  name === 'model' || (name === 'subject' && first.startsWith('model/'))
    ? 'models'
    : ['record', 'event', 'subject'].includes(name)
      ? 'ledger'
      : name;

const at = (id) => document.getElementById(id);

// ---- the trust file ----

async function take(text) {
  try {
    await useTrust(text);
    await start();
  } catch (error) {
    at('told').textContent = `Cannot use this trust file: ${error.message}`;
  }
}

const choose = () =>
  h.label(
    { class: 'button' },
    'Choose a trust file ',
    h.input({ type: 'file', id: 'trust', onchange: async (event) => take(await event.target.files[0].text()) }),
  );

async function showTrust() {
  const trust = trustNow();
  if (trust) {
    at('trust-box').replaceChildren(
      h.p(
        h.span({ id: 'marks' }),
        ' Using the trust file of ',
        h.code(trust.origin.slice(0, -24)),
        ' ',
        hasExpired() && h.b({ class: 'no' }, '(expired) '),
        h.button({ type: 'button', class: 'link', onclick: () => take(null) }, 'Stop using it'),
        ' ',
        h.span({ id: 'grown' }),
      ),
    );
    return;
  }
  const local = await localTrust().catch(() => null);
  at('trust-box').replaceChildren(
    h.div(
      { class: 'verdict warn' },
      h.h2('The information on this page is not verified yet.'),
      h.p(
        'Your browser can verify the records without trusting any server of the ledger. It needs the trust file, which ',
        'lists the public keys of the ledger. Get that file from a source that you trust; your browser will remember it.',
      ),
      h.p(
        local && [
          h.button({ type: 'button', id: 'use-local', onclick: () => take(LOCAL) }, "Use this console's trust file"),
          ' ',
        ],
        choose(),
      ),
      h.p({ id: 'told', role: 'status' }),
    ),
  );
}

watchMarks(({ proven, bad }) => {
  const place = at('marks');
  if (!place) return;
  place.className = bad > 0 ? 'no' : 'yes';
  if (bad > 0) place.setAttribute('role', 'alert');
  place.textContent =
    bad > 0
      ? `${bad} of ${proven + bad} records failed verification.`
      : proven === 0
        ? ''
        : `${proven} ${proven === 1 ? 'record' : 'records'} verified.`;
});

// ---- pages ----

async function showNumbers() {
  const [{ ledger }, { live, open_requests: open }] = await Promise.all([askJson('ledger'), askJson('status')]);
  const bad = live.filter((row) => !row.may_run).length;
  at('ledger').textContent = ledger;
  at('open').textContent = open || '';
  at('bad').textContent = bad ? `${bad} must not run` : '';
}

// Says when there is more than the page shows, and leaves the rest to the reader.
let size = 0;
async function watch() {
  if (document.hidden) return;
  const records = await ledgerSize().catch(() => size);
  if (size > 0 && records > size) {
    const news = h.button(
      { type: 'button', onclick: () => show().then(showNumbers) },
      `Show new records (${records - size})`,
    );
    at('news').replaceChildren(news);
  }
}

let shown = 0;

async function show() {
  if (location.hash === '#main') return; // the link that skips the navigation
  const number = ++shown;
  const [name, ...rest] = location.hash.replace(/^#\/?/, '').split('/').map(decodeURIComponent);
  for (const link of document.querySelectorAll('body > header nav a'))
    if (link.getAttribute('href') === `#/${above(name, rest)}`) link.setAttribute('aria-current', 'page');
    else link.removeAttribute('aria-current');
  const main = at('main');
  main.setAttribute('aria-busy', 'true');
  forgetMarks();
  at('news').replaceChildren();
  ledgerSize().then(
    (records) => (size = records),
    () => {},
  );
  let content;
  try {
    content = await (pages[name] ?? pages[''])(...rest.filter(Boolean));
  } catch (error) {
    content = [
      h.h1('This page could not be loaded'),
      h.p(error.message),
      h.button({ type: 'button', onclick: show }, 'Try again'),
    ];
  }
  if (number !== shown) return; // the reader went on
  main.replaceChildren(...content.flat(Infinity).filter(Boolean));
  main.removeAttribute('aria-busy');
  const title = main.querySelector('h1');
  title.tabIndex = -1; // so that it can be read out first
  document.title = `${title.textContent} \u2013 Tally`;
  (main.querySelector('[autofocus]') ?? title).focus({ preventScroll: true });
  scrollTo(0, 0);
  document.body.dataset.page = location.hash;
}

// History that was changed since the last visit concerns every page.
async function showGrown() {
  try {
    const since = await checkGrown();
    if (since)
      at('grown').replaceChildren('No record has been changed or removed since your first visit, ', ago(since), '.');
  } catch (error) {
    if (!(error instanceof Refused) || error.kind === 'STALE') return;
    const text = `Verification failed: ${error.message}. Inform an auditor, and do not clear this browser's data, which is evidence.`;
    at('trust-box').append(
      h.div({ class: 'verdict bad', role: 'alert' }, h.h2('The history of this ledger was changed.'), h.p(text)),
    );
  }
}

async function start() {
  await showTrust();
  if (trustNow()) showGrown();
  await show();
}

addEventListener('hashchange', show);
await startReceipts();
await start();
showNumbers().catch(() => {});
setInterval(watch, 15000);
