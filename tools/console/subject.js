// One thing that records are about: a data set, an endpoint, a person. Its story, and the proof that a node
// left nothing out of it.
import { askJson, backwards, every } from './api.js';
import { Refused } from './bytes.js';
import { h } from './dom.js';
import { checkComplete, trustNow } from './receipts.js';
import { recordList } from './records.js';
import { moment, versionName } from './words.js';

const STORY_MAX = 5000; // records that are fetched to see whether they are all

// Are all records about exactly this subject among the rows, which begin with the newest?
async function tellComplete(place, subject, rows) {
  try {
    const own = rows.filter((row) => row.subject === subject || row.index === 0).reverse();
    const { records, time } = await checkComplete(subject, own);
    place.replaceChildren(
      h.span({ class: 'mark proven' }, 'complete'),
      ` The ledger had ${records} ${records === 1 ? 'record' : 'records'} about this subject at `,
      moment(time),
      ', and all of them are listed here.',
    );
  } catch (error) {
    if (error instanceof Refused && error.kind !== 'STALE')
      place.replaceWith(
        h.div({ class: 'verdict bad', role: 'alert' }, h.h3('This history is incomplete.'), h.p(`${error.message}.`)),
      );
    else place.textContent = `Could not verify that this history is complete: ${error.message}`;
  }
}

// A line that says whether `rows`, newest first, are all records about exactly this subject.
export function completeness(subject, rows) {
  const place = h.p({ class: 'quiet', role: 'status' });
  if (trustNow()) tellComplete(place, subject, rows);
  return place;
}

async function story(subject) {
  const place = h.p({ class: 'quiet', role: 'status' });
  const { events } = await askJson('subject', { subject });
  if (events > STORY_MAX) {
    place.textContent = `This history is too long to verify here. To check that it is complete, run 'tally log --complete --subject=${subject}'.`;
    return [place, recordList(backwards({ subject }))];
  }
  const rows = await every({ subject });
  return [completeness(subject, rows), recordList([{ rows, from: 0 }])];
}

export async function subjectPage(subject) {
  return [h.h1(versionName(subject)), h.h2('History'), await story(subject)];
}
