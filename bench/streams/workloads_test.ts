import { assertThrows } from "../../lib/testing/assert.ts";
import { codec } from "../../sdk/streams/mod.ts";
import { expiringWindows, windowedJoin, wordCount, type Workload } from "./workloads.ts";

type Output = readonly (readonly [key: string, value: Uint8Array])[];

function check(workload: Workload, output: Output): void {
  const checker = workload.check();
  for (const [key, value] of output) checker.add(key, value);
  checker.finish();
}

Deno.test("streams workloads: word count accepts merged updates, but no lost or repeated one", () => {
  const workload = wordCount(200);
  const counts = new Map<string, number>();
  const output: Output = [...workload.input()].flatMap(({ value }) => value.split(" "))
    .map((word) => {
      counts.set(word, (counts.get(word) ?? 0) + 1);
      return [word, codec.int64.encode(counts.get(word)!)];
    });
  check(workload, output);
  check(workload, [...new Map(output)]);
  assertThrows(() => check(workload, output.slice(0, -1)), Error, "expected");
  assertThrows(() => check(workload, [...output, output.at(-1)!]), Error, "unexpected count");
});

Deno.test("streams workloads: the join requires the right result for each pair, once", () => {
  const workload = windowedJoin(20);
  const output: Output = [...Map.groupBy(workload.input(), ({ key }) => key!)].map((
    [key, [order, payment]],
  ) => [key, codec.string.encode(`${order.value}|${payment.value}`)]);
  check(workload, output);
  assertThrows(() => check(workload, output.slice(1)), Error, "no result");
  assertThrows(() => check(workload, [...output, output[0]]), Error, "repeated");
  assertThrows(() => check(workload, [[output[0][0], output[1][1]]]), Error, "wrong");
});

Deno.test("streams workloads: only the windows that must have closed require a result", () => {
  const workload = expiringWindows("app", 0, 12_002);
  const output: Output = [...workload.input()].map(({ key }) => [key!, codec.int64.encode(1)]);
  check(workload, output.slice(0, 2));
  assertThrows(() => check(workload, output.slice(0, 1)), Error, "no result");
});
