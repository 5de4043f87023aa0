/** Offers the node's AWS role to its workers, if the operator allows it (ADR 52). */
import type { BrokerConfig } from "../../config/broker_config.ts";
import { s3EndpointOf } from "../../config/remote_store.ts";
import { ROLE_LOCATIONS_KEY, roleLocations } from "../../config/s3_role.ts";
import type { NodeRole, RolePolicy } from "../../connect/bucket/node_role.ts";
import type { Environment } from "../../lib/object_store/s3/settings.ts";
import type { NodeParts } from "./node_parts.ts";
import { isStoreCredential } from "./node_variables.ts";

/** The variables that contain the node's credentials, or lead to them. */
const CREDENTIAL_VARIABLE = /^AWS_(?!(?:DEFAULT_)?REGION$|ENDPOINT_URL)/i;

/** The workers of a node share its cached credentials. */
const roles = new WeakMap<NodeParts, Promise<NodeRole>>();

async function openRole({ services: { config, clock }, logger }: NodeParts): Promise<NodeRole> {
  const { RoleSigner } = await import("./role_signer.ts");
  const { credentialSource } = await import("../../lib/object_store/s3/credentials.ts");
  const { endpointOf, regionOf } = await import("../../lib/object_store/s3/settings.ts");
  const env: Environment = (name) => Deno.env.get(name);
  const policy: RolePolicy = {
    locations: roleLocations(config.list(ROLE_LOCATIONS_KEY), config.text("takhin.remote.url")),
    endpoint: endpointOf(s3EndpointOf(config), env),
    addressingStyle: config.text("takhin.remote.addressing.style"),
    authoritiesPath: env("AWS_CA_BUNDLE") ?? null,
  };
  // This region selects the STS server, so it never comes from a connector.
  const region = regionOf(config.text("takhin.remote.region"), env);
  return new RoleSigner(policy, () => credentialSource(env, region, clock), clock, logger);
}

/** Returns null if no location is allowed. It loads no credentials. */
export async function nodeRoleOf(node: NodeParts): Promise<NodeRole | null> {
  if (node.services.config.list(ROLE_LOCATIONS_KEY).length === 0) return null;
  if (!roles.has(node)) roles.set(node, openRole(node));
  return await roles.get(node)!;
}

/**
 * Once the operator limits the role to locations, a plugin's manifest alone cannot bypass that limit.
 * Nor can it obtain the credentials of tiered storage on Google Cloud or Azure.
 */
export function isWithheldFromPlugins(config: BrokerConfig, variable: string): boolean {
  const isRoleCredential = config.list(ROLE_LOCATIONS_KEY).length > 0 &&
    CREDENTIAL_VARIABLE.test(variable);
  return (isRoleCredential || isStoreCredential(config, variable)) &&
    !config.list("takhin.connect.secret.variables").includes(variable);
}
