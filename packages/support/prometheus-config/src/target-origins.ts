import { InvalidInputError } from "@mon/base/internal";
import type { ConfigSection } from "@mon/config-file/internal";
import type { Labels } from "@mon/hostmgr/internal";
import type { TargetGroup } from "@mon/hostmgr/targets";
import { readTargetSources } from "@mon/hostmgr-node/internal";
import type { TargetSourceConfig } from "@mon/hostmgr-node/targets";
import { redactedText } from "@mon/http-client/internal";
import { type LabelSet, type RelabelRule, setLabel } from "./relabel.ts";
import { readRelabelRule } from "./relabel-config.ts";

/** Where a job or a set of Alertmanagers gets its targets. */
export interface TargetOrigins {
  /** The entries of `static_configs`. */
  readonly staticGroups: readonly TargetGroup[];
  /** The entries of all `*_sd_configs`. */
  readonly sources: readonly TargetSourceConfig[];
  /** The entries of `relabel_configs`. */
  readonly targetRules: readonly RelabelRule[];
}

/** Reads the fields that jobs and sets of Alertmanagers share. @throws {RangeError} that names the field */
export function readTargetOrigins(section: ConfigSection): TargetOrigins {
  const staticGroups = section.sections("static_configs").map((group, i): TargetGroup => {
    const labels = Object.fromEntries(group.stringMap("labels"));
    const targets = group.strings("targets").map((address) => ({ __address__: address }));
    group.refuseUnread();
    return { id: `static_configs[${i}]`, labels, targets };
  });
  return {
    staticGroups,
    sources: readTargetSources(section).map(({ config }) => config),
    targetRules: section.sections("relabel_configs").map(readRelabelRule),
  };
}

/** Returns a target's labels before relabeling. Its own labels win over those of its group, and both win over the defaults. */
export function discoveredLabels(target: Labels, group: TargetGroup, defaults: LabelSet): LabelSet {
  const labels: LabelSet = new Map();
  for (const [name, value] of Object.entries({ ...group.labels, ...target })) setLabel(labels, name, value);
  for (const [name, value] of defaults) if (!labels.has(name)) labels.set(name, value);
  return labels;
}

/**
 * Calls `check` with the labels of each static target. As in Prometheus, a target for which it throws is only skipped, unless it is a
 * URL that no rule could turn into an address. With `isStrict`, every such target makes the file invalid.
 */
export function checkStaticTargets(
  section: ConfigSection,
  { staticGroups, targetRules, defaultLabels }: TargetOrigins & { readonly defaultLabels: LabelSet },
  { isStrict, check }: { readonly isStrict: boolean; readonly check: (labels: LabelSet) => void },
): void {
  for (const group of staticGroups) {
    for (const [i, target] of group.targets.entries()) {
      try {
        check(discoveredLabels(target, group, defaultLabels));
      } catch (error) {
        if (!(error instanceof RangeError)) throw error;
        const field = `${group.id}.targets[${i}]`;
        if (isStrict || (targetRules.length === 0 && target.__address__!.includes("/")))
          throw section.error(field, error.message);
        section.note("warning", field, `this target is skipped: ${error.message}`);
      }
    }
  }
}

/** Describes the origins for a finding, as in "2 static targets, dns discovery". */
export function describeOrigins({ staticGroups, sources }: TargetOrigins): string {
  const count = staticGroups.reduce((sum, { targets }) => sum + targets.length, 0);
  const listed = count === 0 ? [] : [`${count} static ${count === 1 ? "target" : "targets"}`];
  return [...listed, ...new Set(sources.map(({ kind }) => `${kind} discovery`))].join(", ") || "no targets";
}

/** Returns the scheme, host and port of a relabeled target. @throws {RangeError} if they are invalid */
export function baseUrlOf(labels: LabelSet): URL {
  const scheme = labels.get("__scheme__") ?? "nothing";
  if (!/^https?$/i.test(scheme))
    throw new InvalidInputError(`expected the scheme http or https, got ${scheme}`);
  const address = labels.get("__address__") ?? "";
  if (address.includes("@"))
    throw new InvalidInputError("expected host:port without credentials; put those in basic_auth");
  if (address.includes("/"))
    throw new InvalidInputError(
      `expected host:port, got ${redactedText(address)}; put the other parts of a URL in scheme and metrics_path`,
    );
  // Go connects to its own machine for an address without a host, such as ":9100".
  const authority = /^:\d+$/.test(address) ? `localhost${address}` : address;
  const url = /[\s?#\\]/.test(address) ? null : URL.parse(`${scheme}://${authority}`);
  if (url === null)
    throw new InvalidInputError(`expected host:port, got ${redactedText(address) || "nothing"}`);
  return url;
}
