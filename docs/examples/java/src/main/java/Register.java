import static java.nio.charset.StandardCharsets.UTF_8;
import static java.nio.file.StandardOpenOption.CREATE_NEW;
import static java.nio.file.StandardOpenOption.SYNC;

import com.google.gson.Gson;
import com.google.gson.JsonObject;
import com.google.gson.JsonParser;
import com.google.protobuf.ByteString;
import java.net.URI;
import java.net.http.HttpClient;
import java.net.http.HttpRequest;
import java.net.http.HttpResponse;
import java.nio.ByteBuffer;
import java.nio.file.Files;
import java.nio.file.Path;
import java.security.KeyFactory;
import java.security.Signature;
import java.security.spec.EdECPrivateKeySpec;
import java.security.spec.NamedParameterSpec;
import java.time.Duration;
import java.util.Arrays;
import java.util.HexFormat;
import java.util.List;
import java.util.Map;
import java.util.regex.Pattern;
import tally.EventOuterClass.*;
import tally.Ledger;

/**
 * Registers an adapter through a gateway that it does not trust (docs/guides/gateway.md).
 * It reads TALLY_GATEWAY (a URL), TALLY_TOKEN and TALLY_TRUST (a file) from the environment, and runs
 * `tally adapter root`.
 */
public final class Register {
  private static final HexFormat HEX = HexFormat.of();

  private Register() {}

  public static void main(String[] args) throws Exception {
    Trust.require(args.length == 6, "usage: register KEY_FILE ACTOR MODEL VERSION BASE DIR");
    String keyFile = args[0], actor = args[1], model = args[2], version = args[3], base = args[4];
    var trust = new Trust(Path.of(System.getenv("TALLY_TRUST")));
    var seed = Pattern.compile("(?m)^seed (\\w{64})").matcher(Files.readString(Path.of(keyFile)));
    Trust.require(seed.find(), keyFile + " is not an unencrypted Ed25519 key file");
    var key = KeyFactory.getInstance("Ed25519")
        .generatePrivate(new EdECPrivateKeySpec(NamedParameterSpec.ED25519, Bytes.hex(seed.group(1))));
    String vkey = Files.readString(Path.of(keyFile + ".pub")).strip(); // name+id+base64(type, public key)
    byte[] publicKey = Arrays.copyOfRange(Bytes.base64(vkey.split("\\+", 3)[2]), 1, 33);
    JsonObject folder = describe(args[5]), weights = folder.getAsJsonObject("weights");
    String root = folder.get("manifest_root").getAsString(), behaviour = folder.get("behaviour").getAsString();
    boolean pickle = folder.getAsJsonArray("files").asList().stream().anyMatch(
        file -> file.getAsJsonObject().get("path").getAsString().matches(".*\\.(bin|ckpt|pickle|pkl|pt|pth)"));

    // 1. Get a draft, unless an earlier attempt stored one.
    String name = model + "-" + version;
    Path stored = Path.of(name + ".event");
    boolean fresh = !Files.exists(stored);
    byte[] event;
    if (fresh) {
      JsonObject response = post("/v1/drafts", Map.of("command", "register", "actor", actor,
          "options", Map.of("model", model, "version", version, "base", base),
          "artifact", Map.of("manifest_root", root, "weights", weights, "behaviour", behaviour, "pickle", pickle),
          "signers", List.of(Map.of("public_key", HEX.formatHex(publicKey)))));
      JsonObject expected = response.getAsJsonObject("expected");
      Trust.require(expected.get("verdict").getAsString().equals("allow"),
          "the ledger would deny the event: " + expected.get("why"));
      event = Bytes.base64(response.get("event").getAsString());
    } else {
      event = Files.readAllBytes(stored);
    }

    // 2. Encode the intent and compare the bytes, which also refuses unknown fields. Three values
    // come from the draft: the id, the time, and a hash that the ledger checks against the base.
    Event draft = Event.parseFrom(event);
    Trust.require(draft.getRefsCount() == 1, "the draft differs from the intent");
    var artifact = Artifact.newBuilder().setRole("adapter").setManifestRoot(ByteString.fromHex(root));
    for (String rank : List.of("primary", "secondary")) {
      for (var digest : weights.getAsJsonArray(rank)) {
        artifact.addAliases(Alias.newBuilder().setKind("weights-" + rank).setDigest(ByteString.fromHex(digest.getAsString())));
      }
    }
    artifact.addAliases(Alias.newBuilder().setKind("behaviour").setDigest(ByteString.fromHex(behaviour)));
    Event intent = Event.newBuilder()
        .setSchema(1).setLedgerId(ByteString.copyFrom(trust.ledgerId))
        .setEventId(draft.getEventId()).setClaimedTimeMs(draft.getClaimedTimeMs())
        .setSubject("model/" + model + "/version/" + version)
        .setActor("principal/" + actor)
        .addRequiredSigners(RequiredSigner.newBuilder().setMeaning(Meaning.MEANING_AUTHOR)
            .setKeyId(ByteString.copyFrom(Bytes.sha256("tally/key/v1\0".getBytes(UTF_8), publicKey))))
        .addArtifacts(artifact)
        .addRefs(Ref.newBuilder().setRel(Rel.REL_BASE).setEventHash(draft.getRefs(0).getEventHash()))
        .setVersionRegistered(VersionRegistered.newBuilder().setKind(VersionKind.VERSION_KIND_ADAPTER)
            .setBaseModel("base/" + base).setPickle(pickle))
        .build();
    Trust.require(Arrays.equals(intent.toByteArray(), event), "the draft differs from the intent");

    // 3. Store the bytes, so that a retry sends the same event.
    if (fresh) {
      long now = System.currentTimeMillis(), claimed = draft.getClaimedTimeMs();
      Trust.require(now - 300_000 < claimed && claimed < now + 300_000,
          "the draft's time differs from this machine's clock");
      Files.write(stored, event, CREATE_NEW, SYNC);
    }

    // 4. Sign the event as a batch of one, and send it.
    Signature signer = Signature.getInstance("Ed25519");
    signer.initSign(key);
    signer.update(ByteBuffer.allocate(87).put("tally/sign/v1\n".getBytes(UTF_8)).put(trust.ledgerId)
        .put((byte) Meaning.MEANING_AUTHOR_VALUE).putLong(1).put(Bytes.sha256(new byte[] {0}, event)).array());
    JsonObject batch = post("/v1/batches", Map.of("events", List.of(Bytes.toBase64(event)), "signatures",
        List.of(Map.of("public_key", HEX.formatHex(publicKey), "signature", HEX.formatHex(signer.sign())))));

    // 5. Verify the receipt, and that its record contains these bytes and the verdict "allow".
    String receipt = batch.getAsJsonArray("outcomes").get(0).getAsJsonObject().get("receipt").getAsString();
    Ledger.Record record = Ledger.Record.parseFrom(trust.verify(receipt));
    Trust.require(Arrays.equals(record.getEvent().getEvent().toByteArray(), event), "the receipt is for another event");
    Trust.require(record.getEvent().getDecision().getVerdict() == Ledger.Verdict.VERDICT_ALLOW, "the event was denied");
    Files.writeString(Path.of(name + ".tlog-proof"), receipt);
    System.out.println("record " + record.getIndex() + ": allowed; receipt in " + name + ".tlog-proof");
  }

  /** Returns the manifest root, the weight digests and the files of a folder. */
  private static JsonObject describe(String dir) throws Exception {
    Process tally = new ProcessBuilder("tally", "adapter", "root", "--json", "--files", "--", dir)
        .redirectError(ProcessBuilder.Redirect.INHERIT).start();
    String output = new String(tally.getInputStream().readAllBytes(), UTF_8);
    Trust.require(tally.waitFor() == 0, dir + " cannot be read");
    return JsonParser.parseString(output).getAsJsonObject();
  }

  private static JsonObject post(String path, Map<String, Object> body) throws Exception {
    HttpRequest request = HttpRequest.newBuilder(URI.create(System.getenv("TALLY_GATEWAY") + path))
        .header("Content-Type", "application/json")
        .header("Authorization", "Bearer " + System.getenv("TALLY_TOKEN"))
        .version(HttpClient.Version.HTTP_1_1).timeout(Duration.ofMinutes(1))
        .POST(HttpRequest.BodyPublishers.ofString(new Gson().toJson(body))).build();
    HttpResponse<String> response = HttpClient.newHttpClient().send(request, HttpResponse.BodyHandlers.ofString());
    Trust.require(response.statusCode() == 200, path + ": status " + response.statusCode() + ": " + response.body());
    return JsonParser.parseString(response.body()).getAsJsonObject();
  }
}
