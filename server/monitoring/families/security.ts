/** Metrics of auditing, authentication and certificate expiry. */
import { type Family, labels, rows } from "../../../metrics/family.ts";
import type { NodeView } from "../node_view.ts";

const PREFIX = "kafka_server_socket_server_metrics_";

/** Kafka also labels these by network thread. Takhin has only one. */
const NETWORK_PROCESSOR = 0;

export function securityFamilies({ security, services: { clock } }: NodeView): Family[] {
  const authentications = [...security.logins.counts];
  const counter = (name: string, help: string, count: "succeeded" | "failed") =>
    rows(
      { name: `${PREFIX}${name}_authentication_total`, type: "counter", help },
      authentications,
      ([listener]) => labels({ listener, networkProcessor: NETWORK_PROCESSOR }),
      ([, counts]) => counts[count],
    );
  const { audit } = security.rights;
  const drops = [["file", audit.fileDrops.total], [
    "topic",
    audit.topic?.drops.total ?? 0,
  ]] as const;
  return [
    rows(
      {
        name: "takhin_audit_events_dropped_total",
        type: "counter",
        help: "Audit events that could not be written.",
      },
      drops,
      ([sink]) => labels({ sink }),
      ([, total]) => total,
    ),
    rows(
      {
        name: "takhin_audit_events_suppressed_total",
        type: "counter",
        help: "Audit events omitted by the rate limit.",
      },
      [audit.output.suppressed],
      () => labels({}),
      (total) => total,
    ),
    counter("successful", "Successful authentications.", "succeeded"),
    counter("failed", "Failed authentications.", "failed"),
    rows(
      {
        name: "takhin_certificate_remaining_seconds",
        type: "gauge",
        help: "Time until the listener's certificate expires.",
      },
      security.certificateEnds(),
      ([listener]) => labels({ listener }),
      ([, endMs]) => (endMs - clock.now()) / 1000,
    ),
  ];
}
