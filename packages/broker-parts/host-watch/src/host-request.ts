import {
  hostAddressPattern,
  hostIdPattern,
  hostLabelPattern,
  hostLabelsMax,
  hostLabelValueMax,
} from "@mon/hostmgr/internal";
import * as z from "zod";
import { HostRequestError } from "./host-request-error.ts";

const hostId = { error: "1 to 128 of A-Z a-z 0-9 . _ -, the first a letter or digit" };
const address = { error: "host:port" };
const labelValue = { error: `a text of at most ${hostLabelValueMax} characters` };
const labelName = { error: "names of 1 to 128 of A-Z a-z 0-9 _, the first no digit" };
const lease = { error: "a whole number from 10000 to 604800000" };
const reason = { error: "a text of at most 200 characters" };

const labels = z
  .record(
    z.string().regex(hostLabelPattern),
    z.string(labelValue).max(hostLabelValueMax, labelValue),
    labelName,
  )
  .refine((given) => Object.keys(given).length <= hostLabelsMax, { error: `at most ${hostLabelsMax} labels` })
  .meta({ maxProperties: hostLabelsMax, description: "Labels of the host; they replace the ones it has." });

/** A registration, as callers send it. */
export const registrationSchema = z
  .strictObject(
    {
      hostId: z
        .string(hostId)
        .regex(hostIdPattern, hostId)
        .meta({ description: "The host's id. Without it the agent at the address is asked." })
        .optional(),
      address: z
        .string(address)
        .regex(hostAddressPattern, address)
        .meta({ description: "The agent's address, host:port. A TCP check connects to it every 30 s." })
        .optional(),
      labels: labels.optional(),
      leaseMs: z
        .int(lease)
        .min(10_000, lease)
        .max(604_800_000, lease)
        .meta({
          description:
            "How long the registration lasts unless it is repeated. Without it the host stays until it is unregistered.",
        })
        .optional(),
    },
    { error: "a mapping" },
  )
  .refine((given) => given.hostId !== undefined || given.address !== undefined, {
    error: "a hostId or an address",
  });

/** A change of a host, as callers send it. */
export const hostChangeSchema = z
  .strictObject(
    {
      labels: labels.optional(),
      maintenance: z
        .strictObject(
          {
            untilMs: z
              .int({ error: "milliseconds since the Unix epoch" })
              .positive({ error: "milliseconds since the Unix epoch" })
              .meta({
                description:
                  "When the maintenance ends, in milliseconds since the Unix epoch. Without it the maintenance lasts until it is ended.",
              })
              .optional(),
            reason: z.string(reason).max(200, reason).optional(),
          },
          { error: "a mapping or null" },
        )
        .nullable()
        .meta({ description: "Begins maintenance, in which the host causes no alerts; null ends it." })
        .optional(),
    },
    { error: "a mapping" },
  )
  .refine((given) => given.labels !== undefined || given.maintenance !== undefined, {
    error: "labels or maintenance",
  });

/** Validates what a caller sent. @throws {HostRequestError} naming the first invalid field */
export function checked<Output>(schema: z.ZodType<Output>, sent: unknown): Output {
  const result = schema.safeParse(sent);
  if (result.success) return result.data;
  const issue = result.error.issues[0]!;
  const unknown = issue.code === "unrecognized_keys" ? issue.keys[0] : undefined;
  if (unknown !== undefined) {
    const path = [...issue.path, unknown];
    throw new HostRequestError("invalid", {
      field: path.join("."),
      problem: "there is no such field",
      value: at(sent, path),
    });
  }
  const { path, message: expected } = issue;
  throw new HostRequestError("invalid", { field: path.join("."), expected, value: at(sent, path) });
}

function at(value: unknown, path: readonly PropertyKey[]): unknown {
  return path.reduce<unknown>(
    (part, name) => (typeof part === "object" && part !== null ? Reflect.get(part, name) : undefined),
    value,
  );
}
