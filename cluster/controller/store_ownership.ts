/** The records with which the controller lets brokers prove that the object store is theirs (ADR 41). */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { remoteStoreOf } from "../../config/remote_store.ts";
import { randomUuid } from "../../protocol/codec/uuid.ts";
import type { MetadataRecord } from "../../protocol/metadata_records/mod.ts";
import { incarnationOf, successionRecords, TAKEOVER_KEY } from "../image/incarnation.ts";
import { READ_ONLY_KEY } from "../image/read_only_mode.ts";
import { timelineRecords } from "../image/timelines.ts";
import type { ControllerContext } from "./operation.ts";

/** Some stores accept only one write per second and key. */
const HEARTBEAT_MS_MIN = 1500;
const HEARTBEAT_MS_MAX = 10_000;

export function heartbeatIntervalMs(config: BrokerConfig): number {
  const taskMs = config.number("remote.log.manager.task.interval.ms");
  return Math.min(Math.max(taskMs, HEARTBEAT_MS_MIN), HEARTBEAT_MS_MAX);
}

export function writesToStore(config: BrokerConfig): boolean {
  return remoteStoreOf(config) !== null && !config.boolean(READ_ONLY_KEY);
}

/** Returns the records with which a new active controller starts its timeline. */
export function newTimelineRecords({ image, config, random }: ControllerContext): MetadataRecord[] {
  const incarnation = incarnationOf(image);
  if (incarnation === null && !writesToStore(config)) return [];
  const requested = config.number(TAKEOVER_KEY);
  const isTakeover = incarnation !== null && requested > incarnation.generation;
  const generation = isTakeover ? requested : incarnation?.generation ?? 0;
  return [
    ...isTakeover ? successionRecords({ ...incarnation, generation }, "takeover") : [],
    ...timelineRecords(image, {
      id: randomUuid(random),
      generation,
      startOffset: image.offset + 1,
      heartbeatMs: heartbeatIntervalMs(config),
    }),
  ];
}
