// The search page. It indexes the manual's sections with MiniSearch, and lists those that contain every word of the
// query. This is a classic script, because browsers do not load modules from disk.
'use strict';

/** @typedef {{address: string, page: string, title: string, text: string}} Section */

const RESULTS_MAX = 50;
const EXCERPT_LENGTH = 260;
const EXCERPT_LEAD = 80;

/** @type {Section[]} */
const sections = Reflect.get(window, 'manualSections');
const SearchIndex = Reflect.get(window, 'MiniSearch');
const queryField = /** @type {HTMLInputElement} */ (document.getElementById('search-query'));
const statusLine = /** @type {HTMLElement} */ (document.getElementById('search-status'));
const resultList = /** @type {HTMLElement} */ (document.getElementById('search-results'));
const index = new SearchIndex({ fields: ['title', 'page', 'text'], tokenize: wordsOf });

/** @param {string} text */
function wordsOf(text) {
  return text.match(/[\p{L}\p{N}]+/gu) ?? [];
}

/**
 * Ranks a section higher if it has the query as typed, because names such as `--dry-run` consist of common words.
 * @param {Section} section
 * @param {string} query in lower case
 */
function exactness(section, query) {
  const title = section.title.toLowerCase();
  if (title === `tally ${query}`) return 3;
  if (title === query) return 2;
  return title.includes(query) || section.text.toLowerCase().includes(query) ? 1 : 0;
}

/**
 * Returns the text around the query, or else around the first matching word, with the matches marked.
 * @param {string} text
 * @param {string} query in lower case
 * @param {string[]} terms the matching words, which have only letters and digits
 */
function excerpt(text, query, terms) {
  const literal = query.replace(/[\\^$.*+?()[\]{}|]/g, '\\$&');
  const pattern = new RegExp(text.toLowerCase().includes(query) ? `(${literal})` : `\\b(${terms.join('|')})\\b`, 'i');
  const start = text.lastIndexOf(' ', text.search(pattern) - EXCERPT_LEAD) + 1;
  const end = text.indexOf(' ', start + EXCERPT_LENGTH);
  const shown = (start > 0 ? '… ' : '') + (end < 0 ? text.slice(start) : `${text.slice(start, end)} …`);
  const paragraph = document.createElement('p');
  shown.split(pattern).forEach((part, position) => {
    paragraph.append(position % 2 ? Object.assign(document.createElement('mark'), { textContent: part }) : part);
  });
  return paragraph;
}

/** @param {number} count */
function summary(count) {
  if (count === 0) return 'No section contains all of these words.';
  if (count === 1) return 'One section matches.';
  return `${count} sections match.` + (count > RESULTS_MAX ? ` These are the first ${RESULTS_MAX}.` : '');
}

function showResults() {
  const query = queryField.value.trim().toLowerCase();
  const options = { combineWith: 'AND', prefix: true, boost: { title: 4, page: 2 } };
  /** @type {{id: number, terms: string[]}[]} */
  let matches = index.search(query, options);
  if (matches.length === 0) matches = index.search(query, { ...options, fuzzy: 0.2 });
  const ranked = matches.map((match) => ({ ...match, rank: exactness(sections[match.id], query) }));
  ranked.sort((a, b) => b.rank - a.rank);

  resultList.replaceChildren();
  for (const { id, terms } of ranked.slice(0, RESULTS_MAX)) {
    const { address, page, title, text } = sections[id];
    const link = document.createElement('a');
    link.href = address;
    link.textContent = page === title ? page : `${page} › ${title}`;
    resultList.appendChild(document.createElement('li')).append(link, excerpt(text, query, terms));
  }
  statusLine.textContent = query ? summary(matches.length) : 'Type a word, a command, an option or an error code.';
}

queryField.value = new URLSearchParams(location.search).get('q') ?? '';
queryField.focus();
statusLine.textContent = 'Searching…';
index.addAllAsync(sections.map((section, id) => ({ ...section, id })), { chunkSize: 300 }).then(() => {
  showResults();
  queryField.addEventListener('input', () => {
    showResults();
    history.replaceState(null, '', `?${new URLSearchParams({ q: queryField.value })}`);
  });
});
