/** Rejects dynamic changes of security settings that would be stored, but would not take effect. */
import type { ResourceChange } from "../../cluster/controller/configs.ts";
import { ConfigResourceType, configsOf } from "../../cluster/image/metadata_image.ts";
import { apiKeyNameOf } from "../../config/api_keys.ts";
import { brokerConfigKey } from "../../config/broker_config.ts";
import { isMirrorKey } from "../../config/mirror/keys.ts";
import { ConfigError } from "../../config/parse.ts";
import { isSecuritySetting } from "../../config/security/keys.ts";
import type { Steps } from "../../lib/async/steps.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { RequestContext } from "../dispatch/api_handler.ts";
import { applicableValues, checkBrokerChange, valuesAfter } from "./broker_changes.ts";

/** Loads the keys and credentials of a proposed configuration. Rejects with INVALID_REQUEST. */
export type DryRun = () => Promise<void>;

/**
 * Validates a change of a broker resource, and returns the remaining check that reads files, or null if
 * there is none. `replacesAll` is set for AlterConfigs, which deletes the keys that it omits.
 * Throws INVALID_REQUEST.
 */
export function* checkSecurityChange(
  { resource: { type, name }, operations }: ResourceChange,
  replacesAll: boolean,
  context: RequestContext,
): Steps<DryRun | null> {
  // The broker that forwarded a request has validated it.
  if (type !== ConfigResourceType.BROKER || context.forwardedId !== undefined) return null;
  const { config, image, nodeId } = context.services;
  const perBroker = name !== "";
  const stored = configsOf(image, type, name);
  const values = valuesAfter(
    replacesAll ? new Map() : applicableValues(stored, perBroker),
    operations,
  );
  const touched = replacesAll ? [...stored.keys(), ...values.keys()] : [...operations.keys()];
  const changed = yield* securitySettings(touched);
  if (changed.length === 0) return null;
  const written = changed.filter((key) => values.has(key));
  const unknown = written.find((key) => brokerConfigKey(key) === undefined);
  if (unknown !== undefined) reject(`Unknown security config ${unknown} would have no effect`);
  if (perBroker && name !== String(nodeId)) {
    if (written.length === 0) return null;
    reject(
      `Only node ${Number(name)} can validate ${written[0]}; send the request to that node, ` +
        `with the resource name "${Number(name)}"`,
    );
  }
  const proposed = checkBrokerChange(values, perBroker, config);
  return async () => {
    try {
      await config.validate(proposed, written);
    } catch (error) {
      if (!(error instanceof ConfigError)) throw error;
      reject(error.message);
    }
  };
}

/** API keys and mirror settings are excluded: they have their own validation, and need no listener. */
function* securitySettings(names: readonly string[]): Steps<string[]> {
  const found = new Set<string>();
  for (const name of names) {
    if (apiKeyNameOf(name) === null && !isMirrorKey(name) && isSecuritySetting(name)) {
      found.add(name);
    }
    yield;
  }
  return [...found];
}

function reject(reason: string): never {
  throw new KafkaError("INVALID_REQUEST", reason);
}
