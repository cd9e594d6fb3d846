import { readFileSync } from "node:fs";
import { InvalidInputError } from "@mon/base/internal";
import type { ClientOptions } from "@mon/client";
import { EncodingError, pemOf, textOf } from "@mon/config-file/internal";
import type { Settings } from "./settings.ts";

/** The client options with which the agent authenticates itself and verifies its brokers. */
export type Credentials = Pick<ClientOptions, "tls" | "headers">;

/**
 * Reads the agent's token, its client certificate and the CA certificate of its brokers.
 *
 * @throws {RangeError} that names the flag whose file cannot be used
 */
export function credentialsOf(settings: Settings): Credentials {
  const { caFile, certFile, keyFile } = settings;
  const tls = {
    ...(caFile !== undefined && { ca: readNamed("--ca", caFile, pemOf) }),
    ...(certFile !== undefined && { cert: readNamed("--cert", certFile, pemOf) }),
    ...(keyFile !== undefined && { key: readNamed("--key", keyFile, pemOf) }),
  };
  const token = tokenOf(settings);
  return {
    ...(Object.keys(tls).length > 0 && { tls }),
    ...(token !== undefined && { headers: { authorization: `Bearer ${token}` } }),
  };
}

function tokenOf({ token, tokenFile }: Settings): string | undefined {
  const text = tokenFile === undefined ? token : readNamed("--token-file", tokenFile, textOf);
  if (text === undefined) return undefined;
  if (/^[!-~]{1,200}$/.test(text.trim())) return text.trim();
  // The error omits the invalid value, because it may be some other secret.
  const from = tokenFile === undefined ? "MON_AGENT_TOKEN" : "--token-file";
  throw new InvalidInputError(`${from} has no valid token`);
}

/** Reads the secret that signs beacons; undefined if beacons are off. @throws {RangeError} as {@link credentialsOf} does */
export function beaconSecretOf({ beaconSecretFile }: Settings): string | undefined {
  if (beaconSecretFile === undefined) return undefined;
  const secret = readNamed("--beacon-secret-file", beaconSecretFile, textOf).trim();
  if (secret.length >= 16) return secret;
  throw new InvalidInputError(
    `expected --beacon-secret-file to have at least 16 characters, got ${secret.length}`,
  );
}

function readNamed<Content>(flag: string, file: string, contentOf: (bytes: Buffer) => Content): Content {
  try {
    return contentOf(readFileSync(file));
  } catch (cause) {
    if (cause instanceof EncodingError)
      throw new InvalidInputError(`${flag}, ${file}: ${cause.message}`, { cause });
    const reason = cause instanceof Error ? cause.message : String(cause);
    throw new InvalidInputError(`cannot read the file of ${flag}: ${reason}`, { cause });
  }
}
