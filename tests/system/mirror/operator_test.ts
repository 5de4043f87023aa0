import { createTopicIfMissing } from "../../../client/admin/create_topic.ts";
import type { CheckResult } from "../../../client/mirror/check/check_mirror.ts";
import { withBothClusters } from "../../../cli/commands/mirror/cutover_options.ts";
import { mirrorVerify } from "../../../cli/commands/mirror/verify.ts";
import { InputError } from "../../../cli/command.ts";
import { ConnectionError } from "../../../client/cluster.ts";
import { assert, assertEquals, assertRejects } from "../../../lib/testing/assert.ts";
import { readArguments } from "../../../lib/text/args.ts";
import { write } from "../../support/mirror/cutover.ts";
import { MirrorPair, PairNode } from "../../support/mirror/mirror_pair.ts";

Deno.test("mirror: commands explain an operator's mistakes", async (t) => {
  await using pair = await MirrorPair.start();
  await using second = await PairNode.start();
  const { source, mirror } = pair;
  await createTopicIfMissing(source.client, "orders", {});
  await createTopicIfMissing(second.client, "events", {});
  const warnings = async (command: string, ...options: string[]): Promise<string> => {
    const { warnings }: CheckResult = JSON.parse(
      await mirror.succeed("mirror", command, "--json", "--source", source.address, ...options),
    );
    return warnings.map(({ message }) => message).join("\n");
  };

  await t.step("status --wait reports a missing mirror once", async () => {
    const { code, out, err } = await mirror.run("mirror", "status", "--wait");
    assertEquals([code, (out + err).match(/has no mirror/g)?.length], [1, 1]);
  });

  await t.step("check warns about a pattern that matches no topic", async () => {
    for (const option of ["--include", "--exclude"]) {
      assert((await warnings("check", option, "orders,other")).includes("matches no topic"));
      assert(!(await warnings("check", option, "orders|other")).includes("matches no topic"));
    }
  });

  await t.step("a repeated start names the options that it removes", async () => {
    const options = "--include o.* --exclude x --throttle 1000000 --without-acls".split(" ");
    await pair.startMirror(...options);
    assert(!(await warnings("start", ...options)).includes("no longer apply"));
    const text = await warnings("start");
    assert(text.includes("--include 'o.*' --exclude 'x' --throttle 1000000 --without-acls"), text);
  });

  await t.step("stop explains how to delete a mirror topic permanently", async () => {
    assert((await mirror.run("mirror", "stop")).err.includes("--exclude"));
  });

  await t.step("start warns if it ends the cutover", async () => {
    assert(!(await warnings("start")).includes("ends the cutover"));
    await mirror.succeed("mirror", "promote", "--all-topics", "--force");
    assert((await warnings("start")).includes("ends the cutover"));
  });

  await t.step("a second mirror ignores the topics of the first source", async () => {
    await mirror.succeed("mirror", "stop");
    await mirror.succeed("mirror", "start", "--source", second.address);
    for (const command of [["verify"], ["promote", "--force"], ["rollback"]]) {
      const { topics }: { topics: { name: string }[] } = JSON.parse(
        await mirror.succeed("mirror", ...command, "--all-topics", "--json"),
      );
      assertEquals(topics.map(({ name }) => name), ["events"]);
      const { code, err } = await mirror.run("mirror", ...command, "--topics", "orders");
      assert(code === 1 && err.includes("earlier source"), err);
    }
  });

  await t.step("a connection error names --source-config only if the source fails", async () => {
    const args = readArguments(["--bootstrap-server", mirror.address], mirrorVerify.options);
    const fail = () => withBothClusters(args, () => Promise.reject(new ConnectionError("closed")));
    await assertRejects(fail, ConnectionError, "closed");
    await second.stop();
    await assertRejects(fail, InputError, "--source-config");
  });
});

async function forward(listener: Deno.Listener, port: number): Promise<void> {
  for await (const near of listener) {
    const far = await Deno.connect({ hostname: "127.0.0.1", port });
    // Each direction fails once the other one has closed the connections.
    void Promise.allSettled([
      near.readable.pipeTo(far.writable),
      far.readable.pipeTo(near.writable),
    ]);
  }
}

Deno.test("mirror start: a restarted node does not depend on the address in --source", async () => {
  await using pair = await MirrorPair.start();
  const { source, mirror } = pair;
  await createTopicIfMissing(source.client, "orders", {});
  {
    // Like a broker of a larger cluster, this address serves only to discover the others.
    using relay = Deno.listen({ hostname: "127.0.0.1", port: 0 });
    void forward(relay, source.node.port);
    await mirror.succeed("mirror", "start", "--source", `127.0.0.1:${relay.addr.port}`);
  }
  await mirror.restart();
  await write(source, "orders", "a");
  await pair.caughtUp();
  await mirror.succeed("mirror", "verify", "--all-topics");
});
