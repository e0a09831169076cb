// Registers an adapter through a gateway that it does not trust (docs/guides/gateway.md).
// It reads TALLY_GATEWAY (a URL), TALLY_TOKEN and TALLY_TRUST (a file) from the environment, and runs
// `tally adapter root`.
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { createPrivateKey, createPublicKey, sign } from 'node:crypto';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { create, fromBinary, toBinary } from '@bufbuild/protobuf';
import { EventSchema, Meaning, Rel } from './gen/event_pb.js';
import { RecordSchema, Verdict } from './gen/ledger_pb.js';
import { base64, sha256, Trust } from './trust.js';

const PKCS8_PREFIX = '302e020100300506032b657004220420';

/** The parts of the output of `tally adapter root --describe` that this program reads. */
interface Description {
  event: string;
  artifact: { inspection: { documents: { kind: string; content: string }[] } };
}

async function main(args: string[]): Promise<void> {
  assert([6, 7].includes(args.length), 'usage: register KEY_FILE ACTOR MODEL VERSION BASE DIR [AUTHOR]');
  // A service names as AUTHOR the person who started its job, or who is responsible for it.
  const [keyFile, actor, model, version, base, dir, author] = args;
  const trust = new Trust(process.env.TALLY_TRUST ?? '');
  const seed = /^seed (\w{64})/m.exec(readFileSync(keyFile, 'utf8'))?.[1];
  assert(seed, `${keyFile} is not an unencrypted Ed25519 key file`);
  const key = createPrivateKey({ key: Buffer.from(PKCS8_PREFIX + seed, 'hex'), format: 'der', type: 'pkcs8' });
  const publicKey = createPublicKey(key).export({ format: 'der', type: 'spki' }).subarray(-32);
  const folder = describe(dir);
  const subject = `model/${model}/version/${version}`;

  // 1. Get a draft, unless an earlier attempt stored one.
  const name = `${model}-${version}`;
  const fresh = !existsSync(`${name}.event`);
  let event: Buffer;
  if (fresh) {
    const draft = await post<{ event: string; expected: { verdict: string; why: string } }>('/v1/drafts', {
      command: 'register',
      actor,
      options: { model, version, base, authors: author },
      artifact: folder.artifact,
      accept: ['uninspected'],
      signers: [{ public_key: publicKey.toString('hex') }],
    });
    assert(draft.expected.verdict === 'allow', `the ledger would deny the event: ${draft.expected.why}`);
    event = base64(draft.event);
  } else {
    event = readFileSync(`${name}.event`);
  }

  // 2. Encode the intent and compare the bytes, which also refuses unknown fields. Three values
  // come from the draft: the id, the time, and a hash that the ledger checks against the base.
  const { eventId, claimedTimeMs, refs, commitments, payload: drafted } = fromBinary(EventSchema, event);
  assert(!fresh || Math.abs(Date.now() - Number(claimedTimeMs)) < 300_000, "the draft's time differs from this machine's clock");
  const { artifacts, payload } = fromBinary(EventSchema, base64(folder.event));
  assert(payload.case === 'versionRegistered');
  payload.value.baseModel = `base/${base}`;
  // The gateway also adds the authors of known weights. A named author only loses permissions.
  payload.value.authors = drafted.case === 'versionRegistered' ? drafted.value.authors : [];
  assert(!author || payload.value.authors.includes(`principal/${author}`), 'the draft differs from the intent');
  const intent = create(EventSchema, {
    schema: 1,
    ledgerId: trust.ledgerId,
    eventId,
    claimedTimeMs,
    subject,
    actor: `principal/${actor}`,
    requiredSigners: [{ keyId: sha256('tally/key/v1\x00', publicKey), meaning: Meaning.AUTHOR }],
    artifacts,
    refs: [{ rel: Rel.BASE, eventHash: refs[0]?.eventHash }],
    // A gateway without a document store commits to no documents.
    commitments: commitments.length > 0 ? commit(folder, subject, claimedTimeMs) : [],
    payload,
  });
  assert(event.equals(toBinary(EventSchema, intent)), 'the draft differs from the intent');

  // 3. Store the bytes, so that a retry sends the same event.
  if (fresh) {
    writeFileSync(`${name}.event`, event, { flag: 'wx', flush: true });
  }

  // 4. Sign the event as a batch of one, and send it.
  const message = [Buffer.from('tally/sign/v1\n'), trust.ledgerId, integer(Meaning.AUTHOR, 1), integer(1, 8), sha256('\x00', event)];
  const signature = sign(null, Buffer.concat(message), key);
  const { outcomes } = await post<{ outcomes: { receipt: string }[] }>('/v1/batches', {
    events: [event.toString('base64')],
    signatures: [{ public_key: publicKey.toString('hex'), signature: signature.toString('hex') }],
  });

  // 5. Verify the receipt, and that its record contains these bytes and the verdict "allow".
  const { index, body } = fromBinary(RecordSchema, trust.verify(outcomes[0].receipt));
  assert(body.case === 'event' && event.equals(body.value.event), 'the receipt is for another event');
  assert(body.value.decision?.verdict === Verdict.ALLOW, 'the event was denied');
  writeFileSync(`${name}.tlog-proof`, outcomes[0].receipt);
  console.log(`record ${index}: allowed; receipt in ${name}.tlog-proof`);
}

/** Returns the commitments to a folder's documents, whose salts are derived from its list of files. */
function commit(folder: Description, subject: string, timeMs: bigint): { kind: string; hash: Buffer }[] {
  const { documents } = folder.artifact.inspection;
  const list = documents.find(({ kind }) => kind === 'file_list');
  assert(list, 'the folder has too many files');
  return documents.map(({ kind, content }) => {
    const salt = sha256(`tally/folder-salt/v1 ${subject} ${timeMs} ${kind}\x00`, base64(list.content));
    return { kind, hash: sha256('tally/commitment/v1\x00', salt, base64(content)) };
  });
}

/** Returns what `tally register` would record about a folder. */
function describe(dir: string): Description {
  const args = ['adapter', 'root', '--describe=version', '--', dir];
  return JSON.parse(execFileSync('tally', args, { encoding: 'utf8', maxBuffer: Infinity }));
}

/** Encodes an unsigned big-endian integer. */
function integer(value: number, bytes: number): Buffer {
  return Buffer.from(value.toString(16).padStart(2 * bytes, '0'), 'hex');
}

async function post<Result>(path: string, body: object): Promise<Result> {
  const response = await fetch(process.env.TALLY_GATEWAY + path, {
    method: 'POST',
    headers: { 'Content-Type': 'application/json', Authorization: `Bearer ${process.env.TALLY_TOKEN}` },
    body: JSON.stringify(body),
    signal: AbortSignal.timeout(60_000),
  });
  const text = await response.text();
  assert(response.status === 200, `${path}: status ${response.status}: ${text}`);
  return JSON.parse(text);
}

main(process.argv.slice(2)).catch((error: Error) => {
  console.error(error.message);
  process.exitCode = 1;
});
