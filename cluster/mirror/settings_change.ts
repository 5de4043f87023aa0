/** The controller's rules for starting, updating and stopping a mirror. */
import { brokerConfigKey } from "../../config/broker_config.ts";
import {
  MIRROR_CREDENTIALS,
  MIRROR_FILTER_KEYS,
  MIRROR_SETTING_KEYS,
  MIRROR_SOURCE,
  MIRROR_SOURCE_CLUSTER_ID,
} from "../../config/mirror/keys.ts";
import type { MirrorSettings } from "../../config/mirror/model.ts";
import { chunksOf, decodeMirrorSettings, isChunkOf } from "../../config/mirror/stored_values.ts";
import {
  groupSelector,
  principalSelector,
  topicSelector,
} from "../../config/mirror/topic_selection.ts";
import { canonicalValue } from "../../config/parse.ts";
import { pluralize } from "../../lib/text/pluralize.ts";
import { PatternError } from "../../lib/text/re2.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { type MetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import type { ControllerContext } from "../controller/operation.ts";
import { ConfigResourceType, type MetadataImage } from "../image/metadata_image.ts";
import { startRecords, stopRecords } from "../image/mirror_ownership.ts";
import {
  awaitsPromotion,
  MIRROR_PRODUCER_ID_MIN,
  MIRROR_RESOURCE,
  mirrorConfigRecords,
  mirrorConfigsOf,
  mirrorSettingsOf,
  mirrorTopicsOf,
} from "../image/mirror_topics.ts";
import { isReadOnlyCluster } from "../image/read_only_mode.ts";
import { mirrorReleaseRecords } from "../image/restore_point.ts";
import { MIRROR_PROBLEMS } from "./problems.ts";
import { schemaIdJumpRecords } from "./schema_ids.ts";

type Edits = ReadonlyMap<string, string | null>;

/** An operating system's CA bundle takes about a quarter of this. */
const CREDENTIALS_LENGTH_MAX = 1_000_000;
const CREDENTIALS_CHUNKS_MAX = 128;
const FIRST_PRODUCER_ID_MAX = 2 ** 52;

const isCredential = (name: string): boolean => isChunkOf(MIRROR_CREDENTIALS, name);

/** Throws `KafkaError` or `ConfigError`, whose message never contains a credential. */
export function settingsChangeRecords(edits: Edits, context: ControllerContext): MetadataRecord[] {
  const { image } = context;
  const values = valuesAfter(mirrorConfigsOf(image), edits);
  const records = mirrorConfigRecords(image, ConfigResourceType.BROKER, MIRROR_RESOURCE, values);
  const isStart = values.size > 0 && edits.has(MIRROR_SOURCE_CLUSTER_ID);
  if (records.length === 0 && !isStart) return [];
  if (values.size === 0) {
    requireAllPromoted(image);
    return records.concat(stopRecords(image), mirrorReleaseRecords(image));
  }
  const settings = decodeMirrorSettings(values);
  checkSettings(settings, image);
  checkCredentials(values);
  return records.concat(
    producerIdJumpRecords(context),
    schemaIdJumpRecords(image, context.random),
    isStart ? [...startRecords(image, settings!), ...mirrorReleaseRecords(image)] : [],
  );
}

function valuesAfter(stored: ReadonlyMap<string, string>, edits: Edits): Map<string, string> {
  // Otherwise, a principal who cannot read the credentials could have them sent to its own server.
  const isRedirected = edits.has(MIRROR_SOURCE) &&
    edits.get(MIRROR_SOURCE)?.trim() !== stored.get(MIRROR_SOURCE);
  const keepsCredentials = !isRedirected && ![...edits.keys()].some(isCredential);
  const values = new Map([...stored].filter(([name]) => keepsCredentials || !isCredential(name)));
  // The problems describe the previous settings, and the next poll reports those that remain.
  values.delete(MIRROR_PROBLEMS);
  // `start` and `stop` replace all settings, but name only the filters that they set.
  if (edits.has(MIRROR_SOURCE_CLUSTER_ID)) MIRROR_FILTER_KEYS.forEach((key) => values.delete(key));
  for (const [name, value] of edits) {
    if (!isCredential(name) && !MIRROR_SETTING_KEYS.includes(name)) {
      throw new KafkaError("INVALID_CONFIG", `Unknown mirror config: ${name}`);
    }
    if (value === null) values.delete(name);
    else if (isCredential(name)) values.set(name, value);
    else values.set(name, canonicalValue(name, brokerConfigKey(name)!, value));
  }
  return values;
}

function requireAllPromoted(image: MetadataImage): void {
  const remaining = [...mirrorTopicsOf(image)].filter(([, topic]) => awaitsPromotion(topic));
  if (remaining.length === 0) return;
  const [[name, { state }]] = remaining;
  throw new KafkaError(
    "POLICY_VIOLATION",
    `Cannot stop the mirror, because ${name} is ${state}. Promote or delete the remaining ` +
      `${pluralize(remaining.length, "mirror topic")} first. A deleted topic is copied again, ` +
      'unless you repeat "takhin mirror start" with --exclude.',
  );
}

function checkSettings(settings: MirrorSettings | null, image: MetadataImage): void {
  if (settings === null) {
    throw new KafkaError(
      "INVALID_CONFIG",
      `A mirror requires ${MIRROR_SOURCE} and ${MIRROR_SOURCE_CLUSTER_ID}. ` +
        "Use `takhin mirror start` or `takhin mirror stop`.",
    );
  }
  checkPatterns(settings);
  if (isReadOnlyCluster(image)) {
    throw new KafkaError(
      "POLICY_VIOLATION",
      "A read-only cluster cannot be a mirror. Use a cluster without takhin.remote.read.only.",
    );
  }
  const current = mirrorSettingsOf(image)?.sourceClusterId ?? settings.sourceClusterId;
  if (current === settings.sourceClusterId) return;
  throw new KafkaError(
    "POLICY_VIOLATION",
    `This cluster mirrors cluster ${current}, not ${settings.sourceClusterId}. ` +
      "Run `takhin mirror stop` before you change the source cluster.",
  );
}

function checkPatterns(settings: MirrorSettings): void {
  const selectors = { topic: topicSelector, group: groupSelector, principal: principalSelector };
  for (const [kind, selector] of Object.entries(selectors)) {
    try {
      selector(settings);
    } catch (error) {
      if (!(error instanceof PatternError)) throw error;
      throw new KafkaError("INVALID_CONFIG", `Invalid ${kind} pattern: ${error.message}`);
    }
  }
}

function checkCredentials(values: ReadonlyMap<string, string>): void {
  const chunks = chunksOf(MIRROR_CREDENTIALS, values);
  if (chunks.length !== [...values.keys()].filter(isCredential).length) {
    throw new KafkaError("INVALID_CONFIG", `Set all parts of ${MIRROR_CREDENTIALS} together.`);
  }
  if (chunks.length > CREDENTIALS_CHUNKS_MAX || chunks.join("").length > CREDENTIALS_LENGTH_MAX) {
    throw new KafkaError(
      "INVALID_CONFIG",
      `The source's credentials exceed ${CREDENTIALS_LENGTH_MAX} characters. ` +
        "Remove unused certificates from the truststore.",
    );
  }
}

/** Copied batches keep their producer IDs. The new range is random, because the source may have jumped too. */
function producerIdJumpRecords(
  { image, random }: Pick<ControllerContext, "image" | "random">,
): MetadataRecord[] {
  if (image.nextProducerId >= MIRROR_PRODUCER_ID_MIN) return [];
  const nextProducerId = MIRROR_PRODUCER_ID_MIN +
    Math.floor(random.fraction() * (FIRST_PRODUCER_ID_MAX - MIRROR_PRODUCER_ID_MIN));
  return [
    metadataRecord("ProducerIdsRecord", 0, { brokerId: -1, brokerEpoch: -1, nextProducerId }),
  ];
}
