import { type ConfigSection, readHttpClientConfig, readUrl } from "@mon/config-file/internal";
import { filePatternOf } from "./file-pattern.ts";
import { readKubernetes } from "./kubernetes/read-config.ts";
import { isDefaultHttp, requiredChoice } from "./read-fields.ts";
import type { DockerEngineConfig, TargetSourceConfig } from "./source-config.ts";

/** An entry of a `*_sd_configs` list. */
export interface ConfiguredSource {
  /** Its place in the file, such as `scrape_configs[0].dns_sd_configs[1]`. */
  readonly path: string;
  readonly config: TargetSourceConfig;
}

const readers: Readonly<Record<TargetSourceConfig["kind"], (entry: ConfigSection) => TargetSourceConfig>> = {
  file: readFiles,
  http: readHttp,
  dns: readDns,
  consul: readConsul,
  kubernetes: readKubernetes,
  docker: readDocker,
  dockerswarm: readSwarm,
};

/**
 * Reads all `*_sd_configs` of a job. A kind that mon does not have is recorded as an unsupported feature.
 *
 * @throws {RangeError} that names the invalid field
 */
export function readTargetSources(job: ConfigSection): ConfiguredSource[] {
  for (const name of job.names) {
    const kind = /^(.+)_sd_configs$/.exec(name)?.[1];
    if (kind !== undefined && !Object.hasOwn(readers, kind))
      job.skip(
        "unsupported",
        name,
        `mon has no ${kind} discovery; provide these targets through file_sd_configs or http_sd_configs`,
      );
  }
  return Object.entries(readers).flatMap(([kind, read]) =>
    job.sections(`${kind}_sd_configs`).map((entry) => {
      const config = read(entry);
      entry.refuseUnread();
      return { path: entry.path, config };
    }),
  );
}

function readFiles(entry: ConfigSection): TargetSourceConfig {
  const patterns = entry.strings("files");
  if (patterns.length === 0) throw entry.error("files", "list at least one file");
  for (const [i, pattern] of patterns.entries()) {
    if (/^[^*]*(\*[^/]*)?\.(json|ya?ml)$/i.test(pattern) && filePatternOf(pattern) !== undefined) continue;
    throw entry.error(
      `files[${i}]`,
      `expected a .json, .yml or .yaml file, with a valid pattern in its last segment at most, got ${pattern}`,
    );
  }
  return {
    kind: "file",
    files: entry.files("files"),
    refreshIntervalMs: entry.durationMs("refresh_interval"),
  };
}

function readHttp(entry: ConfigSection): TargetSourceConfig {
  return {
    kind: "http",
    url: readUrl(entry, "url"),
    http: readHttpClientConfig(entry),
    refreshIntervalMs: entry.durationMs("refresh_interval"),
  };
}

function readDns(entry: ConfigSection): TargetSourceConfig {
  const names = entry.strings("names");
  if (names.length === 0) throw entry.error("names", "list at least one name");
  const types = ["SRV", "A", "AAAA", "MX", "NS"] as const;
  const written = entry.string("type", "SRV").toUpperCase();
  const type = types.find((each) => each === written) ?? requiredChoice(entry, "type", types);
  const port = readPort(entry);
  if (type !== "SRV" && port === undefined)
    throw entry.error("port", `records of the type ${type} require a port`);
  return { kind: "dns", names, type, port, refreshIntervalMs: entry.durationMs("refresh_interval") };
}

function readConsul(entry: ConfigSection): TargetSourceConfig {
  const address = entry.string("server", "localhost:8500").trim();
  if (address === "") throw entry.error("server", "give the address of a Consul agent");
  const scheme = entry.choice("scheme", ["http", "https"]) ?? "http";
  const server =
    (address.includes("://") ? address : `${scheme}://${address}`) +
    entry.string("path_prefix").replace(/^(?=[^/])/, "/");
  // Prometheus also starts with such an address, which is usually a placeholder.
  if (!URL.canParse(server))
    entry.note("warning", "server", "this is not a valid address, so discovery will fail");
  const http = readHttpClientConfig(entry);
  const basic = {
    username: { text: entry.string("username") },
    password: { text: entry.string("password") },
  };
  const hasBasic = basic.username.text !== "" || basic.password.text !== "";
  if (hasBasic && (http.authorization ?? http.oauth2) !== undefined)
    throw entry.error(
      "username",
      "it cannot be combined with basic_auth, authorization or oauth2; remove one",
    );
  const token = entry.string("token");
  if (token !== "" && (entry.has("authorization") || entry.has("oauth2")))
    throw entry.error("token", "it cannot be combined with authorization or oauth2; remove one");
  return {
    kind: "consul",
    server,
    token,
    datacenter: entry.string("datacenter"),
    namespace: entry.string("namespace"),
    partition: entry.string("partition"),
    services: entry.strings("services"),
    tags: entry.strings("tags"),
    nodeMeta: Object.fromEntries(entry.stringMap("node_meta")),
    filter: entry.string("filter"),
    healthFilter: entry.string("health_filter"),
    tagSeparator: entry.string("tag_separator", ","),
    allowsStale: entry.boolean("allow_stale", true),
    http: hasBasic ? { ...http, authorization: basic } : http,
    refreshIntervalMs: entry.durationMs("refresh_interval"),
  };
}

function readDocker(entry: ConfigSection): TargetSourceConfig {
  return {
    kind: "docker",
    ...readEngine(entry),
    hostNetworkingHost: entry.string("host_networking_host") || undefined,
    matchesFirstNetwork: entry.boolean("match_first_network", true),
  };
}

function readSwarm(entry: ConfigSection): TargetSourceConfig {
  return {
    kind: "dockerswarm",
    ...readEngine(entry),
    role: requiredChoice(entry, "role", ["nodes", "services", "tasks"]),
  };
}

function readEngine(entry: ConfigSection): DockerEngineConfig {
  const host = readUrl(entry, "host", ["unix", "tcp", "http", "https"]);
  const http = readHttpClientConfig(entry);
  if (!/^http/i.test(host) && !isDefaultHttp(http))
    entry.note(
      "warning",
      "host",
      "as in Prometheus, credentials, TLS and proxies apply only to an http or https host",
    );
  const filters = new Map<string, string[]>();
  for (const filter of entry.sections("filters")) {
    const name = filter.string("name");
    for (const value of filter.strings("values")) filters.set(name, [...(filters.get(name) ?? []), value]);
    filter.refuseUnread();
  }
  return {
    host,
    http,
    port: readPort(entry),
    filters: Object.fromEntries(filters),
    refreshIntervalMs: entry.durationMs("refresh_interval"),
  };
}

function readPort(entry: ConfigSection): number | undefined {
  const port = entry.count("port");
  if (port > 65_535) throw entry.error("port", `expected a port from 1 to 65535, got ${port}`);
  return port || undefined;
}
