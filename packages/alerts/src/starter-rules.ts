import { brokerRules } from "./starter-rules/broker.ts";
import { clusterRules, memberRules } from "./starter-rules/cluster.ts";
import { evaluationRules } from "./starter-rules/evaluation.ts";
import { hostResourceRules } from "./starter-rules/host-resources.ts";
import { hostStateRules, hostWatchRules } from "./starter-rules/host-states.ts";
import { intakeRules } from "./starter-rules/intake.ts";
import { ruleFileOf } from "./starter-rules/rule.ts";
import { storageRules } from "./starter-rules/storage.ts";

/**
 * The built-in rule files of a broker.
 *
 * The `broker` and `cluster` rules read a broker's own metrics, and the `hosts` rules read stored series.
 */
export const starterRules: Readonly<Record<"broker" | "cluster" | "hosts", string>> = {
  /** Each broker evaluates these rules on its own metrics. */
  broker: ruleFileOf({
    name: "broker",
    rules: [
      ...brokerRules,
      ...storageRules,
      ...memberRules,
      ...hostWatchRules,
      ...intakeRules,
      ...evaluationRules,
    ],
  }),
  /** Only the broker that owns the group evaluates these rules. */
  cluster: ruleFileOf({ name: "cluster", rules: clusterRules }),
  hosts: ruleFileOf(
    { name: "hosts", rules: hostStateRules },
    { name: "host-resources", interval: "1m", rules: hostResourceRules },
  ),
};
