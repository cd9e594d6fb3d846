import { Code, ConnectError } from "@connectrpc/connect";
import { InvalidInputError } from "@mon/base/internal";

/** Why a request about hosts fails. */
export type HostRequestErrorCode =
  /** A field is invalid: the same request will always fail. */
  | "invalid"
  /** There is no such host, or scan. */
  | "unknown"
  /** A limit is reached. */
  | "full"
  /** The request conflicts with an operation in progress. */
  | "taken";

/** The invalid field, with either a description of the expected value or a sentence that states the problem. */
export type HostRequestFault = {
  /** A path with dots: `labels.zone`. */
  readonly field: string;
  /** What the caller sent. */
  readonly value: unknown;
} & ({ readonly expected: string } | { readonly problem: string });

const shownCharactersMax = 64;

/** A request about hosts that cannot be fulfilled, with the reason for the caller. */
export class HostRequestError extends Error {
  override readonly name = "HostRequestError";
  readonly code: HostRequestErrorCode;
  readonly field: string;
  /** A string or number as it was sent, cut to a readable length; undefined for anything else. */
  readonly value: string | number | undefined;

  constructor(code: HostRequestErrorCode, fault: HostRequestFault) {
    const { field, value } = fault;
    const shown =
      typeof value === "string"
        ? value.slice(0, shownCharactersMax)
        : typeof value === "number"
          ? value
          : undefined;
    const got = shown === undefined ? kindOf(value) : JSON.stringify(shown);
    const problem = "problem" in fault ? fault.problem : `expected ${fault.expected}, got ${got}`;
    super(`${field === "" ? "" : `${field}: `}${problem}`);
    this.code = code;
    this.field = field;
    this.value = shown;
  }
}

function kindOf(value: unknown): string {
  if (value === undefined || value === null) return "nothing";
  return Array.isArray(value)
    ? `a list of ${value.length}`
    : typeof value === "object"
      ? "a mapping"
      : "that";
}

const codes: Readonly<Record<HostRequestErrorCode, Code>> = {
  invalid: Code.InvalidArgument,
  unknown: Code.NotFound,
  full: Code.ResourceExhausted,
  taken: Code.AlreadyExists,
};

/** Runs a request, and turns its errors into those of gRPC. @throws {ConnectError} */
export async function withConnectErrors<Answer>(run: () => Promise<Answer>): Promise<Answer> {
  try {
    return await run();
  } catch (error) {
    if (error instanceof HostRequestError) throw new ConnectError(error.message, codes[error.code]);
    if (error instanceof InvalidInputError) throw new ConnectError(error.message, Code.InvalidArgument);
    throw error;
  }
}
