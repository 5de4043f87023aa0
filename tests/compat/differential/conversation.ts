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
import {
  describeFailure,
  describeQuestion,
  type Target,
  TIMEOUT_MS,
  versionsOf,
} from "./target.ts";
import { pause } from "../../support/pause.ts";
import { createTopic, deleteTopics } from "./topics_setup.ts";

/** Maximum number of concurrent scenarios per broker. */
const SIDE_BY_SIDE_MAX = 24;

/** Limit and interval for polling. */
const ATTEMPTS_MAX = 300;
const PAUSE_MS = 10;

/** The default client id. */
const ADMIN = "admin";

/** A member id that the coordinator generates in the classic protocol: a name and a UUID. */
const CLASSIC_MEMBER_ID = /^(.*)-[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}$/;
/** Matches generated ids that were never returned to their own member. */
const DRAWN_UUID = /-[0-9a-f]{8}(-[0-9a-f]{4}){3}-[0-9a-f]{12}/g;

/** APIs that list all resources, with the fields that hold the list and each item's name. */
const LISTS: Record<string, { field: string; name: string }> = {
  ListGroups: { field: "groups", name: "groupId" },
  ListConfigResources: { field: "configResources", name: "resourceName" },
  ListTransactions: { field: "transactionStates", name: "transactionalId" },
};

export interface Conversation {
  readonly title: string;
  /**
   * The scenario runs once per level. A level selects the API versions (`ScenarioClient.version`).
   */
  readonly levels: readonly number[];
  readonly talk: (peer: Peer) => Promise<void>;
}

export interface AskOptions {
  /** The name of the connection, which is also the client id. */
  readonly as?: string;
  /** Overrides the version that the level selects. */
  readonly version?: number;
  /**
   * Compares only the number of assigned partitions, because the assignment depends on hash map
   * order.
   */
  readonly counted?: boolean;
  readonly timeoutMs?: number;
}

/** A request and its raw response. */
interface Slot {
  readonly label: string;
  readonly question: string;
  readonly counted: boolean;
  answer: Json;
}

/** Runs scenarios and saves their responses in the target. */
export async function hold(
  target: Target,
  conversations: readonly Conversation[],
): Promise<void> {
  const peers = conversations.flatMap(({ title, levels, talk }) =>
    levels.map((level) => ({ peer: new Peer(target, title, level), talk }))
  );
  const waiting = peers.values();
  const work = async () => {
    for (const { peer, talk } of waiting) {
      try {
        await talk(peer);
        await peer.finish();
        await peer.cleanUp();
      } catch (error) {
        throw new Error(`${target.name}: "${peer.title}" at level ${peer.level}`, { cause: error });
      } finally {
        await peer.close();
      }
    }
  };
  await Promise.all(Array.from({ length: SIDE_BY_SIDE_MAX }, work));
  for (const { peer } of peers) await peer.report();
}

let conversationCount = 0;

/** The client side of one scenario run. */
export class Peer {
  private readonly connections = new Map<string, Promise<ClientConnection>>();
  private readonly slots: Slot[] = [];
  private readonly topics: string[] = [];
  private readonly open = new Set<Promise<unknown>>();
  /** Maps this run's unique names and topic ids to their placeholders in saved responses. */
  private readonly ownNames = new Map<string, string>();
  /** Prefix for group and topic names, unique to this run. */
  private readonly prefix: string;

  constructor(
    readonly target: Target,
    readonly title: string,
    readonly level: number,
  ) {
    this.prefix = `talk${Date.now().toString(36)}x${conversationCount++}.`;
  }

  /** Returns the API's supported version that is closest to the level. */
  version<Q extends Fields, S extends Fields>(api: Api<Q, S>): number {
    const versions = versionsOf(api);
    return Math.min(Math.max(this.level, versions[0]), versions.at(-1)!);
  }

  /** Returns a name that is unique to this run. Saved responses show it without the prefix. */
  own(name: string): string {
    const full = this.prefix + name;
    this.ownNames.set(full, name);
    return full;
  }

  /** Creates a topic that is unique to this run and returns its full name. */
  async topic(name: string, partitions: number): Promise<string> {
    const full = this.own(name);
    await createTopic(this.target, full, { partitions });
    this.topics.push(full);
    this.ownNames.set(await this.target.topicId(full), name);
    return full;
  }

  /**
   * Sends a request and saves the response under `label`, in request order. To leave a request
   * pending at the broker, await the result later.
   */
  async ask<Q extends Fields, S extends Fields>(
    label: string,
    api: Api<Q, S>,
    body: Draft<Message<Q>>,
    options: AskOptions = {},
  ): Promise<Decoded<Message<S>>> {
    const { version = this.version(api) } = options;
    const slot = this.slot(label, api, version, body, options);
    this.slots.push(slot);
    const answered = this.exchange(api, version, body, options);
    this.open.add(answered);
    const { answer, json } = await answered;
    this.open.delete(answered);
    slot.answer = json;
    return answer;
  }

  /** Sends the request in every version starting at `from`. `body` may depend on the version. */
  async every<Q extends Fields, S extends Fields>(
    label: string,
    api: Api<Q, S>,
    body: Draft<Message<Q>> | ((version: number) => Draft<Message<Q>>),
    { from = 0, ...options }: AskOptions & { from?: number } = {},
  ): Promise<void> {
    for (const version of versionsOf(api)) {
      if (version < from) continue;
      const draft = typeof body === "function" ? body(version) : body;
      await this.ask(label, api, draft, { ...options, version });
    }
  }

  /**
   * Repeats a request until `isWanted` accepts the response or the attempts run out. Saves only the
   * last response.
   */
  async until<Q extends Fields, S extends Fields>(
    label: string,
    api: Api<Q, S>,
    body: Draft<Message<Q>>,
    isWanted: (answer: Decoded<Message<S>>) => boolean,
    options: AskOptions = {},
  ): Promise<Decoded<Message<S>>> {
    const { version = this.version(api) } = options;
    for (let attempt = 1;; attempt++) {
      const { answer, json } = await this.exchange(api, version, body, options);
      if (isWanted(answer) || attempt >= ATTEMPTS_MAX || typeof json === "string") {
        const slot = this.slot(label, api, version, body, options);
        this.slots.push({ ...slot, answer: json });
        return answer;
      }
      await pause(PAUSE_MS);
    }
  }

  /** Sends a request without saving the response. */
  async quietly<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    body: Draft<Message<Q>>,
    options: AskOptions = {},
  ): Promise<Decoded<Message<S>>> {
    const { version = this.version(api) } = options;
    return (await this.exchange(api, version, body, options)).answer;
  }

  /** Creates the slot for a pending response. */
  private slot(
    label: string,
    { name }: Api,
    version: number,
    body: object,
    { counted = false }: AskOptions,
  ): Slot {
    const level = version === this.level ? "" : `@${this.level}`;
    return {
      label: `${name} v${version}${level} ${this.title}: ${label}`,
      question: describeQuestion(body),
      counted,
      answer: null,
    };
  }

  private async exchange<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    version: number,
    body: Draft<Message<Q>>,
    { as = ADMIN, timeoutMs = TIMEOUT_MS }: AskOptions,
  ): Promise<{ answer: Decoded<Message<S>>; json: Json }> {
    try {
      const connection = await this.connect(as, timeoutMs);
      const answer = await connection.request(api, version, body);
      const json = toJson(
        api.response,
        version,
        answer as Record<string, unknown>,
      );
      return { answer, json: this.ownOnly(api.name, json) };
    } catch (error) {
      if (!(error instanceof ConnectionError) && !(error instanceof DecodeError)) throw error;
      return { answer: answerOfDefaults(api, version), json: describeFailure(error) };
    }
  }

  private async connect(as: string, requestTimeoutMs: number): Promise<ClientConnection> {
    const { host, port } = this.target;
    const name = `${as} ${requestTimeoutMs}`;
    const known = this.connections.get(name);
    if (known !== undefined && !(await known).isClosed) return known;
    const connecting = ClientConnection.connect({ host, port, clientId: as, requestTimeoutMs });
    this.connections.set(name, connecting);
    connecting.catch(() => this.connections.delete(name));
    return connecting;
  }

  /** Removes other scenarios' resources from a list response. */
  private ownOnly(apiName: string, json: Json): Json {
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
    while (this.open.size > 0) await Promise.all(this.open);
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
    for (const slot of this.slots) slot.answer = nameDrawn(slot.answer, producers);
    this.slots.sort((a, b) => a.label < b.label ? -1 : a.label > b.label ? 1 : 0);
    const names = new Map<string, string>();
    for (const { answer } of this.slots) nameMember(answer, names);
    for (const [full, name] of this.ownNames) names.set(full, name);
    const renamed = (text: string) => {
      for (const [drawn, name] of names) text = text.replaceAll(drawn, name);
      return text.replaceAll(DRAWN_UUID, "-#?");
    };
    for (const { label, question, answer, counted } of this.slots) {
      const named = tidy(JSON.parse(renamed(JSON.stringify(answer))), counted);
      await this.target.keep(label, renamed(question), named);
    }
  }
}

/**
 * Assigns a placeholder to the response's own member id. Member lists are ignored because their
 * order is arbitrary.
 */
function nameMember(answer: Json, names: Map<string, string>): void {
  if (answer === null || typeof answer !== "object" || Array.isArray(answer)) return;
  const { memberId } = answer;
  if (typeof memberId !== "string" || names.has(memberId)) return;
  const classic = CLASSIC_MEMBER_ID.exec(memberId);
  if (classic !== null) names.set(memberId, `${classic[1]}-#${names.size + 1}`);
  else if (isUuid(memberId)) names.set(memberId, `uuid-#${names.size + 1}`);
}

/**
 * Replaces generated producer ids with placeholders. Also masks `__consumer_offsets` partitions:
 * they depend on group names, which differ between the brokers.
 */
function nameDrawn(json: Json, producers: Map<string, string>): Json {
  if (Array.isArray(json)) return json.map((item) => nameDrawn(item, producers));
  if (json === null || typeof json !== "object") return json;
  const isOffsets = json.topic === GROUP_METADATA_TOPIC;
  return Object.fromEntries(
    Object.entries(json).map(([key, value]) => {
      if (isOffsets && key === "partitions") return [key, "(partitions)"];
      if (key !== "producerId" || Number(value) < 0) return [key, nameDrawn(value, producers)];
      const id = String(value);
      if (!producers.has(id)) producers.set(id, `(producer ${producers.size + 1})`);
      return [key, producers.get(id)!];
    }),
  );
}

/** Returns a response with default values in all fields. */
function answerOfDefaults<Q extends Fields, S extends Fields>(
  { response }: Api<Q, S>,
  version: number,
): Decoded<Message<S>> {
  const writer = new Writer(64);
  encode(response, version, {} as Draft<Message<S>>, writer);
  return decode(response, version, new Reader(writer.copy()));
}

/**
 * Sorts lists that represent sets. If `counted` is set, replaces partition lists with their length.
 */
function tidy(json: Json, counted: boolean, key = ""): Json {
  if (Array.isArray(json)) {
    if (key === "subscribedTopicNames") return json.sort();
    if (key !== "partitions" || !json.every((item) => typeof item === "number")) {
      return json.map((item) => tidy(item, counted));
    }
    return counted ? `(${json.length})` : json.sort((a, b) => a - b);
  }
  if (json === null || typeof json !== "object") return json;
  return Object.fromEntries(
    Object.entries(json).map(([name, value]) => [name, tidy(value, counted, name)]),
  );
}
