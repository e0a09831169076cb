import java.io.ByteArrayOutputStream;
import java.security.MessageDigest;
import java.security.NoSuchAlgorithmException;
import java.util.Base64;
import java.util.HexFormat;

/** Short names for the standard library's operations on byte strings. */
final class Bytes {
  private Bytes() {}

  static byte[] concat(byte[]... parts) {
    var all = new ByteArrayOutputStream();
    for (byte[] part : parts) {
      all.writeBytes(part);
    }
    return all.toByteArray();
  }

  static byte[] sha256(byte[]... parts) throws NoSuchAlgorithmException {
    return MessageDigest.getInstance("SHA-256").digest(concat(parts));
  }

  static byte[] hex(String text) {
    return HexFormat.of().parseHex(text);
  }

  static byte[] base64(String text) {
    return Base64.getDecoder().decode(text);
  }

  static String toBase64(byte[] bytes) {
    return Base64.getEncoder().encodeToString(bytes);
  }
}
