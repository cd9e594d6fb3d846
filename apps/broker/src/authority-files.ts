import { Authority } from "@mon/certificates";
import type { BrokerConfig } from "@mon/config";
import { assertUsable, readPem } from "@mon/runtime";

/**
 * Reads the CA certificate and key with which this broker signs the certificates of other brokers.
 *
 * @returns undefined if this broker has no CA key
 * @throws {ConfigError} that names the key whose file cannot be used
 */
export function readAuthority({ cluster }: Pick<BrokerConfig, "cluster">): Authority | undefined {
  const { caFile, caKeyFile } = cluster.tls;
  if (caFile === undefined || caKeyFile === undefined) return undefined;
  const certificate = readPem("cluster.tls.caFile", caFile).toString();
  const key = readPem("cluster.tls.caKeyFile", caKeyFile).toString();
  let authority: Authority | undefined;
  assertUsable("cluster.tls.caKeyFile", caKeyFile, "the private key of cluster.tls.caFile in PEM", () => {
    authority = Authority.from(certificate, key);
  });
  return authority;
}
