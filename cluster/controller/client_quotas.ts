/** Altering client quotas: AlterClientQuotas (49) as the controller decides it (KIP-546). */
import type { Steps } from "../../lib/async/pacer.ts";
import { canonicalAddress } from "../../lib/net/ip_address.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type {
  AlterClientQuotasRequest,
  AlterClientQuotasResponse,
} from "../../protocol/messages/49_alter_client_quotas.ts";
import { type MetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import { ClientQuotaEntityType, clientQuotaKey } from "../image/access.ts";
import type { MetadataImage } from "../image/metadata_image.ts";
import {
  apiErrorOf,
  type ControllerContext,
  type Decision,
  NO_ERROR,
  requireBounded,
} from "./operation.ts";

type Entry = AlterClientQuotasRequest["entries"][number];
type Entity = Entry["entity"];
type EntryResult = NonNullable<AlterClientQuotasResponse["entries"]>[number];

const { USER, CLIENT_ID, IP } = ClientQuotaEntityType;

const INT_MAX = 0x7fffffff;
const LONG_MAX = 2 ** 63;

/** How much a number may differ from a whole one and still be taken for it. */
const FRACTION_MAX = 1e-6;

/** What values a quota may have: `max` of whole numbers, null where any number will do. */
const USER_AND_CLIENT_KEYS: ReadonlyMap<string, number | null> = new Map([
  ["producer_byte_rate", LONG_MAX],
  ["consumer_byte_rate", LONG_MAX],
  ["request_percentage", null],
  ["controller_mutation_rate", null],
]);
const IP_KEYS: ReadonlyMap<string, number | null> = new Map([
  ["connection_creation_rate", INT_MAX],
]);

function refuse(why: string): never {
  throw new KafkaError("INVALID_REQUEST", why);
}

/** Decides AlterClientQuotas: each entity by itself. */
export function* alterClientQuotas(
  { entries, validateOnly }: AlterClientQuotasRequest,
  { image }: ControllerContext,
): Steps<Decision<AlterClientQuotasResponse>> {
  const records: MetadataRecord[] = [];
  const results = new Map<string, EntryResult>();
  for (const { entity: given, ops } of entries) {
    yield;
    requireBounded(given);
    requireBounded(ops);
    const entity = withoutRepetitions(given);
    const key = clientQuotaKey(entity);
    try {
      // As in Kafka, what the first of them asks for is done, and yet told to have failed.
      if (results.has(key)) refuse("Duplicate entity");
      records.push(...alterEntity(entity, ops, image));
      results.set(key, { entity, ...NO_ERROR });
    } catch (error) {
      results.set(key, { entity, ...apiErrorOf(error) });
    }
  }
  requireBounded(records);
  return { records: validateOnly ? [] : records, response: { entries: [...results.values()] } };
}

/** Of a type that is named twice the later name counts. */
function withoutRepetitions(entity: Entity): Entity {
  const byType = new Map(entity.map(({ entityType, entityName }) => [entityType, entityName]));
  return Array.from(byType, ([entityType, entityName]) => ({ entityType, entityName }));
}

function alterEntity(entity: Entity, ops: Entry["ops"], image: MetadataImage): MetadataRecord[] {
  if (new Set(ops.map(({ key }) => key)).size < ops.length) refuse("Duplicate quota key");
  const keys = keysFor(entity);
  const present = image.clientQuotas.get(clientQuotaKey(entity))?.values;
  const records: MetadataRecord[] = [];
  for (const { key, value, remove } of ops) {
    if (remove) {
      if (!present?.has(key)) continue;
      records.push(metadataRecord("ClientQuotaRecord", 0, { entity, key, remove }));
    } else {
      checkValue(keys, key, value);
      if (Object.is(present?.get(key), value)) continue;
      records.push(metadataRecord("ClientQuotaRecord", 0, { entity, key, value, remove }));
    }
  }
  return records;
}

/** The quotas that an entity may have. Throws INVALID_REQUEST for what is no entity. */
function keysFor(entity: Entity): ReadonlyMap<string, number | null> {
  if (entity.length === 0) refuse("Invalid empty client quota entity");
  for (const { entityType, entityName } of entity) {
    if (entityType !== USER && entityType !== CLIENT_ID && entityType !== IP) {
      refuse(`Unhandled client quota entity type: ${entityType}`);
    }
    if (entityName === "") refuse(`Empty ${entityType} not supported`);
  }
  const ip = entity.find(({ entityType }) => entityType === IP);
  if (ip === undefined) return USER_AND_CLIENT_KEYS;
  if (entity.length > 1) {
    refuse(
      "Invalid quota entity combination, IP entity should not be combined with User or ClientId",
    );
  }
  if (ip.entityName !== null && canonicalAddress(ip.entityName) === null) {
    refuse(`${ip.entityName} is not a valid IP; names are not resolved, give the address`);
  }
  return IP_KEYS;
}

function checkValue(keys: ReadonlyMap<string, number | null>, key: string, value: number): void {
  const max = keys.get(key);
  if (max === undefined) refuse(`Invalid configuration key ${key}`);
  if (value <= 0) refuse(`Quota ${key} must be greater than 0`);
  if (max === null) return;
  if (value > max) refuse(`Proposed value for ${key} is too large, at most ${max} is accepted`);
  if (value % 1 > FRACTION_MAX) refuse(`${key} cannot be a fractional value.`);
}
