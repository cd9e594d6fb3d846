import { rename, writeFile } from "node:fs/promises";
import type { ServerResponse } from "node:http";
import { systemClock } from "@mon/base/node";
import { ConfigSection } from "@mon/config-file/internal";
import type { Labels } from "@mon/hostmgr/internal";
import { TargetDiscovery } from "@mon/hostmgr/targets";
import { expect, onTestFinished } from "vitest";
import { TempDirectory } from "../../../../tools/harness/temp-directory.ts";
import { readTargetSources } from "../../src/targets/read-sources.ts";
import { createTargetSource, type TargetSourceOptions } from "../../src/targets.ts";

/** Runs an entry of `KIND_sd_configs` until the test ends. Resolves at its first result. */
export async function discover(
  kind: string,
  entry: object,
  options: TargetSourceOptions = {},
): Promise<TargetDiscovery> {
  const [source] = readTargetSources(
    ConfigSection.parse(JSON.stringify({ [`${kind}_sd_configs`]: [entry] })),
  );
  const discovery = new TargetDiscovery(createTargetSource(source!.config, { env: {}, ...options }), {
    clock: systemClock,
  });
  onTestFinished(() => discovery.stop());
  discovery.start();
  await expect.poll(() => discovery.status.state).not.toBe("pending");
  return discovery;
}

/** Returns each target with the labels of its group. */
export function targetsOf({ groups }: TargetDiscovery): Labels[] {
  return groups.flatMap(({ labels, targets }) => targets.map((target) => ({ ...labels, ...target })));
}

export function addressesOf(discovery: TargetDiscovery): string[] {
  return targetsOf(discovery)
    .map((target) => target.__address__!)
    .sort();
}

/** Creates a folder with files, which is removed when the test ends. */
export async function folderWith(files: Readonly<Record<string, string | object>> = {}): Promise<string> {
  const folder = await TempDirectory.create();
  onTestFinished(() => folder[Symbol.asyncDispose]());
  for (const [name, content] of Object.entries(files)) await replaceFile(`${folder.path}/${name}`, content);
  return folder.path;
}

/** Writes text or JSON atomically. */
export async function replaceFile(file: string, content: string | object): Promise<void> {
  await writeFile(`${file}.new`, typeof content === "string" ? content : JSON.stringify(content));
  await rename(`${file}.new`, file);
}

export function sendJson(response: ServerResponse, body: unknown, status = 200): void {
  response.writeHead(status, { "content-type": "application/json" }).end(JSON.stringify(body));
}
