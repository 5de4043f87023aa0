/** A consumer that sends encoded Fetch requests through the dispatcher of a `ReplicaNode`. */
import { guardsModule } from "../../../broker/dispatch/api_table.ts";
import { createProcessor } from "../../../broker/dispatch/dispatcher.ts";
import { NodeCounters } from "../../../broker/metrics/node_counters.ts";
import { Client } from "../../../broker/network/client.ts";
import { CloseConnectionError, type RequestProcessor } from "../../../broker/network/connection.ts";
import { ResponseStream } from "../../../broker/network/response.ts";
import { undefer } from "../../../lib/async/maybe_promise.ts";
import { decode, encode } from "../../../protocol/codec/codec.ts";
import { Reader } from "../../../protocol/codec/reader.ts";
import { isFlexible } from "../../../protocol/codec/shape.ts";
import { Writer } from "../../../protocol/codec/writer.ts";
import { RequestHeader, ResponseHeader } from "../../../protocol/headers.ts";
import { Fetch } from "../../../protocol/messages/01_fetch.ts";
import type { Draft } from "../../../protocol/schema/schema.ts";
import { QuotaManagers } from "../../../quota/quota_managers.ts";
import { Authorizer } from "../../../security/authorizer.ts";
import { LISTENER, type ReplicaNode } from "./replica_node.ts";

export type FetchDraft = Draft<typeof Fetch.request>;

const WINDOWS = { windows: 3, windowMs: 200 };

await guardsModule.load();

export function encodeFetch(request: FetchDraft, version: number): Uint8Array {
  const writer = new Writer();
  const header = { requestApiKey: Fetch.key, requestApiVersion: version, clientId: "c" };
  encode(RequestHeader, isFlexible(Fetch.request, version) ? 2 : 1, header, writer);
  encode(Fetch.request, version, request, writer);
  return writer.finish();
}

export function decodeFetched(bytes: Uint8Array, version: number) {
  const reader = new Reader(bytes);
  decode(ResponseHeader, isFlexible(Fetch.response, version) ? 1 : 0, reader);
  return decode(Fetch.response, version, reader);
}

/** Each connection has separate ACLs, quotas and metrics, so that two can be compared. */
export class FetchConnection {
  client: Client;
  readonly authorizer = new Authorizer({ superUsers: new Set(), allowIfNoAcl: true });
  /** The response to the last request. */
  outcome: Uint8Array | "waiting" | "closed" = "waiting";
  private readonly quotas = new QuotaManagers({ windows: WINDOWS, controllerWindows: WINDOWS });
  private readonly requests = new NodeCounters().requests;
  private readonly process: RequestProcessor;
  private denials = 0;
  private partitionFetches = 0;

  constructor(readonly node: ReplicaNode, private readonly usesCursors = true) {
    const { authorizer, quotas, requests } = this;
    this.client = this.connect();
    this.process = createProcessor(Object.assign(Object.create(node.services), {
      authorizer,
      quotas,
      counts: { requests, topics: node.services.counts.topics },
      denialLog: { recordDenial: () => this.denials++, endRequest() {} },
    }));
  }

  connect(): Client {
    this.client = new Client("10.0.0.99", 1, LISTENER, "broker");
    this.client.hasConnection = this.usesCursors;
    return this.client;
  }

  setQuota(limit: number | null): void {
    this.quotas.update({
      consumer_byte_rate: limit === null ? [] : [{ user: undefined, clientId: "c", limit }],
      producer_byte_rate: [],
      request_percentage: [],
      controller_mutation_rate: [],
    });
  }

  /** Resolves when `outcome` is final. */
  async send(request: Uint8Array): Promise<void> {
    const { total } = this.node.services.counts.topics;
    const before = total.value("fetched");
    const frame = request.slice();
    this.outcome = "waiting";
    try {
      const response = undefer(this.process(frame, 0, frame.length, this.client));
      // A connection reuses its receive buffer while the fetch waits.
      frame.fill(0xff);
      this.partitionFetches += total.value("fetched") - before;
      this.outcome = await ResponseStream.toBytes((await response)!);
    } catch (error) {
      if (!(error instanceof CloseConnectionError)) throw error;
      this.outcome = "closed";
      this.client.markDisconnected();
    }
  }

  get metrics(): string {
    const { denials, partitionFetches, client: { mutedUntilMs } } = this;
    const { byVersion, byError } = this.requests.all.find(({ name }) => name === Fetch.name)!;
    const versions = byVersion.join();
    return JSON.stringify({ denials, partitionFetches, mutedUntilMs, versions, byError });
  }
}
