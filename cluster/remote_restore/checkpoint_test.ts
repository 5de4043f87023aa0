import { runToCompletion } from "../../lib/async/steps.ts";
import { StoreError } from "../../lib/object_store/object_store.ts";
import { assert, assertEquals, assertThrows } from "../../lib/testing/assert.ts";
import { SeededRandom } from "../../lib/testing/seeded_random.ts";
import {
  encodeMetadataRecord,
  type MetadataRecord,
  metadataRecord,
} from "../../protocol/metadata_records/mod.ts";
import { BatchCipher, KEYLESS } from "../../storage/encryption/batch_cipher.ts";
import { TEST_CIPHER } from "../../storage/testing/test_cipher.ts";
import { applyRecords } from "../image/apply.ts";
import { imageRecords } from "../image/image_records.ts";
import { incarnationRecords } from "../image/incarnation.ts";
import { ConfigResourceType, EMPTY_IMAGE, type MetadataImage } from "../image/metadata_image.ts";
import { checkpointKey, decodeCheckpoint, encodeCheckpoint } from "./checkpoint.ts";

const SECRET = "correct horse battery staple";

const brokerConfig = (name: string, value: string) =>
  metadataRecord("ConfigRecord", 0, {
    resourceType: ConfigResourceType.BROKER,
    resourceName: "1",
    name,
    value,
  });

/** The quotas fill several batches. */
const PUBLIC: readonly MetadataRecord[] = [
  ...incarnationRecords({ lineage: "first", generation: 2 }),
  brokerConfig("log.retention.ms", "1000"),
  ...Array.from({ length: 3000 }, (_, i) =>
    metadataRecord("ClientQuotaRecord", 0, {
      entity: [{ entityType: "user", entityName: `user-${i}` }],
      key: "producer_byte_rate",
      value: i,
    })),
];

const SECRETS: readonly MetadataRecord[] = [
  brokerConfig("listener.name.internal.ssl.key.password", SECRET),
  brokerConfig("plugin.token", SECRET),
  metadataRecord("UserScramCredentialRecord", 0, {
    name: "alice",
    mechanism: 1,
    storedKey: new TextEncoder().encode(SECRET),
  }),
  metadataRecord("DelegationTokenRecord", 0, { tokenId: SECRET }),
];

const imageOf = (records: readonly MetadataRecord[]) =>
  applyRecords(EMPTY_IMAGE, records, 7, 1).image;
const IMAGE = imageOf([...PUBLIC, ...SECRETS]);
const encode = (cipher: BatchCipher) => runToCompletion(encodeCheckpoint(IMAGE, cipher, 1234));
const contentOf = (image: MetadataImage) =>
  Array.from(imageRecords(image), (record) => encodeMetadataRecord(record).toHex()).sort();

function decode(bytes: Uint8Array, cipher: BatchCipher) {
  const checkpoint = runToCompletion(decodeCheckpoint("key", bytes, cipher));
  return { ...checkpoint, image: contentOf(checkpoint.image) };
}

const PUBLIC_CONTENT = contentOf(imageOf(PUBLIC));
const revealsSecret = (bytes: Uint8Array) => new TextDecoder().decode(bytes).includes(SECRET);

Deno.test("checkpoint: secrets are encrypted, and everything else is readable without the key", () => {
  const bytes = encode(TEST_CIPHER);
  assertEquals(revealsSecret(bytes), false);
  const summary = { key: "key", createdMs: 1234, omittedSecrets: 0, secretsKeyId: "a" };
  assertEquals(decode(bytes, TEST_CIPHER), {
    ...summary,
    image: contentOf(IMAGE),
    isKeyMissing: false,
  });
  assertEquals(decode(bytes, KEYLESS), { ...summary, image: PUBLIC_CONTENT, isKeyMissing: true });
  const other = new BatchCipher(new SeededRandom(1))
    .use({ byId: new Map([["a", new Uint8Array(32)]]), currentId: "a" });
  assertThrows(() => decode(bytes, other), StoreError, "original value of encryption key a");
});

Deno.test("checkpoint: a node without a key omits the secrets and counts them", () => {
  const bytes = encode(KEYLESS);
  assertEquals(revealsSecret(bytes), false);
  const { image, omittedSecrets, secretsKeyId } = decode(bytes, TEST_CIPHER);
  assertEquals([image, omittedSecrets, secretsKeyId], [PUBLIC_CONTENT, SECRETS.length, null]);
});

Deno.test("checkpoint: a changed or truncated object is rejected as corrupt", () => {
  const bytes = encode(TEST_CIPHER);
  for (const at of [0, 3, 60, bytes.length >> 1, bytes.length - 1]) {
    assertThrows(() => decode(bytes.with(at, bytes[at] ^ 1), KEYLESS), StoreError, "corrupt");
    assertThrows(() => decode(bytes.subarray(0, at), KEYLESS), StoreError, "corrupt");
  }
});

Deno.test("checkpointKey: keys sort by generation, and then by offset", () => {
  assert(checkpointKey(9, 10_000_000_000) < checkpointKey(10, 9));
  assert(checkpointKey(10, 9) < checkpointKey(10, 10));
});
