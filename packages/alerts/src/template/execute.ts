import { textOfValue } from "./format-value.ts";
import type { Branch, Command, Node, Operand, ParsedTemplate, Pipeline } from "./syntax.ts";
import { TemplateError } from "./template-error.ts";
import { TrackedString, tracking } from "./tracked-string.ts";
import {
  type Functions,
  isStruct,
  isTrue,
  NamedValue,
  sortedEntries,
  type TemplateFunction,
  typeName,
  underlyingOf,
  type Value,
} from "./value.ts";

export interface Scope {
  readonly functions: Functions;
  /** The initial value of `.` and `$`. */
  readonly data: Value;
  /** Predefined variables. Their names include the `$`. */
  readonly variables: readonly (readonly [name: string, value: Value])[];
  /** Escapes the output. Without it, text and values are written as they are. */
  readonly escaper?: Escaper | undefined;
  /** Whether output beyond the limit is cut off. By default it is an error. */
  readonly truncates?: boolean;
}

/** Converts the output of one execution, piece by piece and in order. */
export interface Escaper {
  /** Converts the text between actions. */
  text(text: string): string;
  /** Converts the result of an action. The template's string literals arrive as {@link TrackedString}s. */
  value(value: Value): string;
}

/** Limits on output size, executed actions and call depth, so that nested loops and recursion terminate. */
const charactersMax = 1_048_576;
const stepsMax = 1_000_000;
const callsMax = 100;
/** A function call counts as one further action for this many characters or items in its arguments and its result. */
const sizePerStep = 64;

/** Executes a template and returns its output. @throws {TemplateError} */
export function execute(template: ParsedTemplate, scope: Scope): string {
  const { data, variables, truncates = false } = scope;
  const execution = new Execution(template, scope);
  try {
    execution.run(template.body, data, [["$", data], ...variables]);
    return execution.text;
  } catch (error) {
    if (!truncates || execution.text.length <= charactersMax) throw error;
    return `${execution.text.slice(0, charactersMax - 1).toWellFormed()}…`;
  }
}

type Variables = (readonly [name: string, value: Value])[];

/** The control flow that a `break` or `continue` action requests. */
type Jump = "break" | "continue" | undefined;

class Execution {
  text = "";
  readonly #template: ParsedTemplate;
  readonly #functions: Functions;
  readonly #escaper: Escaper | undefined;
  #steps = 0;
  #calls = 0;

  constructor(template: ParsedTemplate, { functions, escaper }: Scope) {
    this.#escaper = escaper;
    this.#template = template;
    this.#functions = functions;
  }

  /** @param variables - the variable stack, innermost last; this method modifies it */
  run(nodes: readonly Node[], dot: Value, variables: Variables): Jump {
    for (const node of nodes) {
      this.#step();
      const jump = this.#runNode(node, dot, variables);
      if (jump !== undefined) return jump;
    }
    return undefined;
  }

  #runNode(node: Node, dot: Value, variables: Variables): Jump {
    switch (node.kind) {
      case "text":
        this.#write(this.#escaper?.text(node.text) ?? node.text);
        return undefined;
      case "action": {
        const value = this.#evaluate(node.pipeline, dot, variables);
        if (node.pipeline.variables.length === 0)
          this.#write(this.#escaper?.value(value) ?? textOfValue(value));
        return undefined;
      }
      case "break":
      case "continue":
        return node.kind;
      case "template":
        this.#call(node.name, node.pipeline && this.#evaluate(node.pipeline, dot, variables));
        return undefined;
      case "range":
        return this.#range(node, dot, variables);
      default: {
        const outer = variables.length;
        const value = this.#evaluate(node.pipeline, dot, variables);
        const jump = isTrue(value)
          ? this.run(node.body, node.kind === "with" ? value : dot, variables)
          : this.run(node.otherwise, dot, variables);
        variables.length = outer;
        return jump;
      }
    }
  }

  #range(node: Branch, dot: Value, variables: Variables): Jump {
    const outer = variables.length;
    const { variables: names, assigns } = node.pipeline;
    const value = this.#evaluate({ ...node.pipeline, variables: [] }, dot, variables);
    let isEmpty = true;
    for (const [key, one] of entriesOf(value)) {
      isEmpty = false;
      this.#step();
      const given = names.length === 2 ? [key, one] : [one];
      for (const [i, name] of names.entries()) set(variables, name, given[i], assigns);
      const jump = this.run(node.body, one, variables);
      variables.length = outer;
      if (jump === "break") break;
    }
    return isEmpty ? this.run(node.otherwise, dot, variables) : undefined;
  }

  #call(name: string, dot: Value): void {
    const body = this.#template.defined.get(name);
    if (body === undefined) throw new TemplateError(`template ${JSON.stringify(name)} not defined`);
    if (++this.#calls > callsMax)
      throw new TemplateError(`templates call each other more than ${callsMax} levels deep`);
    this.run(body, dot, [["$", dot]]);
    this.#calls--;
  }

  #evaluate(pipeline: Pipeline, dot: Value, variables: Variables): Value {
    let last: readonly [] | readonly [Value] = [];
    for (const command of pipeline.commands) last = [this.#command(command, dot, variables, last)];
    const [value] = last;
    for (const name of pipeline.variables) set(variables, name, value, pipeline.assigns);
    return value;
  }

  #command([first, ...rest]: Command, dot: Value, variables: Variables, piped: readonly Value[]): Value {
    const values = (): Value[] => [
      ...rest.map((operand) => this.#operand(operand, dot, variables)),
      ...piped,
    ];
    if (first.kind === "function") {
      // These two evaluate only the operands that they need.
      if (first.name === "and" || first.name === "or")
        return this.#choose(first.name, rest, dot, variables, piped);
      const callee = this.#functions[first.name]!;
      return this.#invoke(first.name, this.#escaper ? tracking(first.name, callee) : callee, values());
    }
    if (first.kind === "field")
      return this.#select(this.#operand(first.of, dot, variables), first.name, values());
    if (first.kind === "nil") throw new TemplateError("nil is not a command");
    if (rest.length + piped.length > 0)
      throw new TemplateError(`can't give argument to non-function ${first.kind}`);
    return this.#operand(first, dot, variables);
  }

  #choose(
    name: "and" | "or",
    operands: readonly Operand[],
    dot: Value,
    variables: Variables,
    piped: readonly Value[],
  ): Value {
    if (operands.length + piped.length === 0)
      throw new TemplateError(`wrong number of args for ${name}: want at least 1 got 0`);
    let value: Value;
    for (const operand of operands) {
      value = this.#operand(operand, dot, variables);
      if (isTrue(value) === (name === "or")) return value;
    }
    return piped.length > 0 ? piped[0] : value;
  }

  #operand(operand: Operand, dot: Value, variables: Variables): Value {
    switch (operand.kind) {
      case "literal":
        return this.#escaper && typeof operand.value === "string"
          ? TrackedString.literal(operand.value)
          : operand.value;
      case "nil":
        return undefined;
      case "dot":
        return dot;
      case "variable":
        return variables.findLast(([name]) => name === operand.name)?.[1];
      case "field":
      case "function":
        return this.#command([operand], dot, variables, []);
      case "pipeline":
        return this.#evaluate(operand.pipeline, dot, variables);
    }
  }

  /** Calls a function or a method, and adds its name to its errors. */
  #invoke(name: string, callee: TemplateFunction, values: readonly Value[]): Value {
    let result: Value;
    try {
      result = callee(...values);
    } catch (cause) {
      // A RangeError means that a string or the call stack has outgrown the limits of the runtime.
      if (!(cause instanceof TemplateError || cause instanceof RangeError)) throw cause;
      throw new TemplateError(`error calling ${name}: ${cause.message}`, { cause });
    }
    // Results are limited too, because a loop can double a variable in each iteration without writing any output.
    if (sizeOf(result) > charactersMax)
      throw new TemplateError(`the result of ${name} is longer than ${charactersMax}`);
    // These two take constant time for a list or a map.
    if ((name === "len" || name === "index") && typeof underlyingOf(values[0]) === "object") return result;
    this.#step(values.reduce<number>((sum, value) => sum + sizeOf(value), sizeOf(result)) / sizePerStep);
    return result;
  }

  /** Evaluates `.name`: a method if the value has one of that name, otherwise a field or the key of a map. */
  #select(named: Value, name: string, values: readonly Value[]): Value {
    const method = named instanceof NamedValue ? named.method(name) : undefined;
    if (method !== undefined) return this.#invoke(name, method, values);
    const value = underlyingOf(named);
    if (value === undefined) throw new TemplateError(`nil data; no entry for key ${JSON.stringify(name)}`);
    const hasField = value instanceof Map || (isStruct(value) && Object.hasOwn(value, name));
    if (!hasField) throw new TemplateError(`can't evaluate field ${name} in type ${typeName(named)}`);
    if (values.length > 0) throw new TemplateError(`${name} is not a method but has arguments`);
    return isStruct(value) ? value[name] : (value.get(name) ?? "");
  }

  #step(count = 1): void {
    this.#steps += count;
    if (this.#steps > stepsMax) throw new TemplateError(`more than ${stepsMax} actions`);
  }

  #write(text: string): void {
    this.text += text;
    if (this.text.length > charactersMax) throw new TemplateError(`more than ${charactersMax} characters`);
  }
}

function set(variables: Variables, name: string, value: Value, assigns: boolean): void {
  if (!assigns) {
    variables.push([name, value]);
    return;
  }
  const at = variables.findLastIndex(([other]) => other === name);
  if (at < 0) throw new TemplateError(`undefined variable: ${name}`);
  variables[at] = [name, value];
}

const sizes = new WeakMap<object, number>();

/** Returns the number of characters and items in a value. A list that is nested twice counts twice, as it does when it is printed. */
function sizeOf(named: Value): number {
  const value = underlyingOf(named);
  if (typeof value === "string") return value.length;
  if (!Array.isArray(value) && !(value instanceof Map)) return 0;
  const size =
    sizes.get(value) ?? [...value.values()].reduce<number>((sum, item) => sum + 1 + sizeOf(item), 0);
  sizes.set(value, size);
  return size;
}

function* entriesOf(named: Value): Generator<readonly [Value, Value]> {
  const value = underlyingOf(named);
  if (value instanceof Map) yield* sortedEntries<Value>(value);
  else if (Array.isArray(value)) yield* value.map((one: Value, i) => [BigInt(i), one] as const);
  else if (typeof value === "bigint") for (let i = 0n; i < value; i++) yield [i, i];
  else if (value !== undefined) throw new TemplateError(`range can't iterate over type ${typeName(named)}`);
}
