// The period of the page of reports. It consists of whole days in UTC, and includes its last day.
import { dayOf, filterControls } from '../ui/filters.js';
import { environmentNames } from './registry.js';
import { h } from '../ui/ui.js';

/** @typedef {{from: string, until: string, environment: string}} Period */

/** @param {number} time */
export const dateText = (time) => new Date(time).toISOString().slice(0, 10);

/** The day after the period, which is the exclusive end that reports take. @param {Period} period */
export const endOf = ({ until }) => dateText(dayOf(until).until);

/** Says why a period is unusable, or returns ''. @param {Period} period */
export function periodFault({ from, until }) {
  if (!from || !until) return 'Choose a quarter, or both the first and the last day.';
  if (![from, until].every((day) => /^(19[7-9]\d|2\d{3})-/.test(day))) return 'Choose days between 1970 and 2999.';
  return from > until ? 'The last day must not be before the first day.' : '';
}

/** The quarters from the present one back to that of a time, at least one. @param {number} since @param {Date} now */
function quarters(since, now) {
  const found = [];
  for (let month = now.getUTCMonth() - (now.getUTCMonth() % 3); ; month -= 3) {
    const start = new Date(Date.UTC(now.getUTCFullYear(), month));
    found.push({
      text: `${start.getUTCFullYear()} Q${start.getUTCMonth() / 3 + 1}${found.length === 0 ? ' (not ended)' : ''}`,
      from: dateText(start.getTime()),
      until: dateText(Date.UTC(now.getUTCFullYear(), month + 3, 0)),
    });
    if (!(start.getTime() > since)) return found;
  }
}

/**
 * The form of the period. Without days in the address, it has the last quarter that has ended, if the ledger had begun.
 * @param {string[]} parts The decoded segments of the address. @param {number} begun The time of the genesis.
 * @param {number} now The server's time.
 */
export function periodForm(parts, begun, now) {
  const { given, input, select } = filterControls(parts);
  const choices = quarters(begun, new Date(now));
  const [from, until] = ['from', 'until'].map((name) => {
    const field = input(name, { type: 'date' });
    // The control drops an invalid date, and the page would pass off another period as that of the address.
    if (field.value !== given(name)) throw new Error(`'${given(name)}' in the address is not a date such as 2026-03-31`);
    return field;
  });
  const quarter = h.select(
    { id: 'quarter' },
    choices.map(({ text }) => h.option(text)),
    h.option({ disabled: true }, 'Other days'),
  );
  /** @param {(typeof choices)[number]} choice */
  const choose = (choice) => ([from.value, until.value] = [choice.from, choice.until]);
  function showQuarter() {
    const at = choices.findIndex((choice) => choice.from === from.value && choice.until === until.value);
    quarter.selectedIndex = at < 0 ? choices.length : at;
  }
  if (!from.value && !until.value) choose(choices[1] ?? choices[0]);
  showQuarter();
  quarter.addEventListener('input', () => choose(choices[quarter.selectedIndex]));
  for (const field of [from, until]) field.addEventListener('input', showQuarter);
  const environments = environmentNames().then((names) => names.map((name) => [name, name]));
  return h.form(
    { class: 'filters', 'aria-label': 'Period of the reports' },
    h.label('Quarter', quarter),
    h.label('First day (UTC)', from),
    h.label('Last day (UTC)', until),
    h.label('Environment', select('environment', 'All', environments)),
  );
}
