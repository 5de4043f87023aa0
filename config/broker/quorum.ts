/** Broker configs for controllers and the metadata quorum. */
import { boolean, type ConfigKeys, int, list, long, safeToIgnore, UNUSED } from "../define.ts";

const HOST_PORT = String.raw`(?:[\w.%-]*://)?\[?[\w.%:-]*\]?:[0-9]+`;

/**
 * Kafka documents these two lists as "non-empty", but accepts an empty list and checks only the
 * format.
 */
const eachMatches = (entry: RegExp, format: string) => (value: string) => {
  const invalid = value.split(",").map((part) => part.trim())
    .find((part) => part !== "" && !entry.test(part));
  return invalid === undefined ? null : `invalid entry "${invalid}"; expected ${format}`;
};
const checkVoters = eachMatches(new RegExp(`^[-+]?[0-9]+@${HOST_PORT}$`), "{id}@{host}:{port}");
const checkServers = eachMatches(new RegExp(`^${HOST_PORT}$`), "{host}:{port}");

const DERIVED_BACKOFFS = "The metadata quorum derives its backoffs from its timeouts.";

export const QUORUM_CONFIGS = {
  "controller.quorum.voters": list("", {
    doc: "Static voters of the metadata quorum, as comma-separated id@host:port entries. If " +
      "empty, the voters are read from the metadata log.",
    check: checkVoters,
  }),
  "controller.quorum.bootstrap.servers": list("", {
    doc: "Controllers to contact to discover the quorum leader, as comma-separated host:port " +
      "entries. Use it instead of controller.quorum.voters for a dynamic quorum.",
    check: checkServers,
  }),
  "controller.quorum.auto.join.enable": boolean(false, {
    doc: "Whether a new controller automatically joins the quorum as a voter.",
  }),
  "controller.quorum.election.timeout.ms": int(1000, {
    doc: "How long a voter waits without a leader before it starts an election, in milliseconds.",
    min: 0,
  }),
  "controller.quorum.election.backoff.max.ms": int(1000, {
    doc: "Maximum random backoff after a failed election, in milliseconds.",
    min: 0,
    ...safeToIgnore(DERIVED_BACKOFFS),
  }),
  "controller.quorum.fetch.timeout.ms": int(2000, {
    doc: "Maximum time without a successful fetch before a voter starts an election, or without " +
      "fetches from a majority before the leader resigns, in milliseconds.",
    min: 0,
  }),
  "controller.quorum.fetch.max.bytes": int(1_048_576, {
    doc: "Maximum size of one metadata log fetch, in bytes. The first record batch is returned " +
      "even if it is larger.",
    min: 1,
  }),
  "controller.quorum.fetch.snapshot.max.bytes": int(1_048_576, {
    doc: "Maximum amount of snapshot data in one FetchSnapshot request, in bytes.",
    min: 1,
  }),
  "controller.quorum.append.linger.ms": int(25, {
    doc: "How long the quorum leader batches writes before it fsyncs them, in milliseconds.",
    min: 0,
    ...safeToIgnore(
      "Writes from the same event loop iteration are fsynced together, without lingering.",
    ),
  }),
  "controller.quorum.request.timeout.ms": int(2000, {
    doc: "Timeout for requests between quorum members, in milliseconds.",
    min: 0,
  }),
  "controller.quorum.retry.backoff.ms": int(20, {
    doc: "Initial backoff before retrying a failed quorum request, in milliseconds. It grows " +
      "after each failure.",
    min: 0,
    ...safeToIgnore(DERIVED_BACKOFFS),
  }),
  "controller.socket.timeout.ms": int(30_000, {
    doc: "Timeout for requests from the controller to a broker, in milliseconds.",
    ...safeToIgnore("Kafka has not used it since ZooKeeper was removed."),
  }),
  "controller.performance.sample.period.ms": long(60_000, {
    doc: "Interval at which controller event timings are logged, in milliseconds.",
    min: 100,
    internal: true,
    ...safeToIgnore(UNUSED.metrics),
  }),
  "controller.performance.always.log.threshold.ms": long(2000, {
    doc: "Duration above which a controller event is always logged, in milliseconds.",
    min: 0,
    internal: true,
    ...safeToIgnore(UNUSED.metrics),
  }),
} as const satisfies ConfigKeys;
