/** Programs that come with the system, or by apt where they are missing. */
import { mustDownload, ProgramError, run, succeeds } from "../processes.ts";

interface SystemProgram {
  readonly name: string;
  /** Succeeds where the program is there and complete. */
  readonly probe: readonly string[];
  /** Debian's packages that bring it. */
  readonly packages: readonly string[];
  /** Finds the version in what the probe writes. */
  readonly version: RegExp;
  /** The lowest major version that will do. */
  readonly majorMin: number;
  /** Only a part needs it, which says so where it is missing. */
  readonly isOptional?: true;
}

/** A realm's own programs, GSSAPI for kcat, and the headers that Python's is built with. */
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
    name: "Chromium",
    probe: ["chromium", "--version"],
    packages: ["chromium"],
    version: /Chromium (\S+)/,
    majorMin: 111,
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

/** Makes sure of all system programs. Throws `ProgramError` that names the remedy. */
export async function installSystemPrograms(say: (line: string) => void): Promise<void> {
  const versions = await versionsOf(PROGRAMS);
  const missing = PROGRAMS.filter((program) => versions.get(program) === null);
  const [optional, needed] = [true, false].map((is) =>
    missing.filter(({ isOptional = false }) => isOptional === is)
  );
  if (needed.length > 0) await aptInstall(packagesOf(needed), say);
  try {
    if (optional.length > 0) await aptInstall(packagesOf(optional), say);
  } catch (error) {
    if (!(error instanceof ProgramError)) throw error;
    say(error.message);
  }
  for (const [program, version] of await versionsOf(missing)) versions.set(program, version);
  for (const [{ name, majorMin, packages, isOptional }, version] of versions) {
    if (version === null) {
      if (isOptional) continue;
      throw new ProgramError(`${name} does not run, though ${packages.join(" ")} is installed`);
    }
    if (Number.parseInt(version) < majorMin) {
      throw new ProgramError(`${name} is ${version}; version ${majorMin} or later is needed`);
    }
    say(`${name} ${version}`);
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

/** Somebody else may be installing: apt waits for its lock so long, in seconds. */
const APT_LOCK_TIMEOUT_S = 600;

async function aptInstall(packages: string[], say: (line: string) => void): Promise<void> {
  const remedy = `install these packages: ${packages.join(" ")}`;
  say(`installing ${packages.join(" ")} by apt`);
  const asRoot = Deno.uid() === 0 ? [] : ["sudo", "-n"];
  const options = { env: { DEBIAN_FRONTEND: "noninteractive" } };
  const apt = [...asRoot, "apt-get", "-q", "-o", `DPkg::Lock::Timeout=${APT_LOCK_TIMEOUT_S}`];
  try {
    await mustDownload([...apt, "update"], options);
    await mustDownload([...apt, "install", "-y", "--no-install-recommends", ...packages], options);
  } catch (error) {
    if (!(error instanceof ProgramError)) throw error;
    throw new ProgramError(`${error.message}\n${remedy}, as root, and run this task again`);
  }
}
