#include "crypto/md5.h"

#include <openssl/err.h>
#include <openssl/evp.h>

bool md5_checksum(struct bytes data, uint8_t ret_checksum[MD5_BYTES])
{
    if (EVP_Digest(data.data, data.size, ret_checksum, NULL, EVP_md5(), NULL) == 1) return true;
    ERR_clear_error();
    return false;
}
