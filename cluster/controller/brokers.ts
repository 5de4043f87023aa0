/**
 * Controller operations for the broker and controller lifecycle: BrokerRegistration (62),
 * BrokerHeartbeat (63), UnregisterBroker (64), ControllerRegistration (70) and
 * UnregisterController (94).
 */
import type { Steps } from "../../lib/async/steps.ts";
import { KafkaError } from "../../protocol/errors.ts";
import { type MetadataRecord, metadataRecord } from "../../protocol/metadata_records/mod.ts";
import type { BrokerHeartbeatRequest } from "../../protocol/messages/63_broker_heartbeat.ts";
import type { BrokerRegistrationRequest } from "../../protocol/messages/62_broker_registration.ts";
import type {
  ControllerRegistrationRequest,
} from "../../protocol/messages/70_controller_registration.ts";
import {
  areDirectoriesAssigned,
  isControllerUnregistrationSupported,
  isCordoningSupported,
  isElrEnabled,
  METADATA_VERSION,
  registerBrokerRecordVersion,
  UPGRADE_REMEDY,
} from "../features.ts";
import {
  type BrokerImage,
  ConfigResourceType,
  configsOf,
  NO_LEADER,
  type PartitionImage,
} from "../image/metadata_image.ts";
import { CORDONED_LOG_DIRS } from "./configs.ts";
import { grownMinIsrRecords } from "./min_isr/default.ts";
import type { ControllerContext, ControllerResult } from "./operation.ts";
import { isReservedDirectory, LOST_DIRECTORY } from "../directory_ids.ts";
import { offlineDirectoryRecords } from "./offline_directories.ts";
import { type BrokerTransition, partitionsOf, partitionUpdates } from "./partition_updates.ts";

/** First metadata version that supports controller registration (3.7-IV0). */
export const CONTROLLER_REGISTRATION_VERSION = 15;

/**
 * Handles BrokerRegistration. `brokerEpoch` is the offset at which the records will be appended.
 * `hasSession` is true if a previous incarnation of the broker is still alive.
 */
export function* registerBroker(
  request: BrokerRegistrationRequest,
  clusterId: string,
  brokerEpoch: number,
  hasSession: boolean,
  context: ControllerContext,
): Steps<ControllerResult<{ brokerEpoch: number }>> {
  const { image } = context;
  const { brokerId, incarnationId } = request;
  if (request.clusterId !== clusterId) {
    throw new KafkaError(
      "INCONSISTENT_CLUSTER_ID",
      `Expected cluster ID ${clusterId}, but got cluster ID ${request.clusterId}`,
    );
  }
  const existing = image.brokers.get(brokerId);
  const isNew = existing?.incarnationId !== incarnationId;
  if (hasSession && isNew) {
    throw new KafkaError(
      "DUPLICATE_BROKER_REGISTRATION",
      "Another broker is registered with that broker id. If the broker was recently restarted " +
        "this should self-resolve once the heartbeat manager expires the broker's session.",
    );
  }
  if (request.isMigratingZkBroker) {
    throw new KafkaError(
      "BROKER_ID_NOT_REGISTERED",
      "Controller does not support registering ZK brokers.",
    );
  }
  if (areDirectoriesAssigned(image)) checkDirectories(request, context);
  checkFeatures(request, context);
  const records: MetadataRecord[] = [];
  if (isNew) {
    const clean = existing !== undefined && existing.epoch === request.previousBrokerEpoch;
    records.push(...yield* endPreviousIncarnation(request, clean, context));
  } else if (existing!.fenced && request.previousBrokerEpoch < 0) {
    // The broker withdraws its claim of a clean shutdown, because loading its logs revealed a loss.
    records.push(...yield* endPreviousIncarnation(request, false, context));
  }
  const epoch = isNew ? brokerEpoch : existing!.epoch;
  records.push(metadataRecord("RegisterBrokerRecord", registerBrokerRecordVersion(image), {
    brokerId,
    incarnationId,
    brokerEpoch: epoch,
    endPoints: request.listeners,
    features: request.features,
    rack: request.rack,
    fenced: isNew ? true : existing!.fenced,
    inControlledShutdown: isNew ? false : existing!.inControlledShutdown,
    logDirs: areDirectoriesAssigned(image) ? request.logDirs : [],
  }));
  if (existing === undefined) records.push(...grownMinIsrRecords(context));
  return { records, response: { brokerEpoch: epoch } };
}

/** A broker must list its log directories, and no other broker may have registered them. */
function checkDirectories(
  { brokerId, logDirs }: BrokerRegistrationRequest,
  { image }: ControllerContext,
): void {
  const reject = (message: string): never => {
    throw new KafkaError("INVALID_REGISTRATION", message);
  };
  if (logDirs.length === 0) reject("No directories specified in request");
  if (logDirs.some(isReservedDirectory)) reject("Reserved directory ID in request");
  if (new Set(logDirs).size !== logDirs.length) reject("Duplicate directory ID in request");
  for (const { id, directories } of image.brokers.values()) {
    const duplicate = id === brokerId
      ? undefined
      : logDirs.find((dir) => directories.includes(dir));
    if (duplicate !== undefined) {
      reject(`Broker ${id} is already registered with directory ${duplicate}`);
    }
  }
}

/**
 * A broker must support the finalized level of every feature. Features that are not finalized have
 * level 0.
 */
function checkFeatures(request: BrokerRegistrationRequest, { image }: ControllerContext): void {
  const supported = new Map(request.features.map((feature) => [feature.name, feature]));
  if (!supported.has(METADATA_VERSION)) {
    throw new KafkaError(
      "INVALID_REGISTRATION",
      `Request features do not contain '${METADATA_VERSION}'`,
    );
  }
  for (const name of new Set([...supported.keys(), ...image.features.keys()])) {
    const level = image.features.get(name) ?? 0;
    const range = supported.get(name);
    const isSupported = range !== undefined && level >= range.minSupportedVersion &&
      level <= range.maxSupportedVersion;
    if (isSupported) continue;
    throw new KafkaError(
      "UNSUPPORTED_VERSION",
      `Unable to register because the broker does not support finalized version ${level} of ` +
        `${name}. The broker wants a version between ${range?.minSupportedVersion ?? 0} and ` +
        `${range?.maxSupportedVersion ?? 0}, inclusive.`,
    );
  }
}

function endPreviousIncarnation(
  { brokerId, logDirs }: BrokerRegistrationRequest,
  clean: boolean,
  context: ControllerContext,
): Steps<MetadataRecord[]> {
  if (clean || !isElrEnabled(context.image)) {
    return partitionUpdates({ removed: brokerId }, ({ isr }) => isr.includes(brokerId), context);
  }
  const registered = context.image.brokers.get(brokerId)?.directories ?? [];
  const hasNewDisk = logDirs.some((directory) => !registered.includes(directory));
  // A replica that lost its disk must not be elected automatically, or the other replicas would
  // truncate their logs. A sole replica restarts with an empty log.
  const hasLost = ({ replicas, directories }: PartitionImage) => {
    const directory = directories[replicas.indexOf(brokerId)];
    return hasNewDisk && replicas.length > 1 && directory !== undefined &&
      !logDirs.includes(directory) &&
      (directory === LOST_DIRECTORY || !isReservedDirectory(directory));
  };
  return partitionUpdates(
    { unclean: brokerId, hasLost },
    ({ isr, elr, lastKnownElr }) => [...isr, ...elr, ...lastKnownElr].includes(brokerId),
    context,
  );
}

export interface HeartbeatReply {
  readonly isCaughtUp: boolean;
  readonly isFenced: boolean;
  readonly shouldShutDown: boolean;
}

/** Broker state that the controller tracks outside the metadata image. */
export interface BrokerProgress {
  /** Offset of the broker's registration record. */
  readonly registrationOffset: number;
  /**
   * During controlled shutdown, returns true once the other brokers have fetched the leadership
   * changes.
   */
  readonly isHandoffComplete: () => boolean;
}

/**
 * Handles BrokerHeartbeat. A broker is unfenced once it has replayed its own registration, and may
 * shut down once its leaderships have moved. Replicas in offline directories lose leadership.
 */
export function* processHeartbeat(
  request: BrokerHeartbeatRequest,
  { registrationOffset, isHandoffComplete }: BrokerProgress,
  context: ControllerContext,
): Steps<ControllerResult<HeartbeatReply>> {
  const broker = requireBroker(request.brokerId, request.brokerEpoch, context);
  const isCaughtUp = request.currentMetadataOffset >= registrationOffset;
  const state = nextState(broker, request, { isCaughtUp, isHandoffComplete }, context);
  const records: MetadataRecord[] = [];
  if (state.becomes === "unfenced") records.push(...yield* unfence(broker, context));
  else if (state.becomes === "fenced") {
    // Unlike in Kafka, a broker without leaderships is marked too, so that Metadata does not list it as a failed one.
    if (!request.wantFence && !broker.inControlledShutdown) {
      records.push(registrationChange(broker, 1, { inControlledShutdown: 1 }));
    }
    records.push(...yield* fence(broker, context));
  } else if (state.becomes === "shuttingDown") {
    records.push(...yield* startControlledShutdown(broker, context));
  }
  records.push(...yield* offlineDirectoryRecords(broker, request.offlineLogDirs, context));
  const cordoned = request.cordonedLogDirs;
  if (cordoned !== null && isCordoningSupported(context.image)) {
    records.push(...cordonRecords(broker, cordoned));
  }
  const isFenced = state.becomes === "fenced" || (state.becomes === null && broker.fenced);
  return { records, response: { isCaughtUp, isFenced, shouldShutDown: state.shouldShutDown } };
}

/**
 * A new incarnation reports its cordoned directories once, even if there are none, and then on
 * every change (KIP-1066).
 */
function cordonRecords(broker: BrokerImage, cordonedLogDirs: string[]): MetadataRecord[] {
  const registered = broker.cordonedDirectories;
  const same = registered !== null &&
    new Set(registered).symmetricDifference(new Set(cordonedLogDirs)).size === 0;
  if (same) return [];
  return [
    metadataRecord("BrokerRegistrationChangeRecord", 3, {
      brokerId: broker.id,
      brokerEpoch: broker.epoch,
      cordonedLogDirs,
    }),
  ];
}

interface NextState {
  readonly becomes: "fenced" | "unfenced" | "shuttingDown" | null;
  readonly shouldShutDown: boolean;
}

function nextState(
  broker: BrokerImage,
  request: BrokerHeartbeatRequest,
  { isCaughtUp, isHandoffComplete }: {
    isCaughtUp: boolean;
    isHandoffComplete: () => boolean;
  },
  { image }: ControllerContext,
): NextState {
  const hasLeaderships = () => {
    for (const [, , { leader }] of partitionsOf(image)) if (leader === broker.id) return true;
    return false;
  };
  if (broker.inControlledShutdown) {
    const done = !hasLeaderships() && isHandoffComplete();
    return { becomes: done && !broker.fenced ? "fenced" : null, shouldShutDown: done };
  }
  if (broker.fenced) {
    if (request.wantShutDown) return { becomes: null, shouldShutDown: true };
    const ready = !request.wantFence && isCaughtUp;
    return { becomes: ready ? "unfenced" : null, shouldShutDown: false };
  }
  if (request.wantFence) {
    return { becomes: "fenced", shouldShutDown: request.wantShutDown };
  }
  if (!request.wantShutDown) return { becomes: null, shouldShutDown: false };
  return hasLeaderships()
    ? { becomes: "shuttingDown", shouldShutDown: false }
    : { becomes: "fenced", shouldShutDown: true };
}

/**
 * Returns the broker's registration. Throws STALE_BROKER_EPOCH if it is missing or has a different
 * epoch.
 */
export function requireBroker(
  id: number,
  epoch: number,
  { image }: ControllerContext,
): BrokerImage {
  const broker = image.brokers.get(id);
  if (broker !== undefined && broker.epoch === epoch) return broker;
  throw new KafkaError(
    "STALE_BROKER_EPOCH",
    broker === undefined
      ? `No broker registration found for broker id ${id}`
      : `Expected broker epoch ${broker.epoch}, but got broker epoch ${epoch}`,
  );
}

function registrationChange(
  broker: BrokerImage,
  version: number,
  change: { fenced?: number; inControlledShutdown?: number },
): MetadataRecord {
  return metadataRecord("BrokerRegistrationChangeRecord", version, {
    brokerId: broker.id,
    brokerEpoch: broker.epoch,
    ...change,
  });
}

function* unfence(broker: BrokerImage, context: ControllerContext): Steps<MetadataRecord[]> {
  const updates = yield* partitionUpdates(
    { added: broker.id },
    ({ leader }) => leader === NO_LEADER,
    context,
  );
  return [registrationChange(broker, 0, { fenced: -1 }), ...updates];
}

function removeFromIsrs(transition: BrokerTransition, context: ControllerContext) {
  const { removed } = transition;
  return partitionUpdates(transition, ({ isr }) => isr.includes(removed!), context);
}

function* fence(broker: BrokerImage, context: ControllerContext): Steps<MetadataRecord[]> {
  const updates = yield* removeFromIsrs({ removed: broker.id }, context);
  return [...updates, registrationChange(broker, 0, { fenced: 1 })];
}

/**
 * Fences a broker that is dead, or whose session has expired. The response is false if the broker is already fenced or
 * has registered with a new epoch.
 */
export function* fenceBroker(
  brokerId: number,
  brokerEpoch: number,
  context: ControllerContext,
): Steps<ControllerResult<boolean>> {
  const broker = context.image.brokers.get(brokerId);
  const shouldFence = broker?.epoch === brokerEpoch && !broker.fenced;
  return { records: shouldFence ? yield* fence(broker, context) : [], response: shouldFence };
}

function* startControlledShutdown(
  broker: BrokerImage,
  context: ControllerContext,
): Steps<MetadataRecord[]> {
  const updates = yield* removeFromIsrs({ removed: broker.id }, context);
  return [registrationChange(broker, 1, { inControlledShutdown: 1 }), ...updates];
}

/**
 * Handles UnregisterBroker: removes the broker from every ISR, and deletes its registration. As in
 * Kafka, it stays in the ELR, from which it cannot be elected.
 */
export function* unregisterBroker(
  brokerId: number,
  context: ControllerContext,
): Steps<ControllerResult<null>> {
  const broker = context.image.brokers.get(brokerId);
  if (broker === undefined) {
    throw new KafkaError(
      "BROKER_ID_NOT_REGISTERED",
      `Broker ID ${brokerId} is not currently registered`,
    );
  }
  const updates = yield* partitionUpdates(
    { removed: brokerId },
    ({ isr, elr }) => isr.includes(brokerId) || elr.includes(brokerId),
    context,
  );
  const end = metadataRecord("UnregisterBrokerRecord", 0, { brokerId, brokerEpoch: broker.epoch });
  return { records: [...updates, ...uncordonRecords(brokerId, context), end], response: null };
}

/** Deletes the broker's cordon, which would otherwise keep replicas off the next broker with that ID. */
function uncordonRecords(brokerId: number, { image }: ControllerContext): MetadataRecord[] {
  const resourceType = ConfigResourceType.BROKER;
  const resourceName = String(brokerId);
  if (!configsOf(image, resourceType, resourceName).has(CORDONED_LOG_DIRS)) return [];
  const deletion = { resourceType, resourceName, name: CORDONED_LOG_DIRS, value: null };
  return [metadataRecord("ConfigRecord", 0, deletion)];
}

/** Handles ControllerRegistration. */
export function registerController(
  request: ControllerRegistrationRequest,
  { image }: ControllerContext,
): ControllerResult<null> {
  const version = image.features.get(METADATA_VERSION) ?? 0;
  if (version < CONTROLLER_REGISTRATION_VERSION) return { records: [], response: null };
  const record = metadataRecord("RegisterControllerRecord", 0, {
    controllerId: request.controllerId,
    incarnationId: request.incarnationId,
    zkMigrationReady: request.zkMigrationReady,
    endPoints: request.listeners,
    features: request.features,
  });
  return { records: [record], response: null };
}

/** Handles UnregisterController. The voter set is not affected. */
export function unregisterController(
  controllerId: number,
  { image, nodeId }: ControllerContext,
): ControllerResult<null> {
  if (controllerId === nodeId) {
    throw new KafkaError(
      "INVALID_REQUEST",
      "Controller cannot unregister itself while it is active.",
    );
  }
  if (!isControllerUnregistrationSupported(image)) {
    throw new KafkaError(
      "UNSUPPORTED_VERSION",
      "The current MetadataVersion is too old to support controller unregistration. " +
        UPGRADE_REMEDY,
    );
  }
  if (!image.controllers.has(controllerId)) {
    throw new KafkaError(
      "CONTROLLER_ID_NOT_REGISTERED",
      `Controller ID ${controllerId} is not currently registered.`,
    );
  }
  const record = metadataRecord("UnregisterControllerRecord", 0, { controllerId });
  return { records: [record], response: null };
}
