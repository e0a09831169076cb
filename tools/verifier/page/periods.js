// The periods that the page offers for a log. All days are in UTC.

/**
 * `first` and `last` are days such as 2026-03-31, and both belong to the period. The period of the whole log
 * ends with its last record, and not with that record's day.
 * @typedef {{group: 'Quarters' | 'Years' | 'Other', label: string, first: string, last: string, isWhole?: true}} Offer
 */

const DAY_MS = 24 * 60 * 60 * 1000;
const LATEST_MS = Date.UTC(9998, 0); // the times are not verified yet, and a date input has four digits
const YEARS_OFFERED = 30;
const QUARTER_MONTHS = ['January to March', 'April to June', 'July to September', 'October to December'];

/** @type {(ms: number) => string} */
const isoDay = (ms) => new Date(ms).toISOString().slice(0, 10);

/** @type {(start: Date) => string} */
const quarterOf = (start) => `${QUARTER_MONTHS[start.getUTCMonth() / 3]} ${start.getUTCFullYear()}`;

/** @type {(day: string) => string} */
export const dayAfter = (day) => isoDay(Date.parse(day) + DAY_MS);

/**
 * Lists the newest periods first, and suggests the last quarter that has ended, or else the one in progress.
 * @type {(firstMs: number, lastMs: number) => {offers: Offer[], suggested: Offer}}
 */
export function periodsOf(firstMs, lastMs) {
  const [begin, end] = [Math.min(firstMs, lastMs), lastMs].map((ms) => Math.min(ms, LATEST_MS));

  /** @type {(group: Offer['group'], months: number, nameOf: (start: Date) => string) => Offer[]} */
  function spans(group, months, nameOf) {
    const [year, month] = [new Date(end).getUTCFullYear(), new Date(end).getUTCMonth()];
    const startOf = (/** @type {number} */ back) => Date.UTC(year, month - (month % months) - back * months);
    const found = [];
    for (let back = 0; startOf(back - 1) > begin && back * months < 12 * YEARS_OFFERED; back++) {
      const label = nameOf(new Date(startOf(back))) + (back === 0 ? ' (the log ends earlier)' : '');
      found.push({ group, label, first: isoDay(startOf(back)), last: isoDay(startOf(back - 1) - DAY_MS) });
    }
    return found;
  }

  const quarters = spans('Quarters', 3, quarterOf);
  const years = spans('Years', 12, (start) => String(start.getUTCFullYear()));
  /** @type {Offer} */
  const whole = { group: 'Other', label: 'The whole log', first: isoDay(begin), last: isoDay(end), isWhole: true };
  return { offers: [...quarters, ...years, whole], suggested: quarters[1] ?? quarters[0] };
}
