import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import process from "node:process";
import { findProgram, SetupError } from "../setup.mjs";

const command = "victoria-metrics";

/**
 * Finds VictoriaMetrics on PATH, or next to the vmagent that `npm test` has unpacked. It is not installed automatically,
 * because Debian's package would start it as a system service.
 *
 * @throws {SetupError} one line that says what to install, when it is in neither place
 */
export function findVictoriaMetrics(): string {
  const folders = (process.env.PATH ?? "").split(path.delimiter).filter((folder) => folder !== "");
  const found = [...folders.map((folder) => path.join(folder, command)), unpacked()].find(
    (file) => file !== undefined && fs.existsSync(file),
  );
  if (found !== undefined) return found;
  throw new SetupError(
    `install ${command} first, for example: sudo apt-get install ${command} (its service may stay disabled), or leave it out by --only`,
  );
}

function unpacked(): string | undefined {
  const vmagent = findProgram("vmagent");
  return vmagent && path.join(path.dirname(vmagent), command);
}

/** Returns the name and version. Debian's build does not know its version, so that comes from the package data. */
export function describeVictoriaMetrics(): string {
  try {
    const own = execFileSync(findVictoriaMetrics(), ["--version"], { encoding: "utf8" });
    const version = /-v(\d+\.\d+\.\d+)/.exec(own)?.[1];
    if (version !== undefined) return `${command} ${version}`;
    const query =
      findVictoriaMetrics() === unpacked() ? "apt-cache show --no-all-versions" : "dpkg-query --status";
    const [program, ...args] = [...query.split(" "), command];
    const shown = execFileSync(program, args, { encoding: "utf8", stdio: ["ignore", "pipe", "ignore"] });
    return `${command} ${/^Version: ([\d.]+)/m.exec(shown)![1]}`;
  } catch {
    return `${command} of unknown version`; // Not from Debian's package.
  }
}
