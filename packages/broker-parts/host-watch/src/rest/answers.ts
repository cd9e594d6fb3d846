import type { HostState } from "@mon/hostmgr/hosts";
import type { HostSource } from "@mon/hostmgr/internal";
import * as z from "zod";

/** The states of hosts. */
export const states = [
  "discovered",
  "identified",
  "registered",
  "healthy",
  "degraded",
  "suspect",
  "down",
  "forgotten",
] as const satisfies readonly HostState[];

/** The sources through which a host can become known. */
export const sources = [
  "scan",
  "multicast",
  "file",
  "api",
  "report",
] as const satisfies readonly HostSource[];

const state = z.enum(states);
const source = z.enum(sources);
const status = z.enum(["passing", "warning", "critical"]);
const timeMs = z.int().meta({ description: "Milliseconds since the Unix epoch." });
const timeOrNever = z.int().meta({ description: "Milliseconds since the Unix epoch; 0 for never." });
const texts = z.record(z.string(), z.string());

/** The response of `GET /api/v1/hosts`. */
export const hostListSchema = z.strictObject({
  hosts: z.array(
    z.strictObject({
      hostId: z
        .string()
        .meta({ description: "The host's id; until that is known, its address in brackets." }),
      lastSeenMs: timeOrNever,
      lastHeartbeatMs: timeOrNever,
      series: z.int(),
      metadata: texts,
      state: state.optional(),
      stateSinceMs: timeMs.optional(),
      stateReason: z.string().optional(),
      addresses: z.array(z.string()).optional(),
      labels: texts.optional(),
      sources: z.array(source).optional(),
    }),
  ),
  next: z
    .string()
    .nullable()
    .meta({ description: "The value of `after` for the next page; null on the last one." }),
  missing: z
    .array(z.string())
    .meta({ description: "What could not be read; absent when nothing is missing." })
    .optional(),
});

/** The response of `GET /api/v1/hosts/{key}`. */
export const hostSchema = z.strictObject({
  hostId: z.string().meta({ description: "The host's id; until that is known, its address in brackets." }),
  state,
  stateSinceMs: timeMs,
  addresses: z.array(z.string()),
  labels: texts,
  sources: z.array(source),
  agentVersion: z.string().nullable(),
  maintenance: z.strictObject({ untilMs: timeMs.nullable(), by: z.string(), reason: z.string() }).nullable(),
  lastReportMs: timeMs.nullable(),
  lastHeartbeatMs: timeMs.nullable(),
  brokerId: z.string().meta({ description: "The broker that watches it." }),
  checks: z.array(
    z.strictObject({
      checkId: z.string(),
      status: status.nullable(),
      last: z.strictObject({ atMs: timeMs, status, durationMs: z.number(), output: z.string() }).nullable(),
    }),
  ),
  strip: z.array(z.strictObject({ atMs: timeMs, status })).meta({ description: "The oldest first." }),
  transitions: z
    .array(
      z.strictObject({
        seq: z.int(),
        from: state.nullable(),
        to: state,
        reason: z.string(),
        evidence: z.string(),
        atMs: timeMs,
      }),
    )
    .meta({ description: "The oldest first." }),
});

/** The response of `POST /api/v1/hosts`. */
export const registeredSchema = z.strictObject({
  hostId: z.string().meta({ description: "The host's `{key}` in other requests." }),
  expiresAtMs: timeMs.nullable().meta({ description: "When the lease ends; null for never." }),
});

/** The response to a failed request. */
export const errorSchema = z.strictObject({
  error: z.string().meta({ description: "What is wrong, for people." }),
  field: z.string().meta({ description: "The invalid field." }).optional(),
  value: z.union([z.string(), z.number()]).meta({ description: "The value of that field." }).optional(),
});
