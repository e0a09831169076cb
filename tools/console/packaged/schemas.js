// The schemas with which the console decodes records. tools/console.cmake bundles this module with their texts.
// @ts-expect-error Only the build can import a text.
import event from '../../../proto/event.proto';
// @ts-expect-error Only the build can import a text.
import ledger from '../../../proto/ledger.proto';

/** @type {string[]} */
export const SCHEMAS = [event, ledger];
