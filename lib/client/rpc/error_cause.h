/* error_cause - Tells apart the errors of a node that share a code, so that a client need not
 * read the message. The values are those of Response.error_cause in proto/rpc.proto. */
#ifndef RPC_ERROR_CAUSE_H
#define RPC_ERROR_CAUSE_H

/* A newer node may send further values, which a client treats like RPC_ERROR_OTHER. */
enum rpc_error_cause {
    RPC_ERROR_UNSTATED, /* a success; an error is sent with RPC_ERROR_OTHER instead */
    RPC_ERROR_OTHER,
    RPC_ERROR_UNCHECKED,       /* TALLY_E_NOT_LEADER: the node cannot check the certificate */
    RPC_ERROR_DENIAL_LIMIT,    /* TALLY_E_SIGNERS: the limit on recorded denials is reached */
    RPC_ERROR_AWAITS_OPERATOR, /* TALLY_E_BUSY: the credential waits for a server's operator */
};

#endif
