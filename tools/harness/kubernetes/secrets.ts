import { execFile } from "node:child_process";
import { copyFile } from "node:fs/promises";
import path from "node:path";
import { promisify } from "node:util";
import { root } from "../../setup.mjs";

/** The folders that hold the files of the chart's secrets, by secret name. */
export interface Secrets {
  readonly mon: string;
  readonly "mon-agent": string;
}

/** Creates the secrets with the commands from the installation page. */
export async function makeSecrets(folder: string): Promise<Secrets> {
  const secrets: Secrets = { mon: folder, "mon-agent": path.join(folder, "agent") };
  await monctl("tls", "init", "--out", secrets.mon);
  await monctl("tls", "issue", "agent", "*", "--ca-dir", secrets.mon, "--out", secrets["mon-agent"]);
  await copyFile(path.join(secrets.mon, "ca.pem"), path.join(secrets["mon-agent"], "ca.pem"));
  return secrets;
}

/** Runs the built `monctl`. @returns what it prints */
export async function monctl(...args: readonly string[]): Promise<string> {
  const program = path.join(root, "apps/mon/dist/bin/monctl.cjs");
  return (await promisify(execFile)(process.execPath, [program, ...args])).stdout;
}
