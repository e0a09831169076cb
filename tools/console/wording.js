// The only module of the console that searches for a phrase. Every other decision uses a field.
// A signed record cannot gain a field, so the phrases in records are read here.

/**
 * Whether the client that recorded an evaluation warned that it may be about another model. The phrase is that of
 * lib/client/workflow/result_model.c. The server's field for it is no substitute, because the browser cannot verify it.
 * @param {{measured_model?: string}} payload
 */
export const warnsOfOtherModel = ({ measured_model: measured = '' }) => measured.includes(' (warning: ');
