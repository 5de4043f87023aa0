/** `kafka-storage random-uuid` and `format`, as start scripts for Confluent's image call them. */
import { systemRandom } from "../../../lib/random.ts";
import { ArgumentError, type Arguments } from "../../../lib/text/args.ts";
import { randomUuid } from "../../../protocol/codec/uuid.ts";
import { type Command, ExitCode, InputError, onlyArgument } from "../../command.ts";
import { printLine } from "../../format/output.ts";
import { FORMAT_FILE, readFormatRequest, writeFormatRequest } from "../format_request.ts";
import { ImageFiles } from "../image.ts";
import { rejectOptions } from "./arguments.ts";

/** Confluent's image generates this file from the variables, which Takhin reads directly. */
const GENERATED_CONFIG = "/etc/kafka/kafka.properties";

const CREDENTIAL = /^SCRAM-SHA-(?:256|512)=\[name=("?)([^:;,"\s]+)\1,password=("?)([^;,"\n]+)\3\]$/;

export const kafkaStorage: Command = {
  name: "kafka-storage",
  summary: "Generate a cluster ID, or set the ID and users of a new cluster",
  usage: "--kafka-tool kafka-storage random-uuid|format [OPTION]...",
  options: {
    "cluster-id": { value: "ID", letter: "t", summary: "ID of the new cluster" },
    config: { value: "FILE", letter: "c", summary: `Must be ${GENERATED_CONFIG}` },
    "ignore-formatted": { letter: "g", summary: "Succeed if format has already run" },
    "add-scram": { value: "CREDENTIAL", letter: "S", repeated: true, summary: "User to create" },
  },
  run(args) {
    const action = onlyArgument(args, "action");
    if (action === "format") format(args);
    else if (action === "random-uuid") {
      rejectOptions(args, Object.keys(kafkaStorage.options), action);
      printLine(randomUuid(systemRandom));
    } else throw new ArgumentError(`${action} is not supported; use random-uuid or format`);
    return Promise.resolve(ExitCode.OK);
  },
};

function format(args: Arguments): void {
  const clusterId = args.text("cluster-id") ?? "";
  if (!/^\S+$/.test(clusterId)) {
    throw new ArgumentError("format requires --cluster-id without spaces");
  }
  if (args.text("config") !== GENERATED_CONFIG) {
    throw new ArgumentError(
      `--config must be ${GENERATED_CONFIG}; Takhin formats its data directory at startup, so ` +
        "you can remove this call",
    );
  }
  const users = parseUsers(args.texts("add-scram"));
  const files = new ImageFiles();
  if (readFormatRequest(files) !== null) {
    if (!args.has("ignore-formatted")) {
      throw new InputError("format has already run in this container; add --ignore-formatted");
    }
    return printLine("Skipped, because format has already run in this container.");
  }
  try {
    writeFormatRequest(files, { clusterId, users });
  } catch (error) {
    throw new InputError(`failed to write ${FORMAT_FILE}; set CLUSTER_ID instead: ${error}`);
  }
  printLine("The node formats its data directory at startup, unless it is already formatted.");
}

/** Errors omit the values, which contain passwords. */
function parseUsers(credentials: readonly string[]): string[] {
  const passwords = new Map<string, string>();
  for (const credential of credentials) {
    const [, , name, , password] = CREDENTIAL.exec(credential) ?? [];
    if (name === undefined) {
      throw new ArgumentError(
        "--add-scram: expected SCRAM-SHA-256 or SCRAM-SHA-512, then =[name=NAME,password=PASSWORD], " +
          "without commas or semicolons in the values",
      );
    }
    if ((passwords.get(name) ?? password) !== password) {
      throw new ArgumentError(`--add-scram: user ${name} has two passwords; use the same one`);
    }
    passwords.set(name, password);
  }
  return [...passwords].map(([name, password]) => `${name}:${password}`);
}
