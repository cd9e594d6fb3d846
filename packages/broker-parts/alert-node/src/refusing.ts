import { Code, ConnectError } from "@connectrpc/connect";
import { StoreError } from "@mon/store";

/** Runs a change and converts its error to a ConnectError: `code` if the change is invalid, and otherwise UNAVAILABLE. */
export async function refusing(code: Code, change: () => Promise<void>): Promise<void> {
  try {
    await change();
  } catch (error) {
    if (error instanceof RangeError || error instanceof StoreError)
      throw new ConnectError(error.message, code);
    const reason = ConnectError.from(error).rawMessage;
    throw new ConnectError(`the change could not be committed: ${reason}`, Code.Unavailable);
  }
}
