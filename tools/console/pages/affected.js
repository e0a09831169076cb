// Counts and groups the rows of `tally status`, which has a row for each deployment, replica and alias. Every count here is
// of distinct things, and grouping drops no row. lib/auditor/status/overview_summary.c groups in the same way.
import { groupsOf } from '../ui/groups.js';

/** @typedef {any} Row */
/** @typedef {{models: number, versions: number, unregistered: number, places: number}} Extent */
/**
 * One reason for which a row is listed.
 * @typedef {object} Mention
 * @property {Row} row
 * @property {string} type The reason of a no, or the type of a warning.
 * @property {string} why
 * @property {number} index The record that causes it, or 0.
 * @property {number} [ended] The deadline that has ended the yes, in milliseconds since 1970, or 0.
 */

/** "model/scorer", or "" for an unregistered artifact. @param {Row} row @returns {string} */
export const modelOf = (row) => row.version.split('/').slice(0, 2).join('/');

/** @param {Row} row @returns {string} */
export const artifactOf = (row) => row.version || row.manifest_root;

/** A place is an endpoint, or an alias of a model in an environment. @param {Row} row @returns {string} */
export const placeOf = (row) => row.endpoint || `${modelOf(row)}@${row.alias} ${row.environment}`;

/** @param {Row[]} rows @returns {string[]} */
export const replicasOf = (rows) => [...new Set(rows.map((row) => row.replica).filter(Boolean))];

/** @param {Row[]} rows @returns {Extent} */
export function extentOf(rows) {
  const known = rows.filter((row) => row.version);
  const versions = groupsOf(known, artifactOf).length;
  return {
    models: groupsOf(known, modelOf).length,
    versions,
    unregistered: groupsOf(rows, artifactOf).length - versions,
    places: groupsOf(rows, placeOf).length,
  };
}

/** @param {number} count @param {string} noun */
const some = (count, noun) => `${count.toLocaleString('en')} ${noun}${count === 1 ? '' : 's'}`;

/** "scorer 5", "2 versions of scorer", "2 models" or "3 versions of 2 models". @param {Row[]} rows They have versions. */
function versionsText(rows) {
  const { models, versions } = extentOf(rows);
  const [, model, , number] = rows[0].version.split('/');
  if (versions === 1) return `${model} ${number}`;
  if (versions === models) return some(models, 'model');
  return `${some(versions, 'version')} of ${models === 1 ? model : some(models, 'model')}`;
}

/** "at north", or "at 3 endpoints and behind the alias champion". @param {Row[]} rows */
function placesText(rows) {
  const places = groupsOf(rows, placeOf).map(([row]) => row);
  const [endpoints, aliases] = [true, false].map((has) => places.filter((row) => Boolean(row.endpoint) === has));
  const parts = [
    endpoints.length === 1 && `at ${endpoints[0].endpoint.replace('endpoint/', '')}`,
    endpoints.length > 1 && `at ${some(endpoints.length, 'endpoint')}`,
    aliases.length === 1 && `behind the alias ${aliases[0].alias}`,
    aliases.length > 1 && `behind ${aliases.length.toLocaleString('en')} aliases`,
  ];
  return parts.filter(Boolean).join(' and ');
}

/** "scorer 5 at north", or "3 versions of 2 models and 1 unregistered artifact at 4 endpoints". @param {Row[]} rows */
export function extentText(rows) {
  const [known, { unregistered }] = [rows.filter((row) => row.version), extentOf(rows)];
  const parts = [known.length > 0 && versionsText(known), unregistered > 0 && some(unregistered, 'unregistered artifact')];
  return `${parts.filter(Boolean).join(' and ')} ${placesText(rows)}`;
}

/** "2 of 5 serving models and 1 unregistered artifact". @param {Row[]} rows @param {Row[]} all */
export function shareText(rows, all) {
  const { models, unregistered } = extentOf(rows);
  const parts = [
    models > 0 && `${models.toLocaleString('en')} of ${some(extentOf(all).models, 'serving model')}`,
    unregistered > 0 && some(unregistered, 'unregistered artifact'),
  ];
  return parts.filter(Boolean).join(' and ');
}

/** @param {Row} row @returns {Mention} */
export const refusalOf = (row) => ({
  row,
  type: row.reason,
  why: row.why,
  index: row.cause?.record ?? 0,
  ended: row.cause?.deadline_ms ?? 0,
});

/** @param {Row} row @returns {Mention[]} */
export const mentionsOfWarnings = (row) =>
  row.warnings.map((/** @type {any} */ { type, text, index }) => ({ row, type, why: text, index: index ?? 0 }));

/**
 * Groups by cause, beginning with the one that affects most models. A record that concerns several models is a cause of
 * its own, and the other mentions of one type share a group.
 * @param {Mention[]} mentions @returns {Mention[][]}
 */
export function causesOf(mentions) {
  const recordOf = (/** @type {Mention} */ { type, index }) => `${type} ${index}`;
  const models = (/** @type {Mention[]} */ group) => extentOf(group.map(({ row }) => row)).models;
  const shared = new Set(
    groupsOf(mentions, recordOf)
      .filter((group) => group[0].index > 0 && models(group) > 1)
      .map(([first]) => recordOf(first)),
  );
  return groupsOf(mentions, (one) => (shared.has(recordOf(one)) ? recordOf(one) : one.type))
    .map((group) => ({ group, size: models(group) }))
    .sort((a, b) => b.size - a.size)
    .map(({ group }) => group);
}

/** Joins the rows of one artifact at one place that have the same answer. @param {Row[]} rows @returns {Row[][]} */
export const foldReplicas = (rows) =>
  groupsOf(rows, (row) => [artifactOf(row), placeOf(row), row.may_run, row.why, mentionsOfWarnings(row).map(({ why }) => why)]);

/** The row that stands for folded ones: a deployment, if there is one. @param {Row[]} rows @returns {Row} */
export const leadOf = (rows) =>
  rows.find((row) => row.how === 'live') ?? rows.find((row) => row.how === 'rollout') ?? rows[0];
