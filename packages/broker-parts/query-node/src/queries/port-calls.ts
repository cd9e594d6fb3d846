import type { MessagePort } from "node:worker_threads";
import { ApiError, type ApiErrorType } from "../api-error.ts";

/** The calls that one side of a port serves, each with one argument. */
type Calls<T> = { readonly [Name in keyof T]: (argument: never) => unknown };

/** A handler adds to `transfer` the buffers of its result that need no copy. */
export type Handlers<T extends Calls<T>> = {
  readonly [Name in keyof T]: (
    argument: Parameters<T[Name]>[0],
    transfer: ArrayBuffer[],
  ) => ReturnType<T[Name]> | Promise<ReturnType<T[Name]>>;
};

/** Structured cloning drops the class and the fields of an error. mon's errors are recognised by their `code`. */
interface SentError {
  readonly message: string;
  readonly stack: string | undefined;
  readonly code: unknown;
  readonly type: ApiErrorType | undefined;
}

type Message =
  | { readonly id: number; readonly name: PropertyKey; readonly argument: unknown }
  | { readonly id: number; readonly result: unknown }
  | { readonly id: number; readonly failure: SentError };

/** The id of calls that get no response. */
const noResponse = 0;

type Port = Pick<MessagePort, "postMessage"> & {
  on(event: "message", listener: (message: Message) => void): unknown;
};

/** Calls in both directions between two threads. */
export class PortCalls<Served extends Calls<Served>, Remote extends Calls<Remote>> {
  readonly #port: Port;
  readonly #handlers: Handlers<Served>;
  readonly #pending = new Map<number, Omit<PromiseWithResolvers<never>, "promise">>();
  #lastId = noResponse;
  #closedBy: Error | undefined;

  constructor(port: Port, handlers: Handlers<Served>) {
    this.#port = port;
    this.#handlers = handlers;
    port.on("message", (message) => this.#receive(message));
  }

  call<Name extends keyof Remote>(
    name: Name,
    argument: Parameters<Remote[Name]>[0],
    transfer: readonly ArrayBuffer[] = [],
  ): Promise<ReturnType<Remote[Name]>> {
    return new Promise((resolve, reject) => {
      if (this.#closedBy !== undefined) throw this.#closedBy;
      const id = ++this.#lastId;
      this.#port.postMessage({ id, name, argument }, transfer);
      this.#pending.set(id, { resolve, reject });
    });
  }

  /** Makes a call whose result and errors are ignored. */
  notify<Name extends keyof Remote>(name: Name, argument: Parameters<Remote[Name]>[0]): void {
    this.#port.postMessage({ id: noResponse, name, argument });
  }

  /** Fails the pending calls and all later ones. */
  close(error: Error): void {
    this.#closedBy = error;
    for (const { reject } of this.#pending.values()) reject(error);
    this.#pending.clear();
  }

  #receive(message: Message): void {
    // The casts hold because both threads run the same program, and `call` has checked the types.
    if ("name" in message) {
      void this.#serve(message.id, message.name as keyof Served, message.argument as never);
      return;
    }
    const pending = this.#pending.get(message.id);
    this.#pending.delete(message.id);
    if ("failure" in message) pending?.reject(receivedError(message.failure));
    else pending?.resolve(message.result as never);
  }

  async #serve(id: number, name: keyof Served, argument: never): Promise<void> {
    try {
      const transfer: ArrayBuffer[] = [];
      const result = await this.#handlers[name](argument, transfer);
      if (id !== noResponse) this.#port.postMessage({ id, result }, transfer);
    } catch (error) {
      if (id !== noResponse) this.#port.postMessage({ id, failure: sentError(error) });
    }
  }
}

function sentError(error: unknown): SentError {
  const known = error instanceof Error ? error : new Error(String(error));
  return {
    message: known.message,
    stack: known.stack,
    code: "code" in known ? known.code : undefined,
    type: known instanceof ApiError ? known.type : undefined,
  };
}

function receivedError({ message, stack, code, type }: SentError): Error {
  return type === undefined
    ? Object.assign(new Error(message), { stack, code })
    : new ApiError(type, message);
}

/** Yields `first` and the results of `next`, until one has no successor. Each is requested while the caller works on the one before. */
export async function* prefetched<Part extends { readonly hasMore: boolean }>(
  first: Part,
  next: () => Promise<Part>,
): AsyncGenerator<Part> {
  for (let part: Part | undefined = first; part !== undefined; ) {
    const ahead: Promise<Part> | undefined = part.hasMore ? next() : undefined;
    // The error is thrown below, unless the caller has stopped.
    ahead?.catch(() => {});
    yield part;
    part = await ahead;
  }
}
