/** `application.js CLIENT MODE FORMAT ADDRESS TOPIC WARMUP RECORDS` runs one measurement, and prints it as JSON. */
import { Buffer } from "node:buffer";
import { randomBytes } from "node:crypto";
import process from "node:process";
import { setTimeout as sleep } from "node:timers/promises";
import { CLIENTS } from "./clients.js";

const VALUE_BYTES = 100;
const RECORDS_IN_FLIGHT = 1000;
/** The slow handler sleeps for a millisecond after this many records, so that fetching always outruns it. */
const RECORDS_PER_SLEEP = 500;
const RECORDS_PER_SAMPLE = 10_000;
const TRACEPARENT_BYTES = 55;

const randomHex = (bytes) => randomBytes(bytes).toString("hex");

const FORMATS = {
  string: {
    fields: (i) => ({ value: Buffer.alloc(VALUE_BYTES, `value ${i} `).toString() }),
    isValid: (value) => value.length === VALUE_BYTES,
  },
  json: {
    fields: (i) => ({
      value: {
        id: 1_000_000 + i,
        customer: `customer-${i}`,
        status: "paid",
        total: i + 0.99,
        items: [{ sku: `sku-${i}`, quantity: 2 }],
      },
      traceparent: ["00", randomHex(16), randomHex(8), "01"].join("-"),
    }),
    isValid: (value, traceparent) =>
      value.items.length === 1 && traceparent.length === TRACEPARENT_BYTES,
  },
};

const [name, mode, format, address, topic, ...counts] = process.argv.slice(2);
const [warmup, records] = counts.map(Number);
const { fields, isValid } = FORMATS[format];
const clientIn = (group) =>
  CLIENTS[name](address, topic, `${group}-${process.pid}`, format === "json");
const client = await clientIn("measured");

function cpuUs() {
  const { user, system } = process.cpuUsage();
  return user + system;
}

async function produce() {
  const { sendAll, sendOne } = await client.producer();
  const inputs = Array.from(
    { length: RECORDS_IN_FLIGHT },
    (_, i) => ({ key: `key-${i}`, ...fields(i) }),
  );
  const send = async (count) => {
    for (let left = count; left > 0; left -= RECORDS_IN_FLIGHT) {
      const chunk = inputs.slice(0, left).map(client.record);
      await (mode === "arrays" ? sendAll(chunk) : Promise.all(chunk.map((each) => sendOne(each))));
    }
  };
  await send(warmup);
  const startUs = cpuUs();
  await send(records);
  return (cpuUs() - startUs) / records;
}

function consumeAll(consumers) {
  let count = 0;
  return new Promise((resolve, reject) =>
    consumers[mode]((key, value, traceparent) => {
      if (key.length === 0 || !isValid(value, traceparent)) reject(new Error("invalid record"));
      if (++count === warmup + records) resolve(count);
    }).catch(reject)
  );
}

/** The warm-up is a separate pass, because a consumer would prefetch measured records during it. */
async function consume() {
  await consumeAll(await clientIn("warm-up"));
  const startUs = cpuUs();
  const count = await consumeAll(client);
  return (cpuUs() - startUs) / count;
}

/** Returns the peak RSS in bytes during the warm-up, and after it. */
function consumeSlowly() {
  const peaks = [0, 0];
  let count = 0;
  return new Promise((resolve, reject) =>
    client.handler(() => {
      const phase = ++count <= warmup ? 0 : 1;
      if (count % RECORDS_PER_SAMPLE === 0) {
        peaks[phase] = Math.max(peaks[phase], process.memoryUsage.rss());
      }
      if (count === warmup + records) {
        resolve(peaks);
      }
      if (count % RECORDS_PER_SLEEP === 0) return sleep(1);
    }).catch(reject)
  );
}

const measure = { arrays: produce, calls: produce, slow: consumeSlowly }[mode] ?? consume;
process.stdout.write(JSON.stringify(await measure()), () => process.exit(0));
