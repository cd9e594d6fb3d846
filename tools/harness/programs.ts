import { execFile } from "node:child_process";
import { join } from "node:path";
import { promisify } from "node:util";

/** Where the set-up unpacks a program. */
export function programFolder(name: string): string {
  return join(import.meta.dirname, "../../.mon", name);
}

/** Unpacks a program if it is missing, for projects whose type check cannot import the set-up's JavaScript. */
export async function setUpProgram(name: string): Promise<void> {
  const setup = JSON.stringify(new URL("../setup.mjs", import.meta.url));
  const script = `await (await import(${setup})).ensureProgram(${JSON.stringify(name)})`;
  await promisify(execFile)(process.execPath, ["--input-type=module", "--eval", script]);
}
