/** API 57, UpdateFeatures: sets finalised feature levels, all or none (KIP-584, KIP-1022). */
import {
  type FeatureUpdate,
  updateFeatures as decide,
  UpgradeType,
} from "../../cluster/controller/feature_updates.ts";
import { KRAFT_VERSION } from "../../cluster/features.ts";
import { ErrorCode, errorMessage, KafkaError } from "../../protocol/errors.ts";
import { UpdateFeatures } from "../../protocol/messages/57_update_features.ts";
import type { RaftNode } from "../../raft/raft_node.ts";
import { apiHandler } from "../dispatch/api_handler.ts";

/** Up to it the answer has a result for each feature. */
const RESULTS_VERSION_MAX = 1;

/** Far more than there are features. The controller checks all updates without yielding. */
const UPDATES_MAX = 100;

/** With this kraft.version the log says who votes (KIP-853). */
const DYNAMIC_VOTERS = 1;

/** How long the quorum may take to name its voters in the log, in milliseconds. */
const VOTERS_MS_MAX = 5_000;

/**
 * The level of kraft.version that the quorum has, once it was raised where that is asked for. The other levels are
 * records of the metadata; this one is kept by the quorum itself. One that nobody can join keeps its level.
 */
async function raisedKraftVersion(
  { kraftVersionLevel, voterChanges }: RaftNode,
  updates: readonly FeatureUpdate[],
  validateOnly: boolean,
): Promise<number> {
  const isWanted = updates.some(({ feature, level, upgradeType }) =>
    feature === KRAFT_VERSION && level === DYNAMIC_VOTERS && upgradeType === UpgradeType.UPGRADE
  );
  if (!isWanted || kraftVersionLevel > 0 || voterChanges === null) return kraftVersionLevel;
  if (!validateOnly) await voterChanges.makeDynamic({ timeoutMs: VOTERS_MS_MAX });
  return DYNAMIC_VOTERS;
}

export const updateFeatures = apiHandler({
  api: UpdateFeatures,
  forwards: "all",
  async handle({ featureUpdates, validateOnly }, { services: { controller, raft }, version }) {
    if (featureUpdates.length > UPDATES_MAX) {
      throw new KafkaError(
        "INVALID_REQUEST",
        `A request may update at most ${UPDATES_MAX} features.`,
      );
    }
    const updates = featureUpdates.map(({ feature, maxVersionLevel, upgradeType }) => ({
      feature,
      level: maxVersionLevel,
      upgradeType,
    }));
    const kraftVersion = await raisedKraftVersion(raft, updates, validateOnly);
    await controller.decide((context) => decide(updates, validateOnly, kraftVersion, context));
    const results = version > RESULTS_VERSION_MAX ? [] : updates.map(({ feature }) => ({
      feature,
      errorCode: ErrorCode.NONE,
      errorMessage: "NONE",
    }));
    return { errorCode: ErrorCode.NONE, errorMessage: null, results };
  },
  failed({ code, message }) {
    const why = message ?? errorMessage(code);
    const errorText = code === ErrorCode.INVALID_UPDATE_VERSION
      ? `The update failed for all features since the following feature had an error: ${why}`
      : why;
    return { errorCode: code, errorMessage: errorText, results: [] };
  },
});
