/** A broker's lifecycle with a fake controller, on a manual clock. */
import { inLaterTurn } from "../../lib/async/clock.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";
import { completed } from "../../protocol/codec/complete.ts";
import { BrokerConfig, checkBrokerConfigs } from "../../config/broker_config.ts";
import { KafkaError } from "../../protocol/errors.ts";
import {
  BrokerRegistration,
  type BrokerRegistrationRequest,
} from "../../protocol/messages/62_broker_registration.ts";
import {
  BrokerHeartbeat,
  type BrokerHeartbeatRequest,
} from "../../protocol/messages/63_broker_heartbeat.ts";
import type { Api, Decoded, Draft, Fields, Message } from "../../protocol/schema/schema.ts";
import type { LogDirectory } from "../../storage/manager/log_directory.ts";
import { BrokerLifecycle } from "../lifecycle/lifecycle.ts";
import { LogRecorder } from "../../lib/testing/log_recorder.ts";

/** A controller that notes what it is asked, and lets the broker in or out after some heartbeats. */
export class NotingController {
  id = 1;
  /** Whether there is one to be reached. */
  isActive = true;
  /** What heartbeats are answered with, until it is null. */
  failure: Error | null = null;
  /** Heartbeats are not answered. */
  isSilent = false;
  readonly registrations: BrokerRegistrationRequest[] = [];
  /** What the next registrations are answered with. */
  readonly registrationErrors: number[] = [];
  readonly heartbeats: BrokerHeartbeatRequest[] = [];

  constructor(private readonly heartbeatsUntilDone: number) {}

  async ask<Q extends Fields, S extends Fields>(
    api: Api<Q, S>,
    body: Draft<Message<Q>>,
  ): Promise<Decoded<Message<S>>> {
    const request = completed(api.request, body) as unknown;
    const answer = await this.answer(api.key, request);
    return completed(api.response, answer as Draft<Message<S>>);
  }

  private answer(key: number, request: unknown): unknown {
    if (!this.isActive) throw new KafkaError("REQUEST_TIMED_OUT");
    if (key === BrokerHeartbeat.key) return this.heartbeat(request as BrokerHeartbeatRequest);
    if (key !== BrokerRegistration.key) return {};
    this.registrations.push(request as BrokerRegistrationRequest);
    return { errorCode: this.registrationErrors.shift(), brokerEpoch: 42 };
  }

  private heartbeat(request: BrokerHeartbeatRequest): unknown {
    this.heartbeats.push(request);
    if (this.isSilent) return new Promise<never>(() => {});
    if (this.failure !== null) throw this.failure;
    const done = this.heartbeats.length >= this.heartbeatsUntilDone;
    return { isFenced: !done, shouldShutDown: done, isCaughtUp: true };
  }
}

export interface Folder {
  readonly clean: boolean;
  readonly brokerEpoch: number;
}

/** `log.dir.failure.timeout.ms`. */
export const TIMEOUT_MS = 30_000;
/** `broker.session.timeout.ms`. */
export const SESSION_MS = 9_000;
/** So rare that none comes by itself but where a test waits for it. */
export const HEARTBEAT_MS = 100_000;

export const turn = () => new Promise<void>((resolve) => inLaterTurn(resolve));

export function lifecycle(
  controller: NotingController,
  folders: readonly Folder[] = [],
): BrokerLifecycle {
  return new Node(controller, folders).lifecycle;
}

/** A broker, its directories, and what came of it. */
export class Node {
  readonly clock = new ManualClock();
  readonly logger = new LogRecorder();
  readonly unreported: number[] = [];
  readonly fatal: Error[] = [];
  metadataEnd = 1;
  readonly directories: { id: string; isOffline: boolean; isCordoned: boolean }[];
  readonly lifecycle: BrokerLifecycle;

  /** Lets time go on until something is done. */
  async within<T>(work: Promise<T>, stepMs = 10): Promise<T> {
    let isDone = false;
    const end = () => void (isDone = true);
    work.then(end, end);
    for (await turn(); !isDone; await turn()) this.clock.advance(stepMs);
    return await work;
  }

  hasQuorum = true;
  informedMs = -Infinity;

  constructor(controller: NotingController, folders: readonly Folder[]) {
    this.directories = folders.map((state, i) => ({
      id: `directory${i}`,
      isOffline: false,
      isCordoned: false,
      state,
    }));
    this.lifecycle = new BrokerLifecycle({
      config: new BrokerConfig(checkBrokerConfigs(Object.entries({
        "broker.rack": "rack-a",
        "broker.heartbeat.interval.ms": `${HEARTBEAT_MS}`,
      }))),
      controller,
      activeController: () => controller.isActive ? controller.id : -1,
      hasQuorum: () => this.hasQuorum,
      nodeId: 3,
      clusterId: "cluster",
      incarnationId: "incarnation",
      directories: this.directories as unknown as LogDirectory[],
      informedMs: () => this.informedMs,
      metadataEnd: () => this.metadataEnd,
      clock: this.clock,
      logger: this.logger,
      onFatal: (error) => void this.fatal.push(error),
      onUnreported: (timeoutMs) => void this.unreported.push(timeoutMs),
    });
  }
}
