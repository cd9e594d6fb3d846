import * as z from "zod";
import { duration } from "../value-type.ts";

/**
 * A health check for some hosts. In `host`, `url` and `args`, `{host}` is replaced by the host's id, and `{address}` by its known
 * address without the port.
 */
export type HostCheckRule = {
  /** A host id in which `*` stands for any characters and `?` for one. */
  readonly hosts: string;
  /** Labels that a host must have, too. */
  readonly labels?: Readonly<Record<string, string>> | undefined;
  /** Identifies the check among a host's checks. If several matching rules have the same id, the first one applies. */
  readonly checkId: string;
  readonly intervalMs?: number | undefined;
  /** Less than the interval. */
  readonly timeoutMs?: number | undefined;
} & (
  | { readonly kind: "tcp"; readonly host?: string | undefined; readonly port: number }
  | {
      readonly kind: "http";
      readonly url: string;
      readonly statuses?: readonly (readonly [from: number, to: number])[] | undefined;
      readonly bodyMatch?: string | undefined;
      readonly latencyMsMax?: number | undefined;
    }
  | {
      readonly kind: "grpc";
      readonly host?: string | undefined;
      readonly port: number;
      readonly service?: string | undefined;
      readonly isTls?: boolean | undefined;
    }
  | { readonly kind: "script"; readonly path: string; readonly args?: readonly string[] | undefined }
);

const pattern = { error: "a host id of at most 128 characters, with * and ? as wildcards" };
const text = { error: "a text of 1 to 4096 characters" };
const port = { error: "a port from 1 to 65535" };
const texts = z.string(text).min(1, text).max(4_096, text);
const ports = z.int(port).min(1, port).max(65_535, port);

const common = {
  hosts: z.string(pattern).regex(/^[A-Za-z0-9._*?-]{1,128}$/, pattern),
  labels: z.record(z.string(), z.string(text), { error: "a mapping of labels" }).optional(),
  checkId: texts,
  intervalMs: duration({ min: 1_000, max: 86_400_000 }).check.optional(),
  timeoutMs: duration({ min: 1, max: 86_400_000 }).check.optional(),
};
const statuses = { error: "ranges of statuses, such as [[200, 299]]" };
const latency = duration({ min: 1, max: 86_400_000 }).check;

/** The fields of a rule. Whether they make a valid check is decided where checks are created. */
export const hostCheckRule: z.ZodType<HostCheckRule> = z.discriminatedUnion(
  "kind",
  [
    z.strictObject({ ...common, kind: z.literal("tcp"), host: texts.optional(), port: ports }),
    z.strictObject({
      ...common,
      kind: z.literal("http"),
      url: texts,
      statuses: z.array(z.tuple([z.int(statuses), z.int(statuses)], statuses), statuses).optional(),
      bodyMatch: texts.optional(),
      latencyMsMax: latency.optional(),
    }),
    z.strictObject({
      ...common,
      kind: z.literal("grpc"),
      host: texts.optional(),
      port: ports,
      service: texts.optional(),
      isTls: z.boolean({ error: "true or false" }).optional(),
    }),
    z.strictObject({
      ...common,
      kind: z.literal("script"),
      path: texts,
      args: z.array(z.string(text).max(4_096, text), { error: "a list of texts" }).optional(),
    }),
  ],
  { error: 'a rule of hosts, checkId and kind, "tcp", "http", "grpc" or "script"' },
);
