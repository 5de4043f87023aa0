/**
 * Reads and writes the embedded `ConsumerProtocol` that classic consumers exchange inside JoinGroup
 * and SyncGroup: a version followed by a message. The payload is opaque in the classic protocol, so
 * it may contain anything.
 */
import { decode, encode } from "../../protocol/codec/codec.ts";
import { Reader } from "../../protocol/codec/reader.ts";
import { Writer } from "../../protocol/codec/writer.ts";
import { ConsumerProtocolAssignment } from "../../protocol/data/consumer_protocol_assignment.ts";
import { ConsumerProtocolSubscription } from "../../protocol/data/consumer_protocol_subscription.ts";

/** Newer versions only append fields, so they are read and written as this version. */
const VERSION_MAX = 3;

function readVersion(reader: Reader): number {
  const version = reader.int16();
  if (version < 0) reader.fail(`invalid consumer protocol version ${version}`);
  return Math.min(version, VERSION_MAX);
}

/** Throws `DecodeError`. */
export function readSubscription(bytes: Uint8Array): ConsumerProtocolSubscription {
  const reader = new Reader(bytes);
  return decode(ConsumerProtocolSubscription, readVersion(reader), reader);
}

/** Throws `DecodeError`. */
export function readAssignment(bytes: Uint8Array): ConsumerProtocolAssignment {
  const reader = new Reader(bytes);
  return decode(ConsumerProtocolAssignment, readVersion(reader), reader);
}

/**
 * Serializes an assignment in the version of the member's subscription. Throws `DecodeError` if the
 * subscription has no valid version.
 */
export function writeAssignment(
  assignedPartitions: { topic: string; partitions: number[] }[],
  subscription: Uint8Array,
): Uint8Array {
  const version = readVersion(new Reader(subscription));
  const writer = new Writer();
  writer.int16(version);
  encode(ConsumerProtocolAssignment, version, { assignedPartitions }, writer);
  return writer.finish();
}
