/** The key definitions of a connector plugin. */
import type { ConnectorKey, ConnectorKeys } from "../../../api/connectors.ts";
import { path } from "../../data/request.ts";
import { type Resource, useResource } from "../../data/resource.ts";

/** Sends no request if the class is empty. */
export function usePluginKeys(className: string): Resource<ConnectorKeys> {
  return useResource(className === "" ? null : path("connector-plugins", className, "keys"));
}

export function passwordKeysOf(keys: readonly ConnectorKey[]): Set<string> {
  return new Set(keys.filter(({ type }) => type === "PASSWORD").map(({ name }) => name));
}
