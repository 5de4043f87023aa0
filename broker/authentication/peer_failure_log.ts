/** Logs why this node could not establish TLS with a peer, or authenticate to it. */
import type { Clock } from "../../lib/async/clock.ts";
import { hostPort } from "../../lib/net/ip_address.ts";
import type { LogOutput } from "../../lib/logging/log_output.ts";
import { RateLimitedWarning } from "../../lib/logging/rate_limited_warning.ts";
import type { SecurityFailure } from "../../security/secure_connect.ts";

const MESSAGES: Readonly<Record<SecurityFailure["step"], string>> = {
  tls: "TLS handshake with a peer failed",
  authentication: "failed to authenticate to a peer",
};

/** How many combinations of peer and reason are rate limited separately; the rest share a limit. */
const WARNINGS_MAX = 256;

export class PeerFailureLog {
  private readonly warnings = new Map<string, RateLimitedWarning>();

  constructor(private readonly logger: LogOutput, private readonly clock: Clock) {}

  /** Logs each reason at most once a minute per peer, so that a timeout cannot hide a rejection. */
  report(
    { hostname, port }: { hostname: string; port: number },
    { step, error }: SecurityFailure,
  ): void {
    const address = hostPort(hostname, port);
    const reason = error instanceof Error ? error.message : String(error);
    const specificKey = `${step} ${address} ${reason}`;
    const key = this.warnings.has(specificKey) || this.warnings.size < WARNINGS_MAX
      ? specificKey
      : step;
    let warning = this.warnings.get(key);
    if (warning === undefined) {
      this.warnings.set(
        key,
        warning = new RateLimitedWarning(MESSAGES[step], this.logger, this.clock),
      );
    }
    warning.log({ address, reason });
  }
}
