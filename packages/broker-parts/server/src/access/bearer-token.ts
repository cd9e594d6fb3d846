const bearer = /^Bearer +(\S{1,200})$/i;
const basic = /^Basic +(\S{1,600})$/i;

/** The token in a header; empty if it has none. Programs that know only basic authentication, such as `vmctl`, send it as the password. */
export function tokenOf(authorization: string): string {
  const pair = basic.exec(authorization)?.[1];
  if (pair === undefined) return bearer.exec(authorization)?.[1] ?? "";
  return /^[^:]*:(\S{1,200})$/.exec(Buffer.from(pair, "base64").toString())?.[1] ?? "";
}
