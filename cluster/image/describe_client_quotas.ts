/** Serves DescribeClientQuotas (48, KIP-546) from a metadata image. */
import { KafkaError } from "../../protocol/errors.ts";
import type {
  DescribeClientQuotasRequest,
  DescribeClientQuotasResponse,
} from "../../protocol/messages/48_describe_client_quotas.ts";
import { type ClientQuotaEntity, ClientQuotaEntityType, sortedEntity } from "./access.ts";
import type { MetadataImage } from "./metadata_image.ts";

const { USER, CLIENT_ID, IP } = ClientQuotaEntityType;

/** How a filter component matches an entity name. */
const MatchType = { EXACT: 0, DEFAULT: 1, SPECIFIED: 2 } as const;

/** The order of Kafka's hash map, if one request has set up to three values. */
const KEY_ORDER = [
  "consumer_byte_rate",
  "controller_mutation_rate",
  "request_percentage",
  "producer_byte_rate",
];

type Component = DescribeClientQuotasRequest["components"][number];

function reject(message: string): never {
  throw new KafkaError("INVALID_REQUEST", message);
}

/**
 * Returns the quotas of the entities that match every filter component. A strict filter excludes
 * entities with additional components. Throws INVALID_REQUEST or UNSUPPORTED_VERSION.
 */
export function describeClientQuotas(
  { components, strict }: DescribeClientQuotasRequest,
  image: MetadataImage,
): DescribeClientQuotasResponse {
  const types = new Set<string>();
  for (const component of components) {
    if (types.has(component.entityType)) {
      reject(`Entity type ${component.entityType} cannot appear more than once in the filter.`);
    }
    checkComponent(component);
    types.add(component.entityType);
  }
  if (types.has(IP) && types.size > 1) {
    reject(
      "Invalid entity filter component combination. IP filter component should not be used " +
        "with user or clientId filter component.",
    );
  }
  const entries = [...image.clientQuotas.values()]
    .filter(({ entity }) =>
      (!strict || entity.length === components.length) &&
      components.every((component) => matches(component, entity))
    )
    .map(({ entity, values }) => ({
      entity: sortedEntity(entity),
      values: Array.from(values, ([key, value]) => ({ key, value }))
        .sort((a, b) => KEY_ORDER.indexOf(a.key) - KEY_ORDER.indexOf(b.key)),
    }));
  return { entries };
}

function checkComponent({ entityType, matchType, match }: Component): void {
  if (entityType === "") reject("Invalid empty entity type.");
  if (entityType !== USER && entityType !== CLIENT_ID && entityType !== IP) {
    throw new KafkaError("UNSUPPORTED_VERSION", `Unsupported entity type ${entityType}`);
  }
  switch (matchType) {
    case MatchType.EXACT:
      if (match === null) {
        reject("Request specified MATCH_TYPE_EXACT, but set match string to null.");
      }
      return;
    case MatchType.DEFAULT:
    case MatchType.SPECIFIED:
      if (match !== null) {
        const type = matchType === MatchType.DEFAULT ? "DEFAULT" : "SPECIFIED";
        reject(`Request specified MATCH_TYPE_${type}, but also specified a match string.`);
      }
      return;
    default:
      reject(`Unknown match type ${matchType}`);
  }
}

function matches({ entityType, matchType, match }: Component, entity: ClientQuotaEntity): boolean {
  const part = entity.find((each) => each.entityType === entityType);
  if (part === undefined) return false;
  return matchType === MatchType.SPECIFIED || part.entityName === match;
}
