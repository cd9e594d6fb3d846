import { Code, ConnectError, type Interceptor } from "@connectrpc/connect";
import { AdminService } from "@mon/proto";
import type { AccessToken } from "./access-token.ts";

/**
 * Shows the token with each question while there is one. A broker that has refused it is asked only how it is, until it answers:
 * every other question would be refused too, and noted in its audit.
 */
export function bearing(token: Pick<AccessToken, "text">): Interceptor {
  let refusal: { readonly text: string | null; readonly error: ConnectError } | undefined;
  return (next) => async (request) => {
    const { text } = token;
    if (refusal?.text === text && request.method !== AdminService.method.status) throw refusal.error;
    if (text !== null) request.header.set("authorization", `Bearer ${text}`);
    try {
      const response = await next(request);
      refusal = undefined;
      return response;
    } catch (thrown) {
      const error = ConnectError.from(thrown);
      if (error.code === Code.Unauthenticated) refusal = { text, error };
      throw error;
    }
  };
}
