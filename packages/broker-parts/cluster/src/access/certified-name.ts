import { assertHostPattern } from "./host-pattern.ts";
import { type GrantedRole, type Role, roleNameOf } from "./role.ts";

/** The role and name of a certificate's bearer, by a URI among its subject alternative names. */
export interface CertifiedName extends GrantedRole {
  /** A broker's node id, the pattern of the hosts of an agent, or any name. */
  readonly name: string;
}

/** Maps the role names in certificate URIs to roles. */
const roles: Readonly<Record<string, Role>> = {
  agent: "agent",
  reader: "reader",
  operator: "reader",
  admin: "admin",
  metrics: "metrics",
  broker: "peer",
};

/** The URI of a name: `spiffe://mon/admin/ann`, `spiffe://mon/agent/web-*`, `spiffe://mon/broker/mon-1`. */
export function uriOf({ name, ...granted }: CertifiedName): string {
  const role = roleNameOf(granted);
  return `spiffe://mon/${role === "peer" ? "broker" : role}/${name}`;
}

/**
 * Extracts the role and name from a certificate's subject alternative names, in the format that Node prints.
 *
 * @returns undefined unless there is exactly one such name, because a certificate serves one purpose
 */
export function certifiedNameOf(subjectAltName: string | undefined): CertifiedName | undefined {
  const uris = (subjectAltName ?? "").split(", ").filter((name) => name.startsWith("URI:spiffe://mon/"));
  if (uris.length !== 1) return undefined;
  const [, kind = "", name = ""] =
    /^URI:spiffe:\/\/mon\/([a-z]+)\/([A-Za-z0-9._*-]{1,128})$/.exec(uris[0]!) ?? [];
  const role = Object.hasOwn(roles, kind) ? roles[kind]! : undefined;
  if (role === undefined) return undefined;
  try {
    assertHostPattern(name);
  } catch {
    // The name has too many stars to be a host pattern.
    return undefined;
  }
  return { role, name, ...(kind === "operator" && { isOperator: true }) };
}
