/** Controller operation for AlterClientQuotas (49, KIP-546). */
import type { Steps } from "../../lib/async/steps.ts";
import { canonicalAddress } from "../../lib/net/ip_address.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type {
  AlterClientQuotasRequest,
  AlterClientQuotasResponse,
} from "../../protocol/messages/49_alter_client_quotas.ts";
import { type MetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { ClientQuotaEntityType, clientQuotaKey, sortedEntity } from "../image/access.ts";
import type { MetadataImage } from "../image/metadata_image.ts";
import {
  apiErrorOf,
  checkRecordLimit,
  type ControllerContext,
  type ControllerResult,
  NO_ERROR,
} from "./operation.ts";

type Entry = AlterClientQuotasRequest["entries"][number];
type Entity = Entry["entity"];
type EntryResult = NonNullable<AlterClientQuotasResponse["entries"]>[number];

const { USER, CLIENT_ID, IP } = ClientQuotaEntityType;

const INT_MAX = 0x7fffffff;
const LONG_MAX = 2 ** 63;

/** Largest fractional part for which a value still counts as an integer. */
const FRACTION_MAX = 1e-6;

/** Maximum value for each integer quota, or null for a floating-point quota. */
const USER_AND_CLIENT_KEYS: ReadonlyMap<string, number | null> = new Map([
  ["producer_byte_rate", LONG_MAX],
  ["consumer_byte_rate", LONG_MAX],
  ["request_percentage", null],
  ["controller_mutation_rate", null],
]);
const IP_KEYS: ReadonlyMap<string, number | null> = new Map([
  ["connection_creation_rate", INT_MAX],
]);

function reject(message: string): never {
  throw new KafkaError("INVALID_REQUEST", message);
}

/** Handles AlterClientQuotas. Each entity succeeds or fails independently. */
export function* alterClientQuotas(
  { entries, validateOnly }: AlterClientQuotasRequest,
  { image }: ControllerContext,
): Steps<ControllerResult<AlterClientQuotasResponse>> {
  const records: MetadataRecord[] = [];
  const results = new Map<string, EntryResult>();
  for (const { entity: requested, ops } of entries) {
    yield;
    checkRecordLimit(requested);
    checkRecordLimit(ops);
    const entity = deduplicate(requested);
    const key = clientQuotaKey(entity);
    try {
      // As in Kafka, the first entry for a duplicate entity is applied but reported as failed.
      if (results.has(key)) reject("Ignoring duplicate entity");
      records.push(...alterEntity(entity, ops, image));
      results.set(key, { entity: sortedEntity(entity), ...NO_ERROR });
    } catch (error) {
      results.set(key, { entity: sortedEntity(entity), ...apiErrorOf(error) });
    }
  }
  checkRecordLimit(records);
  return { records: validateOnly ? [] : records, response: { entries: [...results.values()] } };
}

/** If an entity type appears twice, the last name wins. */
function deduplicate(entity: Entity): Entity {
  const byType = new Map(entity.map(({ entityType, entityName }) => [entityType, entityName]));
  return Array.from(byType, ([entityType, entityName]) => ({ entityType, entityName }));
}

function alterEntity(entity: Entity, ops: Entry["ops"], image: MetadataImage): MetadataRecord[] {
  const seen = new Set<string>();
  for (const { key } of ops) {
    if (seen.has(key)) reject(`Duplicate quota key ${key} not updating quota for this entity`);
    seen.add(key);
  }
  const keys = keysFor(entity);
  const current = image.clientQuotas.get(clientQuotaKey(entity))?.values;
  const records: MetadataRecord[] = [];
  for (const { key, value, remove } of ops) {
    if (remove) {
      if (!current?.has(key)) continue;
      records.push(metadataRecord("ClientQuotaRecord", 0, { entity, key, remove }));
    } else {
      checkValue(keys, key, value);
      if (Object.is(current?.get(key), value)) continue;
      records.push(metadataRecord("ClientQuotaRecord", 0, { entity, key, value, remove }));
    }
  }
  return records;
}

/**
 * Returns the quota keys allowed for an entity. Throws INVALID_REQUEST if the entity is invalid.
 */
function keysFor(entity: Entity): ReadonlyMap<string, number | null> {
  if (entity.length === 0) reject("Invalid empty client quota entity");
  for (const { entityType, entityName } of entity) {
    if (entityType !== USER && entityType !== CLIENT_ID && entityType !== IP) {
      reject(`Unhandled client quota entity type: ${entityType}`);
    }
    if (entityName === "") reject(`Empty ${entityType} not supported`);
  }
  const ip = entity.find(({ entityType }) => entityType === IP);
  if (ip === undefined) return USER_AND_CLIENT_KEYS;
  if (entity.length > 1) {
    reject(
      "Invalid quota entity combination, IP entity should not be combined with User or ClientId",
    );
  }
  if (ip.entityName !== null && canonicalAddress(ip.entityName) === null) {
    reject(`${ip.entityName} is not a valid IP address; host names are not resolved`);
  }
  return IP_KEYS;
}

function checkValue(keys: ReadonlyMap<string, number | null>, key: string, value: number): void {
  const max = keys.get(key);
  if (max === undefined) reject(`Invalid configuration key ${key}`);
  if (!Number.isFinite(value)) reject(`Quota ${key} must be a finite number`);
  if (value <= 0) reject(`Quota ${key} must be greater than 0`);
  if (max === null) return;
  if (value > max) {
    reject(`Proposed value for ${key} is too large for ${max === INT_MAX ? "an INT" : "a LONG"}.`);
  }
  if (value % 1 > FRACTION_MAX) reject(`${key} cannot be a fractional value.`);
}
