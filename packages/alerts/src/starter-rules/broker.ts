import type { StarterRule } from "./rule.ts";
import { bySign, duration } from "./value-text.ts";

/** Rules about the broker process. */
export const brokerRules: readonly StarterRule[] = [
  {
    alert: "MonNotReady",
    expr: "mon_ready == 0",
    for: "1m",
    severity: "critical",
    summary: "broker {{ $labels.instance }} refuses reports",
  },
  {
    alert: "MonCertificateExpires",
    expr: "mon_certificate_remaining_seconds < 7 * 86400",
    severity: "warning",
    summary: `the certificate in {{ $labels.certificate }} of broker {{ $labels.instance }} ${bySign({ negative: `expired ${duration} ago`, positive: `expires in ${duration}` })}`,
  },
];
