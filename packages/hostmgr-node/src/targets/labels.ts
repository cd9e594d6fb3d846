import { formatHostAndPort } from "@mon/base/internal";
import type { Labels } from "@mon/hostmgr/internal";

/**
 * Returns a label `__meta_PREFIX_NAME` for each value that is defined. As in Prometheus, each character of a name other than ASCII letters
 * and digits becomes an underscore.
 */
export function metaLabels(
  prefix: string,
  values: Readonly<Record<string, string | number | boolean | undefined>>,
): Labels {
  const labels: Record<string, string> = {};
  for (const [name, value] of Object.entries(values))
    if (value !== undefined) labels[`__meta_${prefix}_${name.replace(/\W/gu, "_")}`] = String(value);
  return labels;
}

/** Returns the label `__address__`. */
export function addressLabel(host: string, port?: number): Labels {
  return { __address__: port === undefined ? host : formatHostAndPort({ host, port }) };
}
