/** Logins, by listener, and how long certificates are good for. */
import { type Family, labels, rows } from "../../../metrics/family.ts";
import type { NodeView } from "../node_view.ts";

const PREFIX = "kafka_server_socket_server_metrics_";

/** Kafka tells them by thread as well; here there is one. */
const NETWORK_PROCESSOR = 0;

export function securityFamilies({ security, services: { clock } }: NodeView): Family[] {
  const logins = [...security.logins.counts];
  const counter = (name: string, help: string, count: "succeeded" | "failed") =>
    rows(
      { name: `${PREFIX}${name}_authentication_total`, type: "counter", help },
      logins,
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
    counter("successful", "Logins.", "succeeded"),
    counter("failed", "Logins that were refused.", "failed"),
    rows(
      {
        name: "takhin_certificate_remaining_seconds",
        type: "gauge",
        help: "How long the certificate of a listener is good for.",
      },
      security.certificateEnds(),
      ([listener]) => labels({ listener }),
      ([, endMs]) => (endMs - clock.now()) / 1000,
    ),
  ];
}
