/** `toolchains`: runs one example from the result of `npm pack` with each tool's default settings. */
import { cp } from "node:fs/promises";
import { joinPath } from "../../../lib/fs/files.ts";
import { createSite } from "../../support/processes/node_site.ts";
import { mustDownload, outputOf, runText } from "../../support/processes/run.ts";
import { startTakhin } from "../../support/processes/running_node.ts";
import { packedPackage } from "../packed_package.ts";
import { compatFile, dataDirectory, emptyDirectory } from "../paths.ts";
import { type Report, requireTrue } from "../report.ts";

const LIBRARIES_ONLY_BYTES_MAX = 20_000_000;
const COMMAND_TIMEOUT_MS = 180_000;
const NPM_FLAGS = "--no-audit --no-fund --prefer-offline";
/** The tools are installed once, in the parent of each project. */
const BIN = "../node_modules/.bin";

const INSTALLERS = {
  npm: `npm install ${NPM_FLAGS}`,
  pnpm: `${BIN}/pnpm add --prefer-offline`,
  slim: `npm install --omit=optional ${NPM_FLAGS}`,
} as const;

async function install(root: string): Promise<void> {
  await cp(compatFile("toolchains/tools"), root, { recursive: true });
  const [tarball] = await Promise.all([
    packedPackage(),
    mustDownload(["sh", "-c", `npm ci --ignore-scripts ${NPM_FLAGS}`], { cwd: root }),
  ]);
  await Promise.all(
    Object.entries(INSTALLERS).map(async ([name, command]) => {
      const cwd = joinPath(root, name);
      await cp(compatFile("toolchains/project"), cwd, { recursive: true });
      await Deno.writeTextFile(joinPath(cwd, "package.json"), '{"private":true}');
      await mustDownload(["sh", "-c", `${command} '${tarball}'`], { cwd });
    }),
  );
}

async function checkSize(cwd: string): Promise<string> {
  const bytes = 1024 * parseInt(await outputOf(["du", "-sk", "node_modules"], { cwd }));
  requireTrue(bytes < LIBRARIES_ONLY_BYTES_MAX, `node_modules has ${bytes} bytes`);
  return `${(bytes / 1e6).toFixed(1)} MB`;
}

function checkCommands(
  report: Report,
  name: string,
  cwd: string,
  ...commands: string[]
): Promise<boolean> {
  return report.check(name, async () => {
    await outputOf(["sh", "-c", commands.join(" && ")], { cwd, timeoutMs: COMMAND_TIMEOUT_MS });
  });
}

async function requireFailure(cwd: string, script: string, expected: RegExp): Promise<void> {
  const { code, stderr } = await runText(["node", script], { cwd });
  requireTrue(code !== 0 && expected.test(stderr), stderr);
}

interface Projects extends Readonly<Record<keyof typeof INSTALLERS, string>> {
  /** A directory from which the package cannot be found. */
  readonly away: string;
  /** The variable assignment that makes the example use a running broker. */
  readonly external: string;
}

async function checkCommonJs(
  report: Report,
  { npm, pnpm, slim, external }: Projects,
): Promise<void> {
  const check = checkCommands.bind(null, report);
  const tsc = `${BIN}/tsc --strict --skipDefaultLibCheck --types node main.ts`;
  await check(
    "TypeScript compiles with module: commonjs",
    npm,
    `${tsc} --module commonjs --target es2020 --outDir compiled`,
  );
  await check(
    "TypeScript compiles with module: node16",
    pnpm,
    `${tsc} --module node16 --skipLibCheck --noEmit`,
  );
  await check("import and require return the same exports", npm, "node mixed.mjs");
  await check("Jest starts a broker and runs the example", npm, `${BIN}/jest jest.test`);
  await report.check("the libraries install in under 20 MB", () => checkSize(slim));
  await check(
    "the compiled example runs without optional packages",
    slim,
    "cp -r ../npm/compiled .",
    `${external} node compiled/main.js`,
  );
  await report.check(
    "startBroker() without optional packages explains how to install them",
    () => requireFailure(slim, "compiled/main.js", /Error: .*without --omit=optional/),
  );
}

async function checkBundlers(
  report: Report,
  { npm, pnpm, away, external }: Projects,
): Promise<void> {
  const check = checkCommands.bind(null, report);
  await check(
    "Vitest with pnpm starts a broker and runs the example",
    pnpm,
    `${BIN}/vitest run vitest.spec`,
  );
  for (const [format, file, cwd] of [["cjs", "app.cjs", npm], ["esm", "app.mjs", pnpm]]) {
    await check(
      `an esbuild ${format} bundle starts a broker and runs the example`,
      cwd,
      `${BIN}/esbuild main.ts --bundle --platform=node --format=${format} --outfile=out/${file}`,
      `cp out/${file} '${away}'`,
      `node out/${file}`,
    );
    await check(`the ${format} bundle runs without node_modules`, away, `${external} node ${file}`);
  }
  await report.check(
    "a bundle without the package explains how to start a broker",
    () => requireFailure(away, "app.mjs", /Error: Cannot start a broker.*NODE_PATH/),
  );
}

export async function toolchains(report: Report): Promise<void> {
  // Inside the repository, its `node_modules` would supply the packages that a project omits.
  const directory = await Deno.makeTempDir({ prefix: "takhin_" });
  await using cleanup = new AsyncDisposableStack();
  cleanup.defer(() => Deno.remove(directory, { recursive: true }));
  const root = joinPath(directory, "projects");
  const away = await emptyDirectory(joinPath(directory, "bundles"));
  if (!await report.check("npm and pnpm install the packed package", () => install(root))) return;
  const [npm, pnpm, slim] = Object.keys(INSTALLERS).map((name) => joinPath(root, name));
  const site = await createSite(await emptyDirectory(dataDirectory("toolchains")), {
    "group.initial.rebalance.delay.ms": "0",
  });
  await using node = await startTakhin(site);
  const external = `BOOTSTRAP_SERVERS=${node.host}:${site.port}`;
  const projects = { npm, pnpm, slim, away, external };
  await Promise.all([checkCommonJs(report, projects), checkBundlers(report, projects)]);
}
