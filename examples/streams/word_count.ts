/** Counts the words of the topic `lines`. docs/streams/README.md explains each step. */
import process from "node:process";
import { codec, topic, Topology } from "takhin/streams";

const lines = topic("lines", codec.string, codec.string);
const wordCounts = topic("word-counts", codec.string, codec.number);

const topology = new Topology("word-count");
topology.stream(lines)
  .flatMap((line) => line.toLowerCase().match(/\p{L}+/gu) ?? [])
  .keyBy("by-word", (word) => word, codec.string, codec.string)
  .count("counts")
  .toStream()
  .to(wordCounts);

const bootstrapServers = process.env.TAKHIN_BOOTSTRAP_SERVERS ?? "127.0.0.1:9092";
const app = await topology.start({ bootstrapServers });
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => app.stop());
console.log("Counting words. Press Ctrl-C to stop.");
await app.finished;
