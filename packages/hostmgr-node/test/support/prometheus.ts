import type { Labels } from "@mon/hostmgr/internal";
import { expect } from "vitest";
import { freePort } from "../../../../tools/harness/free-port.ts";
import { Program } from "../../../../tools/harness/program.ts";
import { programFolder } from "../../../../tools/harness/programs.ts";
import { discover, folderWith, targetsOf } from "./discovery.ts";

interface Comparison {
  /** The program of the set-up that has the Prometheus to compare with. */
  readonly program: "promtool" | "prometheus-discovery";
  /** Matches the labels that Prometheus has added to some targets since that release. */
  readonly newerLabels?: RegExp;
  /** Settings that only mon gets, to behave like that release. */
  readonly newerSettings?: object;
  /** Prometheus sees this file as `/etc/resolv.conf` in a private mount namespace, which needs root. */
  readonly resolvConfFile?: string;
}

const jobLabels = /^(job|__(metrics_path|scheme|scrape_interval|scrape_timeout)__)$/;

/** Expects that mon and Prometheus find the same targets for each entry of `KIND_sd_configs`. No target is scraped. */
export async function expectSameTargets(
  kind: string,
  entries: readonly object[],
  { program, newerLabels, newerSettings, resolvConfFile }: Comparison,
): Promise<void> {
  const jobs = entries.map((entry, i) => ({
    job_name: String(i),
    [`${kind}_sd_configs`]: [entry],
    relabel_configs: [{ action: "drop" }],
  }));
  const cwd = await folderWith({ "prometheus.yml": { scrape_configs: jobs } });
  const address = `127.0.0.1:${await freePort()}`;
  const mount = 'mount --bind "$0" /etc/resolv.conf && exec "$@"';
  const [command, ...args] = [
    ...(resolvConfFile
      ? ["unshare", "--mount", "--propagation=private", "sh", "-c", mount, resolvConfFile]
      : []),
    `${programFolder(program)}/bin/prometheus`,
    "--config.file=prometheus.yml",
    "--storage.tsdb.path=data",
    `--web.listen-address=${address}`,
  ];
  await using _prometheus = (await Program.start(command!, args, { cwd, until: /Server is ready/ })).program;
  for (const [i, entry] of entries.entries()) {
    const discovery = await discover(
      kind,
      { ...entry, ...newerSettings },
      resolvConfFile ? { resolvConfFile } : {},
    );
    expect(discovery.status.error).toBe("");
    expect(discovery.status.targetCount).toBeGreaterThan(0);
    await expect
      .poll(async () => comparable(await discoveredTargets(address, String(i)), newerLabels), {
        interval: 500,
      })
      .toEqual(comparable(targetsOf(discovery), newerLabels));
  }
}

async function discoveredTargets(address: string, job: string): Promise<Labels[]> {
  const response = await fetch(`http://${address}/api/v1/targets`);
  const { data } = (await response.json()) as { data: { droppedTargets: { discoveredLabels: Labels }[] } };
  return data.droppedTargets.map((target) => target.discoveredLabels).filter((labels) => labels.job === job);
}

function comparable(targets: readonly Labels[], ignored: RegExp | undefined): string[] {
  const line = ([name, value]: [string, string]) =>
    value === "" || jobLabels.test(name) || ignored?.test(name) ? [] : `${name}=${value}\n`;
  return targets.map((labels) => Object.entries(labels).flatMap(line).sort().join("")).sort();
}
