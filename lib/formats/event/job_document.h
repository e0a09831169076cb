/* job_document - The document in which an event names the CI job that made it.
 *
 * It is a JSON object that a signer builds from the job's token (docs/reference/signer.md). An
 * event names it by a salted commitment, so it can be erased. Nodes accept commitments of any
 * kind at every feature level, and event_compare() ignores them. */
#ifndef EVENT_JOB_DOCUMENT_H
#define EVENT_JOB_DOCUMENT_H

/* The kind of the commitment. An event that a signer signs has exactly one of this kind. */
#define JOB_DOCUMENT_KIND "job"

enum { JOB_DOCUMENT_SIZE_MAX = 16 * 1024 }; /* in bytes */

#endif
