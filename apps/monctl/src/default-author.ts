import { userInfo } from "node:os";
import type { Settings } from "./settings.ts";

/** Returns the author of a change that names none. With credentials it is empty, so that the broker uses the name that it verified. */
export function defaultAuthor({ token, tokenFile, certFile }: Settings): string {
  if ((token ?? tokenFile ?? certFile) !== undefined) return "";
  try {
    return userInfo().username;
  } catch {
    // A user in a container may have no name.
    return "";
  }
}
