/** Who asks a node by another way than Kafka's protocol. */
import { type Role, ROLES } from "../../config/api_keys.ts";
import { KafkaError } from "../../protocol/errors.ts";
import type { Principal } from "../../security/principal.ts";
import type { RevocationCheck } from "../../security/sasl/exchange.ts";

export { type Role, ROLES };

export interface Caller {
  readonly principal: Principal;
  readonly role: Role;
  /** The address he comes from. */
  readonly host: string;
  readonly port: number;
  /** What the node's quotas, logs and groups call him. */
  readonly clientId: string;
  /** Checks the caller's credential, including its expiry. Absent if the caller presented none. */
  readonly revocation?: RevocationCheck;
}

/** SASL_AUTHENTICATION_FAILED if the caller's credential was revoked or has expired; otherwise null. */
export function revocationError({ revocation }: Caller): KafkaError | null {
  const reason = revocation?.() ?? null;
  if (reason === null) return null;
  return new KafkaError("SASL_AUTHENTICATION_FAILED", `Authenticate again: ${reason}`);
}

/** Whether a role has all that another one has. */
export function includes(role: Role, wanted: Role): boolean {
  return ROLES.indexOf(role) >= ROLES.indexOf(wanted);
}
