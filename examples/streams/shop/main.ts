/** Runs one instance of the shop until it receives a signal. */
import process from "node:process";
import { shop } from "./topology.ts";

const app = await shop.start({
  bootstrapServers: process.env.TAKHIN_BOOTSTRAP_SERVERS ?? "127.0.0.1:9092",
  deadLetters: "shop-failed",
});
for (const signal of ["SIGINT", "SIGTERM"]) process.once(signal, () => app.stop());
console.log("Summing revenue. Press Ctrl-C to stop.");
await app.finished;
