/** The node itself: its state, event loop, memory, disks and process. */
import { isDiskFailure } from "../../../lib/fs/files.ts";
import type { Steps } from "../../../lib/async/pacer.ts";
import { processUse } from "../../../lib/os/process_usage.ts";
import { VERSION } from "../../../lib/version.ts";
import { type Family, labels, rows, single } from "../../../metrics/family.ts";
import type { LogDirectory } from "../../../storage/manager/log_directory.ts";
import type { NodeView } from "../node_view.ts";
import { histogram } from "./durations.ts";

const gauge = (name: string, help: string, value: number) => single("gauge", name, help, value);

/** A family for a number that this system may not tell. */
function told(name: string, help: string, value: number | null): Family[] {
  return value === null ? [] : [gauge(name, help, value)];
}

function processFamilies(): Family[] {
  const use = processUse();
  const disk = "kafka_server_kafkaserver_linux_disk_";
  return [
    single("counter", "process_cpu_seconds_total", "Processor time.", use.cpuSeconds),
    gauge("process_resident_memory_bytes", "Memory in use.", use.residentBytes),
    ...told("process_virtual_memory_bytes", "Address space.", use.virtualBytes),
    ...told("process_open_fds", "Open files and connections.", use.openFiles),
    gauge("process_max_fds", "How many of them there may be.", use.openFilesMax),
    gauge("process_start_time_seconds", "Start, in seconds since 1970.", use.startSeconds),
    ...told(`${disk}read_bytes`, "Bytes read from disks.", use.diskReadBytes),
    ...told(`${disk}write_bytes`, "Bytes written to disks.", use.diskWrittenBytes),
  ];
}

function eventLoopFamilies({ eventLoop }: NodeView): Family[] {
  const idle = eventLoop.takeIdleShare();
  const help = "Share of time, 0 to 1, in which the event loop has nothing to do.";
  return [
    gauge("kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent", help, idle),
    gauge("kafka_network_socketserver_networkprocessoravgidle_percent", help, idle),
    histogram("takhin_event_loop_delay_seconds", "How much later than due a timer comes.", [
      { labels: {}, durations: eventLoop.delays },
    ]),
  ];
}

function waitingFamilies({ services, server }: NodeView): Family[] {
  const { waitingFetches, counts, fetchSessions } = services;
  const { requests, answers } = server.bufferBytes;
  return [
    rows(
      {
        name: "kafka_server_delayedoperationpurgatory_purgatorysize",
        type: "gauge",
        help: "Requests that wait for something.",
      },
      [["Fetch", waitingFetches.size], ["Produce", counts.unacknowledged]] as const,
      ([delayedOperation]) => labels({ delayedOperation }),
      ([, size]) => size,
    ),
    gauge(
      "kafka_network_requestchannel_requestqueuesize",
      "Connections whose next request waits for the one before it.",
      server.waitingRequests,
    ),
    gauge(
      "kafka_server_fetchsessioncache_numincrementalfetchsessions",
      "Fetch sessions (KIP-227).",
      fetchSessions.size,
    ),
    single(
      "counter",
      "kafka_server_fetchsessioncache_incrementalfetchsessionevictions_total",
      "Fetch sessions that had to make room for others.",
      fetchSessions.evictions,
    ),
    rows(
      { name: "takhin_buffer_bytes", type: "gauge", help: "Memory for requests and answers." },
      [["requests", requests], ["answers", answers]] as const,
      ([pool]) => labels({ pool }),
      ([, bytes]) => bytes,
    ),
  ];
}

/** Room on the disk of a log directory; null where the disk does not tell. */
function spaceOf({ path, isOffline }: LogDirectory, view: NodeView) {
  if (isOffline) return null;
  try {
    return view.files.space(path);
  } catch (error) {
    if (isDiskFailure(error)) return null; // Whoever writes there next finds out.
    throw error;
  }
}

function* directoryFamilies(view: NodeView): Steps<Family[]> {
  const { logs } = view.services;
  const uncleanable = new Map(logs.directories.map(({ id }) => [id, 0]));
  for (const log of logs.all) {
    yield;
    if (!logs.isUncleanable(log)) continue;
    const id = logs.directoryIdOf(log);
    uncleanable.set(id, (uncleanable.get(id) ?? 0) + 1);
  }
  const directories = logs.directories.map((each) => ({
    labels: labels({ logDirectory: each.path }),
    space: spaceOf(each, view),
    each,
  }));
  const own = (
    name: string,
    help: string,
    valueOf: (row: typeof directories[number]) => number | null,
  ) => rows({ name, type: "gauge", help }, directories, (row) => row.labels, valueOf);
  return [
    gauge(
      "kafka_log_logmanager_offlinelogdirectorycount",
      "Log directories whose disks have failed.",
      logs.directories.filter(({ isOffline }) => isOffline).length,
    ),
    own("kafka_log_logmanager_logdirectoryoffline", "1 if the directory has failed.", (row) => {
      return Number(row.each.isOffline);
    }),
    own("takhin_log_directory_free_bytes", "What may still be written to the disk.", (row) => {
      return row.space?.usableBytes ?? null;
    }),
    own("takhin_log_directory_size_bytes", "Size of the directory's disk.", (row) => {
      return row.space?.totalBytes ?? null;
    }),
    own(
      "kafka_log_logcleanermanager_uncleanable_partitions_count",
      "Logs that are not compacted any more, since that has failed.",
      ({ each }) => uncleanable.get(each.id) ?? 0,
    ),
  ];
}

export function* nodeFamilies(view: NodeView): Steps<Family[]> {
  const directories = yield* directoryFamilies(view);
  return [
    gauge(
      "kafka_server_kafkaserver_brokerstate",
      "1 starts, 2 recovers logs, 3 serves, 6 stops.",
      view.state.number,
    ),
    rows(
      { name: "takhin_build_info", type: "gauge", help: "The version of Takhin." },
      [VERSION],
      (version) => labels({ version }),
      () => 1,
    ),
    ...eventLoopFamilies(view),
    ...waitingFamilies(view),
    ...directories,
    ...processFamilies(),
  ];
}
