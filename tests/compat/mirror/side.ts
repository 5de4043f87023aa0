/** One side of an unsecured mirror, whose topics have one partition. */
import { commitOffsets, committedOffsets } from "../../../client/admin/group_offsets.ts";
import { ClusterClient } from "../../../client/cluster.ts";
import { assertEquals } from "../../../lib/testing/assert.ts";
import { eventually } from "../../../lib/testing/wait.ts";
import { buildBatch } from "../../../protocol/records/builder.ts";
import { runProgram } from "../../support/processes/takhin.ts";
import { produceToLeader } from "../../support/topics.ts";

/** The output of `mirror status --json`. */
export interface Status {
  readonly topics: readonly {
    readonly name: string;
    readonly state: string;
    readonly reason: string | null;
  }[];
}

const GROUP = "billing";

export class Side implements Disposable {
  readonly client: ClusterClient;

  constructor(readonly bootstrap: string) {
    this.client = new ClusterClient({ bootstrapServers: bootstrap });
  }

  /** Runs a `takhin` command, requires the exit code, and returns the standard output. */
  async run(command: string, expectedCode = 0): Promise<string> {
    const { code, stdout, stderr } = await runProgram([
      ...command.split(" "),
      "-b",
      this.bootstrap,
    ]);
    assertEquals(code, expectedCode, `${command}\n${stdout}${stderr}`);
    return stdout;
  }

  /** Produces one batch, with a record for each letter. */
  produce(topic: string, letters: string): Promise<void> {
    const records = Array.from(
      letters,
      (letter) => ({ value: new TextEncoder().encode(letter), timestamp: Date.now() }),
    );
    return produceToLeader(this.client, topic, 0, buildBatch(records));
  }

  /** Returns each record's offset and value, such as "0a1b". */
  read(topic: string): Promise<string> {
    return this.run(`consume ${topic} --format %o%v`);
  }

  async commit(topic: string, offset: number): Promise<void> {
    assertEquals(await commitOffsets(this.client, GROUP, [{ topic, partition: 0, offset }]), []);
  }

  async committed(): Promise<number[]> {
    return Array.from(
      (await committedOffsets(this.client, GROUP)).values(),
      ({ offset }) => offset,
    );
  }

  /** Returns the reason for the state. */
  waitForState(topic: string, state: string): Promise<string> {
    return eventually(`${topic} to be ${state}`, async (observe) => {
      const { stdout } = await runProgram(["mirror", "status", "--json", "-b", this.bootstrap]);
      observe(stdout);
      const found = (JSON.parse(stdout) as Status).topics.find(({ name }) => name === topic);
      return found?.state === state ? found.reason ?? "" : undefined;
    });
  }

  [Symbol.dispose](): void {
    this.client[Symbol.dispose]();
  }
}
