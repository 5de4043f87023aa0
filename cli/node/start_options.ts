/** What `start` is told: the options, and the configuration that they come to. */
import { BrokerConfig } from "../../config/broker_config.ts";
import { ArgumentError, type Arguments, type Options } from "../../lib/text/args.ts";
import { NODES_MAX, withPort } from "../../server/local_cluster/node_configs.ts";
import { CONFIG_OPTIONS, givenConfig } from "../config/options.ts";
import { type GivenConfig, type GivenValue, valuesOf } from "../config/sources.ts";

export const START_OPTIONS = {
  ...CONFIG_OPTIONS,
  port: { value: "PORT", letter: "p", summary: "The port for clients (9092)." },
  data: { value: "FOLDER", letter: "d", summary: "Where the data is kept (./data)." },
  nodes: {
    value: "N",
    letter: "n",
    summary: "Runs a cluster of N nodes on this machine, on N ports in a row.",
  },
  "until-input-ends": {
    summary: "Stops when standard input ends, as when its starter is gone.",
  },
} as const satisfies Options;

const PORT_MAX = 65535;

/** How many nodes are wanted. */
export function nodeCount(args: Arguments): number {
  const count = args.integer("nodes", 1) ?? 1;
  if (count <= NODES_MAX) return count;
  throw new ArgumentError(`--nodes: one machine runs at most ${NODES_MAX}`);
}

/** The values of file, environment and options, those of their own winning over `--set`. */
export function startConfig(args: Arguments): GivenConfig {
  const given = new Map(givenConfig(args));
  const set = (key: string, value: string, name: string) => {
    const entry: GivenValue = { value, origin: { source: "flag", name } };
    given.set(key, entry);
  };
  const data = args.text("data");
  if (data !== undefined) set("log.dirs", data, "--data");
  const port = args.integer("port", 0);
  if (port === undefined) return given;
  if (port > PORT_MAX) throw new ArgumentError(`--port: ${port} is more than ${PORT_MAX}`);
  const [first, ...rest] = new BrokerConfig(new Map(Object.entries(valuesOf(given))))
    .list("listeners");
  set("listeners", [withPort(first, port), ...rest].join(","), "--port");
  return given;
}
