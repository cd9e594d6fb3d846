/** Sets up scraping. Most agents scrape nothing, so the code that does is imported only when it is needed. */
import { dirname } from "node:path";
import { textOf } from "@mon/config-file/text";
import type { Logger } from "pino";
import { readNamed } from "../credentials.ts";
import { LogLimiter } from "../log-limiter.ts";
import type { Settings } from "../settings.ts";
import type { Scraper, ScraperDeps } from "./scraper.ts";
import type { Target } from "./target.ts";

/** Returns the targets of `--scrape` and `--scrape-config`. @throws {RangeError} that names the flag or the field */
export async function targetsOf(settings: Settings, log: Logger): Promise<readonly Target[]> {
  const { scrape, scrapeConfigFile: file, hostId: ownHostId, intervalMs } = settings;
  if (scrape.length === 0 && file === undefined) return [];
  const { distinctTargets, targetOf } = await import("./target.ts");
  const named = scrape.map((url) => targetOf(url, { ownHostId, intervalMs }));
  if (file === undefined) return distinctTargets(named);
  const { targetsOfConfig } = await import("./scrape-config.ts");
  const onIgnored = (field: string): void =>
    log.warn({ field }, "mon-agent ignores this field of --scrape-config");
  const defaults = { ownHostId, intervalMs, directory: dirname(file), onIgnored };
  const configured = readNamed("--scrape-config", file, (bytes) => targetsOfConfig(textOf(bytes), defaults));
  return distinctTargets([...named, ...configured]);
}

/** Creates a scraper that logs its problems; undefined if there are no targets. */
export async function scraperOf(
  targets: readonly Target[],
  output: Pick<ScraperDeps, "report" | "describe" | "connections">,
  log: Logger,
): Promise<Scraper | undefined> {
  if (targets.length === 0) return undefined;
  const [{ Scraper }, { redactedUrl }] = await Promise.all([
    import("./scraper.ts"),
    import("@mon/http-client"),
  ]);
  const limiter = new LogLimiter();
  const warn = ({ url, jobName: job }: Target, fields: object, message: string): void => {
    if (limiter.allows(`${message} ${job} ${url}`, performance.now()))
      log.warn({ job, url: redactedUrl(url), ...fields }, message);
  };
  return new Scraper(targets, {
    ...output,
    onFailed: (target, reason) => warn(target, { reason }, "cannot scrape"),
    onDiscarded: (target, samples) =>
      warn(
        target,
        { samples },
        "discarded samples that are duplicates, out of order, or have an implausible timestamp",
      ),
  });
}
