/** Streams all records that a search matches as an HTTP response body. */
import { type Caller, includes, type Role, type ServiceHost } from "../../host.ts";
import { KafkaError } from "../../../protocol/errors.ts";
import { blockedPartitions, type ExportOptions, ExportText } from "./export_text.ts";
import { type OpenScan, openScan } from "./open_scan.ts";
import type { PlannedSearch } from "./plan_search.ts";
import { searchesOf } from "./searches.ts";

/** The maximum number of concurrent exports on a node. */
const EXPORTS_MAX = 4;

const encoder = new TextEncoder();

const underWay = new WeakMap<ServiceHost, number>();

export interface StartedExport {
  /** Fails instead of ending if a record cannot be read. */
  readonly body: ReadableStream<Uint8Array>;
  /** The partitions in which the export stops at an open transaction. */
  readonly blocked: readonly number[];
}

/** Throws `KafkaError` and `ConditionError`. */
export async function exportRecords(
  surface: ServiceHost,
  asker: Caller,
  topic: string,
  planned: PlannedSearch,
  options: ExportOptions,
): Promise<StartedExport> {
  requireExport(surface, asker);
  const others = underWay.get(surface) ?? 0;
  if (others >= EXPORTS_MAX) {
    throw new KafkaError("THROTTLING_QUOTA_EXCEEDED", `${EXPORTS_MAX} exports are under way`);
  }
  const request = { ...planned, isolation: planned.isolation ?? "committed" };
  const { worker } = searchesOf(surface);
  underWay.set(surface, others + 1);
  let opened: OpenScan | null = null;
  let isOver = false;
  let unwatch = () => {};
  const finish = () => {
    if (isOver) return;
    isOver = true;
    unwatch();
    underWay.set(surface, underWay.get(surface)! - 1);
    opened?.client.close();
  };
  try {
    const exportFormat = options.format;
    opened = await openScan(topic, request, {
      surface,
      asker,
      worker,
      order: "oldest",
      exportFormat,
    });
    const blocked = await blockedPartitions(opened.client, topic, request);
    const text = new ExportText(opened.scan, options);
    const nextChunk = async () => {
      const chunk = await text.next();
      surface.requireAccess(asker, topic);
      return chunk;
    };
    const abort = (controller: ReadableStreamDefaultController<Uint8Array>, error: unknown) => {
      // Finishing closes the client, which fails the read that was in progress.
      if (isOver) return;
      finish();
      const cause = error instanceof Error ? error.message : String(error);
      surface.logger.warn("export aborted", { topic, records: text.records, error: cause });
      // The runtime prints this reason to standard error, with a stack trace if it is an Error.
      controller.error(`The export of ${topic} was aborted; the download is incomplete.`);
    };
    // The first step runs before the response starts, so that its failure gets an HTTP status.
    const first = await nextChunk();
    const body = new ReadableStream<Uint8Array>({
      start(controller) {
        if (first !== "") controller.enqueue(encoder.encode(first));
        // A stalled export never pulls, and would keep its slot after access is revoked.
        unwatch = surface.watchAccess(asker, topic, (error) => abort(controller, error));
      },
      async pull(controller) {
        try {
          // A pull that enqueues nothing would be the last one.
          while (!isOver) {
            if (text.isDone) {
              controller.close();
              return finish();
            }
            const chunk = await nextChunk();
            if (chunk !== "" && !isOver) return controller.enqueue(encoder.encode(chunk));
          }
        } catch (error) {
          abort(controller, error);
        }
      },
      cancel: finish,
    }, { highWaterMark: 1 });
    return { body, blocked };
  } catch (error) {
    finish();
    throw error;
  }
}

/** Throws CLUSTER_AUTHORIZATION_FAILED. */
function requireExport(surface: ServiceHost, asker: Caller): void {
  const { role } = asker;
  const needed = surface.config.text("takhin.export.role")!;
  if (needed !== "none" && includes(role, needed as Role)) return;
  surface.auditOf(asker).roleDenied("Export");
  const message = needed === "none"
    ? "Nobody may export records: takhin.export.role forbids it"
    : `Exports need the role "${needed}" here (takhin.export.role); you have "${role}"`;
  throw new KafkaError("CLUSTER_AUTHORIZATION_FAILED", message);
}
