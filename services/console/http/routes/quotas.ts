/** Routes for client quotas. */
import { requireNoError } from "../../../../client/cluster.ts";
import type { ClusterClient } from "../../../../client/cluster.ts";
import { DescribeClientQuotas } from "../../../../protocol/messages/48_describe_client_quotas.ts";
import { AlterClientQuotas } from "../../../../protocol/messages/49_alter_client_quotas.ts";
import {
  AccessChangeQuery,
  type Quota,
  QUOTA_KEYS,
  QuotaChanged,
  type QuotaEntity,
  QuotaPatch,
  Quotas,
  QuotasQuery,
} from "../../api/access.ts";
import { PAGE_LIMIT } from "../../api/common.ts";
import { listPage } from "../../state/list_page.ts";
import { operation } from "../operation.ts";
import { Problem } from "../problem.ts";

/** Kafka's entity type for each field of a quota entity. */
const TYPES = { user: "user", clientId: "client-id", ip: "ip" } as const;
type Part = keyof typeof TYPES;
const PARTS = Object.keys(TYPES) as Part[];

function kafkaEntity(entity: QuotaEntity) {
  return PARTS.flatMap((part) => {
    const name = entity[part];
    return name === undefined ? [] : [{ entityType: TYPES[part], entityName: name }];
  });
}

/** Returns a key that uniquely identifies an entity. */
function nameOf(entity: QuotaEntity): string {
  return JSON.stringify(PARTS.map((part) => entity[part] === undefined ? 0 : entity[part]));
}

async function describeQuotas(cluster: ClusterClient): Promise<Quota[]> {
  const { errorCode, errorMessage, entries } = await cluster.request(DescribeClientQuotas, {
    components: [],
    strict: false,
  });
  requireNoError(errorCode, errorMessage);
  return (entries ?? []).map(({ entity, values }) => ({
    entity: Object.fromEntries(entity.map(({ entityType, entityName }) => [
      PARTS.find((part) => TYPES[part] === entityType)!,
      entityName,
    ])),
    values: Object.fromEntries(values.map(({ key, value }) => [key, value])),
  }));
}

const list = operation({
  method: "get",
  path: "/quotas",
  tag: "Access",
  summary: "List quotas",
  role: "view",
  query: QuotasQuery,
  response: Quotas,
  run: async ({ query: { q = "", order = "asc", limit = PAGE_LIMIT, after } }, context) =>
    await listPage(context.serviceHost, await describeQuotas(context.cluster), {
      q,
      order,
      limit,
      after,
      textOf: ({ entity }) => PARTS.map((part) => entity[part] ?? "").join(" "),
      nameOf: ({ entity }) => nameOf(entity),
      valueOf: ({ entity }) => nameOf(entity),
    }),
});

const change = operation({
  method: "patch",
  path: "/quotas",
  tag: "Access",
  summary: "Alter quotas",
  role: "admin",
  query: AccessChangeQuery,
  body: QuotaPatch,
  response: QuotaChanged,
  run: async ({ query: { dryRun = false }, body: { entity, values } }, { cluster }) => {
    const parts = kafkaEntity(entity);
    if (parts.length === 0) {
      const message = "entity: Specify at least one of user, clientId and ip.";
      throw new Problem(400, "INVALID_REQUEST", message, "entity");
    }
    const existing = (await describeQuotas(cluster)).find((each) =>
      nameOf(each.entity) === nameOf(entity)
    );
    const changes = QUOTA_KEYS.flatMap((name) => {
      const after = values[name];
      const before = existing?.values[name] ?? null;
      return after === undefined || after === before ? [] : [{ name, before, after }];
    });
    const { entries: [{ errorCode, errorMessage }] } = await cluster.request(AlterClientQuotas, {
      entries: [{
        entity: parts,
        ops: changes.map(({ name, after }) => ({
          key: name,
          value: after ?? 0,
          remove: after === null,
        })),
      }],
      validateOnly: dryRun,
    });
    requireNoError(errorCode, errorMessage);
    return { dryRun, warnings: [], entity, changes };
  },
});

export const QUOTA_OPERATIONS = [list, change];
