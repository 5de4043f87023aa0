/** `user list|add|remove`: who can log in by SCRAM. */
import {
  DescribeUserScramCredentials,
} from "../../protocol/messages/50_describe_user_scram_credentials.ts";
import { requireNoError } from "../../client/cluster.ts";
import {
  removeUser,
  SCRAM_MECHANISMS,
  setPassword,
  type UserChange,
} from "../../client/admin/scram_passwords.ts";
import { ArgumentError } from "../../lib/text/args.ts";
import type { ClientConfig } from "../connection/client_config.ts";
import { type Command, ExitCode, JSON_OPTION, noArguments, onlyArgument } from "../command.ts";
import { CONNECT_OPTIONS, withCluster } from "../connection/connect.ts";
import { printLine } from "../format/output.ts";

/** The longest password that is read, in bytes. */
const PASSWORD_BYTES_MAX = 4096;

/** The first line of a file, or of standard input. Throws `ArgumentError` where there is none. */
async function readPassword(path: string | undefined): Promise<string> {
  const source = path === undefined ? Deno.stdin : await Deno.open(path).catch((error) => {
    throw new ArgumentError(`--password-file: ${error.message}`);
  });
  let text = "";
  for await (const chunk of source.readable.pipeThrough(new TextDecoderStream())) {
    text += chunk;
    if (text.includes("\n") || text.length > PASSWORD_BYTES_MAX) break;
  }
  const [password] = text.split(/\r?\n/);
  if (password !== "" && password.length <= PASSWORD_BYTES_MAX) return password;
  throw new ArgumentError("the password is expected as a line of standard input, or of a file");
}

function changeBy({ security }: ClientConfig): UserChange {
  return { ownMechanism: security?.entries.get("sasl.mechanism")?.value.trim() };
}

export const userList: Command = {
  name: "user list",
  summary: "Lists the users who can log in by SCRAM.",
  usage: "user list [OPTION]...",
  options: { ...CONNECT_OPTIONS, json: JSON_OPTION },
  run(args) {
    noArguments(args);
    return withCluster(args, async (cluster) => {
      const { errorCode, errorMessage, results } = await cluster.ask(
        DescribeUserScramCredentials,
        { users: null },
      );
      requireNoError(errorCode, errorMessage);
      for (const { user, credentialInfos } of results.sort((a, b) => a.user < b.user ? -1 : 1)) {
        const mechanisms = credentialInfos.map(({ mechanism }) =>
          SCRAM_MECHANISMS.find(({ code }) => code === mechanism)?.name
        );
        printLine(args.has("json") ? JSON.stringify({ name: user, mechanisms }) : user);
      }
      return ExitCode.OK;
    });
  },
};

export const userAdd: Command = {
  name: "user add",
  summary: "Makes a user, or gives one another password: the first line of standard input.",
  usage: "user add NAME [OPTION]...",
  options: {
    ...CONNECT_OPTIONS,
    "password-file": { value: "FILE", summary: "Reads the password from a file." },
  },
  async run(args) {
    const name = onlyArgument(args, "the user's name");
    const password = await readPassword(args.text("password-file"));
    return await withCluster(args, async (cluster, config) => {
      await setPassword(cluster, name, password, changeBy(config));
      printLine(`User ${name} can log in.`);
      return ExitCode.OK;
    });
  },
};

export const userRemove: Command = {
  name: "user remove",
  summary: "Remove a user's passwords and end their connections and sessions.",
  usage: "user remove NAME [OPTION]...",
  options: CONNECT_OPTIONS,
  run(args) {
    const name = onlyArgument(args, "the user's name");
    return withCluster(args, async (cluster, config) => {
      await removeUser(cluster, name, changeBy(config));
      printLine(`User ${name} cannot log in any more.`);
      return ExitCode.OK;
    });
  },
};
