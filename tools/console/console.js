// The console's entry point: the router, and the header above every page.
import { forgetSize, ledgerSize, ledgerSummary } from './api.js';
import { countRefused } from './pages/attention.js';
import { cosignPage } from './pages/cosign.js';
import { h } from './ui/dom.js';
import { comparePage } from './pages/compare.js';
import { enrolPage } from './pages/enrol.js';
import { me } from './sign/identity.js';
import { incidentListPage } from './pages/incident-list.js';
import { inventoryPage } from './pages/inventory.js';
import { ledgerPage, recordPage } from './pages/ledger.js';
import { livePage } from './pages/live.js';
import { modelPage } from './pages/model.js';
import { forgetInputs, loadPeople, person } from './ui/names.js';
import { overviewPage } from './pages/overview.js';
import { passkeysPage } from './pages/passkeys.js';
import { peoplePage } from './pages/people.js';
import { policyPage } from './pages/policy.js';
import { forgetMarks, startReceipts } from './receipts.js';
import { reportsPage } from './pages/reports.js';
import { reviewPage } from './pages/review.js';
import { isVersion } from './pages/registry.js';
import { searchPage } from './pages/search.js';
import { startSession } from './session.js';
import { subjectPage } from './pages/subject.js';
import { showTrust } from './ui/trust.js';
import { button, callout, pageHeader } from './ui/ui.js';
import { verifierPage } from './pages/verifier.js';
import { versionPage } from './pages/version.js';

const pages = {
  '': overviewPage,
  review: reviewPage,
  live: livePage,
  inventory: inventoryPage,
  incidents: incidentListPage,
  reports: reportsPage,
  models: (name = '') => inventoryPage(`name=${name}`), // the address in earlier releases
  model: modelPage,
  compare: comparePage,
  subject: (subject) => (isVersion(subject) ? versionPage(subject) : subjectPage(subject)),
  search: searchPage,
  cosign: cosignPage,
  enrol: enrolPage,
  passkeys: passkeysPage,
  verifier: verifierPage,
  people: peoplePage,
  policy: policyPage,
  ledger: ledgerPage,
  record: (index) => recordPage({ index }),
  event: (event) => recordPage({ event }),
};

// The link of the navigation that is current on a page without a link of its own.
const PARENTS = new Map([
  ['review', ''],
  ['models', 'inventory'],
  ['model', 'inventory'],
  ['compare', 'inventory'],
  ['record', 'ledger'],
  ['event', 'ledger'],
  ['subject', 'ledger'],
]);
function above(name, [first = '']) {
  if (name === 'subject' && /^(model|base|dataset|code)/.test(first)) return 'inventory';
  if (name === 'subject' && first.startsWith('incident')) return 'incidents';
  if (name === 'subject' && first.startsWith('principal')) return 'people';
  return PARENTS.get(name) ?? name;
}

const at = (id) => document.getElementById(id);

// ---- the header ----

function showMe() {
  at('me').textContent = me() ? person(me()) : 'Set up a passkey';
}

// A failed query must not look like a ledger in which everything may run.
async function showNumbers(number) {
  const bad = await countRefused().catch(() => null);
  if (number !== shown) return;
  const total = bad && bad.models + bad.unregistered;
  const noun = bad?.unregistered ? 'artifact' : 'model';
  const what = bad?.unregistered && bad.models ? 'models and artifacts' : `${noun}${total === 1 ? '' : 's'}`;
  const count = total ? [total, h.span({ class: 'wide-only' }, ' must not run')] : [];
  at('bad').title = total ? `${total} serving ${what} must not run` : '';
  at('bad').replaceChildren(...(bad === null ? ['unknown'] : count));
}

// ---- pages ----

// Says when there is more than the page shows, and leaves the rest to the reader.
let size = 0;
async function watch() {
  if (document.hidden) return;
  const records = await ledgerSize().catch(() => size);
  if (size > 0 && records > size) {
    const news = h.button(
      { type: 'button', onclick: () => loadPeople().then(show) },
      `Show new records (${records - size})`,
    );
    at('news').replaceChildren(news);
  }
}

const missingPage = () => [
  pageHeader('Page not found'),
  h.p('The console has no page with this address. ', h.a({ href: '#/' }, 'Go to the overview'), '.'),
];

let shown = 0;

async function show() {
  const number = ++shown;
  const address = location.hash;
  const [name, ...rest] = address.replace(/^#\/?/, '').split('/');
  for (const link of document.querySelectorAll('body > header nav a'))
    if (link.getAttribute('href') === `#/${above(name, rest)}`) link.setAttribute('aria-current', 'page');
    else link.removeAttribute('aria-current');
  const main = at('main');
  main.setAttribute('aria-busy', 'true');
  forgetMarks();
  forgetInputs();
  if (number > 1) forgetSize(); // the first page uses the size that came with the ledger's name
  showNumbers(number);
  showMe();
  at('news').replaceChildren();
  ledgerSize().then(
    (records) => (size = records),
    () => {},
  );
  let content;
  try {
    const page = Object.hasOwn(pages, name) ? pages[name] : missingPage;
    content = await page(...rest.filter(Boolean).map(decodeURIComponent));
  } catch (error) {
    content = [
      pageHeader('This page could not be loaded'),
      callout('danger', null, h.p(error.message)),
      button('Try again', show),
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
  document.body.dataset.page = address;
}

// The link must not change the address, which names the page.
document.querySelector('.skip').addEventListener('click', (event) => {
  event.preventDefault();
  at('main').focus();
});
at('not-started').remove();
await startSession();
ledgerSummary().then(
  ({ ledger }) => (at('ledger').textContent = ledger),
  () => {},
);
await Promise.all([startReceipts(), loadPeople()]);
addEventListener('hashchange', show);
addEventListener('identity', showMe);
addEventListener('trust', () => showTrust(at('trust-box'), show));
await Promise.all([showTrust(at('trust-box'), show), show()]);
setInterval(watch, 15000);
