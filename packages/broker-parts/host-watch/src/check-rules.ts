import { InvalidInputError, parseHostAndPort } from "@mon/base/internal";
import type { BrokerConfig, HostCheckRule, Setting } from "@mon/config";
import { ConfigError, withoutUrlSecrets } from "@mon/config-file/internal";
import { type CheckInput, type CheckSpec, type Host, resolveCheck } from "@mon/hostmgr/hosts";
import { AddressChooser } from "@mon/hostmgr-node";
import { matchesGlob } from "@mon/intake";

/** The placeholders of a rule: the host's id, and its address without the port, with brackets around IPv6. */
type Placeholder = "host" | "address";

interface Rule {
  readonly rule: HostCheckRule;
  /** The check, resolved for an example host. Only the target differs between hosts. */
  readonly spec: CheckSpec;
  readonly needs: ReadonlySet<Placeholder>;
}

const exampleHost: Readonly<Record<Placeholder, string>> = { host: "host", address: "192.0.2.1" };
const noChecks: readonly CheckSpec[] = [];

/** Which checks a host has: those of the configuration, and a TCP check of an address that was listed or registered. */
export class CheckRules {
  readonly #rules: readonly Rule[];

  /**
   * @param from - where the rules were set, for the error
   * @throws {ConfigError} for a rule that is no valid check, or whose address may never be connected to
   */
  constructor(
    { checks, scriptFolders, ranges }: Pick<BrokerConfig["hosts"], "checks" | "scriptFolders" | "ranges">,
    from: Pick<Setting, "origin" | "source"> = { origin: "default", source: "default" },
  ) {
    const { origin, source } = from;
    const addresses = new AddressChooser({ ranges: ranges.length === 0 ? undefined : ranges });
    this.#rules = checks.map((rule, i) => {
      const needs = new Set<Placeholder>();
      const target = targetOf(rule, (placeholder) => {
        needs.add(placeholder);
        return exampleHost[placeholder];
      });
      const invalid = (expected: string, value: string): ConfigError =>
        new ConfigError([{ path: `hosts.checks[${i}]`, expected, value, origin, source }]);
      let spec: CheckSpec;
      try {
        spec = resolveCheck({ ...rule, ...target } as CheckInput, { scriptFolders });
      } catch (error) {
        if (!(error instanceof InvalidInputError)) throw error;
        const [, expected = "a check", value = ""] = /^expected (.*), got (.*)$/s.exec(error.message) ?? [];
        throw invalid(expected, withoutUrlSecrets(value));
      }
      const host = fixedHostOf(rule);
      const refusal = host === undefined ? undefined : addresses.refusalOf(host);
      if (refusal === undefined) return { rule, needs, spec };
      throw invalid(
        "an address that checks may connect to by hosts.ranges",
        `one that is always refused: ${refusal}`,
      );
    });
  }

  /**
   * Returns the checks of a host. If two rules have the same `checkId`, the first applies. A rule is skipped if the value of
   * one of its placeholders is unknown. O(rules).
   */
  of(host: Host): readonly CheckSpec[] {
    if (this.#rules.length === 0 && host.addresses.length === 0) return noChecks;
    const known = { host: host.hostId, address: host.addresses.at(-1)?.replace(/:\d+$/, "") };
    const specs = new Map<string, CheckSpec>();
    for (const { rule, spec, needs } of this.#rules) {
      if (specs.has(spec.checkId) || [...needs].some((placeholder) => known[placeholder] === undefined))
        continue;
      if (!isFor(rule, host)) continue;
      const target = targetOf(rule, (placeholder) => known[placeholder]!);
      specs.set(spec.checkId, { ...spec, ...target } as CheckSpec);
    }
    const listening = listeningCheckOf(host);
    if (listening !== undefined && !specs.has(listening.checkId)) specs.set(listening.checkId, listening);
    return [...specs.values()];
  }
}

function isFor({ hosts, labels = {} }: HostCheckRule, host: Host): boolean {
  return (
    matchesGlob(hosts, host.hostId ?? "") &&
    Object.entries(labels).every(([name, value]) => host.labels.get(name) === value)
  );
}

/** The target of a rule's check: the fields that may have placeholders, filled in. */
function targetOf(rule: HostCheckRule, valueFor: (placeholder: Placeholder) => string): object {
  const filled = (text: string): string =>
    text.replace(/\{(host|address)\}/g, (_, placeholder: Placeholder) => valueFor(placeholder));
  switch (rule.kind) {
    case "tcp":
    case "grpc":
      return { host: filled(rule.host ?? "{address}").replace(/^\[|\]$/g, "") };
    case "http":
      return { url: filled(rule.url) };
    case "script":
      return { args: (rule.args ?? []).map(filled) };
    default:
      return rule satisfies never;
  }
}

/** Returns the host name that a rule's check connects to, or undefined if it contains a placeholder or the check is a script. */
function fixedHostOf(rule: HostCheckRule): string | undefined {
  switch (rule.kind) {
    case "tcp":
    case "grpc":
      return rule.host?.includes("{") === false ? rule.host : undefined;
    case "http":
      return /^[^/]*\/\/[^/?#]*\{/.test(rule.url) ? undefined : new URL(rule.url).hostname;
    case "script":
      return undefined;
    default:
      return rule satisfies never;
  }
}

/** Returns the implicit TCP check of a host whose address was listed or registered. */
function listeningCheckOf({ addresses, sources }: Host): CheckSpec | undefined {
  const place = parseHostAndPort(addresses.at(-1) ?? "");
  if (place === undefined || !(sources.has("file") || sources.has("api"))) return undefined;
  return resolveCheck({ checkId: "address", kind: "tcp", ...place });
}
