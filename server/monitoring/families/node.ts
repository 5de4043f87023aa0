/** Metrics of the node itself: its state, event loop, memory, disks and process. */
import { isDiskFailure } from "../../../lib/fs/files.ts";
import type { Steps } from "../../../lib/async/pacer.ts";
import { processUse } from "../../../lib/os/process_usage.ts";
import { VERSION } from "../../../lib/version.ts";
import { type Family, labels, rows, single } from "../../../metrics/family.ts";
import type { LogDirectory } from "../../../storage/manager/log_directory.ts";
import type { NodeView } from "../node_view.ts";
import { histogram } from "./durations.ts";

const gauge = (name: string, help: string, value: number) => single("gauge", name, help, value);

/** Returns no family if the operating system does not provide the value. */
function optionalGauge(name: string, help: string, value: number | null): Family[] {
  return value === null ? [] : [gauge(name, help, value)];
}

function processFamilies(): Family[] {
  const use = processUse();
  const disk = "kafka_server_kafkaserver_linux_disk_";
  return [
    single(
      "counter",
      "process_cpu_seconds_total",
      "Total user and system CPU time in seconds.",
      use.cpuSeconds,
    ),
    gauge("process_resident_memory_bytes", "Resident memory size in bytes.", use.residentBytes),
    ...optionalGauge(
      "process_virtual_memory_bytes",
      "Virtual memory size in bytes.",
      use.virtualBytes,
    ),
    ...optionalGauge("process_open_fds", "Number of open file descriptors.", use.openFiles),
    gauge("process_max_fds", "Maximum number of open file descriptors.", use.openFilesMax),
    gauge("process_start_time_seconds", "Process start time in Unix seconds.", use.startSeconds),
    ...optionalGauge(`${disk}read_bytes`, "Bytes read from disk.", use.diskReadBytes),
    ...optionalGauge(`${disk}write_bytes`, "Bytes written to disk.", use.diskWrittenBytes),
  ];
}

function eventLoopFamilies({ eventLoop }: NodeView): Family[] {
  const idle = eventLoop.takeIdleShare();
  const help = "Fraction of time that the event loop is idle, from 0 to 1.";
  return [
    gauge("kafka_server_kafkarequesthandlerpool_requesthandleravgidle_percent", help, idle),
    gauge("kafka_network_socketserver_networkprocessoravgidle_percent", help, idle),
    histogram("takhin_event_loop_delay_seconds", "Event loop delay, measured as timer latency.", [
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
        help: "Number of delayed requests in the purgatory.",
      },
      [["Fetch", waitingFetches.size], ["Produce", counts.unacknowledged]] as const,
      ([delayedOperation]) => labels({ delayedOperation }),
      ([, size]) => size,
    ),
    gauge(
      "kafka_network_requestchannel_requestqueuesize",
      "Number of connections with a request queued behind another.",
      server.waitingRequests,
    ),
    gauge(
      "kafka_server_fetchsessioncache_numincrementalfetchsessions",
      "Number of incremental fetch sessions (KIP-227).",
      fetchSessions.size,
    ),
    single(
      "counter",
      "kafka_server_fetchsessioncache_incrementalfetchsessionevictions_total",
      "Fetch sessions evicted from the cache.",
      fetchSessions.evictions,
    ),
    rows(
      {
        name: "takhin_buffer_bytes",
        type: "gauge",
        help: "Memory used by request and response buffers, in bytes.",
      },
      [["requests", requests], ["answers", answers]] as const,
      ([pool]) => labels({ pool }),
      ([, bytes]) => bytes,
    ),
  ];
}

/** Returns the disk space of a log directory, or null if it is offline or the query fails. */
function spaceOf({ path, isOffline }: LogDirectory, view: NodeView) {
  if (isOffline) return null;
  try {
    return view.files.space(path);
  } catch (error) {
    if (isDiskFailure(error)) return null; // The next write will detect the failure.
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
  const metric = (
    name: string,
    help: string,
    valueOf: (row: typeof directories[number]) => number | null,
  ) => rows({ name, type: "gauge", help }, directories, (row) => row.labels, valueOf);
  return [
    gauge(
      "kafka_log_logmanager_offlinelogdirectorycount",
      "Number of offline log directories.",
      logs.directories.filter(({ isOffline }) => isOffline).length,
    ),
    metric(
      "kafka_log_logmanager_logdirectoryoffline",
      "1 if the log directory is offline.",
      (row) => {
        return Number(row.each.isOffline);
      },
    ),
    metric(
      "takhin_log_directory_free_bytes",
      "Usable space on the log directory's disk.",
      (row) => {
        return row.space?.usableBytes ?? null;
      },
    ),
    metric("takhin_log_directory_size_bytes", "Total size of the log directory's disk.", (row) => {
      return row.space?.totalBytes ?? null;
    }),
    metric(
      "kafka_log_logcleanermanager_uncleanable_partitions_count",
      "Number of partitions that are no longer compacted because compaction failed.",
      ({ each }) => uncleanable.get(each.id) ?? 0,
    ),
  ];
}

export function* nodeFamilies(view: NodeView): Steps<Family[]> {
  const directories = yield* directoryFamilies(view);
  return [
    gauge(
      "kafka_server_kafkaserver_brokerstate",
      "Broker state: 1 starting, 2 recovering, 3 running, 6 shutting down.",
      view.state.number,
    ),
    rows(
      { name: "takhin_build_info", type: "gauge", help: "Takhin version." },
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
