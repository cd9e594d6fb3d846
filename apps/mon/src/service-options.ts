import { resolve } from "node:path";
import { type ServiceName, serviceSettings } from "@mon/runtime/service-files";

/** An option of `mon service install` that is saved in the service's settings file. */
interface ServiceOption {
  /** The broker's key, or the agent's variable. */
  readonly key: string;
  readonly kind: "file" | "folder" | "string" | "switch";
}

export interface Setting extends ServiceOption {
  readonly value: string;
}

export const serviceOptions: Readonly<Record<ServiceName, Readonly<Record<string, ServiceOption>>>> = {
  broker: {
    "prometheus-config": { key: "alerts.prometheusConfig", kind: "file" },
    "alertmanager-config": { key: "alerts.alertmanagerConfig", kind: "file" },
    "backup-dir": { key: "store.backup.directory", kind: "folder" },
  },
  agent: {
    broker: { key: "MON_AGENT_BROKER", kind: "string" },
    ca: { key: "MON_AGENT_CA", kind: "file" },
    "token-file": { key: "MON_AGENT_TOKEN_FILE", kind: "file" },
    "prometheus-config": { key: "MON_AGENT_PROMETHEUS_CONFIG", kind: "file" },
    "scrape-group": { key: "MON_AGENT_SCRAPE_GROUP", kind: "string" },
    "host-id": { key: "MON_AGENT_HOST_ID", kind: "string" },
    "rename-localhost": { key: "MON_AGENT_RENAME_LOCALHOST", kind: "switch" },
  },
};

/** Converts an option with all its values. Paths become absolute. @throws {RangeError} if the option or a value is invalid */
export function settingOf(name: ServiceName, flag: string, values: readonly string[]): Setting {
  const option = serviceOptions[name][flag];
  if (option === undefined) throw new RangeError(`the ${name} has no option --${flag}`);
  const value = flag === "broker" ? values.join(",") : values.at(-1)!;
  if (value === "") throw new RangeError(`--${flag} is empty`);
  if (option.kind === "string" || option.kind === "switch") return { ...option, value };
  if (value.includes("://"))
    throw new RangeError(
      `expected --${flag} to be a path, got a URL; set ${option.key} in ${serviceSettings[name].file}`,
    );
  return { ...option, value: resolve(value) };
}

/**
 * Replaces or appends the line of a setting, and leaves the rest of the file as it is.
 *
 * @throws {RangeError} if the file sets the key in a nested form
 */
export function withSetting(name: ServiceName, text: string, { key, value }: Setting): string {
  const prefix = name === "broker" ? `${key}: ` : `${key}=`;
  const lines = text.trimEnd().split("\n");
  const index = lines.findLastIndex((line) => line.startsWith(prefix));
  const nested = new RegExp(`^[^#\\n]*\\b${key.split(".").at(-1)}["']?:`, "m");
  if (index < 0 && nested.test(text))
    throw new RangeError(
      `${serviceSettings[name].file} already sets ${key}: change it there, and omit the option`,
    );
  lines[index < 0 ? lines.length : index] = prefix + JSON.stringify(value);
  return `${lines.join("\n")}\n`;
}
