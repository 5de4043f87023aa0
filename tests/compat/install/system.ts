/** Checks for system programs and installs missing ones with apt. */
import { PGBOUNCER } from "../../support/connect/pgbouncer.ts";
import { mustDownload, run, succeeds } from "../../support/processes/run.ts";
import { ProgramError } from "../../support/processes/spawn.ts";

interface SystemProgram {
  readonly name: string;
  /** A command that succeeds if the program is fully installed. */
  readonly probe: readonly string[];
  /** The Debian packages that provide it. */
  readonly packages: readonly string[];
  /** Extracts the version from the probe's output. */
  readonly version: RegExp;
  /** The minimum major version. */
  readonly majorMin: number;
  /** Only some parts or system tests need it. If they skip because it is missing, CI fails. */
  readonly isOptional?: true;
}

/**
 * The KDC and admin tools, GSSAPI for kcat, and the headers for building Python's gssapi package.
 */
const KERBEROS = ["krb5-kdc", "krb5-admin-server", "libsasl2-modules-gssapi-mit", "libkrb5-dev"];
const KERBEROS_PROBE = ["dpkg", "--status", ...KERBEROS];

export const hasKerberos = () => succeeds(KERBEROS_PROBE);

const PROGRAMS: readonly SystemProgram[] = [
  {
    name: "Java compiler",
    probe: ["javac", "-version"],
    packages: ["default-jdk-headless"],
    version: /javac (\S+)/,
    majorMin: 17,
  },
  {
    name: "Java",
    probe: ["java", "-version"],
    packages: ["default-jdk-headless"],
    version: /version "([^"]+)"/,
    majorMin: 17,
  },
  {
    name: "Maven",
    probe: ["mvn", "--version"],
    packages: ["maven"],
    version: /Apache Maven ([\d.]+)/,
    majorMin: 3,
  },
  {
    name: "Python with venv",
    probe: ["python3", "-c", "import ensurepip, platform, venv; print(platform.python_version())"],
    packages: ["python3", "python3-venv"],
    version: /(\S+)/,
    majorMin: 3,
  },
  {
    name: "kcat",
    probe: ["kcat", "-V"],
    packages: ["kcat"],
    version: /Version (\S+)/,
    majorMin: 1,
  },
  {
    name: "iproute2",
    probe: ["ip", "-V"],
    packages: ["iproute2"],
    version: /iproute2-([\d.]+)/,
    majorMin: 5,
    isOptional: true,
  },
  {
    name: "nftables",
    probe: ["nft", "--version"],
    packages: ["nftables"],
    version: /nftables v([\d.]+)/,
    majorMin: 0,
    isOptional: true,
  },
  {
    name: "curl",
    probe: ["curl", "--version"],
    packages: ["curl"],
    version: /curl ([\d.]+)/,
    majorMin: 7,
    isOptional: true,
  },
  {
    name: "OpenSSL",
    probe: ["openssl", "version"],
    packages: ["openssl"],
    version: /SSL ([\d.]+)/,
    majorMin: 1,
    isOptional: true,
  },
  {
    name: "zsh",
    probe: ["zsh", "--version"],
    packages: ["zsh"],
    version: /zsh ([\d.]+)/,
    majorMin: 5,
    isOptional: true,
  },
  {
    name: "fish",
    probe: ["fish", "--version"],
    packages: ["fish"],
    version: /version ([\d.]+)/,
    majorMin: 3,
    isOptional: true,
  },
  {
    name: "Go",
    probe: ["go", "version"],
    packages: ["golang-go"],
    version: / go([\d.]+)/,
    majorMin: 1,
    isOptional: true,
  },
  {
    name: "Chromium",
    probe: ["chromium", "--version"],
    packages: ["chromium"],
    version: /Chromium (\S+)/,
    majorMin: 111,
    isOptional: true,
  },
  {
    name: "PgBouncer",
    probe: [PGBOUNCER, "--version"],
    packages: ["pgbouncer"],
    version: /PgBouncer ([\d.]+)/,
    majorMin: 1,
    isOptional: true,
  },
  {
    name: "Kerberos",
    probe: KERBEROS_PROBE,
    packages: KERBEROS,
    version: /Version: (\S+)/,
    majorMin: 1,
    isOptional: true,
  },
];

/** Installs missing system programs. Throws `ProgramError` with instructions if that fails. */
export async function installSystemPrograms(log: (line: string) => void): Promise<void> {
  const versions = await versionsOf(PROGRAMS);
  const missing = PROGRAMS.filter((program) => versions.get(program) === null);
  const [optional, required] = [true, false].map((is) =>
    missing.filter(({ isOptional = false }) => isOptional === is)
  );
  if (required.length > 0) await aptInstall(packagesOf(required), log);
  try {
    if (optional.length > 0) await aptInstall(packagesOf(optional), log);
  } catch (error) {
    if (!(error instanceof ProgramError)) throw error;
    log(error.message);
  }
  for (const [program, version] of await versionsOf(missing)) versions.set(program, version);
  for (const [{ name, majorMin, packages, isOptional }, version] of versions) {
    if (version === null) {
      if (isOptional) continue;
      throw new ProgramError(`${name} fails to run although ${packages.join(" ")} is installed`);
    }
    if (Number.parseInt(version) < majorMin) {
      throw new ProgramError(
        `${name} ${version} is too old: version ${majorMin} or later is required`,
      );
    }
    log(`${name} ${version}`);
  }
}

function packagesOf(programs: readonly SystemProgram[]): string[] {
  return [...new Set(programs.flatMap(({ packages }) => packages))];
}

async function versionsOf(
  programs: readonly SystemProgram[],
): Promise<Map<SystemProgram, string | null>> {
  return new Map(
    await Promise.all(programs.map(async (each) => [each, await versionOf(each)] as const)),
  );
}

async function versionOf({ probe, version }: SystemProgram): Promise<string | null> {
  try {
    const { code, stdout, stderr } = await run(probe);
    if (code !== 0) return null;
    return version.exec(new TextDecoder().decode(stdout) + stderr)?.[1] ?? null;
  } catch (error) {
    if (error instanceof ProgramError) return null;
    throw error;
  }
}

/** How long apt waits for its lock if another installation is running. */
const APT_LOCK_TIMEOUT_S = 600;

async function aptInstall(packages: string[], log: (line: string) => void): Promise<void> {
  const remedy = `install these packages: ${packages.join(" ")}`;
  log(`installing ${packages.join(" ")} with apt`);
  const asRoot = Deno.uid() === 0 ? [] : ["sudo", "-n"];
  const options = { env: { DEBIAN_FRONTEND: "noninteractive" } };
  const apt = [...asRoot, "apt-get", "-q", "-o", `DPkg::Lock::Timeout=${APT_LOCK_TIMEOUT_S}`];
  try {
    await mustDownload([...apt, "update"], options);
    await mustDownload([...apt, "install", "-y", "--no-install-recommends", ...packages], options);
  } catch (error) {
    if (!(error instanceof ProgramError)) throw error;
    throw new ProgramError(`${error.message}\nAs root, ${remedy}. Then run this task again.`);
  }
}
