/** Describes and alters client quotas (KIP-546). */
import { DescribeClientQuotas } from "../../protocol/messages/48_describe_client_quotas.ts";
import { AlterClientQuotas } from "../../protocol/messages/49_alter_client_quotas.ts";
import { type ClusterClient, requireNoError } from "../cluster.ts";

/** Kafka's entity type for each field of an entity. */
const ENTITY_TYPES = { user: "user", clientId: "client-id", ip: "ip" } as const;
export const ENTITY_FIELDS = Object.keys(ENTITY_TYPES) as (keyof typeof ENTITY_TYPES)[];

export interface ClientQuota {
  /** A null name selects the default entity. */
  readonly entity: Partial<Record<keyof typeof ENTITY_TYPES, string | null>>;
  readonly values: Readonly<Record<string, number>>;
}

export async function describeQuotas(cluster: ClusterClient): Promise<ClientQuota[]> {
  const response = await cluster.request(DescribeClientQuotas, { components: [], strict: false });
  requireNoError(response.errorCode, response.errorMessage);
  const fieldOf = (type: string) => ENTITY_FIELDS.find((field) => ENTITY_TYPES[field] === type)!;
  return (response.entries ?? []).map(({ entity, values }) => ({
    entity: Object.fromEntries(entity.map((each) => [fieldOf(each.entityType), each.entityName])),
    values: Object.fromEntries(values.map(({ key, value }) => [key, value])),
  }));
}

/** A null value removes the quota. */
export async function alterQuotas(
  cluster: ClusterClient,
  names: ClientQuota["entity"],
  values: readonly (readonly [key: string, value: number | null])[],
  { validateOnly = false } = {},
): Promise<void> {
  const entity = ENTITY_FIELDS.filter((field) => names[field] !== undefined)
    .map((field) => ({ entityType: ENTITY_TYPES[field], entityName: names[field] }));
  const ops = values.map(([key, value]) => ({ key, value: value ?? 0, remove: value === null }));
  const request = { entries: [{ entity, ops }], validateOnly };
  const { entries: [result] } = await cluster.request(AlterClientQuotas, request);
  requireNoError(result.errorCode, result.errorMessage);
}
