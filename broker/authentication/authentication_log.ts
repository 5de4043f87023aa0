/**
 * Logs and counts authentication results. The reason for a failure is logged, but is not sent to
 * the client.
 */
import { truncate } from "../../lib/logging/log_limits.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { principalText } from "../../security/principal.ts";
import type { Client } from "../network/client.ts";

interface AuthenticationCounts {
  succeeded: number;
  failed: number;
}

/** A reason can quote the user name, and the client chooses the mechanism. */
const REASON_BYTES_MAX = 320;
const MECHANISM_BYTES_MAX = 64;

/** An API key or a JWT, which a misconfigured client may send as its user name. */
const CREDENTIAL = /takhin_[A-Za-z0-9.-]+_[0-9a-f]{16,}|eyJ[\w.-]{32,}/g;

const connectionFields = ({ host, port, listener }: Client) => ({
  client: `${host}:${port}`,
  listener,
});

export class AuthenticationLog {
  /** By listener. An entry is created on the first attempt. */
  readonly counts = new Map<string, AuthenticationCounts>();

  constructor(private readonly logger: LogOutput) {}

  recordSuccess(client: Client, mechanism: string): void {
    this.countsOf(client).succeeded++;
    const principal = principalText(client.principal);
    this.logger.debug("logged in", { principal, mechanism, ...connectionFields(client) });
  }

  recordFailure(client: Client, mechanism: string, reason: string): void {
    this.countsOf(client).failed++;
    this.logger.info("login refused", {
      reason: truncate(reason.replace(CREDENTIAL, "[redacted]"), REASON_BYTES_MAX),
      mechanism: truncate(mechanism, MECHANISM_BYTES_MAX),
      ...connectionFields(client),
    });
  }

  private countsOf({ listener }: Client): AuthenticationCounts {
    let counts = this.counts.get(listener);
    if (counts === undefined) this.counts.set(listener, counts = { succeeded: 0, failed: 0 });
    return counts;
  }
}
