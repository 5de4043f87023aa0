/** `/consumers`: instances that read in a group, by the requests of a client. */
import { type Assigned, SubscriptionError } from "../../../client/consumer/consumer.ts";
import { partitionName } from "../../../client/admin/group_offsets.ts";
import type { StartPosition } from "../../../client/consumer/reader.ts";
import { compilePattern, PatternError } from "../../../lib/text/re2.ts";
import type { Operation, Route } from "../http/app.ts";
import type { Call } from "../http/call.ts";
import {
  badBody,
  HttpError,
  missingBody,
  notFound,
  partitionNotFound,
  unprocessable,
} from "../http/errors.ts";
import { Fields } from "../http/fields.ts";
import { Links } from "../http/links.ts";
import { ANY, listOf, namesIn } from "../http/schemas.ts";
import type { Services } from "../services.ts";
import type { ConsumerInstance } from "./consumer_instance.ts";
import { settingsFrom } from "./consumer_settings.ts";
import { converterFor } from "./consumer_records.ts";
import { RECORD_TYPES, V2_TYPE } from "./media_types.ts";
import {
  COMMIT,
  COMMITTED,
  CONSUMER,
  LIMITS,
  NEW_CONSUMER,
  NEW_SUBSCRIPTION,
  PARTITIONS,
  POSITIONS,
  READ,
  SUBSCRIPTION,
} from "./schemas.ts";

const INSTANCE = "/consumers/:group/instances/:instance";

const PARTITION_FIELDS = ["topic", "partition"];

/** The forms of records are understood everywhere here, so that a client may always send the same headers. */
const FORM: Pick<Operation, "understands" | "answers"> = {
  understands: [V2_TYPE, ...RECORD_TYPES],
  answers: [V2_TYPE, ...RECORD_TYPES],
};

async function bodyOf(call: Call): Promise<unknown> {
  const body = await call.json();
  if (body === undefined) throw missingBody();
  return body;
}

function partitionFrom(fields: Fields): readonly [topic: string, partition: number] {
  const partition = fields.required("partition", fields.integer("partition"));
  if (partition < 0) throw unprocessable(`partition must not be less than 0 (was ${partition})`);
  return [fields.required("topic", fields.text("topic")), partition];
}

/** `{"partitions": [{"topic": ..., "partition": ...}, ...]}`. */
function partitionsFrom(body: unknown) {
  const fields = Fields.of(body, ["partitions"]);
  return fields.required("partitions", fields.objects("partitions", PARTITION_FIELDS))
    .map(partitionFrom);
}

function offsetFrom(fields: Fields): number {
  const offset = fields.required("offset", fields.long("offset"));
  if (offset < 0) throw unprocessable(`offset must not be less than 0 (was ${offset})`);
  return offset;
}

function inOrder(assigned: Assigned): { topic: string; partition: number }[] {
  return [...assigned].sort(([a], [b]) => a < b ? -1 : 1).flatMap(([topic, partitions]) =>
    partitions.toSorted((a, b) => a - b).map((partition) => ({ topic, partition }))
  );
}

async function subscribe({ member }: ConsumerInstance, call: Call): Promise<void> {
  const fields = Fields.of(await bodyOf(call), namesIn(NEW_SUBSCRIPTION));
  const topics = fields.list("topics");
  const pattern = fields.text("topic_pattern");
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
  const fields = Fields.of(body, ["offsets"]);
  const entries = fields.objects("offsets", [...PARTITION_FIELDS, "offset", "metadata"]);
  await instance.commit(
    fields.required("offsets", entries).map((entry) => {
      const [topic, partition] = partitionFrom(entry);
      // What is told is the last record that was read; what is committed is where to go on.
      return { topic, partition, offset: offsetFrom(entry) + 1, metadata: entry.text("metadata") };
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
  const fields = Fields.of(await bodyOf(call), namesIn(POSITIONS));
  const known = [...PARTITION_FIELDS, "metadata"];
  const offsets = (fields.objects("offsets", [...known, "offset"]) ?? []).map((entry) =>
    [...partitionFrom(entry), { offset: offsetFrom(entry) }] as const
  );
  const times = (fields.objects("timestamps", [...known, "timestamp"]) ?? []).map((entry) => {
    const timestamp = entry.required("timestamp", entry.time("timestamp"));
    return [...partitionFrom(entry), { timestamp }] as const;
  });
  await instance.seek([...offsets, ...times]);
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

export function consumerRoutes(services: Services): readonly Route[] {
  const { instances } = services;

  /** An operation on the instance of the path. */
  function on(
    summary: string,
    run: (instance: ConsumerInstance, call: Call) => unknown,
    shape: Partial<Operation> = {},
  ): Operation {
    return {
      ...FORM,
      ...shape,
      summary,
      async run(call) {
        const { asker } = call.visit;
        const instance = instances.find(asker, call.part("group"), call.part("instance"));
        try {
          return await run(instance, call);
        } catch (error) {
          if (!(error instanceof SubscriptionError)) throw error;
          throw new HttpError(409, 40903, `Illegal state: ${error.message}`);
        }
      },
    };
  }

  const create: Operation = {
    ...FORM,
    summary: "Makes a consumer of a group",
    takes: NEW_CONSUMER,
    gives: CONSUMER,
    async run(call) {
      const { name, settings } = settingsFrom(await call.json());
      const group = call.part("group");
      instances.create(call.visit.asker, group, name, settings);
      const root = call.surface.config.text("takhin.proxy.url");
      const links = root === null ? call.links : new Links(root);
      return {
        instance_id: name,
        base_uri: links.to("consumers", group, "instances", name),
      };
    },
  };

  const records = on(
    "The next records",
    async (instance, call) => {
      const convert = converterFor(services, instance.settings.format, call.answerType);
      return await instance.read(convert, {
        waitMs: limitFrom(call, "timeout"),
        bytesMax: limitFrom(call, "max_bytes"),
      });
    },
    {
      answers: [RECORD_TYPES[0], V2_TYPE, ...RECORD_TYPES.slice(1)],
      query: LIMITS,
      gives: READ,
    },
  );

  return [
    ["/consumers/:group", { POST: create }],
    [INSTANCE, {
      DELETE: {
        ...FORM,
        summary: "Ends a consumer",
        run: (call) =>
          instances.delete(call.visit.asker, call.part("group"), call.part("instance")),
      },
    }],
    [`${INSTANCE}/subscription`, {
      POST: on("Subscribes to topics", subscribe, { takes: NEW_SUBSCRIPTION }),
      GET: on("The topics of the consumer", ({ member }) => ({ topics: member.subscription }), {
        gives: SUBSCRIPTION,
      }),
      DELETE: on("Leaves all topics", (instance) => instance.unsubscribe()),
    }],
    [`${INSTANCE}/assignments`, {
      POST: on("Chooses partitions, without the group", assign, { takes: PARTITIONS }),
      GET: on(
        "The partitions of the consumer",
        ({ member }) => ({ partitions: inOrder(member.assignment) }),
        { gives: PARTITIONS },
      ),
    }],
    [`${INSTANCE}/records`, { GET: records }],
    [`${INSTANCE}/offsets`, {
      POST: on("Commits offsets", commit, { takes: COMMIT, gives: listOf(ANY) }),
      GET: on("Committed offsets of the partitions in the body", committed, {
        takes: PARTITIONS,
        gives: COMMITTED,
      }),
    }],
    [`${INSTANCE}/positions`, {
      POST: on("Goes on at offsets or times", seek, { takes: POSITIONS }),
    }],
    [`${INSTANCE}/positions/beginning`, {
      POST: on(
        "Goes on at the beginning of partitions",
        (instance, call) => seekTo("beginning", instance, call),
        { takes: PARTITIONS },
      ),
    }],
    [`${INSTANCE}/positions/end`, {
      POST: on(
        "Goes on at the end of partitions",
        (instance, call) => seekTo("end", instance, call),
        { takes: PARTITIONS },
      ),
    }],
  ];
}
