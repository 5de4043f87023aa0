/** Parses the subscriptions of a classic group that uses the consumer protocol type. */
import { decode } from "../../../protocol/codec/codec.ts";
import { DecodeError, Reader } from "../../../protocol/codec/reader.ts";
import { ConsumerProtocolSubscription } from "../../../protocol/data/consumer_protocol_subscription.ts";
import type { ClassicMember } from "./classic_member.ts";

export const CONSUMER_PROTOCOL_TYPE = "consumer";

/** Every subscription version starts with the fields of this version. */
const COMMON_VERSION = 0;

function topicsOf(metadata: Uint8Array): string[] {
  const reader = new Reader(metadata);
  reader.int16(); // Skip the version.
  return decode(ConsumerProtocolSubscription, COMMON_VERSION, reader).topics;
}

/** Returns the topics that any member subscribes to, or null if a subscription is malformed. */
export function subscribedTopics(
  members: Iterable<ClassicMember>,
  protocolName: string | null,
): ReadonlySet<string> | null {
  const topics = new Set<string>();
  try {
    for (const member of members) {
      for (const topic of topicsOf(member.metadataOf(protocolName))) topics.add(topic);
    }
  } catch (error) {
    // Clients can send arbitrary metadata under the consumer protocol type.
    if (error instanceof DecodeError) return null;
    throw error;
  }
  return topics;
}
