/** `/consumers`: instances that read in a group, by the requests of a client. */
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
import { settingsFrom } from "./consumer_settings.ts";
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
import { ASSIGNMENT, COMMITTED, CONSUMER, READ, SUBSCRIPTION } from "./schemas.ts";

const INSTANCE = "/consumers/{group}/instances/{instance}";

/** The forms of records are understood everywhere here, so that a client may always send the same headers. */
const FORM: Pick<ProxyOperation, "bodyTypes" | "contentTypes"> = {
  bodyTypes: [V2_TYPE, ...RECORD_TYPES],
  contentTypes: [V2_TYPE, ...RECORD_TYPES],
};

async function bodyOf(call: Call): Promise<unknown> {
  const body = await call.json();
  if (body === undefined) throw missingBody();
  return body;
}

function partitionsFrom(body: unknown): (readonly [topic: string, partition: number])[] {
  return validate(PARTITIONS, body).partitions.map(({ topic, partition }) => [topic, partition]);
}

function inOrder(assigned: Assigned): { topic: string; partition: number }[] {
  return [...assigned].sort(([a], [b]) => a < b ? -1 : 1).flatMap(([topic, partitions]) =>
    partitions.toSorted((a, b) => a - b).map((partition) => ({ topic, partition }))
  );
}

async function subscribe({ member }: ConsumerInstance, call: Call): Promise<void> {
  const { topics, topic_pattern: pattern } = validate(NEW_SUBSCRIPTION, await bodyOf(call));
  if (topics !== undefined) {
    if (!topics.every((topic): topic is string => typeof topic === "string" && topic !== "")) {
      throw badBody("topics must be a list of names");
    }
    if (topics.length === 0) return await member.unsubscribe();
    return member.subscribe(topics);
  }
  if (pattern === undefined) return;
  try {
    member.subscribePattern(compilePattern(pattern));
  } catch (error) {
    if (!(error instanceof PatternError)) throw error;
    throw unprocessable(`topic_pattern is no regular expression: ${error.message}`);
  }
}

async function assign({ member }: ConsumerInstance, call: Call): Promise<void> {
  const partitions = partitionsFrom(await bodyOf(call));
  if (partitions.length === 0) return await member.unsubscribe();
  const byTopic = Map.groupBy(partitions, ([topic]) => topic);
  member.assign(
    new Map([...byTopic].map(([topic, own]) => [topic, [...new Set(own.map(([, id]) => id))]])),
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
      // What is told is the last record that was read; what is committed is where to go on.
      return { topic, partition, offset: offset + 1, metadata: metadata ?? undefined };
    }),
  );
  return [];
}

async function committed({ member }: ConsumerInstance, call: Call) {
  const body = await call.json();
  if (body === undefined) throw partitionNotFound();
  const partitions = partitionsFrom(body);
  const all = await member.committed();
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

/** To an end of some partitions, or of all that the instance has. */
async function seekTo(
  end: StartPosition,
  instance: ConsumerInstance,
  call: Call,
): Promise<void> {
  const told = partitionsFrom(await bodyOf(call));
  const partitions = told.length > 0
    ? told
    : inOrder(instance.member.assignment).map(({ topic, partition }) =>
      [topic, partition] as const
    );
  await instance.seek(partitions.map(([topic, partition]) => [topic, partition, end]));
}

/** A whole number in the query, of which what is not above 0 stands for none. */
function limitFrom(call: Call, name: string): number | undefined {
  const text = call.query(name);
  if (text === null) return undefined;
  if (!/^[+-]?\d{1,15}$/.test(text)) throw notFound();
  return Number(text) > 0 ? Number(text) : undefined;
}

function createInstance({ instances }: Services, call: Call, body: unknown) {
  const { name, settings } = settingsFrom(body);
  const group = call.part("group");
  instances.create(call.visit.asker, group, name, settings);
  const root = call.surface.config.text("takhin.proxy.url");
  const links = root === null ? call.links : new Links(root);
  return {
    instance_id: name,
    base_uri: links.to("consumers", group, "instances", name),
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
    summary: "Subscribes to topics",
    body: NEW_SUBSCRIPTION,
    run: subscribe,
  },
  {
    method: "get",
    path: "/subscription",
    summary: "The topics of the consumer",
    response: SUBSCRIPTION,
    run: ({ member }) => ({ topics: member.subscription }),
  },
  {
    method: "delete",
    path: "/subscription",
    summary: "Leaves all topics",
    run: (instance) => instance.unsubscribe(),
  },
  {
    method: "post",
    path: "/assignments",
    summary: "Chooses partitions, without the group",
    body: PARTITIONS,
    run: assign,
  },
  {
    method: "get",
    path: "/assignments",
    summary: "The partitions of the consumer",
    response: ASSIGNMENT,
    run: ({ member }) => ({ partitions: inOrder(member.assignment) }),
  },
  {
    method: "get",
    path: "/records",
    summary: "The next records",
    contentTypes: [RECORD_TYPES[0], V2_TYPE, ...RECORD_TYPES.slice(1)],
    query: LIMITS,
    response: READ,
    run(instance, call, services) {
      const convert = converterFor(services, instance.settings.format, call.answerType);
      return instance.read(convert, {
        waitMs: limitFrom(call, "timeout"),
        bytesMax: limitFrom(call, "max_bytes"),
      });
    },
  },
  {
    method: "post",
    path: "/offsets",
    summary: "Commits offsets",
    body: COMMIT,
    response: z.array(z.unknown()),
    run: commit,
  },
  {
    method: "get",
    path: "/offsets",
    summary: "Committed offsets of the partitions in the body",
    body: PARTITIONS,
    response: COMMITTED,
    run: committed,
  },
  {
    method: "post",
    path: "/positions",
    summary: "Goes on at offsets or times",
    body: POSITIONS,
    run: seek,
  },
  {
    method: "post",
    path: "/positions/beginning",
    summary: "Goes on at the beginning of partitions",
    body: PARTITIONS,
    run: (instance, call) => seekTo("beginning", instance, call),
  },
  {
    method: "post",
    path: "/positions/end",
    summary: "Goes on at the end of partitions",
    body: PARTITIONS,
    run: (instance, call) => seekTo("end", instance, call),
  },
];

function onInstance(services: Services, operation: InstanceOperation): ProxyOperation {
  return {
    ...FORM,
    ...operation,
    path: INSTANCE + operation.path,
    async run(call) {
      const { asker } = call.visit;
      const instance = services.instances.find(asker, call.part("group"), call.part("instance"));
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
      ...FORM,
      summary: "Makes a consumer of a group",
      body: NEW_CONSUMER,
      response: CONSUMER,
      run: async (call) => createInstance(services, call, await call.json()),
    },
    {
      method: "delete",
      path: INSTANCE,
      ...FORM,
      summary: "Ends a consumer",
      run: (call) =>
        services.instances.delete(call.visit.asker, call.part("group"), call.part("instance")),
    },
    ...INSTANCE_OPERATIONS.map((operation) => onInstance(services, operation)),
  ];
}
