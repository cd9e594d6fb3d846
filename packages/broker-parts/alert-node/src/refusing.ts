import { Code, ConnectError } from "@connectrpc/connect";
import { InvalidInputError } from "@mon/base/internal";
import { StoreError } from "@mon/store";

/**
 * Proposes a change to an `AlertAgreement`, and converts its error to a ConnectError: `code` if the change is invalid, and
 * UNAVAILABLE if it could not be committed.
 */
export async function refusing(code: Code, change: () => Promise<void>): Promise<void> {
  try {
    await change();
  } catch (error) {
    if (error instanceof InvalidInputError || error instanceof StoreError)
      throw new ConnectError(error.message, code);
    // A plain RangeError is a programming error.
    if (error instanceof RangeError) throw error;
    const reason = ConnectError.from(error).rawMessage;
    throw new ConnectError(`the change could not be committed: ${reason}`, Code.Unavailable);
  }
}
