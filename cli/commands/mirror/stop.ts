/** `mirror stop`. */
import { stopMirror } from "../../../client/mirror/start_stop.ts";
import { type Command, ExitCode, JSON_OPTION, noArguments } from "../../command.ts";
import { CONNECT_OPTIONS, withCluster } from "../../connection/connect.ts";
import { printResult } from "../cluster/result.ts";

export const mirrorStop: Command = {
  name: "mirror stop",
  summary: "Stop mirroring, and discard the source's credentials",
  usage: "mirror stop [OPTION]...",
  options: { ...CONNECT_OPTIONS, json: JSON_OPTION },
  notes:
    "Every mirror topic must be promoted or deleted first. A deleted topic that is not promoted is\n" +
    "mirrored again after 5 seconds, unless you first run \"mirror start\" with --exclude '.*'.",
  async run(args) {
    noArguments(args);
    const source = await withCluster(args, stopMirror);
    printResult(args, { stopped: source !== null, source }, [
      source === null ? "This cluster has no mirror." : `Stopped mirroring ${source}.`,
    ]);
    return ExitCode.OK;
  },
};
