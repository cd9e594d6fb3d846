import type { StarterRule } from "./rule.ts";
import { bySign, duration } from "./value-text.ts";

const canaryFailure = [
  '{{ if eq $labels.step "write" }}cannot store its test samples',
  '{{ else if eq $labels.step "query" }}cannot query its test samples',
  "{{ else }}has lost or changed test samples that it had acknowledged{{ end }}",
].join("");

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
    alert: "MonCanaryFailing",
    expr: "mon_canary_consecutive_failures >= 2",
    severity: "critical",
    summary: `broker {{ $labels.instance }} ${canaryFailure}`,
  },
  {
    alert: "MonCertificateExpires",
    expr: "mon_certificate_remaining_seconds < 7 * 86400",
    severity: "warning",
    summary: `the certificate in {{ $labels.certificate }} of broker {{ $labels.instance }} ${bySign({ negative: `expired ${duration} ago`, positive: `expires in ${duration}` })}`,
  },
];
