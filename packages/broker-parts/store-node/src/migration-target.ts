import { existsSync, readFileSync } from "node:fs";
import { type BrokerConfig, brokerSchema, type LoadedConfig, loadConfig } from "@mon/config";
import { ConfigError, textOf } from "@mon/config-file/internal";
import { readNamed } from "@mon/runtime";
import { checkRetentionRules } from "./retention-check.ts";

const anyUrl = /^[a-z]+:\/\//i;

/**
 * The configuration that a broker would have with another store.
 *
 * @param spec - `level`, `redis://host:port/database` or `rediss://…`, optionally followed by `?layout=plain` or `?layout=packed`
 * and by `&hashTags=false` or `&hashTags=true`, or the path of a configuration file
 * @throws {ConfigError} if `spec` does not name a valid store
 */
export function configWithStore(config: BrokerConfig, spec: string): BrokerConfig {
  if (spec === "level") return { ...config, store: { ...config.store, kind: "level" } };
  if (anyUrl.test(spec)) return withRedis(config, spec);
  return withFile(config, spec);
}

/** Returns the YAML that configures a broker to use the store `spec`. */
export function configTextOf(spec: string): string {
  if (spec === "level") return "store:\n  kind: level\n";
  if (!anyUrl.test(spec)) return `# store: as in ${spec}\n`;
  const lines = Object.entries(redisSettingsOf(spec)).map(([name, value]) => `    ${name}: ${value}\n`);
  return `store:\n  kind: redis\n  redis:\n${lines.join("")}`;
}

/** Like {@link configTextOf}, but as a phrase for use in a sentence. */
export function configPhraseOf(spec: string): string {
  if (spec === "level") return "store.kind to level";
  if (!anyUrl.test(spec)) return `store as in ${spec}`;
  const phrases = Object.entries(redisSettingsOf(spec)).map(
    ([name, value]) => `store.redis.${name} to ${value}`,
  );
  return ["store.kind to redis", ...phrases].join(" and ");
}

/** Returns the keys of `store.redis` that a URL sets. */
function redisSettingsOf(spec: string): {
  readonly url: string;
  readonly layout?: string;
  readonly hashTags?: string;
} {
  const [url = spec, query] = spec.split("?layout=");
  const [layout, hashTags] = query?.split("&hashTags=") ?? [];
  return { url, ...(layout !== undefined && { layout }), ...(hashTags !== undefined && { hashTags }) };
}

function withRedis(config: BrokerConfig, spec: string): BrokerConfig {
  const { url, layout: name = config.store.redis.layout, hashTags: given } = redisSettingsOf(spec);
  const hasHashTags = given ?? (name !== "plain" || config.store.redis.hashTags);
  // Loading these values validates the address, and the layout together with the retention rules.
  const set = [
    "store.kind=redis",
    `store.redis.url=${url}`,
    `store.redis.layout=${name}`,
    `store.redis.hashTags=${hasHashTags}`,
    `store.retentionRules=${JSON.stringify(config.store.retentionRules ?? [])}`,
  ];
  const { layout, hashTags } = loaded(config, { set }).config.store.redis;
  const redis = {
    ...config.store.redis,
    url,
    layout,
    hashTags,
    sentinels: undefined,
    masterName: undefined,
    nodes: undefined,
  };
  return { ...config, store: { ...config.store, kind: "redis", redis } };
}

function withFile(config: BrokerConfig, path: string): BrokerConfig {
  if (!existsSync(path)) {
    const expected = "level, redis://host:port, or the path of a configuration file on the broker's machine";
    throw new ConfigError([{ path: "--to", value: "no such file", expected, origin: "flag", source: path }]);
  }
  const text = readNamed("--to", path, textOf, "flag");
  const { config: other, settings } = loaded(config, { file: { path, text } });
  const dataDir = settings.get("dataDir")?.origin === "default" ? config.dataDir : other.dataDir;
  return { ...config, dataDir, store: other.store };
}

function loaded(
  { nodeId }: BrokerConfig,
  input: Parameters<typeof loadConfig>[1],
): LoadedConfig<BrokerConfig> {
  const result = loadConfig(brokerSchema, {
    ...input,
    defaults: { nodeId },
    readSecret: (file) => textOf(readFileSync(file)),
  });
  checkRetentionRules(result);
  return result;
}
