/**
 * Collects the third-party licenses for the console and for every distribution (ADR 46). A package
 * without a license text fails the build.
 */
import { readdirSync, readFileSync } from "node:fs";
import { join, resolve } from "node:path";

/** The file in `dist/` that `takhin version --licenses` prints. */
export const LICENSES_FILE = "THIRD_PARTY_LICENSES.txt";

export const LICENSE_SEPARATOR = `\n${"-".repeat(80)}\n\n`;

/** @param {string | URL} path */
const read = (path) => readFileSync(path, "utf8").trim();

/** Our own license file has the standard terms, followed by an appendix. */
const APACHE = read(new URL("../LICENSE", import.meta.url)).replace(/\s+APPENDIX:.*/s, "");
const MIT = read(new URL("./licenses/MIT.txt", import.meta.url));
const GOOGLE_BSD = read(new URL("./licenses/BSD-3-Clause-Google.txt", import.meta.url));
const ZSTD_BSD = read(new URL("./licenses/BSD-3-Clause-Zstandard.txt", import.meta.url));
const DENO_COPYRIGHT = "Copyright 2018-2026 the Deno authors";

/**
 * Packages that are published without their license text. An entry applies only while the package
 * declares that license. The copyright lines are from its source files or its sibling packages.
 */
const UNPUBLISHED_TEXTS = [
  {
    names: /^@aws-sdk\//,
    license: "Apache-2.0",
    texts: ["Copyright Amazon.com, Inc. or its affiliates. All Rights Reserved.", APACHE],
  },
  {
    names: /^@bokuweb\/zstd-wasm$/,
    license: "MIT",
    texts: [
      "Copyright (c) bokuweb",
      MIT,
      "Zstandard: Copyright (c) Meta Platforms, Inc. and affiliates. All rights reserved.",
      ZSTD_BSD,
    ],
  },
  {
    names: /^@bufbuild\/protobuf$/,
    license: "(Apache-2.0 AND BSD-3-Clause)",
    texts: [
      "Copyright 2021-2026 Buf Technologies, Inc.",
      APACHE,
      "Copyright 2008 Google Inc. All rights reserved.",
      GOOGLE_BSD,
    ],
  },
  {
    names: /^@connectrpc\//,
    license: "Apache-2.0",
    texts: ["Copyright 2021-2026 The Connect Authors", APACHE],
  },
  {
    names: /^deno-std$/,
    license: "MIT",
    texts: [DENO_COPYRIGHT, "Copyright 2011-2015 by Vitaly Puzrin. All rights reserved.", MIT],
  },
];

/** A README section counts only if it has the terms, not just the name of the license. */
const README_LICENSE = /^#+ licen[cs]e\s+([^#]*Permission is hereby granted[^#]*)/im;

/**
 * Returns the directories of the packages that esbuild read.
 *
 * @param {{ inputs: Record<string, unknown> }} metafile
 * @param {string} workingDirectory
 * @returns {string[]}
 */
export function bundledPackages({ inputs }, workingDirectory) {
  return Object.keys(inputs)
    .flatMap((path) => /^.*node_modules\/(?:@[^/]+\/)?[^/]+\//.exec(path)?.[0] ?? [])
    .map((directory) => resolve(workingDirectory, directory));
}

/** @param {string} directory */
function packageLicense(directory) {
  const { name, version, license } = JSON.parse(read(join(directory, "package.json")));
  const files = readdirSync(directory, { withFileTypes: true })
    .filter((file) => !file.isDirectory()).map((file) => file.name).sort();
  /** @param {RegExp} pattern */
  const readAll = (pattern) =>
    files.filter((file) => pattern.test(file)).map((file) => read(join(directory, file)))
      .filter((text) => text !== "");
  const texts = [
    readAll(/^(?:licen[cs]e|copying)/i),
    readAll(/^readme/i).flatMap((text) => README_LICENSE.exec(text)?.[1].trim() ?? []),
    UNPUBLISHED_TEXTS.find((it) => it.names.test(name) && it.license === license)?.texts ?? [],
  ].find((found) => found.length > 0);
  if (texts === undefined) {
    throw new Error(
      `${name} ${version} has no license text (it declares ${license ?? "no license"}). ` +
        "Add the text to UNPUBLISHED_TEXTS in npm/licenses.js, or remove the dependency.",
    );
  }
  // A package that is a bundle itself has its dependencies' notices in `*.LICENSE.txt`.
  const notices = new Set(readAll(/^notice|\.LICENSE\.txt$/i));
  return `${[`${name} ${version}`, ...texts, ...notices].join("\n\n")}\n`;
}

/**
 * Returns the name, version, license and notices of each package, sorted by name.
 *
 * @param {readonly string[]} directories
 * @returns {string}
 */
export function collectLicenses(directories) {
  const licenses = [...new Set(directories)].map(packageLicense);
  return [...new Set(licenses)].sort().join(LICENSE_SEPARATOR);
}

/**
 * Returns the entry for the runtime, whose binary comes without a license file.
 *
 * @param {string} version
 * @returns {string}
 */
export function denoLicense(version) {
  return `deno ${version}\n\n${DENO_COPYRIGHT}\n\n${MIT}\n`;
}
