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
import java.util.HashMap;
import java.util.HexFormat;
import java.util.LinkedHashMap;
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
    Trust.require(args.length == 6 || args.length == 7,
        "usage: register KEY_FILE ACTOR MODEL VERSION BASE DIR [AUTHOR]");
    String keyFile = args[0], actor = args[1], model = args[2], version = args[3], base = args[4];
    // A service names as AUTHOR the person who started its job, or who is responsible for it.
    String author = args.length == 7 ? args[6] : null;
    var options = new HashMap<>(Map.of("model", model, "version", version, "base", base));
    if (author != null) {
      options.put("authors", author);
    }
    var trust = new Trust(Path.of(System.getenv("TALLY_TRUST")));
    var seed = Pattern.compile("(?m)^seed (\\w{64})").matcher(Files.readString(Path.of(keyFile)));
    Trust.require(seed.find(), keyFile + " is not an unencrypted Ed25519 key file");
    var key = KeyFactory.getInstance("Ed25519")
        .generatePrivate(new EdECPrivateKeySpec(NamedParameterSpec.ED25519, Bytes.hex(seed.group(1))));
    String vkey = Files.readString(Path.of(keyFile + ".pub")).strip(); // name+id+base64(type, public key)
    byte[] publicKey = Arrays.copyOfRange(Bytes.base64(vkey.split("\\+", 3)[2]), 1, 33);
    JsonObject folder = describe(args[5]), artifact = folder.getAsJsonObject("artifact");

    // 1. Get a draft, unless an earlier attempt stored one.
    String name = model + "-" + version;
    Path stored = Path.of(name + ".event");
    boolean fresh = !Files.exists(stored);
    byte[] event;
    if (fresh) {
      JsonObject response = post("/v1/drafts", Map.of("command", "register", "actor", actor,
          "options", options,
          "artifact", artifact, "accept", List.of("uninspected"),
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
    long now = System.currentTimeMillis(), claimed = draft.getClaimedTimeMs();
    Trust.require(!fresh || (now - 300_000 < claimed && claimed < now + 300_000),
        "the draft's time differs from this machine's clock");
    Event.Builder intent = Event.parseFrom(Bytes.base64(folder.get("event").getAsString())).toBuilder()
        .setSchema(1).setLedgerId(ByteString.copyFrom(trust.ledgerId))
        .setEventId(draft.getEventId()).setClaimedTimeMs(draft.getClaimedTimeMs())
        .setSubject("model/" + model + "/version/" + version)
        .setActor("principal/" + actor)
        .addRequiredSigners(RequiredSigner.newBuilder().setMeaning(Meaning.MEANING_AUTHOR)
            .setKeyId(ByteString.copyFrom(Bytes.sha256("tally/key/v1\0".getBytes(UTF_8), publicKey))))
        .addRefs(Ref.newBuilder().setRel(Rel.REL_BASE).setEventHash(draft.getRefs(0).getEventHash()));
    // The gateway also adds the authors of known weights. A named author only loses permissions.
    List<String> authors = draft.getVersionRegistered().getAuthorsList();
    Trust.require(author == null || authors.contains("principal/" + author), "the draft differs from the intent");
    intent.getVersionRegisteredBuilder().setBaseModel("base/" + base).addAllAuthors(authors);
    if (draft.getCommitmentsCount() > 0) { // a gateway without a document store commits to no documents
      commit(artifact, intent);
    }
    Trust.require(Arrays.equals(intent.build().toByteArray(), event), "the draft differs from the intent");

    // 3. Store the bytes, so that a retry sends the same event.
    if (fresh) {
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

  /** Adds the commitments to a folder's documents, whose salts are derived from its list of files. */
  private static void commit(JsonObject artifact, Event.Builder event) throws Exception {
    var documents = new LinkedHashMap<String, byte[]>();
    for (var item : artifact.getAsJsonObject("inspection").getAsJsonArray("documents")) {
      JsonObject document = item.getAsJsonObject();
      documents.put(document.get("kind").getAsString(), Bytes.base64(document.get("content").getAsString()));
    }
    Trust.require(documents.containsKey("file_list"), "the folder has too many files");
    for (String kind : documents.keySet()) {
      String label = "tally/folder-salt/v1 " + event.getSubject() + " " + event.getClaimedTimeMs() + " " + kind + "\0";
      byte[] salt = Bytes.sha256(label.getBytes(UTF_8), documents.get("file_list"));
      byte[] hash = Bytes.sha256("tally/commitment/v1\0".getBytes(UTF_8), salt, documents.get(kind));
      event.addCommitments(Commitment.newBuilder().setKind(kind).setHash(ByteString.copyFrom(hash)));
    }
  }

  /** Returns what `tally register` would record about a folder. */
  private static JsonObject describe(String dir) throws Exception {
    Process tally = new ProcessBuilder("tally", "adapter", "root", "--describe=version", "--", dir)
        .redirectError(ProcessBuilder.Redirect.INHERIT).start();
    String output = new String(tally.getInputStream().readAllBytes(), UTF_8);
    Trust.require(tally.waitFor() == 0, dir + " cannot be registered");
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
