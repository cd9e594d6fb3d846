import { parseHostAndPort } from "@mon/base/internal";
import * as z from "zod";
import { isListenable } from "../loopback.ts";
import { day, hour } from "../units.ts";
import { duration, integer, oneOf, text, type ValueType } from "../value-type.ts";
import type { HistogramRangeRule, RangeRule, RetentionRule, UnitRule } from "./config.ts";

export function redisAddresses(what: string): ValueType<string> {
  return text({
    what: `${what} as host:port, separated by commas,`,
    lengthMax: 4_096,
    accepts: areAddresses,
  });
}

export const path: ValueType<string> = text({ what: "a path", lengthMax: 4_096 });
export const port: ValueType<number> = integer({ min: 0, max: 65_535 });
export const policy: ValueType<"reject" | "keep"> = oneOf("reject", "keep");

function isAddress(text: string): boolean {
  return parseHostAndPort(text) !== undefined;
}

/** Whether every entry of a comma-separated list is `host:port`. */
export function areAddresses(text: string): boolean {
  return text.split(",").every((address) => isAddress(address.trim()));
}

export function areSeeds(text: string): boolean {
  const seeds = text.split(",").map((seed) => seed.trim());
  return seeds.every((seed) => isAddress(seed) || /^(srv:[A-Za-z0-9_.-]{1,253}|multicast)$/.test(seed));
}

export function hasMulticast(seeds: string): boolean {
  return seeds.split(",").some((seed) => seed.trim() === "multicast");
}

/** Whether a beacon secret is long enough. Anyone who receives beacons can try to guess it offline. */
export function isSecret(text: string): boolean {
  return text.length >= 16;
}

export function isGroup(text: string): boolean {
  return /^(22[4-9]|23\d)\./.test(text) && z.ipv4().safeParse(text).success;
}

/** Whether a string is a Redis URL without credentials. The password must go into its own key, which is never shown. */
export function isRedisUrl(text: string): boolean {
  const url = URL.canParse(text) ? new URL(text) : undefined;
  if (url === undefined || !/^rediss?:$/.test(url.protocol) || url.hostname === "") return false;
  return `${url.username}${url.password}${url.search}${url.hash}` === "" && /^\/?\d{0,7}$/.test(url.pathname);
}

/** Redacts everything in a URL that could be a user name or password. Linear in its length. */
export function withoutPassword(url: string): string {
  const at = url.lastIndexOf("@");
  return at < 0 ? url : `<redacted>${url.slice(at)}`;
}

export const httpUrl = "an http or https URL without user and password";

/** Whether a string is a URL with one of the given protocols, and without credentials. */
export function isPlainUrl(url: string, protocols: RegExp): boolean {
  const parsed = URL.parse(url);
  return parsed !== null && protocols.test(parsed.protocol) && `${parsed.username}${parsed.password}` === "";
}

/** The server of a webhook. The path and the query often contain the token that authorizes a sender. */
export function serverOfWebhook(url: string): string {
  return `${new URL(url).origin}/<redacted>`;
}

const hostPattern = "a host id of at most 128 characters, with * and ? as wildcards";
export const retention: ValueType<number> = duration({ min: hour, max: 3_650 * day });
const selector = { error: "a selector in quotes, such as '{env=\"test\"}', of at most 4096 characters" };
export const retentionRule: z.ZodType<RetentionRule> = z
  .strictObject(
    {
      hosts: z.optional(
        z.string({ error: hostPattern }).regex(/^[A-Za-z0-9._*?-]{1,128}$/, { error: hostPattern }),
      ),
      match: z.optional(z.string(selector).min(1, selector).max(4_096, selector)),
      retentionMs: retention.check,
      hostRetentionMs: z.optional(retention.check),
    },
    { error: "a rule of match, hosts, retentionMs and hostRetentionMs" },
  )
  .refine(({ hosts, match }) => (hosts ?? match) !== undefined, { error: "a rule with match or hosts" })
  .refine(({ match, hostRetentionMs }) => match === undefined || hostRetentionMs === undefined, {
    error: "hostRetentionMs only in a rule without match",
  })
  .transform(({ hosts = "*", ...rest }) => ({ hosts, ...rest }));

const addressRange = "an address or a range of addresses such as 10.0.0.0/8";
const addressRanges = [z.ipv4(), z.cidrv4(), z.ipv6(), z.cidrv6()];
export const range: z.ZodType<string> = z
  .string({ error: addressRange })
  .refine((text) => addressRanges.some((kind) => kind.safeParse(text).success), { error: addressRange });

const hostName = { error: "a host name, whose first part may be *" };
export const hostNameOrWildcard: z.ZodType<string> = z
  .string(hostName)
  .refine((text) => isListenable(text.replace(/^\*\./, "")), hostName);

const absolutePath = { error: "an absolute path" };
export const folder: z.ZodType<string> = z.string(absolutePath).regex(/^\/.{0,4095}$/, absolutePath);

const ipv4Address = "an IPv4 address of this machine";
export const ownAddress: z.ZodType<string> = z.ipv4({ error: ipv4Address });

const metricPattern = "a metric name of at most 1024 characters, with * and ? as wildcards";
const bound = { error: "a finite number" };
export const rangeRule: z.ZodType<RangeRule> = z
  .strictObject(
    {
      metric: z
        .string({ error: metricPattern })
        .max(1_024, { error: metricPattern, abort: true })
        .regex(/^[a-zA-Z_:*?][a-zA-Z0-9_:*?]*$/, { error: metricPattern }),
      min: z.number(bound).optional(),
      max: z.number(bound).optional(),
      action: z.enum(["drop", "mark"], { error: '"drop" or "mark"' }),
    },
    { error: "a rule of metric, min, max and action" },
  )
  .refine(({ min, max }) => min !== undefined || max !== undefined, { error: "a rule with min, max or both" })
  .refine(({ min, max }) => min === undefined || max === undefined || min <= max, {
    path: ["min"],
    error: "a bound that is not above max",
  });

const openTelemetryPattern =
  "a name of OpenTelemetry's of at most 1024 characters, with * and ? as wildcards";
const unit = { error: 'a unit of at most 63 characters, such as "By", "s" or "1"' };
const openTelemetryMetric = z
  .string({ error: openTelemetryPattern })
  .regex(/^[a-zA-Z*?][a-zA-Z0-9_./*?-]{0,1023}$/, { error: openTelemetryPattern });
export const unitRule: z.ZodType<UnitRule> = z.strictObject(
  {
    metric: openTelemetryMetric,
    unit: z.string(unit).regex(/^[!-~]{0,63}$/, unit),
  },
  { error: "a rule of metric and unit" },
);

const attribute = { error: "the name of a resource attribute, such as service.version" };
export const attributeName: z.ZodType<string> = z.string(attribute).regex(/^[\p{L}_]\S{0,1023}$/u, attribute);

export const streamLabel: z.ZodType<"scope" | "unit" | "type" | "start_time"> = z.enum(
  ["scope", "unit", "type", "start_time"],
  { error: "scope, unit, type or start_time" },
);

const label = { error: "a label name other than __name__" };
export const labelName: z.ZodType<string> = z
  .string(label)
  .regex(/^(?!__name__$)[A-Za-z_][\w.]{0,127}$/, label);

const magnitude = { error: "a number from 1e-30 to 1e30" };
const histogramBound = z.number(magnitude).min(1e-30, magnitude).max(1e30, magnitude);
export const histogramRangeRule: z.ZodType<HistogramRangeRule> = z
  .strictObject(
    { metric: openTelemetryMetric, min: histogramBound, max: histogramBound },
    { error: "a rule of metric, min and max" },
  )
  .refine(({ min, max }) => min < max, { path: ["min"], error: "a bound below max" });
