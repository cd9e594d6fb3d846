/** `npm run bench:install` measures the size and resource usage of the packed programs. `--help` shows the options. */
import { readFileSync, writeFileSync } from "node:fs";
import path from "node:path";
import { TempDirectory } from "../../harness/temp-directory.ts";
import { root } from "../../setup.mjs";
import { ranged, twoDigits, whole } from "../figures.ts";
import { describeMachine, machineDoubts, machineLine } from "../machine.ts";
import { readSections } from "../sections.ts";
import { markdownTable } from "../table.ts";
import { measureAgents } from "./agents.ts";
import { measureDisk, measureFleet } from "./fleet.ts";
import { type InstalledPackage, installPackages, measureStarts } from "./packages.ts";
import { intervalMs, samplesPerReport } from "./simulated-host.ts";

const sections = ["packages", "agent", "broker"] as const;
const page = path.join(root, "docs", "install.md");
const figures = /(<!-- figures: begin.*-->\n)[\s\S]*(<!-- figures: end -->)/;

const help = `npm run bench:install -- [${sections.join("|")}]... [--quick] [--write]

  packages  their sizes, and the time until the broker serves; 10 s after the build
  agent     its memory and processor time; 80 s
  broker    the same, and its disk, for 500 and 2,000 agents; 4 minutes, and 3,000 open files
            (all of them, unless some are named)

  --quick   a smoke test; its figures are unreliable
  --write   writes the tables into docs/install.md, too`;

const full = {
  starts: 9,
  warmMs: 20_000,
  stretchMs: 60_000,
  fleetMs: 30_000,
  fleets: [500, 2_000],
  diskHosts: 10,
};
const quick: typeof full = {
  starts: 1,
  warmMs: 5_000,
  stretchMs: 15_000,
  fleetMs: 15_000,
  fleets: [200],
  diskHosts: 10,
};

const samplesPerWeek = (samplesPerReport * 7 * 86_400_000) / intervalMs;

await main();

async function main(): Promise<void> {
  const options = readSections(sections, help);
  if (options === undefined) return;
  const machine = describeMachine();
  for (const doubt of machineDoubts(machine)) console.error(`bench: ${doubt}`);
  await using scratch = await TempDirectory.create();
  const packages = await installPackages(scratch.path);
  const measures = { packages: packageTable, agent: agentTable, broker: brokerTable };
  const parts: string[] = [];
  for (const section of options.wanted) {
    parts.push(await measures[section](packages, scratch.path, options.quick ? quick : full));
    console.log(`${parts.at(-1)}\n`);
  }
  if (!options.write) return;
  const text = `\n${[...parts, machineLine(machine)].join("\n\n")}\n\n`;
  writeFileSync(
    page,
    readFileSync(page, "utf8").replace(figures, (_, begin, end) => begin + text + end),
  );
}

async function packageTable(
  packages: readonly InstalledPackage[],
  scratch: string,
  effort: typeof full,
): Promise<string> {
  const starts: string[] = [];
  for (const code of ["cached", "uncached"] as const)
    starts.push(ranged(await measureStarts(packages[0]!.folder, scratch, effort.starts, code), twoDigits));
  const rows = packages.map(({ name, size, unpackedSize, entryCount }, index) => [
    `\`${name}\``,
    ...[megabytes(size), megabytes(unpackedSize), whole(entryCount)],
    ...(index === 0 ? starts : ["", ""]),
  ]);
  return markdownTable(["package", "packed MB", "unpacked MB", "files", "serves in s", "first start"], rows);
}

async function agentTable(
  packages: readonly InstalledPackage[],
  scratch: string,
  effort: typeof full,
): Promise<string> {
  const rows = (await measureAgents(packages, scratch, effort)).map(({ title, usual, aged }) => [
    title,
    ...[usual.residentBytes, aged.residentBytes, aged.privateBytes].map((bytes) =>
      (bytes / 2 ** 20).toFixed(1),
    ),
    twoDigits(100 * usual.cores),
  ]);
  const reports = whole((effort.warmMs + effort.stretchMs) / 200);
  return markdownTable(
    ["agent", "resident MiB", `after ${reports} reports`, "of that private", "% of a core"],
    rows,
  );
}

async function brokerTable(
  [product]: readonly InstalledPackage[],
  scratch: string,
  effort: typeof full,
): Promise<string> {
  const sampleBytes = await measureDisk(product!.folder, scratch, effort.diskHosts);
  const rows: string[][] = [];
  for (const agents of effort.fleets) {
    const { residentBytesMax, cores } = await measureFleet(product!.folder, scratch, agents, effort.fleetMs);
    const weekGigabytes = (agents * samplesPerWeek * sampleBytes) / 1e9;
    rows.push([
      whole(agents),
      whole(residentBytesMax / 1e6),
      whole(100 * cores),
      twoDigits(sampleBytes),
      weekGigabytes.toFixed(1),
    ]);
  }
  return markdownTable(
    ["agents", "broker's peak MB", "% of a core", "bytes a sample", "GB for 7 days"],
    rows,
  );
}

function megabytes(bytes: number): string {
  return (bytes / 1e6).toFixed(1);
}
