import { resolve } from "node:path";
import type { SecureVersion } from "node:tls";
import type { ConfigSection } from "@mon/config-file/internal";
import type { Authorization, HttpSettings, Secret, TlsSettings } from "./target.ts";

const tlsVersions = { TLS10: "TLSv1", TLS11: "TLSv1.1", TLS12: "TLSv1.2", TLS13: "TLSv1.3" } as const;

/**
 * Reads the fields of a job that configure its HTTP client.
 *
 * @param directory - the base of relative file names
 * @throws {RangeError} that names the field
 */
export function readHttpSettings(job: ConfigSection, directory: string): HttpSettings {
  return {
    followsRedirects: job.boolean("follow_redirects", true),
    acceptsGzip: job.boolean("enable_compression", true),
    authorization: readAuthorization(job, directory),
    tls: readTls(job.section("tls_config"), directory),
  };
}

function readAuthorization(job: ConfigSection, directory: string): Authorization | undefined {
  const methods = ["basic_auth", "authorization", "bearer_token", "bearer_token_file"];
  job.ignore(methods);
  const [method, second] = methods.filter((name) => job.has(name));
  if (second !== undefined) throw job.error(second, `it cannot be combined with ${method}; remove one`);
  if (method === undefined) return undefined;
  if (method.startsWith("bearer_token"))
    return { type: "Bearer", credentials: readSecret(job, "bearer_token", directory) };
  const section = job.section(method);
  const authorization: Authorization =
    method === "basic_auth"
      ? {
          username: readSecret(section, "username", directory),
          password: readSecret(section, "password", directory),
        }
      : {
          type: section.string("type").trim() || "Bearer",
          credentials: readSecret(section, "credentials", directory),
        };
  section.refuseUnread();
  if ("type" in authorization && authorization.type.toLowerCase() === "basic")
    throw section.error("type", "use basic_auth for basic authentication");
  return authorization;
}

function readTls(section: ConfigSection, directory: string): TlsSettings {
  const version = (name: string): SecureVersion | undefined => {
    const choice = section.choice(name, ["TLS10", "TLS11", "TLS12", "TLS13"]);
    return choice && tlsVersions[choice];
  };
  const tls: TlsSettings = {
    ca: readSecret(section, "ca", directory),
    cert: readSecret(section, "cert", directory),
    key: readSecret(section, "key", directory),
    serverName: section.string("server_name") || undefined,
    skipsVerification: section.boolean("insecure_skip_verify", false),
    minVersion: version("min_version"),
    maxVersion: version("max_version"),
  };
  section.refuseUnread();
  if ((tls.cert === undefined) !== (tls.key === undefined))
    throw section.error(
      tls.cert ? "key_file" : "cert_file",
      "a client certificate needs both a certificate and a key",
    );
  return tls;
}

/** Reads a value that is either in the field `name` or in the file of the field `name_file`. */
function readSecret(section: ConfigSection, name: string, directory: string): Secret | undefined {
  const text = section.string(name);
  const file = section.string(`${name}_file`);
  if (file === "") return text === "" ? undefined : { text };
  if (text !== "") throw section.error(`${name}_file`, `it cannot be combined with ${name}; remove one`);
  return { file: resolve(directory, file) };
}
