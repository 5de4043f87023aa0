/** `kafka-configs`, only to set a SCRAM password, as Testcontainers for Node.js does. */
import { setPassword } from "../../../client/admin/scram_passwords.ts";
import { ArgumentError } from "../../../lib/text/args.ts";
import { type Command, ExitCode, noArguments } from "../../command.ts";
import { CONNECT_OPTIONS, withCluster } from "../../connection/connect.ts";
import { printLine } from "../../format/output.ts";
import { rejectOptions } from "./arguments.ts";
import { waitForBrokers } from "./wait.ts";

const CREDENTIAL = /^(SCRAM-SHA-(?:256|512))=\[password=([^,]+)\]$/;

export const kafkaConfigs: Command = {
  name: "kafka-configs",
  summary: "Set the password of a SCRAM user",
  usage: "--kafka-tool kafka-configs --alter --entity-type users --entity-name NAME [OPTION]...",
  options: {
    ...CONNECT_OPTIONS,
    zookeeper: { value: "HOST:PORT", summary: "With localhost: use the node in this container" },
    alter: { summary: "Change the user" },
    describe: { summary: "Not supported; use `takhin topic describe` or `takhin user list`" },
    "entity-type": { value: "TYPE", repeated: true, summary: "Must be users" },
    "entity-name": { value: "NAME", repeated: true, summary: "Username; specify exactly one" },
    "add-config": { value: "CREDENTIAL", summary: "Such as SCRAM-SHA-512=[password=PASSWORD]" },
  },
  run(args) {
    noArguments(args);
    const names = args.texts("entity-name");
    const isOneUser = args.texts("entity-type").join() === "users" && names.length === 1;
    if (!args.has("alter") || args.has("describe") || !isOneUser) {
      throw new ArgumentError(
        "only --alter of one user is supported; use `takhin topic` or `takhin user`",
      );
    }
    const [, mechanism, password] = CREDENTIAL.exec(args.text("add-config") ?? "") ?? [];
    if (mechanism === undefined) {
      throw new ArgumentError(
        "--add-config: expected SCRAM-SHA-256 or SCRAM-SHA-512, then =[password=PASSWORD]",
      );
    }
    const zookeeper = args.text("zookeeper");
    if (zookeeper !== undefined) {
      if (!/^localhost:\d+$/.test(zookeeper)) {
        throw new ArgumentError(
          `--zookeeper ${zookeeper} is not supported; use --bootstrap-server`,
        );
      }
      rejectOptions(args, Object.keys(CONNECT_OPTIONS), "--zookeeper");
    }
    return withCluster(args, async (cluster) => {
      await waitForBrokers(cluster);
      await setPassword(cluster, names[0], password, { mechanism });
      printLine(`Completed updating config for user ${names[0]}.`);
      return ExitCode.OK;
    });
  },
};
