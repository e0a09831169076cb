/* withdrawal_text - How the answer for a withdrawn approval begins.
 *
 * That answer has the same code and reason as one for a version that was never approved, so a
 * gate recognises it by this text. Released nodes send the text, so do not reword it. */
#ifndef ELIGIBILITY_WITHDRAWAL_TEXT_H
#define ELIGIBILITY_WITHDRAWAL_TEXT_H

#define WITHDRAWAL_TEXT "not approved for this environment: the approval of "

#endif
