import { systemClock } from "../async/clock.ts";
import { assert, assertEquals } from "../testing/assert.ts";
import { SeededRandom } from "../testing/seeded_random.ts";
import { guardedLog } from "./guarded_log.ts";
import { LineQueue, type LineQueueOptions, QUEUE_BYTES_MAX } from "./line_queue.ts";
import { LogFile } from "./log_file.ts";
import { silentLog } from "./log_output.ts";

function queueOf(write: LineQueueOptions["write"], reports: number[] = []): LineQueue {
  const onResumed = (lines: number) => void reports.push(lines);
  return new LineQueue({ write, clock: systemClock, onFailure() {}, onResumed });
}

Deno.test("LineQueue: a stalled target loses the lines beyond the limit, and reports them later", async () => {
  const stall = Promise.withResolvers<void>();
  const reports: number[] = [];
  const queue = queueOf((bytes) => stall.promise.then(() => bytes.length), reports);
  const line = `${"x".repeat(1023)}\n`;
  for (let i = 0; i < 1 + QUEUE_BYTES_MAX / line.length + 7; i++) queue.add(line);
  queue.add(line, true);
  assertEquals([queue.droppedLines, reports], [7, []]);
  stall.resolve();
  await queue.drained();
  assertEquals(reports, [7]);
});

Deno.test("LineQueue: with partial and failed writes, each line is written in order or counted", async () => {
  const random = new SeededRandom(1);
  let text = "";
  const queue = queueOf((bytes) => {
    const [choice, length] = random.bytes(2);
    if (choice < 2) throw new Deno.errors.WouldBlock();
    if (choice < 40) throw new Error("ENOSPC");
    const part = bytes.subarray(0, 1 + length % 20);
    text += new TextDecoder().decode(part);
    return Promise.resolve(part.length);
  });
  for (let i = 1; i <= 500; i++) {
    queue.add(`<${i}>\n`);
    if (i % 5 === 0) await queue.drained();
  }
  const written = Array.from(text.matchAll(/^<(\d+)>$/gm), ([, number]) => Number(number));
  assert(written.every((number, i) => i === 0 || number > written[i - 1]));
  assert(written.length > 250 && written.length + queue.droppedLines >= 500);
  assert(!/[^\n]</.test(text), "a torn line is terminated");
});

Deno.test("LogFile rotates between lines, and retains the newest files", async () => {
  const directory = await Deno.makeTempDir();
  const path = `${directory}/logs/a`;
  const file = new LogFile({ path, bytesMax: 5, filesMax: 3 });
  const queue = queueOf((bytes) => file.write(bytes));
  for (const line of ["1", "2", "3", "4", "too long", "5"]) queue.add(`${line}\n`);
  await queue.drained();
  file.close();
  const texts = ["", ".1", ".2"].map((suffix) => Deno.readTextFileSync(path + suffix));
  await Deno.remove(directory, { recursive: true });
  assertEquals(texts, ["5\n", "too long\n", "3\n4\n"]);
});

Deno.test("guardedLog() counts a line that throws as dropped", () => {
  const warn = () => {
    throw new Error("EPIPE");
  };
  const logger = guardedLog({ ...silentLog, level: "info", warn });
  logger.info("written");
  logger.warn("lost");
  assertEquals(logger.droppedLines!(), 1);
});
