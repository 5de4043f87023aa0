/** Unregisters controllers, which depends on the cluster's `metadata.version`. */
import { UnregisterController } from "../../../protocol/messages/94_unregister_controller.ts";
import { type ClusterClient, requireNoError } from "../../cluster.ts";
import { describeFeatures } from "./levels.ts";

const IBP_4_4_IV2 = 33;

export async function canUnregisterControllers(cluster: ClusterClient): Promise<boolean> {
  const features = await describeFeatures(cluster);
  return features.some(({ name, level }) => name === "metadata.version" && level >= IBP_4_4_IV2);
}

export async function unregisterController(
  cluster: ClusterClient,
  controllerId: number,
): Promise<void> {
  const response = await cluster.request(UnregisterController, { controllerId });
  requireNoError(response.errorCode, response.errorMessage);
}
