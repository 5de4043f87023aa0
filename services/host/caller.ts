/** The authenticated caller of an HTTP or gRPC request. */
import { type Role, ROLES } from "../../config/api_keys.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { Principal } from "../../security/principal.ts";
import type { RevocationCheck } from "../../security/sasl/exchange.ts";

export { type Role, ROLES };

/** The operations and resource types that services authorize themselves. */
export type AclOperationName = "DESCRIBE" | "DESCRIBE_CONFIGS" | "ALTER" | "ALTER_CONFIGS";
export type AclResource = "TOPIC" | "GROUP" | "CLUSTER";

export interface Caller {
  readonly principal: Principal;
  readonly role: Role;
  /** The name of the API key, if the caller presented one. */
  readonly apiKey?: string;
  /** The caller's remote address. */
  readonly host: string;
  readonly port: number;
  /** The client ID that identifies the caller in quotas, logs and groups. */
  readonly clientId: string;
  /**
   * Checks the caller's credential, including its expiry. Absent if the caller presented none. Only the
   * node calls it; services use `ServiceHost.requireAccess`.
   */
  readonly revocation?: RevocationCheck;
}

/** SASL_AUTHENTICATION_FAILED if the caller's credential was revoked or has expired; otherwise null. */
export function revocationError({ revocation }: Caller): KafkaError | null {
  const reason = revocation?.() ?? null;
  if (reason === null) return null;
  return new KafkaError("SASL_AUTHENTICATION_FAILED", `Authenticate again: ${reason}`);
}

/** Whether `role` grants every permission of `required`. */
export function roleIncludes(role: Role, required: Role): boolean {
  return ROLES.indexOf(role) >= ROLES.indexOf(required);
}
