import { Code, ConnectError } from "@connectrpc/connect";
import { StoreError } from "@mon/store";

/**
 * Proposes a change to an `AlertAgreement`, and converts its error to a ConnectError: `code` if the change is invalid, and
 * UNAVAILABLE if it could not be committed. By the contract of that interface, every RangeError is a refusal.
 */
export async function refusing(code: Code, change: () => Promise<void>): Promise<void> {
  try {
    await change();
  } catch (error) {
    if (error instanceof RangeError || error instanceof StoreError)
      throw new ConnectError(error.message, code);
    if (error instanceof ConnectError && error.code === Code.Internal) throw error;
    const reason = ConnectError.from(error).rawMessage;
    throw new ConnectError(`the change could not be committed: ${reason}`, Code.Unavailable);
  }
}
