/** Serves static files. Each is read and compressed once, on its first request. */
import { createHash } from "node:crypto";
import { promisify } from "node:util";
import { constants, gzip } from "node:zlib";

const compress = promisify(gzip);

const TYPES: Readonly<Record<string, string>> = {
  css: "text/css; charset=utf-8",
  html: "text/html; charset=utf-8",
  ico: "image/x-icon",
  js: "text/javascript; charset=utf-8",
  json: "application/json",
  png: "image/png",
  svg: "image/svg+xml",
  txt: "text/plain; charset=utf-8",
  webmanifest: "application/manifest+json",
  woff2: "font/woff2",
};

/** Images and fonts are already compressed. */
const COMPRESSED = /\.(?:png|woff2|ico)$/;

/** The build includes a content hash in these names. */
const HASHED = /-[\dA-Z]{8}\.\w+$/;

const YEAR_S = 31_536_000;

/** The page may load only same-origin resources, and cannot be embedded in a frame. */
export const PAGE_HEADERS: Readonly<Record<string, string>> = {
  "content-security-policy": [
    "default-src 'none'",
    "script-src 'self'",
    "style-src 'self'",
    "img-src 'self' data:",
    "font-src 'self'",
    "connect-src 'self'",
    "manifest-src 'self'",
    "base-uri 'none'",
    "form-action 'self'",
    "frame-ancestors 'none'",
  ].join("; "),
  "referrer-policy": "no-referrer",
  "x-content-type-options": "nosniff",
};

interface Asset {
  readonly bytes: Uint8Array<ArrayBuffer>;
  /** Null if compression does not reduce the size. */
  readonly gzipped: Uint8Array<ArrayBuffer> | null;
  readonly headers: Readonly<Record<string, string>>;
  readonly etag: string;
}

async function createAsset(name: string, bytes: Uint8Array<ArrayBuffer>): Promise<Asset> {
  const gzipped = COMPRESSED.test(name)
    ? null
    : new Uint8Array(await compress(bytes, { level: constants.Z_BEST_COMPRESSION }));
  const etag = `"${createHash("sha256").update(bytes).digest("base64url").slice(0, 22)}"`;
  return {
    bytes,
    gzipped: gzipped !== null && gzipped.length < bytes.length ? gzipped : null,
    etag,
    headers: {
      ...PAGE_HEADERS,
      "content-type": TYPES[name.slice(name.lastIndexOf(".") + 1)] ?? "application/octet-stream",
      "cache-control": HASHED.test(name) ? `public, max-age=${YEAR_S}, immutable` : "no-cache",
      vary: "accept-encoding",
      etag,
    },
  };
}

/** Returns whether the If-None-Match header `etags` matches the asset. */
function matchesEtag(etags: string | null, { etag }: Asset): boolean {
  return etags?.split(",").some((each) => each.trim().replace(/^W\//, "") === etag) === true;
}

function acceptsGzip(request: Request): boolean {
  const match = /\bgzip\s*(?:;\s*q=([\d.]+))?/.exec(request.headers.get("accept-encoding") ?? "");
  return match !== null && Number(match[1] ?? 1) > 0;
}

export class Assets {
  private urls: Promise<ReadonlyMap<string, string>> | null = null;
  private readonly cache = new Map<string, Promise<Asset>>();

  /** `extraFiles` returns the URLs of files outside the directory, by name. */
  constructor(
    private readonly directory: URL,
    private readonly extraFiles: () => Record<string, string> = () => ({}),
  ) {}

  /** Returns each file's absolute or relative URL by name. A missing directory has no files. */
  private list(): Promise<ReadonlyMap<string, string>> {
    return this.urls ??= (async () => {
      const urls = new Map(Object.entries(this.extraFiles()));
      try {
        for await (const { name, isFile } of Deno.readDir(this.directory)) {
          if (isFile) urls.set(name, encodeURIComponent(name));
        }
      } catch (error) {
        if (!(error instanceof Deno.errors.NotFound)) throw error;
      }
      return urls;
    })();
  }

  private async asset(name: string): Promise<Asset | null> {
    // Open only names from the directory listing, which prevents path traversal.
    const url = (await this.list()).get(name);
    if (url === undefined) return null;
    let asset = this.cache.get(name);
    if (asset === undefined) {
      asset = Deno.readFile(new URL(url, this.directory))
        .then((bytes) => createAsset(name, bytes));
      asset.catch(() => this.cache.delete(name));
      this.cache.set(name, asset);
    }
    return await asset;
  }

  /**
   * Serves the file at a path such as `/main.js`, or `index.html` at `/`. Returns null if it does
   * not exist.
   */
  async serve(request: Request, path: string): Promise<Response | null> {
    const asset = await this.asset(path === "/" ? "index.html" : path.slice(1));
    if (asset === null) return null;
    const { bytes, gzipped, headers } = asset;
    if (matchesEtag(request.headers.get("if-none-match"), asset)) {
      return new Response(null, { status: 304, headers });
    }
    const isGzipped = gzipped !== null && acceptsGzip(request);
    return new Response(request.method === "HEAD" ? null : isGzipped ? gzipped : bytes, {
      headers: isGzipped ? { ...headers, "content-encoding": "gzip" } : headers,
    });
  }
}
