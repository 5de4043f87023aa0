/** Follows docs/operate/containers.md under Docker. The clients run outside the containers. */
import { assertEquals, assertMatch, assertStringIncludes } from "../../lib/testing/assert.ts";
import type { Check } from "../compat/report.ts";
import { buildImage, guideCommand, smokeTestImage } from "./container_image.ts";
import type { Guest } from "./guest.ts";
import { testcontainers } from "./testcontainers.ts";

/** Appends the last of `records` to a topic, and requires that it then has all of them. */
async function roundTrip(guest: Guest, records: readonly string[], port = 9092): Promise<void> {
  const kcat = `kcat -b 127.0.0.1:${port} -t orders -m 60`;
  const { code, stdout, stderr } = await guest.attempt(
    `echo ${records.at(-1)} | ${kcat} -P -z zstd\n${kcat} -C -e`,
  );
  const errors = stderr.replace(/^% Reached end of topic .*\n/m, "");
  assertEquals({ code, stdout, errors }, {
    code: 0,
    stdout: `${records.join("\n")}\n`,
    errors: "",
  });
}

/** Requires that ports are published only on 127.0.0.1, and that the brokers advertise these there. */
async function requireLoopback(guest: Guest, ports: readonly number[]): Promise<void> {
  const published = await guest.shell("docker ps --format '{{.Ports}}'");
  assertEquals([...new Set(published.match(/\S+(?=:[\d-]+->)/g))], ["127.0.0.1"], published);
  const names = await guest.shell("kcat -b 127.0.0.1:9092 -m 60 -L -J | jq '[.brokers[].name]'");
  assertEquals(JSON.parse(names).sort(), ports.map((port) => `127.0.0.1:${port}`));
}

/** Runs the guide's `docker run` with further options, and waits until the node is ready. */
async function start(guest: Guest, options = ""): Promise<void> {
  await guest.shell(guideCommand("docker run").replace("docker run", `$& --detach ${options}`));
  // The log also ends if the container exits.
  const log = await guest.shell("sed '/takhin is ready/q' <(docker logs --follow takhin 2>&1)");
  assertStringIncludes(log, "takhin is ready");
}

/** Requires a clean shutdown and a log without warnings, and removes the container. */
async function stop(guest: Guest): Promise<void> {
  const log = await guest.shell("docker stop takhin; docker logs takhin 2>&1");
  const format = "{{.State.ExitCode}} {{.State.OOMKilled}}";
  assertEquals(await guest.shell(`docker inspect --format '${format}' takhin`), "0 false\n", log);
  assertEquals(log.match(/.*\b(?:warn|warning|error)\b.*/gi), null);
  await guest.shell(
    "ls /var/lib/docker/volumes/takhin/_data/.kafka_cleanshutdown; docker rm takhin",
  );
}

/** `createKey` is a command that prints an API key. Returns the responses to requests with it. */
async function getWithKey(guest: Guest, createKey: string, urls: string[]): Promise<string> {
  const key = (await guest.shell(createKey)).trim();
  const curl = "curl -fsS --retry 5 --retry-all-errors";
  return await guest.shell(
    urls.map((url) => `${curl} -H 'Authorization: Bearer ${key}' ${url}`).join("\n"),
  );
}

const topicsUrl = (port: number): string => `http://127.0.0.1:${port}/api/v1/topics`;
const connectorsUrl = (port: number): string => `http://127.0.0.1:${port}/connectors`;

async function requireUnauthorized(guest: Guest, urls: string[]): Promise<void> {
  for (const url of urls) {
    assertEquals(await guest.shell(`curl -sS -o /dev/null -w '%{http_code}' ${url}`), "401", url);
  }
}

function dockerRun(guest: Guest): Record<string, Check> {
  return {
    "the guide's docker run serves kcat, and protects internal topics": async () => {
      await start(guest);
      await requireLoopback(guest, [9092]);
      await roundTrip(guest, ["first"]);
      await guest.shell(guideCommand("docker exec"));
      const group = "kcat -b 127.0.0.1:9092 -G billing -o beginning -c 1 orders";
      assertEquals(await guest.shell(group), "first\n");
      const deletion = "docker exec takhin takhin topic delete __consumer_offsets";
      assertStringIncludes(
        (await guest.attempt(deletion)).stderr,
        "takhin.internal.topics.protect",
      );
    },
    "docker stop is a clean shutdown": () => stop(guest),
    "a re-created container with 512 MiB and a read-only root has the records": async () => {
      await start(guest, "--memory 512m --read-only");
      await roundTrip(guest, ["first", "second"]);
      await stop(guest);
      await guest.shell("docker volume rm takhin");
    },
    "user 1000:1000 serves kcat from a new volume, with 512 MiB and a read-only root": async () => {
      await start(
        guest,
        "--user 1000:1000 --memory 512m --read-only -p 127.0.0.1:8080:8080 " +
          "-e TAKHIN_HTTP_ADDRESS=0.0.0.0:8080 -e TAKHIN_HTTP_AUTH=required",
      );
      await roundTrip(guest, ["first"]);
    },
    "that container serves the console from a child process": async () => {
      const createKey = "docker exec takhin takhin api-key create me --role admin";
      const urls = ["http://127.0.0.1:8080/", topicsUrl(8080)];
      assertMatch(await getWithKey(guest, createKey, urls), /<script.*"orders"/s);
      assertMatch(
        await guest.shell("docker top takhin -ww -o uid,pid,args"),
        /^1000 .* --service/m,
      );
      await stop(guest);
    },
  };
}

function compose(guest: Guest): Record<string, Check> {
  const oneNode = guideCommand("up --wait");
  const threeNodes = oneNode.replace("one-node", "three-nodes");
  const run = (up: string, command: string) => guest.shell(up.replace("up --wait", command));
  return {
    "one-node.yaml serves kcat, and its console and Connect API need a key": async () => {
      await guest.shell(oneNode);
      await requireLoopback(guest, [9092]);
      await roundTrip(guest, ["first"]);
      const urls = [topicsUrl(8080), connectorsUrl(8083)];
      await requireUnauthorized(guest, urls);
      assertMatch(await getWithKey(guest, guideCommand("api-key"), urls), /"orders".*\[\]/s);
      await guest.shell("ls /var/lib/docker/volumes/takhin_data/_data/orders-0");
      await run(oneNode, "down --volumes");
    },
    "three-nodes.yaml serves kcat on each port, and its HTTP ports need a key": async () => {
      await guest.shell(threeNodes);
      const ports = [9092, 9093, 9094];
      await requireLoopback(guest, ports);
      for (const [i, port] of ports.entries()) {
        await roundTrip(guest, ports.slice(0, i + 1).map(String), port);
      }
      await requireUnauthorized(guest, [8080, 8090, 8100].map(topicsUrl));
      await requireUnauthorized(guest, [8083, 8093, 8103].map(connectorsUrl));
      assertStringIncludes(await run(threeNodes, "exec takhin-2 takhin topic list"), "orders");
      await guest.shell("ls /var/lib/docker/volumes/takhin-cluster_data-{1,2,3}/_data/orders-0");
    },
    "the three nodes stop cleanly together": async () => {
      await run(threeNodes, "stop");
      assertEquals(await run(threeNodes, "ps --all --format '{{.ExitCode}}'"), "0\n0\n0\n");
      await run(threeNodes, "down --volumes");
    },
  };
}

export function containers(guest: Guest): Record<string, Check> {
  return {
    "the image builds": () => buildImage(guest),
    "the image passes its smoke test": () => smokeTestImage(guest),
    ...dockerRun(guest),
    ...compose(guest),
    ...testcontainers(guest),
  };
}
