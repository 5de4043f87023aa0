/** Metrics of the child process that runs the console, the schema registry and the REST proxy. */
import { counter, type Family, gauge, single } from "../../../metrics/family.ts";
import type { NodeView } from "../node_view.ts";

export const SERVICE_PROCESS_METRICS = {
  failures: counter(
    "takhin_service_process_failures_total",
    "Times that the service process crashed, was killed as unresponsive, or failed to start.",
  ),
  cpu: counter(
    "takhin_service_process_cpu_seconds_total",
    "User and system CPU time of the current service process, in seconds.",
  ),
  resident: gauge(
    "takhin_service_process_resident_memory_bytes",
    "Resident memory of the service process, in bytes.",
  ),
};

export function serviceProcessFamilies(
  { serviceRunner: { failures, status } }: NodeView,
): Family[] {
  return [
    single(SERVICE_PROCESS_METRICS.failures, failures),
    single(SERVICE_PROCESS_METRICS.cpu, status?.cpuSeconds ?? 0),
    single(SERVICE_PROCESS_METRICS.resident, status?.residentBytes ?? 0),
  ];
}
