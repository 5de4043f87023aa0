/**
 * Hides config values from callers that may not set them. A secret can be in a URL, a header, a query or
 * a key that no plugin declares, so only the keys that are known to have none are shown.
 */
import type { RawConfig } from "../../../connect/config/config_def.ts";
import type { StoredConnector } from "../../../connect/store/connector.ts";
import { hasPermission } from "./authorization.ts";
import type { ConnectContext } from "./context.ts";
import { badRequest } from "./errors.ts";

const HIDDEN = "[hidden]";

const PUBLIC_KEYS: readonly RegExp[] = [
  /^(?:name|connector\.class|tasks\.max|topics?|topics\.regex|topic\.prefix|file)$/,
  /^(?:key|value|header)\.converter(?:\.schemas\.enable)?$/,
  /^(?:transforms|predicates)(?:\.[^.]+\.(?:type|predicate|negate))?$/,
  /^errors\.(?:tolerance|retry\.timeout|retry\.delay\.max\.ms|log\.(?:enable|include\.messages))$/,
  /^errors\.deadletterqueue\.(?:topic\.(?:name|replication\.factor)|context\.headers\.enable)$/,
  /^(?:database\.(?:hostname|port|dbname|sslmode)|(?:plugin|slot|publication)\.name)$/,
  /^(?:(?:schema|table|column)\.(?:include|exclude)\.list|(?:snapshot|insert|pk)\.mode)$/,
  /^(?:s3\.(?:bucket\.name|region)|topics\.dir|(?:format|partitioner)\.class|(?:flush|batch)\.size)$/,
];

/** Writing back a hidden config would overwrite its passwords. A transform may use the text as a mask. */
export function requireNoHiddenValue(config: RawConfig): void {
  const key = Object.keys(config).find((key) =>
    config[key] === HIDDEN && !key.startsWith("transforms.")
  );
  if (key === undefined) return;
  throw badRequest(
    `The value of ${key} is the placeholder ${HIDDEN}. Set the real value; reading it requires AlterConfigs.`,
  );
}

export function visibleConfig(
  context: ConnectContext,
  { name, config }: StoredConnector,
): RawConfig {
  if (hasPermission(context, "AlterConfigs", name)) return config;
  const isPublic = (key: string): boolean => PUBLIC_KEYS.some((pattern) => pattern.test(key));
  return Object.fromEntries(
    Object.entries(config).map(([key, value]) => [key, isPublic(key) ? value : HIDDEN]),
  );
}
