import { assertEquals } from "../../lib/testing/assert.ts";
import { ManualClock } from "../../lib/testing/manual_clock.ts";

import { silentLog } from "../../lib/logging/log_output.ts";
import { type DirectoryAssignment, DirectoryReports } from "./directory_reports.ts";

const to = (directoryId: string, partition = 0) => ({ topicId: "t", partition, directoryId });

/** Reports to a controller whose first `failures` requests fail. */
function reportsWith(failures: number) {
  const clock = new ManualClock();
  const sent: (readonly DirectoryAssignment[])[] = [];
  const assign = (assignments: readonly DirectoryAssignment[]) =>
    sent.push(assignments) <= failures ? Promise.reject(new Error("timeout")) : Promise.resolve();
  const reports = new DirectoryReports({ clock, logger: silentLog, assign });
  const runRetries = async () => {
    for (let i = 0; i < 5; i++) {
      await reports.whenIdle();
      clock.advance(1000);
    }
  };
  return { reports, sent, runRetries };
}

Deno.test("directory reports: a failed request is retried until it succeeds", async () => {
  const { reports, sent, runRetries } = reportsWith(2);
  const committed = reports.assign(to("a"));
  await runRetries();
  await committed;
  assertEquals(sent, [[to("a")], [to("a")], [to("a")]]);
});

Deno.test("directory reports: a retry sends only the latest assignment of a partition", async () => {
  const { reports, sent, runRetries } = reportsWith(1);
  void reports.assign(to("a"));
  void reports.assign(to("b"));
  await runRetries();
  assertEquals(sent, [[to("a")], [to("b")]]);
});

Deno.test("directory reports: many assignments are split into bounded requests", async () => {
  const { reports, sent, runRetries } = reportsWith(0);
  for (let partition = 0; partition < 5000; partition++) reports.add(to("a", partition));
  reports.send();
  await runRetries();
  assertEquals(sent.map(({ length }) => length), [2250, 2250, 500]);
});

Deno.test("directory reports: nothing is retried after stop()", async () => {
  const { reports, sent, runRetries } = reportsWith(1);
  void reports.assign(to("a"));
  reports.stop();
  await runRetries();
  assertEquals(sent.length, 1);
});
