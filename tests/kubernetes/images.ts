/**
 * Stand-ins for the container images, because the guest can pull none. The Containerfile's last stage runs in a chroot of
 * the guest's base image. Importing 250 MB would take minutes under emulation, so an image's only layer has a marker
 * file, and the guest mounts the real files over it.
 */
import { hash } from "node:crypto";
import { Guest } from "../guest/guest.ts";
import { mustRun } from "../support/processes/run.ts";
import { TemporaryDirectory } from "../support/temporary_directory.ts";

export const REPOSITORY = "registry.example.org/takhin";

const LIBEXEC = "/usr/local/libexec/takhin";
const PATH = "PATH=/usr/local/bin:/usr/sbin:/usr/bin";

/** Builds the files of an image from a source tree, with its own scripts. */
async function buildRoot(source: string, root: string): Promise<void> {
  await Deno.mkdir(root, { recursive: true });
  await Guest.extractBaseImage(root);
  await Deno.mkdir(root + LIBEXEC, { recursive: true });
  await mustRun([Deno.execPath(), "task", "bundle", `--output=${root}${LIBEXEC}/takhin`], {
    cwd: source,
  });
  const script = `
    install -m 755 "$1"/deploy/container/launcher.sh "$1"/deploy/container/install.sh .${LIBEXEC}
    mknod -m 666 dev/null c 1 3
    unshare --net chroot . env -i ${PATH} sh -ec 'cd ${LIBEXEC}; ./takhin --unpack program; ./install.sh'
    rm dev/null .${LIBEXEC}/takhin`;
  await mustRun(["sh", "-ec", script, "sh", source], { cwd: root });
}

/** Writes an image in the format of `docker save`. Its layer has the file `marker-ROOT`. */
async function writeArchive(file: string, tag: string, root: string, config: object) {
  await using parts = await TemporaryDirectory.create();
  const tar = (to: string, ...names: string[]) =>
    mustRun(["tar", "-cf", to, "--mtime=@0", ...names], { cwd: parts.path });
  await Deno.writeTextFile(parts.join(`marker-${root}`), "");
  await tar("layer.tar", `marker-${root}`);
  const layer = `sha256:${hash("sha256", await Deno.readFile(parts.join("layer.tar")))}`;
  const files = {
    "config.json": {
      architecture: "amd64",
      os: "linux",
      config,
      rootfs: { type: "layers", diff_ids: [layer] },
    },
    "manifest.json": [{ Config: "config.json", RepoTags: [tag], Layers: ["layer.tar"] }],
  };
  for (const [name, json] of Object.entries(files)) {
    await Deno.writeTextFile(parts.join(name), JSON.stringify(json));
  }
  await tar(file, ...Object.keys(files), "layer.tar");
}

/** The image that holds a pod's namespaces. */
export const SANDBOX_IMAGE = "localhost/pause:1";

/** Adds `REPOSITORY:TAG` for each source tree, and the sandbox image, to the directory that becomes the guest's disk. */
export async function buildImages(
  disk: string,
  sourcesByTag: Readonly<Record<string, string>>,
): Promise<void> {
  await Deno.mkdir(`${disk}/images`, { recursive: true });
  for (const [tag, source] of Object.entries(sourcesByTag)) {
    await buildRoot(source, `${disk}/roots/${tag}`);
    await writeArchive(`${disk}/images/${tag}.tar`, `${REPOSITORY}:${tag}`, tag, {
      User: "10001",
      Env: [PATH, "TAKHIN_CONTAINER=true"],
      Entrypoint: [`${LIBEXEC}/entrypoint`],
    });
  }
  const [anyRoot] = Object.keys(sourcesByTag);
  await writeArchive(`${disk}/images/pause.tar`, SANDBOX_IMAGE, anyRoot, {
    Entrypoint: ["/usr/bin/sleep", "infinity"],
  });
}

/** Returns the path of an image's `takhin`, which also runs on the host. */
export function programOf(disk: string, tag: string): string {
  return `${disk}/roots/${tag}${LIBEXEC}/program/takhin`;
}

/** Returns the guest's script that imports these images from the mounted disk. */
export function importImages(mountPoint: string): string {
  return `
    for image in ${mountPoint}/images/*; do ctr -n k8s.io images import "$image"; done
    for marker in /var/lib/containerd/*.overlayfs/snapshots/*/fs/marker-*; do
      mount --bind "${mountPoint}/roots/\${marker##*/marker-}" "\${marker%/*}"
    done`;
}
