import { execFileSync } from "node:child_process";
import { mkdirSync } from "node:fs";
import path from "node:path";
import { packFolders, programPackages, type Tarball } from "../../build/tarballs.ts";
import { root } from "../../setup.mjs";
import { type Spread, spread } from "../results.ts";
import { startBroker } from "./program.ts";

/** A package of programs, packed and unpacked again. */
export interface InstalledPackage extends Tarball {
  readonly folder: string;
}

/** Builds and packs the broker's and the agent's package, and unpacks them below `scratch`. */
export async function installPackages(scratch: string): Promise<InstalledPackage[]> {
  const build = ["run-many", "-t", "build", "--outputStyle=static", "-p", "@mon/mon,@mon/agent"];
  execFileSync("nx", build, { cwd: root, stdio: ["ignore", process.stderr, "inherit"] });
  return (await packFolders(programPackages, scratch)).map((tarball) => {
    const folder = path.join(scratch, path.basename(tarball.name));
    mkdirSync(folder);
    execFileSync("tar", ["-xzf", path.join(scratch, tarball.filename), "-C", folder, "--strip-components=1"]);
    return { ...tarball, folder };
  });
}

/** Seconds from the command until `/readyz` answers, each time with an empty data directory. */
export async function measureStarts(
  installed: string,
  scratch: string,
  rounds: number,
  code: "uncached" | "cached",
): Promise<Spread> {
  const env = code === "cached" ? { HOME: scratch } : {};
  const seconds: number[] = [];
  // The first round is not counted: in it this process loads its HTTP client, and the broker fills its cache.
  for (let round = 0; round <= rounds; round++) {
    const startMs = performance.now();
    await using broker = startBroker(installed, path.join(scratch, `start ${code} ${round}`), [], { env });
    await broker.serving();
    if (round > 0) seconds.push((performance.now() - startMs) / 1_000);
  }
  return spread(seconds);
}
