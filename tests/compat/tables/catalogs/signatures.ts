/** Compares the signatures that a catalog receives with those of the AWS SDK for Java. */
import { fileURLToPath } from "node:url";
import { RestCatalog } from "../../../../connect/connectors/iceberg/rest_catalog.ts";
import { uriEncode } from "../../../../lib/object_store/http/url_encoding.ts";
import { ManualClock } from "../../../../lib/testing/manual_clock.ts";
import { SeededRandom } from "../../../../lib/testing/seeded_random.ts";
import { mustRun } from "../../../support/processes/run.ts";
import { cached } from "../../paths.ts";
import { requireSame } from "../../report.ts";

const CATALOGS = 100;
const PROGRAM = fileURLToPath(
  new URL("../../../support/connect/iceberg/SdkSigner.java", import.meta.url),
);
const ARN = "arn:aws:s3tables:eu-west-1:111122223333:bucket/lake";
const PREFIXES = [
  "",
  uriEncode(ARN),
  "catalogs/111122223333",
  "catalogs/1:s3tablescatalog:a",
  "a%7Cb",
];
const CHARACTERS = [..."aZ0_-~ !'()*%+&=?#:@,;\"é表😀"];
/** The HTTP client adds the first three after signing, and the SDK derives the others. */
const OMITTED = /^(?:accept|connection|content-length|authorization|host|x-amz-.*)$/;

function generateCase(random: SeededRandom) {
  const pick = <T>(items: readonly T[]): T => items[random.below(items.length)];
  const text = () =>
    `a${Array.from({ length: random.below(8) }, () => pick(CHARACTERS)).join("")}z`;
  const signing = {
    id: "made-up",
    secret: random.bytes(30).toBase64(),
    token: pick(["", random.bytes(100).toBase64()]),
    service: pick(["glue", "s3tables", "execute-api"]),
    region: pick(["us-east-1", "cn-north-1"]),
    nowMs: 1_700_000_000_000 + random.below(2 ** 30) * 317,
  };
  const config = {
    "rest.auth.type": "sigv4",
    "rest.access-key-id": signing.id,
    "rest.secret-access-key": signing.secret,
    "rest.session-token": signing.token,
    "rest.signing-name": signing.service,
    "rest.signing-region": signing.region,
    "warehouse": pick(["", ARN, text()]),
    "prefix": pick(PREFIXES),
    "token": pick(["", "bearer-token"]),
    "header.X-Custom": pick(["a", "a   b, c"]),
  };
  const table = Array.from({ length: 2 + random.below(3) }, text).join(".");
  return { signing, config, table, path: pick(["", "/iceberg"]), body: text() };
}

export async function checkSignatures(seed: number): Promise<string> {
  const random = new SeededRandom(seed);
  const requests: object[] = [];
  const actual: string[] = [];
  let current = generateCase(random);
  await using server = Deno.serve(
    { hostname: "127.0.0.1", port: 0, onListen() {} },
    async (request) => {
      const { method, url } = request;
      const headers = Object.fromEntries(
        [...request.headers].filter(([name]) => !OMITTED.test(name)),
      );
      actual.push(request.headers.get("authorization")!);
      requests.push({ ...current.signing, method, url, headers, body: await request.text() });
      return Response.json({ error: {} }, { status: url.includes("/v1/config") ? 200 : 404 });
    },
  );
  for (let index = 0; index < CATALOGS; index++, current = generateCase(random)) {
    const { config, signing, table, path, body } = current;
    const raw = Object.entries({ ...config, uri: `http://127.0.0.1:${server.addr.port}${path}` })
      .map(([name, value]) => [`iceberg.catalog.${name}`, value]);
    const catalog = new RestCatalog(Object.fromEntries(raw), new ManualClock(signing.nowMs));
    await catalog.loadTable(table);
    await catalog.commit(table, { requirements: [], updates: [{ action: body }] });
    catalog.close();
  }
  const command = ["java", "-cp", `${cached("iceberg-catalog")}/*`, PROGRAM];
  const expected = new TextDecoder().decode(
    await mustRun(command, { input: JSON.stringify(requests) }),
  );
  requireSame(actual.join("\n"), expected.trim(), `the signatures of seed ${seed}`);
  return `${actual.length} requests`;
}
