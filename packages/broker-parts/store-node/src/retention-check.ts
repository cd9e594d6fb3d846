import type { BrokerConfig, LoadedConfig } from "@mon/config";
import { ConfigError } from "@mon/config-file/internal";
import { selectorProblemOf } from "./grace/selector.ts";

const key = "store.retentionRules";

/** Checks the selectors of the retention rules, which the schema cannot. @throws {ConfigError} */
export function checkRetentionRules({ config: { store }, settings }: LoadedConfig<BrokerConfig>): void {
  const { origin, source } = settings.get(key)!;
  const rules = store.retentionRules ?? [];
  const problems = rules.flatMap((rule, index) => {
    const hint = selectorProblemOf(rule);
    if (hint === undefined) return [];
    const value = JSON.stringify(rule.match!.slice(0, 128));
    return { path: `${key}[${index}].match`, value, expected: "a PromQL selector", hint, origin, source };
  });
  if (problems.length > 0) throw new ConfigError(problems);
}
