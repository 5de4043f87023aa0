/**
 * A scenario is a test case with several requests over several connections. Later requests use
 * values from earlier responses (member ids, generations, epochs). Some requests are left in flight
 * because their response depends on another client's request. Scenarios run concurrently, and their
 * responses are saved in the order in which the scenarios are listed.
 *
 * A scenario must send the same number of requests whatever the responses are, so it may branch
 * only on versions. If the connection closes, it continues with a default response.
 */
import { GROUP_METADATA_TOPIC } from "../../../coordinator/group/group_coordinator.ts";
import { ClientConnection, ConnectionError } from "../../../peers/connection.ts";
import { decode, encode } from "../../../protocol/codec/codec.ts";
import { type Json, toJson } from "../../../protocol/codec/json.ts";
import { DecodeError, Reader } from "../../../protocol/codec/reader.ts";
import { isUuid } from "../../../protocol/codec/uuid.ts";
import { Writer } from "../../../protocol/codec/writer.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../../protocol/schema/schema.ts";
import { describeFailure, describeRequest, type Target, TIMEOUT_MS, versionsOf } from "./target.ts";
import { sleep } from "../../support/sleep.ts";
import { createTopic, deleteTopics } from "./topics_setup.ts";

/** Maximum number of concurrent scenarios per broker. */
const CONCURRENT_SCENARIOS_MAX = 24;

/** Limit and interval for polling. */
const ATTEMPTS_MAX = 300;
const POLL_INTERVAL_MS = 10;

/** The default client id. */
const ADMIN = "admin";

/** A member id that the coordinator generates in the classic protocol: a name and a UUID. */
const CLASSIC_MEMBER_ID = /^(.*)-[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;
/** Matches generated ids that were never returned to their own member. */
const GENERATED_UUID = /-[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/g;

/** APIs that list all resources, with the fields that hold the list and each item's name. */
const LISTS: Record<string, { field: string; name: string }> = {
  ListGroups: { field: "groups", name: "groupId" },
  ListConfigResources: { field: "configResources", name: "resourceName" },
  ListTransactions: { field: "transactionStates", name: "transactionalId" },
};

export interface Scenario {
  readonly title: string;
  /**
   * The scenario runs once per level. A level selects the API versions (`ScenarioClient.version`).
   */
  readonly levels: readonly number[];
  readonly run: (client: ScenarioClient) => Promise<void>;
}

export interface SendOptions {
  /** The name of the connection, which is also the client id. */
  readonly as?: string;
  /** Overrides the version that the level selects. */
  readonly version?: number;
  /**
   * Compares only the number of assigned partitions, because the assignment depends on hash map
   * order.
   */
  readonly countsOnly?: boolean;
  readonly timeoutMs?: number;
  /** How often the request is sent again if it gets no response (default: 0). */
  readonly retries?: number;
  /** Overrides the maximum number of attempts in `until`. */
  readonly attemptsMax?: number;
}

/** A request and its raw response. */
interface Slot {
  readonly label: string;
  readonly request: string;
  readonly countsOnly: boolean;
  response: Json;
}

/** Runs scenarios and saves their responses in the target. */
export async function runScenarios(
  target: Target,
  scenarios: readonly Scenario[],
): Promise<void> {
  const clients = scenarios.flatMap(({ title, levels, run }) =>
    levels.map((level) => ({ client: new ScenarioClient(target, title, level), run }))
  );
  const waiting = clients.values();
  const work = async () => {
    for (const { client, run } of waiting) {
      try {
        await run(client);
        await client.finish();
        await client.cleanUp();
      } catch (error) {
        throw new Error(`${target.name}: "${client.title}" at level ${client.level}`, {
          cause: error,
        });
      } finally {
        await client.close();
      }
    }
  };
  await Promise.all(Array.from({ length: CONCURRENT_SCENARIOS_MAX }, work));
  for (const { client } of clients) await client.report();
}

let scenarioCount = 0;

/** The client side of one scenario run. */
export class ScenarioClient {
  private readonly connections = new Map<string, Promise<ClientConnection>>();
  private readonly slots: Slot[] = [];
  private readonly topics: string[] = [];
  private readonly inFlight = new Set<Promise<unknown>>();
  /** Maps this run's unique names and topic ids to their placeholders in saved responses. */
  private readonly uniqueNames = new Map<string, string>();
  /** Prefix for group and topic names, unique to this run. */
  private readonly prefix: string;

  constructor(
    readonly target: Target,
    readonly title: string,
    readonly level: number,
  ) {
    this.prefix = `talk${Date.now().toString(36)}x${scenarioCount++}.`;
  }

  /** Returns the API's supported version that is closest to the level. */
  version<Q extends Fields, S extends Fields>(api: Api<Q, S>): number {
    const versions = versionsOf(api);
    return Math.min(Math.max(this.level, versions[0]), versions.at(-1)!);
  }

  /** Returns a name that is unique to this run. Saved responses show it without the prefix. */
  unique(name: string): string {
    const full = this.prefix + name;
    this.uniqueNames.set(full, name);
    return full;
  }

  /** Creates a topic that is unique to this run and returns its full name. */
  async topic(
    name: string,
    partitions: number,
    configs: Record<string, string> = {},
  ): Promise<string> {
    const full = this.unique(name);
    await createTopic(this.target, full, { partitions, configs });
    this.topics.push(full);
    this.uniqueNames.set(await this.target.topicId(full), name);
    return full;
  }

  /**
   * Sends a request and saves the response under `label`, in request order. To leave a request
   * pending at the broker, await the result later.
   */
  async send<Q extends Fields, S extends Fields>(
    label: string,
    api: Api<Q, S>,
    body: Draft<Message<Q>>,
    options: SendOptions = {},
  ): Promise<Decoded<Message<S>>> {
    const { version = this.version(api) } = options;
    const slot = this.slot(label, api, version, body, options);
    this.slots.push(slot);
    const pending = this.exchange(api, version, body, options);
    this.inFlight.add(pending);
    const { response, json } = await pending;
    this.inFlight.delete(pending);
    slot.response = json;
    return response;
  }

  /** Sends the request in every version starting at `from`. `body` may depend on the version. */
  async sendAllVersions<Q extends Fields, S extends Fields>(
    label: string,
    api: Api<Q, S>,
    body: Draft<Message<Q>> | ((version: number) => Draft<Message<Q>>),
    { from = 0, ...options }: SendOptions & { from?: number } = {},
  ): Promise<void> {
    for (const version of versionsOf(api)) {
      if (version < from) continue;
      const draft = typeof body === "function" ? body(version) : body;
      await this.send(label, api, draft, { ...options, version });
    }
  }

  /**
   * Repeats a request until `isExpected` accepts the response or the attempts run out. Saves only
   * the last response. If `next` is a function, it builds each attempt's request.
   */
  async until<Q extends Fields, S extends Fields>(
    label: string,
    api: Api<Q, S>,
    next: Draft<Message<Q>> | (() => Draft<Message<Q>>),
    isExpected: (response: Decoded<Message<S>>) => boolean,
    options: SendOptions = {},
  ): Promise<Decoded<Message<S>>> {
    const { version = this.version(api), attemptsMax = ATTEMPTS_MAX } = options;
    for (let attempt = 1;; attempt++) {
      const body = typeof next === "function" ? next() : next;
      const { response, json } = await this.exchange(api, version, body, options);
      if (isExpected(response) || attempt >= attemptsMax || typeof json === "string") {
        const slot = this.slot(label, api, version, body, options);
        this.slots.push({ ...slot, response: json });
        return response;
      }
      await sleep(POLL_INTERVAL_MS);
    }
  }

  /** Sends a request without saving the response. */
  async sendUnsaved<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    body: Draft<Message<Q>>,
    options: SendOptions = {},
  ): Promise<Decoded<Message<S>>> {
    const { version = this.version(api) } = options;
    return (await this.exchange(api, version, body, options)).response;
  }

  /** Creates the slot for a pending response. */
  private slot(
    label: string,
    { name }: Api,
    version: number,
    body: object,
    { countsOnly = false }: SendOptions,
  ): Slot {
    const level = version === this.level ? "" : `@${this.level}`;
    return {
      label: `${name} v${version}${level} ${this.title}: ${label}`,
      request: describeRequest(body),
      countsOnly,
      response: null,
    };
  }

  private async exchange<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
    { as = ADMIN, timeoutMs = TIMEOUT_MS, retries = 0 }: SendOptions,
  ): Promise<{ response: Decoded<Message<S>>; json: Json }> {
    try {
      const connection = await this.connect(as, timeoutMs);
      const response = await connection.request(api, version, body);
      const json = toJson(
        api.response,
        version,
        response as Record<string, unknown>,
      );
      return { response, json: this.filterOwned(api.name, json) };
    } catch (error) {
      if (!(error instanceof ConnectionError) && !(error instanceof DecodeError)) throw error;
      if (retries > 0) {
        return this.exchange(api, version, body, { as, timeoutMs, retries: retries - 1 });
      }
      return { response: defaultResponse(api, version), json: describeFailure(error) };
    }
  }

  private async connect(as: string, requestTimeoutMs: number): Promise<ClientConnection> {
    const { host, port } = this.target;
    const name = `${as} ${requestTimeoutMs}`;
    const cached = this.connections.get(name);
    if (cached !== undefined && !(await cached).isClosed) return cached;
    const connecting = ClientConnection.connect({ host, port, clientId: as, requestTimeoutMs });
    this.connections.set(name, connecting);
    connecting.catch(() => this.connections.delete(name));
    return connecting;
  }

  /** Closes the connection with this name. The next request opens a new one. */
  async disconnect(as: string): Promise<void> {
    (await this.connect(as, TIMEOUT_MS)).close();
  }

  /** Removes other scenarios' resources from a list response. */
  private filterOwned(apiName: string, json: Json): Json {
    const list = LISTS[apiName];
    if (list === undefined) return json;
    const { [list.field]: items, ...rest } = json as { [key: string]: { [key: string]: Json }[] };
    return {
      ...rest,
      [list.field]: items.filter(({ [list.name]: name }) => String(name).startsWith(this.prefix)),
    };
  }

  /** Waits for all in-flight requests. */
  async finish(): Promise<void> {
    while (this.inFlight.size > 0) await Promise.all(this.inFlight);
  }

  async cleanUp(): Promise<void> {
    if (this.topics.length > 0) await deleteTopics(this.target, this.topics);
  }

  async close(): Promise<void> {
    for (const connection of await Promise.allSettled(this.connections.values())) {
      if (connection.status === "fulfilled") connection.value.close();
    }
  }

  /**
   * Saves the responses in the target, with placeholders for generated ids. They are sorted by
   * label because the order of requests that wait for other responses may depend on the broker.
   */
  async report(): Promise<void> {
    const producers = new Map<string, string>();
    for (const slot of this.slots) slot.response = maskGeneratedIds(slot.response, producers);
    this.slots.sort((a, b) => a.label < b.label ? -1 : a.label > b.label ? 1 : 0);
    const names = new Map<string, string>();
    for (const { response } of this.slots) nameMember(response, names);
    for (const [full, name] of this.uniqueNames) names.set(full, name);
    const renamed = (text: string) => {
      for (const [generated, name] of names) text = text.replaceAll(generated, name);
      return text.replaceAll(GENERATED_UUID, "-#?");
    };
    for (const { label, request, response, countsOnly } of this.slots) {
      const named = normalizeLists(JSON.parse(renamed(JSON.stringify(response))), countsOnly);
      await this.target.save(label, renamed(request), named);
    }
  }
}

/**
 * Assigns a placeholder to the response's own member id. Member lists are ignored because their
 * order is arbitrary.
 */
function nameMember(response: Json, names: Map<string, string>): void {
  if (response === null || typeof response !== "object" || Array.isArray(response)) return;
  const { memberId } = response;
  if (typeof memberId !== "string" || names.has(memberId)) return;
  const classic = CLASSIC_MEMBER_ID.exec(memberId);
  if (classic !== null) names.set(memberId, `${classic[1]}-#${names.size + 1}`);
  else if (isUuid(memberId)) names.set(memberId, `uuid-#${names.size + 1}`);
}

/**
 * Replaces generated producer ids with placeholders. Also masks `__consumer_offsets` partitions:
 * they depend on group names, which differ between the brokers.
 */
function maskGeneratedIds(json: Json, producers: Map<string, string>): Json {
  if (Array.isArray(json)) return json.map((item) => maskGeneratedIds(item, producers));
  if (json === null || typeof json !== "object") return json;
  const isOffsets = json.topic === GROUP_METADATA_TOPIC;
  return Object.fromEntries(
    Object.entries(json).map(([key, value]) => {
      if (isOffsets && key === "partitions") return [key, "(partitions)"];
      if (key !== "producerId" || Number(value) < 0) {
        return [key, maskGeneratedIds(value, producers)];
      }
      const id = String(value);
      if (!producers.has(id)) producers.set(id, `(producer ${producers.size + 1})`);
      return [key, producers.get(id)!];
    }),
  );
}

/** Returns a response with default values in all fields. */
function defaultResponse<Q extends Fields, S extends Fields>(
  { response }: Api<Q, S>,
  version: number,
): Decoded<Message<S>> {
  const writer = new Writer(64);
  encode(response, version, {} as Draft<Message<S>>, writer);
  return decode(response, version, new Reader(writer.copy()));
}

/**
 * Sorts lists that represent sets. If `countsOnly` is set, replaces partition lists with their length.
 */
function normalizeLists(json: Json, countsOnly: boolean, key = ""): Json {
  if (Array.isArray(json)) {
    if (key === "subscribedTopicNames") return json.sort();
    if (key !== "partitions" || !json.every((item) => typeof item === "number")) {
      return json.map((item) => normalizeLists(item, countsOnly));
    }
    return countsOnly ? `(${json.length})` : json.sort((a, b) => a - b);
  }
  if (json === null || typeof json !== "object") return json;
  return Object.fromEntries(
    Object.entries(json).map(([name, value]) => [name, normalizeLists(value, countsOnly, name)]),
  );
}
