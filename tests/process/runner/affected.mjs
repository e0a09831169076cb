// affected.mjs MODULE: groups rows of `tally status` with the console's pages/affected.js. Each line of the input is a
// JSON list of rows that have an `id`. Prints the counts and the groups of each list as a line of JSON.
import { createInterface } from 'node:readline';

const { causesOf, extentOf, foldReplicas, refusalOf, shareText } = await import(process.argv[2]);

/** @param {{id: number}[]} rows */
const ids = (rows) => rows.map(({ id }) => id);

for await (const line of createInterface({ input: process.stdin })) {
  /** @type {any[]} */
  const rows = JSON.parse(line);
  const stopped = rows.filter((row) => !row.may_run);
  const causes = causesOf(stopped.map(refusalOf)).map((/** @type {any[]} */ cause) => ids(cause.map(({ row }) => row)));
  const folded = foldReplicas(rows).map(ids);
  console.log(JSON.stringify({ extent: extentOf(stopped), share: shareText(stopped, rows), causes, folded }));
}
