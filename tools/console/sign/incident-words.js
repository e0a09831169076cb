// What statement.js says about the events with which people respond to an incident.
import { word } from '../ui/words.js';

/** @type {Record<string, (name: string, payload: import('./encoder.js').Message) => string>} */
export const INCIDENT_ACTS = {
  base_model_status: (name, { status = '', cause }) =>
    status === 'BASE_STATUS_RELEASED'
      ? `release the base ${name} from a quarantine`
      : `give the base ${name} the status "${word(status)}"${cause ? ` on grounds of ${word(cause)}` : ''}`,
  dataset_quarantined: (name, { cause = '' }) => `quarantine the data set ${name} on grounds of ${word(cause)}`,
  dataset_released: (name) => `release the data set ${name} from a quarantine`,
  deployment_rolled_back: (name, { cause = '' }) => `record a rollback at the endpoint ${name}, with the cause "${word(cause)}"`,
  incident_updated: (name, { severity = '', status = '', report_digest: report }) =>
    `${report ? `attach a report to the incident ${name}, and give it` : `give the incident ${name}`} ` +
    `the status "${word(status)}" and the severity "${word(severity)}"`,
};

export const INCIDENT_MEANINGS = {
  dataset_quarantined:
    'Until the data set is released, no version that was trained on it can be approved. Such versions stop where the ' +
    'authority of this decision covers them or their declared inputs.',
  dataset_released: 'This ends one quarantine where the authority of this decision reaches. Other findings stay in force.',
  deployment_rolled_back:
    'This records that an earlier version is live again. It does not change what the endpoint serves: do that with ' +
    'your deployment tools. From feature level 9 on, a rollback for safety or fairness also stops the replaced version.',
  incident_updated: "The incident stays open. The policy can use an incident's severity to block approvals.",
};
