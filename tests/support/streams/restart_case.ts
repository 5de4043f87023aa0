/** A case for any broker: it uses a group, transactions, and the restore of a changelog. */
import { ApplicationFixture } from "./application_fixture.ts";

export async function countAcrossRestart(bootstrapServers: string): Promise<void> {
  await using f = new ApplicationFixture({ bootstrapServers });
  const { topology } = f.counter();
  await f.create(f.input, { partitions: 2 });
  await f.create(f.output);
  for (const expected of ["a=1 b=1", "a=1 b=1 a=2 b=2"]) {
    await f.sendKeys("ab");
    const application = await f.start(topology);
    await f.expectOutput(expected);
    await application.stop();
  }
}
