/** `zookeeper-server-start` only opens the client port, which Testcontainers waits for (ADR 31). */
import { sleep, systemClock } from "../../../lib/async/clock.ts";
import { runAcceptLoop } from "../../../lib/net/accept_loop.ts";
import { ArgumentError } from "../../../lib/text/args.ts";
import { parseProperties } from "../../../lib/text/properties.ts";
import { type Command, ExitCode, onlyArgument } from "../../command.ts";
import { printError } from "../../format/output.ts";
import { ImageFiles } from "../image.ts";

const PORT_MAX = 65535;

export const zookeeperPort: Command = {
  name: "zookeeper-server-start",
  summary: "Accept and close connections on ZooKeeper's client port",
  usage: "--kafka-tool zookeeper-server-start FILE",
  options: {},
  async run(args) {
    const path = onlyArgument(args, "properties file");
    const properties = parseProperties(new ImageFiles().read(path, zookeeperPort.name));
    const port = Number(properties.findLast(([key]) => key === "clientPort")?.[1]);
    if (!Number.isInteger(port) || port < 1 || port > PORT_MAX) {
      throw new ArgumentError(`${path}: set clientPort to a port from 1 to ${PORT_MAX}`);
    }
    using listener = Deno.listen({ port });
    printError(`This image has no ZooKeeper. Port ${port} is open only for readiness checks.`);
    await runAcceptLoop({
      listener,
      isOpen: () => true,
      handle: (connection) => connection.close(),
      sleep: (ms) => sleep(systemClock, ms),
      warn: (error) => printError(`Failed to accept a connection on port ${port}: ${error}`),
    });
    return ExitCode.OK;
  },
};
