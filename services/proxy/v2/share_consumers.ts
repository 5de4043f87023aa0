/** The `/share-consumers` routes, which receive and acknowledge the records of a share group (KIP-932). */
import { z } from "zod";
import type { AcknowledgeType } from "../../../client/share/acquired_record.ts";
import { appliesToTopic, masksForRole } from "../../../config/mask_fields.ts";
import { withCopies } from "../../../config/topic/mask_sources.ts";
import { systemRandom } from "../../../lib/random.ts";
import { hyphenatedUuid, randomUuidBytes } from "../../../lib/uuid.ts";
import { ReadDeniedError, roleIncludes } from "../../host.ts";
import type { ProxyOperation } from "../http/app.ts";
import type { Call } from "../http/call.ts";
import { HttpError, unprocessable } from "../http/errors.ts";
import { INTEGER } from "../http/response_types.ts";
import { arrayOf, objectOf, optional, STRING, validate } from "../http/validation.ts";
import type { Services } from "../services.ts";
import { converterFor } from "./consumer_records.ts";
import { parseFormat } from "./consumer_settings.ts";
import { bodyOf, instanceLinks, MEDIA_TYPES, parseLimit, RECORDS_TYPES } from "./consumers.ts";
import { NEW_CONSUMER } from "./requests.ts";
import { CONSUMER } from "./schemas.ts";
import { HELD_RECORDS_MAX, type ShareInstance } from "./share_instance.ts";

const INSTANCE = "/share-consumers/{group}/instances/{instance}";

const TOPICS_MAX = 100;
const RECEIVE_RECORDS_MAX = 1_000;
const DEFAULT_WAIT_MS = 1_000;

/** A client that vanishes without closing its connection goes unnoticed, and records returned to it stay locked. */
const WAIT_MS_MAX = 60_000;

const NEW_SHARE_CONSUMER = objectOf({
  name: optional(STRING).describe("Name of the instance (default: generated)"),
  format: NEW_CONSUMER.shape.format,
  topics: arrayOf(STRING),
}).meta({ id: "NewShareConsumer" });

const RECEIPTS = arrayOf(STRING);
const ACKNOWLEDGEMENTS = objectOf({
  accept: optional(RECEIPTS).describe("Receipts of records that were processed"),
  release: optional(RECEIPTS).describe("Receipts of records to deliver again"),
  reject: optional(RECEIPTS).describe("Receipts of records that cannot be processed"),
});
const RENEWALS = objectOf({ receipts: RECEIPTS });

const RECEIVE_LIMITS = z.object({
  timeout: INTEGER.describe(
    `Maximum time to wait for a record, in milliseconds, up to ${WAIT_MS_MAX} (default: ${DEFAULT_WAIT_MS})`,
  ),
  max_records: INTEGER.describe(
    `Maximum number of records, up to ${RECEIVE_RECORDS_MAX} (default: 1)`,
  ),
}).partial();

const LOCK_TIMEOUT = INTEGER.describe("Time until the lock expires, in milliseconds");
const ERROR = { error_code: INTEGER.nullable(), error: z.string().nullable() };

const RECEIVED = z.array(
  z.object({
    topic: z.string(),
    key: z.unknown(),
    value: z.unknown(),
    partition: INTEGER,
    offset: INTEGER,
    ...ERROR,
    delivery_count: INTEGER,
    receipt: z.string(),
    lock_timeout_ms: LOCK_TIMEOUT,
  }).meta({ id: "AcquiredRecord" }),
);
const RESULTS = z.object({
  results: z.array(
    z.object({ receipt: z.string(), lock_timeout_ms: LOCK_TIMEOUT.optional(), ...ERROR }),
  ),
}).meta({ id: "AcknowledgementResults" });

/** A member that may not fetch would be assigned partitions, and other members would not get their records. */
async function requireReadable(call: Call, topics: readonly string[]): Promise<void> {
  const { serviceHost, httpContext: { caller } } = call;
  if (!roleIncludes(caller.role, "write")) {
    const message = 'A share consumer requires the role "write", because receiving a record ' +
      "changes its state in the group";
    throw new HttpError(403, 40301, message);
  }
  const masks = withCopies(
    masksForRole(serviceHost.config, caller.role),
    () => serviceHost.maskSources,
  );
  for (const topic of topics) {
    await serviceHost.requireAccess(caller, topic);
    if (masks.some((mask) => appliesToTopic(mask, topic))) {
      throw ReadDeniedError.masked(`Topic ${topic}`);
    }
    await call.client.topic(topic);
  }
}

async function create({ instances }: Services, call: Call) {
  const fields = validate(NEW_SHARE_CONSUMER, await bodyOf(call));
  const { name = `rest-consumer-${hyphenatedUuid(randomUuidBytes(systemRandom))}` } = fields;
  const settings = { format: parseFormat(fields.format), topics: [...new Set(fields.topics)] };
  if (settings.topics.length === 0 || settings.topics.length > TOPICS_MAX) {
    throw unprocessable(`topics must have 1 to ${TOPICS_MAX} names, not ${settings.topics.length}`);
  }
  await requireReadable(call, settings.topics);
  const group = call.param("group");
  instances.createShare(call.httpContext.caller, group, name, settings);
  const uri = instanceLinks(call).to("share-consumers", group, "instances", name);
  return { instance_id: name, base_uri: uri };
}

function instanceOf({ instances }: Services, call: Call): ShareInstance {
  return instances.findShare(call.httpContext.caller, call.param("group"), call.param("instance"));
}

function receive(services: Services, call: Call): Promise<object[]> {
  const instance = instanceOf(services, call);
  const defaultWaitMs = call.query("timeout") === null ? DEFAULT_WAIT_MS : 0;
  return instance.receive(converterFor(services, instance.settings.format, call.responseType), {
    waitMs: Math.min(parseLimit(call, "timeout") ?? defaultWaitMs, WAIT_MS_MAX),
    recordsMax: Math.min(parseLimit(call, "max_records") ?? 1, RECEIVE_RECORDS_MAX),
    signal: call.request.signal,
  });
}

async function acknowledge(
  instance: ShareInstance,
  receiptsByType: Partial<Record<AcknowledgeType, readonly string[]>>,
) {
  const all = Object.entries(receiptsByType).flatMap(([type, receipts = []]) =>
    receipts.map((receipt) => [receipt, type as AcknowledgeType] as const)
  );
  if (all.length > HELD_RECORDS_MAX) {
    throw unprocessable(`A request may have ${HELD_RECORDS_MAX} receipts, not ${all.length}`);
  }
  if (new Set(all.map(([receipt]) => receipt)).size < all.length) {
    throw unprocessable("A receipt must not appear more than once in a request");
  }
  return { results: await Promise.all(all.map((each) => instance.acknowledge(...each))) };
}

export function shareConsumerOperations(services: Services): readonly ProxyOperation[] {
  const operations: Omit<ProxyOperation, "contentTypes">[] = [
    {
      method: "post",
      path: "/share-consumers/{group}",
      summary: "Create a share consumer instance",
      body: NEW_SHARE_CONSUMER,
      response: CONSUMER,
      run: (call) => create(services, call),
    },
    {
      method: "delete",
      path: INSTANCE,
      summary: "Delete a share consumer instance and release its records",
      run: (call) => services.instances.close(instanceOf(services, call)),
    },
    {
      method: "get",
      path: `${INSTANCE}/records`,
      summary: "Receive and lock records",
      ...RECORDS_TYPES,
      query: RECEIVE_LIMITS,
      response: RECEIVED,
      run: (call) => receive(services, call),
    },
    {
      method: "post",
      path: `${INSTANCE}/acknowledgements`,
      summary: "Accept, release or reject records",
      body: ACKNOWLEDGEMENTS,
      response: RESULTS,
      run: async (call) =>
        acknowledge(instanceOf(services, call), validate(ACKNOWLEDGEMENTS, await bodyOf(call))),
    },
    {
      method: "post",
      path: `${INSTANCE}/renewals`,
      summary: "Renew the locks of records",
      body: RENEWALS,
      response: RESULTS,
      run: async (call) =>
        acknowledge(instanceOf(services, call), {
          renew: validate(RENEWALS, await bodyOf(call)).receipts,
        }),
    },
  ];
  return operations.map((operation) => ({ ...MEDIA_TYPES, ...operation }));
}
