import { RingError } from "./errors.ts";
import type { MemberOptions } from "./member.ts";
import { assertOptions } from "./options-check.ts";
import type { RingParameters } from "./parameters.ts";
import { createRing, type HashRing } from "./ring.ts";
import type { RingHash } from "./ring-hash.ts";
import { FORMAT_VERSION } from "./serialized-ring.ts";

/**
 * Parses the output of {@link HashRing.serialize}, from this version or an earlier one, and verifies the fingerprint of the
 * rebuilt ring.
 *
 * @param options - `hashes` are custom hashes that the serialized ring may use in addition to the built-in ones
 * @throws {RingError} RING_MALFORMED, RING_UNSUPPORTED_VERSION, RING_UNKNOWN_HASH, RING_FINGERPRINT_MISMATCH
 */
export function deserializeRing(text: string, options: { hashes?: readonly RingHash[] } = {}): HashRing {
  const { hashes = [] } = options;
  // `Array.map` passes an index as the second argument.
  if (typeof options !== "number") assertOptions("deserializeRing", options, ["hashes"]);
  const { version, fingerprint, parameters, members } = parseObject(text);
  if (typeof version !== "number") throw malformed(`expected a version number, got ${typeof version}`);
  if (version !== 1 && version !== FORMAT_VERSION) {
    const message = `expected a ring of format version 1 or ${FORMAT_VERSION}, got ${version}`;
    throw new RingError("RING_UNSUPPORTED_VERSION", message);
  }
  if (typeof fingerprint !== "string") throw malformed(`expected a fingerprint, got ${typeof fingerprint}`);
  const ring = rebuild(parameters, members, hashes);
  if (ring.fingerprint !== fingerprint) {
    const message = `the ring is damaged: it names the fingerprint ${fingerprint}, but its content has ${ring.fingerprint}`;
    throw new RingError("RING_FINGERPRINT_MISMATCH", message);
  }
  return ring;
}

function rebuild(parameters: unknown, members: unknown, hashes: readonly RingHash[]): HashRing {
  if (!isObject(parameters)) throw malformed("expected parameters to be an object");
  if (!Array.isArray(members)) throw malformed("expected members to be a list");
  try {
    // createRing checks every field, whatever its declared type.
    return createRing({
      parameters: parameters as Partial<RingParameters>,
      members: members as MemberOptions[],
      hashes,
      // Its writer has accepted the ids.
      allowCollidingIds: true,
    });
  } catch (error) {
    if (error instanceof RingError && error.code === "RING_UNKNOWN_HASH") throw error;
    throw malformed(error instanceof Error ? error.message : String(error), error);
  }
}

function parseObject(text: string): Record<string, unknown> {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    throw malformed("expected JSON", error);
  }
  if (!isObject(value)) throw malformed("expected a JSON object");
  return value;
}

function isObject(value: unknown): value is Record<string, unknown> {
  return typeof value === "object" && value !== null && !Array.isArray(value);
}

function malformed(message: string, cause?: unknown): RingError {
  return new RingError("RING_MALFORMED", message, { cause });
}
