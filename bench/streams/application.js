/**
 * The workloads on `takhin/streams`. `Application.java` has the same ones, and `contenders.ts` describes the commands.
 * It is JavaScript so that Node.js can run it.
 *
 * Arguments: BOOTSTRAP_SERVERS WORKLOAD [STATE_DIRECTORY]
 */
import process from "node:process";
import { createInterface } from "node:readline";
import { codec, topic, Topology, tumbling } from "takhin/streams";

const text = (name) => topic(name, codec.string, codec.string);
const counts = (name) => topic(name, codec.string, codec.int64);

const WORKLOADS = {
  words: (topology, output) =>
    topology.stream(text("lines"))
      .flatMap((line) => line.split(" "))
      .keyBy("words", (word) => word, codec.string, codec.string)
      .count("counts")
      .toStream()
      .to(counts(output)),
  join: (topology, output) =>
    topology.stream(text("orders"))
      .join(
        "paid",
        topology.stream(text("payments")),
        { within: "10s", grace: "1s" },
        (order, payment) => `${order}|${payment}`,
      )
      .to(text(output)),
  windows: (topology, output) =>
    topology.stream(text(`${topology.applicationId}-visits`))
      .window(tumbling({ size: "10s", grace: "1s" }))
      .count("counts")
      .final()
      .to(counts(output)),
};

const [bootstrapServers, workload, stateDirectory] = process.argv.slice(2);
let application;
for await (const line of createInterface({ input: process.stdin })) {
  const [command, applicationId] = line.split(" ");
  if (command === "start") {
    const topology = new Topology(applicationId);
    WORKLOADS[workload](topology, `${applicationId}-output`);
    application = await topology.start({ bootstrapServers, stateDirectory });
  } else {
    await application.stop();
    application = undefined;
  }
  console.log("done");
}
process.exit(0);
