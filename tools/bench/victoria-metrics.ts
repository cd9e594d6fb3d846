import { execFileSync } from "node:child_process";
import fs from "node:fs";
import path from "node:path";
import process from "node:process";
import { findProgram, SetupError } from "../setup.mjs";

const command = "victoria-metrics";
/** Queries are evaluated this far in the future, to include samples whose timestamps are ahead of the clock. */
const hourSeconds = 3_600;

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

/** Returns the name and version from Debian's package data, because the program does not know its own version. */
export function describeVictoriaMetrics(): string {
  try {
    const query =
      findVictoriaMetrics() === unpacked() ? "apt-cache show --no-all-versions" : "dpkg-query --status";
    const [program, ...args] = [...query.split(" "), command];
    const shown = execFileSync(program, args, { encoding: "utf8", stdio: ["ignore", "pipe", "ignore"] });
    return `${command} ${/^Version: ([\d.]+)/m.exec(shown)![1]}`;
  } catch {
    return `${command} of unknown version`; // Not from Debian's package.
  }
}

/** Counts the samples of all series that VictoriaMetrics has stored for the last day. */
export async function countSamples(port: number): Promise<number> {
  const base = `http://127.0.0.1:${port}`;
  // The newest samples are not searchable until they are flushed.
  await text(`${base}/internal/force_flush`);
  const url = new URL("/api/v1/query", base);
  url.searchParams.set("query", `sum(count_over_time({__name__!=""}[1d]))`);
  url.searchParams.set("time", String(Math.floor(Date.now() / 1_000) + hourSeconds));
  url.searchParams.set("nocache", "1");
  const { data } = JSON.parse(await text(url));
  return Number(data.result[0]?.value[1] ?? 0);
}

async function text(url: URL | string): Promise<string> {
  const response = await fetch(url);
  const body = await response.text();
  if (response.ok) return body;
  throw new Error(`${url} failed: ${response.status} ${body}`);
}
