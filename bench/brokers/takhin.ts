/** Launches Takhin from a checkout with the same command and permissions as `deno task start`. */
import { joinPath } from "../../lib/fs/files.ts";
import { sourceCommand, startArguments, TAKHIN_ENV } from "../../tests/support/processes/takhin.ts";
import { type BrokerKind, type Configs, defaultListener, type Settings } from "./broker.ts";

const FSYNC_KEY = "takhin.acks.fsync.enable";

/** Restores Takhin's default, for a comparison in which the other broker fsyncs too. */
export const WITH_FSYNC: Configs = { [FSYNC_KEY]: "true" };

/** Kafka acknowledges without an fsync, and so does a checkout that lacks the config. */
function withoutFsync(project: string): Configs {
  const reference = Deno.readTextFileSync(joinPath(project, "docs/reference/configuration.md"));
  return reference.includes(FSYNC_KEY) ? { [FSYNC_KEY]: "false" } : {};
}

/** Returns a launcher for the checkout in `project`. Unless `settings` differ, acks need no fsync. */
export function takhin(
  name: string,
  project: string,
  settings: Settings = () => ({}),
): BrokerKind {
  const program = sourceCommand(project);
  return {
    name,
    with: (settings) => takhin(name, project, settings),
    spawnOptions: { cwd: project, env: TAKHIN_ENV },
    prepare: () => Promise.resolve(),
    command(directory, port, host) {
      const { listeners = "", ...otherConfigs } = settings(directory);
      const configs = {
        "listeners": `${defaultListener(otherConfigs, port, host)},${listeners}`.replace(/,$/, ""),
        "log.dirs": joinPath(directory, "data"),
        ...withoutFsync(project),
        ...otherConfigs,
      };
      return [...program, ...startArguments(configs)];
    },
  };
}
