/** API 43, ElectLeaders: handled by the controller (KIP-183, KIP-460). */
import { electLeaders as decide } from "../../cluster/controller/partitions.ts";
import { NO_LEADER, partitionOf } from "../../cluster/image/metadata_image.ts";
import { sleep } from "../../lib/async/clock.ts";
import { ErrorCode, KafkaError } from "../../protocol/errors.ts";
import type { Services } from "../dispatch/services.ts";
import {
  ElectLeaders,
  type ElectLeadersResponse,
} from "../../protocol/messages/43_elect_leaders.ts";
import { apiHandler } from "../dispatch/api_handler.ts";

/** Before this version, errors are reported only per partition. */
const TOP_LEVEL_ERROR_VERSION = 1;

const UNCLEAN_ELECTION = 1;

/** How often and for how long an unclean election is checked while the replicas compare their logs. */
const POLL_MS = 20;
const WAIT_MS_MAX = 20_000;

/** Waits until the successful elections have leaders. Throws REQUEST_TIMED_OUT. */
async function awaitLeaders(
  response: ElectLeadersResponse,
  timeoutMs: number,
  services: Services,
): Promise<void> {
  const { clock } = services;
  const deadlineMs = clock.monotonic() + Math.min(timeoutMs, WAIT_MS_MAX);
  for (const { topic = "", partitionResult = [] } of response.replicaElectionResults ?? []) {
    for (const { partitionId = 0, errorCode } of partitionResult) {
      if (errorCode !== ErrorCode.NONE) continue;
      while (partitionOf(services.image, topic, partitionId)?.leader === NO_LEADER) {
        if (clock.monotonic() >= deadlineMs) {
          throw new KafkaError(
            "REQUEST_TIMED_OUT",
            `The replicas of ${topic}-${partitionId} are still comparing their logs; the election continues`,
          );
        }
        await sleep(clock, POLL_MS);
      }
    }
  }
}

export const electLeaders = apiHandler({
  api: ElectLeaders,
  forwards: "all",
  async handle(request, { services }) {
    if (request.topicPartitions?.length === 0) return {};
    const { electionType, timeoutMs } = request;
    const response = await services.controller.submit(
      (context) => decide(request, context),
      timeoutMs,
    );
    if (electionType === UNCLEAN_ELECTION) await awaitLeaders(response, timeoutMs, services);
    return response;
  },
  failed({ code, message }, request, { version }) {
    const replicaElectionResults = (request.topicPartitions ?? []).map(({ topic, partitions }) => ({
      topic,
      partitionResult: partitions.map((partitionId) => ({
        partitionId,
        errorCode: code,
        errorMessage: message,
      })),
    }));
    return version < TOP_LEVEL_ERROR_VERSION
      ? { replicaElectionResults }
      : { errorCode: code, replicaElectionResults };
  },
});
