/** A queue worker and a word count: `application.ts CONNECTION_JSON STATE_DIRECTORY`. It prints each completed job. */
import { Queue } from "../../../sdk/queue/mod.ts";
import { codec, topic, Topology } from "../../../sdk/streams/mod.ts";

const connection = JSON.parse(Deno.args[0]);

const queue = new Queue<number>("jobs", connection);
await queue.setup();
queue.work(() => {}, { onCompleted: ({ data }) => console.log(data), onError: console.error });

const topology = new Topology("word-count");
topology.stream(topic("words", codec.string, codec.string))
  .keyBy("by-word", (word) => word, codec.string, codec.string)
  .count("counts")
  .toStream()
  .to(topic("word-counts", codec.string, codec.number));
const logger = { info: console.error, warn: console.error };
const application = await topology.start({ ...connection, stateDirectory: Deno.args[1], logger });
await application.finished;
