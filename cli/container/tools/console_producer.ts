/** `kafka-console-producer`, translated to `takhin produce`. */
import { ArgumentError, type Arguments, readArguments } from "../../../lib/text/args.ts";
import { type Command, keyValue, noArguments } from "../../command.ts";
import { CONNECT_OPTIONS, withCluster } from "../../connection/connect.ts";
import { connectArguments } from "./arguments.ts";
import { waitForBrokers } from "./wait.ts";

const ALIASES = { "bootstrap-server": "broker-list", "command-config": "producer-config" };
const PROPERTY = {
  value: "KEY=VALUE",
  repeated: true,
  summary: "Set parse.key or key.separator",
} as const;

export const consoleProducer: Command = {
  name: "kafka-console-producer",
  summary: "Write lines from standard input to a topic",
  usage: "--kafka-tool kafka-console-producer --bootstrap-server HOST:PORT --topic NAME",
  options: {
    ...CONNECT_OPTIONS,
    "broker-list": { value: "HOST:PORT", summary: "Same as --bootstrap-server" },
    "producer-config": { value: "FILE", summary: "Same as --command-config and --producer.config" },
    topic: { value: "NAME", repeated: true, summary: "Topic to write to; specify exactly one" },
    "compression-codec": { value: "CODEC", summary: "Compression codec (default: none)" },
    property: PROPERTY,
    "reader-property": PROPERTY,
  },
  async run(args) {
    noArguments(args);
    const topics = args.texts("topic");
    if (topics.length !== 1) throw new ArgumentError("specify --topic exactly once");
    // Imported lazily, so that health checks do not load it.
    const { produce } = await import("../../commands/produce.ts");
    const translated = readArguments([
      ...connectArguments(args, ALIASES),
      ...separatorArguments(args),
      `--compression=${args.text("compression-codec") ?? "none"}`,
      topics[0],
    ], produce.options);
    await withCluster(translated, (cluster) => waitForBrokers(cluster));
    return await produce.run(translated);
  },
};

function separatorArguments(args: Arguments): string[] {
  const texts = [...args.texts("property"), ...args.texts("reader-property")];
  const { "parse.key": parseKey = "false", "key.separator": separator, ...others } = Object
    .fromEntries(texts.map((text) => keyValue(text, "property")));
  const [unknown] = Object.keys(others);
  if (unknown !== undefined) {
    throw new ArgumentError(`property ${unknown} is not supported; use \`takhin produce\``);
  }
  if (!/^(?:true|false)$/i.test(parseKey)) {
    throw new ArgumentError(`parse.key: "${parseKey}" must be true or false`);
  }
  // Unlike `takhin produce`, Kafka has no escape sequences in the separator.
  if (parseKey.toLowerCase() === "true") {
    return [`--key-separator=${(separator ?? "\t").replaceAll("\\", "\\x5c")}`];
  }
  if (separator !== undefined) throw new ArgumentError("key.separator requires parse.key=true");
  return [];
}
