/**
 * Generates producer IDs for InitProducerId (22) from blocks that the controller allocates
 * (KIP-730).
 */
import type { MetadataImage } from "../../../cluster/image/metadata_image.ts";
import { isPreMirrorProducerId } from "../../../cluster/image/mirror_topics.ts";
import { awaitWithTimeout, type Clock } from "../../../lib/async/clock.ts";
import { ErrorCode, errorName, KafkaError } from "../../../protocol/errors.ts";
import { AllocateProducerIds } from "../../../protocol/messages/67_allocate_producer_ids.ts";
import type { ControllerChannel } from "../../dispatch/controller_channel.ts";

/** How long a client waits for a block before it gets a retriable error, in milliseconds. */
const ALLOCATION_TIMEOUT_MS = 3_000;

export class ProducerIds {
  private next = 0;
  private end = 0;
  private fetching: Promise<void> | null = null;

  constructor(
    private readonly controller: Pick<ControllerChannel, "request">,
    private readonly nodeId: number,
    private readonly brokerEpoch: () => number,
    private readonly image: () => MetadataImage,
    private readonly clock: Clock,
  ) {}

  /** Returns a unique producer ID. Throws `KafkaError` if no block can be allocated. */
  async generate(): Promise<number> {
    while (this.next === this.end || isPreMirrorProducerId(this.image(), this.next)) {
      this.fetching ??= this.fetchBlock().finally(() => this.fetching = null);
      // The request outlives this wait, so that a slow controller's block serves the client's retry.
      if (await awaitWithTimeout(this.clock, ALLOCATION_TIMEOUT_MS, this.fetching) === null) {
        throw new KafkaError("COORDINATOR_LOAD_IN_PROGRESS", "waiting for a block of producer IDs");
      }
    }
    return this.next++;
  }

  private async fetchBlock(): Promise<void> {
    const { errorCode, producerIdStart, producerIdLen } = await this.controller.request(
      AllocateProducerIds,
      { brokerId: this.nodeId, brokerEpoch: this.brokerEpoch() },
    ).catch((error) => {
      if (!(error instanceof KafkaError) || error.errorName !== "REQUEST_TIMED_OUT") throw error;
      // Older clients treat REQUEST_TIMED_OUT from InitProducerId as fatal.
      throw new KafkaError("COORDINATOR_LOAD_IN_PROGRESS", error.message);
    });
    if (errorCode !== ErrorCode.NONE) throw new KafkaError(errorName(errorCode));
    this.next = producerIdStart;
    this.end = producerIdStart + producerIdLen;
  }
}
