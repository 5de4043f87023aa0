/** The `/consumers` routes, which create and control consumer instances. */
import { z } from "zod";
import { type Assigned, SubscriptionError } from "../../../client/consumer/consumer.ts";
import { partitionName } from "../../../client/admin/group_offsets.ts";
import type { StartPosition } from "../../../client/consumer/reader.ts";
import { compilePattern, PatternError } from "../../../lib/text/re2.ts";
import type { Operation } from "../../http/operation.ts";
import type { ProxyOperation } from "../http/app.ts";
import type { Call } from "../http/call.ts";
import {
  badBody,
  HttpError,
  missingBody,
  notFound,
  partitionNotFound,
  unprocessable,
} from "../http/errors.ts";
import { Links } from "../http/links.ts";
import { validate } from "../http/validation.ts";
import type { Services } from "../services.ts";
import type { ConsumerInstance } from "./consumer_instance.ts";
import { parseSettings } from "./consumer_settings.ts";
import { converterFor } from "./consumer_records.ts";
import { RECORD_TYPES, V2_TYPE } from "./media_types.ts";
import {
  COMMIT,
  LIMITS,
  NEW_CONSUMER,
  NEW_SUBSCRIPTION,
  PARTITIONS,
  POSITIONS,
} from "./requests.ts";
import { ASSIGNMENT, COMMITTED, CONSUMER, CONSUMER_RECORDS, SUBSCRIPTION } from "./schemas.ts";

const INSTANCE = "/consumers/{group}/instances/{instance}";

/**
 * Every route accepts the record media types, so that a client can always send the same headers.
 */
export const MEDIA_TYPES: Pick<ProxyOperation, "bodyTypes" | "contentTypes"> = {
  bodyTypes: [V2_TYPE, ...RECORD_TYPES],
  contentTypes: [V2_TYPE, ...RECORD_TYPES],
};

/** Records are returned in the binary format by default. */
export const RECORDS_TYPES: Pick<ProxyOperation, "contentTypes"> = {
  contentTypes: [RECORD_TYPES[0], V2_TYPE, ...RECORD_TYPES.slice(1)],
};

export async function bodyOf(call: Call): Promise<unknown> {
  const body = await call.json();
  if (body === undefined) throw missingBody();
  return body;
}

function parsePartitions(body: unknown): (readonly [topic: string, partition: number])[] {
  return validate(PARTITIONS, body).partitions.map(({ topic, partition }) => [topic, partition]);
}

function sortedPartitions(assigned: Assigned): { topic: string; partition: number }[] {
  return [...assigned].sort(([a], [b]) => a < b ? -1 : 1).flatMap(([topic, partitions]) =>
    partitions.toSorted((a, b) => a - b).map((partition) => ({ topic, partition }))
  );
}

async function subscribe({ consumer }: ConsumerInstance, call: Call): Promise<void> {
  const { topics, topic_pattern: pattern } = validate(NEW_SUBSCRIPTION, await bodyOf(call));
  if (topics !== undefined) {
    if (!topics.every((topic): topic is string => typeof topic === "string" && topic !== "")) {
      throw badBody("topics must be an array of topic names");
    }
    if (topics.length === 0) return await consumer.unsubscribe();
    return consumer.subscribe(topics);
  }
  if (pattern === undefined) return;
  try {
    consumer.subscribePattern(compilePattern(pattern));
  } catch (error) {
    if (!(error instanceof PatternError)) throw error;
    throw unprocessable(`topic_pattern is not a valid regular expression: ${error.message}`);
  }
}

async function assign({ consumer }: ConsumerInstance, call: Call): Promise<void> {
  const partitions = parsePartitions(await bodyOf(call));
  if (partitions.length === 0) return await consumer.unsubscribe();
  const byTopic = Map.groupBy(partitions, ([topic]) => topic);
  consumer.assign(
    new Map(
      [...byTopic].map(([topic, entries]) => [topic, [...new Set(entries.map(([, id]) => id))]]),
    ),
  );
}

async function commit(instance: ConsumerInstance, call: Call): Promise<unknown> {
  const body = await call.json();
  if (body === undefined) {
    await instance.commit();
    return [];
  }
  await instance.commit(
    validate(COMMIT, body).offsets.map(({ topic, partition, offset, metadata }) => {
      // The request has the offset of the last consumed record, but Kafka commits the next offset.
      return { topic, partition, offset: offset + 1, metadata: metadata ?? undefined };
    }),
  );
  return [];
}

async function committed({ consumer }: ConsumerInstance, call: Call) {
  const body = await call.json();
  if (body === undefined) throw partitionNotFound();
  const partitions = parsePartitions(body);
  const all = await consumer.committed();
  return {
    offsets: partitions.flatMap(([topic, partition]) => {
      const found = all.get(partitionName(topic, partition));
      if (found === undefined) return [];
      return [{ topic, partition, offset: found.offset, metadata: found.metadata }];
    }),
  };
}

async function seek(instance: ConsumerInstance, call: Call): Promise<void> {
  const { offsets = [], timestamps = [] } = validate(POSITIONS, await bodyOf(call));
  await instance.seek([
    ...offsets.map(({ topic, partition, offset }) => [topic, partition, { offset }] as const),
    ...timestamps.map(({ topic, partition, timestamp }) =>
      [topic, partition, { timestamp }] as const
    ),
  ]);
}

/**
 * Seeks to the beginning or end of the given partitions, or of all assigned partitions if the list
 * is empty.
 */
async function seekTo(
  end: StartPosition,
  instance: ConsumerInstance,
  call: Call,
): Promise<void> {
  const requested = parsePartitions(await bodyOf(call));
  const partitions = requested.length > 0
    ? requested
    : sortedPartitions(instance.consumer.assignment).map(({ topic, partition }) =>
      [topic, partition] as const
    );
  await instance.seek(partitions.map(([topic, partition]) => [topic, partition, end]));
}

/** Parses an integer query parameter. Zero or a negative value means no limit. */
export function parseLimit(call: Call, name: string): number | undefined {
  const text = call.query(name);
  if (text === null) return undefined;
  if (!/^[+-]?\d{1,15}$/.test(text)) throw notFound();
  return Number(text) > 0 ? Number(text) : undefined;
}

/** An instance exists only on this node, so its URL must not be that of a load balancer. */
export function instanceLinks(call: Call): Links {
  const root = call.serviceHost.config.text("takhin.proxy.url");
  return root === null ? call.links : new Links(root);
}

function createInstance({ instances }: Services, call: Call, body: unknown) {
  const { name, settings } = parseSettings(body);
  const group = call.param("group");
  instances.create(call.httpContext.caller, group, name, settings);
  return {
    instance_id: name,
    base_uri: instanceLinks(call).to("consumers", group, "instances", name),
  };
}

/** An operation on an existing consumer instance. Its path is relative to the instance. */
interface InstanceOperation extends Operation {
  readonly summary: string;
  run(instance: ConsumerInstance, call: Call, services: Services): unknown;
}

const INSTANCE_OPERATIONS: readonly InstanceOperation[] = [
  {
    method: "post",
    path: "/subscription",
    summary: "Subscribe to topics",
    body: NEW_SUBSCRIPTION,
    run: subscribe,
  },
  {
    method: "get",
    path: "/subscription",
    summary: "Get the consumer's subscription",
    response: SUBSCRIPTION,
    run: ({ consumer }) => ({ topics: consumer.subscription }),
  },
  {
    method: "delete",
    path: "/subscription",
    summary: "Unsubscribe from all topics",
    run: (instance) => instance.unsubscribe(),
  },
  {
    method: "post",
    path: "/assignments",
    summary: "Assign partitions manually",
    body: PARTITIONS,
    run: assign,
  },
  {
    method: "get",
    path: "/assignments",
    summary: "Get the consumer's assigned partitions",
    response: ASSIGNMENT,
    run: ({ consumer }) => ({ partitions: sortedPartitions(consumer.assignment) }),
  },
  {
    method: "get",
    path: "/records",
    summary: "Fetch records",
    ...RECORDS_TYPES,
    query: LIMITS,
    response: CONSUMER_RECORDS,
    run(instance, call, services) {
      const convert = converterFor(services, instance.settings.format, call.responseType);
      return instance.read(convert, {
        waitMs: parseLimit(call, "timeout"),
        bytesMax: parseLimit(call, "max_bytes"),
      });
    },
  },
  {
    method: "post",
    path: "/offsets",
    summary: "Commit offsets",
    body: COMMIT,
    response: z.array(z.unknown()),
    run: commit,
  },
  {
    method: "get",
    path: "/offsets",
    summary: "Get the committed offsets of the given partitions",
    body: PARTITIONS,
    response: COMMITTED,
    run: committed,
  },
  {
    method: "post",
    path: "/positions",
    summary: "Seek to offsets or timestamps",
    body: POSITIONS,
    run: seek,
  },
  {
    method: "post",
    path: "/positions/beginning",
    summary: "Seek to the beginning of partitions",
    body: PARTITIONS,
    run: (instance, call) => seekTo("beginning", instance, call),
  },
  {
    method: "post",
    path: "/positions/end",
    summary: "Seek to the end of partitions",
    body: PARTITIONS,
    run: (instance, call) => seekTo("end", instance, call),
  },
];

function instanceOf({ instances }: Services, call: Call): ConsumerInstance {
  return instances.find(call.httpContext.caller, call.param("group"), call.param("instance"));
}

function onInstance(services: Services, operation: InstanceOperation): ProxyOperation {
  return {
    ...MEDIA_TYPES,
    ...operation,
    path: INSTANCE + operation.path,
    async run(call) {
      const instance = instanceOf(services, call);
      try {
        return await operation.run(instance, call, services);
      } catch (error) {
        if (!(error instanceof SubscriptionError)) throw error;
        throw new HttpError(409, 40903, `Illegal state: ${error.message}`);
      }
    },
  };
}

export function consumerOperations(services: Services): readonly ProxyOperation[] {
  return [
    {
      method: "post",
      path: "/consumers/{group}",
      ...MEDIA_TYPES,
      summary: "Create a consumer instance",
      body: NEW_CONSUMER,
      response: CONSUMER,
      run: async (call) => createInstance(services, call, await call.json()),
    },
    {
      method: "delete",
      path: INSTANCE,
      ...MEDIA_TYPES,
      summary: "Delete a consumer instance",
      run: (call) => services.instances.close(instanceOf(services, call)),
    },
    ...INSTANCE_OPERATIONS.map((operation) => onInstance(services, operation)),
  ];
}
