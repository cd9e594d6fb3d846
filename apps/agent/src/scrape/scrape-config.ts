import { parseYaml } from "@mon/config/yaml";
import { LineCounter } from "yaml";
import { durationMs } from "../duration.ts";
import { type SampleRule, type Target, targetOf } from "./target.ts";

/** What targets are of when the file does not say. */
export interface ScrapeDefaults {
  readonly ownHostId: string;
  readonly intervalMs: number;
}

type Fields = Readonly<Record<string, unknown>>;

/**
 * Reads the targets out of a configuration of Prometheus: its `scrape_configs` with `static_configs`. The rest of the file is not looked
 * at; a part of a scrape that the agent does not know is an error, for it might choose other data.
 *
 * @throws {RangeError} that names the field
 */
export function targetsOfConfig(text: string, defaults: ScrapeDefaults): Target[] {
  const { global = {}, scrape_configs } = fieldsOf(contentOf(text), "the file");
  const { scrape_interval } = fieldsOf(global, "global");
  const intervalMs = intervalOf(scrape_interval, "global.scrape_interval") ?? defaults.intervalMs;
  const targets = listOf(scrape_configs, "scrape_configs").flatMap((config, i) =>
    jobTargets(config, `scrape_configs[${i}]`, { ...defaults, intervalMs }),
  );
  if (targets.length === 0)
    throw new RangeError("expected scrape_configs with static_configs, got no target");
  return targets;
}

function contentOf(text: string): unknown {
  const lineCounter = new LineCounter();
  const document = parseYaml(text, { lineCounter, merge: true });
  const [error] = document.errors;
  if (error !== undefined)
    throw new RangeError(`it is no YAML: ${error.message} at line ${lineCounter.linePos(error.pos[0]).line}`);
  try {
    return document.toJS();
  } catch (cause) {
    throw new RangeError(`it is no YAML: ${(cause as Error).message}`, { cause });
  }
}

function jobTargets(config: unknown, path: string, defaults: ScrapeDefaults): Target[] {
  const {
    job_name,
    scrape_interval,
    metrics_path = "/metrics",
    scheme = "http",
    honor_labels = false,
    static_configs,
    metric_relabel_configs = [],
    ...others
  } = fieldsOf(config, path);
  refuseOthers(others, path);
  const job = textOf(job_name, `${path}.job_name`);
  const intervalMs = intervalOf(scrape_interval, `${path}.scrape_interval`) ?? defaults.intervalMs;
  const rules = listOf(metric_relabel_configs, `${path}.metric_relabel_configs`).map((rule, i) =>
    ruleOf(rule, `${path}.metric_relabel_configs[${i}]`),
  );
  return listOf(static_configs, `${path}.static_configs`).flatMap((group, i) => {
    const groupPath = `${path}.static_configs[${i}]`;
    const { targets, labels = {}, ...otherFields } = fieldsOf(group, groupPath);
    refuseOthers(otherFields, groupPath);
    const own = Object.entries(fieldsOf(labels, `${groupPath}.labels`)).map(([name, value]) => [
      name,
      String(value),
    ]);
    return listOf(targets, `${groupPath}.targets`).map((address, place) => {
      const url = URL.parse(`${scheme}://${address}${metrics_path}`);
      if (url === null || !/^https?:$/.test(url.protocol))
        throw new RangeError(`${groupPath}.targets[${place}]: expected host:port, got ${address}`);
      return targetOf(url, {
        ...{ ownHostId: defaults.ownHostId, intervalMs, rules },
        labels: { job, ...Object.fromEntries(own) },
        honorsLabels: honor_labels === true,
      });
    });
  });
}

function ruleOf(rule: unknown, path: string): SampleRule {
  const { source_labels = [], separator = ";", regex = "(.*)", action, ...others } = fieldsOf(rule, path);
  refuseOthers(others, path);
  if (action !== "keep" && action !== "drop")
    throw new RangeError(`${path}.action: expected keep or drop, got ${action ?? "none"}`);
  let pattern: RegExp;
  try {
    pattern = new RegExp(`^(?:${regex})$`, "s");
  } catch (error) {
    throw new RangeError(`${path}.regex: ${(error as Error).message}`);
  }
  return {
    sourceLabels: listOf(source_labels, `${path}.source_labels`).map(String),
    ...{ separator: String(separator), pattern, action },
  };
}

function refuseOthers(others: Fields, path: string): void {
  const [name] = Object.keys(others);
  if (name !== undefined) throw new RangeError(`${path}.${name}: mon-agent does not know this field`);
}

function fieldsOf(value: unknown, path: string): Fields {
  // What YAML gives for a mapping is a plain object.
  if (typeof value === "object" && value !== null && !Array.isArray(value)) return value as Fields;
  throw new RangeError(`${path}: expected fields, got ${JSON.stringify(value) ?? "nothing"}`);
}

function listOf(value: unknown, path: string): readonly unknown[] {
  if (Array.isArray(value)) return value;
  throw new RangeError(`${path}: expected a list, got ${JSON.stringify(value) ?? "nothing"}`);
}

function textOf(value: unknown, path: string): string {
  if (typeof value === "string" && value !== "") return value;
  throw new RangeError(`${path}: expected a text, got ${JSON.stringify(value) ?? "nothing"}`);
}

function intervalOf(value: unknown, path: string): number | undefined {
  if (value === undefined) return undefined;
  const intervalMs = durationMs(String(value));
  if (intervalMs !== undefined && intervalMs >= 100) return intervalMs;
  throw new RangeError(`${path}: expected a duration of at least 100ms, such as 15s, got ${value}`);
}
