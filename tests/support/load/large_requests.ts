/**
 * Large requests for tests and benchmarks, derived from the message schemas: every array of every request
 * gets cases in which it has the given number of elements.
 */
import { ZERO_UUID } from "../../../protocol/codec/uuid.ts";
import type { Draft, Field, Message, Struct } from "../../../protocol/schema/schema.ts";
import { hasVersion, parseVersions } from "../../../protocol/schema/versions.ts";
import type { ApiEntry } from "../../../broker/dispatch/api_handler.ts";

/** The resource names in a request. Index 0 is used wherever a single resource is needed. */
export interface ResourceNames {
  name(index: number): string;
  id(index: number): string;
}

export interface LargeRequest {
  /** For example `Produce v13 topicData.partitionData duplicate`. */
  readonly name: string;
  readonly version: number;
  /** Whether the large array belongs to an element of another array, such as the partitions of a topic. */
  readonly isNested: boolean;
  /** Builds a request with at most `count` array elements in total. */
  build(count: number, names?: ResourceNames): Draft<Message>;
}

/** Names that alternate between the prefixes `even-` and `odd-`, padded to `length`. */
export function resourceNames(firstTopicId?: string, length = 0): ResourceNames {
  const id = (index: number) => `${String(index + 1).padStart(21, "B")}A`;
  return {
    name(index) {
      const prefix = index % 2 === 0 ? "even-" : "odd-";
      return index === 0
        ? `${prefix}0`
        : prefix + String(index).padStart(length - prefix.length, "0");
    },
    id: (index) => index === 0 ? firstTopicId ?? id(0) : id(index),
  };
}

/** Field values that get a request past the first validation of its handler. */
const FIELD_VALUES: Readonly<Record<string, unknown>> = {
  acks: 1,
  timeoutMs: 30_000,
  sessionTimeoutMs: 10_000,
  rebalanceTimeoutMs: 10_000,
  maxBytes: 1024,
  partitionMaxBytes: 1024,
  clusterId: null,
  allowAutoTopicCreation: false,
  validateOnly: true,
  numPartitions: 1,
  replicationFactor: 1,
  count: 2,
  resourceType: 2,
  resourceTypeFilter: 2,
  resourcePatternType: 3,
  patternTypeFilter: 3,
  operation: 3,
  permissionType: 3,
  principal: "User:nobody",
  principalType: "User",
  host: "*",
  entityType: "user",
  mechanism: 1,
  groupInstanceId: null,
  instanceId: null,
  serverAssignor: null,
  subscribedTopicRegex: null,
  transactionalIdPattern: null,
  rackId: "rack",
};

/** The same for fields whose meaning depends on the API. */
const API_FIELD_VALUES: Readonly<Record<string, Readonly<Record<string, unknown>>>> = {
  BrokerRegistration: { clusterId: "other" },
  Fetch: { sessionEpoch: 0 },
  Metadata: { topicId: ZERO_UUID },
  DeleteTopics: { topicId: ZERO_UUID },
  OffsetCommit: { memberId: "" },
  TxnOffsetCommit: { memberId: "" },
  OffsetFetch: { memberId: null },
  // A member that completes its join would make the next case wait for a rebalance.
  JoinGroup: { memberId: "" },
};

const PARTITION_INDEX = /^(index|partition|partitionIndex)$/;
const PARTITION_LIST = /^(partitions|partitionData|partitionIndexes)$/;

/** Upper bound of the array elements on the path to the large array. */
const PATH_ELEMENTS_MAX = 8;

function fieldsOf({ fields }: Struct, version: number): [string, Field][] {
  return Object.entries(fields).filter(([, { versions }]) =>
    hasVersion(parseVersions(versions), version)
  );
}

function arrayPaths(struct: Struct, version: number): string[][] {
  return fieldsOf(struct, version).flatMap(([name, { element }]) => {
    if (element === undefined) return [];
    const nested = element.struct === undefined ? [] : arrayPaths(element.struct, version);
    return [[name], ...nested.map((path) => [name, ...path])];
  });
}

class RequestBuilder {
  private readonly values: Readonly<Record<string, unknown>>;
  private readonly fields = new Map<Struct, [string, Field][]>();

  constructor(
    api: string,
    private readonly version: number,
    private readonly count: number,
    private readonly names: ResourceNames,
    private readonly isDuplicate: boolean,
  ) {
    this.values = { ...FIELD_VALUES, ...API_FIELD_VALUES[api] };
  }

  /** Builds the struct for resource `index`. `path` leads to the large array, if the struct contains it. */
  struct(struct: Struct, index: number, path: readonly string[]): Record<string, unknown> {
    const result: Record<string, unknown> = {};
    for (const [name, field] of this.fieldsOf(struct)) {
      const { element } = field;
      if (element === undefined) result[name] = this.scalar(name, field, index);
      else if (name !== path[0]) {
        result[name] = PARTITION_LIST.test(name) ? [this.element(element, 0, [])] : [];
      } else if (path.length > 1) result[name] = [this.element(element, 0, path.slice(1))];
      else result[name] = this.largeArray(element);
    }
    return result;
  }

  private fieldsOf(struct: Struct): [string, Field][] {
    if (!this.fields.has(struct)) this.fields.set(struct, fieldsOf(struct, this.version));
    return this.fields.get(struct)!;
  }

  private largeArray(element: Field): unknown[] {
    const hasPartition = element.struct !== undefined &&
      this.fieldsOf(element.struct).some(([name]) => PARTITION_LIST.test(name));
    const length = Math.floor((this.count - PATH_ELEMENTS_MAX) / (hasPartition ? 2 : 1));
    return Array.from({ length }, (_, i) => this.element(element, this.isDuplicate ? 0 : i, []));
  }

  private element(element: Field, index: number, path: readonly string[]): unknown {
    if (element.struct !== undefined) return this.struct(element.struct, index, path);
    return this.scalar("", element, index) ?? (element.kind === "int8" ? 2 : index);
  }

  private scalar(name: string, { kind }: Field, index: number): unknown {
    if (name in this.values) return this.values[name];
    if (kind === "string") return this.names.name(index);
    if (kind === "uuid") return this.names.id(index);
    if (kind === "records") return new Uint8Array(0);
    return PARTITION_INDEX.test(name) ? index : undefined;
  }
}

/** Lists the cases of an API: its latest version, and its oldest if that has other arrays or no topic IDs. */
export function largeRequests({ api, min, max }: ApiEntry): LargeRequest[] {
  const layout = (struct: Struct, version: number): string =>
    fieldsOf(struct, version).map(([name, { element }]) => {
      if (element?.struct !== undefined) return `${name}[${layout(element.struct, version)}]`;
      return element !== undefined || name === "topicId" ? name : "";
    }).join("");
  const versions = layout(api.request, min) === layout(api.request, max) ? [max] : [min, max];
  return versions.flatMap((version) =>
    arrayPaths(api.request, version).flatMap((path) =>
      [false, true].map((isDuplicate): LargeRequest => ({
        name: `${api.name} v${version} ${path.join(".")} ${isDuplicate ? "duplicate" : "distinct"}`,
        version,
        isNested: path.length > 1,
        build: (count, names = resourceNames()) =>
          new RequestBuilder(api.name, version, count, names, isDuplicate)
            .struct(api.request, 0, path),
      }))
    )
  );
}
