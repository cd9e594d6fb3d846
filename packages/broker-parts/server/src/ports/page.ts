import { createHash } from "node:crypto";
import { readdir, readFile } from "node:fs/promises";
import type { IncomingMessage, ServerResponse } from "node:http";
import { extname, join, relative, sep } from "node:path";
import { sendBody } from "@mon/rpc";

const contentTypes: Record<string, string> = {
  ".html": "text/html; charset=utf-8",
  ".js": "text/javascript; charset=utf-8",
  ".css": "text/css; charset=utf-8",
  ".svg": "image/svg+xml",
  ".png": "image/png",
  ".ico": "image/x-icon",
  ".json": "application/json",
  ".map": "application/json",
  ".webmanifest": "application/manifest+json",
};

/** A file of the page. */
interface Asset {
  readonly body: Buffer;
  readonly contentType: string;
  /** The names of built assets contain a hash, so they can be cached for ever. */
  readonly isImmutable: boolean;
  /** The hashes by which the content security policy allows the inline scripts of an HTML file. */
  readonly scriptHashes: readonly string[];
}

function scriptHashesOf(html: string): string[] {
  // Browsers normalise line breaks before they hash a script.
  const scripts = html.replaceAll("\r\n", "\n").matchAll(/<script>(.*?)<\/script>/gs);
  return [...scripts].map(
    ([, script = ""]) => `'sha256-${createHash("sha256").update(script).digest("base64")}'`,
  );
}

/** The web page: its files are read once and kept in memory, so a request can reach no other file. */
export class Page {
  readonly #assets: ReadonlyMap<string, Asset>;

  private constructor(assets: ReadonlyMap<string, Asset>) {
    this.#assets = assets;
  }

  /** Reads the files below a directory; without the directory the page is empty. */
  static async load(directory: string): Promise<Page> {
    const assets = new Map<string, Asset>();
    const entries = await readdir(directory, { recursive: true, withFileTypes: true }).catch(
      (error: NodeJS.ErrnoException) => {
        if (error.code === "ENOENT") return [];
        throw error;
      },
    );
    for (const entry of entries) {
      if (!entry.isFile()) continue;
      const file = join(entry.parentPath, entry.name);
      const path = `/${relative(directory, file).split(sep).join("/")}`;
      const body = await readFile(file);
      assets.set(path, {
        body,
        scriptHashes: extname(file) === ".html" ? scriptHashesOf(body.toString()) : [],
        contentType: contentTypes[extname(file)] ?? "application/octet-stream",
        isImmutable: path.startsWith("/assets/"),
      });
    }
    return new Page(assets);
  }

  has(path: string): boolean {
    return this.#assetAt(path) !== undefined;
  }

  #assetAt(path: string): Asset | undefined {
    return this.#assets.get(path === "/" ? "/index.html" : path);
  }

  /** @returns whether there is such a file */
  serve(path: string, _request: IncomingMessage, response: ServerResponse): boolean {
    const asset = this.#assetAt(path);
    if (asset === undefined) return false;
    const policy = response.getHeader("content-security-policy");
    if (policy !== undefined && asset.scriptHashes.length > 0)
      response.setHeader(
        "content-security-policy",
        `${policy}; script-src 'self' ${asset.scriptHashes.join(" ")}`,
      );
    const caching = asset.isImmutable ? "public, max-age=31536000, immutable" : "no-cache";
    sendBody(response, 200, { "content-type": asset.contentType, "cache-control": caching }, asset.body);
    return true;
  }
}
