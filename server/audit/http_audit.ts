/** Audits what an HTTP or gRPC client does, or is denied, outside the handlers of Kafka's APIs. */
import { truncate } from "../../lib/logging/log_limits.ts";
import type { LogFields } from "../../lib/logging/log_output.ts";
import { principalText } from "../../security/principal.ts";
import type { Services } from "../../broker/dispatch/services.ts";
import { NAME_BYTES_MAX } from "../../broker/audit/change_event.ts";
import type { Caller, CallerAudit } from "../../services/host.ts";

export class HttpAudit implements CallerAudit {
  constructor(
    private readonly services: Pick<Services, "audit" | "denialLog">,
    private readonly caller: Pick<Caller, "principal" | "host" | "role">,
  ) {}

  private origin(request: string): LogFields {
    const { principal, host } = this.caller;
    const name = truncate(principalText(principal), NAME_BYTES_MAX);
    return { principal: name, host, listener: "HTTP", request };
  }

  /** Records a change that was, or may have been, applied. `fields` must not contain secrets. */
  changed(request: string, fields: LogFields): void {
    const { audit } = this.services;
    if (audit.hasChanges) audit.change("change", { ...this.origin(request), ...fields });
  }

  /** Logs an authorization failure. `fields` must be short. */
  denied(request: string, fields: LogFields): void {
    this.services.denialLog.log({ ...this.origin(request), ...fields });
  }

  /** Logs that the caller's role does not allow a request. */
  roleDenied(request: string): void {
    this.denied(request, { rule: `Role:${this.caller.role}` });
  }
}
